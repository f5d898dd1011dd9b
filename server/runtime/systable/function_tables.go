package systable

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/sql/function"
	"datapunk/sql/routine"
	"datapunk/types"
)

// FunctionTables returns the system catalogs that are computed from the registry of functions: pg_proc, pg_operator and pg_aggregate.
func FunctionTables(functions *function.Registry) []system.Table {
	return []system.Table{
		{Name: "pg_proc", Own: func(r *system.Rows, s *system.Source) {
			for _, f := range functions.At(s.Level()).Funcs() {
				addFunction(r, s, f)
			}
		}, Fill: func(r *system.Rows, s *system.Source) {
			for _, f := range routine.Registry(functions, s).Users() {
				addFunction(r, s, f)
			}
		}, Find: map[string]func(*system.Rows, *system.Source, system.Key){
			"oid": func(r *system.Rows, s *system.Source, key system.Key) {
				if f := routine.Registry(functions, s).Func(key.OID()); f != nil {
					addFunction(r, s, f)
				}
			},
			"proname": func(r *system.Rows, s *system.Source, key system.Key) {
				for _, f := range slices.Concat(functions.At(s.Level()).Named(key.Text), functions.NamedIn(function.InformationSchema, key.Text),
					functions.NamedIn(catalog.BuiltinSchema, key.Text)) {
					addFunction(r, s, f)
				}
				registry := routine.Registry(functions, s)
				var users []*function.Func
				for _, schema := range s.Schemas("pronamespace", key.Text) {
					users = append(users, registry.NamedIn(schema, key.Text)...)
				}
				slices.SortFunc(users, func(a, b *function.Func) int { return cmp.Compare(a.OID, b.OID) })
				for _, f := range users {
					if s.Get(desc.ClassProc, f.OID) != nil {
						addFunction(r, s, f)
					}
				}
			}}},
		{Name: "pg_operator", Fill: func(r *system.Rows, s *system.Source) {
			for _, o := range routine.Registry(functions, s).Operators() {
				kind, left := byte('b'), types.OID(0)
				if o.Left == nil {
					kind = 'l'
				} else {
					left = o.Left.OID
				}
				code := types.OID(0)
				if o.Func != nil {
					code = o.Func.OID
				}
				r.Add(o.OID, o.Name, o.Schema, o.Owner, kind, o.CanMerge, o.CanHash, left, typeOID(o.Right), typeOID(o.Result),
					o.Commutator, o.Negator, code, o.Restrict, o.Join)
			}
		}},
		{Name: "pg_aggregate", Fill: func(r *system.Rows, s *system.Source) {
			for _, f := range routine.Registry(functions, s).Funcs() {
				if f.Agg != nil {
					values := make([]any, len(f.Agg.Row))
					for i, field := range f.Agg.Row {
						values[i] = system.Value(r.Type(i), field, s)
					}
					r.Add(values...)
				}
			}
		}},
	}
}

func typeOID(t *types.Type) types.OID {
	if t == nil {
		return 0
	}
	return t.OID
}

func typeOIDs(list []*types.Type) []types.OID {
	oids := make([]types.OID, len(list))
	for i, t := range list {
		oids[i] = typeOID(t)
	}
	return oids
}

// addFunction adds a row of pg_proc.
func addFunction(r *system.Rows, s *system.Source, f *function.Func) {
	var all, modes, names, defaults, library, body, config any
	if f.AllArgs != nil {
		all = typeOIDs(f.AllArgs)
	}
	if f.Modes != "" {
		modes = strings.Split(f.Modes, "")
	}
	if f.ArgNames != nil {
		names = f.ArgNames
	}
	if len(f.Defaults) > 0 {
		text := strings.Join(f.Defaults, ", ")
		if defaults = text; f.OID < desc.FirstUser {
			defaults = system.Marked(system.AsShown, 0, text)
		}
	}
	if f.SQLBody {
		body = strings.Join(f.Body, "; ")
	}
	if f.Config != nil {
		config = f.Config
	}
	if f.Library != "" {
		library = f.Library
	}
	r.Add(f.OID, f.Name, f.Schema, system.OwnerOf(s, f.OID, f.Owner), f.Language, f.Cost, f.Rows, typeOID(f.Variadic), f.Support, byte(f.Kind), f.Definer, f.Leakproof, f.Strict,
		f.ReturnsSet, byte(f.Volatility), f.Parallel, len(f.Args), len(f.Defaults), typeOID(f.Return), typeOIDs(f.Args), all, modes, names, defaults, nil,
		f.Source, library, body, config, system.ObjectACL(s, desc.ClassProc, f.OID))
}
