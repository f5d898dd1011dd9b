package join

import (
	"cmp"
	"math/bits"
	"slices"
	"sync/atomic"

	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// This file implements the hash joins whose result depends on which build (right) rows have matched: right, full, right
// semi- and right anti-joins. The probe phase marks each build row that it matches, and the marked or unmarked rows are
// returned afterwards.

// marks is a bitmap of matched build rows that workers may set concurrently.
type marks []atomic.Uint32

func (m marks) set(row int32) {
	if word, bit := &m[row>>5], uint32(1)<<(row&31); word.Load()&bit == 0 {
		word.Or(bit)
	}
}

func (m marks) get(row int32) bool { return m[row>>5].Load()>>(row&31)&1 == 1 }

func (m marks) count() (n int) {
	for i := range m {
		n += bits.OnesCount32(m[i].Load())
	}
	return n
}

// emitsUnmatchedRight reports whether the join returns unmatched right rows.
func (h *Hash) emitsUnmatchedRight() bool {
	switch h.node.Kind {
	case logical.Full, logical.Right, logical.RightAnti:
		return true
	}
	return false
}

// marksOnly reports whether the join returns only right rows: a right semi-join or anti-join.
func (h *Hash) marksOnly() bool {
	return h.node.Kind == logical.RightSemi || h.node.Kind == logical.RightAnti
}

// referencedColumns returns the positions of the columns that the conditions read.
func referencedColumns(on []expr.Expr, cols []plan.Column) (places []int) {
	set := map[expr.ColumnID]bool{}
	for _, e := range on {
		expr.Columns(e, set)
	}
	for i, c := range cols {
		if set[c.ID] {
			places = append(places, i)
		}
	}
	return places
}

// keep removes from h.pairL and h.pairR the pairs that fail the non-key join conditions.
func (h *Hash) keep() error {
	if len(h.on) == 0 || len(h.pairL) == 0 {
		return nil
	}
	kept, err := h.passing()
	if err != nil {
		return err
	}
	for i, k := range kept {
		h.pairL[i], h.pairR[i] = h.pairL[k], h.pairR[k]
	}
	h.pairL, h.pairR = h.pairL[:len(kept)], h.pairR[:len(kept)]
	return nil
}

// passing evaluates the non-key join conditions on the pairs in h.pairL and h.pairR, and returns the positions of those
// that pass.
func (h *Hash) passing() ([]int32, error) {
	n := len(h.pairL)
	for _, k := range h.residualColumns {
		c := h.pair.Cols[k]
		c.Init(c.Type, n)
		if k < h.left.width {
			c.Gather(0, h.batch.Cols[k], h.pairL)
		} else {
			c.Take(h.build.rows.Cols[k-h.left.width], h.pairR, true)
		}
	}
	h.pair.N, h.passed = n, slices.Grow(h.passed[:0], n)
	kept, err := eval.Filter(h.on, h.pair, vector.Sequence(nil, n), h.passed)
	if re, ok := err.(*vector.RowError); ok {
		return nil, re.Err
	}
	h.CountFiltered(n, len(kept))
	return kept, err
}

// mark marks the right rows that match any of the current left rows.
func (h *Hash) mark() error {
	met, simple := h.build.matched, len(h.on) == 0
	h.pairL, h.pairR = h.pairL[:0], h.pairR[:0]
	for k, i := range h.sel {
		row := h.first[k]
		if row < 0 || simple && !h.narrowed() && met.get(row) { // all right rows of this key are marked already
			continue
		}
		for ; row >= 0; row = h.following(i, row) {
			if simple {
				met.set(row)
			} else if !met.get(row) {
				h.emit(i, row)
			}
			if len(h.pairL) == vector.Size {
				if err := h.markPassing(); err != nil {
					return err
				}
			}
		}
	}
	err := h.markPassing()
	h.probed()
	return err
}

// markPassing tests the non-key join conditions on the pending pairs, and marks the build row of each passing pair as
// matched.
func (h *Hash) markPassing() error {
	if err := h.keep(); err != nil {
		return err
	}
	for _, row := range h.pairR {
		h.build.matched.set(row)
	}
	h.pairL, h.pairR = h.pairL[:0], h.pairR[:0]
	return nil
}

// markParallel runs the whole probe phase on parallel workers, for a join that only needs to know which build rows have
// matched. It returns false if that is impossible or does not pay off.
func (h *Hash) markParallel() (done bool, err error) {
	left, ok := h.left.in.(op.Splittable)
	if !ok || !h.node.ParallelProbe || !h.env.RunsToCompletion || h.spilled || h.ended || h.left.chunks.Pending() {
		return false, nil
	}
	parts, err := left.Split(op.SplitRequest{Cost: h.node.Est.SharedWork()})
	if parts == nil || err != nil {
		return false, err
	}
	return true, parts.Run(h.env, func(env *op.Env) (op.Worker, error) {
		clone, err := h.Clone(env)
		if err != nil {
			return nil, err
		}
		return &marker{clone.(*probeClone), &h.FilterStats}, nil
	})
}

// marker is a worker that marks the build rows which its morsels match.
type marker struct {
	*probeClone
	total *op.FilterStats
}

// Do implements op.Worker.
func (m *marker) Do(_ int, part kv.Span) error {
	defer func() { m.total.ByFilter.Add(m.ByFilter.Swap(0)) }()
	m.StartMorsel(part)
	for {
		if err := m.read(); m.batch == nil || err != nil {
			return err
		}
		if err := m.mark(); err != nil {
			return err
		}
		if err := m.env.Interrupt(); err != nil {
			return err
		}
	}
}

// remaining returns the next build rows to output after the probe phase, from those numbered below end: the matched
// ones for a right semi-join, and otherwise the unmatched ones. It returns nil when there are no more.
func (h *Hash) remaining(budget, end int) *vector.Batch {
	if h.build.matched == nil {
		return nil
	}
	h.pairR = h.pairR[:0]
	budget = h.env.Batches.Fit(budget, h.build.rows)
	for ; h.rest < end && len(h.pairR) < budget; h.rest++ {
		if h.build.matched.get(int32(h.rest)) == (h.node.Kind == logical.RightSemi) {
			h.pairR = append(h.pairR, int32(h.rest))
		}
	}
	n := len(h.pairR)
	if n == 0 {
		return nil
	}
	for k, c := range h.out.Cols {
		c.Init(h.node.Out[k].T, n)
		if k < h.own {
			for r := range n {
				c.SetNull(r)
			}
		} else {
			c.Gather(0, h.build.rows.Cols[h.from[k]], h.pairR)
		}
	}
	h.out.N = n
	return h.out
}

// splitResults implements Split for a right semi-join or anti-join. It first runs the probe phase to its end, and then
// divides the build rows into morsels, so that workers can output them and run the operators above.
func (h *Hash) splitResults(ask op.SplitRequest) (*op.Morsels, error) {
	if h.spilled || h.rest > 0 || h.resultMorsels || h.build.matched == nil || h.build.rows.N < 2 || ask.Morsels > 0 || ask.KeyPrefix > 0 {
		return nil, nil
	}
	if done, err := h.markParallel(); err != nil {
		return nil, err
	} else if done {
		h.ended = true
	}
	for !h.ended {
		if err := h.read(); err != nil {
			return nil, err
		}
		if h.ended = h.batch == nil; !h.ended {
			if err := cmp.Or(h.mark(), h.env.Interrupt()); err != nil {
				return nil, err
			}
		}
	}
	const morselsPerWorker = 8
	rows, wanted := h.build.rows.N, h.build.matched.count()
	if h.node.Kind == logical.RightAnti {
		wanted = rows - wanted
	}
	// This is the cost per row of the operators above the join.
	costPerRow := (ask.Cost - h.node.Est.Work()) / max(h.node.Est.Rows, 1)
	_, workers, release := h.env.Session.ReserveWorkers(kv.Span{}, costPerRow*float64(wanted))
	if workers == 0 {
		return nil, nil
	}
	parts := &op.Morsels{Workers: workers, Release: release}
	for from, size := 0, rows/(morselsPerWorker*workers)+1; from < rows; from += size {
		parts.Spans = append(parts.Spans, op.RangeMorsel(from, min(from+size, rows)))
	}
	h.resultMorsels = true
	return parts, nil
}

// resultWorker returns the marked or unmarked right rows of one morsel after another.
type resultWorker struct {
	join Hash // a partial copy, with only the fields that Hash.remaining uses
	end  int
}

func (h *Hash) newResultWorker() *resultWorker {
	return &resultWorker{join: Hash{env: h.env, node: h.node, from: h.from, build: h.build, out: h.env.NewOutput(h.node.Out)}}
}

func (w *resultWorker) StartMorsel(part kv.Span)                { w.join.rest, w.end = op.MorselRange(part) }
func (w *resultWorker) SetOutput(b *vector.Batch) *vector.Batch { return w.join.into(b) }
func (*resultWorker) Open() error                               { return nil }
func (*resultWorker) Close()                                    {}

func (w *resultWorker) Next(budget int) (*vector.Batch, error) {
	return w.join.remaining(min(budget, vector.Size), w.end), nil
}
