package ddl

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/sql/function"
	"datapunk/types"
)

// widenedFunction finds a function of Datapunk or of an extension by a signature that lacks some of its optional parameters, or else
// returns missing. Releases add such parameters, and the GRANTs of earlier scripts and dumps have to keep working.
func (b *Binder) widenedFunction(n *pg.ObjectWithArgs, missing error) (*function.Func, error) {
	byName, err := b.functionNamed(&pg.ObjectWithArgs{Objname: n.Objname, ArgsUnspecified: true}, "routine", nil)
	if err != nil || byName.Schema == types.PgCatalog ||
		byName.OID >= desc.FirstUser && system.ExtensionOf(b.Catalog, desc.ID{Class: desc.ClassProc, OID: byName.OID}) == nil {
		return nil, missing
	}
	given, required := n.Objargs, len(byName.Args)-len(byName.Defaults)
	for i, parameter := range byName.Args {
		var t *types.Type
		if len(given) > 0 {
			t, _, _ = b.TypeOrShell(given[0].GetTypeName()) // the first lookup has resolved it
		}
		if t == parameter {
			given = given[1:]
		} else if i < required {
			return nil, missing
		}
	}
	if len(given) > 0 {
		return nil, missing
	}
	return byName, nil
}
