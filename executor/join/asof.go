package join

import (
	"datapunk/executor/op"
	"datapunk/executor/sort"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// AsOf is an as-of join: it joins each left row with the right row that has equal keys and is closest in time before
// it, or after it, such as a trade with the latest quote. Both inputs are sorted by their keys, the last of which is
// the time. It holds only one batch of each input and one more row.
type AsOf struct {
	op.FilterStats
	env         *op.Env
	node        *plan.AsOf
	left, right *cursor
	untimed     cursor // a copy of left that ignores the time key in comparisons
	on          []*eval.Eval

	// passed identifies the last right row that the join has advanced past, which is the candidate match when looking
	// backward in time. It is a position in the right batch, or nonePassed or heldPassed.
	passed  int
	held    *cursor // that row's keys, saved when its batch is replaced
	heldRow *vector.Batch

	out     *vector.Batch
	lefts   []int32 // the left row of each row of out
	rights  []int32 // the right rows that are still to be copied, -1 for none
	source  *vector.Batch
	matched []int32 // rows of out that have a right one
	sel     []int32
}

// The values of AsOf.passed when no right row has been passed, or when that row is no longer in the right batch.
const (
	nonePassed = -1 - iota
	heldPassed
)

// NewAsOf returns an as-of join of two inputs that are sorted by the node's keys.
func NewAsOf(env *op.Env, node *plan.AsOf, left, right op.Operator) (*AsOf, error) {
	a := &AsOf{env: env, node: node, heldRow: op.NewBatch(node.Right.Output(), 1), out: env.NewOutput(node.Out)}
	var err error
	a.left, a.right, a.held, err = newCursors(env, ordered{node.Left, left, node.LeftKeys}, ordered{node.Right, right, node.RightKeys},
		func(i int, t *types.Type) sort.Key {
			return sort.NewKey(t, env.OrderCollation(t, node.Compares[i].InputCollation()), false, false)
		})
	if err != nil {
		return nil, err
	}
	a.on, err = op.Compile(node.On, plan.Layout(node.Out), env)
	return a, err
}

// Open starts or restarts the join. Each input is opened when its first row is needed.
func (a *AsOf) Open() error {
	a.Close()
	a.passed = nonePassed
	return nil
}

// Next returns joined rows.
func (a *AsOf) Next(budget int) (*vector.Batch, error) {
	l := a.left
	if budget >= vector.Size && a.env.RunsToCompletion && !l.opened {
		l.all(a.node.Left)
		a.right.all(a.node.Right)
	}
	for !l.ended {
		if err := a.env.Interrupt(); err != nil {
			return nil, err
		}
		if l.exhausted() {
			if err := l.next(); err != nil {
				return nil, err
			}
			a.untimed = *l
			a.untimed.order = l.order[:len(l.order)-1]
			continue
		}
		if err := a.fill(a.env.Batches.Fit(min(budget, vector.Size), l.batch, a.right.batch)); err != nil {
			return nil, err
		}
		if err := a.test(); err != nil {
			return nil, err
		}
		if a.out.Rows() > 0 {
			return a.out, nil
		}
	}
	return nil, nil
}

// fill joins the next rows of the current left batch into a.out, until that has want rows or the batch ends.
func (a *AsOf) fill(want int) error {
	l := a.left
	for _, c := range a.out.Cols {
		c.Init(c.Type, want)
	}
	a.lefts, a.rights, a.matched = a.lefts[:0], a.rights[:0], a.matched[:0]
	for ; !l.exhausted() && len(a.lefts) < want; l.at++ {
		from, row, err := a.find()
		if err != nil {
			return err
		}
		if from != nil {
			if from != a.source {
				a.copyRights()
			}
			a.source, a.matched = from, append(a.matched, int32(len(a.lefts)))
		} else if a.node.Kind == logical.Inner {
			continue
		}
		a.lefts, a.rights = append(a.lefts, l.sel[l.at]), append(a.rights, row)
	}
	a.copyRights()
	for k, c := range a.out.Cols[:l.width] {
		c.Gather(0, l.batch.Cols[k], a.lefts)
	}
	a.out.N, a.out.Sel = len(a.lefts), nil
	return nil
}

// find advances the right side to the current left row and returns its match, or a nil batch and -1.
func (a *AsOf) find() (from *vector.Batch, row int32, err error) {
	l, r := a.left, a.right
	if l.null(l.at) {
		return nil, -1, nil
	}
	passEqual := a.node.After == a.node.Strict
	for !r.ended {
		if r.exhausted() {
			if err := a.load(); err != nil {
				return nil, -1, err
			}
			continue
		}
		if !r.null(r.at) {
			if order := l.compare(l.at, r, r.at); order < 0 || order == 0 && !passEqual {
				break
			}
			a.passed = r.at
		}
		r.at++
	}
	at := a.passed
	if a.node.After {
		if at = r.at; r.ended {
			at = nonePassed
		}
	}
	switch {
	case at >= 0 && a.untimed.compare(l.at, r, at) == 0:
		return r.batch, r.sel[at], nil
	case at == heldPassed && a.untimed.compare(l.at, a.held, 0) == 0:
		return a.heldRow, 0, nil
	}
	return nil, -1, nil
}

// load reads the next right batch. It first copies out the rows of the current one that are still needed: those already
// matched, and the last one advanced past, which later left rows may match.
func (a *AsOf) load() error {
	a.copyRights()
	if r := a.right; a.passed >= 0 {
		a.held.hold(r, a.passed)
		for k, c := range a.heldRow.Cols {
			c.Init(c.Type, 1)
			c.Set(0, r.batch.Cols[k], int(r.sel[a.passed]))
		}
		a.passed = heldPassed
	}
	if err := a.env.Interrupt(); err != nil {
		return err
	}
	return a.right.next()
}

// copyRights copies the right columns of the matches found since the last call to the output batch. Left rows without a
// match get nulls.
func (a *AsOf) copyRights() {
	at := len(a.lefts) - len(a.rights)
	for k, c := range a.out.Cols[a.left.width:] {
		if a.source != nil {
			c.Gather(at, a.source.Cols[k], a.rights)
			continue
		}
		for i := range a.rights {
			c.SetNull(at + i)
		}
	}
	a.rights, a.source = a.rights[:0], nil
}

// test applies the join conditions other than the keys to the matched output rows. An inner join drops a row that
// fails, and a left join sets its right columns to null.
func (a *AsOf) test() error {
	if len(a.on) == 0 || len(a.matched) == 0 {
		return nil
	}
	if a.sel == nil {
		a.sel = make([]int32, 0, vector.Size)
	}
	kept, err := eval.Filter(a.on, a.out, a.matched, a.sel)
	if err != nil {
		return vector.WithoutRow(err)
	}
	if a.CountFiltered(len(a.matched), len(kept)); a.node.Kind == logical.Inner {
		if a.out.Sel = kept; len(kept) == 0 {
			a.out.N, a.out.Sel = 0, nil
		}
		return nil
	}
	for _, row := range a.matched {
		if len(kept) > 0 && kept[0] == row {
			kept = kept[1:]
			continue
		}
		for _, c := range a.out.Cols[a.left.width:] {
			c.SetNull(int(row))
		}
	}
	return nil
}

// Close closes the inputs.
func (a *AsOf) Close() {
	for _, c := range []*cursor{a.left, a.right} {
		if c.opened {
			c.in.Close()
		}
		c.reset()
	}
	a.source = nil
}
