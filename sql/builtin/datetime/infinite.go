package datetime

import (
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

// checksOverflow reports whether intervals that wrap around in PostgreSQL 15 are errors.
func checksOverflow(c *function.Call) bool {
	return c.Env != nil && c.Env.Format != nil && compat.IntervalOverflow.In(c.Env.Format.Level)
}

// byOverflowRule makes a kernel that chooses between a wrapping and a checked operation.
func byOverflowRule[A, B any](wrapping, checked func(A, B) (interval, error)) function.Impl {
	return function.Map2C(func(c *function.Call, a A, b B) (interval, error) {
		v, err := checked(a, b)
		if err != nil && !checksOverflow(c) {
			return wrapping(a, b)
		}
		return v, err
	})
}

// subtractWrapping subtracts timestamps with the overflow behaviour and the error message of PostgreSQL 15.
func subtractWrapping(a, b timestamp) (interval, error) {
	if a == b && !a.IsFinite() {
		return interval{}, pgerr.New(pgerr.DatetimeValueOutOfRange, "cannot subtract infinite timestamps")
	}
	return a.Sub(b)
}

// requireFinite rejects an infinite interval in an operation on a time of day.
func requireFinite(v interval, verb, preposition string) error {
	if v.IsFinite() {
		return nil
	}
	return pgerr.Newf(pgerr.DatetimeValueOutOfRange, "cannot %s infinite interval %s time", verb, preposition)
}

// timeArithmetic adds the operators between intervals and the named type, which is time or timetz.
func timeArithmetic[T any](t function.Table, name string, add, subtract func(T, interval) T) {
	plus := func(u T, v interval) (T, error) { return add(u, v), requireFinite(v, "add", "to") }
	t[name+"_pl_interval"] = function.Map2E(plus)
	t["interval_pl_"+name+"(interval,"+name+")"] = function.Map2E(func(v interval, u T) (T, error) { return plus(u, v) })
	t[name+"_mi_interval"] = function.Map2E(func(u T, v interval) (T, error) { return subtract(u, v), requireFinite(v, "subtract", "from") })
}

type ageFunc = func(c *function.Call, a, b timestamp) (interval, error)

// ages adds both forms of age for the named type, whose midnight is in the zone that in returns.
func ages(t function.Table, name string, in func(*function.Call) *datetime.Zone, age ageFunc) {
	revised := func(c *function.Call, a, b timestamp) (interval, error) {
		if !a.IsFinite() || !b.IsFinite() {
			return a.Sub(b)
		}
		return age(c, a, b)
	}
	untilToday := func(f ageFunc) function.Impl {
		return function.Map1C(func(c *function.Call, u timestamp) (interval, error) {
			today, err := timestamp(c.Env.Clock.Transaction()).DateIn(c.Env.Zone()).TimestampTZ(in(c))
			if err != nil {
				return interval{}, err
			}
			return f(c, today, u)
		})
	}
	t[name+"_age"], t["age("+name+")"] = function.Map2C(age), untilToday(age)
	t.Revise(name+"_age", compat.InfiniteAge, function.Map2C(revised))
	t.Revise("age("+name+")", compat.InfiniteAge, untilToday(revised))
}
