package ranges

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// Has reports whether a value lies in a range.
func (k *Kind) Has(r Range, v *vector.Vector, i int) bool {
	at := Bound{Value: v, Row: i, Inclusive: true}
	return !r.Empty && k.Bounds(r.Lower, at) <= 0 && k.Bounds(r.Upper, at) >= 0
}

// Contains reports whether all of b lies in a.
func (k *Kind) Contains(a, b Range) bool {
	return b.Empty || !a.Empty && k.Bounds(a.Lower, b.Lower) <= 0 && k.Bounds(a.Upper, b.Upper) >= 0
}

// Before reports whether a ends before b begins.
func (k *Kind) Before(a, b Range) bool {
	return !a.Empty && !b.Empty && k.Bounds(a.Upper, b.Lower) < 0
}

// Overlaps reports whether a value lies in both.
func (k *Kind) Overlaps(a, b Range) bool {
	return !a.Empty && !b.Empty && k.Bounds(a.Lower, b.Upper) <= 0 && k.Bounds(b.Lower, a.Upper) <= 0
}

// Adjacent reports whether two ranges neither overlap nor have a gap between them.
func (k *Kind) Adjacent(a, b Range) bool {
	return !a.Empty && !b.Empty && (k.meet(a.Upper, b.Lower) || k.meet(b.Upper, a.Lower))
}

// meet reports whether an upper and a lower bound have neither a gap nor a common value.
func (k *Kind) meet(upper, lower Bound) bool {
	if upper.Value == nil || lower.Value == nil {
		return false
	}
	switch c := k.values(upper, lower); {
	case c == 0:
		return upper.Inclusive != lower.Inclusive
	case c > 0 || !k.discrete:
		return false
	}
	between, err := k.Make(flip(upper), flip(lower))
	return err == nil && between.Empty
}

// flip returns the complementary bound, at which one range begins where the other ends.
func flip(b Bound) Bound {
	b.Inclusive, b.Lower = !b.Inclusive, !b.Lower
	return b
}

// Hull is the smallest range that has both in it.
func (k *Kind) Hull(a, b Range) Range {
	switch {
	case a.Empty:
		return b
	case b.Empty:
		return a
	}
	if k.Bounds(b.Lower, a.Lower) < 0 {
		a.Lower = b.Lower
	}
	if k.Bounds(b.Upper, a.Upper) > 0 {
		a.Upper = b.Upper
	}
	return a
}

// Union returns the union of two ranges. It fails if there is a gap between them.
func (k *Kind) Union(a, b Range) (Range, error) {
	if !a.Empty && !b.Empty && !k.Overlaps(a, b) && !k.Adjacent(a, b) {
		return a, pgerr.New(pgerr.DataException, "result of range union would not be contiguous")
	}
	return k.Hull(a, b), nil
}

// Intersect returns the intersection of two ranges.
func (k *Kind) Intersect(a, b Range) Range {
	if !k.Overlaps(a, b) {
		return Range{Empty: true}
	}
	if k.Bounds(b.Lower, a.Lower) > 0 {
		a.Lower = b.Lower
	}
	if k.Bounds(b.Upper, a.Upper) < 0 {
		a.Upper = b.Upper
	}
	return a
}

// Minus returns the difference a - b, as zero, one or two ranges.
func (k *Kind) Minus(a, b Range) ([]Range, error) {
	if a.Empty {
		return nil, nil
	}
	if !k.Overlaps(a, b) {
		return []Range{a}, nil
	}
	var list []Range
	if k.Bounds(a.Lower, b.Lower) < 0 {
		r, err := k.Make(a.Lower, flip(b.Lower))
		if err != nil {
			return nil, err
		}
		list = append(list, r)
	}
	if k.Bounds(a.Upper, b.Upper) > 0 {
		r, err := k.Make(flip(b.Upper), a.Upper)
		if err != nil {
			return nil, err
		}
		list = append(list, r)
	}
	return list, nil
}

// Normal normalizes any list of ranges to that of a multirange. It reorders the list.
func (k *Kind) Normal(list []Range) []Range {
	slices.SortFunc(list, k.Compare)
	out := list[:0]
	for _, r := range list {
		if last := len(out) - 1; r.Empty {
			continue
		} else if last >= 0 && (k.Overlaps(out[last], r) || k.Adjacent(out[last], r)) {
			out[last] = k.Hull(out[last], r)
		} else {
			out = append(out, r)
		}
	}
	return out
}

// Span is the smallest range that has a whole multirange in it.
func Span(list []Range) Range {
	switch len(list) {
	case 0:
		return Range{Empty: true}
	case 1:
		return list[0]
	}
	return Range{Lower: list[0].Lower, Upper: list[len(list)-1].Upper}
}

// IntersectMulti returns the intersection of two multiranges.
func (k *Kind) IntersectMulti(a, b []Range) []Range {
	var out []Range
	for i, j := 0, 0; i < len(a) && j < len(b); {
		if r := k.Intersect(a[i], b[j]); !r.Empty {
			out = append(out, r)
		}
		if k.Bounds(a[i].Upper, b[j].Upper) < 0 {
			i++
		} else {
			j++
		}
	}
	return out
}

// MinusMulti returns the difference of two multiranges.
func (k *Kind) MinusMulti(a, b []Range) ([]Range, error) {
	var out []Range
	for _, r := range a {
		for len(b) > 0 && k.Before(b[0], r) {
			b = b[1:]
		}
		rest := []Range{r}
		for _, cut := range b {
			if len(rest) == 0 || !k.Overlaps(rest[0], cut) {
				break
			}
			parts, err := k.Minus(rest[0], cut)
			if err != nil {
				return nil, err
			}
			// The part before the cut is final. The part after it may be cut again.
			if len(parts) > 0 && k.Before(parts[0], cut) {
				out, parts = append(out, parts[0]), parts[1:]
			}
			rest = parts
		}
		out = append(out, rest...)
	}
	return out, nil
}
