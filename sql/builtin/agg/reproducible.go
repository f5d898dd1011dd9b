package agg

import (
	"encoding/binary"
	"math"
	"slices"

	"datapunk/internal/exact"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// The sums of a reproducible aggregate, which keeps a prefix of them. A sum of products takes two places (exact.AddProducts).
// Their order is part of the protocol between nodes: another state needs other partial aggregates.
const (
	ofX  = 0
	ofXX = 1
	ofY  = 3
	ofYY = 4
	ofXY = 6

	sumWidth, varianceWidth, regressionWidth = 1, 3, 8
)

func partialStates(t function.Table) {
	for signature, width := range map[string]int{"datapunk_sum_state(float8)": sumWidth, "datapunk_variance_state(float8)": varianceWidth,
		"datapunk_regr_state(float8,float8)": regressionWidth} {
		t[signature] = agg(func(*function.Call) function.Aggregator { return newReproducible(width, nil) })
	}
}

func (a *sumFloat[T]) Reproducible() (function.Aggregator, types.OID) {
	r := newReproducible(sumWidth, func(s *line) (float64, bool) { return s.sx, s.n > 0 })
	r.plainSum = true
	return r, function.OIDSumState
}

func (a *floatSpread) Reproducible() (function.Aggregator, types.OID) {
	final := func(s *line) (float64, bool) { return a.final(s.n, s.sx, s.sxx) }
	if a.avg {
		return newReproducible(sumWidth, final), function.OIDSumState
	}
	return newReproducible(varianceWidth, final), function.OIDVarianceState
}

func (a *regression) Reproducible() (function.Aggregator, types.OID) {
	return newReproducible(regressionWidth, a.f), function.OIDRegressionState
}

// reproducible computes a float aggregate from exact sums (decision 034). Its input is floats, or encoded states as bytea.
type reproducible struct {
	orderless
	concurrent
	final    func(*line) (float64, bool) // nil: the result is the encoded state
	plainSum bool
	n        []int64
	sums     [][]exact.Sum // indexed by ofX and the following constants, then by group
	// large sums the squares of values beyond ordinary, since avg fails where the variance overflows. It grows on demand.
	large []exact.Sum
	last  float64 // the value added last, for Remove

	line         line
	rows, groups []int32
	values       [2][]float64
}

func newReproducible(width int, final func(*line) (float64, bool)) *reproducible {
	return &reproducible{final: final, sums: make([][]exact.Sum, width)}
}

func (a *reproducible) Grow(n int) {
	for k := range a.sums {
		a.sums[k] = grow(a.sums[k], n)
	}
	for g := len(a.n); g < n && (a.plainSum || a.final == nil); g++ {
		a.sums[ofX][g] = exact.NegativeZero()
	}
	a.n = grow(a.n, n)
}

func (a *reproducible) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	groups, sel = a.notNull(groups[:len(sel)], args, sel)
	if args[0].Phys() == types.Bytes {
		return a.mergeEncoded(groups, args[0], sel)
	}
	if counts := a.n; len(counts) == 1 {
		counts[0] += int64(len(sel))
	} else {
		for _, g := range groups {
			counts[g]++
		}
	}
	x := denseFloats(&a.values[0], args[len(args)-1], sel)
	if len(x) > 0 {
		a.last = x[len(x)-1]
	}
	if len(a.sums) == sumWidth {
		exact.AddGrouped(a.sums[ofX], groups, x)
	}
	switch {
	case len(a.sums) == regressionWidth:
		y := denseFloats(&a.values[1], args[0], sel)
		exact.AddMoments(a.sums[ofY], a.sums[ofYY], a.sums[ofYY+1], groups, y)
		exact.AddProducts(a.sums[ofXY], a.sums[ofXY+1], groups, x, y)
		fallthrough
	case len(a.sums) == varianceWidth:
		exact.AddMoments(a.sums[ofX], a.sums[ofXX], a.sums[ofXX+1], groups, x)
	case !a.plainSum && slices.ContainsFunc(x, isLarge):
		for k, value := range x {
			if isLarge(value) {
				a.largeOf(int(groups[k])).AddProduct(value, value)
			}
		}
	}
	return nil
}

func isLarge(x float64) bool { return x*x > ordinary*ordinary }

func (a *reproducible) largeOf(group int) *exact.Sum {
	a.large = grow(a.large, group+1)
	return &a.large[group]
}

// notNull drops the rows that have a null argument.
func (a *reproducible) notNull(groups []int32, args []*vector.Vector, sel []int32) ([]int32, []int32) {
	for _, v := range args {
		if len(v.Nulls) == 0 {
			continue
		}
		a.rows, a.groups = grow(a.rows, len(sel)), grow(a.groups, len(sel))
		rows, kept, nulls, mask, n := a.rows, a.groups, v.Nulls, v.Mask(), 0
		for k, i := range sel {
			rows[n], kept[n] = i, groups[k]
			n += 1 - nulls.Bit(int(i)&mask)
		}
		groups, sel = kept[:n], rows[:n]
	}
	return groups, sel
}

// denseFloats returns the selected values, in buffer if they have to be copied.
func denseFloats(buffer *[]float64, v *vector.Vector, sel []int32) []float64 {
	if v.Phys() == types.Float64 && !v.Const && vector.IsSequence(sel) {
		return vector.Of[float64](v)[:len(sel)]
	}
	if *buffer = grow(*buffer, len(sel)); v.Phys() == types.Float32 {
		return gatherFloats[float32](*buffer, v, sel)
	}
	return gatherFloats[float64](*buffer, v, sel)
}

func gatherFloats[T float32 | float64](dst []float64, v *vector.Vector, sel []int32) []float64 {
	values, mask := vector.Of[T](v), v.Mask()
	for k, i := range sel {
		dst[k] = float64(values[int(i)&mask])
	}
	return dst[:len(sel)]
}

// Remove subtracts the oldest value from a sum, mean or variance.
func (a *reproducible) Remove(group int32, args []*vector.Vector, row int32) error {
	if args[0].Null(int(row)) {
		return nil
	}
	x := denseFloats(&a.values[0], args[0], []int32{row})[0]
	if len(a.sums) == regressionWidth || x != x || isLarge(x) {
		return function.ErrStartAgain
	}
	a.n[group]--
	sum := &a.sums[ofX][group]
	switch sum.Add(-x); {
	case len(a.sums) == varianceWidth:
		a.sums[ofXX][group].AddProduct(-x, x)
	case a.plainSum && a.n[group] == 0:
		*sum = exact.NegativeZero()
	case a.plainSum && a.last == 0 && math.Signbit(a.last) && sum.Float64() == 0: // only -0 may remain, which subtraction never yields
		return function.ErrStartAgain
	}
	return nil
}

func (a *reproducible) Merge(other function.Aggregator, from, to int) error {
	o := other.(*reproducible)
	a.n[to] += o.n[from]
	for k, sums := range a.sums {
		sums[to].Merge(&o.sums[k][from])
	}
	if from < len(o.large) {
		a.largeOf(to).Merge(&o.large[from])
	}
	return nil
}

// appendState appends a group's count as a uvarint, its sums, and that of large if there is one.
func (a *reproducible) appendState(dst []byte, group int) []byte {
	dst = binary.AppendUvarint(dst, uint64(a.n[group]))
	for _, sums := range a.sums {
		dst = sums[group].Append(dst)
	}
	if group < len(a.large) {
		dst = a.large[group].Append(dst)
	}
	return dst
}

func (a *reproducible) mergeEncoded(groups []int32, states *vector.Vector, sel []int32) error {
	for k, i := range sel {
		src, g := states.Bytes(int(i)), int(groups[k])
		n, used := binary.Uvarint(src)
		src, ok := src[max(used, 0):], used > 0
		for s := 0; ok && s < len(a.sums); s++ {
			src, ok = a.sums[s][g].MergeEncoded(src)
		}
		if ok && len(src) > 0 {
			src, ok = a.largeOf(g).MergeEncoded(src)
		}
		if !ok || len(src) > 0 {
			return pgerr.Internal("invalid state of a floating-point aggregate")
		}
		a.n[g] += int64(n)
	}
	return nil
}

// round sets s to the rounded sums of a group, and reports whether one overflows.
func (a *reproducible) round(g int, s *line) (overflow bool) {
	if *s = (line{n: float64(a.n[g])}); s.n == 0 {
		return false
	}
	comoment := func(x, y, xy int) float64 {
		return exact.Comoment(s.n, &a.sums[x][g], &a.sums[y][g], &a.sums[xy][g], &a.sums[xy+1][g])
	}
	x := &a.sums[ofX][g]
	switch s.sx = x.Float64(); {
	case len(a.sums) == regressionWidth:
		s.sy, s.syy, s.sxy = a.sums[ofY][g].Float64(), comoment(ofY, ofY, ofYY), comoment(ofX, ofY, ofXY)
		overflow = inf(s.sy) && a.sums[ofY][g].Finite() || inf(s.syy) || inf(s.sxy)
		fallthrough
	case len(a.sums) == varianceWidth:
		s.sxx = comoment(ofX, ofX, ofXX)
	case !a.plainSum && g < len(a.large):
		s.sxx = exact.Comoment(s.n, x, x, &a.large[g], &exact.Sum{})
	}
	return overflow || inf(s.sx) && x.Finite() || inf(s.sxx)
}

func (a *reproducible) Result(first, n int, out *vector.Vector) error {
	var state []byte
	s := &a.line // a window requests each row's result separately
	if len(a.n) > 1 {
		s = new(line)
	}
	for i := range n {
		if a.final == nil {
			state = a.appendState(state[:0], first+i)
			out.SetBytes(i, state)
			continue
		}
		if out.Phys() == types.Int64 { // regr_count
			vector.Of[int64](out)[i] = a.n[first+i]
			continue
		}
		if a.round(first+i, s) {
			return loop.Overflow()
		}
		switch r, ok := a.final(s); {
		case !ok:
			out.SetNull(i)
		case out.Phys() == types.Float64:
			vector.Of[float64](out)[i] = r
		case inf(float64(float32(r))) && !inf(r):
			return loop.Overflow()
		default:
			vector.Of[float32](out)[i] = float32(r)
		}
	}
	return nil
}

// Size extrapolates from a sample of the groups.
func (a *reproducible) Size() int {
	size := 8*len(a.n) + sampledSize(a.large)
	for _, sums := range a.sums {
		size += sampledSize(sums)
	}
	return size
}

func sampledSize(sums []exact.Sum) (size int) {
	for g, step := 0, 1+len(sums)/64; g < len(sums); g += step {
		size += step * sums[g].Size()
	}
	return size
}
