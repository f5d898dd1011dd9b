package share

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Whole splits a query of which each share gives finished rows, or gives nil. The rest only sorts them and takes the first. That is right
// for a query without groups, and for one whose groups lie each within a range: see Cut.Apart.
func Whole(q *logical.Query, functions *function.Registry, newID func() expr.ColumnID) *Split {
	if !onlyReads(q) || q.Distinct || q.SetReturning || q.SetOp != nil || q.Sets != nil || len(q.On)+len(q.CTEs)+len(q.Windows) > 0 || len(q.Targets) == 0 ||
		slices.ContainsFunc(q.OrderBy, func(o logical.Sort) bool { return o.Using != 0 }) {
		return nil
	}
	s := &Split{functions: functions, newID: newID,
		Share: &logical.Query{From: q.From, Where: q.Where, Grouped: q.Grouped, GroupBy: slices.Concat(q.GroupBy, q.Dependent), Having: q.Having, Aggregates: q.Aggregates},
		rest:  logical.Query{Targets: slices.Clone(q.Targets), OrderBy: q.OrderBy, Limit: q.Limit, Offset: q.Offset, WithTies: q.WithTies, Uses: q.Uses, Needs: q.Needs, Silent: q.Silent}}
	for i, t := range q.Targets {
		s.rest.Targets[i].Expr = s.column(t.Expr)
	}
	if !travels(s.Share) || slices.ContainsFunc(s.Share.GroupBy, isConst) {
		return nil
	}
	if first := firstRows(q); first != nil {
		s.Share.Limit, s.Share.WithTies = first, q.WithTies
		for _, o := range q.OrderBy {
			key := q.Targets[o.Target].Expr
			if isConst(key) {
				return nil
			}
			o.Target = s.place(key)
			s.Share.OrderBy = append(s.Share.OrderBy, o)
		}
	}
	return s
}

// isConst tells what, written down in GROUP BY or ORDER BY, could be taken for the number of a column.
func isConst(e expr.Expr) bool {
	_, is := e.(*expr.Const)
	return is
}

// firstRows is how many rows the LIMIT and the OFFSET of a query read together, or nil if a share cannot know.
func firstRows(q *logical.Query) expr.Expr {
	if _, given := uncast(q.Limit).(*expr.Param); given && q.Offset == nil {
		return q.Limit
	}
	var n int64
	for i, e := range []expr.Expr{q.Limit, q.Offset} {
		if c, ok := uncast(e).(*expr.Const); ok && c.T == types.Int4 && !c.Value.Null(0) && vector.Of[int32](c.Value)[0] >= 0 {
			n += int64(vector.Of[int32](c.Value)[0])
		} else if i == 0 || e != nil {
			return nil
		}
	}
	return expr.NewConst(types.Int8, n)
}

// uncast is a count of rows as it was written, before it became a bigint.
func uncast(e expr.Expr) expr.Expr {
	if call, ok := e.(*expr.Call); ok && call.Func.OID < desc.FirstUser && call.Func.Name == "int8" {
		return call.Args[0]
	}
	return e
}
