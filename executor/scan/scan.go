// Package scan has the leaf operators of a plan: scans of base tables, system catalogs, foreign tables and files,
// VALUES, set-returning functions and materialized rows.
//
// A base table is read by Table, in three steps:
//
//  1. Open evaluates the plan's ranges into key spans (spanBuilder), and chooses a source.
//  2. The source reads a batch. It is one of keySource (point lookups), rowSource (rows in key order), indexSource,
//     indexOnlySource, segmentSource (column segments) and hashSource (a table hashed in memory).
//  3. The projector decodes and filters the batch, with late materialization.
//
// A Lookup takes the place of a Table in a plan that only reads single rows by their unique keys.
//
// Invariants:
//
//   - All sources return the same rows for a snapshot. So a scan may change between rowSource and segmentSource while
//     it runs, and to hashSource when it is opened again.
//   - An error in a condition is raised only after the rows before the failing one have been returned.
//   - Conditions with observable effects are evaluated for no more rows than the consumer asks for.
//   - The parts of a Table are embedded by value and keep their buffers, so that a rescan does not allocate them again.
package scan

import (
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/index"
	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Table scans a base table.
type Table struct {
	scanContext
	keyInput op.Operator // returns the keys of the rows to read, or is nil
	spans    spanBuilder
	source   source // the access method in use; points to a field below
	out      projector

	byKey     keySource
	rows      rowSource
	byIndex   indexSource
	indexOnly indexOnlySource
	segments  segmentSource
	adaptive  adaptiveLookup

	// These components are shared by several of the access methods above.
	reader   spanReader
	entries  entryReader
	fetcher  rowFetcher
	stored   storedRows
	prefetch prefetcher

	ahead   []int32      // rows of the batch that exceeded the budget, for the next call
	visible vector.Batch // the batch without its hidden columns
	workers workerConds
	resting bool // registered with op.ReleaseList, so its scanners survive Close for reuse

	work    *op.WorkBudget // or nil
	charged int            // the value of opens when work was last charged for opening

	spoolKeys []kv.Span // if not nil, a Spool has found that only these rows can match in the next run
}

// NewTable returns the operator that scans a base table. keys, if not nil, is an operator that yields the storage keys
// of the rows to fetch, as in a bitmap heap scan.
func NewTable(env *op.Env, node *plan.Scan, catalog table.Catalog, keys op.Operator) (*Table, error) {
	t, err := table.Open(node.Table, catalog)
	if err != nil {
		return nil, err
	}
	t.Deferred = node.Deferred
	return newTable(env, node, t, keys)
}

func newTable(env *op.Env, node *plan.Scan, t *table.Table, keys op.Operator) (s *Table, err error) {
	s = &Table{scanContext: scanContext{env: env, node: node, table: t}, keyInput: keys}
	s.connect()
	if s.tally = env.Tally.Of(node.Table.OID); node.Index == plan.TIDIndex {
		s.tally = (*tally.Session)(nil).Of(0) // PostgreSQL does not count TID scans
	} else if node.Index != nil {
		s.tally = env.Tally.Of(node.Index.OID)
	}
	if node.Index != nil && node.Index.OID != node.Table.Primary {
		for _, x := range t.Indexes {
			if x.Desc.OID == node.Index.OID {
				s.index = x
				s.spans.exact, _ = x.Index.(index.Exact)
				s.reader.searched, _ = x.Index.(index.Searched)
			}
		}
	}
	if s.index != nil && s.index.Derives {
		if s.spans.deriver, err = table.NewDeriver(s.index, env.Env); err != nil {
			return nil, err
		}
	}
	s.prefetch.disabled = s.reader.searched != nil || keys != nil
	ranges := node.Ranges
	if ranges == nil {
		ranges = []plan.Range{node.Range}
	}
	for i := range ranges {
		l, err := newKeyRange(&ranges[i], env)
		if err != nil {
			return nil, err
		}
		s.spans.ranges = append(s.spans.ranges, l)
	}
	if s.entries.filter, err = newEntryFilter(env, node, t, s.index); err != nil {
		return nil, err
	}
	if s.stored.tids, err = newTIDLookup(env, node); err != nil {
		return nil, err
	}
	if s.index != nil {
		s.indexOnly.init()
	}
	if err := s.out.init(); err != nil {
		return nil, err
	}
	return s, nil
}

// connect wires up the components of a new scan, which are embedded in Table by value and point to each other.
func (s *Table) connect() {
	c, spans, out := &s.scanContext, &s.spans, &s.out
	spans.scanContext, out.scanContext = c, c
	s.prefetch = prefetcher{scanContext: c, spans: spans}
	s.reader = spanReader{scanContext: c, spans: spans, prefetch: &s.prefetch, out: out}
	s.entries = entryReader{scanContext: c, in: &s.reader}
	s.stored = storedRows{scanContext: c, out: out}
	s.fetcher = rowFetcher{scanContext: c, stored: &s.stored, prefetch: &s.prefetch, out: out}
	s.byKey = keySource{scanContext: c, spans: spans, fetcher: &s.fetcher, out: out}
	s.rows = rowSource{scanContext: c, in: &s.reader, stored: &s.stored, fetcher: &s.fetcher, out: out}
	s.byIndex = indexSource{scanContext: c, entries: &s.entries, fetcher: &s.fetcher, out: out}
	s.indexOnly = indexOnlySource{scanContext: c, entries: &s.entries, out: out}
	s.segments.scanContext, s.segments.spans, s.segments.out = c, spans, out
	s.source = &s.rows
}

// Open starts or restarts the scan with the current values of parameters and outer columns.
func (s *Table) Open() error {
	if s.Pause(); s.direct != nil {
		s.segments.close()
		s.closeScanners()
		s.direct = nil
	}
	s.opens++
	s.out.deferredErr, s.ahead = nil, nil
	if s.node.Fallback != nil {
		if err := s.adapt(); err != nil {
			return err
		}
		if hashed := s.adaptive.source; hashed != nil {
			s.source, s.counted = hashed, true // not counted as a scan in the table's statistics
			return hashed.open()
		}
	}
	s.gatherStats()
	s.spans.pending, s.spans.points, s.counted, s.reader.seen = s.spans.buffer[:0], false, false, 0
	s.fetcher.pendingRows, s.fetcher.pendingKeys = nil, nil
	s.entries.filter.matches, s.reader.loose = nil, newLooseScan(s.node)
	s.readAhead = s.env.RunsToCompletion && s.out.pure && s.env.Uses(optimization.ReadAhead)
	s.out.bindKeyFilters()
	err := s.findSpans()
	s.spans.buffer = s.spans.pending
	s.chooseSource()
	return err
}

// findSpans computes the key spans that this run of the scan has to read. For a scan of the table itself, it also
// checks whether they can be read from column segments.
func (s *Table) findSpans() error {
	switch n := s.node; {
	case s.spoolKeys != nil:
		s.spans.pending, s.spans.points = append(s.spans.pending, s.spoolKeys...), true
		return nil
	case n.Cursor != "":
		return s.byKey.openCursor()
	case s.keyInput != nil:
		s.spans.points = true
		return s.spans.addKeys(s.keyInput)
	case n.Index == nil:
		if tids := s.stored.tids; tids != nil {
			s.segments.segments, s.segments.suspended = nil, nil // those of an earlier run
			if done, err := s.spans.byTIDs(tids); done || err != nil {
				return err
			}
		}
		s.spans.replace(kv.Span{Start: s.table.Prefix, End: keycodec.Successor(s.table.Prefix)})
	case n.Index == plan.TIDIndex:
		return s.spans.addTIDRanges()
	case s.reader.searched != nil || n.Ranking != nil:
		return s.spans.addSearch()
	default:
		if err := s.spans.addRanges(); err != nil {
			return err
		}
	}
	return s.segments.open()
}

func (s *Table) chooseSource() {
	switch n := s.node; {
	case s.spans.points:
		s.source = &s.byKey
	case s.segments.segments != nil:
		s.source = &s.segments
	case s.index == nil:
		s.source = &s.rows
	case n.KeysOnly || n.IndexOnly && !n.RowMark:
		s.source = &s.indexOnly
	default:
		s.source = &s.byIndex
	}
}

func (s *Table) readsSegments() bool { return s.source == &s.segments }

// Next returns up to budget rows that pass the conditions.
func (s *Table) Next(budget int) (*vector.Batch, error) {
	b, err := s.next(budget)
	if s.node.Hidden == 0 || b == nil {
		return b, err
	}
	s.visible = *b
	s.visible.Cols = b.Cols[:len(s.node.Output())]
	return &s.visible, err
}

func (s *Table) next(budget int) (*vector.Batch, error) {
	if len(s.ahead) > 0 {
		return s.takeAhead(budget), nil
	}
	if s.out.deferredErr != nil {
		return nil, s.out.deferredErr
	}
	s.countScan(len(s.spans.pending))
	budget = min(budget, vector.Size)
	s.budget, s.readSize = budget, budget
	if budget < threshold.MinSegmentBudget && s.readsSegments() && s.segments.brin.root == nil {
		if err := s.preferRows(); err != nil {
			return nil, err
		}
	} else if budget > 1 && s.reader.seen > threshold.LongScanRows {
		s.resumeSegments()
	}
	if budget == 1 && s.fetchesAhead() {
		s.readSize = threshold.CursorReadAheadRows
	}
	for {
		if more, err := s.read(); !more || err != nil {
			return nil, err
		}
		switch b, err := s.out.result(); {
		case err != nil || b != nil && len(s.out.sel) <= budget:
			return b, err
		case b != nil:
			s.ahead = s.out.sel
			return s.takeAhead(budget), nil
		case s.readAhead: // no row has passed, so read more at once
			if s.readSize = min(2*s.readSize, vector.Size); s.readSize == vector.Size {
				s.resumeSegments()
			}
		case budget > 1 && s.reader.seen > threshold.LongScanRows:
			s.resumeSegments()
		}
	}
}

// takeAhead returns up to budget of the rows that are left in the current batch, which had more matches than the
// previous call could return.
func (s *Table) takeAhead(budget int) *vector.Batch {
	n := min(budget, len(s.ahead))
	s.out.batch.Sel, s.ahead = s.ahead[:n:n], s.ahead[n:]
	if s.source == &s.rows && !s.readAhead { // WHERE CURRENT OF may ask for the key
		s.out.currentKey = append(s.out.currentKey[:0], s.reader.rows.Key(int(s.out.batch.Sel[n-1]))...)
	}
	return s.out.batch
}

// fetchesAhead reports whether the scan may do that. Conditions rule it out, since they may depend on settings that
// change between two fetches.
func (s *Table) fetchesAhead() bool {
	return s.reader.seen >= threshold.CursorReadAheadRows && !s.env.RunsToCompletion && s.source == &s.rows && len(s.out.conds) == 0 &&
		len(s.out.keyFilters) == 0 && !s.node.RowMark && s.node.MaxRows == 0 && s.env.Uses(optimization.ReadAhead)
}

// preferRows switches the scan from column segments to the row store, which is cheaper if only a few rows are wanted.
// It does nothing if the scan has already begun to read a span from segments.
func (s *Table) preferRows() error {
	g := &s.segments
	if g.begun {
		return nil
	}
	span, some, err := g.unread()
	if err != nil {
		return err
	}
	if g.close(); some {
		s.spans.replace(span)
	}
	g.segments, g.suspended, s.source = nil, g.segments, &s.rows
	return nil
}

// resumeSegments switches from reading rows back to reading column segments, for the rest of the span.
func (s *Table) resumeSegments() {
	g := &s.segments
	if g.suspended == nil || s.source != &s.rows {
		return
	}
	if span, ok := s.reader.unread(); ok {
		s.Pause()
		s.spans.replace(span)
		g.segments, g.suspended, s.source = g.suspended, nil, g
	}
}

// Current returns the storage key of the last row returned, for WHERE CURRENT OF. It is valid only if Next was asked
// for a single row.
func (s *Table) Current() []byte { return s.out.currentKey }

// Usage reports how many segments all executions have read and skipped.
func (s *Table) Usage() budget.Usage {
	if s.segments.counts == (budget.Counts{}) {
		return budget.Usage{}
	}
	return budget.Usage{Kind: budget.Segments, Rows: s.segments.counts}
}

// Pause ends a scan that the same statement will open again. The scanner is kept for reuse.
func (s *Table) Pause() { s.reader.pause() }

// Close ends the scan. One that was opened repeatedly keeps its scanners until Release.
func (s *Table) Close() {
	s.prefetch.batches = nil
	s.gatherStats()
	s.Pause()
	s.segments.close()
	s.fetcher.segments.close()
	if s.reader.spare == nil && s.fetcher.ordered.scanner == nil || s.resting {
		return
	}
	if s.resting = s.opens > 1 && s.env.Retained.Register(s); !s.resting {
		s.closeScanners()
	}
}

// Release implements op.Releaser.
func (s *Table) Release() {
	if hashed := s.adaptive.source; hashed != nil {
		hashed.memory.Close()
		s.chooseSource()
	}
	s.resting, s.opens, s.adaptive = false, 0, adaptiveLookup{readBefore: s.rowsRead}
	s.closeScanners()
}

func (s *Table) closeScanners() {
	s.reader.close()
	s.fetcher.ordered.close()
}
