package plane

import (
	"math"
	"slices"

	"datapunk/internal/sliceutil"
)

// Noise is the cluster of a geometry that belongs to none.
const Noise = -1

// DBSCAN numbers the clusters in the order of their first core members, which have at least minPoints geometries within eps.
func (j *Job) DBSCAN(list []*geometry, eps float64, minPoints int) []int {
	j.Reserve(2 * float64(len(list)))
	requireFinite(collection(list))
	shapes := sliceutil.Map(list, j.Prepare)
	t := newTree(shapes, (*Shape).extent)
	near := func(i, k int) bool {
		if a, b := list[i].Points, list[k].Points; len(a) == 1 && len(b) == 1 {
			return Dist(a[0], b[0]) <= eps
		}
		return j.Within(shapes[i], shapes[k], eps)
	}
	reach := func(i int) rect { return shapes[i].extent().grow(eps) }
	isCore := func(i int) bool {
		count := 1
		return minPoints <= 1 || t.any(reach(i), func(k int) bool {
			if j.step(1); k != i && near(i, k) {
				count++
			}
			return count >= minPoints
		})
	}
	ids, next := slices.Repeat([]int{Noise}, len(list)), 0
	for seed := range list {
		if ids[seed] != Noise || !isCore(seed) {
			continue
		}
		ids[seed] = next
		for members := []int{seed}; len(members) > 0; members = members[1:] {
			if i := members[0]; isCore(i) {
				j.each(t, reach(i), func(k int) {
					if ids[k] == Noise && near(i, k) {
						ids[k], members = next, append(members, k)
					}
				})
			}
		}
		next++
	}
	return ids
}

// KMeans clusters points in space, weighted by M, by Lloyd's algorithm from farthest-first seeds. If maxRadius is positive, it adds
// clusters until none is wider.
func (j *Job) KMeans(points []coord, k int, maxRadius float64) []int {
	requireFinite(line(points))
	ids := make([]int, len(points))
	if len(points) == 0 {
		return ids
	}
	for centers := j.seeds(points, k); ; {
		j.lloyd(points, centers, ids)
		outliers := make([]Link, len(centers))
		for i, p := range points {
			if d := Dist3D(p, centers[ids[i]]); d > outliers[ids[i]].Length {
				outliers[ids[i]] = Link{To: p, Length: d}
			}
		}
		for _, o := range outliers {
			if maxRadius > 0 && o.Length > maxRadius && len(centers) < 2*len(points) {
				centers = append(centers, o.To)
			}
		}
		if len(centers) == len(outliers) {
			return ids
		}
	}
}

func (j *Job) seeds(points []coord, k int) []coord {
	far := j.farthest(points[:1], points, Dist3D).To
	centers := []coord{j.farthest([]coord{far}, points, Dist3D).To}
	gaps := slices.Repeat([]float64{math.Inf(1)}, len(points))
	for len(centers) < k {
		j.step(len(points))
		for i, p := range points {
			gaps[i] = min(gaps[i], Dist3D(p, last(centers)))
		}
		widest := slices.Max(gaps)
		if !(widest > 0) {
			break
		}
		centers = append(centers, points[slices.Index(gaps, widest)])
	}
	return centers
}

func (j *Job) lloyd(points, centers []coord, ids []int) {
	const maxIterations = 1000
	for round, changed := 0, true; changed && round < maxIterations; round++ {
		changed = round == 0
		sums, weights := make([]coord, len(centers)), make([]float64, len(centers))
		for i, p := range points {
			j.step(len(centers))
			id, least := 0, math.Inf(1)
			for k, c := range centers {
				if v := minus(p, c); dot(v, v) < least {
					id, least = k, dot(v, v)
				}
			}
			changed = changed || ids[i] != id
			ids[i], sums[id], weights[id] = id, shifted(sums[id], p, p.M), weights[id]+p.M
		}
		for k, w := range weights {
			if w > 0 {
				centers[k] = shifted(coord{}, sums[k], 1/w)
			}
		}
	}
}
