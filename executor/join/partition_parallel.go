package join

import (
	"sync"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// partitioning holds the parameters for writing one input of a hash join to spilled hash partitions.
type partitioning struct {
	node      plan.Node
	keys      []expr.Expr
	parallel  bool // workers may read the side and compute its keys
	bits      uint
	keepNulls bool
	// observe, if not nil, is called with the keys of all rows, by one goroutine at a time.
	observe   func(keys []*vector.Vector, n int, sel []int32)
	observing sync.Mutex
}

// partitionCost is the approximate cost to hash a row and write it, in planner cost units.
const partitionCost = 0.1

// partitionSide opens one input of the join and writes all its rows to spilled hash partitions, in parallel if that
// pays off. Either way, each partition keeps its rows in input order.
func (h *Hash) partitionSide(s *side, p *partitioning) (*spill.Partitions, error) {
	to, err := h.env.Space.NewPartitions(spill.Join, s.types, h.memory, 0, p.bits)
	if err != nil {
		return nil, err
	}
	if err := s.in.Open(); err != nil {
		return nil, err
	}
	defer s.in.Close()
	var parts *op.Morsels
	in, ok := s.in.(op.Splittable)
	if est := p.node.Estimate(); ok && p.parallel && h.env.RunsToCompletion {
		if parts, err = in.Split(op.SplitRequest{Cost: est.SharedWork() + partitionCost*est.Rows}); err != nil {
			return nil, err
		}
	}
	if parts == nil {
		w := partitioner{partitioning: p, env: h.env, side: s, hasher: h.build.table, to: to}
		return to, new(op.Chunks).Drain(s.in, s.exprs, w.add)
	}
	return to, parts.Run(h.env, func(env *op.Env) (op.Worker, error) {
		from, err := in.Clone(env)
		if err != nil {
			return nil, err
		}
		w := &partitioner{partitioning: p, env: env, hasher: h.build.table.Reader(), from: from, memory: env.Space.Hashing()}
		if w.side, err = newSide(env, p.node, from, p.keys); err != nil {
			return nil, err
		}
		w.to, err = to.Fork(w.memory)
		return w, err
	})
}

// partitioner hashes the rows of one join input and writes them to spill partitions, serially or as a parallel worker.
type partitioner struct {
	*partitioning
	env    *op.Env
	side   *side
	hasher *hash.Table
	to     *spill.Partitions
	sel    []int32
	// These fields are set only for a parallel worker.
	from   op.Clone
	memory *spill.Memory
}

// Do implements op.Worker.
func (w *partitioner) Do(number int, morsel kv.Span) error {
	if err := w.memory.Hold(w.memory.Block() << w.bits); err != nil {
		return err
	}
	w.from.StartMorsel(morsel)
	if err := new(op.Chunks).Drain(w.from, w.side.exprs, w.add); err != nil {
		return err
	}
	return w.to.EndMorsel(number)
}

// Close implements op.Worker.
func (w *partitioner) Close() {
	w.from.Close()
	w.memory.Close()
}

func (w *partitioner) add(b *vector.Batch) error {
	sel := b.Selection(nil)
	keys, err := w.side.keys(b, sel)
	if err != nil {
		return err
	}
	if !w.keepNulls {
		sel = withoutNulls(keys, sel, &w.sel)
	}
	if w.observe != nil {
		w.report(keys, b.N, sel)
	}
	if err := w.to.Add(w.side.row(b.Cols, keys), w.hasher.Hash(keys, b.N, sel), sel); err != nil {
		return err
	}
	return w.env.Interrupt()
}

func (p *partitioning) report(keys []*vector.Vector, n int, sel []int32) {
	p.observing.Lock()
	defer p.observing.Unlock()
	p.observe(keys, n, sel)
}

// worthRereading reports whether a join that has just run out of memory should restart its build side, so that workers
// can partition it in parallel; they cannot take over halfway. That pays for a plain scan of which only a small
// fraction has been read.
func (h *Hash) worthRereading() bool {
	const maxShare = 0.25
	scan, ok := h.node.Right.(*plan.Scan)
	return ok && scan.Parallel && h.env.RunsToCompletion && h.env.Space.Helpers > 1 && len(h.right.types) == h.right.width &&
		float64(h.build.rows.N) < maxShare*scan.Est.Rows
}
