package accesspath

import (
	"math"
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/planner/cost"
	"datapunk/planner/costsize"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/proof"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// indexPath turns n into a scan through the given index: it chooses the index ranges and filters, and computes the
// cost. On entry, n.Est.Rows must be the cardinality after all predicates. It returns nil if the index cannot be used.
// The boolean result is false if the index is useful only for its sort order.
func (s *Selector) indexPath(f *logical.TableRef, index *desc.Relation, n *plan.Scan, conds []expr.Expr,
	own map[expr.ColumnID]bool, rows float64) (*plan.Scan, bool, error) {
	def := index.Index
	can, finder := access.Ability(def), access.Finder(def)
	n.Index, n.Monotonic = index, !s.Disabled(optimization.MonotonicOrder)
	known, fixed, fits, err := s.matchPartial(index, f, conds)
	if err != nil || !fits || s.leaksKeys(f, def) {
		return nil, false, err
	}
	keys, err := s.KeyExprs(f, def)
	if err != nil {
		return nil, false, err
	}
	if n.KeyExprs = nil; slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return k.Column == 0 }) {
		n.KeyExprs = make([]expr.Expr, len(keys))
		for i, k := range def.Keys {
			if k.Column == 0 {
				n.KeyExprs[i] = keys[i]
			}
		}
	}
	mayCover := !s.Opts.NoIndexOnlyScan && f != s.NarrowTarget // a scan with row marks fetches its rows
	n.IndexOnly = index.OID == f.Relation.Primary || mayCover && s.Covers(f.Relation, index, n.Numbers)
	if !n.IndexOnly && len(fixed) > 0 && mayCover {
		others := slices.DeleteFunc(slices.Clone(n.Numbers), func(n int16) bool {
			return slices.ContainsFunc(fixed, func(f plan.ImpliedValue) bool { return f.Number == n })
		})
		if n.IndexOnly = s.Covers(f.Relation, index, others); n.IndexOnly {
			n.Implied = fixed
		}
	}
	covered := index.OID == f.Relation.Primary
	seek := s.Cost.IndexSeek
	if covered {
		seek = s.Cost.KeySeek
	}
	// price returns the cost of reading found index entries and fetching the table rows for fetched of them. entries
	// and filters count the predicates that are tested on entries and on rows. alone means an index-only scan.
	price := func(found, fetched float64, entries, filters int, alone bool) float64 {
		switch {
		case covered && n.Unique:
			return s.Cost.Key(filters)
		case covered && found >= rows:
			return s.fullScanCost(f, rows, len(n.Numbers), filters)
		case covered:
			return s.Cost.Scan(found, filters)
		case alone:
			return s.Cost.Index(found, filters)
		}
		lies := s.locality(f.Relation, def)
		if s.fetchesFromSegments(f, rows, fetched) {
			lies.Order = 1
		}
		return s.Cost.Index(found, entries) + s.Cost.Fetch(fetched, lies, filters) +
			s.decompressionCost(f, rows, fetched)
	}
	a := s.matchIndex(f.Relation, def, keys, conds, own)
	if !canScan(def, &a) {
		return nil, false, nil
	}

	n.Unique = def.Unique && def.Immediate && len(a.Keys) == len(def.Keys) && !slices.Contains(a.Keys, nil)
	// take costs one way of matching the predicates to the index, and stores it in n if it is the first or the cheapest
	// so far. matched is the number of rows that the stored one finds.
	matched := 0.0
	take := func(a *indexMatch, ranges []plan.Range, asked []expr.Expr, seeks float64) {
		_, filter := splitAt(conds, a.exact)
		filter = slices.DeleteFunc(filter, func(e expr.Expr) bool { return slices.Contains(known, e) })
		asked = unionConds(asked, known)
		found := rows * s.estimator.Selectivity(asked...)
		if n.Unique {
			found = math.Min(found, 1)
		}
		found = math.Max(found, 1)
		var entries []expr.Expr
		if !n.IndexOnly && can.Ordered {
			entries, filter = s.splitEntryFilters(index, f, filter)
		}
		fetched := found
		if len(entries) > 0 {
			fetched = math.Max(rows*s.estimator.Selectivity(unionConds(asked, entries)...), 1)
		}
		alone := n.IndexOnly
		if can.ByRow && ranges == nil {
			var answered []expr.Expr
			for i, c := range a.SearchKeys {
				if c.Exact {
					answered = append(answered, conds[a.exact[i]])
				}
			}
			if alone = s.needsNoFetch(n, answered); !alone && s.manyPostingLists(a.SearchKeys, def) {
				if len(answered) == 0 && slices.ContainsFunc(keys,
					func(e expr.Expr) bool { return e.Type().Root() == types.JSONB }) {
					fetched *= jsonbFalsePositives
				}
				a.SearchKeys = slices.Clone(a.SearchKeys)
				for i := range a.SearchKeys {
					a.SearchKeys[i].Exact = false
				}
			}
		}
		total := price(found, fetched, len(entries), len(filter), alone) + fetched*costsize.UserOperatorCost(conds)
		if finder != nil {
			total += s.searchCost(def, rows)
		}
		found = min(found, fetched)
		if total += (seeks + math.Min(a.probes, found) - 1) * seek; matched == 0 || total < n.Est.Total {
			n.Range, n.Ranges, n.EntryFilter, n.Filter = a.Range, ranges, entries, filter
			n.IndexConds, matched, n.Est.Total = a.display, found, total
			for _, c := range entries {
				if isIndexable(c) && !rewrite.Contains(n.IndexConds, c) {
					n.IndexConds = append(n.IndexConds[:len(n.IndexConds):len(n.IndexConds)], c)
				}
			}
		}
	}
	take(&a, nil, a.indexConds(conds), 0)
	if can.Ordered && !n.Unique && n.Est.Total > MinBitmapCost && len(a.Keys)+1 < len(keys) &&
		len(a.exact) < len(conds) {
		if a, steps := s.matchSkipScan(f.Relation, def, keys, conds, own); steps > 0 {
			if s.skipsAnyway {
				matched = 0
			}
			take(&a, nil, a.indexConds(conds), 2*steps)
		}
	}
	if (can.Ordered || finder != nil) && !n.Unique {
		for i := range conds {
			if a, ranges := s.matchOr(f.Relation, def, keys, conds, i, own); ranges != nil {
				asked := a.indexConds(conds)
				if !a.uses(i) {
					asked = append(asked, conds[i])
				}
				take(&a, ranges, asked, float64(len(ranges)-1))
			}
		}
	}
	if can.Several && !n.Bounded() && n.Ranges == nil {
		return nil, false, nil // a full scan of a GIN index would miss rows that have no index terms
	}
	n.Est.Rows = math.Min(matched, n.Est.Rows)
	if finder != nil {
		var again []expr.Expr // lossy conditions need a recheck
		for i, c := range n.IndexConds {
			if n.Ranges != nil || !n.SearchKeys[i].Exact {
				again = append(again, c)
			}
		}
		if hasPolicies(f) { // invariant A2
			n.Filter = append(slices.Clip(n.Filter), again...)
		} else {
			n.Filter = append(again, n.Filter...)
		}
	}
	if !n.Bounded() && n.Ranges == nil && len(n.EntryFilter) == 0 && len(known) == 0 {
		// No predicate restricts the index, so this is a full index scan. Unless it is the primary key, it is useful
		// only for its order.
		if !covered && !n.IndexOnly {
			return n, false, nil
		}
		return n, covered, nil
	}
	return n, true, nil
}

func hasPolicies(f *logical.TableRef) bool {
	return len(f.Secure) > 0 || f.Of != nil && len(f.Of.Secure) > 0
}

// leaksKeys reports whether a search of an index would pass the values of rows that row-level security hides to a comparison
// function that is not leakproof.
func (s *Selector) leaksKeys(f *logical.TableRef, def *desc.IndexDef) bool {
	return hasPolicies(f) && def.Method == "btree" && slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool {
		if k.Function == 0 {
			return false
		}
		compare := s.Opts.Env.Functions.Func(k.Function)
		return compare == nil || !compare.Leakproof
	})
}

// canScan reports whether the predicates matched in a are enough to scan an index. A hash index needs an equality on
// every key, while other indexes accept any match.
func canScan(def *desc.IndexDef, a *indexMatch) bool {
	return access.Ability(def).Ordered || access.Finder(def) != nil || len(a.Keys) == len(def.Keys) || a.In != nil
}

// matchPartial checks whether a partial index has all rows that the query needs. fits reports that conds imply the
// index predicate, or that there is none. known lists the predicates in conds that the index predicate implies, and
// that therefore need no test. fixed lists the columns that have the same value in all rows of the index.
func (s *Selector) matchPartial(index *desc.Relation, f *logical.TableRef,
	conds []expr.Expr) (known []expr.Expr, fixed []plan.ImpliedValue, fits bool, err error) {
	if index.Index.Predicate == "" {
		return nil, nil, true, nil
	}
	p, err := s.BindStored(f, index.Index.Predicate)
	if err != nil || !proof.Implies(s.Operator, conds, p) {
		return nil, nil, false, err
	}
	has := expr.Conjuncts(p)
	known = sliceutil.Filter(conds, func(c expr.Expr) bool { return proof.Implies(s.Operator, has, c) })
	for _, e := range has {
		if c, v := fixedValue(e); c != nil {
			at := slices.IndexFunc(f.Cols, func(col logical.Col) bool { return col.ID == c.ID })
			fixed = append(fixed, plan.ImpliedValue{Number: f.Cols[at].Number, Value: v})
		}
	}
	return known, fixed, true, nil
}

// fixedValue matches a predicate that allows a column only one value, such as state = 'new', and returns both. It
// accepts only types in which equal values are identical (unlike the numerics 1.0 and 1.00), since the constant is
// returned in place of the stored value.
func fixedValue(e expr.Expr) (*expr.Column, *vector.Vector) {
	switch e := e.(type) {
	case *expr.Column:
		return e, expr.NewConst(types.BoolType, true).Value
	case *expr.Not:
		if c, ok := e.Arg.(*expr.Column); ok {
			return c, expr.NewConst(types.BoolType, false).Value
		}
	case *expr.IsNull:
		if c, ok := e.Arg.(*expr.Column); ok && !e.Not && !e.Row {
			return c, vector.NullConst(c.T)
		}
	case *expr.Call:
		if len(e.Args) != 2 || estimate.Operator(e) != "=" {
			return nil, nil
		}
		of := e.Args[0]
		if cast, ok := of.(*expr.Cast); ok && cast.Method == expr.Relabel && cast.Arg.Type() == types.Varchar {
			of = cast.Arg
		}
		c, ok := of.(*expr.Column)
		v, constant := e.Args[1].(*expr.Const)
		if !ok || !constant || v.Value.Null(0) {
			return nil, nil
		}
		switch v.T {
		case types.Text:
			if collate.Bytewise(uint32(e.C)) && (c.T == types.Text || c.T == types.Varchar) {
				return c, v.Value
			}
		case types.Int2, types.Int4, types.Int8, types.Date, types.Timestamp, types.Timestamptz:
			if c.T == v.T {
				return c, v.Value
			}
		}
	}
	return nil, nil
}

// locality returns what the cost model needs to price row fetches through index def: the table's size, and how closely
// the index follows the storage order, judged by the correlation of its leading key. A nil def stands for a bitmap
// scan, which fetches rows in storage order but with gaps.
func (s *Selector) locality(rel *desc.Relation, def *desc.IndexDef) cost.Table {
	t := s.Stats.Table(rel.OID)
	if t == nil {
		return cost.Table{}
	}
	lies := cost.Table{Bytes: t.Bytes}
	if def == nil {
		lies.Order = 0.5
	} else if c := t.Columns[def.Keys[0].Column]; c != nil {
		lies.Order = c.Correlation * c.Correlation
	}
	return lies
}

// unionConds returns the predicates of two lists, each once.
func unionConds(a, b []expr.Expr) []expr.Expr {
	out := slices.Clip(a)
	for _, e := range b {
		if !slices.Contains(a, e) {
			out = append(out, e)
		}
	}
	return out
}

// splitAt separates the predicates at some positions from the others.
func splitAt(conds []expr.Expr, at []int) (in, out []expr.Expr) {
	taken := make([]bool, len(conds))
	for _, i := range at {
		in, taken[i] = append(in, conds[i]), true
	}
	for i, c := range conds {
		if !taken[i] {
			out = append(out, c)
		}
	}
	return in, out
}

// Covers reports whether the entries of an index hold the given columns, as index columns or as part of the primary
// key.
func (s *Selector) Covers(table, index *desc.Relation, numbers []int16) bool {
	can := access.Ability(index.Index)
	if !can.Holds && !can.ByRow {
		return false
	}
	for _, n := range numbers {
		own := can.Holds && (slices.Contains(index.Index.Include, n) || hasKey(index.Index, n))
		if !own && !s.inRowKey(table, n) {
			return false
		}
	}
	return true
}

func hasKey(def *desc.IndexDef, number int16) bool {
	return slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return k.Column == number })
}

// inRowKey reports whether a column can be decoded from the primary key, which every index entry contains.
func (s *Selector) inRowKey(table *desc.Relation, number int16) bool {
	return number > 0 && slices.ContainsFunc(s.primaryKey(table), func(k desc.IndexKey) bool {
		t := s.Catalog.Type(k.Type)
		return k.Column == number && t != nil && !keycodec.Lossy(keycodec.Column{Type: t, Collation: k.Order()})
	})
}

// primaryKey returns the keys by which a table's rows are stored, or nil if they are stored by row number.
func (s *Selector) primaryKey(table *desc.Relation) []desc.IndexKey {
	if primary := s.Catalog.Relation(table.Primary); table.Primary != 0 && primary != nil {
		return primary.Index.Keys
	}
	return nil
}

// fetchesFromSegments reports whether an index scan of a chunk is expected to find so many rows in each column segment that
// it takes them from there. That costs no more than fetching neighbours.
func (s *Selector) fetchesFromSegments(f *logical.TableRef, rows, fetched float64) bool {
	const perSegment = 64
	return f.Of != nil && partition.Automatic(f.Of.Relation) && s.IsColumnar(f) && fetched >= perSegment*(1+rows/threshold.SegmentRows) &&
		!s.Disabled(optimization.SegmentFetch)
}

// decompressionCost returns the extra cost of fetching scattered rows from a compressed table. Each fetch may hit
// another segment (a block of rows that are compressed together), and decode all its columns. The first is not charged.
func (s *Selector) decompressionCost(f *logical.TableRef, rows, fetched float64) float64 {
	const compressedRows, slowdown = threshold.CompressedSegmentRows, 3
	if !f.Relation.Compressed() {
		return 0
	}
	return max(min(fetched, rows/compressedRows)-1, 0) * slowdown * s.Cost.Columns(compressedRows,
		len(f.Relation.Columns), 0)
}
