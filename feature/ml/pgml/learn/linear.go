package learn

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/pgerr"
)

// maxFactorized limits the features of a matrix that is factorized, which cannot be interrupted.
const maxFactorized = 2048

// covariance returns the mean products of columns around centers. The first columns are features.
func (e *Env) covariance(columns [][]float64, centers []float64, features int) (*mat.SymDense, error) {
	if features > maxFactorized {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "this algorithm takes at most %d features, not %d", maxFactorized, features)
	}
	rows, width := len(columns[0]), len(columns)
	if err := e.Reserve(8 * width * (4*width + BlockRows)); err != nil {
		return nil, err
	}
	sums, block := model.NewMatrix(width, width), model.NewMatrix(width, min(rows, BlockRows))
	e.Expect((rows + BlockRows - 1) / BlockRows)
	for from := 0; from < rows; from += BlockRows {
		block.Cols = min(BlockRows, rows-from)
		for j, column := range columns {
			copy(block.Row(j), column[from:])
			floats.AddConst(-centers[j], block.Row(j))
		}
		if err := e.Each(width, func(j int) {
			for k := j; k < width; k++ {
				sums.Row(j)[k] += floats.Dot(block.Row(j), block.Row(k)) / float64(rows)
			}
		}); err != nil {
			return nil, err
		}
		e.Done.Add(1)
	}
	return mat.NewSymDense(width, sums.Data), nil
}

// LeastSquares minimizes (|y - Xw|² + Ridge·|w|²) / 2n + L1·|w|₁ + L2·|w|² / 2. It classifies by a target of ±1 for each class.
type LeastSquares struct {
	Ridge, L1, L2 float64
	Intercept     bool
	// Iterations, if not 0, selects coordinate descent, which L1 needs.
	Iterations int
	Tolerance  float64
}

// Fit implements Learner.
func (l LeastSquares) Fit(e *Env, d Data) (*Result, error) {
	if err := e.Reserve(8 * d.Rows() * d.Classes); err != nil {
		return nil, err
	}
	features, targets := len(d.X), signedTargets(d)
	columns := slices.Concat(d.X, targets)
	means, variances, err := e.moments(columns)
	if err != nil {
		return nil, err
	}
	if !l.Intercept {
		clear(means)
	}
	cov, err := e.covariance(columns, means, features)
	if err != nil {
		return nil, err
	}
	for j := range features {
		cov.SetSym(j, j, cmp.Or(cov.At(j, j)+l.L2+l.Ridge/float64(d.Rows()), 1))
	}
	fitted := &model.Linear{Weights: model.NewMatrix(len(targets), features)}
	result := &Result{Estimator: fitted}
	if l.Iterations == 0 {
		err = solveNormalEquations(cov, fitted.Weights)
	}
	for k := range targets {
		if l.Iterations > 0 && !l.descend(e, cov, features+k, fitted.Weights.Row(k)) {
			result.Unconverged = true
		}
		fitted.Bias = append(fitted.Bias, means[features+k]-floats.Dot(fitted.Weights.Row(k), means[:features]))
	}
	if d.Classes > 0 {
		fitted.Link = model.Softmax
	}
	result.Importance = standardizedWeights(fitted.Weights, variances)
	return result, cmp.Or(err, e.Context.Err())
}

func signedTargets(d Data) [][]float64 {
	if d.Classes == 0 {
		return [][]float64{d.Y}
	}
	targets := make([][]float64, d.Classes)
	for k := range targets {
		targets[k] = slices.Repeat([]float64{-1}, d.Rows())
	}
	for i, y := range d.Y {
		targets[int(y)][i] = 1
	}
	return targets
}

// solveNormalEquations works on correlations, with a tiny ridge by which collinear features share their weight.
func solveNormalEquations(cov *mat.SymDense, weights model.Matrix) error {
	const jitter = 1e-11
	features := weights.Cols
	deviation := func(j int) float64 { return math.Sqrt(cov.At(j, j)) }
	left, right := mat.NewSymDense(features, nil), mat.NewDense(features, weights.Rows, nil)
	for j := range features {
		left.SetSym(j, j, 1+jitter)
		for k := range j {
			left.SetSym(k, j, cov.At(k, j)/deviation(j)/deviation(k))
		}
		for k := range weights.Rows {
			right.Set(j, k, cov.At(j, features+k)/deviation(j))
		}
	}
	var factors mat.Cholesky
	if !factors.Factorize(left) || factors.SolveTo(right, right) != nil {
		return invalid("the features are collinear: use ridge with a greater alpha")
	}
	for j := range features {
		for k := range weights.Rows {
			weights.Row(k)[j] = right.At(j, k) / deviation(j)
		}
	}
	return nil
}

// descend runs coordinate descent, and reports whether it has converged.
func (l LeastSquares) descend(e *Env, cov *mat.SymDense, target int, w []float64) bool {
	residual := mat.Row(nil, target, cov) // its covariance with each feature
	e.Expect(l.Iterations)
	for n := 0; n < l.Iterations && e.Context.Err() == nil; n++ {
		var moved, largest float64
		for j, old := range w {
			variance := cov.At(j, j)
			w[j] = Shrink(residual[j]+variance*old, l.L1) / variance
			for k := 0; w[j] != old && k < len(w); k++ {
				residual[k] -= (w[j] - old) * cov.At(j, k)
			}
			moved, largest = max(moved, math.Abs(w[j]-old)*math.Sqrt(variance)), max(largest, math.Abs(w[j])*math.Sqrt(variance))
		}
		if e.Done.Add(1); moved <= l.Tolerance*largest {
			return true
		}
	}
	return false
}

func standardizedWeights(weights model.Matrix, variances []float64) []float64 {
	sums := make([]float64, weights.Cols)
	for k := range weights.Rows {
		for j, w := range weights.Row(k) {
			sums[j] += math.Abs(w) * math.Sqrt(variances[j])
		}
	}
	return sums
}
