package window

import (
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// input reads the window operator's sorted input, evaluates keys and arguments, and finds the partition boundaries.
type input struct {
	env    *op.Env
	in     op.Operator
	exprs  []*eval.Eval // the keys and arguments that are not plain columns
	chunks op.Chunks
	keys   keys // compares the PARTITION BY keys
	cols   []*vector.Vector
	left   []int32          // rows of cols not yet assigned to a partition
	last   []*vector.Vector // partition keys of the previous batch's last row
	ended  bool
	// If compact is set, the rows of an input batch are copied to the batch own unless they are consecutive and the batch
	// has the usual size. An in-memory sort returns all its rows, with a selection of a few.
	compact bool
	own     *vector.Batch
	copied  []int // columns of varying width whose values become results
	widest  int   // the greatest width in those so far
	ask     int   // rows to request next; starts small, since few may be wanted
}

func newInput(env *op.Env, node *plan.Window, in op.Operator, computed []expr.Expr, partition keys, copied []int) (*input, error) {
	exprs, err := op.Compile(computed, plan.Layout(node.Input.Output()), env)
	if err != nil {
		return nil, err
	}
	return &input{env: env, in: in, exprs: exprs, keys: partition, copied: copied}, nil
}

func (p *input) reset() {
	p.chunks.Reset()
	p.left, p.last, p.ended, p.ask, p.widest = nil, p.last[:0], false, threshold.FirstWindowRows, 0
}

// fit lowers n to the number of rows whose results are sure to fit into a batch.
func (p *input) fit(n int) int { return p.env.Batches.Rows(n, p.widest*len(p.copied)) }

// partition appends rows of the current partition, until it ends or rows has at least want of them. whole reports
// whether it has ended.
func (p *input) partition(rows *spill.Rows, want int) (whole bool, err error) {
	for !p.ended {
		if len(p.left) == 0 {
			if err := p.read(); err != nil {
				return false, err
			}
			if p.ended || rows.Len() > 0 && !p.keys.same(p.last, 0, p.cols, int(p.left[0])) {
				break
			}
		}
		n := p.keys.run(p.cols, p.left)
		if err := rows.Add(p.cols, p.left[:n]); err != nil {
			return false, err
		}
		row := p.left[n-1]
		if p.left = p.left[n:]; len(p.left) > 0 {
			break
		}
		p.last = append(p.last[:0], p.cols...)
		for _, k := range p.keys.columns {
			p.last[k] = vector.NewConst(p.cols[k], int(row))
		}
		if rows.Len() >= want {
			return false, nil
		}
	}
	return true, rows.Finish()
}

// read reads the next non-empty batch, and evaluates the window's keys and arguments for it.
func (p *input) read() error {
	for len(p.left) == 0 {
		b, err := p.chunks.Next(p.in, p.ask, p.exprs)
		if err != nil {
			return err
		}
		p.ask = min(4*p.ask, vector.Size)
		if b == nil {
			p.ended = true
			return nil
		}
		if p.compact && !consecutive(b) {
			b = p.compacted(b)
		}
		p.left = b.Selection(nil)
		p.cols = append(p.cols[:0], b.Cols...)
		for _, e := range p.exprs {
			v, err := e.Run(b, p.left)
			if err != nil {
				return vector.WithoutRow(err)
			}
			p.cols = append(p.cols, v)
		}
		for _, k := range p.copied {
			p.widest = max(p.widest, widest(p.cols[k], p.left))
		}
		if err := p.env.Interrupt(); err != nil {
			return err
		}
	}
	return nil
}

// consecutive reports whether a batch has the usual size and no gaps. That of another window may be a little longer.
func consecutive(b *vector.Batch) bool {
	for k, i := range b.Sel {
		if i != b.Sel[0]+int32(k) {
			return false
		}
	}
	return b.N <= vector.Size+sliceAlignment
}

// widest returns the greatest Width among some rows.
func widest(v *vector.Vector, sel []int32) (width int) {
	if v.Phys() == types.Bytes {
		views, mask := vector.Of[vector.View](v), v.Mask()
		for _, i := range sel {
			width = max(width, int(views[int(i)&mask].Len))
		}
	} else if _, _, scaled := v.Scaled(); !scaled {
		for _, i := range sel {
			width = max(width, v.Width(int(i)))
		}
	}
	return width
}

func (p *input) compacted(b *vector.Batch) *vector.Batch {
	if p.own == nil {
		p.own = b.Like()
	}
	for k, v := range p.own.Cols {
		v.Init(b.Cols[k].Type, b.Rows())
	}
	p.own.N = 0
	p.own.AppendRows(b.Cols, b.Selection(nil))
	return p.own
}
