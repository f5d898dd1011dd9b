package workload

import "math/bits"

// Histogram counts durations in microseconds. It has two buckets for each power of two; the last takes all above 54 minutes.
type Histogram struct {
	Counts [64]int64
	Sum    int64
}

// UpperBound returns the longest duration of a bucket: 1, 2, 3, 4, 6, 8, 12, 16 and so on.
func UpperBound(bucket int) int64 {
	if bucket < 2 {
		return int64(bucket + 1)
	}
	return int64(3+bucket%2) << (bucket/2 - 1)
}

// Observe counts a duration.
func (h *Histogram) Observe(micros int64) {
	bucket := uint64(max(micros-1, 0))
	if shift := bits.Len64(bucket) - 2; shift > 0 {
		bucket = uint64(2*shift) + bucket>>shift
	}
	h.Counts[min(int(bucket), len(h.Counts)-1)]++
	h.Sum += micros
}

// Add adds a multiple of another histogram.
func (h *Histogram) Add(other *Histogram, factor int64) {
	for i, n := range other.Counts {
		h.Counts[i] += factor * n
	}
	h.Sum += factor * other.Sum
}

// Count returns the number of durations.
func (h *Histogram) Count() (count int64) {
	for _, n := range h.Counts {
		count += n
	}
	return count
}

// Quantile estimates a quantile by linear interpolation. It returns 0 for an empty histogram.
func (h *Histogram) Quantile(q float64) float64 {
	rank := q * float64(h.Count())
	for i, n := range h.Counts {
		if n > 0 && rank <= float64(n) {
			lower, upper := float64(UpperBound(i-1)), float64(UpperBound(i))
			return lower + (upper-lower)*rank/float64(n)
		}
		rank -= float64(n)
	}
	return 0
}
