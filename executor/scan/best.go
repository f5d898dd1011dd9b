package scan

import (
	"cmp"
	"math"
	"slices"

	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// A sort with a limit wants the best rows only. It tells the scan the worst one that it has so far, and blocks behind that are
// passed over. Where the best rows come last, as the newest of a log do, that is of no use: each block beats those before it. So a scan
// first looks at the ranges of all blocks, and finds a value that enough rows are sure to reach. If it has conditions, it counts the rows of
// the best blocks that meet them.

// foresight is what a scan has found so. Its twins get it from there.
type foresight struct {
	looked   bool
	foreseen bool // it is known
	reached  rank // which place in the sort's order enough rows reach
}

// rank is a position in the sort's order; smaller is better. Each segment stores numerics at a scale of its own.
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

// ranked returns the best and the worst rank in the window, by its zone map. ok is false if they are not known. With nulls, some
// rows may come after last.
func (s *Table) ranked() (first, last rank, nulls, ok bool, err error) {
	best := s.node.Best
	number := int(s.node.Numbers[best.Place])
	least, greatest, scale, ok, err := s.segments.scan.Range(s.env.Context, number, s.node.Out[best.Place].T)
	if !ok || err != nil {
		return first, last, false, false, err
	}
	nulls = s.segments.scan.Nulls(number)
	if best.Desc {
		least, greatest = greatest, least
	}
	return rank{least, scale, best.Desc}, rank{greatest, scale, best.Desc}, nulls, !nulls || !best.NullsFirst, nil
}

// beaten tells whether all rows of the window come behind enough others.
func (s *Table) beaten() (bool, error) {
	g := &s.segments
	if g.worst == nil {
		return false, nil
	}
	worst, known := g.worst.Get()
	if !known && !g.foreseen {
		return false, nil
	}
	first, _, _, ok, err := s.ranked()
	return ok && (known && first.compare(rank{value: worst}) > 0 || g.foreseen && first.compare(g.reached) > 0), err
}

// dropBeaten selects the rows of the window that reach the sort's cutoff, before any column is decoded. Zone maps cannot do that when
// the rows are stored in another order.
func (s *Table) dropBeaten(buffer []int32) {
	g := &s.segments
	if g.table == nil || g.worst == nil || s.batch.Sel != nil {
		return
	}
	worst, known := g.worst.Get()
	if first, _, _, ok, _ := s.ranked(); !known || !ok || first.scale != 0 { // reading the column meets the error too
		return
	}
	low, high := int64(math.MinInt64), worst
	if s.node.Best.Desc {
		low, high = worst, math.MaxInt64
	}
	s.sel = g.scan.Between(int(s.node.Numbers[s.node.Best.Place]), low, high, writable(buffer))
	s.batch.Sel = s.sel
}

// block is a window with unchanged rows, which come between two places of the sort's order.
type block struct {
	first, last rank
	at          column.Mark
}

// mostTried is one of how many blocks may be read to count rows. They are read again afterwards.
const mostTried = 8

// foresee finds the place that enough rows of a span reach, once for each run. The scan's own window stays where it is.
func (s *Table) foresee(span kv.Span) error {
	g := &s.segments
	if g.looked || g.table == nil || g.worst == nil || g.worst.Rows < 0 || len(s.keyed) > 0 || !s.steady {
		return nil
	}
	own := g.scan
	g.looked, g.scan = true, column.NewScan(g.table, s.view(), s.table.Prefix, span)
	g.scan.WithPeers = true
	g.scan.Expansion = s.table.Expansion(s.node.StoredNumbers())
	defer func() {
		g.scan.Close()
		g.scan = own
	}()
	blocks, err := s.blocks()
	if err != nil {
		return err
	}
	if len(s.conds) > 0 {
		blocks = promising(blocks)
	}
	rows := int64(0)
	for _, b := range blocks {
		g.scan.Return(b.at)
		n, err := s.meeting()
		if err != nil {
			return err
		}
		if rows += int64(n); rows >= g.worst.Rows {
			g.reached, g.foreseen = b.last, true
			break
		}
	}
	return nil
}

// blocks lists those that are left and may have rows to give, by their last places.
func (s *Table) blocks() (list []block, err error) {
	for scan := s.segments.scan; ; {
		if err := cmp.Or(s.env.Interrupt(), scan.Next(s.env.Context, vector.Size)); err != nil {
			return nil, err
		}
		if scan.N == 0 {
			slices.SortFunc(list, func(a, b block) int { return a.last.compare(b.last) })
			return list, nil
		}
		if hopeless, err := s.hopeless(); err != nil {
			return nil, err
		} else if hopeless {
			continue
		}
		if first, last, nulls, ok, err := s.ranked(); err != nil {
			return nil, err
		} else if ok && !nulls {
			list = append(list, block{first, last, scan.Mark()})
		}
	}
}

// promising are the first few blocks, as far as each beats half of all.
func promising(blocks []block) []block {
	firsts := make([]rank, len(blocks))
	for i, b := range blocks {
		firsts[i] = b.first
	}
	slices.SortFunc(firsts, rank.compare)
	n := 0
	for n*mostTried < len(blocks) && blocks[n].last.compare(firsts[len(firsts)/2]) < 0 {
		n++
	}
	return blocks[:n]
}

// meeting counts the rows of the window that meet all conditions.
func (s *Table) meeting() (int, error) {
	n := s.segments.scan.N
	if len(s.conds) == 0 {
		return n, nil
	}
	s.reset(n)
	s.batch.N = n
	sel, buffer := vector.Sequence(nil, n), s.sel
	for i := range s.early {
		t := &s.early[i]
		err := s.columnsOf(sel, t.numbers, t.of(s.batch))
		if err == nil { // an error in a row is the scan's to raise, when it gets there
			sel, _, err = filter(s.filter[t.from:t.to], s.batch, sel, buffer)
		}
		if err != nil {
			return 0, err
		}
		buffer = sel
	}
	return len(sel), s.env.Interrupt()
}
