package scan

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/index/column"
	"datapunk/internal/budget"
	"datapunk/internal/meter"
	"datapunk/internal/optimization"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types/vector"
)

// segmentSource is the scan method that reads a table's columnar copy, its column segments (package index/column), if
// rows are wanted in storage order. It advances by windows: runs of consecutive rows, at most one batch long. Zone
// maps, Bloom filters, BRIN, bitmap and range indexes and the cutoff of a top-N sort let it skip whole windows or preselect
// their rows.
//
// Rows changed since a segment was built come from a scan of the row store. That scan is always ahead of the window,
// and takes the predicate locks of a SERIALIZABLE transaction.
type segmentSource struct {
	*scanContext
	spans *spanBuilder
	out   *projector

	segments  *column.Table // nil unless the scan reads column segments
	suspended *column.Table // saved while the scan reads the row store; see Table.preferRows
	scan      *column.Scan  // of the current span, if begun
	begun     bool

	allZoneConds []zoneCond     // conditions that zone maps can test; nil until first needed
	zoneConds    []zoneCond     // those in effect
	cutoff       *op.TopNCutoff // the cutoff of a top-N sort above, or nil
	initialCutoff
	brin         brinFilter
	rangeIndex   rangeFilter
	bloomProbes  []bloomProbe
	bloomSegment int           // the segment whose Bloom filters were last tested, plus 1
	bloomMiss    bool          // the result of that test
	bitmaps      *bitmapFilter // nil unless bitmap indexes answer conditions
	lookups      rangeLookups
	runs         *column.RunOrder // for plan.Scan.FirstPerGroup; nil until first needed

	counts      budget.Counts // for EXPLAIN ANALYZE
	lastSegment int           // the segment of the last window, plus 1
	segmentRead bool          // rows of that segment were read
}

func (s *segmentSource) next() (bool, error) {
	n, err := s.nextWindow(s.readSize)
	if n == 0 || err != nil {
		return false, err
	}
	s.countRead(n)
	s.maybeYield(n)
	s.env.Space.Count(meter.Hits, max(len(s.node.Numbers), 1))
	if s.out.reset(n); s.node.MinMaxOnly && s.budget > 1 {
		if done, err := s.extremes(); done || err != nil {
			return done, err
		}
	}
	if s.node.FirstPerGroup != nil {
		if done, err := s.projectFirstRows(n); done || err != nil {
			return done, err
		}
	}
	if err := s.project(n); err != nil {
		return false, err
	}
	return true, s.windowKeys()
}

// project decodes and filters the n rows of the current window into the output batch. Before it decodes anything, it
// narrows them by bitmap indexes, the range index and a top-N sort's cutoff.
func (s *segmentSource) project(n int) error {
	out, p := s.out, &s.out.decodePlan
	buffer := out.selectAll(n)
	if s.usesBitmaps() {
		p = &s.bitmaps.rest
		if len(p.filter) == 0 && p.late.numbers == nil && out.keyFilters == nil && !s.node.RowMark { // rows are only counted
			from, _ := s.scan.From()
			out.selectAll(s.bitmaps.rows.Count(from, n))
			s.CountFiltered(n, len(out.sel))
			return nil
		}
		out.sel = s.bitmaps.selection(s.scan)
		out.batch.Sel = out.sel
	}
	s.selectByRange(buffer)
	s.CountFiltered(n, len(out.sel))
	s.selectByCutoff(buffer)
	return out.project(s, p, buffer)
}

func (s *segmentSource) usesBitmaps() bool { return s.bitmaps != nil && s.bitmaps.used }

func (s *segmentSource) decode(sel []int32, numbers []int16, out []*vector.Vector) error {
	if len(sel) == 0 { // the segment's columns need not even be fetched
		return nil
	}
	return s.table.DecodeWindow(s.env.Context, s.overflow(), s.scan, sel, numbers, out)
}

// open decides whether this run of the scan can read column segments. If so, it sets s.segments, and prepares the zone
// map, Bloom filter and bitmap conditions by which rows are skipped.
func (s *segmentSource) open() (err error) {
	n := s.node
	s.segments, s.suspended, s.begun, s.initialCutoff = nil, nil, false, initialCutoff{}
	if s.index != nil || s.spans.points || len(s.spans.pending) != 1 || n.Reverse || n.Cursor != "" || n.DistinctPrefix > 0 {
		return nil
	}
	needsRows := n.RowMark && !s.marksFromSegments() || slices.ContainsFunc(n.Numbers, func(n int16) bool { return n < 0 })
	if needsRows && !s.usesBRIN() {
		return nil
	}
	if err := s.chooseView(s.spans.pending[0]); err != nil || !s.env.Uses(optimization.ColumnSegments) {
		return err
	}
	t := s.env.Session.Segments(n.Table, s.view())
	if t == nil {
		return nil
	}
	if !t.Worth(s.table.Prefix, s.spans.pending[0]) {
		return s.openForLookup(t)
	}
	t.Queried.Store(true)
	if t, err = s.patched(t); err != nil {
		return err
	}
	if s.openBRIN(); needsRows {
		return s.narrowByBRIN(t)
	}
	skips := s.mayPrune(t, s.out.conds)
	s.segments, s.bloomProbes, s.bloomSegment = t, s.findBloomProbes(t), 0
	if s.cutoff = nil; n.Cutoff != nil && hasZoneMap(n.Out[n.Cutoff.Position].T) && skips {
		s.cutoff = s.env.Cutoffs[n.Cutoff]
	}
	if s.zoneConds = nil; skips {
		if s.allZoneConds == nil {
			s.allZoneConds = s.findZoneConds(s.out.conds)
		}
		s.zoneConds = s.allZoneConds
		s.evalZoneConds(s.allZoneConds)
		s.pruneByKey()
	}
	if s.bitmaps, err = s.newBitmapFilter(); s.bitmaps == nil || err != nil {
		return err
	}
	if !setting.EnableBitmapscan.In(s.env.Settings) {
		s.bitmaps = nil
		return nil
	}
	for _, index := range s.bitmaps.indexes {
		counts := s.env.Tally.Of(index)
		counts.Now().Scans++
	}
	return nil
}

// patched returns the table's column segments with recently changed rows merged in, where that pays. A transaction that
// has written, or is SERIALIZABLE, builds no new patches; for the latter it would take a predicate lock on the whole
// table.
func (s *segmentSource) patched(t *column.Table) (*column.Table, error) {
	var decode column.DecodeFunc
	if txn := s.env.Txn; txn.Assigned() == 0 && txn.Options().Isolation != kv.Serializable {
		decode = s.table.DecodeColumn
	}
	return t.Patched(s.env.Context, s.view(), s.table.Prefix, len(s.table.Types), plan.Width(s.node.Out), decode)
}

// marksFromSegments reports whether a scan that outputs row keys, for locking or modifying the rows, may read column
// segments. That is allowed only for the target table of a modification, and only if it has no out-of-line values,
// which segments would read needlessly. It is not allowed for FOR UPDATE, which on a queue table would have to pass
// over all recently deleted rows.
func (s *segmentSource) marksFromSegments() bool {
	return s.node.Ref != nil && s.node.Ref.Target && !s.env.Txn.HasOverflow(s.table.Storage())
}

// nextWindow advances to the next run of up to limit rows (window) that may contain matches, skipping those that zone
// maps or indexes rule out. It returns the number of rows, or 0 at the end of the scan.
func (s *segmentSource) nextWindow(limit int) (int, error) {
	for {
		if !s.begun {
			if len(s.spans.pending) == 0 {
				return 0, nil
			}
			s.begun, s.lastSegment, s.rangeIndex.segment, s.rangeIndex.number = true, 0, 0, 0
			span := s.spans.pop()
			if s.scan == nil {
				s.scan = column.NewScan(s.segments, s.view(), s.table.Prefix, span)
				s.scan.WithPeers = true
				s.scan.Expansion = s.table.Expansion(s.node.StoredNumbers())
			} else {
				s.scan.Again(span)
			}
			if err := s.findCutoff(span); err != nil {
				return 0, err
			}
		}
		s.scan.WithKeys = s.node.RowMark || limit == 1
		if err := s.scan.Next(s.env.Context, limit); err != nil {
			return 0, err
		}
		if s.scan.N == 0 {
			s.begun = false
			continue
		}
		pass, err := s.skipsWindow()
		if s.countWindow(pass); err != nil || !pass {
			return s.scan.N, err
		}
		s.countRead(s.scan.N)
		if err := s.env.Interrupt(); err != nil {
			return 0, err
		}
	}
}

// windowKeys fetches the storage keys of the rows that have passed the filter, if they are needed: as an output column
// for locking or modifying the rows, or as a cursor's position for WHERE CURRENT OF.
func (s *segmentSource) windowKeys() (err error) {
	if !s.scan.WithKeys {
		return nil
	}
	for _, i := range s.out.sel {
		if s.out.currentKey, err = s.scan.AppendKey(s.env.Context, s.out.currentKey[:0], int(i)); err != nil {
			return err
		}
		if s.node.RowMark {
			s.out.rowMarks().SetBytes(int(i), s.out.currentKey)
		}
	}
	return nil
}

// skipsWindow reports whether the current window of rows can be skipped without decoding it, because zone maps, a top-N
// cutoff, Bloom filters or indexes show that none of them is wanted.
func (s *segmentSource) skipsWindow() (pass bool, err error) {
	if pass, err = s.brinExcludes(); !pass && err == nil {
		pass, err = s.zoneMapsExclude()
	}
	if !pass && err == nil {
		pass, err = s.beyondCutoff()
	}
	if !pass && err == nil {
		pass, err = s.bloomExcludes()
	}
	if !pass && err == nil && s.bitmaps != nil {
		return s.bitmaps.answer(s)
	}
	if !pass && err == nil {
		return s.outOfRange()
	}
	return pass, err
}

// countWindow updates the EXPLAIN ANALYZE counters for the current window of rows; passed means that it was skipped. A
// segment counts as pruned until one of its windows is read.
func (s *segmentSource) countWindow(passed bool) {
	if at := s.scan.Segment() + 1; at != s.lastSegment {
		s.lastSegment, s.segmentRead = at, false
		s.counts[budget.Pruned]++
	}
	switch {
	case passed:
		s.counts[budget.Passed] += int64(s.scan.N)
	case !s.segmentRead:
		s.segmentRead = true
		s.counts[budget.Pruned]--
		s.counts[budget.Read]++
	}
	s.counts[budget.Changed] += int64(s.scan.Fresh)
}

// unread returns the range of keys that the scan has not read yet, so that another access method or parallel workers
// can take over. some is false unless exactly one span remains.
func (s *segmentSource) unread() (span kv.Span, some bool, err error) {
	switch {
	case s.begun && len(s.spans.pending) == 0:
		return s.scan.Left(s.env.Context)
	case !s.begun && len(s.spans.pending) == 1:
		return s.spans.pending[0], true, nil
	}
	return span, false, nil
}

func (s *segmentSource) close() {
	if s.begun = false; s.scan != nil {
		s.scan.Close()
		s.scan = nil
	}
}

// readPath implements rowSet. It returns the rows that have changed since the segment was built, or all of sel if the
// segment does not store the path as a column of its own.
func (s *segmentSource) readPath(p *column.Path, out *vector.Vector, sel []int32) (rest []int32, err error) {
	within, changed := s.scan.Part(sel)
	there, err := s.scan.ReadPath(s.env.Context, p, out, within)
	if !there {
		return sel, err
	}
	return changed, err
}
