package system

import (
	"cmp"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/ctype"
	"datapunk/types"
	"datapunk/types/collate"
)

// collations is pg_collation. Every level lists the newer collations, because pg_dump omits a COLLATE clause that it cannot resolve.
func collations() Table {
	t := objects("pg_collation", desc.ClassCollation, "oid", func(r *Rows, s *Source, c *desc.Collation) { addCollation(r, s, *c) })
	fill, find := t.Fill, t.Find["oid"]
	t.Fill = func(r *Rows, s *Source) {
		fill(r, s)
		for _, p := range collate.Set(catalog.DefaultCollation(s)).All() {
			addPredefinedCollation(r, s, p)
		}
	}
	t.Find["oid"] = func(r *Rows, s *Source, key Key) {
		find(r, s, key)
		if p := collationsByOID(collate.Set(catalog.DefaultCollation(s)))[key.OID()]; p != nil {
			addPredefinedCollation(r, s, p)
		}
	}
	return t
}

// collationSets caches the results of collationsByOID.
var collationSets sync.Map

func collationsByOID(set collate.Set) map[types.OID]*collate.Collation {
	if cached, ok := collationSets.Load(set); ok {
		return cached.(map[types.OID]*collate.Collation)
	}
	byOID := map[types.OID]*collate.Collation{}
	for _, p := range set.All() {
		byOID[types.OID(p.OID)] = p
	}
	collationSets.Store(set, byOID)
	return byOID
}

func addPredefinedCollation(r *Rows, s *Source, p *collate.Collation) {
	text := func(field string) string { return strings.TrimPrefix(field, `\N`) }
	c := desc.Collation{Provider: p.Provider, Encoding: p.Encoding, Collate: text(p.Collate), Ctype: text(p.Ctype), Locale: text(p.ICULocale)}
	c.OID, c.Name, c.Schema, c.Owner = types.OID(p.OID), p.Name, types.PgCatalog, desc.Superuser
	if c.Name == "ucs_basic" {
		c.Provider, c.Locale, c.Collate, c.Ctype = 'b', collate.ASCIIOnly, "", ""
	}
	if c.Version = collate.VersionOf(p.OID); c.Provider == 'b' {
		c.Version = collate.BuiltinVersion
	}
	addCollation(r, s, c)
}

// libcLocales are the equivalents of the locales of the provider builtin.
var libcLocales = map[string]string{collate.ASCIIOnly: "C", collate.UnicodeSimple: "C.utf8"}

func addCollation(r *Rows, s *Source, c desc.Collation) {
	if libc := libcLocales[c.Locale]; c.Provider == 'b' && libc != "" && !compat.BuiltinProvider.In(s.Level()) {
		c.Provider, c.Collate, c.Ctype, c.Version = 'c', libc, libc, ""
	}
	var locale any
	if c.Provider == 'i' || c.Provider == 'b' {
		locale = cmp.Or(c.Tag, c.Locale)
	}
	r.Add(c.OID, c.Name, c.Schema, c.Owner, c.Provider, !c.Loose, c.Encoding, orNull(c.Collate), orNull(c.Ctype), locale, orNull(c.Version),
		locale, nil)
}

// databaseLocale returns datlocprovider, datlocale and datcollversion, for the result of AppliedLocale.
func databaseLocale(s *Source, d *desc.Database) (provider byte, locale, version any) {
	if c := collate.Set(d.Collation).Locale(); c != nil {
		return c.Provider, orNull(c.ICULocale), collate.VersionOf(c.OID)
	}
	if d.Builtin == "" || !compat.BuiltinProvider.In(s.Level()) {
		return 'c', nil, nil
	}
	return 'b', d.Builtin, collate.BuiltinVersion
}

// AppliedLocale returns a copy of a database with the names of the locales that it follows at a level, so that a restored dump sorts and
// changes case alike. The stored names may be others, which earlier releases have only recorded.
func AppliedLocale(stored *desc.Database, level compat.Level) *desc.Database {
	d := *stored
	if collate.Set(d.Collation).Locale() == nil && !collate.IsCodePointLocale(d.Collate) && (d.Builtin == "" || !compat.BuiltinProvider.In(level)) {
		d.Collate = "C"
	}
	kind := ctype.OfLibc(d.Ctype)
	if _, known := collate.LibcSet(d.Ctype); kind != d.CtypeKinds().Ctype || !known && kind == ctype.Libc {
		d.Ctype = "C.UTF-8"
	}
	if !d.ASCIICase && d.Builtin == collate.ASCIIOnly {
		d.Builtin = collate.UnicodeSimple
	}
	return &d
}

// keyCollation returns the collation that catalogs show for a key. That of a jsonb key is internal (types.OrderCollation).
func keyCollation(s *Source, typ, collation types.OID) types.OID {
	if t := s.typeOf(typ); t != nil && !t.Collatable() {
		return 0
	}
	return types.ShownCollation(collation)
}
