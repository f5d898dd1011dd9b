package agg

import (
	"math"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// spread selects the measure: sample or population, and variance or standard deviation.
type spread struct{ sample, root bool }

func deviations(t function.Table) {
	measures := map[string]spread{"variance": {sample: true}, "var_samp": {sample: true}, "var_pop": {},
		"stddev": {true, true}, "stddev_samp": {true, true}, "stddev_pop": {root: true}}
	for name, m := range measures {
		for _, arg := range []string{"int2", "int4", "int8", "numeric"} {
			t[name+"("+arg+")"] = agg(func(*function.Call) function.Aggregator { return &exactSpread{want: m} })
		}
		for _, arg := range []string{"float4", "float8"} {
			t[name+"("+arg+")"] = agg(func(*function.Call) function.Aggregator { return &floatSpread{want: m} })
		}
	}
	t["avg(float4)"] = agg(func(*function.Call) function.Aggregator { return &floatSpread{avg: true} })
	t["avg(float8)"] = t["avg(float4)"]
}

// floatSpread keeps count, sum and sum of squared differences by the method of
// Youngs and Cramer (1971), as PostgreSQL does.
type floatSpread struct {
	want        spread
	avg         bool
	n, sum, sqr []float64
}

func (a *floatSpread) Grow(n int) {
	a.n, a.sum, a.sqr = grow(a.n, n), grow(a.sum, n), grow(a.sqr, n)
}

func (a *floatSpread) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	if args[0].Phys() == types.Float32 {
		return addFloats[float32](a, groups, args[0], sel)
	}
	return addFloats[float64](a, groups, args[0], sel)
}

func addFloats[T float32 | float64](a *floatSpread, groups []int32, v *vector.Vector, sel []int32) error {
	values, nulls, mask := vector.Of[T](v), v.Nulls, v.Mask()
	for k, i := range sel {
		j := int(i) & mask
		if nulls.Get(j) {
			continue
		}
		x, g := float64(values[j]), groups[k]
		before := a.sum[g]
		n, sum := a.n[g]+1, before+x
		a.n[g], a.sum[g] = n, sum
		// A mean needs the squares only to detect overflow, which ordinary numbers cannot cause.
		if d := x*n - sum; a.avg && d < ordinary && d > -ordinary {
			continue
		} else if n > 1 {
			a.sqr[g] += d * d / (n * (n - 1))
		}
		if all := sum + a.sqr[g]; all-all != 0 {
			switch {
			case n == 1:
				a.sqr[g] = math.NaN()
			case !math.IsInf(sum, 0) && !math.IsInf(a.sqr[g], 0):
			case !math.IsInf(before, 0) && !math.IsInf(x, 0):
				return loop.Overflow()
			default:
				a.sqr[g] = math.NaN()
			}
		}
	}
	return nil
}

const ordinary = 1e100

func (a *floatSpread) Merge(other function.Aggregator, from, to int) error {
	o := other.(*floatSpread)
	n1, n2 := a.n[to], o.n[from]
	switch {
	case n2 == 0:
	case n1 == 0:
		a.n[to], a.sum[to], a.sqr[to] = n2, o.sum[from], o.sqr[from]
	default:
		d := a.sum[to]/n1 - o.sum[from]/n2
		a.sqr[to] += o.sqr[from] + n1*n2*d*d/(n1+n2)
		a.n[to] += n2
		a.sum[to] += o.sum[from]
	}
	return nil
}

func (a *floatSpread) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		g := first + i
		if r, ok := a.final(a.n[g], a.sum[g], a.sqr[g]); ok {
			loop.Put(out, i, r)
		} else {
			out.SetNull(i)
		}
	}
	return nil
}

// final computes the result from the count, the sum and the sum of squared deviations. ok is false for null.
func (a *floatSpread) final(n, sum, squares float64) (r float64, ok bool) {
	if a.want.sample {
		n--
	}
	switch {
	case a.avg:
		return sum / n, n > 0
	case a.want.root:
		return math.Sqrt(squares / n), n > 0
	}
	return squares / n, n > 0
}

func (a *floatSpread) Size() int { return 24 * len(a.n) }
