package estimate

import (
	"math"
	"slices"
)

// Union is how many values the parts of a table have together, each of which has some rows and values: as many as rows drawn from
// one set of values would have, if the largest part is such a draw. So a few thousand customers stay a few thousand, however many
// months there are, and numbers that never come twice add up.
func Union(rows, distinct []float64) float64 {
	largest, all, sum := 0, 0.0, 0.0
	for i := range rows {
		all, sum = all+rows[i], sum+distinct[i]
		if rows[i] > rows[largest] {
			largest = i
		}
	}
	n, found := rows[largest], distinct[largest]
	if found >= neverTwice*n {
		return sum
	}
	values := drawnFrom(n, found)
	return min(max(drawn(all, values), slices.Max(distinct)), sum)
}

// neverTwice is the share of values among rows from which on they are taken to be all different.
const neverTwice = 0.95

// drawn is how many different values some rows have, each of which has any of a number of values.
func drawn(rows, values float64) float64 { return values * (1 - math.Exp(-rows/values)) }

// drawnFrom is how many values there are if some rows have so many different ones.
func drawnFrom(rows, found float64) float64 {
	low, high := found, found*1000
	for range 40 {
		if mid := (low + high) / 2; drawn(rows, mid) < found {
			low = mid
		} else {
			high = mid
		}
	}
	return high
}
