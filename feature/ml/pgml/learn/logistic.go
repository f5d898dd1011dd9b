package learn

import (
	"cmp"
	"math"

	"gonum.org/v1/gonum/floats"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/fmath"
)

// Logistic minimizes the sum of the log losses + L1·|w|₁ + L2·|w|² / 2. It is multinomial for more than two classes.
type Logistic struct {
	L1, L2     float64
	Intercept  bool
	Iterations int
	Tolerance  float64
}

// logisticProblem has as variables the weights of standardized features, and then the intercepts. That speeds up convergence
// without changing the solution.
type logisticProblem struct {
	Logistic
	env           *Env
	data          Data
	means, scales []float64
	fitted        model.Linear
}

// Fit implements Learner.
func (l Logistic) Fit(e *Env, d Data) (*Result, error) {
	scores, link := d.Classes, model.Softmax
	if d.Classes == 2 {
		scores, link = 1, model.Logistic
	}
	variables, rows := scores*(len(d.X)+1), float64(d.Rows())
	means, variances, err := e.moments(d.X)
	if err = cmp.Or(err, e.Reserve(8*variables*(2*corrections+8))); err != nil {
		return nil, err
	}
	p := &logisticProblem{Logistic: l, env: e, data: d, means: means,
		fitted: model.Linear{Weights: model.NewMatrix(scores, len(d.X)), Bias: make([]float64, scores), Link: link}}
	for j, spread := range variances {
		if !l.Intercept {
			spread, means[j] = spread+means[j]*means[j], 0
		}
		p.scales = append(p.scales, cmp.Or(math.Sqrt(spread+16*l.L2/rows), 1))
	}
	solver := lbfgs{smooth: p.loss, l1: make([]float64, variables)}
	for i := range p.fitted.Weights.Data {
		solver.l1[i] = l.L1 / rows / p.scales[i%len(d.X)]
	}
	x, err := solver.minimize(e, l.Iterations, l.Tolerance)
	if err != nil {
		return nil, err
	}
	p.set(x)
	fitted := p.fitted
	return &Result{&fitted, standardizedWeights(fitted.Weights, variances), solver.losses, len(solver.losses) == l.Iterations}, nil
}

func (p *logisticProblem) set(x []float64) {
	w := p.fitted.Weights
	for k := range w.Rows {
		floats.DivTo(w.Row(k), x[k*w.Cols:][:w.Cols], p.scales)
		p.fitted.Bias[k] = x[len(w.Data)+k] - floats.Dot(w.Row(k), p.means)
	}
}

func (p *logisticProblem) loss(x []float64) (loss float64, gradient []float64, err error) {
	p.set(x)
	sums, err := p.env.Sum(p.data.Rows(), len(x)+1, p.addBlock)
	if err != nil {
		return 0, nil, err
	}
	w := p.fitted.Weights
	intercepts := sums[len(w.Data):len(x)]
	for i, weight := range w.Data {
		k, j := i/w.Cols, i%w.Cols
		sums[i] = (sums[i] - intercepts[k]*p.means[j] + p.L2*weight) / p.scales[j]
		sums[len(x)] += p.L2 * weight * weight / 2
	}
	if !p.Intercept {
		clear(intercepts)
	}
	floats.Scale(1/float64(p.data.Rows()), sums)
	return sums[len(x)], sums[:len(x)], nil
}

// addBlock accumulates the gradients of the raw weights and the intercepts, and then the loss.
func (p *logisticProblem) addBlock(sums []float64, from, to int) {
	w := p.fitted.Weights
	block := model.NewMatrix(w.Rows, to-from) // scores, and then residuals
	for j, column := range p.data.X {
		for k := range w.Rows {
			floats.AddScaled(block.Row(k), w.Row(k)[j], column[from:to])
		}
	}
	row := make([]float64, p.data.Classes)
	for i, y := range p.data.Y[from:to] {
		for k, bias := range p.fitted.Bias {
			row[k] = block.Row(k)[i] + bias
		}
		p.fitted.Link.Apply(row)
		sums[len(sums)-1] -= fmath.Log(max(row[int(y)], 1e-300))
		row[int(y)]--
		for k, residual := range row[len(row)-w.Rows:] {
			block.Row(k)[i] = residual
			sums[len(w.Data)+k] += residual
		}
	}
	for j, column := range p.data.X {
		for k := range w.Rows {
			sums[k*w.Cols+j] += floats.Dot(block.Row(k), column[from:to])
		}
	}
}
