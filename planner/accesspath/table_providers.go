package accesspath

import (
	"slices"

	"datapunk/catalog/access"
	"datapunk/internal/threshold"
	"datapunk/planner/clause"
	"datapunk/planner/cost"
	"datapunk/planner/costsize"
	"datapunk/planner/plan"
	"datapunk/planner/predicate"
	"datapunk/sql/expr"
	"datapunk/types"
)

// seqPaths is the pathProvider for sequential scans, of row storage or columnar storage.
type seqPaths struct{}

func (seqPaths) Paths(rel *BaseRel, predicates, order []expr.Expr, _ float64) error {
	if order != nil {
		return nil
	}
	s, f := rel.selector, rel.ref
	read, ranges := s.rowsAfterZoneMaps(f, rel.rows, predicates, rel.own)
	tests, columnar := len(predicates)-ranges, s.IsColumnar(f)
	if columnar && ranges == 0 {
		tests -= countSecondBounds(predicates)
	}
	summaries, fraction := rel.rangeSummaries(predicates)
	skips := summaries != nil && s.Opts.Columnar != nil && s.Opts.Columnar(rel.table)
	if skips {
		read = min(read, rel.rows*fraction+2*threshold.BlockRows+rel.rows/threshold.BlockRows*summaryRows)
	}
	rel.seqCost = s.fullScanCost(f, read, len(rel.numbers), tests) +
		read*(s.estimator.SpatialQualCost(predicates)+costsize.UserOperatorCost(predicates))
	if columnar {
		rel.seqCost += s.estimator.TextQualCost(rel.rows, predicates, predicates)
	}
	if s.Opts.NoSeqScan && summaries == nil {
		rel.seqCost += cost.Disabled
	}
	if rel.outer == nil || skips && rel.boundedByOuter(predicates) {
		n := rel.newScan(predicates)
		n.Filter, n.Est.Total, n.TIDRange = predicates, rel.seqCost, rel.tidRange(predicates)
		n.Summaries = summaries
		rel.add(n)
	}
	return nil
}

// tidRange returns the range of ctids that the predicates allow, or nil if they do not restrict ctid. It applies to
// tables that are stored by primary key, which have no TID scan, but whose sequential scan can use the range.
func (r *BaseRel) tidRange(predicates []expr.Expr) *plan.Range {
	s := r.selector
	if r.table.KeyedByNumber() || s.Opts.NoTidScan || !slices.Contains(r.numbers, -1) {
		return nil
	}
	s.ReadsTIDs = true
	if a := s.matchIndex(r.table, plan.TIDIndex.Index, []expr.Expr{clause.ColumnByNumber(r.ref.Cols, -1)}, predicates,
		r.own); a.Bounded() {
		return &a.Range
	}
	return nil
}

// tidPaths is the pathProvider for TID scans, which find rows by conditions on ctid.
type tidPaths struct{}

func (tidPaths) Paths(rel *BaseRel, predicates, order []expr.Expr, _ float64) error {
	s, f := rel.selector, rel.ref
	if order != nil || !rel.table.KeyedByNumber() || s.Opts.NoTidScan {
		return nil
	}
	ctid := clause.TIDColumn(f)
	mentions := func(e expr.Expr) bool { return expr.Mentions(e, func(id expr.ColumnID) bool { return id == ctid }) }
	if ctid == 0 || !slices.ContainsFunc(predicates, mentions) {
		return nil
	}
	n, ok, err := s.indexPath(f, plan.TIDIndex, rel.newScan(predicates), predicates, rel.own, rel.rows)
	if err == nil && (ok && n.Bounded() || len(n.Ranges) > 0) {
		rel.add(n)
	}
	return err
}

// indexPaths is the pathProvider for index scans. It proposes each index that helps with a predicate, provides a useful
// order, or has all columns that the query needs.
type indexPaths struct{}

func (indexPaths) Paths(rel *BaseRel, predicates, order []expr.Expr, _ float64) error {
	s, f, table := rel.selector, rel.ref, rel.table
	if s.Opts.NoIndexScan {
		return nil
	}
	if order != nil {
		rel.ordered = s.appendIndexOrders(rel.ordered, rel.unordered, order)
		return nil
	}
	restricted, plain := numbersIn(predicates, rel.columns, rel.numbers), rel.outer == nil
	for _, oid := range s.IndexesOf(table) {
		index := s.Catalog.Relation(oid)
		if !s.Usable(index) {
			continue
		}
		// An index that no predicate restricts would be scanned completely. That is worth costing only if a hint or a
		// setting may rule out the sequential scan, or if the scan can be index-only.
		full := plain && (rel.hint != nil || s.Opts.NoSeqScan ||
			oid != table.Primary && index.Index.Predicate == "" && s.Covers(table, index, rel.numbers))
		if !full && !restricted.mayRestrict(index.Index) {
			continue
		}
		n, useful, err := s.indexPath(f, index, rel.newScan(predicates), predicates, rel.own, rel.rows)
		if err != nil {
			return err
		}
		if n == nil {
			continue
		}
		if plain && len(n.Filter) > 0 && s.IsColumnar(f) { // as for the sequential scan that it competes with
			n.Est.Total += s.estimator.TextQualCost(rel.rows, predicates, n.Filter)
		}
		can := access.Ability(index.Index)
		if useful || plain && forcesIndex(rel.hint) && can.Ordered {
			rel.add(n)
		}
		if plain && (can.Ordered || useful && can.ByRow) {
			rel.ordered = append(rel.ordered, n)
		}
	}
	return nil
}

// bitmapPaths is the pathProvider for bitmap scans, which combine several indexes by AND and OR. It proposes one only
// if that beats the paths found so far.
type bitmapPaths struct{}

func (bitmapPaths) Paths(rel *BaseRel, predicates, order []expr.Expr, _ float64) error {
	s := rel.selector
	if order != nil || s.Opts.NoIndexScan {
		return nil
	}
	best := rel.seqCost
	for _, n := range rel.Paths {
		best = min(best, n.Estimate().Total)
	}
	k := &bitmapPlanner{Selector: s, f: rel.ref, table: rel.table, conds: predicates, own: rel.own, rows: rel.rows,
		hint: rel.hint}
	n, err := k.scan(func() *plan.Scan { return rel.newScan(predicates) }, best)
	if n != nil {
		rel.add(n)
	}
	return err
}

// systemPaths is the pathProvider for system catalogs, whose rows are computed on demand.
type systemPaths struct{}

func (systemPaths) Paths(rel *BaseRel, predicates, order []expr.Expr, _ float64) error {
	if order == nil {
		rel.add(rel.selector.systemScan(rel.ref, predicates, rel.outer, rel.rows))
	}
	return nil
}

// countSecondBounds counts the predicates that bound the same integer column as the predicate before them, like the
// second half of x >= 1 AND x < 9. They cost nothing, since a columnar scan tests both bounds in one pass.
func countSecondBounds(conds []expr.Expr) (n int) {
	var before *expr.Column
	for _, e := range conds {
		c, _ := predicate.MatchRange(e)
		if _, call := e.(*expr.Call); !call || c != nil && !types.IsInteger(c.T) {
			c = nil
		}
		if c != nil && before != nil && c.ID == before.ID {
			n++
		}
		before = c
	}
	return n
}
