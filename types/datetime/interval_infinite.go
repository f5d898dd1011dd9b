package datetime

import (
	"cmp"
	"math"
	"strings"
)

// The infinite intervals have the extreme value in every field, as in PostgreSQL, so comparison, hashing and encoding need no
// special case.
var (
	IntervalInfinity    = Interval{math.MaxInt64, math.MaxInt32, math.MaxInt32}
	IntervalNegInfinity = Interval{math.MinInt64, math.MinInt32, math.MinInt32}
)

// IsFinite reports whether v is not an infinity.
func (v Interval) IsFinite() bool { return v.InfSign() == 0 }

// InfSign returns 1 for infinity, -1 for -infinity and 0 for a finite value.
func (v Interval) InfSign() int {
	switch v {
	case IntervalInfinity:
		return 1
	case IntervalNegInfinity:
		return -1
	}
	return 0
}

// InfSign returns 1 for infinity, -1 for -infinity and 0 for a finite value.
func (t Timestamp) InfSign() int {
	if t.IsFinite() {
		return 0
	}
	return cmp.Compare(t, 0)
}

// InfiniteInterval returns the infinity with the given sign. Zero stands for an undefined result, and is an error (22008).
func InfiniteInterval(sign int) (Interval, error) {
	switch {
	case sign > 0:
		return IntervalInfinity, nil
	case sign < 0:
		return IntervalNegInfinity, nil
	}
	return Interval{}, intervalRange()
}

// infiniteTimestamp is InfiniteInterval for timestamps.
func infiniteTimestamp(sign int) (Timestamp, error) {
	switch {
	case sign > 0:
		return TimestampInfinity, nil
	case sign < 0:
		return TimestampNegInfinity, nil
	}
	return 0, timestampRange()
}

// finite rejects the result of finite arithmetic if it has the representation of an infinity.
func (v Interval) finite() (Interval, error) {
	if !v.IsFinite() {
		return Interval{}, intervalRange()
	}
	return v, nil
}

// parseInfinity returns the sign of the infinity that a text spells, or 0.
func parseInfinity(text string) int {
	var l lexer
	if !l.split(text) || l.n != 1 {
		return 0
	}
	switch strings.TrimPrefix(l.fields[0].text, "+") {
	case "infinity":
		return 1
	case "-infinity":
		return -1
	}
	return 0
}

// infiniteField extracts a field of an infinite interval: infinity if the field is monotonic, and null if it is periodic.
func (v Interval) infiniteField(k kind, name string) (Part, error) {
	switch k {
	case kMicro, kMilli, kSecond, kMinute, kWeek, kMonth, kQuarter:
		return Part{kind: partNull}, nil
	case kHour, kDay, kYear, kDecade, kCentury, kMillenn, kEpoch:
		if v.InfSign() < 0 {
			return Part{kind: partNegInf}, nil
		}
		return Part{kind: partInf}, nil
	}
	return Part{}, badUnit(name, true, "interval")
}
