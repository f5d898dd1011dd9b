package optest

import (
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/types/vector"
)

// Morsels is an Input that workers can read, Size rows at a time. The last morsel ends with its Fail.
type Morsels struct {
	*Input
	Env  *op.Env
	Size int
}

// Divide implements op.Divisible.
func (m *Morsels) Divide(op.Ask) (*op.Parts, error) {
	if m.at > 0 || m.Rows.N == 0 {
		return nil, nil
	}
	_, workers, release := m.Env.Session.Spread(kv.Span{}, 0)
	parts := &op.Parts{Workers: workers, Release: release}
	for ; m.at < m.Rows.N; m.at = min(m.at+m.Size, m.Rows.N) {
		parts.Spans = append(parts.Spans, op.Stretch(m.at, min(m.at+m.Size, m.Rows.N)))
	}
	return parts, nil
}

// Twin implements op.Divisible.
func (m *Morsels) Twin(*op.Env) (op.Twin, error) {
	return &morselClone{Input: Input{Batch: m.Batch}, Handing: op.NewHanding(m.Out), of: m.Input}, nil
}

type morselClone struct {
	Input
	op.Handing
	of *Input
}

func (c *morselClone) Take(morsel kv.Span) {
	c.Rows, c.at, c.Fail = c.of.Rows.Like(), 0, nil
	from, to := op.Ends(morsel)
	if c.Rows.AppendRows(c.of.Rows.Cols, vector.Sequence(nil, to)[from:]); to == c.of.Rows.N {
		c.Fail = c.of.Fail
	}
}

func (c *morselClone) Next(budget int) (*vector.Batch, error) {
	b, err := c.Input.Next(budget)
	return c.Hand(b), err
}
