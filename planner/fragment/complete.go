package fragment

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// SplitComplete splits a query so that each fragment returns complete result rows, or returns nil. The final query only
// sorts and limits them. That is valid for a query without grouping, and for one whose groups are each within one range
// (Cut.GroupsDisjoint).
func SplitComplete(q *logical.Query, functions *function.Registry, newID func() expr.ColumnID) *Split {
	if !onlyReads(q) || q.Distinct || q.SetReturning || q.SetOp != nil || q.Sets != nil ||
		len(q.On)+len(q.CTEs)+len(q.Windows) > 0 || len(q.Targets) == 0 ||
		slices.ContainsFunc(q.OrderBy, func(o logical.Sort) bool { return o.Using != 0 }) {
		return nil
	}
	s := &Split{functions: functions, newID: newID,
		Fragment: &logical.Query{From: q.From, Where: q.Where, Grouped: q.Grouped,
			GroupBy: slices.Concat(q.GroupBy, q.Dependent), Having: q.Having, Aggregates: q.Aggregates},
		final: logical.Query{Targets: slices.Clone(q.Targets), OrderBy: q.OrderBy, Limit: q.Limit, Offset: q.Offset,
			WithTies: q.WithTies, Uses: q.Uses, Needs: q.Needs, Silent: q.Silent}}
	for i, t := range q.Targets {
		s.final.Targets[i].Expr = s.column(t.Expr)
	}
	if !queryShippable(s.Fragment) || slices.ContainsFunc(s.Fragment.GroupBy, expr.Is[*expr.Const]) {
		return nil
	}
	if first := fragmentLimit(q); first != nil {
		s.Fragment.Limit, s.Fragment.WithTies = first, q.WithTies
		for _, o := range q.OrderBy {
			key := q.Targets[o.Target].Expr
			if expr.Is[*expr.Const](key) {
				return nil
			}
			o.Target = s.target(key)
			s.Fragment.OrderBy = append(s.Fragment.OrderBy, o)
		}
	}
	return s
}

// fragmentLimit returns the LIMIT for each fragment of a query, which is the query's LIMIT plus its OFFSET. It returns
// nil unless both are constants, or the LIMIT is a parameter and there is no OFFSET.
func fragmentLimit(q *logical.Query) expr.Expr {
	if _, given := uncast(q.Limit).(*expr.Param); given && q.Offset == nil {
		return q.Limit
	}
	var n int64
	for i, e := range []expr.Expr{q.Limit, q.Offset} {
		if c, ok := uncast(e).(*expr.Const); ok && c.T == types.Int4 && !c.Value.Null(0) &&
			vector.Of[int32](c.Value)[0] >= 0 {
			n += int64(vector.Of[int32](c.Value)[0])
		} else if i == 0 || e != nil {
			return nil
		}
	}
	return expr.NewConst(types.Int8, n)
}

// uncast returns a row count as it was written, without its cast to bigint.
func uncast(e expr.Expr) expr.Expr {
	if call, ok := e.(*expr.Call); ok && call.Func.OID < desc.FirstUser && call.Func.Name == "int8" {
		return call.Args[0]
	}
	return e
}
