package window

import (
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/types/vector"
)

var _ op.Divisible = (*Window)(nil)

// Divide is op.Divisible's: several goroutines each take whole partitions of the sort below.
func (w *Window) Divide(ask op.Ask) (*op.Parts, error) {
	in, ok := w.in.(op.Divisible)
	if !ok || ask.Together > 0 || w.frames != nil {
		return nil, nil
	}
	return in.Divide(op.Ask{Cost: ask.Cost, Together: len(w.node.Partition)})
}

// Twin is op.Divisible's.
func (w *Window) Twin(env *op.Env) (op.Twin, error) {
	from, err := w.in.(op.Divisible).Twin(env)
	if from == nil || err != nil {
		return nil, err
	}
	other, err := New(env, w.node, from)
	if err != nil {
		return nil, err
	}
	t := &twin{Window: other, from: from}
	t.Into(nil)
	return t, nil
}

// twin computes the partitions of one part after another, and gives the rows of several at once.
type twin struct {
	*Window
	from op.Twin
	into *vector.Batch
	err  error // behind the rows that were given
}

func (t *twin) Take(part kv.Span) {
	t.from.Take(part)
	t.err = t.Open()
}

func (t *twin) Into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = op.NewBatch(t.node.Out, 1)
	}
	t.into = b
	return b
}

func (t *twin) Next(budget int) (*vector.Batch, error) {
	out, budget := t.into, min(budget, vector.Size)
	for _, v := range out.Cols {
		v.Init(v.Type, budget)
	}
	for out.N = 0; t.err == nil && out.N < budget && out.HeapBytes() < vector.MaxBytes; {
		var b *vector.Batch
		if b, t.err = t.Window.Next(budget - out.N); b == nil {
			break
		}
		out.AppendRows(b.Cols, b.Sel)
	}
	if out.N == 0 {
		return nil, t.err
	}
	return out, nil
}
