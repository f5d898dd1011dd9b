package search

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// A table may have dozens of indexes, of which a query can use one or two. The others are ruled out by the numbers of their
// columns, before an expression of theirs is bound or a path is made.

// columnNumbers are some columns of a table.
type columnNumbers []int16

// numbersIn lists those that expressions mention, of the columns that a scan gives under their numbers.
func numbersIn(list []expr.Expr, out []plan.Column, numbers []int16) (found columnNumbers) {
	note := func(id expr.ColumnID) bool {
		if at := plan.ColumnIndex(out, id); at >= 0 && at < len(numbers) && !slices.Contains(found, numbers[at]) {
			found = append(found, numbers[at])
		}
		return false
	}
	for _, e := range list {
		expr.Mentions(e, note)
	}
	return found
}

// within tells whether a stored expression has one of them, or no column at all.
func (n columnNumbers) within(stored string) bool {
	own := token.Columns(stored)
	return len(own) == 0 || slices.ContainsFunc(own, func(number int16) bool { return number == 0 || slices.Contains(n, number) })
}

// make tells whether a key is one of them, or is computed of one.
func (n columnNumbers) make(k desc.IndexKey) bool {
	return slices.Contains(n, k.Column) || k.Column == 0 && n.within(k.Expr)
}

// narrow tells whether conditions on them may leave out entries of an index, or may allow a partial one.
func (n columnNumbers) narrow(def *desc.IndexDef) bool {
	if def.Predicate != "" {
		return n.within(def.Predicate)
	}
	return slices.ContainsFunc(def.Keys, n.make) || slices.ContainsFunc(def.Include, func(number int16) bool { return slices.Contains(n, number) })
}
