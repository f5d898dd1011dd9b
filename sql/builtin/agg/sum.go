package agg

import (
	"math"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

func sums(t function.Table) {
	t["sum(int2)"] = agg(func(*function.Call) function.Aggregator { return &sumInt[int16]{} })
	t["sum(int4)"] = agg(func(*function.Call) function.Aggregator { return &sumInt[int32]{} })
	t["sum(int8)"] = agg(func(*function.Call) function.Aggregator { return &sumWhole{} })
	for _, name := range []string{"int2", "int4", "int8"} {
		t["avg("+name+")"] = agg(func(*function.Call) function.Aggregator { return &sumWhole{sumNumeric{avg: true}} })
	}
	t["sum(money)"] = agg(func(*function.Call) function.Aggregator { return &sumMoney{} })
	t["sum(numeric)"] = agg(func(*function.Call) function.Aggregator { return &sumNumeric{} })
	t["avg(numeric)"] = agg(func(*function.Call) function.Aggregator { return &sumNumeric{avg: true} })
	t["sum(float8)"] = agg(func(*function.Call) function.Aggregator { return &sumFloat[float64]{} })
	t["sum(float4)"] = agg(func(*function.Call) function.Aggregator { return &sumFloat[float32]{} })
	t["sum(interval)"] = agg(func(*function.Call) function.Aggregator { return &sumInterval{} })
	t["avg(interval)"] = agg(func(*function.Call) function.Aggregator { return &sumInterval{avg: true} })
}

// sumInt sums int2 and int4 into int8, which the number of rows cannot overflow.
type sumInt[T int16 | int32 | int64] struct {
	orderless
	concurrent
	sum []int64
	n   []int64
}

func (a *sumInt[T]) Grow(n int) { a.sum, a.n = grow(a.sum, n), grow(a.n, n) }

func (a *sumInt[T]) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	v, mask, nulls := vector.Of[T](args[0]), args[0].Mask(), args[0].Nulls
	if len(a.sum) == 1 && (len(nulls) == 0 || mask != 0 && vector.IsSequence(sel)) {
		sum, _ := total(v, mask, sel)
		n := len(sel)
		for row := range nulls.Below(n) {
			sum, n = sum-int64(v[row]), n-1
		}
		a.sum[0], a.n[0] = a.sum[0]+sum, a.n[0]+int64(n)
		return nil
	}
	if len(nulls) == 0 {
		for k, i := range sel {
			g := groups[k]
			a.sum[g] += int64(v[int(i)&mask])
			a.n[g]++
		}
		return nil
	}
	for k, i := range sel {
		one := int64(1 - nulls.Bit(int(i)&mask))
		a.sum[groups[k]] += int64(v[int(i)&mask]) & -one
		a.n[groups[k]] += one
	}
	return nil
}

// total sums rows that are all of one group. The highest of their magnitudes is among the bits.
func total[T int16 | int32 | int64](values []T, mask int, sel []int32) (sum, bits int64) {
	if mask != 0 && vector.IsSequence(sel) {
		return totalOf(values[:len(sel)])
	}
	for _, i := range sel {
		x := int64(values[int(i)&mask])
		sum, bits = sum+x, bits|(x^x>>63)
	}
	return sum, bits
}

// totalOf is total for all values, four at a time.
func totalOf[T int16 | int32 | int64](values []T) (sum, bits int64) {
	for ; len(values) >= 4; values = values[4:] {
		a, b, c, d := int64(values[0]), int64(values[1]), int64(values[2]), int64(values[3])
		sum, bits = sum+((a+b)+(c+d)), bits|((a^a>>63)|(b^b>>63)|(c^c>>63)|(d^d>>63))
	}
	for _, value := range values {
		x := int64(value)
		sum, bits = sum+x, bits|(x^x>>63)
	}
	return sum, bits
}

func (a *sumInt[T]) Remove(group int32, args []*vector.Vector, row int32) error {
	if !args[0].Null(int(row)) {
		a.sum[group] -= int64(loop.At[T](args[0], int(row)))
		a.n[group]--
	}
	return nil
}

func (a *sumInt[T]) Merge(other function.Aggregator, from, to int) error {
	o := other.(*sumInt[T])
	a.sum[to] += o.sum[from]
	a.n[to] += o.n[from]
	return nil
}

func (a *sumInt[T]) Result(first, n int, out *vector.Vector) error {
	r := vector.Of[int64](out)
	for i := range n {
		if a.n[first+i] == 0 {
			out.SetNull(i)
		} else {
			r[i] = a.sum[first+i]
		}
	}
	return nil
}

func (a *sumInt[T]) Size() int { return 16 * len(a.sum) }

// sumMoney sums money, which can overflow.
type sumMoney struct{ sumInt[int64] }

// Orderless is false: whether a sum overflows on its way depends on the order.
func (a *sumMoney) Orderless() bool { return false }

func (a *sumMoney) put(g int32, x, n int64) error {
	sum := a.sum[g] + x
	if (sum < a.sum[g]) != (x < 0) {
		return loop.RangeError("money")
	}
	a.sum[g], a.n[g] = sum, a.n[g]+n
	return nil
}

func (a *sumMoney) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for k, i := range sel {
		if !args[0].Null(int(i)) {
			if err := a.put(groups[k], loop.At[int64](args[0], int(i)), 1); err != nil {
				return loop.Fail(i, err)
			}
		}
	}
	return nil
}

func (a *sumMoney) Merge(other function.Aggregator, from, to int) error {
	o := other.(*sumMoney)
	return a.put(int32(to), o.sum[from], o.n[from])
}

// sumFloat sums floats in their own precision.
type sumFloat[T float32 | float64] struct {
	sum  []T
	some []bool
}

func (a *sumFloat[T]) Grow(n int) { a.sum, a.some = grow(a.sum, n), grow(a.some, n) }

func (a *sumFloat[T]) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	values, nulls, mask := vector.Of[T](args[0]), args[0].Nulls, args[0].Mask()
	for k, i := range sel {
		j := int(i) & mask
		if nulls.Get(j) {
			continue
		}
		g := groups[k]
		if !a.some[g] {
			a.sum[g], a.some[g] = values[j], true
			continue
		}
		s := a.sum[g] + values[j]
		if s-s != 0 && math.IsInf(float64(s), 0) && !math.IsInf(float64(a.sum[g]), 0) && !math.IsInf(float64(values[j]), 0) {
			return loop.Overflow()
		}
		a.sum[g] = s
	}
	return nil
}

func (a *sumFloat[T]) Merge(other function.Aggregator, from, to int) error {
	o := other.(*sumFloat[T])
	switch {
	case !a.some[to]: // adding to 0 would lose the sign of -0
		a.sum[to], a.some[to] = o.sum[from], o.some[from]
	case o.some[from]:
		a.sum[to] += o.sum[from]
	}
	return nil
}

func (a *sumFloat[T]) Result(first, n int, out *vector.Vector) error {
	r := vector.Of[T](out)
	for i := range n {
		if !a.some[first+i] {
			out.SetNull(i)
		} else {
			r[i] = a.sum[first+i]
		}
	}
	return nil
}

func (a *sumFloat[T]) Size() int { return 9 * len(a.sum) }

// intervalSum counts infinite inputs apart, so that a moving frame can remove them.
type intervalSum struct {
	finite             datetime.Interval
	positive, negative int64
}

// update adds v if count is 1, and removes it if count is -1.
func (s *intervalSum) update(v datetime.Interval, count int64) (err error) {
	switch sign := v.InfSign(); {
	case sign > 0:
		s.positive += count
	case sign < 0:
		s.negative += count
	case count > 0:
		s.finite, err = s.finite.Add(v)
	default:
		s.finite, err = s.finite.Sub(v)
	}
	return err
}

func (s *intervalSum) total() (datetime.Interval, error) {
	if s.positive+s.negative == 0 {
		return s.finite, nil
	}
	return datetime.InfiniteInterval(int(min(s.positive, 1) - min(s.negative, 1)))
}

// sumInterval sums intervals.
type sumInterval struct {
	avg bool
	sum []intervalSum
	n   []int64
}

func (a *sumInterval) Grow(n int) { a.sum, a.n = grow(a.sum, n), grow(a.n, n) }

func (a *sumInterval) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for k, i := range sel {
		if args[0].Null(int(i)) {
			continue
		}
		g := groups[k]
		if err := a.sum[g].update(loop.At[datetime.Interval](args[0], int(i)), 1); err != nil {
			return err
		}
		a.n[g]++
	}
	return nil
}

func (a *sumInterval) Remove(group int32, args []*vector.Vector, row int32) error {
	if args[0].Null(int(row)) {
		return nil
	}
	if err := a.sum[group].update(loop.At[datetime.Interval](args[0], int(row)), -1); err != nil {
		return err
	}
	a.n[group]--
	return nil
}

func (a *sumInterval) Merge(other function.Aggregator, from, to int) error {
	o := other.(*sumInterval)
	a.sum[to].positive += o.sum[from].positive
	a.sum[to].negative += o.sum[from].negative
	a.n[to] += o.n[from]
	return a.sum[to].update(o.sum[from].finite, 1)
}

func (a *sumInterval) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		g := first + i
		if a.n[g] == 0 {
			out.SetNull(i)
			continue
		}
		v, err := a.sum[g].total()
		if err == nil && a.avg {
			v, err = v.Div(float64(a.n[g]))
		}
		if err != nil {
			return err
		}
		loop.Put(out, i, v)
	}
	return nil
}

func (a *sumInterval) Size() int { return 40 * len(a.sum) }
