package rewrite

import (
	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Existing is the query of EXISTS without what cannot change whether it has a row. What is left may become a join. limit is the
// query's, with what is known of its parameters.
//
//	EXISTS (SELECT DISTINCT a FROM t WHERE b = u.b GROUP BY a ORDER BY a LIMIT 1)
//	EXISTS (SELECT FROM t WHERE b = u.b)
func Existing(q *logical.Query, limit expr.Expr) *logical.Query {
	if q.Limit == nil && !q.Distinct && len(q.On)+len(q.GroupBy) == 0 {
		return q
	}
	if q.Command != logical.Select || q.SetOp != nil || q.Grouped && len(q.GroupBy) == 0 || q.Sets != nil || q.Having != nil || q.Offset != nil ||
		len(q.Windows)+len(q.Locks)+len(q.Outward) > 0 || q.SetReturning || q.Volatile || limit != nil && !someRows(limit) {
		return q
	}
	c := *q
	c.Targets, c.OrderBy, c.On, c.GroupBy, c.Dependent, c.Limit = nil, nil, nil, nil, nil, nil
	c.Grouped, c.Distinct, c.WithTies = false, false, false
	return &c
}

// someRows tells a LIMIT that lets a row through.
func someRows(limit expr.Expr) bool {
	if cast, ok := limit.(*expr.Call); ok && cast.Func.Name == "int8" && cast.Func.OID < desc.FirstUser && len(cast.Args) == 1 {
		limit = cast.Args[0]
	}
	k, ok := limit.(*expr.Const)
	switch {
	case !ok:
		return false
	case k.Value.Null(0):
		return true
	case k.T == types.Int4:
		return vector.Of[int32](k.Value)[0] > 0
	}
	return k.T == types.Int8 && vector.Of[int64](k.Value)[0] > 0
}
