package predict

import (
	"cmp"
	"runtime"
	"slices"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/ext/pgml/model"
	"datapunk/ext/pgml/registry"
	"datapunk/internal/knob"
	"datapunk/internal/parallel"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

const (
	maxCells = 1 << 18 // of the matrices of one step
	taskRows = 64      // the unit of parallel work and of cancellation
)

// resolve returns the model that row i of the first argument names, which has to be for one of the tasks.
func resolve(c *function.Call, args []*vector.Vector, i int, tasks ...model.Task) (ext.Session, *model.Model, error) {
	s, err := ext.SessionOf(c.Env)
	if err != nil {
		return nil, nil, err
	}
	r, err := registry.Resolve(s, ext.RowOf(c.Env.Format, args[:1], i)[0])
	if err != nil {
		return nil, nil, err
	}
	if !slices.Contains(tasks, r.Model.Task) {
		return nil, nil, pgerr.Newf(pgerr.WrongObjectType, "pgml.%s does not apply to project %q, which is for %s", c.Func.Name, r.Project.Name, r.Model.Task)
	}
	return s, r.Model, nil
}

// sameModel returns the number of leading rows that name the same model.
func sameModel(v *vector.Vector, sel []int32) int {
	for n := 1; n < len(sel) && !v.Const; n++ {
		if v.Phys() == types.Bytes {
			if !vector.Equal(v, int(sel[0]), v, int(sel[n])) {
				return n
			}
		} else if ids := vector.Of[int64](v); ids[sel[0]] != ids[sel[n]] {
			return n
		}
	}
	return len(sel)
}

func kernel(write writer, tasks ...model.Task) function.Impl {
	return function.Impl{CanRaise: true, Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		for len(sel) > 0 {
			s, m, err := resolve(c, args, int(sel[0]), tasks...)
			if err != nil {
				return &vector.RowError{Row: int(sel[0]), Err: err}
			}
			n, d := sameModel(args[0], sel), newDecoder(c.Env, m)
			decode := func(i int, x []float64) error { return d.decode(args[1], i, x) }
			if err := predictRows(s, m, sel[:n], decode, write, out); err != nil {
				return err
			}
			sel = sel[n:]
		}
		return nil
	}}
}

var buffers = sync.Pool{New: func() any { return new([]float64) }}

// predictRows computes the selected rows of out, up to the first that cannot be decoded.
func predictRows(s ext.Session, m *model.Model, sel []int32, decode func(i int, x []float64) error, write writer, out *vector.Vector) error {
	buffer, width := buffers.Get().(*[]float64), m.Features()+m.Outputs()
	defer buffers.Put(buffer)
	for rows := range slices.Chunk(sel, max(1, maxCells/width)) {
		n := len(rows)
		*buffer = slices.Grow((*buffer)[:0], n*width)[:n*width]
		x := model.Matrix{Rows: n, Cols: m.Features(), Data: (*buffer)[:n*m.Features()]}
		y := model.Matrix{Rows: n, Cols: m.Outputs(), Data: (*buffer)[n*m.Features():]}
		var failed error
		for k, i := range rows {
			if err := decode(int(i), x.Row(k)); err != nil {
				n, failed = k, &vector.RowError{Row: int(i), Err: err}
				break
			}
		}
		if err := evaluate(s, m, x.Slice(0, n), y.Slice(0, n)); err != nil {
			return err
		}
		if write(m, y, rows[:n], out); failed != nil {
			return failed
		}
	}
	return nil
}

// evaluate runs the estimator on as many goroutines as the session may use. Under resource control that is one, which is metered.
func evaluate(s ext.Session, m *model.Model, x, y model.Matrix) error {
	env, began := s.Env(), time.Now()
	errs := make([]error, (x.Rows+taskRows-1)/taskRows)
	run := func(_, task int) {
		start := task * taskRows
		errs[task] = m.Estimator.Predict(x.Slice(start, start+taskRows), y.Slice(start, start+taskRows))
	}
	helpers := min(knob.MaxParallelWorkersPerGather.In(env.Settings), knob.MaxParallelWorkers.In(env.Settings))
	var err error
	if workers := min(int(helpers)+1, len(errs)/2, runtime.GOMAXPROCS(0)); workers > 1 && env.Pacer == nil {
		err = parallel.For(function.Pinned(env.Context), workers, len(errs), run)
	} else {
		for task := 0; task < len(errs) && err == nil; task++ {
			run(0, task)
			err = env.Interrupt()
		}
	}
	c := registry.State[counters](s.Host())
	c.rows.Add(int64(x.Rows))
	c.nanoseconds.Add(int64(time.Since(began)))
	return cmp.Or(env.Interrupt(), err, cmp.Or(errs...))
}

func listClasses(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	_, m, err := resolve(c, args, i, model.Classification)
	if err == nil {
		out.SetBytes(i, array.OfTexts(m.Classes))
	}
	return err
}
