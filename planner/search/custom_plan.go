package search

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/token"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Custom reports whether a statement should be replanned for each set of parameter values, because a generic plan
// could be far worse. That is the case if the values decide which predicates apply (as in $1 IS NULL OR name = $1),
// supply a LIKE pattern whose prefix an index could use, or decide whether a partial or expression index is usable.
func Custom(snapshot catalog.Snapshot, q *logical.Query) bool {
	found, indexed := false, findSensitiveColumns(snapshot, q)
	var query func(q *logical.Query)
	query = func(q *logical.Query) {
		if found || q == nil {
			return
		}
		found = q.Change != nil && q.Change.Conflict != nil && q.Change.Conflict.Perhaps != nil
		logical.Expressions(q, func(e expr.Expr) {
			expr.Walk(e, func(e expr.Expr) bool {
				switch n := e.(type) {
				case *expr.Or:
					found = found || slices.ContainsFunc(n.Args, dependsOnlyOnParams)
				case *expr.Call:
					found = found || len(n.Args) == 2 && patternOperators[estimate.Operator(n)] &&
						dependsOnlyOnParams(n.Args[1]) || indexed.meetParameter(n.T, n.Args...)
				case *expr.AnyAll:
					found = found || indexed.meetParameter(n.T, n.Call.Args[0], n.Array)
				case *expr.Coalesce:
					found = found || dependsOnlyOnParams(n.Args[0]) || indexed.meetParameter(n.T, n.Args...)
				case *expr.Case:
					found = found || slices.ContainsFunc(n.Whens,
						func(w expr.When) bool { return dependsOnlyOnParams(w.Cond) })
				case *expr.Subquery:
					inner := n.Query.(*logical.Query)
					found = found || n.Kind == expr.Exists && len(inner.Outer) > 0 && inner.Limit != nil &&
						dependsOnlyOnParams(inner.Limit)
					query(inner)
				}
				return !found
			})
		}, query)
	}
	query(q)
	return found
}

// sensitiveColumns are the columns that occur in the predicates of partial indexes or in index expressions. Whether
// such an index is usable depends on the constants that a query combines with these columns. They are identified by
// name, which views and partitions usually preserve.
type sensitiveColumns struct {
	tested   []string // in an index predicate: WHERE state = 'new'
	computed []string // in a key expression: (doc ->> 'name')
}

// findSensitiveColumns collects the sensitiveColumns of all tables of a statement.
func findSensitiveColumns(snapshot catalog.Snapshot, q *logical.Query) (c sensitiveColumns) {
	for _, use := range q.Uses {
		table := snapshot.Relation(use.Relation)
		if table == nil {
			continue
		}
		add := func(names *[]string, stored string) {
			for _, n := range token.Columns(stored) {
				if n > 0 {
					*names = append(*names, table.Columns[n-1].Name)
				}
			}
		}
		for _, oid := range table.Indexes {
			if index := snapshot.Relation(oid); index != nil {
				add(&c.tested, index.Index.Predicate)
				for i := range index.Index.Keys {
					add(&c.computed, index.Index.Keys[i].Expr)
				}
			}
		}
	}
	return c
}

// meetParameter reports whether an operation combines a parameter with one of the sensitive columns, so that the
// parameter's value decides whether an index applies. An operation with a boolean result, such as state = $1, is
// checked against index predicates, and any other, such as doc ->> $1, against index expressions.
func (c sensitiveColumns) meetParameter(result *types.Type, operands ...expr.Expr) (found bool) {
	names := c.computed
	if result == types.BoolType {
		names = c.tested
	}
	if len(names) == 0 || !slices.ContainsFunc(operands, dependsOnlyOnParams) {
		return false
	}
	for _, e := range operands {
		found = found || expr.Contains(e, func(e expr.Expr) bool {
			column, ok := e.(*expr.Column)
			return ok && slices.Contains(names, column.Name)
		})
	}
	return found
}

// patternOperators are the pattern matching operators on text.
var patternOperators = map[string]bool{"~~": true, "~~*": true, "~": true, "~*": true, "^@": true}

// dependsOnlyOnParams reports whether an expression has a parameter, and otherwise only constants.
func dependsOnlyOnParams(e expr.Expr) bool {
	param, other := false, false
	expr.Walk(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Param:
			param = true
		case *expr.Column, *expr.Subquery, *expr.Aggregate, *expr.Window, *expr.CaseValue:
			other = true
		}
		return !other
	})
	return param && !other && !clause.IsVolatile(e)
}
