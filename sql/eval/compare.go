package eval

import (
	"slices"

	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

type minMax struct {
	batched   bool // batch-kernels is enabled
	args      []step
	less      kernel.Compare
	classes   *ClassComparer // or nil
	t         *types.Type
	greater   bool
	undecided bool // there is no collation, so that a second value is an error
	rows      []int32
	output
}

func newMinMax(n *expr.MinMax, env *function.Env, args []step) step {
	s := &minMax{args: args, t: n.T, greater: n.Greatest, undecided: n.C == types.NoCollation, batched: env.Uses(optimization.BatchKernels)}
	if n.Less == nil || n.Less.Classes == nil {
		s.less = kernel.Comparer(n.T, env.OrderCollation(n.T, n.C))
	} else {
		s.classes = NewClassComparer(env, n.Less.Classes)
		s.less = kernel.ComparerWith(n.T, n.C, s.classes)
	}
	return s
}

func (s *minMax) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	s.out.Init(s.t, rowsFor(b, sel))
	var failed *vector.RowError
	for k, a := range s.args {
		v, err := upTo(a, b, &sel, &failed)
		if err != nil {
			return nil, err
		}
		rows := sel
		if k > 0 && s.undecided {
			if at := slices.IndexFunc(sel, func(i int32) bool { return !v.Null(int(i)) && !s.out.Null(int(i)) }); at >= 0 {
				sel, failed = sel[:at], &vector.RowError{Row: int(sel[at]), Err: function.IndeterminateCollationError(function.Comparison)}
			}
		}
		if k > 0 && len(sel) > 0 {
			rows = s.beaten(v, sel)
		}
		if s.classes != nil && s.classes.err != nil {
			return nil, s.classes.Err()
		} else if len(sel) > 0 && len(rows) > 0 {
			s.out.SetRows(v, rows)
		}
	}
	return result(&s.out, failed)
}

// beaten returns the rows in which v replaces the result so far.
func (s *minMax) beaten(v *vector.Vector, sel []int32) []int32 {
	s.rows = slices.Grow(s.rows[:0], len(sel))[:len(sel)]
	if len(sel) > 1 && s.batched && s.classes == nil && (s.t.Category == 'N' || s.t.Category == 'D') {
		switch v.Phys() {
		case types.Int32:
			return beatenIntegers(s, v, vector.Of[int32](v), vector.Of[int32](&s.out), sel)
		case types.Int64:
			return beatenIntegers(s, v, vector.Of[int64](v), vector.Of[int64](&s.out), sel)
		case types.Numeric:
			if best, scale, ok := s.out.Scaled(); ok {
				if values := atScale(v, scale); values != nil {
					return beatenIntegers(s, v, values, best, sel)
				}
			}
		}
	}
	rows := s.rows[:0]
	for _, i := range sel {
		if k := int(i); v.Null(k) {
			continue
		} else if s.out.Nulls.Get(k) {
			rows = append(rows, i)
		} else if c := s.less(v, k, &s.out, k); c < 0 && !s.greater || c > 0 && s.greater {
			rows = append(rows, i)
		}
	}
	return rows
}

// atScale returns the values of a numeric vector as integers of a scale, or nil if it is not a constant or column that has them.
func atScale(v *vector.Vector, scale int) []int64 {
	if values, own, ok := v.Scaled(); ok && own == scale {
		return values
	} else if !v.Const {
		return nil
	}
	number := v.Number(0)
	rounded, err := number.Round(scale)
	if value, own, ok := rounded.Scaled(); err == nil && ok && own == scale && rounded.Equal(number) {
		return []int64{value}
	}
	return nil
}

// beatenIntegers is beaten for the values of v and of the result as integers.
func beatenIntegers[T int32 | int64](s *minMax, v *vector.Vector, values, best []T, sel []int32) []int32 {
	mask, rows, n := v.Mask(), s.rows, 0
	for _, i := range sel { // without an unpredictable branch
		x, y, beats := values[int(i)&mask], best[i], 0
		if s.greater {
			x, y = y, x
		}
		if x < y {
			beats = 1
		}
		rows[n] = i
		n += (beats | s.out.Nulls.Bit(int(i))) &^ v.Nulls.Bit(int(i)&mask)
	}
	return rows[:n]
}

// nullIf is a value that becomes null where it equals another.
type nullIf struct {
	left, equal step
	t           *types.Type
	output
	hold *held
}

// held is a step that returns a vector which was computed earlier.
type held struct{ v *vector.Vector }

func (s *held) eval(*vector.Batch, []int32) (*vector.Vector, error) { return s.v, nil }

func (c *compiler) nullIf(n *expr.NullIf) (step, error) {
	left, err := c.compile(n.Call.Args[0])
	if err != nil {
		return nil, err
	}
	right, err := c.compile(n.Call.Args[1])
	if err != nil {
		return nil, err
	}
	hold := &held{}
	equal, err := c.callOn(n.Call, hold, right)
	if err != nil {
		return nil, err
	}
	return &nullIf{left: left, equal: equal, t: n.T, hold: hold}, nil
}

func (s *nullIf) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	v, err := upTo(s.left, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	s.hold.v = v
	same, err := upTo(s.equal, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	s.out.Init(s.t, rowsFor(b, sel))
	constant := len(sel) > 0 && v.Const && same.Const
	if constant {
		sel = oneSel
	}
	if len(sel) > 0 {
		s.out.SetRows(v, sel)
		equal, mask := vector.Of[bool](same), same.Mask()
		for _, i := range sel {
			if k := int(i) & mask; equal[k] && !same.Nulls.Get(k) {
				s.out.SetNull(int(i))
			}
		}
	}
	s.out.Const = constant
	return result(&s.out, failed)
}

// distinct is IS [NOT] DISTINCT FROM.
type distinct struct {
	args  [2]step
	equal step
	holds [2]*held
	not   bool
	output
	sel []int32
}

func (c *compiler) distinct(n *expr.Distinct) (step, error) {
	s := &distinct{not: n.Not, holds: [2]*held{{}, {}}}
	var err error
	for i := range 2 {
		if s.args[i], err = c.compile(n.Call.Args[i]); err != nil {
			return nil, err
		}
	}
	s.equal, err = c.callOn(n.Call, s.holds[0], s.holds[1])
	return s, err
}

func (s *distinct) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	for i, a := range s.args {
		v, err := upTo(a, b, &sel, &failed)
		if err != nil {
			return nil, err
		}
		s.holds[i].v = v
	}
	s.out.Init(types.BoolType, rowsFor(b, sel))
	values := vector.Of[bool](&s.out)
	x, y := s.holds[0].v, s.holds[1].v
	s.sel = s.sel[:0]
	for _, i := range sel {
		switch xn, yn := x.Null(int(i)), y.Null(int(i)); {
		case xn && yn:
			values[i] = s.not
		case xn || yn:
			values[i] = !s.not
		default:
			s.sel = append(s.sel, i)
		}
	}
	if len(s.sel) == 0 {
		return result(&s.out, failed)
	}
	v, err := upTo(s.equal, b, &s.sel, &failed)
	if err != nil {
		return nil, err
	}
	for _, i := range s.sel {
		values[i] = vector.Of[bool](v)[v.Index(int(i))] == s.not
	}
	return result(&s.out, failed)
}

// anyAll is x op ANY (array). The array of a batch is usually one constant, which
// is taken apart once.
type anyAll struct {
	left  step
	array step
	op    *call
	hold  *held
	value *caseValue
	all   bool
	elem  *types.Type
	output
	from  *vector.Vector // the constant array that items come from
	run   uint64         // for which it is constant
	items *array.Array
	row   array.Array // the current row's array
	// equal compares where the operator is equality for ANY, or its negation for ALL; long constant arrays are hashed then.
	equal  kernel.Compare
	under  types.OID
	among  *among // of items, nil: they are compared one by one
	hashes []uint64
	open   []int32
	plain  bool // elements are compared as they are
	coded  *byCode
}

func (c *compiler) anyAll(n *expr.AnyAll) (step, error) {
	s := &anyAll{all: n.All, value: &caseValue{}, hold: &held{}, elem: n.Array.Type().Root().Elem}
	var err error
	if s.left, err = c.compile(n.Call.Args[0]); err != nil {
		return nil, err
	}
	if s.array, err = c.compile(n.Array); err != nil {
		return nil, err
	}
	saved := c.value
	c.value = s.value
	element, err := c.compile(n.Call.Args[1])
	c.value = saved
	if err != nil {
		return nil, err
	}
	op, err := c.callOn(n.Call, s.hold, element)
	if err != nil {
		return nil, err
	}
	s.op = op.(*call)
	s.op.coded = never // its other operand changes with each element
	_, s.plain = element.(*caseValue)
	if f := n.Call.Func; f.Equality && !n.All || f.Inequality && n.All {
		if _, plain := n.Call.Args[1].(*expr.CaseValue); plain {
			s.under = n.Call.InputCollation()
			s.equal = equalizer(n.Call.Args[0].Type(), s.elem, s.under)
		}
	}
	return s, nil
}

func (s *anyAll) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	left, err := upTo(s.left, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	arrays, err := upTo(s.array, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	if len(sel) > 1 && s.op.expensive && pure(s.op.fn) && s.plain && s.op.env.uses(optimization.DictionaryEvaluation) {
		n := rowsFor(b, sel)
		done, err := once(&s.coded, s.op.period(), []*vector.Vector{left, arrays}, sel, n, &s.out, func(sel []int32) error {
			_, err := s.rows(b, left, arrays, sel, n, nil)
			return err
		})
		if err != nil {
			return nil, err
		}
		if done {
			return result(&s.out, failed)
		}
	}
	return s.rows(b, left, arrays, sel, rowsFor(b, sel), failed)
}

// rows compares the selected rows, whose operands are already evaluated. failed is the error of a later row.
func (s *anyAll) rows(b *vector.Batch, left, arrays *vector.Vector, sel []int32, n int, failed *vector.RowError) (_ *vector.Vector, err error) {
	s.out.Init(types.BoolType, n)
	if len(sel) == 0 {
		return result(&s.out, failed)
	}
	s.hold.v = left
	if arrays.Const {
		if arrays.Null(0) {
			for _, i := range sel {
				s.out.SetNull(int(i))
			}
			return result(&s.out, failed)
		}
		if s.from != arrays || s.run != s.op.env.Execution {
			if s.items, err = array.Decode(arrays.Bytes(0), s.elem); err != nil {
				return nil, err
			}
			if s.among = nil; s.equal != nil && len(sel) == 1 && !s.lasts() {
				s.seek(left, int(sel[0]), s.items)
				return result(&s.out, failed)
			}
			if s.equal != nil && (s.items.N >= leastHashed || len(sel) >= threshold.MinFusedRows && (fewIntegers(s.items) != nil || fewTexts(s.items, s.under))) &&
				s.op.env.uses(optimization.HashedInList) {
				if s.among, err = newAmong(s.items, s.equal, s.under, s.op.env); err != nil {
					return nil, err
				}
			}
			if s.lasts() {
				s.from, s.run = arrays, s.op.env.Execution
			}
		}
		if s.among != nil {
			s.look(left, sel, rowsFor(b, sel))
			return result(&s.out, failed)
		}
		failed, err = s.test(b, sel, s.items, failed)
		if err != nil {
			return nil, err
		}
		return result(&s.out, failed)
	}
	for k, i := range sel {
		if arrays.Null(int(i)) {
			s.out.SetNull(int(i))
			continue
		}
		if err := s.row.Read(arrays.Bytes(int(i)), s.elem); err != nil {
			return nil, err
		}
		if s.equal != nil {
			s.seek(left, int(i), &s.row)
			continue
		}
		f, err := s.test(b, sel[k:k+1], &s.row, nil)
		if err != nil {
			return nil, err
		}
		if f != nil {
			return &s.out, f
		}
	}
	return result(&s.out, failed)
}

// lasts reports whether the array stays the same for later batches: always if it is constant, and within one execution if it is
// a parameter.
func (s *anyAll) lasts() bool {
	_, ok := s.array.(*param)
	return ok && s.op.env.Execution != 0 || fixed([]step{s.array})
}

// seek searches the items linearly for one row, which is faster than building a hash table.
func (s *anyAll) seek(left *vector.Vector, i int, items *array.Array) {
	if left.Null(i) && items.N > 0 {
		s.out.SetNull(i)
		return
	}
	nulls := items.Elems.Nulls.Any()
	for k := range items.N {
		if nulls && items.Elems.Null(k) {
			continue
		}
		if s.equal(left, i, items.Elems, k) == 0 {
			vector.Of[bool](&s.out)[i] = !s.all
			return
		}
	}
	if vector.Of[bool](&s.out)[i] = s.all; nulls {
		s.out.SetNull(i)
	}
}

// lookEvery is the number of items compared between checks for cancellation.
const lookEvery = 64

// test compares rows with the items until each is decided.
func (s *anyAll) test(b *vector.Batch, sel []int32, items *array.Array, failed *vector.RowError) (*vector.RowError, error) {
	values := vector.Of[bool](&s.out)
	for _, i := range sel {
		values[i] = s.all
	}
	open := append(s.open[:0], sel...)
	for k := 0; k < items.N && len(open) > 0; k++ {
		if k%lookEvery == lookEvery-1 {
			if err := s.op.env.Interrupt(); err != nil {
				return nil, err
			}
		}
		s.value.v = vector.NewConst(items.Elems, k)
		v, err := upTo(s.op, b, &open, &failed)
		if err != nil {
			return nil, err
		}
		kept := open[:0]
		for _, i := range open {
			j := v.Index(int(i))
			switch {
			case v.Nulls.Get(j):
				s.out.SetNull(int(i))
				kept = append(kept, i)
			case vector.Of[bool](v)[j] != s.all:
				values[i] = !s.all
				s.out.Nulls.Clear(int(i))
			default:
				kept = append(kept, i)
			}
		}
		open = kept
	}
	s.open = open[:0]
	return failed, nil
}

// rowCompare is (a, b) < (c, d): the first pair that is not equal decides.
type rowCompare struct {
	pairs []comparedPair
	output
}

type comparedPair struct {
	args          [2]step
	holds         [2]*held
	strict, equal step
}

func (c *compiler) rowCompare(n *expr.RowCompare) (step, error) {
	s := &rowCompare{pairs: make([]comparedPair, len(n.Calls))}
	for i := range n.Calls {
		p := &s.pairs[i]
		for k := range 2 { // both operators are of one family, and take the same arguments
			var err error
			if p.args[k], err = c.compile(n.Calls[i].Args[k]); err != nil {
				return nil, err
			}
			p.holds[k] = &held{}
		}
		var err error
		if p.strict, err = c.callOn(n.Calls[i], p.holds[0], p.holds[1]); err != nil {
			return nil, err
		}
		if p.equal, err = c.callOn(n.Equal(i), p.holds[0], p.holds[1]); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *rowCompare) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	s.out.Init(types.BoolType, rowsFor(b, sel))
	values := vector.Of[bool](&s.out)
	open := append([]int32(nil), sel...)
	var failed *vector.RowError
	for k := range s.pairs {
		if len(open) == 0 {
			break
		}
		p, last := &s.pairs[k], k == len(s.pairs)-1
		for k, arg := range p.args {
			v, err := upTo(arg, b, &open, &failed)
			if err != nil {
				return nil, err
			}
			p.holds[k].v = v
		}
		v, err := upTo(p.strict, b, &open, &failed)
		if err != nil {
			return nil, err
		}
		e := v
		if !last {
			if e, err = upTo(p.equal, b, &open, &failed); err != nil {
				return nil, err
			}
		}
		kept := open[:0]
		for _, i := range open {
			j := v.Index(int(i))
			if v.Nulls.Get(j) {
				s.out.SetNull(int(i))
				continue
			}
			values[i] = vector.Of[bool](v)[j]
			if !last && vector.Of[bool](e)[e.Index(int(i))] {
				kept = append(kept, i)
			}
		}
		open = kept
	}
	return result(&s.out, failed)
}
