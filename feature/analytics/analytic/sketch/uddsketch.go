package sketch

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"datapunk/internal/fmath"
)

// The limits of a UDDSketch. With minError, an exponent is below 2^maxLevel; after that many collapses at most five buckets remain.
const (
	minBuckets, maxBuckets = 5, 1 << 20
	minError               = 1e-12
	maxLevel               = 50
)

// UDDSketch estimates percentiles with a bounded relative error (Epicoco et al., 2020). It counts values in buckets whose
// bounds are powers of a base. When there are too many buckets, it collapses pairs of them, which squares the base.
type UDDSketch struct {
	Count    int64
	Min, Max float64

	limit, level          int64
	initialError, logBase float64 // at level 0
	sum                   total
	counts                map[bucket]int64
}

// bucket is sign × (bucketBias + exponent), which is ordered as the values are. It has the magnitudes in
// (base^(exponent-1), base^exponent]. Bucket 0 has zero.
type bucket int64

const bucketBias = 1 << (maxLevel + 1)

func makeBucket(sign, exponent int64) bucket { return bucket(sign * (bucketBias + exponent)) }

func (b bucket) split() (sign, exponent int64) {
	sign = int64(cmp.Compare(b, 0))
	return sign, sign * (int64(b) - sign*bucketBias)
}

func (b bucket) collapsed(times int64) bucket {
	sign, exponent := b.split()
	return makeBucket(sign, -(-exponent >> times))
}

// Configure sets the most buckets and the initial relative error. They cannot change later.
func (u *UDDSketch) Configure(limit int64, initialError float64) error {
	switch {
	case limit < minBuckets || limit > maxBuckets:
		return invalid("size must be between %d and %d", minBuckets, maxBuckets)
	case !(initialError >= minError && initialError < 1):
		return invalid("max_error must be at least %g and less than 1", minError)
	case u.counts == nil:
		*u = UDDSketch{limit: limit, initialError: initialError, logBase: 2 * math.Atanh(initialError), counts: map[bucket]int64{},
			Min: math.Inf(1), Max: math.Inf(-1)}
	case u.limit != limit || u.initialError != initialError:
		return invalid("cannot combine uddsketches of different size or max_error")
	}
	return nil
}

// Size estimates the bytes held.
func (u *UDDSketch) Size() int { return 256 + 32*len(u.counts) }

func (u *UDDSketch) bucketOf(x float64) bucket {
	if x == 0 {
		return 0
	}
	exponent := math.Ceil(fmath.Log(min(math.Abs(x), math.MaxFloat64)) / u.logBase)
	return makeBucket(int64(cmp.Compare(x, 0)), int64(exponent)).collapsed(u.level)
}

// Add adds a value, unless that is NaN.
func (u *UDDSketch) Add(x float64) {
	if math.IsNaN(x) {
		return
	}
	u.Count, u.Min, u.Max = u.Count+1, min(u.Min, x), max(u.Max, x)
	u.sum.Add(x)
	u.counts[u.bucketOf(x)]++
	u.collapse(0)
}

// collapse raises the level to at least the given one, and until the buckets are within their limit.
func (u *UDDSketch) collapse(level int64) {
	for ; u.level < level || int64(len(u.counts)) > u.limit; u.level++ {
		wider := make(map[bucket]int64, len(u.counts))
		for b, n := range u.counts {
			wider[b.collapsed(1)] += n
		}
		u.counts = wider
	}
}

// Merge adds the values of another sketch.
func (u *UDDSketch) Merge(o *UDDSketch) error {
	if err := u.Configure(o.limit, o.initialError); err != nil {
		return err
	}
	u.collapse(o.level)
	for b, n := range o.counts {
		u.counts[b.collapsed(u.level-o.level)] += n
	}
	u.collapse(0)
	u.Min, u.Max = min(u.Min, o.Min), max(u.Max, o.Max)
	u.sum.Merge(&o.sum.Sum)
	return addCount(&u.Count, o.Count)
}

// Mean returns the exact average.
func (u *UDDSketch) Mean() float64 { return u.sum.Float64() / float64(u.Count) }

// RelativeError bounds the error of Percentiles.
func (u *UDDSketch) RelativeError() float64 { return fmath.Tanh(math.Ldexp(u.logBase, int(u.level)-1)) }

// Percentiles estimates percentile_disc for fractions between 0 and 1. It returns NaN if there are no values.
func (u *UDDSketch) Percentiles(fractions ...float64) ([]float64, error) {
	buckets, cumulative := slices.Sorted(maps.Keys(u.counts)), []int64{0}
	for i, b := range buckets {
		cumulative = append(cumulative, cumulative[i]+u.counts[b])
	}
	values := make([]float64, len(fractions))
	for k, fraction := range fractions {
		switch rank := int64(math.Ceil(fraction * float64(u.Count))); {
		case !(fraction >= 0 && fraction <= 1):
			return nil, invalid("percentile %g is not between 0 and 1", fraction)
		case u.Count == 0:
			values[k] = math.NaN()
		case rank <= 1:
			values[k] = u.Min
		case rank >= u.Count:
			values[k] = u.Max
		default:
			i, _ := slices.BinarySearch(cumulative[1:], rank)
			sign, exponent := buckets[i].split()
			lower := fmath.Exp(math.Ldexp(u.logBase, int(u.level)) * float64(exponent-1))
			values[k] = min(max(float64(sign)*lower*(1+u.RelativeError()), u.Min), u.Max)
		}
	}
	return values, nil
}

// Rank estimates the fraction of the values that are below x. Half of those in its own bucket count.
func (u *UDDSketch) Rank(x float64) float64 {
	switch {
	case math.IsNaN(x) || u.Count == 0:
		return math.NaN()
	case x < u.Min:
		return 0
	case x > u.Max:
		return 1
	}
	own := u.bucketOf(x)
	halves := u.counts[own]
	for b, n := range u.counts {
		if b < own {
			halves += 2 * n
		}
	}
	return float64(halves) / float64(2*u.Count)
}

func (u *UDDSketch) transfer(c *codec) {
	c.tag('u')
	c.integer(&u.limit, minBuckets, maxBuckets)
	if c.float(&u.initialError); !c.require(u.Configure(u.limit, u.initialError) == nil) {
		return
	}
	c.integer(&u.level, 0, maxLevel)
	c.float(&u.Min)
	c.float(&u.Max)
	c.totals(&u.sum)
	buckets, previous, bound := slices.Sorted(maps.Keys(u.counts)), bucket(math.MinInt64), int64(1)<<(maxLevel-u.level)
	list(c, &buckets, 3, func(b *bucket) {
		sign, exponent := b.split()
		n := u.counts[*b]
		c.integer(&sign, -1, 1)
		c.integer(&exponent, 1-bound, bound)
		c.integer(&n, 1, maxCount-u.Count)
		if next := makeBucket(sign, exponent); c.decoding && c.require(previous < next) {
			u.counts[next], u.Count, previous = n, u.Count+n, next
		}
	})
	c.require(int64(len(buckets)) <= u.limit)
	c.require(u.Min <= u.Max || u.Count == 0 && math.IsInf(u.Min, 1) && math.IsInf(u.Max, -1))
}
