package agg

import (
	"datapunk/executor/hash"
	"datapunk/executor/spill"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// groupingSet holds the groups of one grouping set.
type groupingSet struct {
	index     int   // among the grouping sets
	keys      []int // indexes into the plan node's grouping expressions
	table     *hash.Table
	dependent *vector.Batch
	aggs      []function.Aggregator
	groups    int
	buffers   []inputBuffer // per call: its input buffer for DISTINCT or ORDER BY, or nil
	// overflow receives the rows that would start a new group after the hash table has reached its memory limit, which
	// full records.
	overflow           *hash.Overflow
	full               bool
	added              int // number of batches added
	state              int64
	rowsSeen, presized int     // for presize: the rows so far, and the groups at which to try again
	into               []int32 // groups of the current rows
	firsts             []int32 // the current rows that begin a new group
	// These fields serve lookups once the hash table accepts no new groups. found, rows and missing are scratch space
	// for the current batch. looked counts all rows looked up, and met those whose group was in the table.
	found, rows, missing []int32
	looked, met          int
	// maySpillAny allows a row to spill even if its group is in memory. It is set for parallel workers, whose groups
	// are merged later anyway.
	maySpillAny bool
	// mergedInto maps each group of a partial aggregate to its number among the merged groups.
	mergedInto []int32
}

// newSet returns an empty grouping set. place is its index among the grouping sets, and list holds the indexes of its
// keys among the grouping expressions.
func (a *Aggregate) newSet(place int, list []int) (*groupingSet, error) {
	s := &groupingSet{index: place, keys: list}
	s.overflow = hash.NewOverflow(a.env.Space, spill.Group, a.memory, a.types, a.expected())
	return s, a.reset(s)
}

// expected estimates the bytes that all groups will need in memory.
func (a *Aggregate) expected() float64 {
	return a.node.Est.Rows * float64(groupBytes+plan.Width(a.node.Out))
}

// reset gives a grouping set an empty hash table, and fresh aggregate states and input buffers.
func (a *Aggregate) reset(s *groupingSet) error {
	var keys []*types.Type
	var collations []types.OID
	for _, k := range s.keys {
		keys = append(keys, a.node.Keys[k].Type())
		collations = append(collations, a.node.Keys[k].Collation())
	}
	s.close()
	s.table = hash.New(keys, collations).Under(a.env)
	s.dependent = &vector.Batch{}
	for _, e := range a.node.Dependent {
		s.dependent.Cols = append(s.dependent.Cols, vector.New(e.Type(), 1))
	}
	s.aggs, s.buffers = nil, make([]inputBuffer, len(a.calls))
	s.groups, s.full, s.added, s.state, s.rowsSeen, s.presized = 0, false, 0, 0, 0, 0
	space := a.env.Space
	if a.bufferMeter != nil {
		space = space.Metered(a.bufferMeter)
	}
	for i, c := range a.calls {
		g, err := a.newAggregator(c)
		if err != nil {
			return err
		}
		s.aggs = append(s.aggs, g)
		s.buffers[i] = newInputBuffer(space, c, g, s)
	}
	return nil
}

func (a *Aggregate) newAggregator(c *call) (function.Aggregator, error) {
	run := c.run
	g, err := c.node.Func.Impl.Agg(&run)
	if err == nil && a.node.Reproducible && len(c.order) == 0 {
		g = function.Reproducible(g)
	}
	return g, err
}

// These control how often groupingSet.size measures the aggregate states, which may visit all groups. It does so after
// each of the first alwaysMeasured batches, and then after every measureInterval batches. States of wideState bytes or
// more are always measured, since that is cheap compared with updating them.
const (
	alwaysMeasured  = 16
	measureInterval = 8
	wideState       = 1 << 10 // bytes for each group
)

// size returns the approximate bytes that the grouping set holds in keys and aggregate states.
func (s *groupingSet) size() int64 {
	if s.added <= alwaysMeasured || s.added%measureInterval == 0 || s.stateWidth() >= wideState {
		s.state = 0
		for _, g := range s.aggs {
			s.state += int64(g.Size())
		}
	}
	return s.table.Size() + spill.Size(s.dependent) + s.state
}

// stateWidth returns the average bytes of a group's aggregate states.
func (s *groupingSet) stateWidth() int { return int(s.state) / max(s.groups, 1) }

// fit returns how many of the n groups starting at from can be output within the memory limit of one batch.
func (s *groupingSet) fit(batches *vector.Allocator, from, n int) int {
	n = batches.Rows(batches.Fit(n, s.table.Keys, s.dependent), s.stateWidth())
	return s.fitDeferred(from, n, batches.Limit())
}

// growing reports whether a set still takes new groups.
func (s *groupingSet) growing() bool { return len(s.keys) > 0 && !s.full }

func size(sets []*groupingSet) int64 {
	n := int64(0)
	for _, s := range sets {
		n += s.size()
	}
	return n
}

// assign finds the group of each selected row, and creates new groups while memory lasts. Rows that get no group spill.
// It returns the rows that have a group, and their group numbers.
func (s *groupingSet) assign(mine, row []*vector.Vector, n int, sel []int32) (rows, groups []int32, err error) {
	if len(s.keys) == 0 {
		s.groups = 1
		if len(s.into) < len(sel) {
			s.into = make([]int32, max(len(sel), min(2*len(s.into), vector.Size))) // a subquery may have few rows, and run often
		}
		return sel, s.into[:len(sel)], nil
	}
	if !s.full {
		s.into = s.table.Groups(mine, n, sel, s.into)
		s.groups = s.table.Len()
		return sel, s.into, nil
	}
	if s.maySpillAny && s.looked >= threshold.FullTableSampleRows && s.met*rareMatch < s.looked {
		return nil, nil, s.overflow.Put(row, s.table.Hash(mine, n, sel), sel)
	}
	var hashes []uint64
	s.found, hashes = s.table.Lookup(mine, n, sel, s.found)
	rows, groups, missing := s.rows[:0], s.found[:0], s.missing[:0]
	for k, g := range s.found {
		if g < 0 {
			missing = append(missing, sel[k])
		} else {
			rows, groups = append(rows, sel[k]), append(groups, g)
		}
	}
	s.rows, s.missing, s.looked, s.met = rows, missing, s.looked+len(sel), s.met+len(rows)
	return rows, groups, s.overflow.Put(row, hashes, missing)
}

// A parallel worker whose hash table is full stops probing it, and spills all rows, if fewer than one in rareMatch of the
// rows that it has looked up found their group.
const rareMatch = 8

// keep stores the functionally dependent columns of each new group, from its first row. before is the number of groups
// that existed before these rows.
func (s *groupingSet) keep(extra []*vector.Vector, rows, groups []int32, before int) {
	s.firsts = s.firsts[:0]
	for k, g := range groups {
		if int(g) >= before && int(g) == s.dependent.N+len(s.firsts) {
			s.firsts = append(s.firsts, rows[k])
		}
	}
	s.dependent.AppendRows(extra, s.firsts)
}

// concurrent reports whether several goroutines may compute the results of the set's groups at once, which requires
// that all aggregates implement function.ConcurrentResults.
func (s *groupingSet) concurrent() bool {
	for _, g := range s.aggs {
		if _, ok := g.(function.ConcurrentResults); !ok {
			return false
		}
	}
	return true
}

// close closes the input buffers.
func (s *groupingSet) close() {
	for _, h := range s.buffers {
		if h != nil {
			h.close()
		}
	}
}
