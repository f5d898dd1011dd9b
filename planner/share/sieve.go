package share

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// sieve is a demand that rows meet if they have a partner: a column of theirs is among the keys of a smaller table, as far as
// that one's rows meet its own conditions.
type sieve struct {
	column logical.Col
	equals *function.Operator
	table  *logical.TableRef
	key    logical.Col
	conds  []expr.Expr
}

// sieves finds those of a mention. The first query has it, and stands in a condition of the second, if there is one.
func (s *sifting) sieves(table *logical.TableRef, queries []*logical.Query) (list []sieve) {
	for _, c := range table.Cols {
		if c.Number <= 0 || !hasOrder(c.Type, s.Env.Functions) {
			continue
		}
		same := equalTo(columnOf(c), queries[0], s.Env.Functions)
		for _, q := range queries {
			same.widen(q)
			for _, other := range preserved(q) {
				i := slices.IndexFunc(other.Cols, func(c logical.Col) bool { return same.columns[c.ID] })
				if i < 0 || s.rows(other) >= s.rows(table) {
					continue
				}
				if own, _ := conditionsOn(other, q); len(own) > 0 {
					list = append(list, sieve{c, same.equals, other, other.Cols[i], own})
				}
			}
			for _, cond := range expr.Conjuncts(q.Where) {
				if other, key, own := listed(cond, same); other != nil && s.rows(other) < s.rows(table) {
					list = append(list, sieve{c, same.equals, other, key, own})
				}
			}
		}
	}
	return list
}

// listed takes x IN (SELECT key FROM table WHERE conds) apart, where x is one of some equal columns. The table is nil for any other
// condition, and where the subquery could fail.
func listed(cond expr.Expr, same *equal) (table *logical.TableRef, key logical.Col, conds []expr.Expr) {
	q, column := same.in(cond)
	if q == nil || len(q.From) != 1 || q.Grouped || !travels(q) || len(preserved(q)) != 1 {
		return nil, key, nil
	}
	table = preserved(q)[0]
	conds, others := conditionsOn(table, q)
	i := slices.IndexFunc(table.Cols, func(c logical.Col) bool { return c.ID == column.ID })
	if i < 0 || len(conds) == 0 || len(others) > 0 {
		return nil, key, nil
	}
	return table, table.Cols[i], conds
}

// among is a sieve as a condition: column IN (SELECT key FROM table WHERE conds).
func (s *sifting) among(v sieve) expr.Expr {
	keys := &logical.Query{Targets: []logical.Target{{ID: s.newID(), Name: v.key.Name, Expr: columnOf(v.key)}}, From: []logical.FromItem{v.table}, Where: expr.Conjoin(v.conds)}
	column, key := columnOf(v.column), columnOf(v.key)
	key.ID = keys.Targets[0].ID
	test := &expr.Call{Typing: expr.Bool(), Func: v.equals.Func, Operator: v.equals.OID, Form: expr.AsOperator, Args: []expr.Expr{column, key}}
	return &expr.Subquery{Typing: expr.Bool(), Kind: expr.Any, Query: keys, Tests: []expr.Expr{test}, Left: []expr.Expr{column}, Op: "="}
}
