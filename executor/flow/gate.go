package flow

import (
	"datapunk/executor/op"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/types/vector"
)

// Gate reads its input only if conditions hold that are the same for all rows.
type Gate struct {
	op.Operator // the input
	conds       []*eval.Eval
	shut        bool
}

// NewGate makes a gate of a filter that looks at no row.
func NewGate(env *op.Env, node *plan.Filter, in op.Operator) (*Gate, error) {
	conds, err := op.Compile(node.Conds, nil, env)
	return &Gate{Operator: in, conds: conds}, err
}

// Open tests the conditions, and opens the input if they hold.
func (g *Gate) Open() error {
	for _, c := range g.conds {
		v, err := c.Value()
		if err != nil {
			return err
		}
		if g.shut = v.Null(0) || !vector.Of[bool](v)[0]; g.shut {
			return nil
		}
	}
	return g.Operator.Open()
}

// Next gives the input's rows.
func (g *Gate) Next(budget int) (*vector.Batch, error) {
	if g.shut {
		return nil, nil
	}
	return g.Operator.Next(budget)
}

// Divide is op.Divisible's.
func (g *Gate) Divide(ask op.Ask) (*op.Parts, error) {
	if g.shut && ask.Parts > 0 {
		return &op.Parts{}, nil
	}
	if in, ok := g.Operator.(op.Divisible); ok && !g.shut {
		return in.Divide(ask)
	}
	return nil, nil
}

// Twin is op.Divisible's: the gate is open.
func (g *Gate) Twin(env *op.Env) (op.Twin, error) { return g.Operator.(op.Divisible).Twin(env) }
