package eval

import (
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// A step cannot know in advance how long its results are. So it stops at the row where they fill a batch, and
// reports that like an error of the row (E2): the steps above it finish the rows before. Eval then evaluates the
// remaining rows in chunks of that size.

// output is the result vector of a step.
type output struct{ out vector.Vector }

// producer is a step that embeds an output.
type producer interface{ allocateFrom(*vector.Allocator) }

func (o *output) allocateFrom(a *vector.Allocator) { a.Own(&o.out) }

// errBatchFull says that a step has stopped early. It does not leave the package.
var errBatchFull = pgerr.Internal("the results of a batch are too long")

// full returns errBatchFull for a row if there is no room for its result.
func full(out *vector.Vector, row int32) error {
	if !out.Allocator().Full(out.HeapBytes()) {
		return nil
	}
	return &vector.RowError{Row: int(row), Err: errBatchFull}
}

// makesStrings reports whether an expression allocates values of unbounded length.
func makesStrings(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.Const, *expr.Column, *expr.Param, *expr.CaseValue:
		return false
	case *expr.Cast:
		if e.Method == expr.Relabel {
			return makesStrings(e.Arg)
		}
	}
	return e.Type().Phys == types.Bytes
}

// Run computes the expression for the selected rows. Only the result itself may exceed a batch; callers bound
// it by Fit, or use RunSome.
func (e *Eval) Run(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	v, n, err := e.RunSome(b, sel)
	if n < len(sel) && err == nil {
		v, err = e.collect(b, sel, v, n)
	}
	if e.fit > 0 && v != nil && len(sel) > 0 {
		const growth = 8
		e.fit = e.out.Allocator().Rows(min(growth*e.fit, 1<<20), v.HeapBytes()/len(sel))
	}
	return v, err
}

// RunSome computes the expression for the first n selected rows, as many as fit into a batch. Unless there is an error,
// n is 0 only if sel is empty.
func (e *Eval) RunSome(b *vector.Batch, sel []int32) (v *vector.Vector, n int, err error) {
	vector.AssumeSelection(sel, 0)
	if n = len(sel); e.volatile {
		n = min(n, 1)
	} else if e.chunk > 0 {
		n = min(n, e.chunk)
	}
	for {
		v, err = e.root.eval(b, sel[:n])
		if err == nil || vector.WithoutRow(err) != error(errBatchFull) {
			if n == e.chunk && n > 0 && n < vector.Size {
				e.chunk += 1 + n/8 // the values may have become shorter
			}
			if err == nil {
				vector.AssumeSelection(sel[:n], 0, v)
			}
			return v, n, err
		}
		done := len(before(sel[:n], err.(*vector.RowError).Row))
		if e.chunk = max(done, 1); done > 0 {
			return v, done, nil
		}
		n = 1
	}
}

// collect finishes Run, given the results v of the first n rows.
func (e *Eval) collect(b *vector.Batch, sel []int32, v *vector.Vector, n int) (_ *vector.Vector, err error) {
	var grown budget.Growth
	e.out.Init(v.Type, rowsFor(b, sel))
	for {
		had := e.out.HeapBytes()
		for _, i := range sel[:n] {
			e.out.Set(int(i), v, int(i))
		}
		if sel = sel[n:]; len(sel) == 0 || err != nil {
			return &e.out, err
		}
		if err := grown.Add(e.out.HeapBytes() - had); err != nil {
			return &e.out, &vector.RowError{Row: int(sel[0]), Err: err}
		}
		v, n, err = e.RunSome(b, sel)
		if failed, ok := err.(*vector.RowError); ok {
			n = len(before(sel[:n], failed.Row))
		} else if err != nil {
			return nil, err
		}
	}
}

// Fit lowers n to the number of rows for which the results of some expressions are expected to fit into
// a batch each. It starts with one row and follows the widths that Run has seen. Nil expressions are ignored.
func Fit(n int, list ...*Eval) int {
	for _, e := range list {
		if e != nil && e.fit > 0 {
			n = min(n, e.fit)
		}
	}
	return n
}
