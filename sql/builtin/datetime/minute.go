package datetime

import (
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

const minute = timestamp(60_000_000)

// byMinute builds a kernel from a function that extracts a field of a timestamp, or truncates it. Log rows arrive in time
// order, many in each minute. If the function has the same result at both ends of a minute, that is reused for the rows in
// between.
func byMinute[R comparable](f func(c *function.Call, unit string, t timestamp) (R, error), put func(out *vector.Vector, i int, r R)) function.Impl {
	return function.Impl{CanRaise: true, Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		var r R
		var from, to timestamp // r holds from one up to the other
		var last timestamp
		hope := args[0].Const && len(sel) > 2
		for _, i := range sel {
			t := loop.At[timestamp](args[1], int(i))
			if t < from || t >= to {
				unit := args[0].String(int(i))
				var err error
				if r, err = f(c, unit, t); err != nil {
					return loop.Fail(i, err)
				}
				from, to = 0, 0
				if start := t - t%minute; hope && t > 0 && t.IsFinite() && last >= start && last-start < minute {
					first, errFirst := f(c, unit, start)
					final, errFinal := f(c, unit, start+minute-1)
					if hope = errFirst == nil && errFinal == nil && first == r && final == r; hope {
						from, to = start, start+minute
					}
				}
				last = t
			}
			put(out, int(i), r)
		}
		return nil
	}}
}
