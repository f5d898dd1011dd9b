package join

import (
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/types/vector"
)

var _, _ op.Divisible = (*Hash)(nil), (*Nested)(nil)

// Divide is op.Divisible's: several goroutines can probe a table in memory, or each join some pairs of partitions. The right rows
// of a table that none of them meets are this join's own to give, afterwards.
func (h *Hash) Divide(ask op.Ask) (*op.Parts, error) {
	left, ok := h.left.in.(op.Divisible)
	switch {
	case h.marksOnly() && h.batch == nil:
		return h.divideResults(ask)
	case h.batch != nil || h.ended || h.pass != nil:
		return nil, nil
	case h.spilled:
		return h.dividePairs(ask.Cost), nil
	case !ok:
		return nil, nil
	}
	return left.Divide(ask)
}

// dividePairs makes a part of each pair of partitions.
func (h *Hash) dividePairs(cost float64) *op.Parts {
	if len(h.parts) < 2 {
		return nil
	}
	_, workers, release := h.env.Session.Spread(kv.Span{}, cost)
	if workers == 0 {
		return nil
	}
	p := &op.Parts{Workers: workers, Release: release}
	for i := len(h.parts); i > 0; i-- {
		p.Spans = append(p.Spans, op.Stretch(i-1, i))
	}
	h.divided, h.parts = h.parts, nil
	return p
}

// pairTwin joins pairs of partitions of another join.
type pairTwin struct {
	*Hash
	pairs []*part
}

func (t *pairTwin) Take(part kv.Span) {
	from, to := op.Ends(part)
	t.parts, t.batch, t.ended = append(t.parts, t.pairs[from:to]...), nil, false
}

func (t *pairTwin) Into(b *vector.Batch) *vector.Batch { return t.into(b) }
func (t *pairTwin) Close()                             { t.forget() }

// into is op.Twin's Into.
func (h *Hash) into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = op.NewBatch(h.node.Out, 1)
	}
	h.out, h.handed = b, true
	return b
}

// Twin is op.Divisible's.
func (h *Hash) Twin(env *op.Env) (op.Twin, error) {
	if h.resultMorsels {
		return h.newResultWorker(), nil
	}
	if h.spilled {
		t, err := NewHash(env, h.node, nil, nil)
		if err != nil {
			return nil, err
		}
		t.spilled, t.memory = true, env.Space.Hashing()
		return &pairTwin{t, h.divided}, nil
	}
	left, err := h.left.in.(op.Divisible).Twin(env)
	if left == nil || err != nil {
		return nil, err
	}
	t, err := NewHash(env, h.node, left, nil)
	if err != nil {
		return nil, err
	}
	t.build = h.build
	t.build.table = h.build.table.Reader()
	t.helps = true
	return &hashTwin{t, left}, nil
}

// hashTwin probes the table of another join.
type hashTwin struct {
	*Hash
	from op.Twin
}

func (t *hashTwin) Take(part kv.Span) {
	t.from.Take(part)
	t.batch, t.ended = nil, false
}

func (t *hashTwin) Into(b *vector.Batch) *vector.Batch { return t.into(b) }

func (t *hashTwin) Close() { t.from.Close() }

// Divide is op.Divisible's: several goroutines can each look right rows up.
func (n *Nested) Divide(ask op.Ask) (*op.Parts, error) {
	left, ok := n.left.(op.Divisible)
	if !ok || n.another == nil || n.batch != nil || n.ended || n.env.View != nil && !n.env.View.Shared(n.env.Still) {
		return nil, nil
	}
	return left.Divide(ask)
}

// Twin is op.Divisible's.
func (n *Nested) Twin(env *op.Env) (op.Twin, error) {
	left, err := n.left.(op.Divisible).Twin(env)
	if left == nil || err != nil {
		return nil, err
	}
	right, err := n.another(env)
	if err != nil {
		return nil, err
	}
	t, err := NewNested(env, n.node, left, right, nil)
	if err != nil {
		return nil, err
	}
	t.twin = true
	return &nestedTwin{t, left}, nil
}

// nestedTwin looks the rows of its parts up.
type nestedTwin struct {
	*Nested
	from op.Twin
}

func (t *nestedTwin) Take(part kv.Span) {
	t.from.Take(part)
	t.batch, t.running, t.ended = nil, false, false
}

func (t *nestedTwin) Into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = op.NewBatch(append(append(t.node.Out[:0:0], t.node.Left.Output()...), t.node.Right.Output()...), 1)
	}
	t.out = b
	return b
}
