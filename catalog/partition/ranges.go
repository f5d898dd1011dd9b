package partition

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"datapunk/internal/textutil"
)

// Ranges is a set of keys. Its ranges are sorted, and neither overlap nor touch. No method changes its receiver.
type Ranges []Range

// AllKeys is the range of all keys.
var AllKeys = Range{math.MinInt64, math.MaxInt64}

// Union adds ranges in any order, and ignores empty ones.
func (s Ranges) Union(more ...Range) (out Ranges) {
	all := slices.Concat(s, more)
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	for _, r := range all {
		switch n := len(out) - 1; {
		case r.First > r.Last:
		case n >= 0 && (r.First <= out[n].Last || r.First-1 == out[n].Last):
			out[n].Last = max(out[n].Last, r.Last)
		default:
			out = append(out, r)
		}
	}
	return out
}

// Intersect returns the keys that are in both sets.
func (s Ranges) Intersect(other Ranges) (out Ranges) {
	for len(s) > 0 && len(other) > 0 {
		if r := (Range{max(s[0].First, other[0].First), min(s[0].Last, other[0].Last)}); r.First <= r.Last {
			out = append(out, r)
		}
		if s[0].Last < other[0].Last {
			s = s[1:]
		} else {
			other = other[1:]
		}
	}
	return out
}

// Minus returns the keys that are not in another set.
func (s Ranges) Minus(other Ranges) Ranges {
	var gaps Ranges
	from := int64(math.MinInt64)
	for _, r := range other {
		if r.First > from {
			gaps = append(gaps, Range{from, r.First - 1})
		}
		if r.Last == math.MaxInt64 {
			return s.Intersect(gaps)
		}
		from = r.Last + 1
	}
	return s.Intersect(append(gaps, Range{from, math.MaxInt64}))
}

// Coarsen returns a superset of at most n ranges, by closing the narrowest gaps.
func (s Ranges) Coarsen(n int) Ranges {
	if len(s) <= n {
		return s
	}
	gaps := make([]Range, len(s)-1)
	for i := range gaps {
		gaps[i] = Range{s[i].Last, s[i+1].First}
	}
	slices.SortStableFunc(gaps, func(a, b Range) int { return cmp.Compare(uint64(a.Last-a.First), uint64(b.Last-b.First)) })
	return s.Union(gaps[:len(s)-n]...)
}

// String returns the form that ParseRanges reads, such as "1..5 8..9".
func (s Ranges) String() string {
	return textutil.Join(s, " ", func(r Range) string { return fmt.Sprint(r.First, "..", r.Last) })
}

// ParseRanges is the inverse of String.
func ParseRanges(text string) (s Ranges, ok bool) {
	for part := range strings.FieldsSeq(text) {
		var r Range
		if _, err := fmt.Sscanf(part, "%d..%d", &r.First, &r.Last); err != nil {
			return nil, false
		}
		s = append(s, r)
	}
	return s.Union(), true
}
