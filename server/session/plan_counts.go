package session

import "sync/atomic"

// planCounts count the uses of cached plans, and the plans made. Each session has its own, to avoid contention.
type planCounts struct{ hits, misses atomic.Int64 }

func (c *planCounts) add(other *planCounts) {
	c.hits.Add(other.hits.Load())
	c.misses.Add(other.misses.Load())
}

// PlanCacheCounts returns the totals of all sessions, past and present.
func (e *Engine) PlanCacheCounts() (hits, misses int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var total planCounts
	total.add(&e.mu.closedPlans)
	for _, s := range e.mu.sessions {
		total.add(&s.lifts.counts)
	}
	return total.hits.Load(), total.misses.Load()
}
