package fragment

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// semiJoinFilter is a filter that removes the rows of a large table that cannot find a join partner in a smaller one.
// It stands for "column IN (SELECT key FROM table WHERE conds)", where conds are the smaller table's own predicates.
type semiJoinFilter struct {
	column logical.Col
	equals *function.Operator
	table  *logical.TableRef
	key    logical.Col
	conds  []expr.Expr
}

// semiJoinFilters derives the semi-join filters for a table reference from its equi-joins with smaller, filtered
// tables. queries[0] has the reference in its FROM clause. If that is a correlated subquery, queries[1] is the
// enclosing query, whose tables are considered too.
func (s *reducer) semiJoinFilters(table *logical.TableRef, queries []*logical.Query) (list []semiJoinFilter) {
	for _, c := range table.Cols {
		if c.Number <= 0 || !hasOrder(c.Type, s.Env.Functions) {
			continue
		}
		same := classOf(logical.ColumnExpr(c), queries[0], s.Env.Functions)
		for _, q := range queries {
			same.extend(q)
			for _, other := range preservedTables(q) {
				i := slices.IndexFunc(other.Cols, func(c logical.Col) bool { return same.columns[c.ID] })
				if i < 0 || s.rows(other) >= s.rows(table) {
					continue
				}
				if own, _ := splitPredicates(other, q); len(own) > 0 {
					list = append(list, semiJoinFilter{c, same.equals, other, other.Cols[i], own})
				}
			}
			for _, cond := range expr.Conjuncts(q.Where) {
				if other, key, own := matchInTable(cond, same); other != nil && s.rows(other) < s.rows(table) {
					list = append(list, semiJoinFilter{c, same.equals, other, key, own})
				}
			}
		}
	}
	return list
}

// matchInTable matches the predicate x IN (SELECT key FROM table WHERE conds), where x is one of the equal columns in
// same, and returns its parts. table is nil for other predicates, and if the subquery could raise an error.
func matchInTable(cond expr.Expr,
	same *equivalenceClass) (table *logical.TableRef, key logical.Col, conds []expr.Expr) {
	q, column := same.matchIn(cond)
	if q == nil || len(q.From) != 1 || q.Grouped || !queryShippable(q) || len(preservedTables(q)) != 1 {
		return nil, key, nil
	}
	table = preservedTables(q)[0]
	conds, others := splitPredicates(table, q)
	i := slices.IndexFunc(table.Cols, func(c logical.Col) bool { return c.ID == column.ID })
	if i < 0 || len(conds) == 0 || len(others) > 0 {
		return nil, key, nil
	}
	return table, table.Cols[i], conds
}

// filterPredicate returns a filter as the predicate column IN (SELECT key FROM table WHERE conds).
func (s *reducer) filterPredicate(v semiJoinFilter) expr.Expr {
	keys := &logical.Query{Targets: []logical.Target{{ID: s.newID(), Name: v.key.Name, Expr: logical.ColumnExpr(v.key)}},
		From: []logical.FromItem{v.table}, Where: expr.Conjoin(v.conds)}
	column, key := logical.ColumnExpr(v.column), logical.ColumnExpr(v.key)
	key.ID = keys.Targets[0].ID
	test := &expr.Call{Typing: expr.Bool(), Func: v.equals.Func, Operator: v.equals.OID, Form: expr.AsOperator,
		Args: []expr.Expr{column, key}}
	return &expr.Subquery{Typing: expr.Bool(), Kind: expr.Any, Query: keys, Tests: []expr.Expr{test}, Op: "="}
}
