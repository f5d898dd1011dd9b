package agtype

import (
	"math"
	"slices"
	"strings"

	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/fmath"
	"datapunk/internal/pgerr"
	"datapunk/types/numeric"
)

// Operators are the arithmetic operators.
const Operators = "+-*/%^"

// OperatorFunction returns the name of the SQL function behind one of Operators.
func OperatorFunction(op byte) string {
	return "agtype_" + [...]string{"add", "sub", "mul", "div", "mod", "pow"}[strings.IndexByte(Operators, op)]
}

// Arithmetic applies one of Operators. + also concatenates, and - removes keys or elements.
func Arithmetic(op byte, a, b any) any {
	switch {
	case op == '+' && (!Scalar(Fields(a)) || !Scalar(Fields(b))):
		return Concat(a, b)
	case op == '-' && !Scalar(a):
		return remove(a, b)
	case a == nil || b == nil:
		return nil
	case op == '+' && (Is[string](a) || Is[string](b)) && !Is[bool](a) && !Is[bool](b):
		x, y := concatenated(a), concatenated(b)
		raise.If(budget.Check(int64(len(x) + len(y))))
		return x + y
	case !Number(a) || !Number(b):
		raise.Invalid("Invalid input parameter types for %s", OperatorFunction(op))
	case Is[numeric.Decimal](a) || Is[numeric.Decimal](b):
		type d = numeric.Decimal
		apply := [...]func(d, d) (d, error){d.Add, d.Sub, d.Mul, d.Div, d.Mod, numeric.Power}[strings.IndexByte(Operators, op)]
		return raise.Must(apply(Decimal(a), Decimal(b)))
	case (op == '/' || op == '%') && Float(b) == 0:
		raise.Errorf(pgerr.DivisionByZero, "division by zero")
	case op != '^' && Is[int64](a) && Is[int64](b):
		return integerArithmetic(op, a.(int64), b.(int64))
	}
	x, y := Float(a), Float(b)
	switch op {
	case '+':
		return x + y
	case '-':
		return x - y
	case '*':
		return x * y
	case '/':
		return x / y
	case '%':
		return math.Mod(x, y)
	}
	return fmath.Pow(x, y)
}

func concatenated(v any) string {
	if Is[float64](v) {
		return Text(v)
	}
	return Plain(v)
}

func integerArithmetic(op byte, x, y int64) int64 {
	switch op {
	case '+':
		checkRange((x+y > x) == (y > 0))
		return x + y
	case '-':
		checkRange((x-y < x) == (y > 0))
		return x - y
	case '*':
		checkRange(x == 0 || x*y/x == y && (x != -1 || y != math.MinInt64))
		return x * y
	case '/':
		checkRange(y != -1 || x != math.MinInt64)
		return x / y
	}
	return x % y
}

// AsList returns a list unchanged, and any other value as its only element.
func AsList(v any) List {
	if list, ok := v.(List); ok {
		return list
	}
	return List{v}
}

// Concat implements ||: it merges two maps, and otherwise makes a list.
func Concat(a, b any) any {
	switch {
	case Is[Map](a) && Is[Map](b):
		return NewMap(slices.Concat(a.(Map), b.(Map)))
	case Is[Map](a) && Scalar(Fields(b)):
		raise.Invalid("invalid right operand for agtype concatenation")
	case Is[Map](b) && Scalar(Fields(a)):
		raise.Invalid("invalid left operand for agtype concatenation")
	}
	return slices.Concat(AsList(a), AsList(b))
}

func remove(from, what any) any {
	list, isList := from.(List)
	gone := map[any]bool{}
	for _, key := range AsList(what) {
		if isList && !Is[int64](key) {
			raise.Invalid("expected agtype integer, not agtype %s", KindOf(key))
		} else if !isList && !Is[string](key) {
			raise.Invalid("expected agtype string, not agtype %s", KindOf(key))
		}
		gone[key] = true
	}
	if !isList {
		return slices.DeleteFunc(slices.Clone(from.(Map)), func(p Pair) bool { return gone[p.Key] })
	}
	var kept List
	for i, e := range list {
		if !gone[int64(i)] && !gone[int64(i-len(list))] {
			kept = append(kept, e)
		}
	}
	return kept
}
