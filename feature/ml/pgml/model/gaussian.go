package model

import "encoding/gob"

func init() { gob.RegisterName("gaussian", &Gaussian{}) }

// Gaussian is a naive Bayes classifier with normally distributed features.
type Gaussian struct {
	Means, Variances Matrix    // a row for each class
	Bias             []float64 // the logarithm of the prior and of the normalizing constant
}

// Prepare implements Estimator.
func (g *Gaussian) Prepare(features int) (int, error) {
	for _, m := range []Matrix{g.Means, g.Variances} {
		if m.Cols != features || len(m.Data) != features*len(g.Bias) {
			return 0, Invalid("the distributions do not have %d features", features)
		}
	}
	return Softmax.Outputs(len(g.Bias))
}

// Predict implements Estimator.
func (g *Gaussian) Predict(x, out Matrix) error {
	for i := range x.Rows {
		scores := out.Row(i)
		for k, score := range g.Bias {
			mean, variance := g.Means.Row(k), g.Variances.Row(k)
			for j, value := range x.Row(i) {
				score -= (value - mean[j]) * (value - mean[j]) / (2 * variance[j])
			}
			scores[k] = score
		}
		Softmax.Apply(scores)
	}
	return nil
}
