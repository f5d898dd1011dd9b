package datetime

import (
	"datapunk/sql/function"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// shifted puts a fast kernel before the addition of a constant interval to timestamps, or with sign -1 its subtraction. The interval
// must have a fixed length: no months, and days only without a time zone or in UTC.
func shifted(impl function.Impl, source zoneSource, sign int64) function.Impl {
	general := impl.Eval
	impl.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if !batchable(c, args, 0, sel) {
			return general(c, args, sel, out)
		}
		by := vector.Of[interval](args[1])[0]
		if by.Months != 0 || by.Days > maxDays || by.Days < -maxDays || !ordinary(by.Micros) || by.Days != 0 && source(c, args) != datetime.UTC {
			return general(c, args, sel, out)
		}
		times, r, length := vector.Of[int64](args[0]), vector.Of[int64](out), sign*(int64(by.Days)*day+by.Micros)
		for k, i := range sel {
			if !ordinary(times[i]) {
				return general(c, args, sel[k:], out)
			}
			r[i] = times[i] + length
		}
		return nil
	}
	return impl
}
