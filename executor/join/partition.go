package join

import (
	"datapunk/executor/spill"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// partitionPair is a pair of spilled hash partitions that wait to be joined.
type partitionPair struct {
	left, right *spill.Run
	used        uint // bits of the hash that its rows have in common
	stuck       bool // repartitioning did not shrink it, as with one skewed key
}

func (p *partitionPair) release() {
	p.left.Release()
	p.right.Release()
}

// pass is the state of joining a spilled pair of partitions. As many right rows as fit into memory (a chunk) are loaded
// into the hash table, and the whole left partition is read to probe it; that repeats for each chunk.
type pass struct {
	pair   *partitionPair
	left   *spill.Reader
	first  int // position of the current batch in the left partition
	chunks *spill.Reader
	block  *vector.Batch // right rows of a block that did not fit into the last chunk
	at     int
	last   bool          // there are no further chunks
	met    vector.Bitmap // left rows that have matched in an earlier chunk
}

// partitionBuild spills the build side to 2^bits hash partitions: first the rows already in the hash table, and then
// all rows that next returns. used is the number of hash bits that earlier partitioning has consumed.
func (h *Hash) partitionBuild(used uint, bits uint, next func() (b *vector.Batch, cols, keys []*vector.Vector, sel []int32, err error)) (*spill.Partitions, error) {
	to, err := h.env.Space.NewPartitions(spill.Join, h.right.types, h.memory, used, bits)
	if err != nil {
		return nil, err
	}
	b := &h.build
	keys := b.table.Keys.Cols
	for at := 0; at < b.rows.N; at += vector.Size {
		sel := sequence(at, min(at+vector.Size, b.rows.N))
		if err := to.Add(h.right.row(b.rows.Cols, keys), b.table.Hashes(), sel); err != nil {
			return nil, err
		}
	}
	h.resetBuild()
	if err := h.memory.Hold(int64(1<<bits) * h.memory.Block()); err != nil {
		return nil, err
	}
	for {
		b, cols, keys, sel, err := next()
		if b == nil || err != nil {
			return to, err
		}
		if err := to.Add(h.right.row(cols, keys), h.build.table.Hash(keys, b.N, sel), sel); err != nil {
			return nil, err
		}
		if err := h.env.Interrupt(); err != nil {
			return nil, err
		}
	}
}

func sequence(from, to int) []int32 {
	out := make([]int32, 0, to-from)
	for i := from; i < to; i++ {
		out = append(out, int32(i))
	}
	return out
}

// spill switches to a Grace hash join when the build side exceeds memory: it writes both inputs to hash partitions, and
// queues the pairs to be joined. first yields the right rows that are not yet in the hash table.
func (h *Hash) spill(first func() (*vector.Batch, []*vector.Vector, []*vector.Vector, []int32, error)) error {
	h.spilled = true
	est := h.node.Right.Estimate().Rows * float64(rowBytes(h.node.Right.Output()))
	if h.node.Parallel && h.env.RunsToCompletion { // make partitions smaller: each must fit into one worker's memory
		est *= float64(1 + h.env.Space.Helpers)
	}
	bits := max(h.memory.Bits(int64(min(est, 1<<50))), h.memory.Bits(0))
	filters := h.filters(max(4*h.build.rows.N, int(min(2*h.node.Right.Estimate().Rows, 1<<30))), 0)
	observe := func(keys []*vector.Vector, n int, sel []int32) {
		for i, f := range filters {
			f.Add(keys[h.node.Filters[i].Key], n, sel)
		}
	}
	var right *spill.Partitions
	var err error
	if h.worthRereading() {
		h.right.in.Close()
		h.resetBuild()
		if err := h.memory.Hold(h.memory.Block() << bits); err != nil {
			return err
		}
		right, err = h.partitionSide(h.right, &partitioning{node: h.node.Right, keys: h.node.RightKeys, parallel: true, bits: bits,
			keepNulls: h.keepsNullKeys(), observe: observe})
	} else {
		right, err = h.partitionBuild(0, bits, func() (b *vector.Batch, cols, keys []*vector.Vector, sel []int32, err error) {
			if b, cols, keys, sel, err = first(); b != nil && err == nil {
				observe(keys, b.N, sel)
			}
			return b, cols, keys, sel, err
		})
		h.right.in.Close()
	}
	if err != nil {
		return err
	}
	h.publishFilters(filters)
	left, err := h.partitionSide(h.left, &partitioning{node: h.node.Left, keys: h.node.LeftKeys, parallel: h.node.Parallel || h.node.ParallelProbe, bits: bits,
		keepNulls: h.outer() || h.node.NullsEqual})
	if err != nil {
		return err
	}
	return h.queue(left, right, -1)
}

// rowBytes estimates the memory of one build row, including its hash table entry.
func rowBytes(cols []plan.Column) int { return 32 + plan.Width(cols) }

// outer reports whether the join returns left rows that have no match.
func (h *Hash) outer() bool {
	switch h.node.Kind {
	case logical.Left, logical.Full, logical.Anti:
		return true
	}
	return false
}

// queue finishes writing both sides' partitions, and adds each pair that can produce rows to h.pending. When
// repartitioning, all is the number of right rows before the split, to detect a split that made no progress; otherwise
// it is -1.
func (h *Hash) queue(left, right *spill.Partitions, all int64) error {
	ls, err := left.Finish()
	if err != nil {
		return err
	}
	rs, err := right.Finish()
	if err != nil {
		return err
	}
	h.disk += left.Size() + right.Size()
	for k := len(ls) - 1; k >= 0; k-- {
		p := &partitionPair{left: ls[k], right: rs[k], used: right.Used(), stuck: rs[k].Rows == all}
		if (p.left.Rows == 0 && !h.emitsUnmatchedRight()) || (p.right.Rows == 0 && !h.outer()) {
			p.release()
			continue
		}
		h.pending = append(h.pending, p)
	}
	h.batches += len(ls) - 1
	return nil
}

// start prepares the next step of a spilled join: it loads the next right rows into the hash table, from the current
// pair of partitions or else the next, and opens the left partition to probe it. It returns false when all pairs are
// done.
func (h *Hash) start() (bool, error) {
	h.batch, h.ended = nil, false
	if p := h.pass; p != nil && !p.last {
		h.resetBuild()
		if err := h.chunk(p); err != nil {
			return false, err
		}
		p.left, p.first = p.pair.left.NewReader(), 0
		return true, nil
	}
	if h.pass != nil {
		h.pass.pair.release()
		h.pass = nil
	}
	for len(h.pending) > 0 {
		last := len(h.pending) - 1
		p := h.pending[last]
		h.pending = h.pending[:last]
		h.resetBuild()
		s := &pass{pair: p, chunks: p.right.NewReader()}
		h.pass = s
		if err := h.chunk(s); err != nil {
			return false, err
		}
		if !s.last && !p.stuck && spill.CanDivide(p.used) {
			if err := h.repartition(s); err != nil {
				return false, err
			}
			h.pass = nil
			p.release()
			continue
		}
		if !s.last {
			s.met = vector.Bitmap{}
		}
		s.left = p.left.NewReader()
		return true, nil
	}
	return false, nil
}

// chunk builds the hash table from the next rows of a spilled right partition, as many as fit into memory but at least
// one.
func (h *Hash) chunk(s *pass) error {
	for {
		if s.block == nil || s.at >= s.block.N {
			b, err := s.chunks.Next()
			if err != nil {
				return err
			}
			if b == nil {
				s.last = true
				h.built()
				return h.indexCandidates()
			}
			s.block, s.at = b, 0
		}
		sel := sequence(s.at, s.at+h.memory.Chunk(s.block.N-s.at))
		if h.build.rows.N > 0 && !h.fits(len(sel)) {
			h.built()
			return h.indexCandidates()
		}
		if err := h.add(s.block.Cols, h.right.kept(s.block), sel); err != nil {
			return err
		}
		s.at += len(sel)
	}
}

// repartition splits a pair whose right side is too large by further bits of the hash.
func (h *Hash) repartition(s *pass) error {
	p := s.pair
	bits := h.memory.Bits(p.right.Bytes)
	right, err := h.partitionBuild(p.used, bits, func() (*vector.Batch, []*vector.Vector, []*vector.Vector, []int32, error) {
		b := s.block
		if s.at >= b.N {
			var err error
			if b, err = s.chunks.Next(); b == nil || err != nil {
				return nil, nil, nil, nil, err
			}
			s.block, s.at = b, 0
		}
		sel := sequence(s.at, b.N)
		s.at = b.N
		keys := h.right.kept(b)
		return b, b.Cols[:h.right.width], keys, sel, nil
	})
	if err != nil {
		return err
	}
	left, err := h.env.Space.NewPartitions(spill.Join, h.left.types, h.memory, p.used, bits)
	if err != nil {
		return err
	}
	for r := p.left.NewReader(); ; {
		b, err := r.Next()
		if err != nil {
			return err
		}
		if b == nil {
			return h.queue(left, right, p.right.Rows)
		}
		sel := vector.Sequence(nil, b.N)
		if err := left.Add(b.Cols, h.build.table.Hash(h.left.kept(b), b.N, sel), sel); err != nil {
			return err
		}
		if err := h.env.Interrupt(); err != nil {
			return err
		}
	}
}
