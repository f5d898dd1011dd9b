package setop

import (
	"datapunk/executor/flow"
	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/planner/plan"
)

// rowBytes is about what a row takes in a table, besides its columns.
const rowBytes = 48

// expected is about the bytes of a table of all rows that a node gives.
func expected(n plan.Node) float64 {
	return n.Estimate().Rows * float64(rowBytes+plan.Width(n.Output()))
}

// setOpRound is a flow.Round of a SetOp.
type setOpRound struct{ *SetOp }

func (s *SetOp) helper(env *op.Env) (flow.Round, error) {
	other := NewSetOp(env, s.node, nil, nil)
	other.begin()
	other.later = true
	return setOpRound{other}, nil
}

func (r setOpRound) Overflow() *hash.Overflow { return r.over }
func (r setOpRound) Close()                   { r.forget() }

func (r setOpRound) Resume(p hash.Portion) error {
	r.over.Resume(p)
	return nil
}

// distinctRound is one of a Distinct.
type distinctRound struct{ *Distinct }

func (d *Distinct) helper(env *op.Env) (flow.Round, error) {
	other := NewDistinct(env, d.node, nil)
	other.begin()
	other.ended = true
	return distinctRound{other}, nil
}

func (r distinctRound) Overflow() *hash.Overflow { return r.over }
func (r distinctRound) Close()                   { r.forget() }

func (r distinctRound) Resume(p hash.Portion) error {
	r.over.Resume(p)
	return nil
}
