// Package fragment splits a query into a fragment, which several nodes run in parallel on disjoint parts of the data,
// and a final query that combines their rows (decision 024):
//
//	SELECT k, avg(v) FROM a JOIN b … GROUP BY k HAVING … ORDER BY …
//
//	fragment  SELECT k, sum(v), count(v) FROM a JOIN b … WHERE a.id is in a range GROUP BY k
//	final     SELECT k, sum(s) / sum(n) FROM the rows of all fragments GROUP BY k HAVING … ORDER BY …
//
// The data is divided by ranges of a column (Cut) or by shard groups (ShardCut). Grouping sets and windows run in the
// final query. If no group spans two parts, the fragments compute complete rows (complete.go). For a query that cannot
// be split, the filtering of one table may be distributed (reduction.go).
//
// Invariants:
//
//	H1  Each row of the divided table contributes the same rows to the aggregation, whichever other rows of that
//	    reference are present.
//	H2  The final query returns exactly the original result. Sums of floats are split only if they are exact
//	    (float.go).
//	H3  A fragment calls nothing that depends on the role or the node, and no user-defined function.
//	H4  A fragment computes no unused column, and no group that a predicate on its keys removes (subqueries.go).
package fragment

import (
	"slices"
	"strconv"

	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Split is a query that is divided in two for distributed execution: Fragment, which each node runs on its part of the
// data, and a final query that combines their rows (see Final).
type Split struct {
	Fragment *logical.Query
	final    logical.Query
	cols     []logical.Col // the columns of the fragment, as the final query reads them

	exactSums bool // the fragment returns exact partial sums of floats
	functions *function.Registry
	newID     func() expr.ColumnID
}

// SplitAggregate splits a grouped query into partial and final aggregation, or returns nil. newID allocates unused
// column IDs.
func SplitAggregate(q *logical.Query, functions *function.Registry, newID func() expr.ColumnID) *Split {
	if !onlyReads(q) || !q.Grouped || q.Sets != nil && len(q.Dependent) > 0 {
		return nil
	}
	s := &Split{Fragment: &logical.Query{From: q.From, Where: q.Where, Grouped: true}, final: *q, functions: functions,
		newID: newID}
	r := &s.final
	r.Where, r.GroupBy, r.Dependent, r.Keys, r.Targets, r.On = nil, nil, nil, nil, slices.Clone(q.Targets),
		slices.Clone(q.On)
	s.Fragment.GroupBy = slices.Concat(q.GroupBy, q.Dependent)
	for i, key := range s.Fragment.GroupBy {
		if expr.Is[*expr.Const](key) || q.Sets != nil && s.target(key) != i {
			// Give up. A constant key would be deparsed like a column number, and a key that occurs twice in grouping
			// sets would need two separate columns.
			return nil
		}
		r.GroupBy = append(r.GroupBy, s.column(key))
	}
	ok := true
	after := func(e expr.Expr) expr.Expr {
		return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			if i := slices.IndexFunc(s.Fragment.GroupBy[:len(r.GroupBy)],
				func(key expr.Expr) bool { return expr.Equal(key, e) }); i >= 0 {
				return r.GroupBy[i]
			}
			switch e := e.(type) {
			case *expr.Aggregate:
				joined := s.aggregate(e)
				ok = ok && joined != nil
				return joined
			case *expr.Subquery:
				ok = ok && len(e.Outer) == 0
			}
			return nil
		})
	}
	for i := range r.Targets {
		r.Targets[i].Expr = after(r.Targets[i].Expr)
	}
	for i := range r.On {
		r.On[i] = after(r.On[i])
	}
	if r.Having != nil {
		r.Having = after(r.Having)
	}
	r.Windows = slices.Clone(q.Windows)
	for i := range r.Windows {
		w := &r.Windows[i]
		w.Partition, w.Order = slices.Clone(w.Partition), slices.Clone(w.Order)
		for k := range w.Partition {
			w.Partition[k] = after(w.Partition[k])
		}
		for k := range w.Order {
			w.Order[k].Expr = after(w.Order[k].Expr)
		}
	}
	if !ok || len(s.cols) == 0 || !queryShippable(s.Fragment) || s.readsInput() {
		return nil
	}
	return s
}

// onlyReads reports whether a query is an uncorrelated SELECT without row locks or a security barrier.
func onlyReads(q *logical.Query) bool {
	return q.Command == logical.Select && !q.Barred && len(q.Outward)+len(q.Locks)+len(q.Outer) == 0
}

// readsInput reports whether the final query still references a column of the original FROM clause. It can read only
// the fragment's outputs, so the split is then invalid.
func (s *Split) readsInput() bool {
	input := map[expr.ColumnID]bool{}
	for _, f := range s.Fragment.From {
		addColumns(f, input)
	}
	rest, reads := s.final, false
	rest.From = nil
	logical.Expressions(&rest, func(e expr.Expr) {
		reads = reads || expr.Mentions(e, func(id expr.ColumnID) bool { return input[id] })
	}, func(*logical.Query) {})
	return reads
}

// addColumns adds the columns of a FROM item to a set.
func addColumns(item logical.FromItem, set map[expr.ColumnID]bool) {
	var cols []logical.Col
	switch f := item.(type) {
	case *logical.TableRef:
		cols = f.Cols
	case *logical.SubqueryRef:
		cols = f.Cols
	case *logical.ValuesRef:
		cols = f.Cols
	case *logical.FunctionRef:
		cols = f.Cols
	case *logical.Join:
		addColumns(f.Left, set)
		addColumns(f.Right, set)
		cols = f.Cols
	}
	for _, c := range cols {
		set[c.ID] = true
	}
}

// target adds an expression to the fragment's select list unless it is there, and returns its position.
func (s *Split) target(e expr.Expr) int {
	i := slices.IndexFunc(s.Fragment.Targets, func(t logical.Target) bool { return expr.Equal(t.Expr, e) })
	if i < 0 {
		i = len(s.cols)
		name := "c" + strconv.Itoa(i+1)
		s.Fragment.Targets = append(s.Fragment.Targets, logical.Target{ID: s.newID(), Name: name, Expr: e})
		s.cols = append(s.cols, logical.Col{ID: s.newID(), Name: name, Type: e.Type(), Mod: e.Mod(),
			Collation: e.Collation()})
	}
	return i
}

// column adds an expression to the fragment's select list unless it is there, and returns the column by which the final
// query reads it.
func (s *Split) column(e expr.Expr) expr.Expr {
	i := s.target(e)
	return logical.ColumnExpr(s.cols[i])
}

// Columns returns the result columns of the fragment.
func (s *Split) Columns() []types.Field {
	return sliceutil.Map(s.cols, func(c logical.Col) types.Field { return types.Field{Name: c.Name, Type: c.Type, Mod: c.Mod} })
}

// Distinct returns, for each result column of the fragment, its number of distinct values according to the table
// statistics, for planning the final query. The number is 0 if the result column is not a plain table column.
func (s *Split) Distinct(f *Statistics) []float64 {
	counts := make([]float64, len(s.cols))
	for _, table := range preservedTables(s.Fragment) {
		leaves, rows := f.leafTables(table.Relation)
		for _, col := range table.Cols {
			i := slices.IndexFunc(s.Fragment.Targets, func(t logical.Target) bool {
				c, ok := t.Expr.(*expr.Column)
				return ok && c.ID == col.ID
			})
			if i < 0 || col.Number <= 0 || len(leaves) == 0 {
				continue
			}
			if stats := leaves[0].columnStats(table.Relation, col.Number); stats != nil {
				counts[i] = stats.DistinctOf(rows)
			}
		}
	}
	return counts
}

// Final returns the final query, which reads the rows of all fragments from rows.
func (s *Split) Final(rows *expr.FileRows, alias string) logical.Query {
	r := s.final
	r.From = []logical.FromItem{&logical.FunctionRef{Calls: []logical.FunctionCall{{Expr: rows, Columns: len(s.cols)}},
		Alias: alias, Cols: s.cols}}
	return r
}
