package setop

import (
	"sync/atomic"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/types/vector"
)

// match counts the rows of the right side while all of the left one are in memory. Rows that are not among these do not matter, so
// the table stays as it is, and several goroutines may look into it.
func (s *SetOp) match() error {
	if in, ok := s.right.(op.Divisible); ok && s.node.Shared && s.env.Whole {
		parts, err := in.Divide(op.Ask{Cost: s.node.Est.Total})
		if err != nil {
			return err
		}
		if parts != nil {
			return parts.Each(s.env, func(env *op.Env) (op.Worker, error) {
				from, err := in.Twin(env)
				return &matcher{of: s, env: env, table: s.table.Reader(), from: from}, err
			})
		}
	}
	return op.Drain(s.right, (&matcher{of: s, env: s.env, table: s.table}).count)
}

// matcher is one goroutine at that work.
type matcher struct {
	of    *SetOp
	env   *op.Env
	table *hash.Table
	from  op.Twin
	found []int32
}

// Do is op.Worker's.
func (m *matcher) Do(_ int, part kv.Span) error {
	m.from.Take(part)
	return op.Drain(m.from, m.count)
}

// Close is op.Worker's.
func (m *matcher) Close() { m.from.Close() }

func (m *matcher) count(b *vector.Batch) error {
	s := m.of
	m.found, _ = m.table.Lookup(b.Cols[:len(s.keys)], b.N, b.Selection(nil), m.found)
	for _, row := range m.found {
		if row < 0 {
			continue
		}
		if n := &s.counts[row][1]; s.node.All || atomic.LoadInt64(n) == 0 {
			atomic.AddInt64(n, 1)
		}
	}
	return m.env.Interrupt()
}
