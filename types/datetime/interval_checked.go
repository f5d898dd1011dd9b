package datetime

// Variants of operations whose results wrap around in PostgreSQL 15. They return 22008 instead.

// SubChecked is Sub with an overflow check.
func (t Timestamp) SubChecked(u Timestamp) (Interval, error) {
	if diff := int64(t); t.IsFinite() && u.IsFinite() && !addOK(&diff, -int64(u)) {
		return Interval{}, intervalRange()
	}
	return t.Sub(u)
}

// ApplyTypmodChecked is ApplyTypmod with an overflow check.
func (v Interval) ApplyTypmodChecked(typmod int32) (Interval, error) {
	r := v.ApplyTypmod(typmod)
	if r.Micros != 0 && r.Micros^v.Micros < 0 {
		return Interval{}, intervalRange()
	}
	return r, nil
}

// MakeIntervalChecked is MakeInterval with an overflow check.
func MakeIntervalChecked(years, months, weeks, days, hours, mins int32, secs float64) (Interval, error) {
	m, d := 12*int64(years), 7*int64(weeks)
	if !fits32(m) || !fits32(m+int64(months)) || !fits32(d) || !fits32(d+int64(days)) {
		return Interval{}, intervalRange()
	}
	return MakeInterval(years, months, weeks, days, hours, mins, secs)
}
