package ivfflat

import (
	"math"
	"math/rand/v2"
	"slices"

	"datapunk/feature/search/vector/space"
	"datapunk/internal/parallel"
)

const iterations = 8

// kmeans returns at most k centroids by Lloyd's algorithm.
func (x *structure) kmeans(sample [][]byte, k int, r *rand.Rand) ([][]byte, error) {
	centroids, err := x.seed(sample, k, r)
	if err != nil {
		return nil, err
	}
	var previous []listID
	for range iterations {
		lists, err := x.assign(centroids, sample)
		if err != nil || slices.Equal(lists, previous) {
			return centroids, err
		}
		members := make([][][]byte, len(centroids))
		for i, list := range lists {
			members[list] = append(members[list], sample[i])
		}
		for list, codes := range members {
			if len(codes) > 0 {
				centroids[list] = x.space.Centroid(codes)
			}
		}
		previous = lists
	}
	return centroids, nil
}

// seed is k-means++: each centroid is drawn with a probability in proportion to its distance from the earlier ones.
func (x *structure) seed(sample [][]byte, k int, r *rand.Rand) (centroids [][]byte, err error) {
	var p space.Point
	// The least possible distance of each vector is not 0 for the inner product.
	floors, weights := make([]float32, len(sample)), make([]float64, len(sample))
	for i, code := range sample {
		x.space.Decode(&p, x.space.Centroid(sample[i:i+1]))
		floors[i], weights[i] = x.space.Distance(&p, code), math.MaxFloat32
	}
	for next := 0; next < len(sample) && len(centroids) < k && err == nil; next = draw(weights, r) {
		centroids = append(centroids, x.space.Centroid(sample[next:next+1]))
		x.space.Decode(&p, centroids[len(centroids)-1])
		for i, code := range sample {
			if d := float64(x.space.Distance(&p, code) - floors[i]); d < weights[i] {
				weights[i] = max(d, 0)
			}
		}
		err = x.env.Context.Err()
	}
	return centroids, err
}

// draw returns len(weights) if all are zero.
func draw(weights []float64, r *rand.Rand) int {
	var rest float64
	for _, w := range weights {
		rest += w
	}
	rest *= r.Float64()
	for i, w := range weights {
		if rest -= w; rest < 0 {
			return i
		}
	}
	return len(weights)
}

// assign returns the nearest centroid of each code, or list 0 if there are none.
func (x *structure) assign(centroids, codes [][]byte) ([]listID, error) {
	lists, points := make([]listID, len(codes)), make([]space.Point, x.env.Workers)
	return lists, parallel.For(x.env.Context, x.env.Workers, len(codes), func(worker, i int) {
		p, least := &points[worker], float32(math.Inf(1))
		x.space.Decode(p, codes[i])
		for list, centroid := range centroids {
			if d := x.space.Distance(p, centroid); d < least {
				lists[i], least = listID(list), d
			}
		}
	})
}
