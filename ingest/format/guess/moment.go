package guess

import (
	"slices"
	"unsafe"

	"datapunk/types/datetime"
)

// iso reads what has passed as such, whatever the session's DateStyle is.
var iso = &datetime.Style{}

// digits tells whether all of some places are digits.
func digits(text []byte, places ...int) bool {
	return !slices.ContainsFunc(places, func(i int) bool { return text[i]-'0' > 9 })
}

func isDate(text []byte) bool {
	return len(text) >= 10 && text[4] == '-' && text[7] == '-' && digits(text, 0, 1, 2, 3, 5, 6, 8, 9)
}

// date reads 2024-01-31.
func date(text []byte) (datetime.Date, bool) {
	if len(text) != 10 || !isDate(text) {
		return 0, false
	}
	d, err := datetime.ParseDate(unsafe.String(&text[0], len(text)), iso)
	return d, err == nil
}

// span is how much of a text is a time: 12:30, 12:30:05 or 12:30:05.123.
func span(text []byte) int {
	if len(text) < 5 || text[2] != ':' || !digits(text, 0, 1, 3, 4) {
		return 0
	}
	if len(text) < 8 || text[5] != ':' || !digits(text, 6, 7) {
		return 5
	}
	n := 8
	if len(text) > 9 && text[8] == '.' && digits(text, 9) {
		for n = 10; n < len(text) && digits(text, n); n++ {
		}
	}
	return n
}

// clock reads a time of day.
func clock(text []byte) (datetime.Time, bool) {
	if n := span(text); n == 0 || n < len(text) {
		return 0, false
	}
	t, err := datetime.ParseTime(unsafe.String(&text[0], len(text)), -1, iso)
	return t, err == nil
}

// moment reads a date and a time with a blank or a T between them, and perhaps a zone behind: Z, +02, +0200 or +02:00.
func moment(text []byte) (at datetime.Timestamp, zoned, ok bool) {
	if len(text) < 16 || len(text) > 40 || !isDate(text) || text[10] != ' ' && text[10] != 'T' && text[10] != 't' {
		return 0, false, false
	}
	n := span(text[11:])
	if n == 0 {
		return 0, false, false
	}
	if text[10] == ' ' && n > 5 && len(text) == 11+n { // as most are written
		at, err := datetime.ParseTimestamp(unsafe.String(&text[0], len(text)), -1, iso)
		return at, false, err == nil
	}
	out := append(append(append(make([]byte, 0, 48), text[:10]...), ' '), text[11:11+n]...)
	if n == 5 {
		out = append(out, ":00"...)
	}
	zone := text[11+n:]
	if len(zone) > 0 && zone[0] == ' ' {
		zone = zone[1:]
	}
	switch zoned = len(text) > 11+n; {
	case !zoned:
		at, err := datetime.ParseTimestamp(unsafe.String(&out[0], len(out)), -1, iso)
		return at, false, err == nil
	case len(zone) == 1 && zone[0]|0x20 == 'z', string(zone) == "UTC":
		out = append(out, "+00"...)
	case len(zone) < 3 || zone[0] != '+' && zone[0] != '-' || !digits(zone, 1, 2):
		return 0, false, false
	case len(zone) == 3, len(zone) == 6 && zone[3] == ':' && digits(zone, 4, 5):
		out = append(out, zone...)
	case len(zone) == 5 && digits(zone, 3, 4):
		out = append(append(append(out, zone[:3]...), ':'), zone[3:]...)
	default:
		return 0, false, false
	}
	at, err := datetime.ParseTimestampTZ(unsafe.String(&out[0], len(out)), -1, iso)
	return at, true, err == nil
}
