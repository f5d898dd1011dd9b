package estimate

import (
	"slices"

	"datapunk/internal/fmath"
)

// Union estimates the distinct values of a column in the union of several parts, such as partitions, given the row
// count and the distinct count of each. It models all rows as random draws from one set of possible values, whose size
// it infers from the largest part. So a few thousand customers stay a few thousand over any number of monthly
// partitions, while the distinct counts of a nearly unique column add up.
func Union(rows, distinct []float64) float64 {
	largest, all, sum := 0, 0.0, 0.0
	for i := range rows {
		all, sum = all+rows[i], sum+distinct[i]
		if rows[i] > rows[largest] {
			largest = i
		}
	}
	n, found := rows[largest], distinct[largest]
	if found >= uniqueRatio*n {
		return sum
	}
	values := domainSize(n, found)
	return min(max(expectedDistinct(all, values), slices.Max(distinct)), sum)
}

// uniqueRatio is the ratio of distinct values to rows from which a column is assumed to be unique.
const uniqueRatio = 0.95

// expectedDistinct returns the expected number of distinct values among rows uniform random draws from a set with the
// given number of values.
func expectedDistinct(rows, values float64) float64 { return values * (1 - fmath.Exp(-rows/values)) }

// domainSize estimates the number of possible values, given that rows random draws yielded found distinct ones. It
// inverts expectedDistinct by bisection.
func domainSize(rows, found float64) float64 {
	low, high := found, found*1000
	for range 40 {
		if mid := (low + high) / 2; expectedDistinct(rows, mid) < found {
			low = mid
		} else {
			high = mid
		}
	}
	return high
}
