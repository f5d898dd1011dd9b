package store

import (
	"cmp"
	"iter"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

// snapshot implements catalog.Snapshot. It may include a transaction's uncommitted changes.
type snapshot struct {
	version  uint64
	database types.OID
	own      *state
	shared   *state
	builtin  builtin
	level    compat.Level
	reads    *Reads // or nil
}

func (s *snapshot) Version() uint64     { return s.version }
func (s *snapshot) Database() types.OID { return s.database }

func (s *snapshot) in(class types.OID) *state {
	if Shared(class) {
		return s.shared
	}
	return s.own
}

func (s *snapshot) Comment(on desc.ID) *desc.Comment {
	id := desc.CommentID(on)
	c, _ := s.in(id.Class).objects.at(id).(*desc.Comment)
	return c
}

func (s *snapshot) Get(class, oid types.OID) desc.Object {
	if s.reads.open() {
		s.noteGet(class, oid)
	}
	return s.shaped(s.in(class).objects.at(desc.ID{Class: class, OID: oid}))
}

func (s *snapshot) Find(l desc.Lookup) desc.Object {
	found := s.in(l.Class).names.At(l)
	if s.reads.open() {
		s.noteFind(l, found)
	}
	return s.listed(found)
}

func (s *snapshot) All(class types.OID) iter.Seq[desc.Object] {
	if s.noteList(class); class == desc.ClassRelation {
		return s.relations()
	}
	return slices.Values(s.in(class).list(class))
}

func (s *snapshot) LocalObjects() iter.Seq[desc.Object] {
	s.noteUntracked()
	return func(yield func(desc.Object) bool) {
		for _, o := range s.own.objects.all() {
			if !yield(o) {
				return
			}
		}
	}
}

func (s *snapshot) Dependents(on desc.ID) []desc.ID {
	s.noteUntracked()
	sub := on.Sub
	on.Sub = 0
	var out []desc.ID
	for id := range s.own.dependents.In(on) {
		for _, n := range s.own.objects.at(id).Needs() {
			if n.On.Class == on.Class && n.On.OID == on.OID && (sub == 0 || n.On.Sub == sub) {
				part := n.Sub
				if desc.CommentedClass(id.Class) != 0 {
					part = id.Sub
				}
				out = append(out, desc.ID{Class: id.Class, OID: id.OID, Sub: part})
				break
			}
		}
	}
	slices.SortFunc(out, func(a, b desc.ID) int { return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.OID, b.OID)) })
	return out
}

// Mentioning implements catalog.Snapshot.
func (s *snapshot) Mentioning(role types.OID, classes ...types.OID) (list []desc.Object) {
	s.noteUntracked()
	for _, st := range []*state{s.own, s.shared} {
		if classes != nil && !slices.ContainsFunc(classes, func(class types.OID) bool { return s.in(class) == st }) {
			continue
		}
		for id := range st.roles.In(role) {
			if o := storedForm(st.objects.at(id)); o != nil && (classes == nil || slices.Contains(classes, id.Class)) {
				list = append(list, o)
			}
		}
	}
	slices.SortFunc(list, compareObjects)
	return list
}

func (s *snapshot) Relation(oid types.OID) *desc.Relation {
	r, _ := s.Get(desc.ClassRelation, oid).(*desc.Relation)
	return r
}

func (s *snapshot) Schema(oid types.OID) *desc.Schema {
	r, _ := s.Get(desc.ClassSchema, oid).(*desc.Schema)
	return r
}

func (s *snapshot) Role(oid types.OID) *desc.Role {
	r, _ := s.Get(desc.ClassRole, oid).(*desc.Role)
	return r
}

func (s *snapshot) RelationNamed(schema types.OID, name string) *desc.Relation {
	r, _ := s.Find(desc.Lookup{Class: desc.ClassRelation, Namespace: schema, Name: name}).(*desc.Relation)
	return r
}

// SchemasWith implements catalog.Snapshot.
func (s *snapshot) SchemasWith(name string) (schemas []types.OID) {
	s.noteUntracked()
	for _, schema := range s.own.namesakes.In(name) {
		schemas = append(schemas, schema)
	}
	return schemas
}

// Count implements catalog.Snapshot.
func (s *snapshot) Count(class types.OID) int {
	if class != desc.ClassProc { // whose number only decides how the registry of functions is built
		s.noteList(class)
	}
	return s.in(class).objects.count(class)
}

// OwningRelation implements catalog.Snapshot.
func (s *snapshot) OwningRelation(oid types.OID) *desc.Relation {
	if oid == 0 {
		return nil
	}
	if holder := s.own.holders.At(oid); holder != 0 {
		return s.Relation(holder)
	}
	s.noteUntracked()
	return nil
}

// RelationByStorage implements catalog.Snapshot.
func (s *snapshot) RelationByStorage(storage uint32) *desc.Relation {
	s.noteUntracked()
	return s.own.stored.At(storage)
}
