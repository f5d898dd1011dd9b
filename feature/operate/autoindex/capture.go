package autoindex

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine/whatif"
	"datapunk/feature/internal/regression"
	"datapunk/internal/fmath"
	"datapunk/planner/cost"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

const (
	maxStatements  = 1000
	maxSampleBytes = 16 << 10 // of a text, and of its parameters
	maxSamples     = 3        // of a statement
	maxVariants    = 8
	// Timing an execution takes some microseconds. So after one below fastTime, up to maxSkipped are only counted.
	fastTime         = 200 * time.Microsecond
	maxSkipped       = 30
	sampleEvery      = 7 // timed executions of a cached plan
	workloadHalfLife = 24 * time.Hour
	// verdictHalfLife is longer, so that a monthly report still counts for its index.
	verdictHalfLife = 7 * workloadHalfLife
)

// decayed is a sum whose terms lose half of their weight in each half-life.
type decayed struct {
	sum      float64
	at       time.Time
	halfLife time.Duration // 0 for workloadHalfLife
}

func (d decayed) value(now time.Time) float64 {
	return d.sum * fmath.Pow(2, -float64(max(now.Sub(d.at), 0))/float64(cmp.Or(d.halfLife, workloadHalfLife)))
}

func (d *decayed) add(now time.Time, term float64) { d.sum, d.at = d.value(now)+term, now }

type statementKey struct {
	database, role types.OID
	relations      uint64 // a hash, which tells equal texts under different search paths apart
	text           string // without literals
}

// statement is the history of the executions of one text by one role.
type statement struct {
	key statementKey

	mu         sync.Mutex
	calls      int64
	weight     decayed    // of the calls
	samples    []sample   // the oldest first
	variants   []*variant // the least recently used first
	evicted    bool
	generation int // changes when the sessions must plan again
}

// sample is an execution that can be planned again. It is bound, so names keep the meaning that they had.
type sample struct {
	text      string
	query     *logical.Query
	relations []*desc.Relation // that the query was bound to
	params    []*vector.Vector
}

// current reports whether the sample's relations still have the same shape.
func (s sample) current(c catalog.Snapshot) bool {
	return !slices.ContainsFunc(s.relations, func(then *desc.Relation) bool {
		now := c.Relation(then.OID)
		return now != then && !(whatif.SameColumns(then, now, slices.Collect(then.Numbers())) && len(then.Columns) == len(now.Columns) &&
			then.Primary == now.Primary && slices.Equal(then.Children, now.Children))
	})
}

// indexUse identifies the plans of a statement by their secondary indexes. Both lists are sorted.
type indexUse struct{ scanned, maintained []types.OID }

// variant has the measurements of the executions with one indexUse.
type variant struct {
	indexUse
	measurements
	number           int64   // the statement's calls before its first
	weight           decayed // of the calls
	total, estimated float64 // µs, of all calls
	// first summarizes the first executions, which are close in time to those of the previous variant.
	first     usualCost
	avoidance *avoidance // the latest, or nil
}

func (v *variant) mean() float64 { return v.total / float64(v.times.Calls) }

// measurements are the elapsed time and the logical work of a plan's latest executions.
type measurements struct {
	times regression.Series
	work  float64 // a moving average of plan.Execution.Work
}

func (m *measurements) add(e *plan.Execution) {
	m.times.Add(e)
	m.work += (float64(e.Work) - m.work) / float64(max(len(m.times.Recent), 1))
}

// usualCost summarizes measurements.
type usualCost struct {
	regression.Summary
	work float64
}

func (m *measurements) usual() usualCost { return usualCost{m.times.Summary(), m.work} }

// capture is the planner hook.
func capture(s ext.Session, p ext.Planning, next ext.Planner) (*plan.Plan, error) {
	made, err := next(p)
	if err != nil || !p.Client || p.Text == "" || len(p.Text) > maxSampleBytes {
		return made, err
	}
	relations := relationsOf(p.Catalog, p.Query)
	if relations == nil || planCost(made) >= cost.Disabled {
		return made, nil
	}
	n, err := nodeOf(s.Host())
	if err != nil {
		return nil, err
	}
	st := n.statement(keyOf(s, p), !p.Explained)
	if st == nil {
		return made, nil
	}
	o := &observer{host: n.host, database: n.database(st.key.database), statement: st, hinted: p.Hints != nil,
		use: indexUse{scannedIndexes(made), maintainedIndexes(p.Catalog, p.Query)}, sample: sample{text: strings.Clone(p.Text), query: p.Query, relations: relations}}
	if made, err = o.avoid(made, p, next); err != nil || p.Explained {
		return made, err
	}
	n.scheduleJob(s, p.Catalog)
	o.estimated, made.Observers = planCost(made), append(made.Observers, o)
	return made, nil
}

// relationsOf returns the users' relations in a query, or nil if planning it needs another session or server.
func relationsOf(c catalog.Snapshot, q *logical.Query) (list []*desc.Relation) {
	for _, use := range q.Uses {
		r := c.Relation(use.Relation)
		if r == nil || r.Persistence == desc.Temp || r.Source != nil {
			return nil
		}
		if r.OID >= desc.FirstUser {
			list = append(list, r)
		}
	}
	return list
}

func keyOf(s ext.Session, p ext.Planning) statementKey {
	key := statementKey{database: s.Database().OID, role: s.User().OID}
	if p.Explained {
		p.Text = regression.WithoutExplain(p.Text)
	}
	if lifted := new(parser.Lifted); lifted.Lift(p.Text) {
		key.text = string(lifted.Key)
	} else {
		key.text = strings.Clone(parser.Pattern(p.Text))
	}
	for _, use := range p.Query.Uses {
		key.relations = key.relations*1_000_003 + uint64(use.Relation)
	}
	return key
}

// eachScan includes the scans of the plans that take over from an index walk under a LIMIT.
func eachScan(p *plan.Plan, fn func(*plan.Scan)) {
	trees := slices.Clone(p.Trees())
	for _, fallback := range p.LimitFallbacks {
		trees = append(trees, fallback.Sorted)
	}
	for _, tree := range trees {
		plan.Walk(tree, func(n plan.Node) {
			if scan, ok := n.(*plan.Scan); ok {
				fn(scan)
			}
		})
	}
}

// scannedIndexes returns the secondary indexes of a plan, sorted.
func scannedIndexes(p *plan.Plan) (list []types.OID) {
	eachScan(p, func(s *plan.Scan) {
		if s.Index != nil && s.Index.OID != s.Table.Primary {
			list = append(list, s.Index.OID)
		}
	})
	slices.Sort(list)
	return slices.Compact(list)
}

// maintainedIndexes returns the indexes of the tables that a query changes, sorted.
func maintainedIndexes(c catalog.Snapshot, q *logical.Query) (list []types.OID) {
	for _, cte := range q.CTEs {
		if cte.Changes {
			list = append(list, maintainedIndexes(c, cte.Query)...)
		}
	}
	if q.Change != nil {
		for _, table := range c.Relation(q.Change.Table.Relation.OID).InheritanceTree(c) {
			list = append(list, table.Indexes...)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// planCost is in µs. It counts one run of each correlated subquery, since the plan's own cost lacks those of the select list.
func planCost(p *plan.Plan) float64 {
	total := p.Cost()
	for subquery, s := range p.Subplans {
		if len(subquery.Outer) > 0 {
			total += s.Root.Estimate().Total
		}
	}
	return max(total, 1)
}

// observer records the executions of one session's plan.
type observer struct {
	host            ext.Host
	database        *database
	statement       *statement
	generation      int
	sample          sample
	use             indexUse // of the plan that runs
	estimated       float64
	hinted          bool
	replaces        *variant // the optimizer's choice, if the plan avoids its indexes
	runs            int      // that were timed
	skipped, toSkip int      // executions since the last timed one, and until the next
}

func (*observer) CountsRows() bool { return false }

// Skip implements engine.SamplingObserver.
func (o *observer) Skip() bool {
	if o.toSkip == 0 {
		return false
	}
	o.skipped, o.toSkip = o.skipped+1, o.toSkip-1
	return true
}

func (o *observer) Executed(e *plan.Execution) (stale bool) {
	st, now := o.statement, o.host.Now()
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.evicted || !e.Complete && !e.Cancelled {
		return st.evicted
	}
	if o.runs < maxSamples || o.runs%sampleEvery == 0 {
		st.addSample(o.sample, e.Params)
	}
	v := st.record(now, o.use, e, o.estimated, 1+o.skipped)
	if o.runs, o.skipped = o.runs+1, 0; e.Duration < fastTime && o.replaces == nil && v.times.Calls >= regression.Window/2 {
		scattered := int(uint64(st.calls) * 0x9e3779b97f4a7c15 >> 40) // Fibonacci hashing, so as not to follow a client's loop
		o.toSkip = scattered % (min(o.runs, maxSkipped) + 1)
	}
	switch {
	case o.generation != st.generation || o.hinted:
	case o.replaces != nil:
		st.continueTrial(now, o.replaces, e)
	case e.Duration > minAvoidedTime:
		st.suspect(now, v, o.database.automatic.Load())
	}
	return o.generation != st.generation
}

// variant returns the index in variants, or -1. The caller holds mu, as for record and addSample.
func (st *statement) variant(use indexUse) int {
	return slices.IndexFunc(st.variants, func(v *variant) bool {
		return slices.Equal(v.scanned, use.scanned) && slices.Equal(v.maintained, use.maintained)
	})
}

// record adds a timed execution that stands for some calls.
func (st *statement) record(now time.Time, use indexUse, e *plan.Execution, estimated float64, calls int) *variant {
	i := st.variant(use)
	if i < 0 {
		st.variants = append(st.variants[max(0, len(st.variants)+1-maxVariants):], &variant{indexUse: use, number: st.calls, weight: decayed{halfLife: verdictHalfLife}})
		i = len(st.variants) - 1
	}
	v := st.variants[i]
	st.variants = append(slices.Delete(st.variants, i, i+1), v)
	if v.add(e); v.times.Calls <= regression.Window {
		v.first = v.usual()
	}
	v.total, v.estimated = v.total+float64(e.Duration.Microseconds()), v.estimated+estimated
	v.weight.add(now, float64(calls))
	st.weight.add(now, float64(calls))
	st.calls += int64(calls)
	return v
}

// predecessor returns the most recently used variant that is older than v, has enough executions and satisfies a condition, or nil.
func (st *statement) predecessor(v *variant, wanted func(*variant) bool) *variant {
	for _, other := range slices.Backward(st.variants) {
		if other.number < v.number && other.times.Calls >= regression.MinCalls && wanted(other) {
			return other
		}
	}
	return nil
}

func (st *statement) addSample(s sample, params []*vector.Vector) {
	size := 0
	for _, p := range params {
		if p == nil {
			s.params = append(s.params, nil)
		} else if size += p.HeapBytes(); size > maxSampleBytes {
			s.params = nil
			break
		} else {
			s.params = append(s.params, vector.NewConst(p, 0))
		}
	}
	st.samples = slices.DeleteFunc(st.samples, func(old sample) bool { return old.params == nil && old.text == s.text })
	st.samples = append(slices.Delete(st.samples, 0, max(0, len(st.samples)+1-maxSamples)), s)
}

// statement returns the history of a statement, or nil if it has none and add is false.
func (n *node) statement(key statementKey, add bool) *statement {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.statements[key] == nil && add {
		if len(n.statements) >= maxStatements {
			n.evict()
		}
		n.statements[key] = &statement{key: key}
	}
	return n.statements[key]
}

// evict takes from the role with the most statements the tenth with the least total time. The caller holds mu.
func (n *node) evict() {
	var largest []*statement
	now, byRole, times := n.host.Now(), map[types.OID][]*statement{}, map[*statement]float64{}
	for key, st := range n.statements {
		if byRole[key.role] = append(byRole[key.role], st); len(byRole[key.role]) > len(largest) {
			largest = byRole[key.role]
		}
		st.mu.Lock()
		for _, v := range st.variants {
			times[st] = max(times[st], st.weight.value(now)*v.mean())
		}
		st.mu.Unlock()
	}
	slices.SortFunc(largest, func(a, b *statement) int { return cmp.Compare(times[a], times[b]) })
	for _, st := range largest[:1+len(largest)/10] {
		st.mu.Lock()
		st.evicted, st.samples = true, nil
		st.mu.Unlock()
		delete(n.statements, st.key)
	}
}

// eachStatement calls fn with each executed statement of a database locked.
func (n *node) eachStatement(database types.OID, fn func(*statement)) {
	n.mu.Lock()
	all := slices.Collect(maps.Values(n.statements))
	n.mu.Unlock()
	visit := func(st *statement) {
		st.mu.Lock()
		defer st.mu.Unlock()
		if st.key.database == database && st.calls > 0 {
			fn(st)
		}
	}
	for _, st := range all {
		visit(st)
	}
}
