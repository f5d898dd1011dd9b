package explaincmd

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"datapunk/executor/op"
	"datapunk/internal/meter"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Instrumentation collects the row counts and times of all operators of one execution.
type Instrumentation struct {
	Now    func() datetime.Timestamp
	Timing bool
	Meter  *meter.Meter // nil unless storage work is measured
	mu     sync.Mutex
	list   []*instrumented
	work   map[plan.Node]*nodeWork
	paused map[plan.Node]bool // of these nodes, only per-worker clones are counted meanwhile
}

// Wrap instruments an operator.
func (m *Instrumentation) Wrap(n plan.Node, in op.Operator) op.Operator { return m.add(n, in, false) }

func (m *Instrumentation) add(n plan.Node, in op.Operator, clone bool) *instrumented {
	o := &instrumented{all: m, node: n, in: in, clone: clone}
	m.mu.Lock() // partitions are built when they are first read, by whichever goroutine does
	defer m.mu.Unlock()
	m.list = append(m.list, o)
	o.work = m.workOf(n)
	return o
}

// Actual sums the results by plan node after the operators are closed; nil if there are none. Of parallel clones, the slowest gives
// the time.
func (m *Instrumentation) Actual() map[plan.Node]*explain.Actual {
	if len(m.list) == 0 {
		return nil
	}
	all, clones := map[plan.Node]*explain.Actual{}, map[plan.Node]time.Duration{}
	for _, o := range m.list {
		a := all[o.node]
		if a == nil {
			a = &explain.Actual{Work: o.work.total()}
			all[o.node] = a
		}
		a.Loops, a.Rows = a.Loops+o.Loops, a.Rows+o.Rows
		byFilter, byRecheck := o.Removed()
		a.Filtered, a.Rechecked = a.Filtered+byFilter, a.Rechecked+byRecheck
		if !o.clone || a.Startup == 0 {
			a.Startup += o.Startup
		}
		a.Usage = a.Usage.With(o.Usage)
		if !o.clone {
			a.Total += o.Total
			continue
		}
		a.Workers++
		if more := o.Total - clones[o.node]; more > 0 {
			a.Total, clones[o.node] = a.Total+more, o.Total
		}
	}
	return all
}

// Period is the time from the start of an operator's first call to the end of its last.
type Period struct{ Start, End datetime.Timestamp }

// Periods returns the periods of the timed operators that have run, keyed by the results of Actual.
func (m *Instrumentation) Periods(actual map[plan.Node]*explain.Actual) map[*explain.Actual]Period {
	periods := map[*explain.Actual]Period{}
	for _, o := range m.list {
		if a := actual[o.node]; o.period.Start != 0 {
			p := cmp.Or(periods[a], o.period)
			periods[a] = Period{min(p.Start, o.period.Start), max(p.End, o.period.End)}
		}
	}
	return periods
}

// instrumented counts and times an operator.
type instrumented struct {
	explain.Actual
	all    *Instrumentation
	node   plan.Node
	in     op.Operator
	any    bool          // Next has answered in this run
	before time.Duration // Total when the run began
	clone  bool
	period Period
	work   *nodeWork
}

func (m *instrumented) clock() datetime.Timestamp {
	if m.all.Timing {
		return m.all.Now()
	}
	return 0
}

func (m *instrumented) elapsed(since datetime.Timestamp) time.Duration {
	m.period = Period{cmp.Or(m.period.Start, since), m.clock()}
	return time.Duration(m.period.End-since) * time.Microsecond
}

// Open begins a run.
func (m *instrumented) Open() error {
	defer m.work.enter().leave()
	if m.all.paused[m.node] {
		return m.in.Open()
	}
	m.Loops++
	m.any, m.before = false, m.Total
	t := m.clock()
	err := m.in.Open()
	m.Total += m.elapsed(t)
	m.recordUsage()
	return err
}

// Next counts rows.
func (m *instrumented) Next(budget int) (*vector.Batch, error) {
	defer m.work.enter().leave()
	if !m.clone && m.all.paused[m.node] {
		return m.in.Next(budget)
	}
	t := m.clock()
	b, err := m.in.Next(budget)
	m.Total += m.elapsed(t)
	if !m.any {
		m.any, m.Startup = true, m.Startup+m.Total-m.before
	}
	if b != nil {
		m.Rows += int64(b.Rows())
	}
	m.recordUsage()
	return b, err
}

// Unseen implements op.Measured. CTEs and subplans that run meanwhile still count, since their results are kept.
func (m *instrumented) Unseen(run func() error) error {
	before := m.all.paused
	defer func() { m.all.paused = before }()
	paused := map[plan.Node]bool{}
	maps.Copy(paused, before)
	plan.Walk(m.node, func(n plan.Node) { paused[n] = true })
	m.all.paused = paused
	if in, ok := m.in.(*instrumented); ok { // EXPLAIN ANALYZE that is itself traced
		return in.Unseen(run)
	}
	return run()
}

// recordUsage keeps the peak memory and disk usage over all loops.
func (m *instrumented) recordUsage() {
	if r, ok := m.in.(op.Reporter); ok {
		if u := r.Usage(); u.Memory+u.Disk >= m.Usage.Memory+m.Usage.Disk {
			m.Usage = u
		}
	}
}

// Removed implements op.Filtering.
func (m *instrumented) Removed() (byFilter, byRecheck int64) {
	if in, ok := m.in.(op.Filtering); ok {
		return in.Removed()
	}
	return 0, 0
}

// Close ends a run.
func (m *instrumented) Close() { m.in.Close() }

// Split implements op.Splittable.
func (m *instrumented) Split(ask op.SplitRequest) (*op.Morsels, error) {
	defer m.work.enter().leave()
	if in, ok := m.in.(op.Splittable); ok {
		return in.Split(ask)
	}
	return nil, nil
}

// Clone implements op.Splittable.
func (m *instrumented) Clone(env *op.Env) (op.Clone, error) {
	in, err := m.in.(op.Splittable).Clone(env)
	if in == nil || err != nil {
		return nil, err
	}
	return &instrumentedClone{m.all.add(m.node, in, true), in}, nil
}

type instrumentedClone struct {
	*instrumented
	op.Clone
}

// Next counts rows.
func (t *instrumentedClone) Next(budget int) (*vector.Batch, error) {
	return t.instrumented.Next(budget)
}

// Open is never called.
func (t *instrumentedClone) Open() error { return nil }

// Close ends the work.
func (t *instrumentedClone) Close() { t.Clone.Close() }
