package tree

import (
	"cmp"
	"math"
	"slices"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/fmath"
)

// Boosting is histogram gradient boosting of the squared error or the log loss. Trees grow by their best leaf.
type Boosting struct {
	Rounds, Leaves, Bins int
	MaxDepth             int // 0 for any
	// MinLeaf is the least rows of a leaf. As in LightGBM, they are estimated from its share of the Hessian.
	MinLeaf                           int
	Rate, L1, L2, MinHessian, MinGain float64
	RowShare, FeatureShare            float64 // that each tree samples
}

// Fit implements learn.Learner.
func (b Boosting) Fit(e *learn.Env, d learn.Data) (*learn.Result, error) {
	forest, rows := initialForest(d), d.Rows()
	g, err := newGrower(e, b, d)
	if err = cmp.Or(err, e.Reserve(24*rows*len(forest.Bias))); err != nil {
		return nil, err
	}
	o := objective{data: d}
	for _, bias := range forest.Bias {
		o.scores, o.gradients = append(o.scores, slices.Repeat([]float64{bias}, rows)), append(o.gradients, make([]gradient, rows))
	}
	if _, err := o.update(e); err != nil {
		return nil, err
	}
	result := &learn.Result{Estimator: forest, Importance: g.gains}
	var size modelSize
	e.Expect(b.Rounds)
	for range b.Rounds {
		for k := range forest.Bias {
			t, err := g.grow(o.gradients[k], o.scores[k])
			if err = cmp.Or(err, size.add(e, t.Leaves.Rows, 1, t.Sets)); err != nil {
				return nil, err
			}
			t.Score = k
			forest.Trees = append(forest.Trees, t)
		}
		loss, err := o.update(e)
		if err != nil {
			return nil, err
		}
		result.Losses = append(result.Losses, loss)
		e.Done.Add(1)
	}
	return result, nil
}

// initialForest predicts the mean or the prior.
func initialForest(d learn.Data) *model.Forest {
	if d.Classes == 0 {
		mean, _ := learn.Moments(d.Y)
		return &model.Forest{Bias: []float64{mean}}
	}
	priors := d.ClassCounts()
	for k, count := range priors {
		priors[k] = fmath.Log(max(count/float64(d.Rows()), tiny))
	}
	if d.Classes == 2 {
		return &model.Forest{Bias: []float64{priors[1] - priors[0]}, Link: model.Logistic}
	}
	return &model.Forest{Bias: priors, Link: model.Softmax}
}

const tiny = 1e-15

// objective has the state of each score and row.
type objective struct {
	data      learn.Data
	scores    [][]float64
	gradients [][]gradient
}

// update computes the gradients from the scores, and returns the mean loss.
func (o *objective) update(e *learn.Env) (float64, error) {
	block := o.multiclass
	switch o.data.Classes {
	case 0:
		block = o.squared
	case 2:
		block = o.binary
	}
	sums, err := e.Sum(o.data.Rows(), 1, func(sums []float64, from, to int) { sums[0] += block(from, to) })
	if err != nil {
		return 0, err
	}
	return sums[0] / float64(o.data.Rows()), nil
}

func (o *objective) squared(from, to int) (loss float64) {
	for i := from; i < to; i++ {
		residual := o.scores[0][i] - o.data.Y[i]
		o.gradients[0][i] = gradient{residual, 1}
		loss += residual * residual
	}
	return loss
}

func (o *objective) binary(from, to int) (loss float64) {
	scores, gradients := o.scores[0][from:to], o.gradients[0][from:to]
	likelihood := 1.0 // a product saves most logarithms
	for i, y := range o.data.Y[from:to] {
		p := 1 / (1 + fmath.Exp(-scores[i]))
		gradients[i] = gradient{p - y, p*(1-p) + tiny}
		if likelihood *= 1 - math.Abs(p-y) + tiny; likelihood < 1e-200 {
			loss, likelihood = loss-fmath.Log(likelihood), 1
		}
	}
	return max(loss-fmath.Log(likelihood), 0)
}

func (o *objective) multiclass(from, to int) (loss float64) {
	row := make([]float64, o.data.Classes)
	redundancy := float64(len(row)) / float64(len(row)-1) // Friedman's correction
	for i := from; i < to; i++ {
		for k := range row {
			row[k] = o.scores[k][i]
		}
		model.Softmax.Apply(row)
		for k, p := range row {
			o.gradients[k][i] = gradient{p, redundancy*p*(1-p) + tiny}
		}
		y := int(o.data.Y[i])
		o.gradients[y][i].g--
		loss -= fmath.Log(max(row[y], tiny))
	}
	return loss
}
