package datetime

import (
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

func arithmetic(t function.Table) {
	t["date_pli"] = function.Map2E(date.AddDays)
	t["date_mii"] = function.Map2E(date.SubDays)
	t["date_mi"] = function.Map2E(date.Sub)
	t["integer_pl_date(int4,date)"] = function.Map2E(func(n int32, d date) (date, error) { return d.AddDays(n) })
	datePlus := func(d date, v interval) (timestamp, error) {
		u, err := d.Timestamp()
		if err != nil {
			return 0, err
		}
		return u.Add(v)
	}
	t["date_pl_interval"] = function.Map2E(datePlus)
	t["interval_pl_date(interval,date)"] = function.Map2E(func(v interval, d date) (timestamp, error) { return datePlus(d, v) })
	t["date_mi_interval"] = function.Map2E(func(d date, v interval) (timestamp, error) {
		u, err := d.Timestamp()
		if err != nil {
			return 0, err
		}
		return u.SubInterval(v)
	})
	t["datetime_timestamp"] = function.Map2E(date.At)
	t["timedate_pl(time,date)"] = function.Map2E(func(c clock, d date) (timestamp, error) { return d.At(c) })
	t["datetimetz_timestamptz"] = function.Map2E(date.AtTZ)
	t["timetzdate_pl(timetz,date)"] = function.Map2E(func(c clockTZ, d date) (timestamp, error) { return d.AtTZ(c) })
	t["timestamp_pl_interval"] = function.Map2E(timestamp.Add)
	t["timestamp_mi_interval"] = function.Map2E(timestamp.SubInterval)
	t["timestamp_mi"] = byOverflowRule(subtractWrapping, timestamp.SubChecked)
	plus := func(c *function.Call, u timestamp, v interval) (timestamp, error) { return u.AddIn(v, c.Env.Zone()) }
	t["timestamptz_pl_interval"] = function.Map2C(plus)
	t["timestamptz_mi_interval"] = function.Map2C(func(c *function.Call, u timestamp, v interval) (timestamp, error) {
		return u.SubIntervalIn(v, c.Env.Zone())
	})
	t["date_add(timestamptz,interval)"], t["date_subtract(timestamptz,interval)"] = t["timestamptz_pl_interval"], t["timestamptz_mi_interval"]
	t["date_add(timestamptz,interval,text)"] = inNamedZone(timestamp.AddIn)
	t["date_subtract(timestamptz,interval,text)"] = inNamedZone(timestamp.SubIntervalIn)
	t["interval_pl_timestamp(interval,timestamp)"] = function.Map2E(func(v interval, u timestamp) (timestamp, error) { return u.Add(v) })
	t["interval_pl_timestamptz(interval,timestamptz)"] = function.Map2C(func(c *function.Call, v interval, u timestamp) (timestamp, error) { return plus(c, u, v) })
	t["time_mi_time"] = function.Map2(clock.Sub)
	timeArithmetic(t, "time", clock.Add, clock.SubInterval)
	timeArithmetic(t, "timetz", clockTZ.Add, clockTZ.SubInterval)
	t["interval_pl"], t["interval_mi"] = function.Map2E(interval.Add), function.Map2E(interval.Sub)
	t["interval_um"] = function.Map1E(interval.Neg)
	t["interval_mul"], t["interval_div"] = function.Map2E(interval.Mul), function.Map2E(interval.Div)
	t["mul_d_interval"] = function.Map2E(func(f float64, v interval) (interval, error) { return v.Mul(f) })
	t["interval_justify_hours"] = function.Map1E(interval.JustifyHours)
	t["interval_justify_days"] = function.Map1E(interval.JustifyDays)
	t["interval_justify_interval"] = function.Map1E(interval.JustifyInterval)
	utc := func(*function.Call) *datetime.Zone { return datetime.UTC }
	ages(t, "timestamp", utc, func(_ *function.Call, a, b timestamp) (interval, error) { return datetime.Age(a, b) })
	ages(t, "timestamptz", callZone, func(c *function.Call, a, b timestamp) (interval, error) { return datetime.AgeIn(a, b, c.Env.Zone()) })
	t["date_finite"] = function.Map1(date.IsFinite)
	t["timestamp_finite"] = function.Map1(timestamp.IsFinite)
	t["interval_finite"] = function.Map1(interval.IsFinite)
}

// inNamedZone makes a kernel that does interval arithmetic in the zone that its third argument names.
func inNamedZone(f func(timestamp, interval, *datetime.Zone) (timestamp, error)) function.Impl {
	return function.Map3E(func(u timestamp, v interval, name string) (timestamp, error) {
		z, err := datetime.ArithmeticZone(name)
		if err != nil {
			return 0, err
		}
		return f(u, v, z)
	})
}

func callZone(c *function.Call) *datetime.Zone { return c.Env.Zone() }
