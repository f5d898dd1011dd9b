package metrics

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"datapunk/internal/workload"
)

const (
	samplePeriod = 5 * time.Second
	retention    = 7 * 24 * time.Hour

	maxStatements = 2000 // distinct ones in the whole history
	maxPerSample  = 100
)

// resolution returns how long the samples of an age are. A week has about 1,000 samples.
func resolution(age time.Duration) time.Duration {
	switch {
	case age > 24*time.Hour:
		return 30 * time.Minute
	case age > time.Hour:
		return 5 * time.Minute
	case age > 15*time.Minute:
		return 15 * time.Second
	}
	return samplePeriod
}

// history is the node's load over time. It is stored by the names of its fields.
type history struct {
	Samples []*sample // in time order, without overlaps
	IDs     map[workload.Key]int64
	LastID  int64
}

// sample is the load in one period.
type sample struct {
	Start, End time.Time
	Seconds    float64   // for which the node was up
	Integrals  []float64 // of each of the series over those seconds
	Latency    workload.Histogram
	Statements []statementUsage
}

type statementUsage struct {
	ID int64
	workload.Usage
}

// addLoad adds a share of another sample's series, and its latencies.
func (s *sample) addLoad(other *sample, share float64) {
	s.Seconds += share * other.Seconds
	s.Latency.Add(&other.Latency, 1)
	s.Integrals = append(s.Integrals, make([]float64, max(len(series)-len(s.Integrals), 0))...)
	for i := range min(len(s.Integrals), len(other.Integrals)) {
		s.Integrals[i] += share * other.Integrals[i]
	}
}

// addStatements merges a list into the sample's, and keeps those that took the most time.
func (s *sample) addStatements(list []statementUsage) {
	sums := map[int64]workload.Usage{}
	for _, u := range slices.Concat(s.Statements, list) {
		sums[u.ID] = sums[u.ID].Plus(u.Usage)
	}
	merged := make([]statementUsage, 0, len(sums))
	for id, u := range sums {
		merged = append(merged, statementUsage{id, u})
	}
	slices.SortFunc(merged, func(a, b statementUsage) int { return cmp.Compare(b.Micros, a.Micros) })
	s.Statements = slices.Clone(merged[:min(len(merged), maxPerSample)])
}

// spread calls add with the share of the sample that lies in each of count periods from start on.
func (s *sample) spread(start time.Time, step time.Duration, count int, add func(period int, share float64)) {
	from, to := s.Start.Sub(start), s.End.Sub(start)
	for i := max(from/step, 0); int(i) < count && i*step < to; i++ {
		add(int(i), float64(min(to, (i+1)*step)-max(from, i*step))/float64(to-from))
	}
}

// identify gives statements their IDs.
func (h *history) identify(statements map[workload.Key]workload.Usage) (list []statementUsage) {
	if h.IDs == nil {
		h.IDs = map[workload.Key]int64{}
	}
	for key, u := range statements {
		if h.IDs[key] == 0 {
			h.LastID++
			h.IDs[key] = h.LastID
		}
		list = append(list, statementUsage{h.IDs[key], u})
	}
	return list
}

// add appends a sample, merges older ones and drops the expired. If the clock was set back, it replaces those that it overlaps.
func (h *history) add(latest *sample) {
	kept := h.Samples[:0]
	for _, s := range h.Samples {
		age := latest.End.Sub(s.End)
		if age > retention || s.End.After(latest.Start) {
			continue
		}
		if n, r := len(kept), resolution(age); n > 0 && r > samplePeriod && kept[n-1].Start.Truncate(r).Equal(s.Start.Truncate(r)) {
			kept[n-1].End = s.End
			kept[n-1].addLoad(s, 1)
			kept[n-1].addStatements(s.Statements)
		} else {
			kept = append(kept, s)
		}
	}
	clear(h.Samples[len(kept):])
	h.Samples = append(kept, latest)
	if len(h.IDs) > maxStatements {
		h.evictStatements(maxStatements * 3 / 4)
	}
}

// evictStatements drops the statements that no sample has, and keeps at most limit: those with the most time for their age.
func (h *history) evictStatements(limit int) {
	scores := map[int64]float64{}
	for _, s := range h.Samples {
		age := h.Samples[len(h.Samples)-1].End.Sub(s.Start).Seconds()
		for _, u := range s.Statements {
			scores[u.ID] += float64(u.Micros+1) / age
		}
	}
	ranked := slices.SortedFunc(maps.Keys(scores), func(a, b int64) int { return cmp.Compare(scores[b], scores[a]) })
	for _, id := range ranked[min(limit, len(ranked)):] {
		delete(scores, id)
	}
	maps.DeleteFunc(h.IDs, func(_ workload.Key, id int64) bool { return scores[id] == 0 })
	for _, s := range h.Samples {
		s.Statements = slices.DeleteFunc(s.Statements, func(u statementUsage) bool { return scores[u.ID] == 0 })
	}
}

// clone returns a copy that later changes do not affect.
func (h *history) clone() *history {
	c := &history{IDs: maps.Clone(h.IDs), LastID: h.LastID}
	for _, s := range h.Samples {
		copied := *s
		copied.Integrals, copied.Statements = slices.Clone(s.Integrals), slices.Clone(s.Statements)
		c.Samples = append(c.Samples, &copied)
	}
	return c
}
