package window

import (
	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// rangeBound is the start or end of a RANGE frame with an offset, as defined by the type's in_range function
// (PostgreSQL manual, 38.16.3). It never moves backward.
type rangeBound struct {
	w     *Window
	start bool
	run   *eval.Eval
	args  *vector.Batch
	at    int
	look  *spill.Cursor // reads the row at the bound's current position
	// fixed enables a fast path for integers, and for dates and timestamps with an offset of constant length, which
	// avoids calling in_range. The bound is then the current row's value times unit, plus shift. A value is in range if
	// it is ≤ the bound when less is set, and otherwise if it is ≥ the bound.
	fixed, less bool
	unit, shift int64
	safe        int64 // the magnitude of the values below which nothing overflows
	// monotonic means that a later row never has an earlier bound. That can fail for offsets in months or days, which
	// vary in length.
	monotonic bool
	far       bool // rows were skipped, so the bound may have moved a long way
}

func newRangeBound(w *Window, offset *vector.Vector, start bool) (*rangeBound, error) {
	frame, desc := &w.node.Frame, w.node.Order[0].Desc
	oid, bound := frame.EndInRange, frame.End
	if start {
		oid, bound = frame.StartInRange, frame.Start
	}
	fn := w.env.Functions.Func(oid)
	if fn == nil || fn.Impl == nil {
		return nil, pgerr.Unsupported("RANGE with an offset of this type")
	}
	e := &rangeBound{w: w, start: start, args: &vector.Batch{N: 1}, look: w.cursor()}
	call := &expr.Call{Typing: expr.Bool(), Func: fn}
	layout := eval.Layout{}
	for i, t := range fn.Args[:3] {
		id := expr.ColumnID(i + 1)
		layout[id] = i
		call.Args = append(call.Args, &expr.Column{Typing: expr.Of(t), ID: id})
		e.args.Cols = append(e.args.Cols, vector.New(t, 1))
	}
	e.args.Cols[2].Set(0, offset, offset.Index(0))
	// These are the sub and less arguments of in_range. sub subtracts the offset from the current row's value instead
	// of adding it, and less tests value ≤ bound instead of value ≥ bound.
	sub, less := (bound == logical.Preceding) != desc, start == desc
	call.Args = append(call.Args, expr.NewConst(types.BoolType, sub), expr.NewConst(types.BoolType, less))
	e.unit = 1
	switch t, fast := fn.Args[0], w.env.Uses(optimization.BatchedWindows); {
	case !fn.IsBuiltin():
	case t == types.Timestamp || t == types.Timestamptz:
		e.shift, e.fixed = w.fixedLength(vector.Of[datetime.Interval](offset)[0], t)
	case fast && t == types.Date:
		e.shift, e.fixed = w.fixedLength(vector.Of[datetime.Interval](offset)[0], types.Timestamp)
		e.unit = day
	case fast && (t == types.Int2 || t == types.Int4 || t == types.Int8):
		e.shift = integer(offset, 0)
		e.fixed = uint64(e.shift) < safeMicros
	}
	if e.less, e.safe = less, safeMicros/e.unit; sub {
		e.shift = -e.shift
	}
	if e.monotonic = fn.IsBuiltin(); fn.Args[2].Phys == types.Interval && !e.fixed {
		e.monotonic = e.monotonic && fn.Args[0] != types.Timestamptz && vector.Of[datetime.Interval](offset)[0].Months == 0
	}
	var err error
	e.run, err = eval.Compile(call, layout, w.env.Env)
	return e, err
}

// safeMicros is about a thousand years in microseconds. Adding a timestamp and an interval that are both below it
// cannot overflow, so they need no range check.
const safeMicros = 1 << 55

const day = 86400e6 // microseconds

// fixedLength returns the length of an interval in microseconds. ok is false if the length depends on the timestamp of
// type t to which it is added, as with months or with days across daylight saving changes, or if it is negative or very
// large.
func (w *Window) fixedLength(v datetime.Interval, t *types.Type) (micros int64, ok bool) {
	f := w.env.Format
	equalDays := t == types.Timestamp || f != nil && f.Datetime != nil && f.Datetime.Zone != nil && f.Datetime.Zone.Name() == "UTC"
	ok = v.Months == 0 && (v.Days == 0 || equalDays) && uint64(v.Days) < safeMicros/uint64(day) && uint64(v.Micros) < safeMicros
	return int64(v.Days)*day + v.Micros, ok
}

func (e *rangeBound) begin() { e.at = 0 }

// of advances the frame bound for the given current row, and returns the row number at which the frame starts, or
// before which it ends.
func (e *rangeBound) of(row int) (int, error) {
	current, err := e.w.current.At(row)
	if err != nil {
		return 0, err
	}
	key := e.w.current.Block.Cols[e.w.order.columns[0]]
	// The bound usually moves by a few rows, so step through them. If a parallel worker has skipped rows, use a binary
	// search instead.
	bisect := e.far
	e.far = false
	for end := e.w.rows.Len(); e.at < end; {
		probe := e.at
		if bisect {
			probe += (end - e.at) / 2
		}
		i, err := e.look.At(probe)
		if err != nil {
			return 0, err
		}
		passed, err := e.passed(e.look.Block.Cols[e.w.order.columns[0]], i, key, current)
		if err != nil {
			return 0, err
		}
		if passed {
			end = probe
		} else {
			e.at = probe + 1
		}
	}
	return e.at, nil
}

// passed reports whether the row with ORDER BY value v[i] lies past this bound of the frame of the row with value
// key[current]. That means not before the frame for a start bound, and after the frame for an end bound.
func (e *rangeBound) passed(v *vector.Vector, i int, key *vector.Vector, current int) (bool, error) {
	x, y := v.Null(i), key.Null(current)
	switch first := e.w.node.Order[0].NullsFirst; {
	case x && y:
		return e.start, nil
	case x:
		return !first, nil
	case y:
		return first, nil
	}
	in, err := e.inRange(v, i, key, current)
	return in == e.start, err
}

func integer(v *vector.Vector, i int) int64 {
	switch i = v.Index(i); v.Phys() {
	case types.Int16:
		return int64(vector.Of[int16](v)[i])
	case types.Int32:
		return int64(vector.Of[int32](v)[i])
	}
	return vector.Of[int64](v)[i]
}

func (e *rangeBound) inRange(v *vector.Vector, i int, key *vector.Vector, current int) (bool, error) {
	if e.fixed {
		if x, base := integer(v, i), integer(key, current); -e.safe < min(x, base) && max(x, base) < e.safe {
			x, limit := x*e.unit, base*e.unit+e.shift
			return x == limit || (x < limit) == e.less, nil
		}
	}
	for k, from := range []*vector.Vector{v, key} {
		to := e.args.Cols[k]
		to.Init(to.Type, 1)
		to.Set(0, from, []int{i, current}[k])
	}
	r, err := e.run.Run(e.args, []int32{0})
	if err != nil {
		return false, vector.WithoutRow(err)
	}
	return !r.Null(0) && vector.Of[bool](r)[r.Index(0)], nil
}
