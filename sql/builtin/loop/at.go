package loop

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// At returns row i's value of a layout other than bytes.
func At[T any](v *vector.Vector, i int) T { return vector.Of[T](v)[v.Index(i)] }

// Put writes row i's value of a layout other than bytes.
func Put[T any](v *vector.Vector, i int, value T) { vector.Of[T](v)[i] = value }

// AnyNull reports whether any argument is null in row i.
func AnyNull(args []*vector.Vector, i int) bool {
	for _, a := range args {
		if a.Null(i) {
			return true
		}
	}
	return false
}

// Spread returns a variadic call's arguments in row i as single values: as written, or the elements of the
// array given with VARIADIC. ok is false if that array is null.
func Spread(c *function.Call, args []*vector.Vector, i int) (values []*vector.Vector, rows []int, ok bool, err error) {
	if !c.Variadic {
		for _, a := range args {
			values, rows = append(values, a), append(rows, i)
		}
		return values, rows, true, nil
	}
	last := args[len(args)-1]
	if last.Null(i) {
		return nil, nil, false, nil
	}
	a, err := array.Decode(last.Bytes(i), last.Type.Root().Elem)
	if err != nil {
		return nil, nil, false, err
	}
	for k := range a.N {
		values, rows = append(values, a.Elems), append(rows, k)
	}
	return values, rows, true, nil
}

// Fail puts an error on a row.
func Fail(row int32, err error) error { return &vector.RowError{Row: int(row), Err: err} }

// RangeError is 22003 for a type, by its SQL name.
func RangeError(name string) error {
	return pgerr.New(pgerr.NumericValueOutOfRange, name+" out of range")
}

// Overflow and the following functions return the errors of arithmetic.
func Overflow() error {
	return pgerr.New(pgerr.NumericValueOutOfRange, "value out of range: overflow")
}
func Underflow() error {
	return pgerr.New(pgerr.NumericValueOutOfRange, "value out of range: underflow")
}
func DivisionByZero() error { return pgerr.New(pgerr.DivisionByZero, "division by zero") }
