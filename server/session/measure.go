package session

import (
	"sync"
	"time"

	"datapunk/executor/op"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// measures are what EXPLAIN ANALYZE has found out about all operators of an execution.
type measures struct {
	now    func() datetime.Timestamp
	timing bool
	mu     sync.Mutex
	list   []*measured
	unseen bool // nothing is counted at the moment, but by twins, which other goroutines run
}

// wrap stands around every operator that is built.
func (m *measures) wrap(n plan.Node, in op.Operator) op.Operator { return m.add(n, in, false) }

func (m *measures) add(n plan.Node, in op.Operator, twin bool) *measured {
	o := &measured{all: m, node: n, in: in, twin: twin}
	m.mu.Lock() // partitions are built when they are first read, by whichever goroutine does
	defer m.mu.Unlock()
	m.list = append(m.list, o)
	return o
}

// actual adds up by node, once the operators are closed; nil if nothing was measured. Twins are at work
// at the same time: that which took longest counts.
func (m *measures) actual() map[plan.Node]*explain.Actual {
	if len(m.list) == 0 {
		return nil
	}
	all, twins := map[plan.Node]*explain.Actual{}, map[plan.Node]time.Duration{}
	for _, o := range m.list {
		a := all[o.node]
		if a == nil {
			a = &explain.Actual{}
			all[o.node] = a
		}
		a.Loops, a.Rows = a.Loops+o.Loops, a.Rows+o.Rows
		if !o.twin || a.Startup == 0 {
			a.Startup += o.Startup
		}
		a.Usage = a.Usage.With(o.Usage)
		if !o.twin {
			a.Total += o.Total
			continue
		}
		a.Workers++
		if more := o.Total - twins[o.node]; more > 0 {
			a.Total, twins[o.node] = a.Total+more, o.Total
		}
	}
	return all
}

// measured counts and times an operator.
type measured struct {
	explain.Actual
	all    *measures
	node   plan.Node
	in     op.Operator
	any    bool          // Next has answered in this run
	before time.Duration // Total when the run began
	twin   bool
}

func (m *measured) clock() datetime.Timestamp {
	if m.all.timing {
		return m.all.now()
	}
	return 0
}

func (m *measured) spent(since datetime.Timestamp) time.Duration {
	return time.Duration(m.clock()-since) * time.Microsecond
}

// Open begins a run.
func (m *measured) Open() error {
	if m.all.unseen {
		return m.in.Open()
	}
	m.Loops++
	m.any, m.before = false, m.Total
	t := m.clock()
	err := m.in.Open()
	m.Total += m.spent(t)
	m.used()
	return err
}

// Next counts rows.
func (m *measured) Next(budget int) (*vector.Batch, error) {
	if !m.twin && m.all.unseen {
		return m.in.Next(budget)
	}
	t := m.clock()
	b, err := m.in.Next(budget)
	m.Total += m.spent(t)
	if !m.any {
		m.any, m.Startup = true, m.Startup+m.Total-m.before
	}
	if b != nil {
		m.Rows += int64(b.Rows())
	}
	m.used()
	return b, err
}

// Unseen is op.Measured's.
func (m *measured) Unseen(run func() error) error {
	m.all.unseen = true
	defer func() { m.all.unseen = false }()
	return run()
}

// used notes what the run needed so far, of several runs that which needed most.
func (m *measured) used() {
	if r, ok := m.in.(op.Reporter); ok {
		if u := r.Usage(); u.Memory+u.Disk >= m.Usage.Memory+m.Usage.Disk {
			m.Usage = u
		}
	}
}

// Close ends a run.
func (m *measured) Close() { m.in.Close() }

// Divide is op.Divisible's.
func (m *measured) Divide(ask op.Ask) (*op.Parts, error) {
	if in, ok := m.in.(op.Divisible); ok {
		return in.Divide(ask)
	}
	return nil, nil
}

// Twin is op.Divisible's.
func (m *measured) Twin(env *op.Env) (op.Twin, error) {
	in, err := m.in.(op.Divisible).Twin(env)
	if in == nil || err != nil {
		return nil, err
	}
	return &measuredTwin{m.all.add(m.node, in, true), in}, nil
}

type measuredTwin struct {
	*measured
	op.Twin
}

// Next counts rows.
func (t *measuredTwin) Next(budget int) (*vector.Batch, error) { return t.measured.Next(budget) }

// Open is never called.
func (t *measuredTwin) Open() error { return nil }

// Close ends the work.
func (t *measuredTwin) Close() { t.Twin.Close() }
