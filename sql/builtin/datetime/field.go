package datetime

import (
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// extract makes the two kernels of a field: extract gives numeric, date_part float8.
func extract[T any](t function.Table, numericKey, floatKey string, f func(c *function.Call, name string, v T) (datetime.Part, error)) {
	t[numericKey], t[floatKey] = fieldKernel(f, putNumeric), fieldKernel(f, putFloat)
}

func fieldKernel[T any](f func(*function.Call, string, T) (datetime.Part, error), put func(*vector.Vector, int, datetime.Part)) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		p, err := f(c, args[0].String(i), loop.At[T](args[1], i))
		if err == nil {
			put(out, i, p)
		}
		return err
	})
}

func putNumeric(out *vector.Vector, i int, p datetime.Part) {
	if p.IsNull() {
		out.SetNull(i)
	} else if v, scale, ok := p.Scaled(); ok {
		out.SetScaled(i, v, scale)
	} else {
		loop.Put(out, i, p.Numeric())
	}
}

func putFloat(out *vector.Vector, i int, p datetime.Part) {
	if p.IsNull() {
		out.SetNull(i)
	} else {
		loop.Put(out, i, p.Float())
	}
}

func fields(t function.Table) {
	t["extract_date"] = fieldKernel(func(_ *function.Call, name string, v date) (datetime.Part, error) {
		return datetime.ExtractDate(name, v)
	}, putNumeric)
	t["date_part(text,date)"] = fieldKernel(func(_ *function.Call, name string, v date) (datetime.Part, error) {
		return datetime.ExtractTimestamp(name, asTimestamp(v)) // as PostgreSQL defines it
	}, putFloat)
	extract(t, "extract_time", "time_part", func(_ *function.Call, name string, v clock) (datetime.Part, error) {
		return datetime.ExtractTime(name, v)
	})
	extract(t, "extract_timetz", "timetz_part", func(_ *function.Call, name string, v clockTZ) (datetime.Part, error) {
		return datetime.ExtractTimeTZ(name, v)
	})
	local := func(_ *function.Call, name string, v timestamp) (datetime.Part, error) {
		return datetime.ExtractTimestamp(name, v)
	}
	zoned := func(c *function.Call, name string, v timestamp) (datetime.Part, error) {
		return datetime.ExtractTimestampTZ(name, v, c.Env.Zone())
	}
	t["extract_timestamp"], t["timestamp_part"] = byMinute(local, putNumeric), byMinute(local, putFloat)
	t["extract_timestamptz"], t["timestamptz_part"] = byMinute(zoned, putNumeric), byMinute(zoned, putFloat)
	extract(t, "extract_interval", "interval_part", func(_ *function.Call, name string, v interval) (datetime.Part, error) {
		return datetime.ExtractInterval(name, v)
	})
	t["timestamp_trunc"] = byMinute(func(_ *function.Call, unit string, u timestamp) (timestamp, error) {
		return datetime.DateTrunc(unit, u)
	}, loop.Put[timestamp])
	t["timestamptz_trunc"] = byMinute(func(c *function.Call, unit string, u timestamp) (timestamp, error) {
		return datetime.DateTruncTZ(unit, u, c.Env.Zone())
	}, loop.Put[timestamp])
	t["timestamptz_trunc_zone"] = function.Map3C(func(c *function.Call, unit string, u timestamp, name string) (timestamp, error) {
		if !u.IsFinite() {
			return u, nil // of any unit in any zone
		}
		z, err := argument(c).Zone(name, u, false)
		if err != nil {
			return 0, err
		}
		return datetime.DateTruncTZ(unit, u, z)
	})
	t["interval_trunc"] = function.Map2E(datetime.TruncInterval)
	t["timestamp_bin"], t["timestamptz_bin"] = function.Map3E(datetime.DateBin), function.Map3E(datetime.DateBin)
}
