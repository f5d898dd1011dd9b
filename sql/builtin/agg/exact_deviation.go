package agg

import (
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// exactSpread is the variance or standard deviation of exact numbers.
type exactSpread struct {
	orderless
	concurrent
	want   spread
	short  []numeric.ShortMoments
	scale  int // of short, if scaled
	scaled bool
	long   []numeric.Moments // the values that do not fit short; empty until there is one
}

func (a *exactSpread) Grow(n int) { a.short = grow(a.short, n) }

// takes reports whether short is for a scale. It is for the first that comes.
func (a *exactSpread) takes(scale int) bool {
	if !a.scaled {
		a.scale, a.scaled = scale, true
	}
	return a.scale == scale
}

func (a *exactSpread) longOf(g int) *numeric.Moments {
	a.long = grow(a.long, len(a.short))
	return &a.long[g]
}

func (a *exactSpread) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	v := args[0]
	switch values, scale, scaled := v.Scaled(); {
	case scaled:
		addMoments(a, groups, values, v, scale, sel)
	case v.Phys() == types.Int16:
		addMoments(a, groups, vector.Of[int16](v), v, 0, sel)
	case v.Phys() == types.Int32:
		addMoments(a, groups, vector.Of[int32](v), v, 0, sel)
	case v.Phys() == types.Int64:
		addMoments(a, groups, vector.Of[int64](v), v, 0, sel)
	default:
		for k, i := range sel {
			if v.Null(int(i)) {
				continue
			}
			d := v.Number(int(i))
			if x, scale, ok := d.Scaled(); !ok || !a.takes(scale) || !a.short[groups[k]].Add(x) {
				a.longOf(int(groups[k])).Add(d)
			}
		}
	}
	return nil
}

func addMoments[T int16 | int32 | int64](a *exactSpread, groups []int32, values []T, v *vector.Vector, scale int, sel []int32) {
	nulls, mask, short := v.Nulls, v.Mask(), a.takes(scale)
	for k, i := range sel {
		if j := int(i) & mask; !nulls.Get(j) && (!short || !a.short[groups[k]].Add(int64(values[j]))) {
			a.longOf(int(groups[k])).Add(numeric.FromScaled(int64(values[j]), scale))
		}
	}
}

func (a *exactSpread) Merge(other function.Aggregator, from, to int) error {
	o := other.(*exactSpread)
	if s := &o.short[from]; s.Count() > 0 && (!a.takes(o.scale) || !a.short[to].Merge(s)) {
		a.longOf(to).Merge(s.Moments(o.scale))
	}
	if from < len(o.long) && o.long[from].Count() > 0 {
		a.longOf(to).Merge(&o.long[from])
	}
	return nil
}

func (a *exactSpread) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		switch d, ok, err := a.result(first + i); {
		case err != nil:
			return err
		case ok:
			loop.Put(out, i, d)
		default:
			out.SetNull(i)
		}
	}
	return nil
}

func (a *exactSpread) result(g int) (d numeric.Decimal, ok bool, err error) {
	if g >= len(a.long) || a.long[g].Count() == 0 {
		return a.short[g].Spread(a.scale, a.want.sample, !a.want.root)
	}
	m := a.short[g].Moments(a.scale)
	if m.Merge(&a.long[g]); a.want.root {
		return m.StdDev(a.want.sample)
	}
	return m.Variance(a.want.sample)
}

func (a *exactSpread) Size() int { return 32*len(a.short) + 128*len(a.long) }
