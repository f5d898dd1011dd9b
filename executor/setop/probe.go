package setop

import (
	"sync/atomic"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// match looks up each row of the right input in the hash table of left rows, and counts the matches. A row that is not
// found spills if left rows have spilled, since it may match one of those, and is otherwise dropped. The table's keys
// do not change, so workers may probe it in parallel.
func (s *SetOp) match() error {
	if in, ok := s.right.(op.Splittable); ok && s.node.ParallelProbe && s.env.RunsToCompletion {
		parts, err := in.Split(op.SplitRequest{Cost: s.node.Est.SharedWork()})
		if err != nil {
			return err
		}
		if parts != nil {
			return s.matchParallel(in, parts)
		}
	}
	return op.Drain(s.right, (&matcher{of: s, env: s.env, table: s.table, over: s.over}).count)
}

func (s *SetOp) matchParallel(in op.Splittable, parts *op.Morsels) error {
	var written []*hash.Overflow
	err := parts.Run(s.env, func(env *op.Env) (op.Worker, error) {
		from, err := in.Clone(env)
		m := &matcher{of: s, env: env, table: s.table.Reader(), over: s.overflow(env), from: from}
		written = append(written, m.over)
		return m, err
	})
	for _, over := range written {
		s.over.Absorb(over)
	}
	return err
}

// matcher probes the table with right rows, serially or as a worker.
type matcher struct {
	of             *SetOp
	env            *op.Env
	table          *hash.Table
	over           *hash.Overflow
	from           op.Clone
	found, missing []int32
}

// Do implements op.Worker.
func (m *matcher) Do(_ int, part kv.Span) error {
	m.from.StartMorsel(part)
	return op.Drain(m.from, m.count)
}

// Close implements op.Worker.
func (m *matcher) Close() { m.from.Close() }

func (m *matcher) count(b *vector.Batch) error {
	return m.rows(b.Cols[:len(m.of.keys)], b.N, b.Selection(nil))
}

func (m *matcher) rows(cols []*vector.Vector, n int, sel []int32) error {
	s := m.of
	var hashes []uint64
	if m.found, hashes = m.table.Lookup(cols, n, sel, m.found); s.full {
		m.missing = hash.Missing(m.found, sel, m.missing[:0])
		if err := m.over.Put(append(cols[:len(cols):len(cols)], vector.Value(types.BoolType, true)), hashes, m.missing); err != nil {
			return err
		}
	}
	for _, row := range m.found {
		if row < 0 {
			continue
		}
		if s.node.All {
			atomic.AddInt64(&s.counts[row][1], 1)
		} else if word, bit := &s.matched[row>>6], uint64(1)<<(row&63); atomic.LoadUint64(word)&bit == 0 {
			atomic.OrUint64(word, bit)
		}
	}
	return m.env.Interrupt()
}
