package model

import "encoding/gob"

func init() { gob.RegisterName("linear", &Linear{}) }

// Linear is an affine map: a linear or logistic model, or a projection.
type Linear struct {
	Weights Matrix // a row for each score
	Bias    []float64
	Link    Link
}

// Prepare implements Estimator.
func (l *Linear) Prepare(features int) (int, error) {
	if l.Weights.Cols != features || len(l.Weights.Data) != features*len(l.Bias) {
		return 0, Invalid("%d weights for %d features and %d scores", len(l.Weights.Data), features, len(l.Bias))
	}
	return l.Link.Outputs(len(l.Bias))
}

// Predict implements Estimator.
func (l *Linear) Predict(x, out Matrix) error {
	for i := range x.Rows {
		features, scores := x.Row(i), out.Row(i)
		for k, score := range l.Bias {
			for j, w := range l.Weights.Row(k) {
				score += w * features[j]
			}
			scores[k] = score
		}
		l.Link.Apply(scores)
	}
	return nil
}
