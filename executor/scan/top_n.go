package scan

import (
	"cmp"
	"math"
	"slices"

	"datapunk/index/column"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// This file implements top-N pruning for ORDER BY ... LIMIT. The sort publishes its cutoff, the last key that it still
// keeps, and the scan skips the blocks of rows whose zone maps (minimum and maximum) lie beyond it. That does not help
// if the wanted rows come last, as the newest rows of a log table do. So the scan first reads the zone maps of all
// blocks, and derives an initial cutoff that at least N rows are sure to meet. If the scan has conditions, it counts
// the matching rows of the best blocks to make sure.

// initialCutoff is a bound on the sort key of a top-N query that the scan derives from zone maps before it returns any
// row, when the sort has no cutoff yet. Parallel workers copy it from the original scan.
type initialCutoff struct {
	cutoffTried bool
	cutoffKnown bool // reached is valid
	reached     rank // enough rows sort at or before it
}

// rank is a value of a top-N sort's first key, taken from a zone map. Ranks compare in the sort's direction, so a
// smaller one sorts earlier. A numeric is held as an integer and a scale, which may differ between segments.
type rank struct {
	value int64
	scale int
	desc  bool
}

func (a rank) compare(b rank) int {
	if a.desc {
		a, b = b, a
	}
	if a.scale == b.scale {
		return cmp.Compare(a.value, b.value)
	}
	return numeric.FromScaled(a.value, a.scale).Cmp(numeric.FromScaled(b.value, b.scale))
}

// windowRanks returns the sort keys that come first and last among the rows of the current window, according to its
// zone map. ok is false if they are not known. If nulls is true, rows with a null key sort after last.
func (s *segmentSource) windowRanks() (first, last rank, nulls, ok bool, err error) {
	best := s.node.Cutoff
	number := int(s.node.Numbers[best.Position])
	least, greatest, scale, ok, err := s.scan.Range(s.env.Context, number, s.node.Out[best.Position].T)
	if !ok || err != nil {
		return first, last, false, false, err
	}
	nulls = s.scan.Nulls(number)
	if best.Desc {
		least, greatest = greatest, least
	}
	return rank{least, scale, best.Desc}, rank{greatest, scale, best.Desc}, nulls, !nulls || !best.NullsFirst, nil
}

// beyondCutoff reports whether all rows of the current window sort after the cutoff of the top-N sort above, so that
// they can be skipped.
func (s *segmentSource) beyondCutoff() (bool, error) {
	if s.cutoff == nil {
		return false, nil
	}
	worst, known := s.cutoff.Get()
	if !known && !s.cutoffKnown {
		return false, nil
	}
	first, _, _, ok, err := s.windowRanks()
	return ok && (known && first.compare(rank{value: worst}) > 0 || s.cutoffKnown && first.compare(s.reached) > 0), err
}

// selectByCutoff selects the rows of the window that reach the sort's cutoff, before any column is decoded. Zone maps
// cannot do that when the rows are stored in another order.
func (s *segmentSource) selectByCutoff(buffer []int32) {
	if s.cutoff == nil || s.out.batch.Sel != nil {
		return
	}
	worst, known := s.cutoff.Get()
	if first, _, _, ok, _ := s.windowRanks(); !known || !ok || first.scale != 0 {
		// An error can be ignored here, since it recurs when the column is read.
		return
	}
	low, high := int64(math.MinInt64), worst
	if s.node.Cutoff.Desc {
		low, high = worst, math.MaxInt64
	}
	s.out.sel = s.scan.Between(int(s.node.Numbers[s.node.Cutoff.Position]), low, high, writable(buffer))
	s.out.batch.Sel = s.out.sel
}

// block is a run of rows in a column segment, none of them changed since it was built. first and last are the extremes
// of their sort keys, and at lets the scan return to them.
type block struct {
	first, last rank
	at          column.Mark
}

// probeRatio limits the extra work of finding an initial top-N cutoff: at most one block in probeRatio is read in
// advance to count its matching rows. The scan reads these blocks again later.
const probeRatio = 8

// findCutoff computes an initial top-N cutoff for the rows in span, once per execution. It goes through the blocks in
// sort order until they contain N matching rows. It uses a scanner of its own, so that the scan's position does not
// change.
func (s *segmentSource) findCutoff(span kv.Span) error {
	if s.cutoffTried || s.segments == nil || s.cutoff == nil || s.cutoff.Rows < 0 || len(s.out.keyFilters) > 0 || !s.out.pure {
		return nil
	}
	own := s.scan
	s.cutoffTried, s.scan = true, column.NewScan(s.segments, s.view(), s.table.Prefix, span)
	s.scan.WithPeers = true
	s.scan.Expansion = s.table.Expansion(s.node.StoredNumbers())
	defer func() {
		s.scan.Close()
		s.scan = own
	}()
	blocks, err := s.blocks()
	if err != nil {
		return err
	}
	if len(s.out.conds) > 0 {
		blocks = promising(blocks)
	}
	rows := int64(0)
	for _, b := range blocks {
		s.scan.Return(b.at)
		n, err := s.countMatches()
		if err != nil {
			return err
		}
		if rows += int64(n); rows >= s.cutoff.Rows {
			s.reached, s.cutoffKnown = b.last, true
			break
		}
	}
	return nil
}

// blocks returns the remaining blocks of rows that zone maps do not rule out, ordered by the last sort key that each
// contains. Blocks with null or unknown keys are left out.
func (s *segmentSource) blocks() (list []block, err error) {
	for scan := s.scan; ; {
		if err := cmp.Or(s.env.Interrupt(), scan.Next(s.env.Context, vector.Size)); err != nil {
			return nil, err
		}
		if scan.N == 0 {
			slices.SortFunc(list, func(a, b block) int { return a.last.compare(b.last) })
			return list, nil
		}
		if hopeless, err := s.zoneMapsExclude(); err != nil {
			return nil, err
		} else if hopeless {
			continue
		}
		if first, last, nulls, ok, err := s.windowRanks(); err != nil {
			return nil, err
		} else if ok && !nulls {
			list = append(list, block{first, last, scan.Mark()})
		}
	}
}

// promising chooses the blocks that are worth reading in advance to find a top-N cutoff: the leading ones whose rows
// all sort before the median of the blocks' first keys, so that the cutoff would skip at least half of the table. It
// returns at most about one block in probeRatio.
func promising(blocks []block) []block {
	firsts := sliceutil.Map(blocks, func(b block) rank { return b.first })
	slices.SortFunc(firsts, rank.compare)
	n := 0
	for n*probeRatio < len(blocks) && blocks[n].last.compare(firsts[len(firsts)/2]) < 0 {
		n++
	}
	return blocks[:n]
}

// countMatches counts the rows of the window that meet all conditions.
func (s *segmentSource) countMatches() (int, error) {
	n := s.scan.N
	if len(s.out.conds) == 0 {
		return n, nil
	}
	s.out.reset(n)
	s.out.batch.N = n
	sel, buffer := vector.Sequence(nil, n), s.out.sel
	for i := range s.out.early {
		t := &s.out.early[i]
		err := s.out.decodeColumns(s, sel, t.numbers, t.of(s.out.batch))
		if err == nil { // the scan raises a row's error when it gets there
			sel, _, err = filter(s.out.filter[t.from:t.to], s.out.batch, sel, buffer)
		}
		if err != nil {
			return 0, err
		}
		buffer = sel
	}
	return len(sel), s.env.Interrupt()
}
