// Package loop has the code that the packages of sql/builtin share: vectorized comparison kernels, and PostgreSQL's hash
// functions.
//
// A comparison runs for each row of a scan, so these loops select the operator outside the loop, handle constants by masks
// instead of branches, and do not allocate.
//
// Invariant: a kernel built here writes only the rows in sel, and never fails.
package loop

import (
	"cmp"
	"math"
	"unsafe"

	"datapunk/internal/simd"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// Op is a comparison operator.
type Op uint8

// The operators.
const (
	EQ Op = iota
	NE
	LT
	LE
	GT
	GE
)

// Suffixes are the ends of the names that PostgreSQL gives comparison functions.
var Suffixes = [...]string{EQ: "eq", NE: "ne", LT: "lt", LE: "le", GT: "gt", GE: "ge"}

// Holds reports whether an operator holds for the outcome of a three-way comparison.
func (op Op) Holds(order int) bool {
	switch op {
	case EQ:
		return order == 0
	case NE:
		return order != 0
	case LT:
		return order < 0
	case LE:
		return order <= 0
	case GT:
		return order > 0
	}
	return order >= 0
}

// Integer is the layouts of whole numbers, and named types of them.
type Integer interface {
	~int16 | ~int32 | ~int64 | ~uint64
}

// Ints compares two columns of whole numbers, of any two widths.
func Ints[A, B Integer](op Op) function.Impl {
	run := func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a, b, r := vector.Of[A](args[0]), vector.Of[B](args[1]), vector.Of[bool](out)
		ma, mb := args[0].Mask(), args[1].Mask()
		if args[1].Const && !args[0].Const {
			Against(op, a, int64(b[0]), sel, r)
			return nil
		}
		if same, ok := any(b).([]A); ok && ma&mb != 0 && vector.IsSequence(sel) {
			x, y := a[:len(sel)], same[:len(sel)]
			if op == LT || op == GE {
				x, y = y, x
			}
			sel = sel[simd.Compare(r, x, y, op == EQ || op == NE, op == NE || op == LE || op == GE):]
		}
		switch op {
		case EQ:
			for _, i := range sel {
				r[i] = int64(a[int(i)&ma]) == int64(b[int(i)&mb])
			}
		case NE:
			for _, i := range sel {
				r[i] = int64(a[int(i)&ma]) != int64(b[int(i)&mb])
			}
		case LT:
			for _, i := range sel {
				r[i] = int64(a[int(i)&ma]) < int64(b[int(i)&mb])
			}
		case LE:
			for _, i := range sel {
				r[i] = int64(a[int(i)&ma]) <= int64(b[int(i)&mb])
			}
		case GT:
			for _, i := range sel {
				r[i] = int64(a[int(i)&ma]) > int64(b[int(i)&mb])
			}
		case GE:
			for _, i := range sel {
				r[i] = int64(a[int(i)&ma]) >= int64(b[int(i)&mb])
			}
		}
		return nil
	}
	return function.Impl{Eval: run, Speculative: simd.Enabled && unsafe.Sizeof(A(0)) >= 4 && unsafe.Sizeof(B(0)) >= 4, Whole: func(a, b int64) (int64, bool) {
		if op.Holds(cmp.Compare(a, b)) {
			return 1, true
		}
		return 0, true
	}}
}

// Against compares the rows of sel with one number.
func Against[A Integer](op Op, a []A, b int64, sel []int32, out []bool) {
	// For every operator, either the numbers that satisfy it form one interval, or (not) the others do.
	low, high, not := b, b, op == NE
	switch op {
	case LE, GT:
		low, not = math.MinInt64, op == GT
	case GE, LT:
		high, not = math.MaxInt64, op == LT
	}
	from, width := uint64(low), uint64(high)-uint64(low)
	if vector.IsSequence(sel) {
		n := len(sel)
		done := simd.InRange(out, a[:n], low, high, not)
		out = out[done:n]
		for i, x := range a[done:n] {
			out[i] = (uint64(int64(x))-from <= width) != not
		}
		return
	}
	for _, i := range sel {
		out[i] = (uint64(int64(a[i]))-from <= width) != not
	}
}

// Unsigned compares two columns of 64-bit numbers without sign.
func Unsigned(op Op) function.Impl {
	return Compare(op, func(_ *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
		x, y := vector.Of[uint64](a)[i], vector.Of[uint64](b)[j]
		switch {
		case x < y:
			return -1
		case x > y:
			return 1
		}
		return 0
	})
}

// Float is the layouts of floats.
type Float interface{ float32 | float64 }

// Floats compares two columns of floats; NaN equals NaN and is above the rest.
func Floats[A, B Float](op Op) function.Impl {
	run := func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a, b, r := vector.Of[A](args[0]), vector.Of[B](args[1]), vector.Of[bool](out)
		ma, mb := args[0].Mask(), args[1].Mask()
		switch op {
		case EQ, NE:
			for _, i := range sel {
				x, y := float64(a[int(i)&ma]), float64(b[int(i)&mb])
				r[i] = (x == y || x != x && y != y) == (op == EQ)
			}
		case LT, GE:
			for _, i := range sel {
				x, y := float64(a[int(i)&ma]), float64(b[int(i)&mb])
				r[i] = (x < y || y != y && x == x) == (op == LT)
			}
		case GT, LE:
			for _, i := range sel {
				x, y := float64(a[int(i)&ma]), float64(b[int(i)&mb])
				r[i] = (x > y || x != x && y == y) == (op == GT)
			}
		}
		return nil
	}
	return function.Impl{Eval: run}
}

// CompareFloats is the order of Floats.
func CompareFloats(x, y float64) int {
	switch {
	case x < y:
		return -1
	case x > y:
		return 1
	case x == y:
		return 0
	case x != x && y != y:
		return 0
	case x != x:
		return 1
	}
	return -1
}

// outcomes returns whether an operator holds, by 1 plus the sign of a comparison.
func (op Op) outcomes() [3]bool { return [3]bool{op.Holds(-1), op.Holds(0), op.Holds(1)} }

// Bools compares two columns of truth values.
func Bools(op Op) function.Impl {
	holds := op.outcomes()
	return function.Impl{Eval: func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a, b, r := vector.Of[uint8](args[0]), vector.Of[uint8](args[1]), vector.Of[bool](out)
		ma, mb := args[0].Mask(), args[1].Mask()
		for _, i := range sel {
			r[i] = holds[1+a[int(i)&ma]&1-b[int(i)&mb]&1]
		}
		return nil
	}}
}

// Order is a three-way comparison of row i of a and row j of b; constant vectors
// have row 0 alone.
type Order func(c *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int

// Compare compares two columns by an order.
func Compare(op Op, order Order) function.Impl {
	holds := op.outcomes()
	return function.Impl{Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		r, ma, mb := vector.Of[bool](out), args[0].Mask(), args[1].Mask()
		for _, i := range sel {
			r[i] = holds[1+Sign(order(c, args[0], int(i)&ma, args[1], int(i)&mb))]
		}
		return nil
	}}
}

// Cmp is a btree support function: the sign of an order.
func Cmp(order Order) function.Impl {
	return function.Impl{Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		r, ma, mb := vector.Of[int32](out), args[0].Mask(), args[1].Mask()
		for _, i := range sel {
			r[i] = int32(Sign(order(c, args[0], int(i)&ma, args[1], int(i)&mb)))
		}
		return nil
	}}
}

// Sign is -1, 0 or 1.
func Sign(n int) int { return min(max(n, -1), 1) }

// Pick returns the greater or the smaller of two values (larger and smaller functions).
func Pick(greater bool, order Order) function.Impl {
	return function.Impl{Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		ma, mb := args[0].Mask(), args[1].Mask()
		for _, i := range sel {
			first := order(c, args[0], int(i)&ma, args[1], int(i)&mb) > 0
			if first == greater {
				out.Set(int(i), args[0], int(i))
			} else {
				out.Set(int(i), args[1], int(i))
			}
		}
		return nil
	}}
}

// Values is an order of layouts' Go types.
func Values[A, B any](compare func(a A, b B) int) Order {
	return func(_ *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
		return compare(vector.Of[A](a)[i], vector.Of[B](b)[j])
	}
}

// Bytewise orders byte strings.
func Bytewise(_ *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
	return vector.Compare(a, i, b, j)
}

// inline is the maximum length of a value that is stored in a view itself.
const inline = 12

// BytesEqual is equality of byte strings.
func BytesEqual(op Op) function.Impl {
	want := op == EQ
	return function.Impl{Eval: func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a, b, r := args[0], args[1], vector.Of[bool](out)
		if a.Const {
			a, b = b, a
		}
		views := vector.Of[vector.View](a)
		if b.Const && !a.Const {
			one := vector.Of[vector.View](b)[0]
			if one.Len <= inline {
				for _, i := range sel {
					r[i] = (views[i] == one) == want
				}
				return nil
			}
			for _, i := range sel {
				v := &views[i]
				r[i] = (v.Len == one.Len && v.Prefix == one.Prefix && vector.Equal(a, int(i), b, 0)) == want
			}
			return nil
		}
		for _, i := range sel {
			r[i] = vector.Equal(a, int(i), b, int(i)) == want
		}
		return nil
	}}
}

// AllValues is All for an order of a layout's Go type.
func AllValues[T any](t function.Table, prefix string, compare func(a, b T) int) {
	for op, suffix := range Suffixes {
		holds := Op(op).outcomes()
		t[prefix+suffix] = function.Impl{Eval: func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
			a, b, r := vector.Of[T](args[0]), vector.Of[T](args[1]), vector.Of[bool](out)
			ma, mb := args[0].Mask(), args[1].Mask()
			for _, i := range sel {
				r[i] = holds[1+Sign(compare(a[int(i)&ma], b[int(i)&mb]))]
			}
			return nil
		}}
	}
}

// All adds the six operators of an order to a table, under prefix and the usual
// suffixes.
func All(t function.Table, prefix string, order Order) {
	for op, suffix := range Suffixes {
		t[prefix+suffix] = Compare(Op(op), order)
	}
}
