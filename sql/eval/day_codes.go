package eval

import (
	"datapunk/internal/threshold"
	"datapunk/types/vector"
)

// A column has few different dates, so their day numbers serve as dictionary codes. Code 0 is null.
var commonDays = &vector.Dictionary{Len: 1 << 16}

// dayBeforeCodes is the last of 1899, counted from 2000. The codes reach 2079.
const dayBeforeCodes = -36525

// dayCoder computes the codes of dates in commonDays.
type dayCoder struct {
	rows  int // seen so far
	codes []int32
}

// code returns the codes of the selected rows. The dictionary is nil if a date has none, or if too few rows have come yet to
// repay the memory for its results.
func (c *dayCoder) code(v *vector.Vector, sel []int32, n int) (*vector.Dictionary, []int32) {
	if c.rows += len(sel); c.rows < threshold.MinCodedDateRows {
		return nil, nil
	} else if len(c.codes) < n {
		c.codes = make([]int32, max(n, vector.Size))
	}
	days, codes, nulls := vector.Of[int32](v), c.codes, v.Nulls
	for _, i := range sel {
		if codes[i] = days[i] - dayBeforeCodes; nulls.Get(int(i)) {
			codes[i] = 0
		} else if uint32(codes[i]-1) >= uint32(commonDays.Len-1) {
			return nil, nil
		}
	}
	return commonDays, codes
}
