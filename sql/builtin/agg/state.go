package agg

import (
	"math"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// This file has the support functions of PostgreSQL's aggregates whose states are arrays or numbers. They exist for
// user-defined aggregates; the built-in ones do not use them.

// parts returns the elements of a state, which must have n of them.
func parts[T any](v *vector.Vector, i, n int, name string) ([]T, error) {
	a, err := array.Decode(v.Bytes(i), v.Type.Root().Elem)
	if err != nil {
		return nil, err
	}
	if len(a.Dims) != 1 || a.N != n || a.Elems.Nulls.Any() {
		return nil, pgerr.Newf(pgerr.InternalError, "%s: expected %d-element %s array", name, n, v.Type.Root().Elem.Name)
	}
	return append([]T(nil), vector.Of[T](a.Elems)[:n]...), nil
}

func putParts[T any](out *vector.Vector, i int, list []T) {
	elem := out.Type.Root().Elem
	v := vector.New(elem, len(list))
	copy(vector.Of[T](v), list)
	out.SetBytes(i, array.FromVector(elem.OID, v, len(list)))
}

// onward is a transition function with a state of n parts; next changes them.
func onward[T any](t function.Table, name string, n int, next func(s []T, args []*vector.Vector, i int) error) {
	t[name] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s, err := parts[T](args[0], i, n, name)
		if err != nil {
			return err
		}
		if err := next(s, args[1:], i); err != nil {
			return err
		}
		putParts(out, i, s)
		return nil
	})
}

// together is a function that joins two states.
func together[T any](t function.Table, name string, n int, join func(a, b []T) error) {
	onward(t, name, n, func(s []T, args []*vector.Vector, i int) error {
		b, err := parts[T](args[0], i, n, name)
		if err != nil {
			return err
		}
		return join(s, b)
	})
}

// ending is a final function, null where there is no result.
func ending[T, R any](t function.Table, name string, n int, result func(s []T) (R, bool, error)) {
	t[name] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s, err := parts[T](args[0], i, n, name)
		if err != nil {
			return err
		}
		r, ok, err := result(s)
		if err != nil {
			return err
		}
		if ok {
			loop.Put(out, i, r)
		} else {
			out.SetNull(i)
		}
		return nil
	})
}

func states(t function.Table) {
	floatStates(t)
	pairStates(t)
	countStates(t)
	intervalStates(t)
}

func countStates(t function.Table) {
	accum := func(name string, by int64, value func(v *vector.Vector, i int) int64) {
		onward(t, name, 2, func(s []int64, args []*vector.Vector, i int) error {
			s[0], s[1] = s[0]+by, s[1]+by*value(args[0], i)
			return nil
		})
	}
	small := func(v *vector.Vector, i int) int64 { return int64(loop.At[int16](v, i)) }
	whole := func(v *vector.Vector, i int) int64 { return int64(loop.At[int32](v, i)) }
	accum("int2_avg_accum", 1, small)
	accum("int4_avg_accum", 1, whole)
	accum("int2_avg_accum_inv", -1, small)
	accum("int4_avg_accum_inv", -1, whole)
	ending(t, "int2int4_sum", 2, func(s []int64) (int64, bool, error) { return s[1], s[0] != 0, nil })
	ending(t, "int8_avg", 2, func(s []int64) (d numeric.Decimal, ok bool, err error) {
		if s[0] == 0 {
			return d, false, nil
		}
		d, err = numeric.FromInt64(s[1]).Div(numeric.FromInt64(s[0]))
		return d, true, err
	})
	// A sum is null until there is a number.
	sum := func(name string, value func(v *vector.Vector, i int) int64) {
		t[name] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			switch {
			case args[0].Null(i) && args[1].Null(i):
				out.SetNull(i)
			case args[0].Null(i):
				loop.Put(out, i, value(args[1], i))
			case args[1].Null(i):
				loop.Put(out, i, loop.At[int64](args[0], i))
			default:
				loop.Put(out, i, loop.At[int64](args[0], i)+value(args[1], i))
			}
			return nil
		})
	}
	sum("int2_sum", small)
	sum("int4_sum", whole)
	for name, by := range map[string]int64{"int8inc_any": 1, "int8inc_float8_float8": 1, "int8dec_any": -1} {
		t[name] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			n := loop.At[int64](args[0], i)
			if by > 0 && n == math.MaxInt64 || by < 0 && n == math.MinInt64 {
				return loop.RangeError("bigint")
			}
			loop.Put(out, i, n+by)
			return nil
		})
	}
}

// intervalStates have the sum and, as the time of a second interval, the count.
func intervalStates(t function.Table) {
	onward(t, "interval_accum", 2, func(s []datetime.Interval, args []*vector.Vector, i int) (err error) {
		s[0], err = s[0].Add(loop.At[datetime.Interval](args[0], i))
		s[1].Micros++
		return err
	})
	onward(t, "interval_accum_inv", 2, func(s []datetime.Interval, args []*vector.Vector, i int) (err error) {
		s[0], err = s[0].Sub(loop.At[datetime.Interval](args[0], i))
		s[1].Micros--
		return err
	})
	together(t, "interval_combine", 2, func(a, b []datetime.Interval) (err error) {
		a[0], err = a[0].Add(b[0])
		a[1].Micros += b[1].Micros
		return err
	})
	ending(t, "interval_avg", 2, func(s []datetime.Interval) (datetime.Interval, bool, error) {
		if s[1].Micros == 0 {
			return datetime.Interval{}, false, nil
		}
		v, err := s[0].Div(float64(s[1].Micros))
		return v, true, err
	})
}

func infinite(f float64) bool { return math.IsInf(f, 0) }

// scatter takes a value into the count, the sum and the sum of squared differences, as Youngs and Cramer do.
func scatter(s []float64, v float64) error {
	before := [2]float64{s[0], s[1]}
	s[0]++
	s[1] += v
	if before[0] > 0 {
		d := v*s[0] - s[1]
		s[2] += d * d / (s[0] * before[0])
		if infinite(s[1]) || infinite(s[2]) {
			if !infinite(before[1]) && !infinite(v) {
				return loop.Overflow()
			}
			s[2] = math.NaN()
		}
	} else if math.IsNaN(v) || infinite(v) {
		s[2] = math.NaN()
	}
	return nil
}

func floatStates(t function.Table) {
	onward(t, "float8_accum", 3, func(s []float64, args []*vector.Vector, i int) error { return scatter(s, loop.At[float64](args[0], i)) })
	onward(t, "float4_accum", 3, func(s []float64, args []*vector.Vector, i int) error {
		return scatter(s, float64(loop.At[float32](args[0], i)))
	})
	together(t, "float8_combine", 3, func(a, b []float64) error {
		switch {
		case b[0] == 0:
			return nil
		case a[0] == 0:
			copy(a, b)
			return nil
		}
		n, d := a[0]+b[0], a[1]/a[0]-b[1]/b[0]
		squares := a[2] + b[2] + a[0]*b[0]*d*d/n
		if infinite(a[1]+b[1]) && !infinite(a[1]) && !infinite(b[1]) || infinite(squares) && !infinite(a[2]) && !infinite(b[2]) {
			return loop.Overflow()
		}
		a[0], a[1], a[2] = n, a[1]+b[1], squares
		return nil
	})
	final := func(name string, least float64, f func(s []float64) float64) {
		ending(t, name, 3, func(s []float64) (float64, bool, error) {
			if s[0] < least {
				return 0, false, nil
			}
			return f(s), true, nil
		})
	}
	final("float8_avg", 1, func(s []float64) float64 { return s[1] / s[0] })
	final("float8_var_pop", 1, func(s []float64) float64 { return s[2] / s[0] })
	final("float8_var_samp", 2, func(s []float64) float64 { return s[2] / (s[0] - 1) })
	final("float8_stddev_pop", 1, func(s []float64) float64 { return math.Sqrt(s[2] / s[0]) })
	final("float8_stddev_samp", 2, func(s []float64) float64 { return math.Sqrt(s[2] / (s[0] - 1)) })
}

// The parts of a state of pairs.
const (
	pairN = iota
	sumX
	squaresX
	sumY
	squaresY
	products
	pairParts
)

// pair takes a pair into a state.
func pair(s []float64, x, y float64) error {
	n, oldX, oldY := s[pairN], s[sumX], s[sumY]
	s[pairN]++
	s[sumX] += x
	s[sumY] += y
	if n == 0 {
		badX, badY := math.IsNaN(x) || infinite(x), math.IsNaN(y) || infinite(y)
		if badX {
			s[squaresX], s[products] = math.NaN(), math.NaN()
		}
		if badY {
			s[squaresY], s[products] = math.NaN(), math.NaN()
		}
		return nil
	}
	dx, dy, scale := x*s[pairN]-s[sumX], y*s[pairN]-s[sumY], 1/(s[pairN]*n)
	s[squaresX] += dx * dx * scale
	s[squaresY] += dy * dy * scale
	s[products] += dx * dy * scale
	finiteX, finiteY := !infinite(oldX) && !infinite(x), !infinite(oldY) && !infinite(y)
	if (infinite(s[sumX]) || infinite(s[squaresX])) && finiteX || (infinite(s[sumY]) || infinite(s[squaresY])) && finiteY ||
		infinite(s[products]) && finiteX && finiteY {
		return loop.Overflow()
	}
	for _, k := range []int{squaresX, squaresY, products} {
		if infinite(s[k]) {
			s[k] = math.NaN()
		}
	}
	return nil
}

func pairStates(t function.Table) {
	onward(t, "float8_regr_accum", pairParts, func(s []float64, args []*vector.Vector, i int) error {
		return pair(s, loop.At[float64](args[1], i), loop.At[float64](args[0], i))
	})
	together(t, "float8_regr_combine", pairParts, func(a, b []float64) error {
		switch {
		case b[pairN] == 0:
			return nil
		case a[pairN] == 0:
			copy(a, b)
			return nil
		}
		n := a[pairN] + b[pairN]
		dx, dy, scale := a[sumX]/a[pairN]-b[sumX]/b[pairN], a[sumY]/a[pairN]-b[sumY]/b[pairN], a[pairN]*b[pairN]
		more := [pairParts]float64{squaresX: scale * dx * dx / n, squaresY: scale * dy * dy / n, products: scale * dx * dy / n}
		for k := range a {
			sum := a[k] + b[k] + more[k]
			if infinite(sum) && !infinite(a[k]) && !infinite(b[k]) {
				return loop.Overflow()
			}
			a[k] = sum
		}
		return nil
	})
	final := func(name string, least float64, f func(s []float64) (float64, bool)) {
		ending(t, name, pairParts, func(s []float64) (float64, bool, error) {
			if s[pairN] < least {
				return 0, false, nil
			}
			r, ok := f(s)
			return r, ok, nil
		})
	}
	plain := func(name string, least float64, f func(s []float64) float64) {
		final(name, least, func(s []float64) (float64, bool) { return f(s), true })
	}
	plain("float8_regr_sxx", 1, func(s []float64) float64 { return s[squaresX] })
	plain("float8_regr_syy", 1, func(s []float64) float64 { return s[squaresY] })
	plain("float8_regr_sxy", 1, func(s []float64) float64 { return s[products] })
	plain("float8_regr_avgx", 1, func(s []float64) float64 { return s[sumX] / s[pairN] })
	plain("float8_regr_avgy", 1, func(s []float64) float64 { return s[sumY] / s[pairN] })
	plain("float8_covar_pop", 1, func(s []float64) float64 { return s[products] / s[pairN] })
	plain("float8_covar_samp", 2, func(s []float64) float64 { return s[products] / (s[pairN] - 1) })
	final("float8_corr", 1, func(s []float64) (float64, bool) {
		return s[products] / math.Sqrt(s[squaresX]*s[squaresY]), s[squaresX] != 0 && s[squaresY] != 0
	})
	final("float8_regr_r2", 1, func(s []float64) (float64, bool) {
		if s[squaresY] == 0 {
			return 1, s[squaresX] != 0
		}
		return s[products] * s[products] / (s[squaresX] * s[squaresY]), s[squaresX] != 0
	})
	final("float8_regr_slope", 1, func(s []float64) (float64, bool) { return s[products] / s[squaresX], s[squaresX] != 0 })
	final("float8_regr_intercept", 1, func(s []float64) (float64, bool) {
		return (s[sumY] - s[sumX]*s[products]/s[squaresX]) / s[pairN], s[squaresX] != 0
	})
}
