package exact

import (
	"math"
	"math/big"

	"datapunk/internal/simd"
)

// twoProduct returns x*y and its rounding error. ok is false if they may not be exact.
func twoProduct(x, y float64) (product, err float64, ok bool) {
	product = float64(x * y) // the conversion prevents fusing
	size := math.Abs(product)
	return product, math.FMA(x, y, -product), size < huge && (size > tiny || x == 0 || y == 0)
}

// AddProduct adds x*y.
func (s *Sum) AddProduct(x, y float64) {
	switch product, err, ok := twoProduct(x, y); {
	case ok:
		s.Add(product)
		s.Add(err)
	case x-x != 0 || y-y != 0:
		s.Add(product)
	default:
		s.flush()
		s.rest.addBig(newBig().Mul(big.NewFloat(x), big.NewFloat(y)))
	}
}

// AddProducts adds x[i]*y[i] to group groups[i]. A group's total is split between high and low, so that each keeps to two terms.
func AddProducts(high, low []Sum, groups []int32, x, y []float64) {
	var products, errs [256]float64
	for len(x) > 0 {
		n := min(len(x), len(products))
		for i := simd.ExactProducts(products[:], errs[:], x[:n], y, tiny, huge); i < n; i++ {
			product, err, ok := twoProduct(x[i], y[i])
			if products[i], errs[i] = product, err; !ok {
				products[i], errs[i] = 0, 0
				high[groups[i]].AddProduct(x[i], y[i])
			}
		}
		AddGrouped(high, groups, products[:n])
		AddGrouped(low, groups, errs[:n])
		groups, x, y = groups[n:], x[n:], y[n:]
	}
}

// cachedSums is about how many sums fit in the processor's cache.
const cachedSums = 1 << 14

// AddMoments is AddGrouped of x to sums and AddProducts of its squares, in one pass where the processor allows.
func AddMoments(sums, high, low []Sum, groups []int32, x []float64) {
	var squares, errs [256]float64
	for len(sums) > 1 && len(sums) <= cachedSums { // AddGrouped has better methods for other sizes
		n := simd.ExactProducts(squares[:], errs[:], x[:min(len(x), len(squares))], x, tiny, huge)
		if n == 0 {
			break
		}
		for i := 0; i < n; i++ {
			if i += simd.ExactAddThree(sums, high, low, groups[i:], x[i:n], squares[i:], errs[i:]); i < n {
				sums[groups[i]].Add(x[i])
				high[groups[i]].Add(squares[i])
				low[groups[i]].Add(errs[i])
			}
		}
		groups, x = groups[n:], x[n:]
	}
	AddGrouped(sums, groups, x)
	AddProducts(high, low, groups, x, x)
}

// Comoment returns the sum of the products of deviations from the means, given the sums of n pairs and of their products.
// It is NaN if a value was not finite, and infinite if it overflows.
func Comoment(n float64, x, y, high, low *Sum) float64 {
	if !x.Finite() || !y.Finite() {
		return math.NaN()
	}
	// n(high+low) - xy is rounded once, and then divided by n.
	if n == 1 {
		return 0
	}
	if total, ok := estimateComoment(n, x, y, high, low); ok {
		return total / n
	}
	terms, ok1 := appendProduct(make([]float64, 0, 32), 1, &Sum{hi: n}, high)
	terms, ok2 := appendProduct(terms, 1, &Sum{hi: n}, low)
	if terms, ok3 := appendProduct(terms, -1, x, y); ok1 && ok2 && ok3 {
		return round(terms) / n
	}
	total := newBig().Add(high.big(), low.big())
	total.Mul(total, big.NewFloat(n)).Sub(total, newBig().Mul(x.big(), y.big()))
	if rounded, _ := total.Float64(); !math.IsInf(rounded, 0) {
		return rounded / n
	}
	quotient, _ := total.Quo(total, big.NewFloat(n)).Float64()
	return quotient
}

// estimateComoment computes n(high+low) - xy with about 100 bits. ok reports whether that suffices to round it correctly.
func estimateComoment(n float64, x, y, high, low *Sum) (total float64, ok bool) {
	if x.rest != nil || y.rest != nil || high.rest != nil || low.rest != nil {
		return 0, false
	}
	p, pErr, ok1 := twoProduct(n, high.hi)
	q, qErr, ok2 := twoProduct(x.hi, y.hi)
	lead, leadErr := twoSum(p, -q)
	rest, size := 0.0, 0.0
	for _, term := range [...]float64{leadErr, pErr, -qErr, n * high.lo, n * low.hi, n * low.lo, -x.hi * y.lo, -x.lo * y.hi, -x.lo * y.lo} {
		rest, size = rest+term, size+math.Abs(term)
	}
	// Each term passes through at most nine roundings, each of 2^-53 of its result, and a product may underflow.
	bound := size*0x1p-48 + tiny
	total = lead + (rest - bound)
	return total, ok1 && ok2 && size < huge && total == lead+(rest+bound)
}

// appendProduct appends terms whose sum is sign*a*b, and reports whether they are exact.
func appendProduct(dst []float64, sign float64, a, b *Sum) ([]float64, bool) {
	xs, okA := a.appendTerms(make([]float64, 0, 8))
	ys, okB := b.appendTerms(make([]float64, 0, 8))
	for _, x := range xs {
		for _, y := range ys {
			product, err, ok := twoProduct(sign*x, y)
			if !ok {
				return dst, false
			}
			dst = append(dst, err, product)
		}
	}
	return dst, okA && okB
}
