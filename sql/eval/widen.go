package eval

import (
	"math"

	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// widen converts a value to the wider type with which it is compared, preserving order. A date beyond that type's range is no
// error, and sorts after all values within it.
type widen struct {
	arg step
	t   *types.Type
	env *Env
	out vector.Vector
}

func (s *widen) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	v, err := upTo(s.arg, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	s.out.Init(s.t, rowsFor(b, sel))
	if len(v.Nulls) > 0 {
		for _, i := range sel {
			if v.Null(int(i)) {
				s.out.SetNull(int(i))
			}
		}
	}
	switch v.Phys() {
	case types.Int16:
		if s.t.Phys == types.Int32 {
			numbers[int16, int32](&s.out, v, sel)
		} else {
			numbers[int16, int64](&s.out, v, sel)
		}
	case types.Float32:
		numbers[float32, float64](&s.out, v, sel)
	case types.Int32:
		if v.Type.Root() != types.Date {
			numbers[int32, int64](&s.out, v, sel)
			break
		}
		s.moments(v, sel)
	case types.Int64:
		s.moments(v, sel)
	}
	return result(&s.out, failed)
}

func numbers[A int16 | int32 | float32, B int32 | int64 | float64](out, v *vector.Vector, sel []int32) {
	from, to, mask := vector.Of[A](v), vector.Of[B](out), v.Mask()
	for _, i := range sel {
		to[i] = B(from[int(i)&mask])
	}
}

// moments makes timestamps of dates, and timestamps with time zone of both.
func (s *widen) moments(v *vector.Vector, sel []int32) {
	zone := datetime.UTC
	if s.t == types.Timestamptz && s.env.Format != nil && s.env.Format.Datetime != nil && s.env.Format.Datetime.Zone != nil {
		zone = s.env.Format.Datetime.Zone
	}
	out := vector.Of[int64](&s.out)
	for _, i := range sel {
		k := v.Index(int(i))
		var at datetime.Timestamp
		var err error
		if v.Phys() == types.Int32 {
			d := datetime.Date(vector.Of[int32](v)[k])
			if s.t == types.Timestamptz {
				at, err = d.TimestampTZ(zone)
			} else {
				at, err = d.Timestamp()
			}
		} else {
			at, err = datetime.Timestamp(vector.Of[int64](v)[k]).ToUTC(zone)
		}
		if err != nil {
			if at = math.MaxInt64 - 1; v.Phys() == types.Int64 && vector.Of[int64](v)[k] < 0 {
				at = math.MinInt64 + 1
			}
		}
		out[i] = int64(at)
	}
}
