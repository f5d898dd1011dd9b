package timescaledb

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

const (
	day    = 86400e6
	monday = 2 * day // 2000-01-03, the default origin of fixed widths
)

// grid divides the values of an integer, date or timestamp type into buckets. Its fields have that type's unit.
type grid struct {
	t               *types.Type
	least, greatest int64
	width, months   int64 // one is 0
	origin          int64
	offset          datetime.Interval
	zone            *datetime.Zone
}

func outOfRange() error { return pgerr.New(pgerr.DatetimeFieldOverflow, "timestamp out of range") }

func intervalAt(v *vector.Vector, i int) datetime.Interval {
	return vector.Of[datetime.Interval](v)[v.Index(i)]
}

// newGrid reads row i of a width and of the optional arguments, which their types tell apart. A zone comes before an origin.
func newGrid(t *types.Type, width *vector.Vector, optional []*vector.Vector, i int) (g grid, err error) {
	g.t = t
	g.least, g.greatest = partition.Limits(t)
	if t.Category != 'D' {
		g.width = partition.Integer(width, i)
	} else if err := g.setInterval(intervalAt(width, i)); err != nil {
		return g, err
	}
	if g.width <= 0 && g.months <= 0 {
		return g, invalid("period must be greater than 0")
	}
	for _, v := range optional {
		switch {
		case v.Null(i):
		case v.Type.Phys == types.Bytes:
			g.zone, err = datetime.ZoneArgument(v.String(i), 0, false)
		case v.Type.Phys == types.IntervalType.Phys:
			if g.offset = intervalAt(v, i); t == types.Date {
				err = wholeDays(g.offset.Micros)
			}
		default:
			if g.origin = partition.Integer(v, i); !g.finite(g.origin) {
				return g, invalid("invalid origin value: infinity")
			}
			g.origin, err = g.local(g.origin)
		}
		if err != nil {
			return g, err
		}
	}
	return g, nil
}

func wholeDays(micros int64) error {
	switch {
	case micros%day == 0:
		return nil
	case micros < day:
		return invalid("interval must not have sub-day precision")
	}
	return invalid("interval must be a multiple of a day")
}

func (g *grid) setInterval(v datetime.Interval) error {
	if g.months = int64(v.Months); g.months != 0 {
		if v.Days != 0 || v.Micros != 0 {
			return pgerr.New(pgerr.FeatureNotSupported, "month intervals cannot have day or time component")
		}
		return nil
	}
	if math.Abs(float64(v.Days)*day+float64(v.Micros)) >= math.MaxInt64 {
		return pgerr.New(pgerr.DatetimeFieldOverflow, "interval out of range")
	}
	micros := int64(v.Days)*day + v.Micros
	if g.width, g.origin = micros, monday; g.t != types.Date {
		return nil
	}
	g.width, g.origin = micros/day, monday/day
	return wholeDays(micros)
}

func (g *grid) finite(n int64) bool { return g.least <= n && n <= g.greatest }

// unit returns the microseconds in a unit of a date or timestamp.
func (g *grid) unit() int64 {
	if g.t == types.Date {
		return day
	}
	return 1
}

func (g *grid) local(n int64) (int64, error) {
	if g.zone == nil {
		return n, nil
	}
	t, err := datetime.Timestamp(n).ToLocal(g.zone)
	return int64(t), err
}

// floor returns the start of a value's bucket, without regard to zone and offset.
func (g *grid) floor(n int64) (int64, error) {
	if g.months > 0 {
		month := func(n int64) int64 {
			y, m, _ := datetime.Timestamp(n * g.unit()).GoTime().UTC().Date()
			return int64(y)*12 + int64(m)
		}
		m := month(n)
		if m -= modulo(m-month(g.origin), g.months); m <= month(g.least) {
			return 0, outOfRange()
		}
		return int64(datetime.TimestampOf(time.Date(0, time.Month(m), 1, 0, 0, 0, 0, time.UTC))) / g.unit(), nil
	}
	shift := g.origin % g.width
	if shift > 0 && (n < g.least+shift && isInteger(g.t) || n-shift > n) || shift < 0 && n > g.greatest+shift {
		return 0, outOfRange()
	}
	within := modulo(n-shift, g.width)
	if n < g.least+within {
		return 0, outOfRange()
	}
	return n - within, nil
}

func modulo(a, b int64) int64 {
	if a %= b; a < 0 {
		return a + b
	}
	return a
}

// bucket returns the start of a value's bucket.
func (g *grid) bucket(n int64) (int64, error) {
	switch {
	case g.t == types.Date && n > g.greatest && n != math.MaxInt32:
		return 0, outOfRange()
	case !g.finite(n):
		return n, nil
	case g.offset == datetime.Interval{}:
		return g.floorInZone(n)
	}
	zone := g.zone
	if zone == nil {
		zone = datetime.UTC
	}
	t, err := datetime.Timestamp(n*g.unit()).SubIntervalIn(g.offset, zone)
	if err != nil {
		return 0, err
	}
	start, err := g.floorInZone(int64(t) / g.unit())
	if err != nil {
		return 0, err
	}
	t, err = datetime.Timestamp(start*g.unit()).AddIn(g.offset, zone)
	return int64(t) / g.unit(), err
}

// floorInZone is floor by the local time.
func (g *grid) floorInZone(n int64) (int64, error) {
	local, err := g.local(n)
	if err != nil {
		return 0, err
	}
	start, err := g.floor(local)
	if err != nil || g.zone == nil {
		return start, err
	}
	utc, err := datetime.Timestamp(start).ToUTC(g.zone)
	if int64(utc) > n { // the local time occurs twice, and the value is in the first pass
		return start - (local - n), err
	}
	return int64(utc), err
}

// after returns the bucket that follows one, or MaxInt64 at the end of the type.
func (g *grid) after(start int64) (int64, error) {
	step := g.width
	if g.months > 0 {
		step = min(g.months, 1e6) * 28 * day / g.unit()
	} else if g.zone != nil { // buckets are shorter where the clock changes
		step = max(step/4, 1)
	}
	for n := start; n <= g.greatest-step; {
		n += step
		if next, err := g.bucket(n); next > start || err != nil {
			return next, err
		}
	}
	return math.MaxInt64, nil
}

// separates reports whether all earlier times have an earlier bucket than a time, and no other time has. That can fail for the start
// of a bucket near a change of the clock. Buckets ascend on either side of the change, so it is enough to test the ends of both sides.
func (g *grid) separates(start int64) bool {
	const reach = day + 3600e6 // more than any change
	if g.zone == nil || start < g.least+2*reach || start > g.greatest-2*reach {
		return true
	}
	east := func(n int64) int64 {
		local, _ := g.local(n - g.offset.Micros)
		return local - n
	}
	before, after := start-reach, start+reach
	if east(before) == east(after) {
		return true
	}
	for first := east(before); before+1 < after; {
		if middle := before + (after-before)/2; east(middle) == first {
			before = middle
		} else {
			after = middle
		}
	}
	for _, n := range []int64{start - 1, start, before, after} {
		if bucket, err := g.bucket(n); err == nil && (bucket < start) != (n < start) {
			return false
		}
	}
	return true
}

// plainBuckets computes leading rows of a batch of 64-bit values, and returns the others. It divides only where the bucket changes.
func (g *grid) plainBuckets(values, out []int64, sel []int32) []int32 {
	var start int64
	var width uint64
	for k, i := range sel {
		n := values[i]
		if uint64(n-start) >= width {
			var err error
			if start, err = g.floor(n); err != nil || n > g.greatest-g.width || n < g.least {
				return sel[k:]
			}
			if width = uint64(g.width); g.months > 0 {
				end, err := datetime.Timestamp(start).Add(datetime.Interval{Months: int32(g.months)})
				if width = uint64(int64(end) - start); err != nil {
					return sel[k:]
				}
			}
		}
		out[i] = start
	}
	return nil
}

// timeBucket is the kernel of all overloads of time_bucket.
func timeBucket(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
	width, values, optional := args[0], args[1], args[2:]
	constant := width.Const && !slices.ContainsFunc(optional, func(v *vector.Vector) bool { return !v.Const })
	var g grid
	for ; len(sel) > 0; sel = sel[1:] {
		i := int(sel[0])
		if !c.Func.Strict && (width.Null(i) || values.Null(i) || optional[0].Null(i)) {
			out.SetNull(i)
			continue
		}
		var err error
		if g.t == nil || !constant {
			if g, err = newGrid(c.Return, width, optional, i); err != nil {
				return &vector.RowError{Row: i, Err: err}
			}
			if constant && !values.Const && values.Type.Phys == types.Int8.Phys && g.zone == nil && g.offset == (datetime.Interval{}) {
				if sel = g.plainBuckets(vector.Of[int64](values), vector.Of[int64](out), sel); len(sel) == 0 {
					break
				}
				i = int(sel[0])
			}
		}
		n, err := timeAt(values, i)
		if err == nil {
			n, err = g.bucket(n)
		}
		if err != nil {
			return &vector.RowError{Row: i, Err: err}
		}
		partition.SetInteger(out, i, n)
	}
	return nil
}

// timeAt is partition.Integer that also reads the timestamp of a UUID.
func timeAt(v *vector.Vector, i int) (int64, error) {
	if v.Type.Category != 'U' {
		return partition.Integer(v, i), nil
	}
	datum := vector.AppendDatum(nil, v, v.Index(i))
	head := binary.BigEndian.Uint64(datum[len(datum)-16:])
	if head>>12&15 != 7 {
		return 0, invalid("not a version 7 UUID")
	}
	return int64(datetime.TimestampOf(time.UnixMilli(int64(head >> 16)))), nil
}
