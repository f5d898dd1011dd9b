package agg

import (
	"math"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// sumNumeric sums exactly into numeric; avg divides at the end. With many groups the work is waiting for memory, so a group has
// just two words for as long as its values have one scale and their sum fits.
type sumNumeric struct {
	orderless
	concurrent
	avg    bool
	short  []shortSum
	scale  int // of short, if scaled
	scaled bool
	long   []numeric.Sum // the values that do not fit short; empty until there is one
	// second takes the values of a second scale, such as the zeros of CASE … ELSE 0. It has no second itself.
	second *sumNumeric
	nested bool
}

// shortSum is the sum of some integers, and their number.
type shortSum struct{ sum, n int64 }

// smallSum is the bound below which the sum of a batch of values cannot overflow.
const smallSum = math.MaxInt64 / vector.Size

func (a *sumNumeric) Grow(n int) {
	if a.short = grow(a.short, n); a.second != nil {
		a.second.Grow(n)
	}
}

func (a *sumNumeric) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	switch v := args[0]; v.Phys() {
	case types.Int16:
		addInts(a, groups, vector.Of[int16](v), v, 0, sel)
	case types.Int32:
		addInts(a, groups, vector.Of[int32](v), v, 0, sel)
	case types.Int64:
		addInts(a, groups, vector.Of[int64](v), v, 0, sel)
	default:
		if values, scale, ok := v.Scaled(); ok {
			addInts(a, groups, values, v, scale, sel)
			return nil
		}
		values, mask := vector.Of[numeric.Decimal](v), v.Mask()
		if x, scale, ok := values[0].Scaled(); ok && v.Const && len(sel) > 1 {
			addInts(a, groups, []int64{x}, v, scale, sel)
			return nil
		}
		for k, i := range sel {
			switch j, g := int(i)&mask, groups[k]; {
			case v.Nulls.Get(j):
			case int(g) < len(a.long): // some values did not fit, and which ones do is hard to predict
				a.long[g].Add(values[j])
			default:
				a.addDecimal(g, values[j])
			}
		}
	}
	return nil
}

// addInts adds integers, times ten to the power of -scale.
func addInts[T int16 | int32 | int64](a *sumNumeric, groups []int32, values []T, v *vector.Vector, scale int, sel []int32) {
	nulls, mask := v.Nulls, v.Mask()
	if v.Const && nulls.Get(0) {
		return
	}
	if a = a.forScale(scale); len(nulls) > 0 && !v.Const && a.takes(scale) {
		done := addShortNullable(a.short, groups, values, nulls, sel)
		groups, sel = groups[done:], sel[done:]
	}
	if len(nulls) > 0 || !a.takes(scale) {
		for k, i := range sel {
			if j := int(i) & mask; !nulls.Get(j) {
				a.add(groups[k], shortSum{int64(values[j]), 1}, scale)
			}
		}
		return
	}
	if len(a.short) == 1 && len(sel) > 0 && len(sel) <= vector.Size {
		if sum, bits := total(values, mask, sel); bits < smallSum {
			a.add(0, shortSum{sum, int64(len(sel))}, scale)
			return
		}
	}
	if mask != 0 && addStriped(a, groups, values, sel) {
		return
	}
	if mask != 0 {
		done := addShort(a.short, groups, values, sel)
		groups, sel = groups[done:], sel[done:]
	}
	short := a.short
	for k, i := range sel {
		x, p := int64(values[int(i)&mask]), &short[groups[k]]
		if sum := p.sum + x; (sum^x)&(sum^p.sum) >= 0 {
			p.sum, p.n = sum, p.n+1
		} else {
			a.whole(groups[k]).AddScaled(x, scale)
		}
	}
}

// addStriped adds a batch of small values to few groups, or does nothing and returns false. Adding to one place again and again waits
// for the previous store each time, so each group has four partial sums. Their low bits count the rows.
func addStriped[T int16 | int32 | int64](a *sumNumeric, groups []int32, values []T, sel []int32) bool {
	const maxGroups, countBits, valueBits = 32, 12, 38
	if len(a.short) > maxGroups || len(sel) < 8*len(a.short) || len(sel) >= 1<<countBits {
		return false
	}
	var stripes [maxGroups][4]int64
	var bits int64
	groups = groups[:len(sel)]
	for k, i := range sel {
		x := int64(values[i])
		stripes[groups[k]&(maxGroups-1)][k&3] += x<<countBits + 1
		bits |= x + 1<<valueBits
	}
	if bits>>(valueBits+1) != 0 {
		return false
	}
	for g, s := range stripes[:len(a.short)] {
		if all := s[0] + s[1] + s[2] + s[3]; all != 0 {
			a.add(int32(g), shortSum{all >> countBits, all & (1<<countBits - 1)}, a.scale)
		}
	}
	return true
}

// addShort adds rows until one overflows, and returns their number. A loop without calls keeps its variables in registers.
//
//go:noinline
func addShort[T int16 | int32 | int64](sums []shortSum, groups []int32, values []T, sel []int32) int {
	groups = groups[:len(sel)]
	for k, i := range sel {
		x, p := int64(values[i]), &sums[groups[k]]
		sum := p.sum + x
		if (sum^x)&(sum^p.sum) < 0 {
			return k
		}
		p.sum = sum
		p.n++
	}
	return len(sel)
}

// addShortNullable is addShort for a column with nulls.
//
//go:noinline
func addShortNullable[T int16 | int32 | int64](sums []shortSum, groups []int32, values []T, nulls vector.Bitmap, sel []int32) int {
	groups = groups[:len(sel)]
	for k, i := range sel {
		one, p := int64(1-nulls.Bit(int(i))), &sums[groups[k]]
		x := int64(values[i]) & -one
		sum := p.sum + x
		if (sum^x)&(sum^p.sum) < 0 {
			return k
		}
		p.sum = sum
		p.n += one
	}
	return len(sel)
}

// forScale returns the aggregator that adds values of a scale fastest.
func (a *sumNumeric) forScale(scale int) *sumNumeric {
	if a.takes(scale) || a.nested {
		return a
	}
	if a.second == nil {
		a.second = &sumNumeric{nested: true}
		a.second.Grow(len(a.short))
	}
	return a.second
}

func (a *sumNumeric) addDecimal(g int32, d numeric.Decimal) {
	if x, scale, ok := d.Scaled(); ok {
		a.forScale(scale).add(g, shortSum{x, 1}, scale)
	} else {
		a.whole(g).Add(d)
	}
}

// takes reports whether short is for a scale. It is for the first that comes.
func (a *sumNumeric) takes(scale int) bool {
	if !a.scaled {
		a.scale, a.scaled = scale, true
	}
	return a.scale == scale
}

// add adds the sum of one value or more.
func (a *sumNumeric) add(g int32, x shortSum, scale int) {
	p := &a.short[g]
	if sum := p.sum + x.sum; (sum^x.sum)&(sum^p.sum) >= 0 && a.takes(scale) {
		p.sum, p.n = sum, p.n+x.n
	} else {
		a.whole(g).AddScaledSum(x.sum, x.n, scale)
	}
}

// whole moves all that a group has into its long sum.
func (a *sumNumeric) whole(g int32) *numeric.Sum {
	if int(g) >= len(a.long) {
		a.long = grow(a.long, len(a.short))
	}
	if p := &a.short[g]; p.n > 0 {
		a.long[g].AddScaledSum(p.sum, p.n, a.scale)
		*p = shortSum{}
	}
	return &a.long[g]
}

func (a *sumNumeric) Merge(other function.Aggregator, from, to int) error {
	o := other.(*sumNumeric)
	if o.short[from].n > 0 {
		a.forScale(o.scale).add(int32(to), o.short[from], o.scale)
	}
	if from < len(o.long) && o.long[from].Count() > 0 {
		a.whole(int32(to)).Merge(&o.long[from])
	}
	if o.second != nil {
		return a.Merge(o.second, from, to)
	}
	return nil
}

func (a *sumNumeric) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		g := first + i
		if p := a.short[g]; !a.avg && p.n > 0 && len(a.long) == 0 && a.second == nil {
			out.SetScaled(i, p.sum, a.scale)
			continue
		}
		var s numeric.Sum
		if a.addTo(&s, g); s.Count() == 0 {
			out.SetNull(i)
			continue
		}
		var d numeric.Decimal
		var err error
		if a.avg {
			d, _, err = s.Avg()
		} else {
			d, _, err = s.Result()
		}
		if err != nil {
			return err
		}
		if x, scale, ok := d.Scaled(); ok && !a.avg {
			out.SetScaled(i, x, scale)
		} else {
			vector.Of[numeric.Decimal](out)[i] = d
		}
	}
	return nil
}

// addTo adds all values of a group to s.
func (a *sumNumeric) addTo(s *numeric.Sum, g int) {
	if p := a.short[g]; p.n > 0 {
		s.AddScaledSum(p.sum, p.n, a.scale)
	}
	if g < len(a.long) {
		s.Merge(&a.long[g])
	}
	if a.second != nil {
		a.second.addTo(s, g)
	}
}

func (a *sumNumeric) Size() int {
	size := 16*len(a.short) + 64*len(a.long)
	if a.second != nil {
		size += a.second.Size()
	}
	return size
}

// Remove removes a row if all values have the same scale. Otherwise the scale of the remaining sum is unknown.
func (a *sumNumeric) Remove(group int32, args []*vector.Vector, row int32) error {
	v := args[0]
	if v.Null(int(row)) {
		return nil
	}
	var x int64
	if values, _, scaled := v.Scaled(); scaled {
		x = values[v.Index(int(row))]
	} else {
		x, _, _ = v.Number(int(row)).Scaled()
	}
	p := &a.short[group]
	rest := p.sum - x
	if len(a.long) > 0 || a.second != nil || (p.sum^x)&(p.sum^rest) < 0 {
		return function.ErrStartAgain
	}
	p.sum, p.n = rest, p.n-1
	return nil
}

// sumWhole is sumNumeric for integers. Their scale never changes, so rows can always be removed.
type sumWhole struct{ sumNumeric }

func (a *sumWhole) Remove(group int32, args []*vector.Vector, row int32) error {
	v := args[0]
	if v.Null(int(row)) {
		return nil
	}
	var x int64
	switch v.Phys() {
	case types.Int16:
		x = int64(loop.At[int16](v, int(row)))
	case types.Int32:
		x = int64(loop.At[int32](v, int(row)))
	default:
		x = loop.At[int64](v, int(row))
	}
	p := &a.short[group]
	if rest := p.sum - x; len(a.long) == 0 && (p.sum^x)&(p.sum^rest) >= 0 {
		p.sum, p.n = rest, p.n-1
	} else {
		a.whole(group).Sub(numeric.FromInt64(x))
	}
	return nil
}

func (a *sumWhole) Merge(other function.Aggregator, from, to int) error {
	return a.sumNumeric.Merge(&other.(*sumWhole).sumNumeric, from, to)
}
