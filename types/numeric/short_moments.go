package numeric

import "math/bits"

// ShortMoments is a four-word variant of Moments, for scaled integers with a common scale. The zero value is empty.
type ShortMoments struct {
	n, sum               int64
	squaresHi, squaresLo uint64
}

// Count returns the number of values added.
func (m *ShortMoments) Count() int64 { return m.n }

// Add takes one value in, unless a sum would overflow.
func (m *ShortMoments) Add(x int64) bool {
	hi, lo := bits.Mul64(uint64(max(x, -x)), uint64(max(x, -x)))
	return m.Merge(&ShortMoments{1, x, hi, lo})
}

// Merge takes in all that o holds, unless a sum would overflow.
func (m *ShortMoments) Merge(o *ShortMoments) bool {
	sum := m.sum + o.sum
	lo, carry := bits.Add64(m.squaresLo, o.squaresLo, 0)
	hi := m.squaresHi + o.squaresHi + carry
	if (sum^o.sum)&(sum^m.sum)|int64(hi) < 0 {
		return false
	}
	*m = ShortMoments{m.n + o.n, sum, hi, lo}
	return true
}

// Moments converts to the general form.
func (m *ShortMoments) Moments(scale int) *Moments {
	long := &Moments{}
	if m.n > 0 {
		long.sum.AddScaledSum(m.sum, m.n, scale)
		long.squares = []squares{{scale: uint16(scale), words: [5]uint64{m.squaresLo, m.squaresHi}}}
	}
	return long
}

// Spread is Moments.Variance, or Moments.StdDev without variance.
func (m *ShortMoments) Spread(scale int, sample, variance bool) (Decimal, bool, error) {
	if m.n == 0 || sample && m.n == 1 {
		return Decimal{}, false, nil
	}
	all, fits := int128{int64(m.squaresHi), m.squaresLo}.mulU64(uint64(m.n))
	if !fits || 2*scale > maxDisplayScale {
		return m.Moments(scale).spread(sample, variance)
	}
	sum := int128{m.sum >> 63, uint64(m.sum)}
	square, _ := sum.mul(sum) // at most 2^126
	if z, _ := all.sub(square); z.sign() > 0 {
		return finishSpread(from128(z, 2*scale), m.n, sample, variance)
	}
	return Zero, true, nil
}
