package datetime

import (
	"cmp"
	"math"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// asTimestamp takes a date to the timestamps, those past its range to the ends.
func asTimestamp(d date) timestamp {
	switch d {
	case datetime.DateInfinity:
		return datetime.TimestampInfinity
	case datetime.DateNegInfinity:
		return datetime.TimestampNegInfinity
	}
	t, err := d.Timestamp()
	if err != nil {
		return math.MaxInt64 - 1
	}
	return t
}

// toUTC takes a local time to UTC for a comparison.
func toUTC(c *function.Call, t timestamp) timestamp {
	if !t.IsFinite() {
		return t
	}
	u, err := t.ToUTC(c.Env.Zone())
	if err != nil {
		if t > 0 {
			return math.MaxInt64 - 1
		}
		return math.MinInt64 + 1
	}
	return u
}

func dateUTC(c *function.Call, d date) timestamp { return toUTC(c, asTimestamp(d)) }

// operand converts the selected rows of a comparison's operand to timestamps, in scratch if they are not yet.
type operand func(c *function.Call, v *vector.Vector, sel []int32, scratch *vector.Vector) *vector.Vector

func unconverted(_ *function.Call, v *vector.Vector, _ []int32, _ *vector.Vector) *vector.Vector {
	return v
}

func convertedBy[T any](convert func(*function.Call, T) timestamp) operand {
	return func(c *function.Call, v *vector.Vector, sel []int32, scratch *vector.Vector) *vector.Vector {
		if scratch.Init(types.Timestamp, v.Cap()); v.Const {
			scratch.Const, sel = true, vector.Sequence(nil, 1)
		}
		from, to := vector.Of[T](v), vector.Of[timestamp](scratch)
		for _, i := range sel {
			to[i] = convert(c, from[i])
		}
		return scratch
	}
}

// mixed runs a kernel for timestamps on converted operands.
func mixed(left, right operand, kernel function.Impl) function.Impl {
	type state struct {
		scratch [2]vector.Vector
		args    [2]*vector.Vector
	}
	return function.Impl{Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		s, ok := c.State.(*state)
		if !ok {
			s = new(state)
			c.State = s
		}
		s.args[0], s.args[1] = left(c, args[0], sel, &s.scratch[0]), right(c, args[1], sel, &s.scratch[1])
		return kernel.Eval(c, s.args[:], sel, out)
	}}
}

// byDay compares dates with a constant timestamp as day numbers, and passes other cases to another kernel.
func byDay(op loop.Op, other function.Impl) function.Impl {
	return function.Impl{Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if !args[1].Const || args[0].Const || args[1].Null(0) {
			return other.Eval(c, args, sel, out)
		}
		moment := vector.Of[timestamp](args[1])[0]
		if !moment.IsFinite() {
			return other.Eval(c, args, sel, out)
		}
		const micros = 24 * 3600 * 1e6
		day, begun := int64(moment)/micros, int64(moment)%micros
		if begun < 0 {
			day, begun = day-1, begun+micros
		}
		by := op
		if begun > 0 {
			switch op {
			case loop.EQ, loop.NE:
				day = math.MaxInt32 + 1 // which is no date
			case loop.LT:
				by = loop.LE
			case loop.GE:
				by = loop.GT
			}
		}
		loop.Against(by, vector.Of[int32](args[0]), day, sel, vector.Of[bool](out))
		return nil
	}}
}

func comparisons(t function.Table) {
	ints := func(prefix string, kernel func(loop.Op) function.Impl) {
		for op, suffix := range loop.Suffixes {
			t[prefix+suffix] = kernel(loop.Op(op))
		}
	}
	ints("date_", loop.Ints[int32, int32])
	ints("timestamp_", loop.Ints[int64, int64])
	ints("time_", loop.Ints[int64, int64])
	t["date_cmp"] = loop.Cmp(loop.Values(func(a, b int32) int { return cmp.Compare(a, b) }))
	int64s := loop.Values(func(a, b int64) int { return cmp.Compare(a, b) })
	t["timestamp_cmp"], t["time_cmp"] = loop.Cmp(int64s), loop.Cmp(int64s)
	t["date_larger"] = function.Map2(func(a, b int32) int32 { return max(a, b) })
	t["date_smaller"] = function.Map2(func(a, b int32) int32 { return min(a, b) })
	for _, prefix := range []string{"timestamp", "time"} {
		t[prefix+"_larger"] = function.Map2(func(a, b int64) int64 { return max(a, b) })
		t[prefix+"_smaller"] = function.Map2(func(a, b int64) int64 { return min(a, b) })
	}
	spans, zoned := loop.Values(interval.Cmp), loop.Values(clockTZ.Cmp)
	loop.AllValues(t, "interval_", interval.Cmp)
	loop.AllValues(t, "timetz_", clockTZ.Cmp)
	t["interval_cmp"], t["timetz_cmp"] = loop.Cmp(spans), loop.Cmp(zoned)
	t["interval_larger"], t["interval_smaller"] = loop.Pick(true, spans), loop.Pick(false, spans)
	t["timetz_larger"], t["timetz_smaller"] = loop.Pick(true, zoned), loop.Pick(false, zoned)
	cross := func(left, right string, a, b operand) {
		for _, suffix := range append(loop.Suffixes[:], "cmp") {
			t[left+"_"+suffix+"_"+right] = mixed(a, b, t["timestamp_"+suffix])
		}
	}
	midnight := convertedBy(func(_ *function.Call, d date) timestamp { return asTimestamp(d) })
	cross("date", "timestamp", midnight, unconverted)
	for op, suffix := range loop.Suffixes {
		t["date_"+suffix+"_timestamp"] = byDay(loop.Op(op), t["date_"+suffix+"_timestamp"])
	}
	cross("timestamp", "date", unconverted, midnight)
	cross("date", "timestamptz", convertedBy(dateUTC), unconverted)
	cross("timestamptz", "date", unconverted, convertedBy(dateUTC))
	cross("timestamp", "timestamptz", convertedBy(toUTC), unconverted)
	cross("timestamptz", "timestamp", unconverted, convertedBy(toUTC))
	hash := func(prefix string, f func(v int64, seed uint64) uint64) {
		t[prefix+"_hash"] = function.Map1(func(v int64) int32 { return int32(f(v, 0)) })
		t[prefix+"_hash_extended"] = function.Map2(func(v, seed int64) int64 { return int64(f(v, uint64(seed))) })
	}
	hash("timestamp", loop.HashInt64)
	hash("time", loop.HashInt64)
	t["interval_hash"] = function.Map1(func(v interval) int32 { return int32(loop.HashInt64(spanMicros(v), 0)) })
	t["interval_hash_extended"] = function.Map2(func(v interval, seed int64) int64 { return int64(loop.HashInt64(spanMicros(v), uint64(seed))) })
	t["timetz_hash"] = function.Map1(func(v clockTZ) int32 {
		return int32(uint32(loop.HashInt64(v.Micros, 0)) ^ uint32(loop.HashUint32(uint32(v.Zone), 0)))
	})
	t["timetz_hash_extended"] = function.Map2(func(v clockTZ, seed int64) int64 {
		return int64(loop.HashInt64(v.Micros, uint64(seed)) ^ loop.HashUint32(uint32(v.Zone), uint64(seed)))
	})
}

// spanMicros is an interval's length, which may wrap around.
func spanMicros(v interval) int64 {
	const day = 86400 * 1000000
	return v.Micros + (int64(v.Months)*30+int64(v.Days))*day
}
