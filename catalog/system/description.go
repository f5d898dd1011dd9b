package system

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"io"
	"maps"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
	"datapunk/types/collate"
)

//go:embed facts/pg_description.tsv.gz
var descriptionFacts []byte

// builtinComments are the comments on PostgreSQL's own objects and on the built-in schema.
var builtinComments = sync.OnceValue(func() map[desc.ID]string {
	z, err := gzip.NewReader(bytes.NewReader(descriptionFacts))
	if err != nil {
		panic(err)
	}
	text, err := io.ReadAll(z)
	if err != nil {
		panic(err)
	}
	m := maps.Clone(builtins.comments)
	for _, f := range types.Facts(string(text)) {
		id := desc.ID{Class: oids(f, 1), OID: oids(f, 0), Sub: int16(number(f[2]))}
		if m[id] = unescape.Replace(f[3]); id.Class == desc.ClassCollation {
			m[desc.ID{Class: id.Class, OID: types.OID(collate.CodePoints.Own(uint32(id.OID)))}] = m[id]
		}
	}
	return m
})

// unescape reads COPY's text form, as far as the facts use it.
var unescape = strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\t`, "\t")

// commentedClasses are the classes of those objects, by their OIDs.
var commentedClasses = sync.OnceValue(func() map[types.OID]types.OID {
	m := map[types.OID]types.OID{}
	for id := range builtinComments() {
		m[id.OID] = id.Class
	}
	return m
})

// Comment is the comment on one of PostgreSQL's own objects. Class 0 is any.
func Comment(id desc.ID) (string, bool) {
	if id.Class == 0 {
		id.Class = commentedClasses()[id.OID]
	}
	text, ok := builtinComments()[id]
	return text, ok
}

// descriptions is pg_description.
func descriptions() Table {
	return Table{Name: "pg_description",
		Fill: func(r *Rows, s *Source) {
			collations := collate.Set(catalog.DefaultCollation(s.Snapshot))
			for id, text := range builtinComments() {
				if id.Class == desc.ClassCollation && !collations.Has(uint32(id.OID)) {
					continue
				}
				if s.Comment(id) != nil || id.Class == desc.ClassExtension && s.Get(id.Class, id.OID) == nil {
					continue
				}
				r.Add(id.OID, id.Class, id.Sub, text)
			}
			for o := range s.All(desc.ClassComment) {
				if c := o.(*desc.Comment); c.Text != "" && !hidesNotNull(s, c.On) {
					r.Add(c.On.OID, c.On.Class, c.On.Sub, c.Text)
				}
			}
		},
		Find: map[string]func(*Rows, *Source, Key){"objoid": findComments},
		Finds: map[string]func(*Source, Key) bool{"objoid": func(s *Source, key Key) bool {
			return key.OID() >= desc.FirstUser && (s.Relation(key.OID()) != nil || s.Get(desc.ClassProc, key.OID()) != nil)
		}}}
}

// findComments adds the comments on a user's routine, or on a relation and its columns.
func findComments(r *Rows, s *Source, key Key) {
	class, first, last := desc.ClassProc, 0, 0
	if rel := s.Relation(key.OID()); rel != nil {
		class, first, last = desc.ClassRelation, -len(systemColumns), len(rel.Columns)
		if rel.Index != nil {
			last = len(rel.Index.Keys) + len(rel.Index.Include)
		}
	}
	if sub, restricted := s.key("objsubid"); restricted {
		first, last = max(first, int(sub.Number)), min(last, int(sub.Number))
	}
	add := func(on desc.ID) {
		if c := s.Comment(on); c != nil && c.Text != "" {
			r.Add(c.On.OID, c.On.Class, c.On.Sub, c.Text)
		}
	}
	for sub := first; sub <= last; sub++ {
		add(desc.ID{Class: class, OID: key.OID(), Sub: int16(sub)})
	}
	if first <= 0 && last >= 0 {
		add(desc.ID{Class: desc.ClassLargeObject, OID: key.OID()}) // users choose these OIDs
	}
}

// The comments on the databases that a new node has.
var databaseComments = map[types.OID]string{desc.TemplateDatabase: "default template for new databases",
	desc.EmptyDatabase: "unmodifiable empty database", desc.PostgresDatabase: "default administrative connection database"}

// DatabaseComment is the comment on a database that a new node has.
func DatabaseComment(oid types.OID) (string, bool) {
	text, ok := databaseComments[oid]
	return text, ok
}

// shdescriptions is pg_shdescription.
func shdescriptions() Table {
	return Table{Name: "pg_shdescription", Fill: func(r *Rows, s *Source) {
		own := map[types.OID]bool{}
		for o := range s.All(desc.ClassSharedComment) {
			c := o.(*desc.Comment)
			if own[c.On.OID] = true; c.Text != "" {
				r.Add(c.On.OID, c.On.Class, c.Text)
			}
		}
		for _, oid := range sorted(databaseComments) {
			if !own[oid] && s.Get(desc.ClassDatabase, oid) != nil {
				r.Add(oid, desc.ClassDatabase, databaseComments[oid])
			}
		}
	}}
}
