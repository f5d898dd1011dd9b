package join

import (
	"datapunk/executor/op"
	"datapunk/executor/sort"
	"datapunk/executor/spill"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Merge is a merge join of inputs sorted by their keys. It preserves the order of the left rows.
type Merge struct {
	op.FilterStats
	env         *op.Env
	node        *plan.Join
	left, right *cursor
	held        *cursor // a copy of the current key, if its right rows span batches
	on          []*eval.Eval
	outer, full bool // unmatched left rows are returned; unmatched right rows too
	once        bool // each left row is returned at most once
	ends        bool // emit a markEndOfRow after each left row's pairs
	group       group
	ended       bool

	// pairL and pairR list the joined pairs that are not yet copied to out, as row numbers in the left batch and in
	// source, which holds the right rows. -1 stands for the null side of an outer join.
	pairL, pairR []int32
	source       *vector.Batch
	out          *vector.Batch // pairs copied
	want         int           // number of pairs wanted
	// marks is used only if the join has non-key conditions. For each output row it holds the position of the right row
	// among those with the same key, or markUnmatched or markEndOfRow. hit reports whether the current left row has
	// passed the conditions with some right row.
	marks           []int32
	hit             bool
	test, pass, sel []int32
	result          vector.Batch
}

// These values of Merge.marks label output rows on which the non-key conditions are not tested.
const (
	markUnmatched = -1 - iota // a row without a match
	markEndOfRow              // follows a left row's last pair; returned if none has passed
)

// NewMerge returns a merge join of two inputs that are sorted by the node's keys.
func NewMerge(env *op.Env, node *plan.Join, left, right op.Operator) (*Merge, error) {
	m := &Merge{env: env, node: node, full: node.Kind == logical.Full}
	m.outer = m.full || node.Kind == logical.Left || node.Kind == logical.Anti
	m.once = node.Kind == logical.Semi || node.Kind == logical.Anti
	m.ends = len(node.On) > 0 && node.Kind != logical.Inner
	var err error
	m.left, m.right, m.held, err = newCursors(env, ordered{node.Left, left, node.LeftKeys}, ordered{node.Right, right, node.RightKeys},
		func(i int, t *types.Type) sort.Key {
			return sort.NewKey(t, env.OrderCollation(t, node.Equals[i].C), node.Desc[i], node.Desc[i])
		})
	if err != nil {
		return nil, err
	}
	both := append(append([]plan.Column(nil), node.Left.Output()...), node.Right.Output()...)
	if m.on, err = op.Compile(node.On, plan.Layout(both), env); err != nil {
		return nil, err
	}
	m.out = env.NewOutput(node.Out)
	if len(m.on) > 0 {
		m.out = env.NewOutput(both)
	}
	return m, nil
}

// Open starts or restarts the join. Each input is opened when its first row is needed.
func (m *Merge) Open() error {
	m.forget()
	m.ended, m.hit = false, false
	columns := sliceutil.Map(m.node.Right.Output(), func(c plan.Column) *types.Type { return c.T })
	m.group.kept = m.env.Space.NewRows(spill.Kept, columns)
	m.group.reader = m.group.kept.Cursor()
	return nil
}

// Next returns joined rows.
func (m *Merge) Next(budget int) (*vector.Batch, error) {
	if budget >= vector.Size && m.env.RunsToCompletion && !m.left.opened {
		m.left.all(m.node.Left)
		m.right.all(m.node.Right)
	}
	for !m.ended {
		m.want = m.env.Batches.Fit(min(budget, vector.Size), m.left.batch, m.right.batch)
		for _, c := range m.out.Cols {
			c.Init(c.Type, m.want)
		}
		m.out.N, m.marks = 0, m.marks[:0]
		for m.room() > 0 {
			copied := m.out.N
			more, err := m.step()
			if err != nil {
				return nil, err
			}
			if !more || m.out.N > copied && m.env.Batches.Full(m.out.HeapBytes()) {
				break
			}
		}
		m.flush()
		out, err := m.filterPairs()
		if out != nil || err != nil {
			return out, err
		}
		if err := m.env.Interrupt(); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// step does one step of the merge: it skips unmatched rows of one side, or pairs rows with equal keys. It returns false
// at the end of the join, and when the non-key conditions must be tested on the pairs found so far before it can go on.
func (m *Merge) step() (bool, error) {
	l, r := m.left, m.right
	if err := m.load(l); err != nil {
		return false, err
	}
	if m.group.open {
		if !m.group.leaving && !l.ended && !l.null(l.at) && l.compare(l.at, m.group.key, m.group.at) == 0 {
			return true, m.match()
		}
		return m.leave()
	}
	if !l.ended || m.full {
		if err := m.load(r); err != nil {
			return false, err
		}
	}
	switch {
	case l.ended && (r.ended || !m.full), r.ended && !m.outer:
		m.ended = true
		return false, nil
	case l.ended:
		m.rightAlone(func() bool { return true })
	case r.ended || l.null(l.at):
		m.leftAlone(func() bool { return r.ended || l.null(l.at) })
	case r.null(r.at):
		m.rightAlone(func() bool { return r.null(r.at) })
	default:
		switch c := l.compare(l.at, r, r.at); {
		case c < 0:
			m.leftAlone(func() bool { return !l.null(l.at) && l.compare(l.at, r, r.at) < 0 })
		case c > 0:
			m.rightAlone(func() bool { return !r.null(r.at) && l.compare(l.at, r, r.at) > 0 })
		case m.once && len(m.on) == 0:
			if !m.outer {
				m.emit(l.sel[l.at], -1, markUnmatched)
			}
			l.at++
		default:
			return true, m.enter()
		}
	}
	return true, nil
}

// leftAlone skips left rows as long as the callback reports that the current one has no match. An outer join emits
// them.
func (m *Merge) leftAlone(none func() bool) {
	for l := m.left; !l.exhausted() && m.room() > 0 && none(); l.at++ {
		if m.outer {
			m.emit(l.sel[l.at], -1, markUnmatched)
		}
	}
}

// rightAlone skips right rows as long as the callback reports that the current one has no match. A FULL join emits
// them.
func (m *Merge) rightAlone(none func() bool) {
	r := m.right
	if m.full {
		m.from(r.batch)
	}
	for ; !r.exhausted() && m.room() > 0 && none(); r.at++ {
		if m.full {
			m.emit(-1, r.sel[r.at], markUnmatched)
		}
	}
}

// load reads the next rows of a side, if its batch is at its end.
func (m *Merge) load(c *cursor) error {
	for c.exhausted() && !c.ended {
		m.flush()
		if err := m.env.Interrupt(); err != nil {
			return err
		}
		if err := c.next(); err != nil {
			return err
		}
	}
	return nil
}

// room returns the number of pairs that can still be added to the current output batch.
func (m *Merge) room() int { return m.want - m.out.N - len(m.pairL) }

// from sets b as the batch that holds the right rows of the following pairs. If earlier pairs refer to another batch,
// it first copies them to the output.
func (m *Merge) from(b *vector.Batch) {
	if m.source != b {
		m.flush()
		m.source = b
	}
}

func (m *Merge) emit(left, right, mark int32) {
	m.pairL, m.pairR = append(m.pairL, left), append(m.pairR, right)
	if len(m.on) > 0 {
		m.marks = append(m.marks, mark)
	}
}

// flush copies the pending pairs to the output, before their source batches are replaced.
func (m *Merge) flush() {
	if len(m.pairL) == 0 {
		return
	}
	for k, c := range m.out.Cols {
		from, place, rows := m.left.batch, k, m.pairL
		if k >= m.left.width {
			from, place, rows = m.source, k-m.left.width, m.pairR
		}
		if from == nil {
			for i := range rows {
				c.SetNull(m.out.N + i)
			}
			continue
		}
		c.Gather(m.out.N, from.Cols[place], rows)
	}
	m.out.N += len(m.pairL)
	m.pairL, m.pairR = m.pairL[:0], m.pairR[:0]
}

// filterPairs tests the non-key join conditions on the pairs in m.out, and returns the rows that the join type calls
// for, or nil if there are none.
func (m *Merge) filterPairs() (*vector.Batch, error) {
	if m.out.N == 0 {
		return nil, nil
	}
	if len(m.on) == 0 {
		return m.out, nil
	}
	m.test = m.test[:0]
	for i, mark := range m.marks {
		if mark >= 0 {
			m.test = append(m.test, int32(i))
		}
	}
	pass, err := eval.Filter(m.on, m.out, m.test, m.pass[:0])
	if err != nil {
		return nil, vector.WithoutRow(err)
	}
	m.CountFiltered(len(m.test), len(pass))
	m.pass, m.sel = pass, m.sel[:0]
	for i, mark := range m.marks {
		give := mark == markUnmatched
		switch {
		case mark == markEndOfRow:
			give, m.hit = m.outer && !m.hit, false
		case len(pass) > 0 && int(pass[0]) == i:
			pass = pass[1:]
			give = !m.once || !m.outer && !m.hit
			m.hit = true
			if m.full {
				m.group.matched.Set(int(mark))
			}
		}
		if give {
			m.sel = append(m.sel, int32(i))
		}
	}
	if m.once && m.hit {
		m.group.next = m.group.n // more matches make no difference
	}
	if len(m.sel) == 0 {
		return nil, nil
	}
	m.result = vector.Batch{Cols: m.out.Cols[:len(m.node.Out)], N: m.out.N, Sel: m.sel}
	return &m.result, nil
}

// Close closes the inputs and discards the rows.
func (m *Merge) Close() {
	m.left.in.Close()
	m.right.in.Close()
	m.forget()
}

func (m *Merge) forget() {
	if m.group.kept != nil {
		m.group.kept.Close()
	}
	m.group = group{matched: m.group.matched, block: m.group.block}
	m.left.reset()
	m.right.reset()
	m.source, m.pairL, m.pairR = nil, m.pairL[:0], m.pairR[:0]
}
