package rewrite

import (
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// itemKeys returns all columns of a FROM item, and the sets of these columns that are known to be unique keys. An item
// with at most one row has a key without columns.
func (u unusedRemover) itemKeys(item logical.FromItem) (cols []expr.ColumnID, keys [][]expr.ColumnID) {
	list := func(of []logical.Col, mark logical.Mark) {
		for _, c := range of {
			cols = append(cols, c.ID)
		}
		if mark != 0 {
			cols = append(cols, expr.ColumnID(mark))
		}
	}
	switch f := item.(type) {
	case *logical.TableRef:
		if f.Sample != nil {
			return nil, nil
		}
		list(f.Cols, 0)
		for _, numbers := range u.keys(f) {
			var key []expr.ColumnID
			for _, n := range numbers {
				if at := slices.IndexFunc(f.Cols, func(c logical.Col) bool { return c.Number == n }); at >= 0 {
					key = append(key, f.Cols[at].ID)
				}
			}
			if len(key) == len(numbers) {
				keys = append(keys, key)
			}
		}
	case *logical.SubqueryRef:
		list(f.Cols, f.Mark)
		for _, positions := range u.queryKeys(f.Query) {
			key := sliceutil.Map(positions, func(p int) expr.ColumnID { return f.Cols[p].ID })
			keys = append(keys, key)
		}
	case *logical.Join:
		if f.Right == nil { // a removed join
			return u.itemKeys(f.Left)
		}
	}
	return cols, keys
}

// queryKeys returns the unique keys of a query's result, as positions among its visible columns.
func (u unusedRemover) queryKeys(q *logical.Query) (keys [][]int) {
	if !q.Effects().Pure() || q.Command != logical.Select {
		return nil
	}
	var visible []logical.Target
	var all []int
	for _, t := range q.Targets {
		if !t.Junk {
			all = append(all, len(all))
			visible = append(visible, t)
		}
	}
	// among records the expressions in list as a unique key of the result, provided that the query outputs all of them.
	// Its callback reports whether an output column is a given expression.
	among := func(list []expr.Expr, is func(logical.Target, expr.Expr) bool) {
		key := []int{}
		for _, e := range list {
			at := slices.IndexFunc(visible, func(t logical.Target) bool { return is(t, e) })
			if at < 0 {
				return
			}
			key = append(key, at)
		}
		keys = append(keys, key)
	}
	if atMostOne(q.Limit) && !q.WithTies {
		return [][]int{{}}
	}
	switch {
	case q.SetOp != nil:
		if !q.SetOp.All {
			keys = append(keys, all)
		}
	case q.Distinct:
		keys = append(keys, all)
	case len(q.On) > 0:
		among(q.On, func(t logical.Target, e expr.Expr) bool { c, ok := e.(*expr.Column); return ok && c.ID == t.ID })
	case q.SetReturning || len(q.Sets) > 0:
	case q.Grouped:
		among(q.GroupBy, func(t logical.Target, e expr.Expr) bool { return expr.Equal(t.Expr, e) })
	case len(q.From) == 0:
		return [][]int{{}}
	case len(q.From) == 1:
		_, below := u.itemKeys(q.From[0])
		for _, key := range below {
			list := sliceutil.Map(key, func(id expr.ColumnID) expr.Expr { return &expr.Column{ID: id} })
			among(list, func(t logical.Target, e expr.Expr) bool {
				c, ok := t.Expr.(*expr.Column)
				return ok && c.ID == e.(*expr.Column).ID
			})
		}
	}
	return keys
}

// atMostOne reports whether a limit is LIMIT 1 or LIMIT 0.
func atMostOne(limit expr.Expr) bool {
	if c, ok := limit.(*expr.Call); ok && c.Form == expr.Implied && len(c.Args) == 1 { // the implicit cast to bigint
		limit = c.Args[0]
	}
	n, ok := limit.(*expr.Const)
	return ok && n.T == types.Int4 && !n.Value.Null(0) && vector.Of[int32](n.Value)[n.Value.Index(0)] <= 1
}
