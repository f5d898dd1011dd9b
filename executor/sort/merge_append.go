package sort

import (
	"datapunk/executor/op"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/types/vector"
)

// MergeAppend merges sorted inputs with a binary heap. Among equal rows, those of the earlier input come first.
type MergeAppend struct {
	env  *op.Env
	keys []Key
	ins  []*mergeInput
	heap []int
	out  *vector.Batch
	rows []int32 // rows picked from the heap's top input, not yet copied to out
}

// mergeInput is an input of a MergeAppend, positioned at its next row.
type mergeInput struct {
	in    op.Operator
	batch *vector.Batch
	evals []*eval.Eval     // of the keys
	keys  []*vector.Vector // of the batch
	sel   []int32
	at    int
	read  int // rows to request next; grows with each request
}

// NewMergeAppend returns a MergeAppend of ins, each of which must be sorted by node.Order.
func NewMergeAppend(env *op.Env, node *plan.Append, ins []op.Operator) (*MergeAppend, error) {
	m := &MergeAppend{env: env, out: &vector.Batch{}}
	layout := plan.Layout(node.Out)
	m.keys = sliceutil.Map(node.Order, func(k plan.SortKey) Key { return KeyOf(env, k.Expr, k.Desc, k.NullsFirst) })
	for _, in := range ins {
		w := &mergeInput{in: in, keys: make([]*vector.Vector, len(node.Order))}
		for _, k := range node.Order {
			e, err := eval.Compile(k.Expr, layout, env.Env)
			if err != nil {
				return nil, err
			}
			w.evals = append(w.evals, e)
		}
		m.ins = append(m.ins, w)
	}
	m.out.Cols = env.NewOutput(node.Out).Cols
	return m, nil
}

// Open opens all inputs.
func (m *MergeAppend) Open() error {
	m.heap, m.rows = m.heap[:0], m.rows[:0]
	for i, w := range m.ins {
		w.read = threshold.FirstMergeAppendRows
		if err := w.in.Open(); err != nil {
			return err
		}
		more, err := w.load()
		if err != nil {
			return err
		}
		if more {
			m.heap = append(m.heap, i)
		}
	}
	for i := len(m.heap)/2 - 1; i >= 0; i-- {
		m.down(i)
	}
	return nil
}

// load reads more rows of an input, and reports whether there are any.
func (w *mergeInput) load() (bool, error) {
	b, err := w.in.Next(w.read)
	if b == nil || err != nil {
		return false, err
	}
	w.batch, w.sel, w.at, w.read = b, b.Selection(nil), 0, min(4*w.read, vector.Size)
	for k, e := range w.evals {
		if w.keys[k], err = e.Run(b, w.sel); err != nil {
			return false, err
		}
	}
	return true, nil
}

// before reports whether the next row of input i comes before that of j.
func (m *MergeAppend) before(i, j int) bool {
	a, b := m.ins[i], m.ins[j]
	for k := range m.keys {
		if c := m.keys[k].Between(a.keys[k], int(a.sel[a.at]), b.keys[k], int(b.sel[b.at])); c != 0 {
			return c < 0
		}
	}
	return i < j
}

func (m *MergeAppend) down(i int) {
	for {
		k := 2*i + 1
		if k >= len(m.heap) {
			return
		}
		if k+1 < len(m.heap) && m.before(m.heap[k+1], m.heap[k]) {
			k++
		}
		if !m.before(m.heap[k], m.heap[i]) {
			return
		}
		m.heap[i], m.heap[k] = m.heap[k], m.heap[i]
		i = k
	}
}

// Next returns rows in order, fewer if they are wide.
func (m *MergeAppend) Next(budget int) (*vector.Batch, error) {
	if len(m.heap) == 0 {
		return nil, nil
	}
	if err := m.env.Interrupt(); err != nil {
		return nil, err
	}
	for _, c := range m.out.Cols {
		c.Init(c.Type, 1)
	}
	m.out.N, m.out.Sel = 0, nil
	for m.out.N+len(m.rows) < budget && len(m.heap) > 0 && !m.env.Batches.Full(m.out.HeapBytes()) {
		top := m.heap[0]
		w := m.ins[top]
		m.rows = append(m.rows, w.sel[w.at])
		if w.at++; w.at < len(w.sel) {
			if m.down(0); m.heap[0] != top {
				m.copy(w)
			}
			continue
		}
		m.copy(w)
		more, err := w.load()
		if err != nil {
			return nil, err
		}
		if !more {
			last := len(m.heap) - 1
			m.heap[0] = m.heap[last]
			m.heap = m.heap[:last]
		}
		m.down(0)
	}
	if len(m.heap) > 0 {
		m.copy(m.ins[m.heap[0]])
	}
	return m.out, nil
}

// copy appends the rows listed in m.rows from the current batch of input w to the output.
func (m *MergeAppend) copy(w *mergeInput) {
	if len(m.rows) > 0 {
		m.out.AppendRows(w.batch.Cols[:len(m.out.Cols)], m.rows)
		m.rows = m.rows[:0]
	}
}

// Close closes the inputs.
func (m *MergeAppend) Close() {
	for _, w := range m.ins {
		w.in.Close()
	}
}
