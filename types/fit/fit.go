// Package fit converts a search value to the type of the key with which it is compared, preserving the result of the cross-type
// comparison. It handles integers and floats of all widths, and dates and times.
package fit

import (
	"math"

	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Where is a value's position relative to the values of a key's type.
type Where uint8

// The positions.
const (
	Within   Where = iota
	TooSmall       // before all of them
	TooLarge       // above all of them
	Above          // just above the converted value, with no value in between
	Below          // just below it
)

// Opposite maps each position to that in descending order.
var Opposite = [...]Where{Within, TooLarge, TooSmall, Below, Above}

// To brings a value to the key's type, if it is of a like one. Dates and times are compared in a zone; a moment
// among local times that the zone may order otherwise is moved, down or up, past all that might be equal to it.
func To(v *vector.Vector, t *types.Type, zone *datetime.Zone, down bool) (*vector.Vector, Where) {
	t = t.Root()
	from := v.Type.Root()
	if from == t || v.Null(0) {
		return v, Within
	}
	switch t {
	case types.Date, types.Timestamp, types.Timestamptz:
		return dated(v, from, t, zone, down)
	}
	if v.Phys() == t.Phys {
		return v, Within
	}
	switch k := v.Index(0); v.Phys() {
	case types.Float32:
		return vector.Value(t, float64(vector.Of[float32](v)[k])), Within
	case types.Float64:
		if x := vector.Of[float64](v)[k]; float64(float32(x)) == x || math.IsNaN(x) {
			return vector.Value(t, float32(x)), Within
		}
		return v, Within // keys have all floats at the larger width
	}
	return integer(v, t)
}

// integer changes the width of an integer; others stay.
func integer(v *vector.Vector, t *types.Type) (*vector.Vector, Where) {
	var n int64
	k := v.Index(0)
	switch v.Phys() {
	case types.Int16:
		n = int64(vector.Of[int16](v)[k])
	case types.Int32:
		n = int64(vector.Of[int32](v)[k])
	case types.Int64:
		n = vector.Of[int64](v)[k]
	default:
		return v, Within
	}
	low, high := int64(math.MinInt64), int64(math.MaxInt64)
	switch t.Phys {
	case types.Int16:
		low, high = math.MinInt16, math.MaxInt16
	case types.Int32:
		low, high = math.MinInt32, math.MaxInt32
	}
	switch {
	case n < low:
		return v, TooSmall
	case n > high:
		return v, TooLarge
	}
	switch t.Phys {
	case types.Int16:
		return vector.Value(t, int16(n)), Within
	case types.Int32:
		return vector.Value(t, int32(n)), Within
	}
	return vector.Value(t, n), Within
}

// Near brings an integer to the width of the key's type, as the one that is nearest if it has not got it.
func Near(v *vector.Vector, t *types.Type) *vector.Vector {
	v, where := To(v, t, nil, true)
	if where == Within {
		return v
	}
	low, high := int64(math.MinInt16), int64(math.MaxInt16)
	if t.Root().Phys == types.Int32 {
		low, high = math.MinInt32, math.MaxInt32
	}
	if where == TooSmall {
		high = low
	}
	v, _ = To(vector.Value(types.Int8, high), t, nil, true)
	return v
}

// dated converts between date, timestamp and timestamptz as their comparisons do.
func dated(v *vector.Vector, from, t *types.Type, zone *datetime.Zone, down bool) (*vector.Vector, Where) {
	k := v.Index(0)
	var moment datetime.Timestamp
	var err error
	if from == types.Date {
		day := datetime.Date(vector.Of[int32](v)[k])
		if moment, err = day.Timestamp(); err != nil {
			return finite(t, day > 0)
		}
	} else {
		moment = datetime.Timestamp(vector.Of[int64](v)[k])
	}
	local := moment
	switch {
	case !moment.IsFinite():
	case t == types.Timestamptz:
		moment, err = local.ToUTC(zone)
	case from == types.Timestamptz:
		if shifts(zone, moment) {
			const day = 24 * 60 * 60 * 1e6 // in µs; no clock change is larger
			if moment += day; down {
				moment -= 2 * day
			}
		}
		moment, err = moment.ToLocal(zone)
	}
	switch {
	case err != nil:
		return finite(t, local > 0)
	case t != types.Date:
		return vector.Value(t, int64(moment)), Within
	}
	day := moment.Date()
	if start, err := day.Timestamp(); err == nil && start < moment {
		return vector.Value(t, int32(day)), Above
	}
	return vector.Value(t, int32(day)), Within
}

// shifts reports whether a zone's offset changes near an instant, so that local times are ordered differently from instants.
func shifts(zone *datetime.Zone, moment datetime.Timestamp) bool {
	const epoch, day = 946684800, 24 * 60 * 60
	at := int64(moment)/1e6 + epoch
	east, _, _ := zone.At(at)
	for _, near := range []int64{-2 * day, -day, day, 2 * day} {
		if other, _, _ := zone.At(at + near); other != east {
			return true
		}
	}
	return false
}

// finite returns the position of an instant that is outside the key type's range: just after its last finite value, or just
// before its first. Infinity is beyond that.
func finite(t *types.Type, last bool) (*vector.Vector, Where) {
	switch {
	case t == types.Date && last:
		return vector.Value(t, int32(math.MaxInt32-1)), Above
	case t == types.Date:
		return vector.Value(t, int32(math.MinInt32+1)), Below
	case last:
		return vector.Value(t, int64(math.MaxInt64-1)), Above
	}
	return vector.Value(t, int64(math.MinInt64+1)), Below
}
