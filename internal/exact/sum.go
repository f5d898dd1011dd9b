// Package exact adds floats and their products without rounding, so that a sum does not depend on the order of its terms.
//
// A sum is a floating-point expansion (Shewchuk, 1997): a list of floats whose real sum is the value. Two terms nearly always suffice.
package exact

import (
	"math"
	"math/big"
	"slices"

	"datapunk/internal/simd"
)

// Sum is an exact sum. The zero value is 0. A copy shares memory with the original: use Merge.
type Sum struct {
	hi, lo float64 // finite; simd.ExactAddThree needs them first
	rest   *remainder
}

// remainder holds what does not fit in two terms.
type remainder struct {
	terms   []float64  // nonoverlapping, in increasing magnitude
	extreme *big.Float // values near or beyond the limits of float64, or nil
	special float64    // the sum of infinities and NaNs
	inline  [3]float64 // backs terms
}

const (
	// Between these magnitudes, sums cannot overflow and the rounding errors of products cannot underflow.
	tiny, huge = 0x1p-900, 0x1p900
	// precision is enough bits for any sum of products of two sums.
	precision = 4600
)

// NegativeZero returns the sum that stays -0 while only -0 is added.
func NegativeZero() Sum { return Sum{hi: math.Copysign(0, -1)} }

// twoSum returns a+b and its rounding error, which is not finite if anything overflows.
func twoSum(a, b float64) (sum, err float64) {
	sum = a + b
	part := sum - a
	return sum, (a - (sum - part)) + (b - part)
}

// Add adds a value.
func (s *Sum) Add(x float64) {
	hi, err := twoSum(s.hi, x)
	if lo, lost := twoSum(s.lo, err); lost == 0 {
		s.hi, s.lo = hi, lo
		return
	}
	s.flush()
	s.rest.add(x)
}

// AddGrouped adds values[i] to sums[groups[i]].
func AddGrouped(sums []Sum, groups []int32, values []float64) {
	var parts [16]float64
	if len(sums) == 1 && len(values) > 2*len(parts) {
		// Parts that are all zero have lost its sign.
		if done := simd.ExactSum(&parts, values); done > 0 && parts != [16]float64{} {
			AddGrouped(sums, groups, parts[:])
			values = values[done:]
		}
	}
	groups = groups[:len(values)]
	for i := 0; i < len(values); i++ {
		if i += addFitting(sums, groups[i:], values[i:]); i < len(values) {
			sums[groups[i]].Add(values[i])
		}
	}
}

// addFitting adds values until one needs a remainder, and returns their number. A loop without calls keeps its variables in registers.
func addFitting(sums []Sum, groups []int32, values []float64) int {
	groups = groups[:len(values)]
	for i, x := range values {
		s := &sums[groups[i]]
		hi, err := twoSum(s.hi, x)
		lo := s.lo + err
		if lo-s.lo != err || lo-err != s.lo { // subtracting the larger operand is exact, and reveals any rounding
			return i
		}
		s.hi, s.lo = hi, lo
	}
	return len(values)
}

// flush moves the two terms to the remainder.
func (s *Sum) flush() {
	if s.rest == nil {
		s.rest = &remainder{}
		s.rest.terms = s.rest.inline[:0]
	}
	s.rest.add(s.lo)
	s.rest.add(s.hi)
	s.hi, s.lo = 0, 0
}

func (r *remainder) add(x float64) {
	switch {
	case x == 0:
	case math.Abs(x) < huge:
		r.terms = expand(r.terms, x)
	case x-x != 0:
		r.special += x
	default:
		r.addBig(big.NewFloat(x))
	}
}

func newBig() *big.Float { return new(big.Float).SetPrec(precision) }

func (r *remainder) addBig(x *big.Float) {
	if r.extreme == nil {
		r.extreme = newBig()
	}
	r.extreme.Add(r.extreme, x)
}

// expand adds a value to a nonoverlapping expansion, in place.
func expand(terms []float64, x float64) []float64 {
	n := 0
	for _, term := range terms {
		if x, term = twoSum(x, term); term != 0 {
			terms[n] = term
			n++
		}
	}
	return append(terms[:n], x)
}

// Merge adds another sum.
func (s *Sum) Merge(o *Sum) {
	if s.Add(o.hi); o.lo != 0 {
		s.Add(o.lo)
	}
	if o.rest == nil {
		return
	}
	s.flush()
	for _, x := range o.rest.terms {
		s.rest.add(x)
	}
	if s.rest.add(o.rest.special); o.rest.extreme != nil {
		s.rest.addBig(o.rest.extreme)
	}
}

// Finite reports whether all values were finite.
func (s *Sum) Finite() bool { return s.rest == nil || s.rest.special == 0 }

// appendTerms appends the nonzero terms, and reports whether they are the whole sum and safe to add.
func (s *Sum) appendTerms(dst []float64) (terms []float64, ordinary bool) {
	if s.rest != nil {
		dst = append(dst, s.rest.terms...)
	}
	dst = slices.DeleteFunc(append(dst, s.lo, s.hi), func(x float64) bool { return x == 0 })
	return dst, (s.rest == nil || s.rest.extreme == nil) && math.Abs(s.hi)+math.Abs(s.lo) < huge
}

// big returns the sum of the finite values.
func (s *Sum) big() *big.Float {
	total := newBig()
	if s.rest != nil && s.rest.extreme != nil {
		total.Add(total, s.rest.extreme)
	}
	terms, _ := s.appendTerms(nil)
	for _, x := range terms {
		total.Add(total, big.NewFloat(x))
	}
	return total
}

// Float64 returns the nearest float, which is infinite if the sum overflows.
func (s *Sum) Float64() float64 {
	switch {
	case s.rest == nil && s.lo == 0:
		return s.hi
	case s.rest == nil:
		return s.hi + s.lo
	case math.IsNaN(s.rest.special):
		return math.NaN()
	case !s.Finite():
		return s.rest.special
	}
	if terms, ordinary := s.appendTerms(make([]float64, 0, 16)); ordinary {
		return round(terms)
	}
	x, _ := s.big().Float64()
	return x
}

// round returns the float nearest to the sum of some values, which it overwrites.
func round(values []float64) (sum float64) {
	terms := values[:0]
	for _, x := range values {
		terms = expand(terms, x)
	}
	n, err := len(terms), 0.0
	for ; n > 0 && err == 0; n-- {
		sum, err = twoSum(sum, terms[n-1])
	}
	if other := sum + 2*err; n > 0 && (err < 0) == (terms[n-1] < 0) && other-sum == 2*err { // smaller terms break a tie
		return other
	}
	return sum
}

// Size returns the approximate number of bytes that the sum occupies.
func (s *Sum) Size() int {
	switch {
	case s.rest == nil:
		return 24
	case s.rest.extreme == nil:
		return 64 + 8*cap(s.rest.terms)
	}
	return 128 + 8*cap(s.rest.terms) + precision/8
}
