package sketch

import (
	"math"

	"datapunk/internal/exact"
)

// total is an exact sum. It is stored as two floats, which keep 106 bits.
type total struct{ exact.Sum }

// overflowMark, as the second float after an infinity, tells a sum that overflowed from one that had an infinite term.
const overflowMark = 1

// Finite reports whether the sum fits a float.
func (t *total) Finite() bool { return t.Sum.Finite() && !math.IsInf(t.Float64(), 0) }

// load adds a stored sum. One that overflowed becomes a finite term so large that no merge can cancel it, even with the other sign.
func (t *total) load(high, low float64) {
	switch {
	case low != overflowMark || !math.IsInf(high, 0):
		t.Add(high)
		t.Add(low)
	case high > 0:
		t.AddProduct(0x1p1000, 0x1p1000)
	default:
		t.AddProduct(-0x1p1000, 0x1p500)
	}
}

// Overflowed reports whether a sum of finite terms in a summary is too large to store.
func Overflowed(s Summary) bool {
	var c codec
	s.transfer(&c)
	return c.overflowed
}

func (t *total) split() (high, low float64) {
	if high = t.Float64(); math.IsInf(high, 0) || math.IsNaN(high) {
		return high, 0
	}
	var rest exact.Sum
	rest.Merge(&t.Sum)
	rest.Add(-high)
	return high, rest.Float64()
}

// addScaled adds factor × o.
func (t *total) addScaled(factor float64, o *total) {
	high, low := o.split()
	t.AddProduct(factor, high)
	t.AddProduct(factor, low)
}

func (c *codec) totals(list ...*total) {
	for _, t := range list {
		if c.exact {
			c.exactTotal(t)
			continue
		}
		high, low := t.split()
		if math.IsInf(high, 0) && t.Sum.Finite() {
			low, c.overflowed = overflowMark, true
		}
		c.float(&high)
		if c.float(&low); c.decoding {
			t.load(high, low)
		}
	}
}

func (c *codec) exactTotal(t *total) {
	if !c.decoding {
		c.data = t.Append(c.data)
	} else if rest, ok := t.MergeEncoded(c.data); c.require(ok) {
		c.data = rest
	}
}

// comoment returns the sum of the products of deviations from the means.
func comoment(n int64, x, y, products *total) float64 {
	if !products.Finite() || !x.Finite() || !y.Finite() {
		return math.NaN()
	}
	return exact.Comoment(float64(n), &x.Sum, &y.Sum, &products.Sum, new(exact.Sum))
}

// Stats has the first two moments of one variable.
type Stats struct {
	Count        int64
	sum, squares total
}

// Size estimates the bytes held.
func (*Stats) Size() int { return 160 }

// Add adds a value.
func (s *Stats) Add(x float64) {
	s.Count++
	s.sum.Add(x)
	s.squares.AddProduct(x, x)
}

// Merge adds the values of another summary.
func (s *Stats) Merge(o *Stats) error {
	s.sum.Merge(&o.sum.Sum)
	s.squares.Merge(&o.squares.Sum)
	return addCount(&s.Count, o.Count)
}

// Sum returns the sum of the values.
func (s *Stats) Sum() float64 { return s.sum.Float64() }

// Mean returns their average.
func (s *Stats) Mean() float64 { return s.Sum() / float64(s.Count) }

// Deviations returns the sum of squared deviations from the mean. What is below the stored precision counts as zero.
func (s *Stats) Deviations() float64 {
	d := comoment(s.Count, &s.sum, &s.sum, &s.squares)
	if d < 0x1p-100*s.squares.Float64() {
		return 0
	}
	return d
}

func (s *Stats) transfer(c *codec) {
	c.tag('1')
	c.integer(&s.Count, 1, maxCount)
	c.totals(&s.sum, &s.squares)
	c.overflowed = c.overflowed || s.sum.Sum.Finite() && !s.squares.Sum.Finite() // older summaries have no overflowMark
}

// Regression has the moments of pairs.
type Regression struct {
	X, Y     Stats
	products total
}

// Size estimates the bytes held.
func (*Regression) Size() int { return 400 }

// Add adds a pair.
func (r *Regression) Add(x, y float64) {
	r.X.Add(x)
	r.Y.Add(y)
	r.products.AddProduct(x, y)
}

// Merge adds the pairs of another summary.
func (r *Regression) Merge(o *Regression) error {
	r.products.Merge(&o.products.Sum)
	if err := r.X.Merge(&o.X); err != nil {
		return err
	}
	return r.Y.Merge(&o.Y)
}

// mergeShifted is Merge with an offset added to each y of o.
func (r *Regression) mergeShifted(o *Regression, offset float64) error {
	var shift total
	shift.AddProduct(float64(o.Y.Count), offset)
	r.Y.sum.Merge(&shift.Sum)
	r.Y.squares.addScaled(2*offset, &o.Y.sum)
	r.Y.squares.addScaled(offset, &shift)
	r.products.addScaled(offset, &o.X.sum)
	return r.Merge(o)
}

// Comoment returns the sum of the products of deviations from the means.
func (r *Regression) Comoment() float64 {
	if r.products.Finite() && (r.X.Deviations() == 0 || r.Y.Deviations() == 0) {
		return 0
	}
	return comoment(r.X.Count, &r.X.sum, &r.Y.sum, &r.products)
}

func (r *Regression) transfer(c *codec) {
	c.tag('2')
	r.X.transfer(c)
	r.Y.transfer(c)
	c.totals(&r.products)
	c.require(r.X.Count == r.Y.Count)
}
