package bind

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// calls records the EXECUTE check for a function in a statement that will run. A definition that is only stored needs no such
// privilege.
func (ac *accessTracker) calls(fn *function.Func) error {
	switch {
	case system.GrantsOn(ac.Catalog, desc.ID{Class: desc.ClassProc, OID: fn.OID}) == nil && !fn.Definer: // the main database of a branch may have grants
	case ac.needs.query:
		ac.needs.list = append(ac.needs.list, &logical.Need{Function: fn.OID, As: ac.caller, Privilege: desc.Execute, Inner: true})
	case ac.Inline && !ac.DeferExecuteChecks:
		return ac.CheckExecute(fn)
	}
	return nil
}

// CheckExecute checks that the user may execute a function, also where a view calls it.
func (ac *accessTracker) CheckExecute(fn *function.Func) error {
	return MayCall(ac.Catalog, ac.caller, fn)
}

// Running binds a stored expression that will run as the current user, and checks the user's right to call its functions.
func (b *Binder) Running(text string, cols []logical.Col) (expr.Expr, error) {
	e, err := b.Stored(text, cols)
	if err != nil {
		return nil, err
	}
	return e, b.MayRun(e)
}

// MayRun checks that the user may execute all functions of an expression.
func (ac *accessTracker) MayRun(e expr.Expr) (err error) {
	expr.Walk(e, func(e expr.Expr) bool {
		if call, ok := e.(*expr.Call); ok && err == nil {
			err = ac.CheckExecute(call.Func)
		}
		return err == nil
	})
	return err
}

// MayUse reports whether a role has USAGE on a type or, for an array, on its element type.
func MayUse(s catalog.Snapshot, role types.OID, t *types.Type) bool {
	held, _ := privilege.Held(s, role, t.Owner, 'T', system.GrantsOn(s, desc.ID{Class: desc.ClassType, OID: t.OID}))
	return held&desc.Usage != 0
}

// MayCall checks that a role may execute a function.
func MayCall(s catalog.Snapshot, role types.OID, fn *function.Func) error {
	word := cmp.Or(map[function.Kind]string{function.Aggregate: "aggregate", function.Procedure: "procedure"}[fn.Kind], "function")
	grants := system.GrantsOn(s, desc.ID{Class: desc.ClassProc, OID: fn.OID})
	if grants == nil {
		return nil
	}
	return privilege.Object{Class: 'f', Word: word, Name: fn.Name, Owner: system.OwnerOf(s, fn.OID, fn.Owner), Grants: grants}.Allows(s, role, desc.Execute)
}
