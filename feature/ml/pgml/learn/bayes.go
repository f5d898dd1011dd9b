package learn

import (
	"cmp"
	"slices"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/fmath"
)

// GaussianBayes is naive Bayes for continuous features.
type GaussianBayes struct {
	Smoothing float64 // the share of the largest variance that is added to all
}

// Fit implements Learner.
func (g GaussianBayes) Fit(e *Env, d Data) (*Result, error) {
	means, variances, err := e.moments(d.X)
	if err = cmp.Or(err, e.Reserve(16*d.Classes*len(d.X))); err != nil {
		return nil, err
	}
	counts, floor := d.ClassCounts(), cmp.Or(g.Smoothing*slices.Max(variances), 1e-12)
	fitted := &model.Gaussian{Means: model.NewMatrix(d.Classes, len(d.X)), Variances: model.NewMatrix(d.Classes, len(d.X))}
	separation := make([]float64, len(d.X))
	err = e.Each(len(d.X), func(j int) {
		sums, squares := sumByClass(d, j), make([]float64, d.Classes)
		for i, x := range d.X[j] {
			k := int(d.Y[i])
			x -= sums[k] / counts[k]
			squares[k] += x * x
		}
		for k, count := range counts {
			mean := sums[k] / max(count, 1)
			fitted.Means.Row(k)[j], fitted.Variances.Row(k)[j] = mean, squares[k]/max(count, 1)+floor
			separation[j] += count * (mean - means[j]) * (mean - means[j]) / (variances[j] + floor)
		}
	})
	for k, count := range counts {
		bias := fmath.Log(count)
		for _, variance := range fitted.Variances.Row(k) {
			bias -= fmath.Log(variance) / 2
		}
		fitted.Bias = append(fitted.Bias, bias)
	}
	return &Result{Estimator: fitted, Importance: separation}, err
}

func sumByClass(d Data, feature int) []float64 {
	sums := make([]float64, d.Classes)
	for i, x := range d.X[feature] {
		sums[int(d.Y[i])] += x
	}
	return sums
}

// MultinomialBayes is naive Bayes for counts and TF-IDF weights.
type MultinomialBayes struct {
	Alpha float64 // is added to every count
}

// Fit implements Learner.
func (m MultinomialBayes) Fit(e *Env, d Data) (*Result, error) {
	_, variances, err := e.moments(d.X)
	if err = cmp.Or(err, e.Reserve(8*d.Classes*len(d.X))); err != nil {
		return nil, err
	}
	w := model.NewMatrix(d.Classes, len(d.X))
	if err := e.Try(len(d.X), func(j int) error {
		if slices.Min(d.X[j]) < 0 {
			return invalid("multinomial_nb does not accept negative features")
		}
		for k, sum := range sumByClass(d, j) {
			w.Row(k)[j] = sum + m.Alpha
		}
		return nil
	}); err != nil {
		return nil, err
	}
	fitted, common := &model.Linear{Weights: w, Link: model.Softmax}, make([]float64, w.Cols)
	for k, count := range d.ClassCounts() {
		mean, _ := Moments(w.Row(k))
		for j, sum := range w.Row(k) {
			w.Row(k)[j] = fmath.Log(sum / mean)
			common[j] += w.Row(k)[j] / float64(d.Classes)
		}
		fitted.Bias = append(fitted.Bias, fmath.Log(count))
	}
	for i := range w.Data { // what all classes share has no effect, and no importance
		w.Data[i] -= common[i%w.Cols]
	}
	return &Result{Estimator: fitted, Importance: standardizedWeights(w, variances)}, nil
}
