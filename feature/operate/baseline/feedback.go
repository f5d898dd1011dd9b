package baseline

import (
	"math"
	"strings"

	"datapunk/internal/fmath"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
)

// Cardinality feedback follows LEO (Stillger et al., 2001): the error of a join that its inputs' errors do not explain becomes a
// factor of that join's estimate.

const (
	minError     = 10  // ratio of estimate and actual rows that counts as a misestimate
	minRows      = 100 // that one of the two must reach
	sampleEvery  = 256 // executions, of which the first few count rows
	maxEstimates = 32
)

// estimate is what is known of one table or join of a statement.
type estimate struct {
	Factor            float64 // 1 until it is corrected
	Estimated, Actual float64 // of the last misestimate
	// Streak counts consecutive misestimates in one direction. Error is the mildest among them.
	Streak int
	Error  float64
}

func referenceKey(references []string) string { return strings.Join(references, ", ") }

// corrections returns the generation and its row factors, nil if there are none.
func (st *statement) corrections() (int, func([]string) float64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	factors := map[string]float64{}
	for k, e := range st.Estimates {
		if e.Factor != 1 {
			factors[k] = e.Factor
		}
	}
	if len(factors) == 0 {
		return st.generation, nil
	}
	return st.generation, func(references []string) float64 {
		if factor, ok := factors[referenceKey(references)]; ok {
			return factor
		}
		return 1
	}
}

func (st *statement) samplesRows(v *variant, p policy) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.samples%sampleEvery <= evidence && v.Own.Calls > 0 && v.Own.Median() > p.minTime
}

// feedBack adds the observations of an execution, and returns how many estimates it has corrected. The caller holds mu.
func (st *statement) feedBack(observations map[string]observation) (corrected int) {
	for k, o := range observations {
		e := st.Estimates[k]
		if e == nil {
			if o.error == 1 || len(st.Estimates) == maxEstimates {
				continue
			}
			e = &estimate{Factor: 1}
			st.Estimates[k] = e
		}
		if e.observe(o) {
			corrected++
			st.generation, st.samples = st.generation+1, 0
		}
	}
	return corrected
}

func (e *estimate) observe(o observation) (corrected bool) {
	const maxFactor = 1e9
	if o.error == 1 {
		e.Streak = 0
		return false
	}
	if e.Streak == 0 || o.error > 1 != (e.Error > 1) {
		e.Streak, e.Error = 0, o.error
	}
	if math.Abs(fmath.Log(o.error)) < math.Abs(fmath.Log(e.Error)) {
		e.Error = o.error
	}
	if e.Streak++; e.Streak < evidence {
		return false
	}
	old := e.Factor
	*e = estimate{Factor: min(max(old*e.Error, 1/maxFactor), maxFactor), Estimated: o.estimated, Actual: o.actual}
	return e.Factor != old
}

// observation compares a node's estimate with its rows. error is 1 unless the node itself is misestimated.
type observation struct{ estimated, actual, error float64 }

type measurer struct {
	actual       map[plan.Node]plan.Actual
	observations map[string]observation
}

// measure returns the observations of an execution by referenceKey.
func measure(p *plan.Plan, actual map[plan.Node]plan.Actual) map[string]observation {
	m := measurer{actual, map[string]observation{}}
	m.visit(p.Root, true)
	for _, cte := range p.CTEs {
		m.visit(cte.Root, false)
	}
	return m.observations
}

// visit returns the factor by which the corrections in a tree will change its estimate. Unless a node is drained by its parent and
// unaffected by run-time filters, its row count is a lower bound, which can only show an underestimate.
func (m *measurer) visit(n plan.Node, drained bool) (factor float64, filtered bool) {
	switch n := n.(type) {
	case *plan.Scan:
		if filtered = len(n.RuntimeFilters) > 0 || n.Cutoff != nil || n.DistinctPrefix > 0 || n.MinMaxOnly; n.Parent != nil {
			return 1, filtered
		}
		return m.observe(n, 1, drained && !filtered), filtered
	case *plan.Join:
		factor, filtered = m.visit(n.Left, drained && n.Method != plan.MergeJoin)
		if len(n.Params) == 0 {
			right, rightFiltered := m.visit(n.Right, drained && n.Method == plan.HashJoin)
			if filtered = filtered || rightFiltered; n.Kind == logical.Inner {
				factor *= right
			}
		}
		if len(plan.References(n)) > 1 {
			factor *= m.observe(n, factor, drained && !filtered)
		}
		return factor, filtered
	case *plan.Project:
		return m.visit(n.Input, drained)
	case *plan.Limit, *plan.Nearest:
		drained = false
	}
	for _, input := range n.Inputs() {
		_, below := m.visit(input, drained)
		filtered = filtered || below
	}
	return 1, filtered
}

// observe returns the node's error beyond the one that it inherits.
func (m *measurer) observe(n plan.Node, inherited float64, exact bool) float64 {
	a := m.actual[n]
	if a.Loops > 1 || a.Rows == 0 { // a node without rows may not have run
		return 1
	}
	o := observation{estimated: max(n.Estimate().Rows*inherited, 1), actual: float64(a.Rows), error: 1}
	if ratio := o.actual / o.estimated; max(o.actual, o.estimated) >= minRows && (ratio >= minError || exact && ratio <= 1.0/minError) {
		o.error = ratio
	}
	k := referenceKey(plan.References(n))
	if _, ambiguous := m.observations[k]; ambiguous {
		o.error = 1
	}
	m.observations[k] = o
	return o.error
}
