package build

import (
	"datapunk/executor/flow"
	"datapunk/executor/op"
	"datapunk/executor/sort"
	"datapunk/planner/plan"
	"datapunk/types/vector"
)

// merged gives the rows of partitions in order, of those alone that the values of each run leave.
type merged struct {
	env    *op.Env
	node   *plan.Append
	chosen *flow.Chosen
	in     op.Operator // of the run at hand, or nil
}

func (m *merged) Open() error {
	m.Close()
	list, err := m.chosen.Inputs()
	if err != nil {
		return err
	}
	if len(list) == 1 {
		m.in = list[0]
		return m.in.Open()
	}
	all, err := sort.NewInputs(m.env, m.node, list)
	if err != nil {
		return err
	}
	m.in = all
	return all.Open()
}

func (m *merged) Next(budget int) (*vector.Batch, error) { return m.in.Next(budget) }

func (m *merged) Close() {
	if m.in != nil {
		m.in.Close()
		m.in = nil
	}
}
