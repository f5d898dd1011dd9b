package datetime

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

func casts(t function.Table) {
	t["date_timestamp"] = function.Map1E(date.Timestamp)
	t["date_timestamptz"] = function.Map1C(func(c *function.Call, d date) (timestamp, error) { return d.TimestampTZ(c.Env.Zone()) })
	t["timestamptz_date"] = function.Map1C(func(c *function.Call, u timestamp) (date, error) { return u.DateIn(c.Env.Zone()), nil })
	t["timestamp_timestamptz"] = function.Map1C(func(c *function.Call, u timestamp) (timestamp, error) { return u.ToUTC(c.Env.Zone()) })
	t["timestamptz_timestamp"] = function.Map1C(func(c *function.Call, u timestamp) (timestamp, error) { return u.ToLocal(c.Env.Zone()) })
	t["timestamp_time"] = nullable(func(_ *function.Call, u timestamp) (clock, bool, error) { v, ok := u.Time(); return v, ok, nil })
	t["timestamptz_time"] = nullable(func(c *function.Call, u timestamp) (clock, bool, error) {
		v, ok := u.TimeIn(c.Env.Zone())
		return v, ok, nil
	})
	t["timestamptz_timetz"] = nullable(func(c *function.Call, u timestamp) (clockTZ, bool, error) {
		v, ok := u.TimeTZIn(c.Env.Zone())
		return v, ok, nil
	})
	t["time_interval"] = function.Map1(clock.Interval)
	t["interval_time"] = function.Map1E(func(v interval) (clock, error) { return v.Time(), requireFinite(v, "convert", "to") })
	t["time_timetz"] = function.Map1C(func(c *function.Call, u clock) (clockTZ, error) { return u.TimeTZ(style(c)), nil })
	t["timetz_time"] = function.Map1(func(u clockTZ) clock { return clock(u.Micros) })
	t["time_scale"] = function.Map2(func(u clock, mod int32) clock { return u.Round(int(mod)) })
	t["timetz_scale"] = function.Map2(func(u clockTZ, mod int32) clockTZ {
		u.Micros = int64(clock(u.Micros).Round(int(mod)))
		return u
	})
	t["timestamp_scale"] = function.Map2E(scale)
	t["timestamptz_scale"] = function.Map2E(scale)
	t["interval_scale"] = byOverflowRule(func(v interval, mod int32) (interval, error) { return v.ApplyTypmod(mod), nil },
		interval.ApplyTypmodChecked)
	t["timestamptz(date,time)"] = function.Map2C(func(c *function.Call, d date, u clock) (timestamp, error) {
		local, err := d.At(u)
		if err != nil {
			return 0, err
		}
		return local.ToUTC(c.Env.Zone())
	})
	templates(t)
	t["float8_timestamptz"] = function.Map1E(datetime.ToTimestamp)
}

func scale(u timestamp, mod int32) (timestamp, error) {
	if mod > 6 {
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "timestamp(%d) precision must be between %d and %d", mod, 0, 6)
	}
	return u.Round(int(mod)), nil
}
