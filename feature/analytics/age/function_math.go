package age

import (
	"cmp"
	"math"

	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/fmath"
	sqlmath "datapunk/sql/builtin/math"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

func floatOf(name string, v any) float64 {
	supported(agtype.Number(v), name, v)
	return agtype.Float(v)
}

func (l *library) numbers() {
	builtin := sqlmath.Table()
	for _, name := range []string{"sin", "cos", "tan", "cot", "asin", "acos", "atan", "ceil", "floor", "sqrt", "exp", "log10"} {
		l.floatFunction(name, 1, builtin["d"+name])
	}
	l.floatFunction("log", 1, builtin["dlog1"])
	l.floatFunction("degrees", 1, builtin["degrees"])
	l.floatFunction("radians", 1, builtin["radians"])
	l.floatFunction("atan2", 2, builtin["datan2"])
	l.fixed("sign", 1, func(a []any) any { return int64(cmp.Compare(floatOf("sign", a[0]), 0)) })
	l.fixed("abs", 1, func(a []any) any {
		if math.Signbit(floatOf("abs", a[0])) {
			return agtype.Arithmetic('*', a[0], int64(-1))
		}
		return a[0]
	})
	l.pure("age_round"+variadic, func(a []any) any {
		arity("round", a, 1, 2)
		if x := floatOf("round", a[0]); len(a) == 1 {
			return math.Round(x)
		}
		digits := argument[int64](a[1], "round() precision must be an integer")
		return agtype.Float(raise.Must(agtype.Decimal(a[0]).Round(int(max(-1000, min(digits, 1000))))))
	})
	l.pure("age_pi()", func([]any) any { return math.Pi })
	l.pure("age_e()", func([]any) any { return math.E })
	l.script.WriteString(`CREATE FUNCTION age_rand() RETURNS agtype LANGUAGE sql VOLATILE RETURN float8_to_agtype(random());
CREATE FUNCTION age_timestamp() RETURNS agtype LANGUAGE sql STABLE RETURN int8_to_agtype((extract(epoch FROM statement_timestamp()) * 1000)::int8);
`)
}

// floatFunction adds a function that has the results of SQL's. As in AGE, an argument outside the domain yields null.
func (l *library) floatFunction(name string, n int, impl function.Impl) {
	l.fixed(name, n, func(a []any) any {
		args, out := make([]*vector.Vector, n), vector.New(types.Float8, 1)
		for i, v := range a {
			args[i] = vector.New(types.Float8, 1)
			vector.Of[float64](args[i])[0] = floatOf(name, v)
		}
		if impl.Eval(&function.Call{}, args, []int32{0}, out) == nil {
			return vector.Of[float64](out)[0]
		}
		if name == "exp" { // whose errors are overflow and underflow
			return fmath.Exp(agtype.Float(a[0]))
		}
		return nil
	})
}
