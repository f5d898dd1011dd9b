package ranges

import (
	"cmp"
	"math"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// values orders two bounds by their values alone.
func (k *Kind) values(a, b Bound) int {
	switch {
	case a.Value == nil && b.Value == nil && a.Lower == b.Lower:
		return 0
	case a.Value == nil:
		return a.side()
	case b.Value == nil:
		return -b.side()
	}
	return k.order(a.Value, a.Row, b.Value, b.Row)
}

// side is -1 for a lower bound and 1 for an upper one.
func (b Bound) side() int {
	if b.Lower {
		return -1
	}
	return 1
}

// Bounds orders two bounds by where their ranges begin or end. An exclusive bound counts as slightly inside its range.
func (k *Kind) Bounds(a, b Bound) int {
	if c := k.values(a, b); c != 0 || a.Value == nil {
		return c
	}
	inside := func(b Bound) int {
		if b.Inclusive {
			return 0
		}
		return -b.side()
	}
	return cmp.Compare(inside(a), inside(b))
}

// Compare orders ranges: an empty one first, then by their lower and their upper bounds.
func (k *Kind) Compare(a, b Range) int {
	switch {
	case a.Empty && b.Empty:
		return 0
	case a.Empty:
		return -1
	case b.Empty:
		return 1
	}
	if c := k.Bounds(a.Lower, b.Lower); c != 0 {
		return c
	}
	return k.Bounds(a.Upper, b.Upper)
}

// CompareMulti orders multiranges range by range; the shorter is first.
func (k *Kind) CompareMulti(a, b []Range) int {
	for i := range min(len(a), len(b)) {
		if c := k.Compare(a[i], b[i]); c != 0 {
			return c
		}
	}
	return cmp.Compare(len(a), len(b))
}

// Make is the range between two bounds, in its canonical form.
func (k *Kind) Make(lower, upper Bound) (Range, error) {
	lower.Lower, upper.Lower = true, false
	order := k.values(lower, upper)
	if order > 0 {
		return Range{}, pgerr.New(pgerr.DataException, "range lower bound must be less than or equal to range upper bound")
	}
	if order == 0 && lower.Value != nil && !(lower.Inclusive && upper.Inclusive) {
		return Range{Empty: true}, nil
	}
	if !k.discrete || !lower.steps(false) && !upper.steps(true) {
		return Range{Lower: lower, Upper: upper}, nil
	}
	var err error
	if lower.steps(false) {
		if lower, err = next(lower); err != nil {
			return Range{}, err
		}
	}
	if upper.steps(true) {
		if upper, err = next(upper); err != nil {
			return Range{}, err
		}
	}
	return Range{Empty: k.values(lower, upper) >= 0, Lower: lower, Upper: upper}, nil
}

// steps reports whether a bound of a discrete type must be incremented to become canonical.
func (b Bound) steps(inclusive bool) bool {
	if b.Value == nil || b.Inclusive != inclusive {
		return false
	}
	return b.Value.Type.Root() != types.Date || vector.Of[datetime.Date](b.Value)[b.Value.Index(b.Row)].IsFinite()
}

// afterDates is the first day that is no date.
const afterDates = 2147483494 - 2451545

// next is the bound a step further, which belongs to its range if b does not.
func next(b Bound) (Bound, error) {
	v, i := vector.New(b.Value.Type, 1), b.Value.Index(b.Row)
	switch v.Phys() {
	case types.Int32:
		n := vector.Of[int32](b.Value)[i] + 1
		if v.Type.Root() == types.Date && n >= afterDates {
			return b, pgerr.New(pgerr.DatetimeValueOutOfRange, "date out of range")
		}
		if n == math.MinInt32 {
			return b, pgerr.New(pgerr.NumericValueOutOfRange, "integer out of range")
		}
		vector.Of[int32](v)[0] = n
	default:
		n := vector.Of[int64](b.Value)[i] + 1
		if n == math.MinInt64 {
			return b, pgerr.New(pgerr.NumericValueOutOfRange, "bigint out of range")
		}
		vector.Of[int64](v)[0] = n
	}
	return Bound{Value: v, Inclusive: !b.Inclusive, Lower: b.Lower}, nil
}
