package numeric

import (
	"math/big"
	"math/bits"
	"slices"
)

// Moments accumulates var_pop, var_samp, stddev_pop and stddev_samp; the zero
// value is empty.
type Moments struct {
	sum     Sum
	squares []squares // one for each scale
	others  Sum       // squares of values past 128 bits
}

// squares is a sum of squares of numbers with the same scale. It has room for 2^64 squares of 256 bits.
type squares struct {
	scale uint16
	words [5]uint64 // the lowest first
}

// mostScales limits the number of sums, since they are searched linearly.
const mostScales = 8

// Count returns the number of values added.
func (m *Moments) Count() int64 { return m.sum.Count() }

// Add takes one value in.
func (m *Moments) Add(d Decimal) {
	m.sum.Add(d)
	if d.kind == kindFinite {
		m.square(d, false)
	}
}

// square adds or takes off the square of a number.
func (m *Moments) square(d Decimal, minus bool) {
	to := m.of(d)
	if to == nil {
		m.others.accumulate(fromOwned(new(big.Int).Mul(d.coef(), d.coef()), int(d.scale)*2), minus)
		return
	}
	hi, lo := d.i128().abs()
	var r [5]uint64
	var carry uint64
	r[1], r[0] = bits.Mul64(lo, lo)
	r[3], r[2] = bits.Mul64(hi, hi)
	if hi != 0 { // twice the product of both halves
		h, l := bits.Mul64(hi, lo)
		top := h >> 63
		h, l = h<<1|l>>63, l<<1
		r[1], carry = bits.Add64(r[1], l, 0)
		r[2], carry = bits.Add64(r[2], h, carry)
		r[3], _ = bits.Add64(r[3], top, carry)
	}
	carry = 0
	for i := range r {
		if minus {
			to.words[i], carry = bits.Sub64(to.words[i], r[i], carry)
		} else {
			to.words[i], carry = bits.Add64(to.words[i], r[i], carry)
		}
	}
}

// of is the sum for squares of a number, nil if it is too large or there are too many scales.
func (m *Moments) of(d Decimal) *squares {
	if d.big != nil || d.scale >= maxScale/2 {
		return nil
	}
	for i := range m.squares {
		if m.squares[i].scale == d.scale {
			return &m.squares[i]
		}
	}
	if len(m.squares) == mostScales {
		return nil
	}
	m.squares = append(m.squares, squares{scale: d.scale})
	return &m.squares[len(m.squares)-1]
}

// total is the sum of all squares.
func (m *Moments) total() Decimal {
	all := Sum{}
	all.accumulate(m.others.total(), false)
	for _, s := range m.squares {
		words := make([]big.Word, 0, 2*len(s.words))
		for _, w := range s.words {
			if words = append(words, big.Word(w)); bits.UintSize == 32 {
				words = append(words, big.Word(w>>32))
			}
		}
		all.accumulate(fromOwned(new(big.Int).SetBits(words), 2*int(s.scale)), false)
	}
	return all.total()
}

// Merge takes in all that o holds; o keeps its value.
func (m *Moments) Merge(o *Moments) {
	m.sum.Merge(&o.sum)
	if len(m.squares) == 0 {
		m.squares = slices.Clone(o.squares)
		m.others.accumulate(o.others.total(), false)
	} else {
		m.others.accumulate(o.total(), false)
	}
}

// Variance returns the sample or population variance; ok is false when there
// are too few values (SQL null).
func (m *Moments) Variance(sample bool) (Decimal, bool, error) { return m.spread(sample, true) }

// StdDev is the square root of Variance.
func (m *Moments) StdDev(sample bool) (Decimal, bool, error) { return m.spread(sample, false) }

func (m *Moments) spread(sample, variance bool) (Decimal, bool, error) {
	total := m.sum.Count()
	if total == 0 || sample && total <= 1 {
		return Decimal{}, false, nil
	}
	if total != m.sum.n {
		return NaN, true, nil
	}
	n := FromInt64(m.sum.n)
	sx := m.sum.total().cutTo(int(m.sum.maxScale), 0)
	sx2 := m.total().cutTo(2*int(m.sum.maxScale), 0)
	a, b, s := sx2.coef(), sx.coef(), int(sx2.scale)
	z := new(big.Int).Mul(a, n.coef())
	z.Sub(z, new(big.Int).Mul(b, b))
	if z.Sign() <= 0 {
		return Zero, true, nil
	}
	return finishSpread(fromOwned(z, s), m.sum.n, sample, variance)
}

// finishSpread computes the variance or its root from num, which is n times the sum of squares less the square of the sum.
func finishSpread(num Decimal, n int64, sample, variance bool) (Decimal, bool, error) {
	k := n
	if sample {
		k--
	}
	den, err := FromInt64(n).Mul(FromInt64(k))
	if err != nil {
		return Decimal{}, false, err
	}
	scale := divScale(num, den)
	v, err := quoTo(num, den, scale, true)
	if err == nil && !variance {
		v = v.sqrtTo(scale)
	}
	return v, true, err
}
