package flow

import (
	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types/vector"
)

// Round is a helper of an operator that has rows on disk. It is an operator of the same kind without an input, and is never opened.
type Round interface {
	op.Operator
	// Resume begins a portion, whose result Next then gives.
	Resume(hash.Portion) error
	// Overflow is where the helper puts what it has no memory for in its turn.
	Overflow() *hash.Overflow
}

// Rounds has several goroutines finish what a hashing operator left on disk, each one portion after another. No key is in two
// portions, so nothing has to be put together. The rows come in the order of the portions.
type Rounds struct {
	gather   Gather
	over     *hash.Overflow
	columns  []plan.Column
	another  func(*op.Env) (Round, error)
	parts    op.Parts
	portions []hash.Portion
	helpers  []Round
}

// roundCost is about what it costs to read a row from disk and to find its place in a table, as the planner counts.
const roundCost = 0.5

// HireRounds asks for goroutines for so many rows on disk. It is nil if there are none; else Close gives them back.
func HireRounds(env *op.Env, rows int64) *Rounds {
	if !env.Whole || env.Session == nil || rows == 0 {
		return nil
	}
	_, workers, release := env.Session.Spread(kv.Span{}, roundCost*float64(rows))
	if workers == 0 {
		return nil
	}
	return &Rounds{gather: Gather{env: env}, parts: op.Parts{Workers: workers, Release: release}}
}

// Start sets them to work on what an operator with these columns has put into over.
func (r *Rounds) Start(over *hash.Overflow, columns []plan.Column, another func(*op.Env) (Round, error)) (err error) {
	r.over, r.columns, r.another = over, columns, another
	if r.portions, err = over.Leave(); err != nil {
		return err
	}
	for i := range r.portions {
		r.parts.Spans = append(r.parts.Spans, op.Stretch(i, i+1))
	}
	return r.gather.start(&r.parts, r.twin)
}

// Next gives the next rows.
func (r *Rounds) Next(budget int) (*vector.Batch, error) {
	if r.gather.team == nil {
		return nil, nil
	}
	b, err := r.gather.team.next(budget)
	if b == nil && err == nil {
		r.Close()
	}
	return b, err
}

// Close ends the goroutines, and forgets the rows that are left. It may be called again, and on nil.
func (r *Rounds) Close() {
	if r == nil || r.parts.Release == nil {
		return
	}
	if r.gather.team == nil {
		r.parts.Release()
	}
	r.gather.dismiss()
	for _, h := range r.helpers {
		r.over.Count(h.Overflow())
	}
	for _, p := range r.portions {
		p.Release()
	}
	r.parts, r.helpers, r.portions = op.Parts{}, nil, nil
}

func (r *Rounds) twin(env *op.Env) (op.Twin, error) {
	h, err := r.another(env)
	if err != nil {
		return nil, err
	}
	r.helpers = append(r.helpers, h)
	return &roundTwin{Round: h, of: r}, nil
}

// roundTwin copies a helper's rows, which wait for their turn.
type roundTwin struct {
	Round
	of  *Rounds
	err error // of the beginning of a portion
	out *vector.Batch
}

func (t *roundTwin) Take(part kv.Span) {
	number, _ := op.Ends(part)
	t.err = t.Resume(t.of.portions[number])
}

func (t *roundTwin) Into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = op.NewBatch(t.of.columns, 1)
	}
	t.out = b
	return b
}

func (t *roundTwin) Next(budget int) (*vector.Batch, error) {
	if t.err != nil {
		return nil, t.err
	}
	b, err := t.Round.Next(budget)
	if b == nil || err != nil {
		return nil, err
	}
	for _, v := range t.out.Cols {
		v.Init(v.Type, b.Rows())
	}
	t.out.N, t.out.Sel = 0, nil
	t.out.AppendRows(b.Cols, b.Selection(nil))
	return t.out, nil
}
