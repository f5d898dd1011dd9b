package function

import (
	"unsafe"

	"datapunk/types/vector"
)

// The Map functions build a kernel from a plain Go function over one row. Type parameters are the layouts' Go types: bool,
// int16, int32, int64, float32, float64, numeric.Decimal, datetime.Interval, datetime.TimeTZ, a named type of the same layout
// (datetime.Date, datetime.Timestamp), and string or []byte for types.Bytes. Strings and bytes passed to f are valid as long as
// the batch (V3).
//
// The digit in a name is the number of arguments. With the suffix E, f can fail, and its error is attributed to the row. With
// the suffix C, f also receives the Call. Use Row for a function that handles nulls itself.

// argument reads the values of a vector as those of a Go type.
type argument[T any] struct {
	values []T
	mask   int
	of     *vector.Vector // set instead of values for text and bytes
}

// long reports whether T is a Go type for the layout types.Bytes.
func long[T any]() bool {
	switch any((*T)(nil)).(type) {
	case *string, *[]byte:
		return true
	}
	return false
}

func argumentOf[T any](v *vector.Vector) argument[T] {
	if long[T]() {
		return argument[T]{of: v}
	}
	return argument[T]{values: vector.Of[T](v), mask: v.Mask()}
}

// at returns the value of row i. It is just small enough to be inlined, like set.
func (a *argument[T]) at(i int) T {
	if a.of == nil {
		return a.values[i&a.mask]
	}
	return a.bytes(i)
}

// bytes is at for a string or []byte. The cast is valid for both, since a string header is a prefix of a slice header.
//
//go:noinline
func (a *argument[T]) bytes(i int) T {
	b := a.of.Bytes(i)
	return *(*T)(unsafe.Pointer(&b))
}

// result writes values of a Go type to a vector.
type result[R any] argument[R]

func resultOf[R any](out *vector.Vector) result[R] { return result[R](argumentOf[R](out)) }

func (r *result[R]) set(i int, value R) {
	if r.of == nil {
		r.values[i] = value
	} else {
		setBytes(r.of, i, *(*string)(unsafe.Pointer(&value)))
	}
}

//go:noinline
func setBytes(v *vector.Vector, i int, s string) { v.SetString(i, s) }

// Map1 is a strict function of one argument that cannot fail.
func Map1[A, R any](f func(A) R) Impl {
	return Impl{Eval: func(_ *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a := argumentOf[A](args[0])
		r := resultOf[R](out)
		for _, i := range sel {
			r.set(int(i), f(a.at(int(i))))
		}
		return nil
	}}
}

// Map2 is a strict function of two arguments that cannot fail.
func Map2[A, B, R any](f func(A, B) R) Impl {
	return Impl{Eval: func(_ *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a := argumentOf[A](args[0])
		b := argumentOf[B](args[1])
		r := resultOf[R](out)
		for _, i := range sel {
			r.set(int(i), f(a.at(int(i)), b.at(int(i))))
		}
		return nil
	}}
}

// Map1E is a strict function of one argument that can fail.
func Map1E[A, R any](f func(A) (R, error)) Impl {
	return rowWise(func(_ *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a, r := argumentOf[A](args[0]), resultOf[R](out)
		for _, i := range sel {
			value, err := f(a.at(int(i)))
			if err != nil {
				return &vector.RowError{Row: int(i), Err: err}
			}
			r.set(int(i), value)
		}
		return nil
	})
}

// Map2E is a strict function of two arguments that can fail.
func Map2E[A, B, R any](f func(A, B) (R, error)) Impl {
	return rowWise(func(_ *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a, b, r := argumentOf[A](args[0]), argumentOf[B](args[1]), resultOf[R](out)
		for _, i := range sel {
			value, err := f(a.at(int(i)), b.at(int(i)))
			if err != nil {
				return &vector.RowError{Row: int(i), Err: err}
			}
			r.set(int(i), value)
		}
		return nil
	})
}

func rowWise(kernel Kernel) Impl { return Impl{Eval: kernel, CanRaise: true, RowWise: true} }

// Map3E is a strict function of three arguments that can fail.
func Map3E[A, B, C, R any](f func(A, B, C) (R, error)) Impl {
	return Map3C(func(_ *Call, a A, b B, c C) (R, error) { return f(a, b, c) })
}

// Map0C is a function without arguments that sees its call.
func Map0C[R any](f func(*Call) (R, error)) Impl {
	return rowWise(func(call *Call, _ []*vector.Vector, sel []int32, out *vector.Vector) error {
		return each(sel, out, func(int) (R, error) { return f(call) })
	})
}

// Map1C is a strict function of one argument that sees its call.
func Map1C[A, R any](f func(*Call, A) (R, error)) Impl {
	return rowWise(func(call *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a, r := argumentOf[A](args[0]), resultOf[R](out)
		for _, i := range sel {
			value, err := f(call, a.at(int(i)))
			if err != nil {
				return &vector.RowError{Row: int(i), Err: err}
			}
			r.set(int(i), value)
		}
		return nil
	})
}

// Map2C is a strict function of two arguments that sees its call.
func Map2C[A, B, R any](f func(*Call, A, B) (R, error)) Impl {
	return rowWise(func(call *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a, b, r := argumentOf[A](args[0]), argumentOf[B](args[1]), resultOf[R](out)
		for _, i := range sel {
			value, err := f(call, a.at(int(i)), b.at(int(i)))
			if err != nil {
				return &vector.RowError{Row: int(i), Err: err}
			}
			r.set(int(i), value)
		}
		return nil
	})
}

// Map3C is a strict function of three arguments that sees its call.
func Map3C[A, B, C, R any](f func(*Call, A, B, C) (R, error)) Impl {
	return rowWise(func(call *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a := argumentOf[A](args[0])
		b := argumentOf[B](args[1])
		c := argumentOf[C](args[2])
		return each(sel, out, func(i int) (R, error) { return f(call, a.at(i), b.at(i), c.at(i)) })
	})
}

// Map4C is a strict function of four arguments that sees its call.
func Map4C[A, B, C, D, R any](f func(*Call, A, B, C, D) (R, error)) Impl {
	return rowWise(func(call *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		a := argumentOf[A](args[0])
		b := argumentOf[B](args[1])
		c := argumentOf[C](args[2])
		d := argumentOf[D](args[3])
		return each(sel, out, func(i int) (R, error) { return f(call, a.at(i), b.at(i), c.at(i), d.at(i)) })
	})
}

func each[R any](sel []int32, out *vector.Vector, f func(i int) (R, error)) error {
	r := resultOf[R](out)
	for _, i := range sel {
		value, err := f(int(i))
		if err != nil {
			return &vector.RowError{Row: int(i), Err: err}
		}
		r.set(int(i), value)
	}
	return nil
}

// Row makes a kernel that handles one row at a time and sees every argument
// itself, nulls included: for functions that are not strict, may return null
// (out.SetNull), or build their result in place.
func Row(f func(c *Call, args []*vector.Vector, i int, out *vector.Vector) error) Impl {
	return rowWise(func(c *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		for _, i := range sel {
			if err := f(c, args, int(i), out); err != nil {
				return &vector.RowError{Row: int(i), Err: err}
			}
		}
		return nil
	})
}
