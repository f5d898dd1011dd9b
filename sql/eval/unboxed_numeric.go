package eval

import (
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// unboxedNumeric is Unboxed for an expression of type numeric. It also gives up at very long numbers.
type unboxedNumeric func() (numeric.Decimal, bool)

func unboxNumeric(v *vector.Vector) (numeric.Decimal, bool) {
	if v == nil || v.Phys() != types.Numeric || v.Nulls.Get(0) {
		return numeric.Zero, false
	}
	d := v.Number(0)
	return d, d.HeapBytes() == 0
}

// unboxedNumericOf returns nil if a step has no such form.
func unboxedNumericOf(s step, depth int) unboxedNumeric {
	if depth--; depth < 0 {
		return nil
	}
	switch s := s.(type) {
	case *constant:
		d, ok := unboxNumeric(s.v)
		return func() (numeric.Decimal, bool) { return d, ok }
	case *frozen:
		return func() (numeric.Decimal, bool) { return unboxNumeric(s.value()) }
	case *param:
		return func() (numeric.Decimal, bool) {
			if s.n > len(s.env.Params) {
				return numeric.Zero, false
			}
			return unboxNumeric(s.env.Params[s.n-1])
		}
	case *coalesce:
		return unboxedNumericOf(s.args[0], depth)
	case *caseStep:
		return unboxedCase(s, depth, unboxedNumericOf)
	case *call:
		if s.fn.IsBuiltin() {
			return s.unboxedNumeric(depth)
		}
	}
	return nil
}

func (s *call) unboxedNumeric(depth int) unboxedNumeric {
	switch s.fn.Source {
	case "int2_numeric", "int4_numeric", "int8_numeric":
		if arg := unboxedOf(s.args[0], depth); arg != nil {
			return func() (numeric.Decimal, bool) {
				x, ok := arg()
				return numeric.FromInt64(x), ok
			}
		}
	case "numeric_uminus":
		return numericUnary(s.args[0], depth, numeric.Decimal.Neg)
	case "numeric_abs":
		return numericUnary(s.args[0], depth, numeric.Decimal.Abs)
	case "numeric_add":
		return numericBinary(unboxedNumericOf(s.args[0], depth), unboxedNumericOf(s.args[1], depth), numeric.Decimal.Add)
	case "numeric_sub":
		return numericBinary(unboxedNumericOf(s.args[0], depth), unboxedNumericOf(s.args[1], depth), numeric.Decimal.Sub)
	case "numeric_mul":
		return numericBinary(unboxedNumericOf(s.args[0], depth), unboxedNumericOf(s.args[1], depth), numeric.Decimal.Mul)
	}
	return nil
}

func numericUnary(s step, depth int, op func(numeric.Decimal) numeric.Decimal) unboxedNumeric {
	arg := unboxedNumericOf(s, depth)
	if arg == nil {
		return nil
	}
	return func() (numeric.Decimal, bool) {
		d, ok := arg()
		if !ok {
			return d, false
		}
		return op(d), true
	}
}

func numericBinary(left, right unboxedNumeric, op func(a, b numeric.Decimal) (numeric.Decimal, error)) unboxedNumeric {
	if left == nil || right == nil {
		return nil
	}
	return func() (numeric.Decimal, bool) {
		a, okA := left()
		b, okB := right()
		if !okA || !okB {
			return a, false
		}
		d, err := op(a, b)
		return d, err == nil && d.HeapBytes() == 0
	}
}

// numericComparisons has, by prosrc, the results for a left operand that is less, equal and greater.
var numericComparisons = map[string]*[3]int64{
	"numeric_lt": {1, 0, 0}, "numeric_le": {1, 1, 0}, "numeric_eq": {0, 1, 0},
	"numeric_ne": {1, 0, 1}, "numeric_ge": {0, 1, 1}, "numeric_gt": {0, 0, 1},
}

func compareUnboxed(outcomes *[3]int64, args []step, depth int) Unboxed {
	left, right := unboxedNumericOf(args[0], depth), unboxedNumericOf(args[1], depth)
	if left == nil || right == nil {
		return nil
	}
	return func() (int64, bool) {
		a, okA := left()
		b, okB := right()
		if !okA || !okB {
			return 0, false
		}
		return outcomes[1+min(max(a.Cmp(b), -1), 1)], true
	}
}
