package clause

import (
	"datapunk/catalog/system"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// BookendKey matches an aggregate such as last(value, key), which returns its value from the first row in the order of a
// column, ignoring nulls. It returns that column and its direction, or nil.
func BookendKey(a *expr.Aggregate) (key expr.Expr, desc bool) {
	if a.Func.Impl == nil || a.Func.Impl.Bookend == 0 || len(a.Args) != 2 || a.Filter != nil || len(a.Order) > 0 ||
		expr.HasSubquery(a.Args[0]) || IsVolatile(a.Args[0]) || logical.Observable(a.Args[0]) {
		return nil, false
	}
	if c, ok := a.Args[1].(*expr.Column); ok && !c.T.Collatable() && system.Ordered(c.T) != 0 {
		return c, a.Func.Impl.Bookend > 0
	}
	return nil, false
}
