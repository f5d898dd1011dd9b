package guc

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/types"
)

// Path resolves search_path for a role.
type Path struct {
	Catalog catalog.Snapshot
	Names   []string // with the role's name for $user
	Role    types.OID
	Temp    types.OID // the session's temporary schema, or 0
}

// Schemas lists the schemas of search_path that exist; implicit adds pg_catalog
// in front unless it is named.
func (p Path) Schemas(implicit bool) []types.OID {
	var out []types.OID
	named := false
	for _, name := range p.Names {
		if name == "pg_temp" {
			if oid := p.Temp; oid != 0 {
				out = append(out, oid)
			}
			continue
		}
		if oid := p.searched(name); oid != 0 {
			out = append(out, oid)
			named = named || oid == types.PgCatalog
		}
	}
	if implicit && !named {
		out = append([]types.OID{types.PgCatalog}, out...)
	}
	if oid := p.Temp; oid != 0 && implicit && !slices.Contains(out, oid) {
		out = append([]types.OID{oid}, out...)
	}
	return out
}

// searched finds the schema of a name in search_path; 0 if there is none, or the user may not use it.
func (p Path) searched(name string) types.OID {
	if o, ok := p.Catalog.Find(desc.Lookup{Class: desc.ClassSchema, Name: name}).(*desc.Schema); ok && privilege.Uses(p.Catalog, p.Role, o) {
		return o.OID
	}
	return 0
}

// TempFirst reports whether search_path names pg_temp before any schema that is searched.
func (p Path) TempFirst() bool {
	names := p.Names
	at := slices.Index(names, "pg_temp")
	return at >= 0 && !slices.ContainsFunc(names[:at], func(name string) bool { return p.searched(name) != 0 })
}
