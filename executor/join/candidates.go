package join

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// This file narrows the candidates of a hash join in which many build rows share a key, as all do when it has no key.
// A rangeIndex, or the tables of a disjunction, then replace the hash chains. Their operands are evaluated for rows that
// the other conditions might have rejected. If that raises an error, the join uses the chains instead, and so raises it
// only where a nested loop would.

// narrowing has a hash join's inequalities or its disjunction, and their state for the current left batch.
type narrowing struct {
	or          *disjunction // if set, there are no conds
	conds       []plan.Inequality
	left, right []*eval.Eval
	all, others []*eval.Eval // the join's conditions with the inequalities, and without

	active bool         // the index serves the current left batch
	probes []rangeProbe // by left row
}

// newNarrowing returns nil unless the join has such conditions.
func (h *Hash) newNarrowing() (*narrowing, error) {
	if arms := h.node.Search.Arms; arms != nil {
		or, err := newDisjunction(h, arms)
		return &narrowing{or: or, all: h.on, others: h.on}, err
	}
	conds := h.node.Search.Ranges
	if conds == nil {
		return nil, nil
	}
	r := &narrowing{conds: conds, all: h.on}
	var left, right []expr.Expr
	for _, c := range conds {
		left, right = append(left, c.Left), append(right, c.Right)
	}
	for i, on := range h.node.On {
		if !slices.ContainsFunc(conds, func(c plan.Inequality) bool { return c.Cond == on }) {
			r.others = append(r.others, h.on[i])
		}
	}
	var err error
	if r.left, err = op.Compile(left, plan.Layout(h.node.Left.Output()), h.env); err != nil {
		return nil, err
	}
	r.right, err = op.Compile(right, plan.Layout(h.node.Right.Output()), h.env)
	return r, err
}

// rowBytes estimates the memory of the index for each build row.
func (r *narrowing) rowBytes() int64 {
	if r.or != nil {
		return rangeRowBytes / 2 * int64(len(r.or.arms))
	}
	return rangeRowBytes
}

// indexCandidates builds the index of the finished hash table, if that pays off.
func (h *Hash) indexCandidates() error {
	table, n := h.build.table, h.build.rows.N
	if h.narrowing == nil || n < threshold.MinRangeJoinGroup || table.Distinct() {
		return nil
	}
	if or := h.narrowing.or; or != nil {
		return or.index(h)
	}
	heads, sizes, pairs := make([]int32, n), make([]int32, n), 0
	var found []int32
	if err := h.eachBuildBatch(table.Keys, func(b *vector.Batch, from int) error {
		found, _ = table.Lookup(b.Cols, b.N, vector.Sequence(nil, b.N), found)
		for i, head := range found {
			if head < 0 { // its key is not equal to itself
				head = int32(from + i)
			}
			heads[from+i] = head
			pairs += 2*int(sizes[head]) + 1
			sizes[head]++
		}
		return nil
	}); err != nil || pairs < threshold.MinRangeJoinGroup*n {
		return err
	}
	operands := &vector.Batch{N: n}
	operands.Cols = sliceutil.Map(h.narrowing.conds, func(c plan.Inequality) *vector.Vector { return vector.New(c.Right.Type(), n) })
	if h.eachBuildBatch(h.build.rows, func(b *vector.Batch, from int) error {
		sel := vector.Sequence(nil, b.N)
		computed, err := values(h.narrowing.right, b, sel)
		for k, v := range computed {
			operands.Cols[k].Gather(from, v, sel)
		}
		return err
	}) != nil {
		return h.env.Interrupt()
	}
	if err := h.memory.Hold(table.Grown(0) + spill.Size(h.build.rows) + max(2*spill.Size(operands), rangeRowBytes*int64(n))); err != nil {
		return err
	}
	x := &rangeIndex{}
	var ranks, sorted [][]int32
	for k, c := range h.narrowing.conds {
		order, rank, rows := newRankOrder(c, h.env.OrderCollation(c.Right.Type(), c.Collation), operands.Cols[k], n)
		x.orders, ranks, sorted = append(x.orders, order), append(ranks, rank), append(sorted, rows)
		if err := h.env.Interrupt(); err != nil {
			return err
		}
	}
	x.arrange(heads, sizes, sorted[0], ranks)
	h.build.ranges = x
	return nil
}

// eachBuildBatch passes copies of some columns of the build side to visit, in batches.
func (h *Hash) eachBuildBatch(all *vector.Batch, visit func(b *vector.Batch, from int) error) error {
	b := &vector.Batch{}
	for _, c := range all.Cols {
		b.Cols = append(b.Cols, vector.New(c.Type, 1))
	}
	size := h.env.Batches.Fit(vector.Size, all)
	for from := 0; from < all.N; from += size {
		sel := sequence(from, min(from+size, all.N))
		b.N = len(sel)
		for k, c := range b.Cols {
			c.Init(c.Type, b.N)
			c.Take(all.Cols[k], sel, true)
		}
		if err := h.env.Interrupt(); err != nil {
			return err
		}
		if err := visit(b, from); err != nil {
			return err
		}
	}
	return nil
}

// narrow replaces the first match of each current left row by its first candidate.
func (h *Hash) narrow() {
	r, x := h.narrowing, h.build.ranges
	if r.active, h.on = r.or != nil && r.or.probe(h), r.all; x != nil {
		operands, err := values(r.left, h.batch, h.sel)
		if err != nil {
			return
		}
		r.active, h.on, r.probes = true, r.others, slices.Grow(r.probes[:0], h.batch.N)[:h.batch.N]
		for k, i := range h.sel {
			if h.first[k] >= 0 {
				h.first[k], r.probes[i] = x.probe(operands, int(i), h.first[k])
			}
		}
	}
}

func (h *Hash) narrowed() bool { return h.narrowing != nil && h.narrowing.active }

// following returns the candidate of left row i that follows a build row, or -1.
func (h *Hash) following(i, row int32) int32 {
	switch {
	case !h.narrowed():
		return h.build.table.Next(h.keys, int(i), row)
	case h.narrowing.or != nil:
		return h.narrowing.or.next(i, row)
	}
	return h.build.ranges.next(row, h.narrowing.probes[i])
}

// pairCandidates is pairChains for any candidates. In an outer join, a left row without further ones counts against the budget
// too, so that no pair is tested for a row that is not wanted.
func (h *Hash) pairCandidates(budget int) {
	indexed := h.narrowed() && h.narrowing.or == nil
	for h.at < len(h.sel) && len(h.pairR) < budget {
		i, row := h.sel[h.at], h.first[h.at]
		if h.chain != -2 {
			row = h.following(i, h.chain)
		}
		if row < 0 {
			if h.next(); h.outer() {
				budget--
			}
			continue
		}
		if indexed {
			h.pairR = h.build.ranges.appendMatches(h.pairR, row, h.narrowing.probes[i], budget)
		} else {
			for ; row >= 0 && len(h.pairR) < budget; row = h.following(i, row) {
				h.pairR = append(h.pairR, row)
			}
		}
		from := len(h.pairL)
		h.pairL = slices.Grow(h.pairL, len(h.pairR)-from)[:len(h.pairR)]
		for k := range h.pairL[from:] {
			h.pairL[from+k] = i
		}
		if len(h.pairR) < budget {
			h.next()
		} else {
			h.chain = h.pairR[budget-1]
		}
	}
}
