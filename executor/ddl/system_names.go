package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/collate"
)

// checkSystemName rejects a new relation in pg_catalog, and any new object there with the name of a built-in one.
// Built-in objects have no descriptors, so they cannot be replaced.
func (x editor) checkSystemName(l desc.Lookup) error {
	if l.Class == desc.ClassRelation {
		if r := x.Writer.Snapshot().RelationNamed(l.Namespace, l.Name); x.Extension != 0 && (r == nil || r.OID >= desc.FirstUser) {
			// An extension's script may put relations in pg_catalog, as PostgreSQL's extensions do by SET SCHEMA, and replace its views there.
			return nil
		}
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create \"pg_catalog.%s\"", l.Name).
			WithDetail("System catalog modifications are currently disallowed.")
	}
	if name, taken := x.systemHas(l); taken {
		return pgerr.Unsupported("replacing the system's own pg_catalog.%s", name)
	}
	return nil
}

func (x editor) systemHas(l desc.Lookup) (name string, taken bool) {
	switch l.Class {
	case desc.ClassProc:
		name = l.Name[:strings.LastIndexByte(l.Name, '(')]
		return name, slices.ContainsFunc(x.Env.Functions.NamedIn(types.PgCatalog, name), func(f *function.Func) bool {
			args := sliceutil.Map(f.Args, func(t *types.Type) types.OID { return t.OID })
			return f.OID < desc.FirstUser && desc.Signature(f.Schema, f.Name, args) == l
		})
	case desc.ClassOperator:
		name = l.Name[:strings.LastIndexByte(l.Name, '(')]
		return name, slices.ContainsFunc(x.Env.Functions.OperatorsNamed(name), func(o *function.Operator) bool {
			left := types.OID(0)
			if o.Left != nil {
				left = o.Left.OID
			}
			return desc.OperatorNamed(o.Schema, o.Name, left, o.Right.OID) == l
		})
	case desc.ClassType:
		t := types.BuiltinNamed(l.Name)
		return l.Name, t != nil && t.IsArray() // claimTypeName reports the other built-in types
	case desc.ClassCollation:
		_, taken = collate.Set(catalog.DefaultCollation(x.Writer.Snapshot())).Named(l.Name, compat.PG15)
		return l.Name, taken
	case desc.ClassOpClass, desc.ClassOpFamily:
		method, name, _ := strings.Cut(l.Name, " ")
		oid := system.MethodsOwn(l.Class, system.AccessMethod(method), name)
		return name, oid != 0 && system.Provided(x.Writer.Snapshot(), oid)
	}
	return l.Name, system.Kinds[l.Class].InSchema && system.Named(l.Class, l.Name) != 0
}
