package datetime

import (
	"cmp"
	"strings"

	"datapunk/internal/pgerr"
)

// Moment is a date or time value that carries its own type, as in SQL/JSON.
type Moment struct {
	Kind  MomentKind
	Date  Date      // of a date
	Stamp Timestamp // of the timestamps
	Time  TimeTZ    // of the times; without a zone for time
	Zone  int32     // in which a timestamptz was written, seconds west
}

// MomentKind is the type of a Moment.
type MomentKind uint8

// The kinds.
const (
	AsDate MomentKind = iota
	AsTime
	AsTimeTZ
	AsTimestamp
	AsTimestampTZ
)

// String is the name of the type.
func (k MomentKind) String() string {
	return [...]string{"date", "time without time zone", "time with time zone", "timestamp without time zone", "timestamp with time zone"}[k]
}

// CheckTemplate refuses the separators that a SQL/JSON template may not have between its fields.
func CheckTemplate(format string) error {
	for _, n := range parseTemplate(format) {
		if n.kind != nodeAction && !n.quoted && !strings.Contains("-./,':; ", n.text) {
			return pgerr.Newf(pgerr.InvalidDatetimeFormat, "invalid datetime format separator: \"%s\"", n.text)
		}
	}
	return nil
}

// ReadMoment parses a text that must match a template exactly. The template's fields determine the type. It fails with 22007,
// 22008 or 22009.
func ReadMoment(s, format string) (m Moment, err error) {
	t := templateReader{in: s, nodes: parseTemplate(format), strict: true}
	if format != "" {
		if err := t.run(); err != nil {
			return m, err
		}
	}
	var f fields
	if _, err := t.result(&f, "timestamptz"); err != nil {
		return m, err
	}
	dated, timed, zoned := false, false, false
	for _, n := range t.nodes {
		if n.kind != nodeAction {
			continue
		}
		switch n.pat.id {
		case "FX":
		case "A.M.", "P.M.", "AM", "PM", "HH", "HH12", "HH24", "MI", "SS", "MS", "US", "SSSS", "SSSSS", "FF1", "FF2", "FF3", "FF4", "FF5", "FF6":
			timed = true
		case "TZ", "TZH", "TZM", "OF":
			zoned = true
		default:
			dated = true
		}
	}
	switch {
	case dated && timed && zoned:
		m.Kind = AsTimestampTZ
	case dated && timed:
		m.Kind = AsTimestamp
	case dated && zoned:
		return m, pgerr.New(pgerr.InvalidDatetimeFormat, "datetime format is zoned but not timed")
	case dated:
		m.Kind = AsDate
	case timed && zoned:
		m.Kind = AsTimeTZ
	case timed:
		m.Kind = AsTime
	default:
		return m, pgerr.New(pgerr.InvalidDatetimeFormat, "datetime format is not dated and not timed")
	}
	m.Zone = int32(f.zone)
	switch m.Kind {
	case AsDate:
		if m.Date = Date(julian(f.year, f.mon, f.day) - epochJulian); !validJulian(f.year, f.mon) || !m.Date.valid() {
			return m, pgerr.Newf(pgerr.DatetimeValueOutOfRange, "date out of range: \"%s\"", s)
		}
	case AsTime, AsTimeTZ:
		m.Time = TimeTZ{Micros: f.timeMicros(), Zone: m.Zone}
	default:
		var ok bool
		if m.Stamp, ok = f.timestampZone(m.Kind == AsTimestampTZ); !ok {
			return m, timestampRange()
		}
		m.Stamp = t.round(m.Stamp)
	}
	return m, nil
}

// AppendJSON appends a moment as JSON has it, without quotes.
func (m *Moment) AppendJSON(dst []byte) []byte {
	switch m.Kind {
	case AsDate:
		return AppendJSONDate(dst, m.Date)
	case AsTime:
		return AppendTime(dst, Time(m.Time.Micros))
	case AsTimeTZ:
		return appendZone(AppendTime(dst, Time(m.Time.Micros)), int(m.Time.Zone), styleXSD)
	case AsTimestamp:
		return AppendJSONTimestamp(dst, m.Stamp)
	}
	return AppendJSONTimestampTZ(dst, m.Stamp, FixedZone(int(-m.Zone)))
}

// Compare orders two values. ok is false if they are not comparable. If only one has a time zone, the other gets the session's
// if style is not nil; otherwise that is an error.
func (m *Moment) Compare(n *Moment, style *Style) (order int, ok bool, err error) {
	if m.Kind > n.Kind {
		order, ok, err = n.Compare(m, style)
		return -order, ok, err
	}
	local := func(from, to string) error {
		if style != nil {
			return nil
		}
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot convert value from %s to %s without time zone usage", from, to).
			WithHint("Use *_tz() function for time zone support.")
	}
	clock := m.Kind == AsTime || m.Kind == AsTimeTZ
	switch {
	case m.Kind == AsDate && n.Kind == AsDate:
		return cmp.Compare(m.Date, n.Date), true, nil
	case clock != (n.Kind == AsTime || n.Kind == AsTimeTZ):
		return 0, false, nil
	case clock:
		a := m.Time
		if m.Kind != n.Kind {
			if err := local("time", "timetz"); err != nil {
				return 0, false, err
			}
			a = Time(a.Micros).TimeTZ(style)
		}
		return a.Cmp(n.Time), true, nil
	}
	a, from := m.Stamp, "timestamp"
	if m.Kind == AsDate {
		from = "date"
		var err error
		if a, err = m.Date.Timestamp(); err != nil { // beyond all timestamps
			return cmp.Compare(m.Date, 0), true, nil
		}
	}
	if n.Kind == AsTimestampTZ && m.Kind != n.Kind {
		if err := local(from, "timestamptz"); err != nil {
			return 0, false, err
		}
		if a, err = a.ToUTC(style.zone()); err != nil {
			return cmp.Compare(m.Stamp, 0), true, nil
		}
	}
	return cmp.Compare(a, n.Stamp), true, nil
}
