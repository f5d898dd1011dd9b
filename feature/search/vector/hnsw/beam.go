package hnsw

import "datapunk/feature/search/vector/space"

// beam is the state of a best-first search that keeps the width nearest nodes.
type beam[T any] struct {
	width    int
	nearest  space.Heap[T] // with negated distances, so that the farthest is first
	frontier space.Heap[T] // to be expanded
}

// offer adds a node. If the beam was full, it returns the one that falls out, which may be the same.
func (b *beam[T]) offer(c space.Scored[T]) (dropped space.Scored[T], full bool) {
	if full = len(b.nearest) >= b.width; full {
		if c.Distance >= -b.nearest[0].Distance {
			return c, true
		}
		dropped = b.popFarthest()
	}
	b.frontier.Push(c.Distance, c.Item)
	b.nearest.Push(-c.Distance, c.Item)
	return dropped, full
}

// converged reports whether all nodes of the beam have left the frontier.
func (b *beam[T]) converged() bool {
	return len(b.frontier) == 0 || b.frontier[0].Distance > -b.nearest[0].Distance
}

// drain empties the beam, and returns its nodes in ascending order.
func (b *beam[T]) drain() []space.Scored[T] {
	sorted := make([]space.Scored[T], len(b.nearest))
	for i := len(sorted) - 1; i >= 0; i-- {
		sorted[i] = b.popFarthest()
	}
	b.frontier = b.frontier[:0]
	return sorted
}

func (b *beam[T]) popFarthest() space.Scored[T] {
	c := b.nearest.Pop()
	c.Distance = -c.Distance
	return c
}

// descentWidth is the width of the beam above a level that is searched with some width. The paper's greedy descent often ends in
// the wrong one of many distant clusters.
func descentWidth(width int) int { return max(width/4, 6) }
