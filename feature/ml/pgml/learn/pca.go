package learn

import (
	"cmp"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"datapunk/feature/ml/pgml/model"
)

// PCA projects on principal components. The largest loading of each is positive.
type PCA struct {
	Components int // 0 for all
}

// Fit implements Learner.
func (p PCA) Fit(e *Env, d Data) (*Result, error) {
	features, most := len(d.X), min(len(d.X), d.Rows())
	if p.Components > most {
		return nil, invalid("n_components must be at most %d, the number of features or training rows", most)
	}
	means, _, err := e.moments(d.X)
	if err != nil {
		return nil, err
	}
	cov, err := e.covariance(d.X, means, features)
	if err != nil {
		return nil, err
	}
	var eigen mat.EigenSym
	if !eigen.Factorize(cov, true) {
		return nil, invalid("the eigendecomposition did not converge")
	}
	var vectors mat.Dense
	eigen.VectorsTo(&vectors)
	fitted := &model.Linear{Weights: model.NewMatrix(cmp.Or(p.Components, most), features)}
	ascending, explained := eigen.Values(nil), make([]float64, features)
	for k := range fitted.Weights.Rows {
		axis := mat.Col(fitted.Weights.Row(k), features-1-k, &vectors)
		if -slices.Min(axis) > slices.Max(axis) {
			floats.Scale(-1, axis)
		}
		fitted.Bias = append(fitted.Bias, -floats.Dot(axis, means))
		for j, w := range axis {
			explained[j] += w * w * max(ascending[features-1-k], 0)
		}
	}
	return &Result{Estimator: fitted, Importance: explained}, nil
}
