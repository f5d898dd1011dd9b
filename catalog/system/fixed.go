package system

import (
	"embed"
	"strconv"
	"strings"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/types"
)

//go:embed facts/*.tsv facts/*/*.tsv
var factFiles embed.FS

// fixedNames lists the tables whose rows are loaded from the embedded files.
var fixedNames = []string{"pg_am", "pg_amop", "pg_amproc", "pg_conversion", "pg_init_privs", "pg_language", "pg_opclass", "pg_opfamily", "pg_tablespace",
	"pg_ts_config", "pg_ts_config_map", "pg_ts_dict", "pg_ts_parser", "pg_ts_template",
	"sql_features", "sql_implementation_info", "sql_parts", "sql_sizing"}

// Kind is a kind of object that has built-in instances. The first columns of its catalog are the OID and the name.
type Kind struct {
	Word     string
	InSchema bool // the schema is the third column
	table    string
	// Visible is the kind's name in function.Names.Visible.
	Visible string
}

// Kinds are these kinds by their catalogs.
var Kinds = map[types.OID]Kind{
	desc.ClassLanguage: {"language", false, "pg_language", ""}, desc.ClassTablespace: {"tablespace", false, "pg_tablespace", ""},
	desc.ClassAccessMethod: {"access method", false, "pg_am", ""}, desc.ClassConversion: {"conversion", true, "pg_conversion", "conversion"},
	desc.ClassTSConfig: {"text search configuration", true, "pg_ts_config", "ts_config"}, desc.ClassTSDictionary: {"text search dictionary", true, "pg_ts_dict", "ts_dict"},
	desc.ClassTSParser: {"text search parser", true, "pg_ts_parser", "ts_parser"}, desc.ClassTSTemplate: {"text search template", true, "pg_ts_template", "ts_template"},
}

// Named finds the system's own object of such a kind, 0 if there is none.
func Named(class types.OID, name string) types.OID {
	oids, ok := namedOIDs.Load(class)
	if !ok {
		byName := map[string]types.OID{}
		for _, f := range factRows(Kinds[class].table) {
			byName[f[1]] = types.FactOID(f[0])
		}
		oids, _ = namedOIDs.LoadOrStore(class, byName)
	}
	return oids.(map[string]types.OID)[name]
}

// namedOIDs has a map[string]types.OID for each class that Named was asked about.
var namedOIDs sync.Map

func fixed() []Table {
	list := make([]Table, len(fixedNames))
	for i, name := range fixedNames {
		list[i] = Table{Name: name, Fill: func(r *Rows, s *Source) {
			rows := factRows(name)
			if installed(s.Snapshot) != nil {
				rows = append(rows, added()[name]...)
			}
			for _, f := range rows {
				values := make([]any, len(f))
				for k := range f {
					values[k] = Value(r.types[k], f[k], s)
				}
				if name == "pg_language" {
					language := types.FactOID(f[0])
					if f[1] == "plpgsql" && s.Get(desc.ClassExtension, PLpgSQL) == nil {
						continue
					}
					if acl := ObjectACL(s, desc.ClassLanguage, language); acl != nil {
						values[len(values)-1] = acl
					}
				}
				if name == "pg_tablespace" {
					if acl := ObjectACL(s, desc.ClassTablespace, types.FactOID(f[0])); acl != nil {
						values[3] = acl
					}
				}
				if (name == "pg_opclass" || name == "pg_opfamily") && Extended(types.FactOID(f[0])) {
					values[schemaColumn] = installed(s.Snapshot).Schema
				}
				r.Add(values...)
			}
			if name == "pg_tablespace" {
				for o := range s.All(desc.ClassTablespace) {
					t := o.(*desc.Tablespace)
					r.Add(t.OID, t.Name, t.Owner, aclOf(s, t.Grants), t.Options)
				}
			}
			if name == "pg_language" {
				addLanguages(r, s)
			}
			if name == "pg_init_privs" {
				addInitialBuiltins(r, s)
				addInitial(r, s)
			}
			addMembers(r, s, name)
			addSearch(r, s, name)
		}}
	}
	return list
}

// Value reads a field of facts for a column.
func Value(t *types.Type, field string, s *Source) any {
	if field == `\N` {
		return nil
	}
	switch {
	case t.Phys == types.Bool:
		return field == "t"
	case t.OID == types.OIDChar:
		if field == "" {
			return byte(0)
		}
		return field[0]
	case t.OID == types.OIDAclitemArray:
		return aclItems(grants(field), s.roleName, s.Level())
	case t.Phys == types.Bytes:
		return unescape.Replace(field)
	}
	n, _ := strconv.ParseInt(strings.TrimPrefix(field, "-"), 10, 64)
	if strings.HasPrefix(field, "-") {
		n = -n
	}
	return n
}
