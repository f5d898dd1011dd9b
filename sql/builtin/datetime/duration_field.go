package datetime

import (
	"slices"
	"strings"

	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// The common fields of many times or intervals are computed by arithmetic.

func timeFields(impl function.Impl) function.Impl {
	return withFields(impl, func(unit string, v *vector.Vector, sel []int32, out *vector.Vector) bool {
		times := vector.Of[int64](v)
		if unit == "epoch" {
			return putMicros(sel, out, func(i int32) int64 { return times[i] })
		}
		return clockField(unit, sel, out, func(i int32) int64 { return times[i] })
	})
}

func intervalFields(impl function.Impl) function.Impl {
	return withFields(impl, func(unit string, v *vector.Vector, sel []int32, out *vector.Vector) bool {
		values := vector.Of[interval](v)
		switch {
		case slices.ContainsFunc(sel, func(i int32) bool {
			return values[i].Months != 0 || values[i].Days > maxDays || values[i].Days < -maxDays || !ordinary(values[i].Micros)
		}):
			return false
		case unit == "epoch":
			return putMicros(sel, out, func(i int32) int64 { return int64(values[i].Days)*day + values[i].Micros })
		case unit == "day":
			return putScaled(sel, out, 0, 1, func(i int32) int64 { return int64(values[i].Days) })
		}
		return clockField(unit, sel, out, func(i int32) int64 { return values[i].Micros })
	})
}

// withFields puts a kernel for a constant field before a general one. It reports whether it has computed the rows.
func withFields(impl function.Impl, fast func(unit string, v *vector.Vector, sel []int32, out *vector.Vector) bool) function.Impl {
	general := impl.Eval
	impl.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if batchable(c, args, 1, sel) && fast(strings.ToLower(args[0].String(0)), args[1], sel, out) {
			return nil
		}
		return general(c, args, sel, out)
	}
	return impl
}

func clockField(unit string, sel []int32, out *vector.Vector, micros func(row int32) int64) bool {
	switch unit {
	case "hour":
		return putScaled(sel, out, 0, 1, func(i int32) int64 { return micros(i) / hour })
	case "minute":
		return putScaled(sel, out, 0, 1, func(i int32) int64 { return micros(i) / int64(minute) % 60 })
	case "second":
		return putSeconds(sel, out, func(i int32) int64 { return micros(i) % int64(minute) })
	}
	return false
}

// putSeconds writes the field of seconds, from the microseconds of the minute.
func putSeconds(sel []int32, out *vector.Vector, micros func(row int32) int64) bool {
	if out.Phys() != types.Float64 {
		return putMicros(sel, out, micros)
	}
	r := vector.Of[float64](out)
	for _, i := range sel {
		r[i] = datetime.Seconds(micros(i))
	}
	return true
}

// putMicros writes microseconds as seconds.
func putMicros(sel []int32, out *vector.Vector, micros func(row int32) int64) bool {
	return putScaled(sel, out, 6, second, micros)
}

// putScaled writes value/divisor, where divisor is 10^scale, as float8 or numeric. It fails if out has numerics of another scale.
func putScaled(sel []int32, out *vector.Vector, scale int, divisor float64, value func(row int32) int64) bool {
	if out.Phys() == types.Float64 {
		r := vector.Of[float64](out)
		for _, i := range sel {
			r[i] = float64(value(i)) / divisor
		}
		return true
	}
	r := out.Scale(scale)
	if r == nil {
		return false
	}
	for _, i := range sel {
		r[i] = value(i)
	}
	return true
}
