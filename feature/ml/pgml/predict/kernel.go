package predict

import (
	"cmp"
	"runtime"
	"slices"
	"sync"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/internal/parallel"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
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
	if c.Func.Name == "predict_proba" && !r.Model.HasProbabilities() {
		return nil, nil, pgerr.Newf(pgerr.WrongObjectType, "the model of project %q gives no probabilities", r.Project.Name).WithHint("Use pgml.predict_label.")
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
			n := sameModel(args[0], sel)
			decode := func(d *decoder, i int, x []float64) error { return d.decode(args[1], i, x) }
			if err := predictRows(s, m, sel[:n], decode, write, out); err != nil {
				return err
			}
			sel = sel[n:]
		}
		return nil
	}}
}

var buffers = sync.Pool{New: func() any { return new([]float64) }}

// source writes the features of row i to x. It may be called concurrently, with different decoders.
type source func(d *decoder, i int, x []float64) error

// predictRows computes the selected rows of out, up to the first that cannot be decoded.
func predictRows(s ext.Session, m *model.Model, sel []int32, decode source, write writer, out *vector.Vector) error {
	if out.Type == types.Float4 {
		if err := checkClasses(m); err != nil {
			return err
		}
	}
	buffer, width := buffers.Get().(*[]float64), m.Features()+m.Outputs()
	defer buffers.Put(buffer)
	defer count(s, len(sel), s.Host().Now())
	step := min(len(sel), maxCells/width) + 1
	decoders, session := make([]*decoder, workers(s.Env(), step)), new(sync.Mutex)
	for i := range decoders {
		decoders[i] = newDecoder(s.Env(), m)
		decoders[i].session = session
	}
	stop := function.Pinned(s.Env().Context).Err
	for rows := range slices.Chunk(sel, step) {
		n := len(rows)
		*buffer = slices.Grow((*buffer)[:0], n*width)[:n*width]
		x := model.Matrix{Rows: n, Cols: m.Features(), Data: (*buffer)[:n*m.Features()]}
		y := model.Matrix{Rows: n, Cols: m.Outputs(), Data: (*buffer)[n*m.Features():]}
		err := runTasks(s.Env(), len(decoders), n, func(worker, start, end int) (failed error) {
			for k := start; k < end; k++ {
				if err := decode(decoders[worker], int(rows[k]), x.Row(k)); err != nil {
					end, failed = k, &vector.RowError{Row: int(rows[k]), Err: err}
				}
			}
			return cmp.Or(m.Predict(x.Slice(start, end), y.Slice(start, end), stop), failed)
		})
		if failed, ok := err.(*vector.RowError); ok {
			write(m, y, rows[:slices.Index(rows, int32(failed.Row))], out)
		}
		if err != nil {
			return err
		}
		write(m, y, rows, out)
	}
	return nil
}

// workers returns the number of goroutines for some rows. Under resource control it is one, which is metered.
func workers(env *function.Env, rows int) int {
	if env.Pacer != nil || rows < 2*taskRows {
		return 1
	}
	helpers := min(setting.MaxParallelWorkersPerGather.In(env.Settings), setting.MaxParallelWorkers.In(env.Settings))
	return min(int(helpers)+1, rows/taskRows, runtime.GOMAXPROCS(0))
}

// runTasks calls run for each range of rows, and returns the error of the first range that has one.
func runTasks(env *function.Env, workers, rows int, run func(worker, start, end int) error) (err error) {
	errs := make([]error, (rows+taskRows-1)/taskRows)
	task := func(worker, i int) { errs[i] = run(worker, i*taskRows, min((i+1)*taskRows, rows)) }
	if workers > 1 {
		err = parallel.For(function.Pinned(env.Context), workers, len(errs), task)
	} else {
		for i := 0; i < len(errs) && err == nil; i++ {
			task(0, i)
			err = env.Interrupt()
		}
	}
	return cmp.Or(env.Interrupt(), err, cmp.Or(errs...))
}

func listClasses(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	_, m, err := resolve(c, args, i, model.Classification)
	if err == nil {
		out.SetBytes(i, array.OfTexts(m.Classes))
	}
	return err
}
