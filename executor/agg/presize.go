package agg

import (
	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/sql/function"
)

// A hash table that doubles again and again spends a third of its time on rehashing and on copying states. presize skips those steps
// if the planner's estimate and the rows so far agree that many more groups will come.

const (
	// A table is enlarged by a factor between minGrowth and maxGrowth, and only to 1/presizeShare of its memory limit.
	minGrowth, maxGrowth = 3, 16
	presizeShare         = 4
)

// presize is called after a grouping set has been given some more rows.
func (a *Aggregate) presize(s *groupingSet, rows int) {
	s.rowsSeen += rows
	if s.groups < max(threshold.MinPresizedGroups, s.presized) || s.full || a.stream != nil || a.readingSpill || len(a.sets) > 1 ||
		!a.env.Uses(optimization.PresizedGroups) {
		return
	}
	// Among r rows that are drawn from d keys, about r²/2d repeat a key. Skewed or sorted keys repeat more often, and so predict fewer.
	seen, repeats := float64(s.rowsSeen), float64(max(s.rowsSeen-s.groups, 1))
	share := a.node.Input.Estimate().Rows / float64(max(a.workers, 1))
	n := int(min(seen*seen/(2*repeats), a.node.Est.Rows, share, float64(maxGrowth*s.groups)))
	if s.presized = 2 * s.groups; n < minGrowth*s.groups || a.memory.Full(n, presizeShare*int64(n)*(s.size()/int64(s.groups))) {
		return
	}
	s.presized = n
	s.table.Expect(n)
	for _, g := range s.aggs {
		if _, plain := g.(function.ConcurrentResults); plain { // its states have a fixed size
			g.Grow(n)
		}
	}
}
