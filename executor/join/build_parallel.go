package join

import (
	"slices"
	"sync/atomic"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types/vector"
)

// In a parallel build each worker collects the rows and keys of its morsels in a list of its own. The lists are then
// concatenated in morsel order, one column per goroutine, into a table of exactly the right size. If the rows turn out
// not to fit into memory, they are replayed in the same order to the serial build, which partitions them.

// collection holds the rows of a hash join's build side as parallel workers have read them, in one buffer per worker.
type collection struct {
	workers []*collector
	morsels []morsel
}

// morsel locates the rows that one morsel of the build side produced, as a range in its worker's buffer.
type morsel struct {
	worker   *collector
	from, to int
}

type collector struct {
	all             *collection
	side            *side
	in              op.Clone
	next            source
	rows            *spill.Rows // the input columns, then any computed keys
	done            int         // number of morsels finished
	expectedMorsels int         // about how many morsels it will do
	env             *op.Env
}

// collect reads the build side with parallel workers. It returns nil, having read nothing, if that is impossible or not
// worth it, or if the rows are not expected to fit into memory.
func (h *Hash) collect() (*collection, error) {
	in, ok := h.right.in.(op.Splittable)
	if !ok || !h.node.ParallelBuild || !h.env.RunsToCompletion {
		return nil, nil
	}
	est := h.node.Right.Estimate()
	if rows := int(min(est.Rows, 1<<40)); h.memory.Full(rows, h.build.table.Grown(rows)+int64(float64(rows)*float64(plan.Width(h.node.Right.Output())))) {
		return nil, nil
	}
	parts, err := in.Split(op.SplitRequest{Cost: est.SharedWork()})
	if parts == nil || err != nil {
		return nil, err
	}
	c := &collection{morsels: make([]morsel, len(parts.Spans))}
	err = parts.Run(h.env, func(env *op.Env) (op.Worker, error) {
		side, err := newSide(env, h.node.Right, nil, h.node.RightKeys)
		if err != nil {
			return nil, err
		}
		clone, err := in.Clone(env)
		if err != nil {
			return nil, err
		}
		w := &collector{all: c, side: side, in: clone, next: side.read(clone, h.keepsNullKeys()), env: env,
			rows: env.Space.NewRows(spill.Join, side.types), expectedMorsels: len(parts.Spans)/parts.Workers + 1}
		c.workers = append(c.workers, w)
		return w, nil
	})
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// Do implements op.Worker.
func (w *collector) Do(number int, part kv.Span) error {
	from := w.rows.Len()
	for w.in.StartMorsel(part); ; {
		b, cols, keys, sel, err := w.next()
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		if err := w.rows.Add(w.side.row(cols, keys), sel); err != nil {
			return err
		}
		if err := w.env.Interrupt(); err != nil {
			return err
		}
	}
	w.all.morsels[number] = morsel{w, from, w.rows.Len()}
	if w.done++; w.done == 1+w.expectedMorsels/8 { // extrapolate the final size, to avoid repeated doubling
		return w.rows.Reserve(w.rows.Len() / w.done * w.expectedMorsels * 9 / 8)
	}
	return nil
}

// Close implements op.Worker. It closes the worker's input, but keeps the rows that it has collected.
func (w *collector) Close() { w.in.Close() }

func (c *collection) close() {
	for _, w := range c.workers {
		w.rows.Close()
	}
}

// concatenate combines the rows that parallel workers have collected into the join's build side, in input order. It
// returns false if they do not fit into memory.
func (h *Hash) concatenate(c *collection) (done bool, err error) {
	n, bytes := 0, int64(0)
	for _, w := range c.workers {
		if w.rows.Spilled() {
			return false, nil
		}
		n, bytes = n+w.rows.Len(), bytes+spill.Filled(w.rows.InMemory())
	}
	b := &h.build
	if !h.memory.Claim(n, b.table.Grown(n)+bytes) {
		return false, nil
	}
	columns := make([]*vector.Vector, len(h.right.types))
	var next atomic.Int64
	work := func(int) {
		pieces := make([]vector.Piece, len(c.morsels))
		for place := int(next.Add(1)) - 1; place < len(columns); place = int(next.Add(1)) - 1 {
			for i, m := range c.morsels {
				pieces[i] = vector.Piece{Of: m.worker.rows.InMemory().Cols[place], From: m.from, To: m.to}
			}
			columns[place] = vector.Concatenate(h.right.types[place], pieces)
		}
	}
	if n < threshold.MinParallelBuildRows {
		work(0)
	} else {
		op.RunParallel(min(len(c.workers), len(columns)), work)
	}
	keys := b.table.Keys
	for k, place := range h.right.places {
		if v := columns[place]; v.Type == keys.Cols[k].Type {
			keys.Cols[k] = v
		} else {
			keys.Cols[k].Grow(n)
			keys.Cols[k].Gather(0, v, vector.Sequence(nil, n))
		}
	}
	b.rows.Cols, b.rows.N, keys.N = slices.Clip(columns[:h.right.width]), n, n
	c.close()
	h.buckets = max(h.buckets, b.table.Buckets())
	return true, h.memory.Hold(b.table.Grown(0) + spill.Size(b.rows))
}

// replay returns an iterator over the rows that parallel workers have collected, in the order of a serial read.
func (c *collection) replay(s *side) source {
	scans, morsels := map[*collector]*spill.Scan{}, c.morsels
	return func() (b *vector.Batch, cols, keys []*vector.Vector, sel []int32, err error) {
		for ; len(morsels) > 0; morsels = morsels[1:] {
			m := morsels[0]
			if scans[m.worker] == nil {
				if err := m.worker.rows.Finish(); err != nil {
					return nil, nil, nil, nil, err
				}
				scans[m.worker] = m.worker.rows.Scan()
			}
			if scan := scans[m.worker]; scan.At() < m.to {
				if b, err = scan.Next(m.to - scan.At()); err != nil {
					return nil, nil, nil, nil, err
				}
				return b, b.Cols[:s.width], s.kept(b), b.Sel, nil
			}
		}
		c.close()
		return nil, nil, nil, nil, nil
	}
}
