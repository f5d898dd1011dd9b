package search

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/optimization"
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// deletesNarrowly reports whether a statement is a DELETE that should read only the columns from which the table's index
// entries are made. That pays if they can come from column segments, and nothing else needs the old rows. The choice affects
// only speed: the executor fetches a row whose columns do not suffice.
func (s *Search) deletesNarrowly(q *logical.Query) bool {
	r := q.Change.Table.Relation
	if q.Command != logical.Delete || s.Disabled(optimization.NarrowDelete) || s.Opts.Columnar == nil || !s.Opts.Columnar(r) ||
		len(q.Change.Returning)+len(r.Triggers)+len(r.Parents)+len(r.Children) > 0 {
		return false
	}
	if _, ofCursor := q.Where.(*expr.CurrentOf); ofCursor || s.selectsByKey(q) {
		return false
	}
	return !slices.ContainsFunc(catalog.DataflowStates(s.Catalog), func(state *desc.Relation) bool {
		return slices.ContainsFunc(state.Dataflow.Feeds, func(f desc.Feed) bool { return f.Table == r.OID })
	})
}

// selectsByKey reports whether a statement reads only its target, and compares all columns of a unique constraint for
// equality. Such a lookup reads a whole row anyway.
func (s *Search) selectsByKey(q *logical.Query) bool {
	target := q.Change.Table
	if len(q.From) != 1 || q.From[0] != target {
		return false
	}
	conds, own := expr.Conjuncts(q.Where), s.TableColumnSet(target)
	isOpen := func(k desc.IndexKey) bool {
		col := clause.ColumnByNumber(target.Cols, k.Column)
		return col == nil || !slices.ContainsFunc(conds, func(c expr.Expr) bool {
			op, _, ok := clause.MatchComparison(c, col, own, &k)
			return ok && op == "="
		})
	}
	return slices.ContainsFunc(target.Relation.Uniques, func(u desc.Unique) bool {
		index := s.Catalog.Relation(u.Index)
		return index != nil && !slices.ContainsFunc(index.Index.Keys, isOpen)
	})
}

// needIndexColumns makes the scan of a DELETE's target read the inputs of all its indexes. These include the keys that other
// tables reference.
func (s *Search) needIndexColumns(target *logical.TableRef, computed []plan.IndexExprs) {
	s.NarrowTarget = target
	need := func(number int16) {
		if col := clause.ColumnByNumber(target.Cols, number); col != nil {
			s.Needed[col.ID] = true
		}
	}
	for _, oid := range target.Relation.Indexes {
		if index := s.Catalog.Relation(oid); index != nil {
			for _, k := range index.Index.Keys {
				need(k.Column)
			}
			for _, number := range index.Index.Include {
				need(number)
			}
		}
	}
	for _, x := range computed {
		for _, e := range append(slices.Clip(x.Keys), x.Predicate) {
			if e != nil {
				expr.Columns(e, s.Needed)
			}
		}
	}
}
