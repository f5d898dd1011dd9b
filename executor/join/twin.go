package join

import (
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// Divide is op.Divisible's: several goroutines can probe a table in memory.
func (h *Hash) Divide(cost float64, together int) (*op.Parts, error) {
	left, ok := h.left.in.(op.Divisible)
	if !ok || h.node.Kind == logical.Full || h.spilled || h.batch != nil || h.ended {
		return nil, nil
	}
	return left.Divide(cost, together)
}

// Twin is op.Divisible's.
func (h *Hash) Twin(env *op.Env) (op.Twin, error) {
	left, err := h.left.in.(op.Divisible).Twin(env)
	if left == nil || err != nil {
		return nil, err
	}
	t, err := NewHash(env, h.node, left, nil)
	if err != nil {
		return nil, err
	}
	t.build = build{table: h.build.table.Reader(), rows: h.build.rows, matched: h.build.matched, listed: h.build.listed}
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

func (t *hashTwin) Into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = newBatch(t.node.Out)
	}
	t.out, t.handed = b, true
	return b
}

func (t *hashTwin) Close() { t.from.Close() }

// Divide is op.Divisible's: several goroutines can each look right rows up.
func (n *Nested) Divide(cost float64, together int) (*op.Parts, error) {
	left, ok := n.left.(op.Divisible)
	if !ok || n.another == nil || n.batch != nil || n.ended {
		return nil, nil
	}
	return left.Divide(cost, together)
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
		b = newBatch(append(append(t.node.Out[:0:0], t.node.Left.Output()...), t.node.Right.Output()...))
	}
	t.out = b
	return b
}
