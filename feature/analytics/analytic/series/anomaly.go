package series

import (
	"math"
	"slices"
)

// trendRadius is how many values on each side determine the local level, and seasonRadius how many cycles the seasonal pattern.
const trendRadius, seasonRadius = 15, 10

// Baseline returns the expected value at each position, and the usual size of deviations from that. It decomposes the series into a
// line, a seasonal pattern and a local level. All are medians of other values, so an outlier does not move its own expectation.
func Baseline(y []float64, season int, interrupt func() error) (expected []float64, deviation float64, err error) {
	rest := detrended(y, len(y)/season/2*season)
	if season > 1 {
		if rest, err = subtractMedians(rest, season, seasonRadius, interrupt); err != nil {
			return nil, 0, err
		}
	}
	if rest, err = subtractMedians(rest, 1, trendRadius, interrupt); err != nil {
		return nil, 0, err
	}
	expected = make([]float64, len(y))
	for i, r := range rest {
		expected[i], rest[i] = y[i]-r, math.Abs(r)
	}
	return expected, robustDeviation(slices.DeleteFunc(rest, math.IsNaN), roundingNoise(filled(y))), nil
}

// subtractMedians subtracts from each value the median of its neighbours, which are stride apart. Without any, the result is zero.
func subtractMedians(y []float64, stride, radius int, interrupt func() error) ([]float64, error) {
	rest, window := slices.Clone(y), make([]float64, 0, 2*radius+1)
	for i, x := range y {
		if i%4096 == 0 {
			if err := interrupt(); err != nil {
				return nil, err
			}
		}
		window = window[:0]
		for k := max(i-radius*stride, i%stride); k <= min(i+radius*stride, len(y)-1); k += stride {
			if k != i && !math.IsNaN(y[k]) {
				window = append(window, y[k])
			}
		}
		if len(window) < 3 { // too few to outvote an outlier
			window = append(window, x)
		}
		rest[i] -= median(window)
	}
	return rest, nil
}

// robustDeviation estimates a normal standard deviation from the third quartile of absolute errors, or from their mean if that is zero.
func robustDeviation(errors []float64, noise float64) float64 {
	slices.Sort(errors)
	if quartile := errors[3*(len(errors)-1)/4]; quartile > noise {
		return quartile / 1.1503
	}
	sum := 0.0
	for _, e := range errors {
		sum += e
	}
	return max(math.Sqrt(math.Pi/2)*sum/float64(len(errors)), noise)
}
