package rewrite

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/collate"
)

// ReduceGroupKeys removes the grouping columns that are functionally dependent on a grouped unique key of their table.
// Columns in ORDER BY stay, since the groups may come in that order. keys returns the unique keys of a table.
//
//	SELECT c.id, c.name, count(*) FROM customer c JOIN sale s ON s.customer = c.id GROUP BY c.id, c.name
//	SELECT c.id, c.name, count(*) FROM customer c JOIN sale s ON s.customer = c.id GROUP BY c.id
func ReduceGroupKeys(q *logical.Query, keys func(*logical.TableRef) [][]int16) *logical.Query {
	if len(q.GroupBy) < 2 || q.Sets != nil || callsGrouping(q) {
		return q
	}
	grouped := map[expr.ColumnID]bool{}
	for _, e := range q.GroupBy {
		if c, ok := e.(*expr.Column); ok {
			grouped[c.ID] = true
		}
	}
	follows := map[expr.ColumnID]bool{}
	var visit func(item logical.FromItem)
	visit = func(item logical.FromItem) {
		switch f := item.(type) {
		case *logical.Join:
			visit(f.Left)
			visit(f.Right)
		case *logical.TableRef:
			all := keys(f)
			at := slices.IndexFunc(all, func(key []int16) bool {
				return !slices.ContainsFunc(key, func(n int16) bool { return !groupsLikeIndex(f, n, grouped) })
			})
			for _, c := range f.Cols {
				if at >= 0 && grouped[c.ID] && !slices.Contains(all[at], c.Number) {
					follows[c.ID] = true
				}
			}
		}
	}
	for _, item := range q.From {
		visit(item)
	}
	for _, o := range q.OrderBy {
		if c, ok := q.Targets[o.Target].Expr.(*expr.Column); ok {
			delete(follows, c.ID)
		}
	}
	if len(follows) == 0 {
		return q
	}
	out := *q
	out.GroupBy, out.Dependent = nil, slices.Clip(q.Dependent)
	for _, e := range q.GroupBy {
		if c, ok := e.(*expr.Column); ok && follows[c.ID] {
			out.Dependent = append(out.Dependent, e)
		} else {
			out.GroupBy = append(out.GroupBy, e)
		}
	}
	return &out
}

// groupsLikeIndex reports whether grouping by a column of a unique key keeps apart all rows that the unique index does.
// The column must be among the grouped ones and NOT NULL, and have a built-in type and a deterministic collation.
func groupsLikeIndex(f *logical.TableRef, number int16, grouped map[expr.ColumnID]bool) bool {
	return number > 0 && f.Relation.Columns[number-1].NotNull && slices.ContainsFunc(f.Cols, func(c logical.Col) bool {
		return c.Number == number && grouped[c.ID] && c.Type.Root().OID < desc.FirstUser &&
			!collate.Loose(uint32(c.Collation))
	})
}

// callsGrouping reports whether a query calls GROUPING, whose arguments must stay keys.
func callsGrouping(q *logical.Query) (found bool) {
	logical.Expressions(q, func(e expr.Expr) {
		found = found || expr.Contains(e, expr.Is[*expr.Grouping])
	}, func(*logical.Query) {})
	return found
}
