package numeric

import (
	"math"
	"math/big"
	"math/bits"
)

// Sum accumulates sum() and avg(); the zero value is empty. It is exact at any
// magnitude and allocates only past 127 bits.
type Sum struct {
	big      *big.Int // owned; nil while acc holds the total
	acc      int128
	scale    uint16 // scale of the total
	maxScale uint16 // largest display scale seen
	maxCount int64  // the number of values with that scale
	n        int64  // finite values
	nan      int64
	posInf   int64
	negInf   int64
}

// Count returns the number of values added, NaN and the infinities included.
func (s *Sum) Count() int64 { return s.n + s.nan + s.posInf + s.negInf }

// Reset makes s empty.
func (s *Sum) Reset() { *s = Sum{} }

// Add takes one value in.
func (s *Sum) Add(d Decimal) {
	// Quotients have varying scales, so small values are aligned without a branch. The product is below 2^126.
	const maxShift, hiBits = 12, 22
	if shift := uint(s.scale) - uint(d.scale); shift <= maxShift && uint64(d.hi+1<<hiBits) < 2<<hiBits && d.kind == kindFinite &&
		d.big == nil && s.big == nil && s.scale == s.maxScale {
		carry, lo := bits.Mul64(d.lo, pow10u[shift])
		if r, ok := s.acc.add(int128{d.hi*int64(pow10u[shift]) + int64(carry), lo}); ok && r.hi != math.MinInt64 {
			s.acc, s.n, s.maxCount = r, s.n+1, s.maxCount+int64((uint64(shift)-1)>>63)
			return
		}
	}
	if !s.special(d, 1) {
		return
	}
	s.n++
	switch {
	case d.scale > s.maxScale:
		s.maxScale, s.maxCount = d.scale, 1
	case d.scale == s.maxScale:
		s.maxCount++
	}
	s.accumulate(d, false)
}

// AddScaled is Add(FromScaled(v, scale)).
func (s *Sum) AddScaled(v int64, scale int) {
	s.AddScaledSum(v, 1, scale)
}

// AddScaledSum adds n values of one scale, whose sum is v.
func (s *Sum) AddScaledSum(v, n int64, scale int) {
	if scale != int(s.scale) || scale != int(s.maxScale) || s.big != nil || s.acc.hi > math.MaxInt64/2 || s.acc.hi < math.MinInt64/2 {
		if s.Count() == 0 {
			*s = Sum{acc: int128{v >> 63, uint64(v)}, scale: uint16(scale), maxScale: uint16(scale), maxCount: n, n: n}
			return
		}
		s.Add(FromScaled(v, scale))
		s.n += n - 1
		if scale == int(s.maxScale) {
			s.maxCount += n - 1
		}
		return
	}
	lo, carry := bits.Add64(s.acc.lo, uint64(v), 0)
	s.acc.lo, s.acc.hi = lo, s.acc.hi+v>>63+int64(carry)
	s.n += n
	s.maxCount += n
}

// Sub removes a value that was added before, for moving window frames. It returns false if the display scale would shrink by an
// unknown amount; the caller must then start again.
func (s *Sum) Sub(d Decimal) bool {
	if d.kind == kindFinite && d.scale == s.maxScale {
		if s.maxCount > 1 || s.maxScale == 0 {
			s.maxCount--
		} else if s.n == 1 {
			s.maxScale, s.maxCount = 0, 0
		} else {
			return false
		}
	}
	if !s.special(d, -1) {
		return true
	}
	s.n--
	if s.n == 0 {
		s.acc, s.big, s.scale = int128{}, nil, 0
		return true
	}
	s.accumulate(d, true)
	return true
}

// special counts a value that is not finite; true says that d is finite.
func (s *Sum) special(d Decimal, by int64) bool {
	switch d.kind {
	case kindNaN:
		s.nan += by
	case kindPosInf:
		s.posInf += by
	case kindNegInf:
		s.negInf += by
	default:
		return true
	}
	return false
}

func (s *Sum) accumulate(d Decimal, minus bool) {
	if s.big == nil && d.big == nil {
		t := from128(s.acc, int(s.scale))
		if x, y, ok := align128(t, d); ok {
			var r int128
			if minus {
				r, ok = x.sub(y)
			} else {
				r, ok = x.add(y)
			}
			if ok && r.hi != math.MinInt64 {
				s.acc = r
				s.scale = max(s.scale, d.scale)
				return
			}
		}
	}
	if s.big == nil {
		s.big = s.acc.big()
		s.acc = int128{}
	}
	y := d.coef()
	if d.scale > s.scale {
		s.big.Mul(s.big, pow10(int(d.scale-s.scale)))
		s.scale = d.scale
	} else if d.scale < s.scale {
		y = new(big.Int).Mul(y, pow10(int(s.scale-d.scale)))
	}
	if minus {
		s.big.Sub(s.big, y)
	} else {
		s.big.Add(s.big, y)
	}
}

// Merge takes in all that o holds; o keeps its value.
func (s *Sum) Merge(o *Sum) {
	s.nan += o.nan
	s.posInf += o.posInf
	s.negInf += o.negInf
	if o.n == 0 {
		return
	}
	s.n += o.n
	switch {
	case o.maxScale > s.maxScale:
		s.maxScale, s.maxCount = o.maxScale, o.maxCount
	case o.maxScale == s.maxScale:
		s.maxCount += o.maxCount
	}
	d := o.total()
	if d.big != nil {
		d.big = new(big.Int).Set(d.big)
	}
	s.accumulate(d, false)
}

func (s *Sum) total() Decimal {
	if s.big == nil {
		return from128(s.acc, int(s.scale))
	}
	return fromOwned(s.big, int(s.scale))
}

// Result returns the sum at the largest display scale seen; ok is false when
// nothing was added (SQL null); 22003 past the limits.
func (s *Sum) Result() (d Decimal, ok bool, err error) {
	switch {
	case s.Count() == 0:
		return Decimal{}, false, nil
	case s.nan > 0 || s.posInf > 0 && s.negInf > 0:
		return NaN, true, nil
	case s.posInf > 0:
		return PosInf, true, nil
	case s.negInf > 0:
		return NegInf, true, nil
	}
	d = s.total()
	if d.big != nil {
		d.big = new(big.Int).Set(d.big)
	}
	d = d.cutTo(int(s.maxScale), 0)
	return d, true, d.check()
}

// Avg returns the mean at the scale of a division; ok and err as Result.
func (s *Sum) Avg() (d Decimal, ok bool, err error) {
	d, ok, err = s.Result()
	if err != nil || !ok || d.kind != kindFinite {
		return d, ok, err
	}
	d, err = d.Div(FromInt64(s.n))
	return d, true, err
}
