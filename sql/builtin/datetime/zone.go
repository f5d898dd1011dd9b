package datetime

import (
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

// zones adds AT TIME ZONE and AT LOCAL.
func zones(t function.Table) {
	t["timezone(timestamp)"], t["timezone(timestamptz)"] = t["timestamp_timestamptz"], t["timestamptz_timestamp"]
	t["timezone(timetz)"] = function.Map1C(func(c *function.Call, u clockTZ) (clockTZ, error) {
		return u.In(c.Env.Zone(), timestamp(c.Env.Clock.Transaction())), nil
	})
	t["timestamp_zone"] = function.Map2C(func(c *function.Call, name string, u timestamp) (timestamp, error) {
		if !u.IsFinite() {
			return u, nil
		}
		z, err := argument(c).Zone(name, u, true)
		if err != nil {
			return 0, err
		}
		return u.ToUTC(z)
	})
	t["timestamptz_zone"] = function.Map2C(func(c *function.Call, name string, u timestamp) (timestamp, error) {
		if !u.IsFinite() {
			return u, nil
		}
		z, err := argument(c).Zone(name, u, false)
		if err != nil {
			return 0, err
		}
		return u.ToLocal(z)
	})
	t["timestamp_izone"] = function.Map2E(func(v interval, u timestamp) (timestamp, error) {
		if !u.IsFinite() {
			return u, nil
		}
		z, err := datetime.ZoneInterval(v)
		if err != nil {
			return 0, err
		}
		return u.ToUTC(z)
	})
	t["timestamptz_izone"] = function.Map2E(func(v interval, u timestamp) (timestamp, error) {
		if !u.IsFinite() {
			return u, nil
		}
		z, err := datetime.ZoneInterval(v)
		if err != nil {
			return 0, err
		}
		return u.ToLocal(z)
	})
	t["timetz_zone"] = function.Map2C(func(c *function.Call, name string, u clockTZ) (clockTZ, error) {
		now := timestamp(c.Env.Clock.Transaction())
		z, err := argument(c).Zone(name, now, false)
		if err != nil {
			return u, err
		}
		return u.In(z, now), nil
	})
	t["timetz_izone"] = function.Map2C(func(c *function.Call, v interval, u clockTZ) (clockTZ, error) {
		z, err := datetime.ZoneInterval(v)
		if err != nil {
			return u, err
		}
		return u.In(z, timestamp(c.Env.Clock.Transaction())), nil
	})
}

// argument returns the call's cache of the last zone name that it resolved.
func argument(c *function.Call) *datetime.LastZone { return &bucketsOf(c).named }
