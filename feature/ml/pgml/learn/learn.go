// Package learn fits estimators to columns of numbers. It knows nothing of SQL.
//
// Work is divided by the size of the data alone, and partial sums are added in a fixed order, so that a result does not depend
// on the number of threads.
package learn

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/budget"
	"datapunk/internal/parallel"
	"datapunk/internal/pgerr"
)

// Data is a training set of at least one row and feature. Learners do not change it. Only trees accept NaN, as a missing value.
type Data struct {
	X       [][]float64 // by feature, then by row
	Y       []float64   // the target, or the number of the class
	Classes int         // 0 unless it is a classification
	// Categories is nil, or has for each feature 0 or its number of categories. The values of such a feature number them from 0,
	// in no meaningful order. Only trees accept that.
	Categories []int
}

// Rows returns the number of rows.
func (d Data) Rows() int { return len(d.X[0]) }

// ClassCounts returns the number of rows of each class.
func (d Data) ClassCounts() []float64 {
	counts := make([]float64, d.Classes)
	for _, y := range d.Y {
		counts[int(y)]++
	}
	return counts
}

// Learner is an algorithm with its hyperparameters.
type Learner interface {
	Fit(*Env, Data) (*Result, error)
}

// Result is what a Learner found.
type Result struct {
	Estimator   model.Estimator
	Importance  []float64 // of each feature, in any unit
	Losses      []float64 // on the training set, by iteration
	Unconverged bool
}

// Env gives a learner threads, memory and random numbers, and receives its progress.
type Env struct {
	Context context.Context
	Threads int
	Seed    uint64
	// Done counts the iterations, of at most Total.
	Done, Total atomic.Int64

	mu    sync.Mutex
	grown budget.Growth
}

// Random returns one of the seed's independent streams.
func (e *Env) Random(stream int) *rand.Rand { return rand.New(rand.NewPCG(e.Seed, uint64(stream))) }

// Expect starts to count iterations.
func (e *Env) Expect(iterations int) {
	e.Done.Store(0)
	e.Total.Store(int64(iterations))
}

// Reserve fails unless the node has memory for something that is about to be allocated.
func (e *Env) Reserve(bytes int) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.grown.Add(bytes)
}

// Each calls do for each i below n, in parallel.
func (e *Env) Each(n int, do func(i int)) error {
	if n == 1 {
		do(0)
		return e.Context.Err()
	}
	return parallel.For(e.Context, min(e.Threads, n), n, func(_, i int) { do(i) })
}

// Try is Each for work that can fail.
func (e *Env) Try(n int, do func(i int) error) error {
	var failed atomic.Bool
	errs := make([]error, n)
	err := e.Each(n, func(i int) {
		if failed.Load() {
			return
		}
		if errs[i] = do(i); errs[i] != nil {
			failed.Store(true)
		}
	})
	return cmp.Or(err, cmp.Or(errs...))
}

// BlockRows is the most rows of a block, and MaxParts the most threads that share a pass over the rows.
const BlockRows, MaxParts = 2048, 16

// Parts returns into how many parts Blocks divides rows. It is a power of two.
func Parts(rows int) int {
	parts := 1
	for parts < MaxParts && rows > 2*BlockRows*parts*parts {
		parts *= 2
	}
	return parts
}

// Blocks calls do for ranges of rows. Parts run in parallel, and the blocks of a part in order.
func (e *Env) Blocks(rows int, do func(part, from, to int)) error {
	parts := Parts(rows)
	return e.Each(parts, func(part int) {
		end := rows * (part + 1) / parts
		for from := rows * part / parts; from < end && e.Context.Err() == nil; from += BlockRows {
			do(part, from, min(from+BlockRows, end))
		}
	})
}

// Sum returns the totals of what add accumulates for all blocks.
func (e *Env) Sum(rows, width int, add func(sums []float64, from, to int)) ([]float64, error) {
	if err := e.Reserve(8 * Parts(rows) * width); err != nil {
		return nil, err
	}
	parts := model.NewMatrix(Parts(rows), width)
	err := e.Blocks(rows, func(part, from, to int) { add(parts.Row(part), from, to) })
	for part := 1; part < parts.Rows; part++ {
		for j, x := range parts.Row(part) {
			parts.Data[j] += x
		}
	}
	return parts.Row(0), err
}

// Moments returns the mean and the population variance. That of a constant is exactly 0.
func Moments(values []float64) (mean, variance float64) {
	for _, x := range values {
		mean += x - values[0]
	}
	mean = values[0] + mean/float64(len(values))
	for _, x := range values {
		variance += (x - mean) * (x - mean)
	}
	return mean, variance / float64(len(values))
}

func (e *Env) moments(columns [][]float64) (means, variances []float64, err error) {
	means, variances = make([]float64, len(columns)), make([]float64, len(columns))
	return means, variances, e.Each(len(columns), func(j int) { means[j], variances[j] = Moments(columns[j]) })
}

// Shrink moves x towards zero, as an L1 penalty does.
func Shrink(x, by float64) float64 {
	switch {
	case x > by:
		return x - by
	case x < -by:
		return x + by
	}
	return 0
}

func invalid(format string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}
