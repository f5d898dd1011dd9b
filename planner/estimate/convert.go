package estimate

import (
	"math"

	"datapunk/catalog/stat"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// convertToColumn converts a constant to the type of a column's statistics, so that the two can be compared. That works
// between dates and timestamps, and between integers of different widths. Other constants are returned unchanged.
func convertToColumn(c *expr.Const, s *stat.Column) *expr.Const {
	to := s.Bounds
	if s.B == 0 {
		to = s.Common
	}
	if to == nil || c.Value.Phys() == to.Phys() {
		return c
	}
	x, ok := toScalar(c.Value, 0)
	if !ok {
		return c
	}
	const day = 24 * 60 * 60 * 1e6 // µs
	from, target := c.Value.Type.Root(), to.Type.Root()
	switch {
	case target == types.Date && (from == types.Timestamp || from == types.Timestamptz):
		x = math.Floor(x / day)
	case from == types.Date && (target == types.Timestamp || target == types.Timestamptz):
		x *= day
	case !types.IsInteger(from) || !types.IsInteger(target):
		return c
	}
	v := vector.New(to.Type, 1)
	switch target.Phys {
	case types.Int16:
		vector.Of[int16](v)[0] = int16(math.Max(math.MinInt16, math.Min(x, math.MaxInt16)))
	case types.Int32:
		vector.Of[int32](v)[0] = int32(math.Max(math.MinInt32, math.Min(x, math.MaxInt32)))
	default:
		vector.Of[int64](v)[0] = int64(x)
	}
	return &expr.Const{Typing: expr.Typing{T: to.Type, M: -1}, Value: v}
}

func decimal(v *vector.Vector, i int) (float64, error) {
	return vector.Of[numeric.Decimal](v)[i].Float64()
}
