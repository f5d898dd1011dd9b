package flow

import (
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/types"
	"datapunk/types/vector"
)

// Recursion implements a recursive union. It runs the recursive term over the work table of the previous iteration,
// until an iteration yields no new rows.
type Recursion struct {
	env         *op.Env
	left, right op.Operator
	types       []*types.Type
	seen        Seen
	work, fresh *spill.Rows // rows of the previous iteration, and of the current one
	first       bool        // this is the first iteration
	round       int         // iterations since the operator was created
	sel         []int32
	out         vector.Batch
}

// Seen is the set of rows that a recursive UNION without ALL has returned so far, by which it drops duplicates. New
// adds the selected rows to the set, and returns those that were not in it.
type Seen interface {
	New(b *vector.Batch, sel []int32, out []int32) ([]int32, error)
	Reset()
	Close()
}

// NewRecursion returns the operator of a recursive union. seen removes duplicates, and is nil for UNION ALL. The caller
// must set the inputs with Terms before opening it.
func NewRecursion(env *op.Env, node *plan.RecursiveUnion, seen Seen) *Recursion {
	r := &Recursion{env: env, seen: seen}
	r.types = sliceutil.Map(node.Out, func(c plan.Column) *types.Type { return c.T })
	return r
}

// Terms sets the non-recursive (left) and the recursive (right) term.
func (r *Recursion) Terms(left, right op.Operator) { r.left, r.right = left, right }

// Round returns a number that changes with each iteration, also across restarts.
func (r *Recursion) Round() int { return r.round }

// Part returns the work table: the rows of the previous iteration, which the recursive term reads.
func (r *Recursion) Part(n int) (*spill.Rows, error) {
	if n > 0 {
		return nil, nil
	}
	return r.work, nil
}

// More always returns false, since the work table is complete before it is read.
func (r *Recursion) More(_, _ int) (bool, error) { return false, nil }

// Open resets the work table and opens the non-recursive term.
func (r *Recursion) Open() error {
	r.forget()
	r.first = true
	r.round++
	r.env.Epoch++
	r.work, r.fresh = r.env.Space.NewRows(spill.Recursion, r.types), r.env.Space.NewRows(spill.Recursion, r.types)
	if r.seen != nil {
		r.seen.Reset()
	}
	return r.left.Open()
}

// Next returns the rows of the current round and collects them for the next.
func (r *Recursion) Next(budget int) (*vector.Batch, error) {
	for {
		in := r.right
		if r.first {
			in = r.left
		}
		b, err := in.Next(budget)
		if err != nil {
			return nil, err
		}
		if b == nil {
			in.Close()
			if r.fresh.Len() == 0 {
				return nil, nil
			}
			if err := r.turn(); err != nil {
				return nil, err
			}
			continue
		}
		sel := b.Selection(nil)
		if r.seen != nil {
			if r.sel, err = r.seen.New(b, sel, r.sel[:0]); err != nil {
				return nil, err
			}
			sel = r.sel
		}
		if len(sel) == 0 {
			continue
		}
		if err := r.fresh.Add(b.Cols, sel); err != nil {
			return nil, err
		}
		r.out = vector.Batch{Cols: b.Cols, N: b.N, Sel: sel}
		return &r.out, nil
	}
}

// turn starts the next iteration, with the rows of the last one as its work table.
func (r *Recursion) turn() error {
	r.work, r.fresh, r.first = r.fresh, r.work, false
	r.round++
	r.env.Epoch++
	r.fresh.Reset()
	if err := r.work.Finish(); err != nil {
		return err
	}
	if err := r.env.Interrupt(); err != nil {
		return err
	}
	return r.right.Open()
}

// Close closes the terms.
func (r *Recursion) Close() {
	r.left.Close()
	r.right.Close()
	r.forget()
}

// forget frees the rows of the previous and the current iteration, and the set that detects duplicates.
func (r *Recursion) forget() {
	for _, rows := range []*spill.Rows{r.work, r.fresh} {
		if rows != nil {
			rows.Close()
		}
	}
	r.work, r.fresh = nil, nil
	if r.seen != nil {
		r.seen.Close()
	}
}
