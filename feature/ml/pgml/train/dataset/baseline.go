package dataset

import (
	"math"
	"slices"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/model"
)

// Distribution summarizes the raw values of a column, for the detection of drift.
type Distribution struct {
	Name    string  `json:"name"`
	Missing float64 `json:"missing"`
	// Quantiles has the 101 percentiles of each element, or none if it is always missing.
	Quantiles [][]float64 `json:"quantiles,omitzero"`
	// MissingElements has the missing share of each element.
	MissingElements []float64 `json:"missing_elements,omitzero"`
	// Frequencies are the shares of all rows that the most common categories have.
	Frequencies map[string]float64 `json:"frequencies,omitzero"`
}

// Baseline returns the distribution of each column.
func (t Table) Baseline(e *learn.Env) ([]Distribution, error) {
	const categories, bytesAsJSON = 50, 16 << 10
	all := make([]Distribution, len(t.Columns))
	return all, e.Try(len(all), func(n int) error {
		c, d := &t.Columns[n], &all[n]
		if err := e.Reserve(64*len(c.Terms) + bytesAsJSON*len(c.Values)); err != nil {
			return err
		}
		for j := 0; j < len(c.Values) && e.Context.Err() == nil; j++ {
			quantiles, missing := percentiles(c.Values[j])
			if d.Missing += float64(missing); c.Numeric() {
				d.Quantiles = append(d.Quantiles, quantiles)
				d.MissingElements = append(d.MissingElements, float64(missing)/float64(t.Rows))
			}
		}
		d.Name, d.Missing = c.Name, d.Missing/float64(t.Rows*len(c.Values))
		if c.Kind == model.Category {
			counts := c.counts()
			delete(counts, model.NullTerm)
			d.Frequencies = map[string]float64{}
			for _, term := range mostFrequent(counts, categories) {
				d.Frequencies[term] = float64(counts[term]) / float64(t.Rows)
			}
		}
		return nil
	})
}

// percentiles takes the extremes from all values and the rest from a sample. Each is a value that occurs.
func percentiles(values []float64) (quantiles []float64, missing int) {
	const sampled = 50000
	sample := make([]float64, 0, min(len(values), sampled))
	least, greatest := math.Inf(1), math.Inf(-1)
	for _, x := range values {
		if x < least {
			least = x
		}
		if x > greatest {
			greatest = x
		}
		if math.IsNaN(x) {
			missing++
		} else if len(sample) < sampled {
			sample = append(sample, x)
		}
	}
	if len(sample) == 0 {
		return sample, missing
	}
	slices.Sort(sample)
	quantiles = append(quantiles, least)
	for p := 1; p < 100; p++ {
		quantiles = append(quantiles, sample[(p*len(sample)-1)/100])
	}
	return append(quantiles, greatest), missing
}
