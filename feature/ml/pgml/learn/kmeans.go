package learn

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/fmath"
)

// KMeans is Lloyd's algorithm from the best of some greedy k-means++ starts.
type KMeans struct {
	Clusters, Starts, Iterations int
	Tolerance                    float64 // of the centers' squared movement, relative to the mean variance
}

// Fit implements Learner.
func (m KMeans) Fit(e *Env, d Data) (*Result, error) {
	if m.Clusters > d.Rows() {
		return nil, invalid("n_clusters must be at most %d, the number of training rows", d.Rows())
	}
	means, variances, err := e.moments(d.X)
	if err = cmp.Or(err, e.Reserve(24*d.Rows()+16*m.Clusters*len(d.X))); err != nil {
		return nil, err
	}
	spread, _ := Moments(variances)
	m.Tolerance *= spread
	e.Expect(m.Starts * m.Iterations)
	var best *Result
	for start := range m.Starts {
		centers, err := m.seed(e, d, e.Random(start))
		if err != nil {
			return nil, err
		}
		r, err := m.refine(e, d, centers, means)
		if err != nil {
			return nil, err
		}
		if best == nil || slices.Min(r.Losses) < slices.Min(best.Losses) {
			best = r
		}
	}
	return best, nil
}

// squaredDistances fills out for the rows that begin at from.
func squaredDistances(d Data, center []float64, from int, out []float64) {
	clear(out)
	for j, c := range center {
		for i, x := range d.X[j][from:][:len(out)] {
			out[i] += (x - c) * (x - c)
		}
	}
}

func (m KMeans) seed(e *Env, d Data, random *rand.Rand) (model.Matrix, error) {
	rows := d.Rows()
	centers, candidate := model.NewMatrix(m.Clusters, len(d.X)), make([]float64, len(d.X))
	nearest, tried, best := slices.Repeat([]float64{math.Inf(1)}, rows), make([]float64, rows), make([]float64, rows)
	trials, total := 1, 0.0
	for k := range m.Clusters {
		least := math.Inf(1)
		for range trials {
			row := random.IntN(rows)
			if total > 0 {
				row = weightedIndex(nearest, random.Float64()*total)
			}
			for j := range candidate {
				candidate[j] = d.X[j][row]
			}
			inertia, err := e.Sum(rows, 1, func(sums []float64, from, to int) {
				squaredDistances(d, candidate, from, tried[from:to])
				var sum float64
				for i := from; i < to; i++ {
					tried[i] = min(tried[i], nearest[i])
					sum += tried[i]
				}
				sums[0] += sum
			})
			if err != nil {
				return centers, err
			}
			if inertia[0] < least {
				least, best, tried = inertia[0], tried, best
				copy(centers.Row(k), candidate)
			}
		}
		nearest, best = best, nearest
		trials, total = 2+int(fmath.Log(float64(m.Clusters))), least
	}
	return centers, nil
}

func weightedIndex(weights []float64, position float64) int {
	for i, w := range weights {
		if position -= w; position < 0 {
			return i
		}
	}
	return len(weights) - 1
}

func (m KMeans) refine(e *Env, d Data, centers model.Matrix, means []float64) (*Result, error) {
	r := &Result{Estimator: &model.Centroids{Centers: centers}, Importance: make([]float64, len(d.X)), Unconverged: true}
	for r.Unconverged && len(r.Losses) < m.Iterations {
		sums, err := e.Sum(d.Rows(), len(centers.Data)+m.Clusters+1, func(sums []float64, from, to int) { assign(d, centers, sums, from, to) })
		if err != nil {
			return nil, err
		}
		var moved float64
		clear(r.Importance)
		for i, old := range centers.Data {
			if count, j := sums[len(centers.Data)+i/centers.Cols], i%centers.Cols; count > 0 {
				c := sums[i] / count
				centers.Data[i], moved = c, moved+(c-old)*(c-old)
				r.Importance[j] += count * (c - means[j]) * (c - means[j])
			}
		}
		r.Losses, r.Unconverged = append(r.Losses, sums[len(sums)-1]/float64(d.Rows())), moved > m.Tolerance
		e.Done.Add(1)
	}
	return r, nil
}

// assign accumulates the features of each cluster's rows, then their counts, and then the inertia.
func assign(d Data, centers model.Matrix, sums []float64, from, to int) {
	var distances, least [BlockRows]float64
	var cluster [BlockRows]int
	for k := range centers.Rows {
		squaredDistances(d, centers.Row(k), from, distances[:to-from])
		for i, distance := range distances[:to-from] {
			if k == 0 || distance < least[i] {
				least[i], cluster[i] = distance, k
			}
		}
	}
	for j, column := range d.X {
		for i, x := range column[from:to] {
			sums[cluster[i]*centers.Cols+j] += x
		}
	}
	for i, k := range cluster[:to-from] {
		sums[len(centers.Data)+k]++
		sums[len(sums)-1] += least[i]
	}
}
