package monitor

import (
	"math"
	"slices"

	"datapunk/internal/fmath"
)

const (
	minPredictions = 100
	// The limits are effect sizes. A small sample also has to exceed its sampling error.
	psiLimit, ksLimit = 0.25, 0.2
	binShare          = 0.1
	minBinShare       = 0.02
	minCategoryRows   = 10
	gridError         = 0.01 // of a distribution function that is known by its percentiles
)

// histogram compares a stream of values with a baseline, in constant memory.
//
// A numeric one has a cell for each distinct percentile, and one for each gap around them, so that it also sees a shift of a
// discrete feature. A categorical one has a cell for each frequent category, and one for all others.
type histogram struct {
	edges      []float64
	precise    bool // the edges are too close for single precision
	categories map[string]int

	expected                  []float64 // shares of the values that are present
	observed                  []float64
	expectedMissing, baseRows float64
	missing, rows             float64
}

func numericHistogram(quantiles []float64) *histogram {
	h, step := &histogram{}, 1/float64(max(len(quantiles)-1, 1))
	for i := 1; i < len(quantiles); i++ {
		gap := quantiles[i] - quantiles[i-1]
		h.precise = h.precise || gap > 0 && gap < 1e-6*math.Abs(quantiles[i])
	}
	for i, q := range quantiles {
		if i > 0 && h.round(q) == h.edges[len(h.edges)-1] {
			h.expected[len(h.expected)-1] += step
		} else {
			h.edges, h.expected = append(h.edges, h.round(q)), append(h.expected, step*float64(min(i, 1)), 0)
		}
	}
	return h.withLastCell()
}

// round makes a value equal to itself after a cast to real, which training or the caller may have applied.
func (h *histogram) round(x float64) float64 {
	if h.precise {
		return x
	}
	return float64(float32(x))
}

func categoricalHistogram(frequencies map[string]float64, present float64) *histogram {
	h := &histogram{categories: map[string]int{}}
	for _, category := range byFrequency(frequencies) {
		h.categories[category], h.expected = len(h.expected), append(h.expected, frequencies[category]/present)
	}
	return h.withLastCell()
}

func (h *histogram) withLastCell() *histogram {
	rest := 1.0
	for _, share := range h.expected {
		rest -= share
	}
	h.expected = append(h.expected, max(rest, 0))
	h.observed = make([]float64, len(h.expected))
	return h
}

// add counts a decoded JSON value.
func (h *histogram) add(value any) {
	h.rows++
	cell := len(h.observed) - 1
	switch v := value.(type) {
	case nil:
		h.missing++
		return
	case float64:
		at, equal := slices.BinarySearch(h.edges, h.round(v))
		if cell = 2 * at; equal {
			cell++
		}
	case string:
		if at, known := h.categories[v]; known {
			cell = at
		}
	}
	h.observed[cell]++
}

// bin has an expected share and an observed count.
type bin struct{ expected, observed float64 }

// bins merges neighbouring cells into deciles. A frequent value gets a bin of its own, and rare categories share one with unknown ones.
func (h *histogram) bins() []bin {
	full, bins := binShare-gridError/2, []bin{{}}
	for i, share := range h.expected {
		last := bins[len(bins)-1].expected
		split := last >= full || last >= minBinShare && share >= full
		if h.categories != nil { // they are in descending order
			split = last >= minBinShare && h.expected[i-1]*h.baseRows*(1-h.expectedMissing) >= minCategoryRows
		} else if split && i >= len(h.expected)-2 { // the last decile is open, like the first
			split = max(share, h.expected[i-1]) >= full
		}
		if split {
			bins = append(bins, bin{})
		}
		bins[len(bins)-1].expected += share
		bins[len(bins)-1].observed += h.observed[i]
	}
	return bins
}

// psi returns the population stability index, and a value that chance alone is unlikely to exceed.
func (h *histogram) psi() (index, noise float64) {
	bins := h.bins()
	for i := range bins {
		bins[i].expected *= 1 - h.expectedMissing
	}
	floor := max(0.5/min(h.rows, h.baseRows), 0.001) // for empty bins
	for _, b := range append(bins, bin{h.expectedMissing, h.missing}) {
		expected, observed := max(b.expected, floor), max(b.observed/h.rows, floor)
		index += (observed - expected) * fmath.Log(observed/expected)
	}
	// Without drift the index is about chi-squared times this factor. The bound is the mean plus six standard deviations.
	freedom := float64(len(bins))
	return index, (1/h.rows + 1/h.baseRows) * (freedom + 6*math.Sqrt(2*freedom))
}

// ks returns the Kolmogorov-Smirnov statistic, and its critical value at the level 0.0001. ok is false without numbers.
func (h *histogram) ks() (distance, noise float64, ok bool) {
	present := h.rows - h.missing
	if len(h.edges) == 0 || present == 0 {
		return 0, 0, false
	}
	var difference float64
	for i, share := range h.expected {
		difference += h.observed[i]/present - share
		distance = max(distance, math.Abs(difference))
	}
	return distance, 2.23*math.Sqrt(1/present+1/(h.baseRows*(1-h.expectedMissing))) + gridError, true
}

func (h *histogram) drifted() bool {
	psi, psiNoise := h.psi()
	ks, ksNoise, _ := h.ks()
	return psi > max(psiLimit, psiNoise) || ks > max(ksLimit, ksNoise)
}
