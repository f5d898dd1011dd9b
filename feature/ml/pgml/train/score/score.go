// Package score measures the quality of predictions, with scikit-learn's definitions.
package score

import (
	"math"

	"gonum.org/v1/gonum/floats"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/model"
)

// Metrics are values by name, for JSON.
type Metrics map[string]any

// Regression compares predictions with targets.
func Regression(y, predicted []float64) Metrics {
	var absolute, squared float64
	for i, p := range predicted {
		absolute, squared = absolute+math.Abs(p-y[i]), squared+(p-y[i])*(p-y[i])
	}
	absolute, squared = absolute/float64(len(y)), squared/float64(len(y))
	_, variance := learn.Moments(y)
	r2 := ratio(variance-squared, variance)
	if squared == 0 {
		r2 = 1
	}
	return Metrics{"r2": r2, "mean_absolute_error": absolute, "mean_squared_error": squared}
}

func ratio(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return a / b
}

// Clustering computes the mean silhouette, in quadratic time.
func Clustering(e *learn.Env, x model.Matrix, clusters []float64) (Metrics, error) {
	members := map[float64][]int{}
	for i, k := range clusters {
		members[k] = append(members[k], i)
	}
	widths := make([]float64, x.Rows)
	err := e.Each(x.Rows, func(i int) {
		if len(members) < 2 || len(members[clusters[i]]) < 2 {
			return
		}
		own, other := 0.0, math.Inf(1)
		for k, rows := range members {
			var sum float64
			for _, row := range rows {
				sum += floats.Distance(x.Row(i), x.Row(row), 2)
			}
			if k == clusters[i] {
				own = sum / float64(len(rows)-1)
			} else {
				other = min(other, sum/float64(len(rows)))
			}
		}
		widths[i] = ratio(other-own, max(own, other))
	})
	mean, _ := learn.Moments(widths)
	return Metrics{"silhouette": mean}, err
}

// Decomposition computes the share of the variance that orthonormal components retain.
func Decomposition(x, components model.Matrix) Metrics {
	return Metrics{"cumulative_explained_variance": ratio(totalVariance(components), totalVariance(x))}
}

func totalVariance(m model.Matrix) (total float64) {
	column := make([]float64, m.Rows)
	for j := range m.Cols {
		for i := range column {
			column[i] = m.Row(i)[j]
		}
		_, variance := learn.Moments(column)
		total += variance
	}
	return total
}

// Thin returns at most limit evenly spaced points of a curve, with both ends.
func Thin[T any](curve []T, limit int) []T {
	if len(curve) <= limit {
		return curve
	}
	kept := make([]T, limit)
	for i := range kept {
		kept[i] = curve[i*(len(curve)-1)/(limit-1)]
	}
	return kept
}
