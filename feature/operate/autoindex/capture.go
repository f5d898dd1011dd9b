package autoindex

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine/whatif"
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
	sampleEvery    = 61 // executions of a cached plan; a prime, so as not to follow a client's loop
	halfLife       = 24 * time.Hour
)

// decayed is a sum whose terms lose half of their weight in each halfLife.
type decayed struct {
	sum float64
	at  time.Time
}

func (d decayed) value(now time.Time) float64 {
	return d.sum * math.Exp2(-float64(max(now.Sub(d.at), 0))/float64(halfLife))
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

	mu       sync.Mutex
	calls    int64
	weight   decayed    // of the calls
	samples  []sample   // the oldest first
	variants []*variant // the least recently used first
	evicted  bool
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

// variant has the times, in µs, of the executions that scanned one set of indexes.
type variant struct {
	indexes          []types.OID
	calls            int64
	total, estimated float64
	recent           [9]float64
}

func (v *variant) mean() float64 { return v.total / float64(v.calls) }

func (v *variant) median() float64 {
	times := slices.Sorted(slices.Values(v.recent[:min(v.calls, int64(len(v.recent)))]))
	return times[len(times)/2]
}

// capture is the planner hook.
func capture(s ext.Session, p ext.Planning, next ext.Planner) (*plan.Plan, error) {
	made, err := next(p)
	if err != nil || !p.Client || p.Explained || p.Text == "" || len(p.Text) > maxSampleBytes {
		return made, err
	}
	relations, estimated := relationsOf(p.Catalog, p.Query), planCost(made)
	if relations == nil || estimated >= cost.Disabled {
		return made, nil
	}
	n, err := nodeOf(s.Host())
	if err != nil {
		return nil, err
	}
	n.scheduleJob(s, p.Catalog)
	made.Observers = append(made.Observers, &observer{host: n.host, statement: n.statement(keyOf(s, p)), indexes: scannedIndexes(made),
		estimated: estimated, sample: sample{text: strings.Clone(p.Text), query: p.Query, relations: relations}})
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

func eachScan(p *plan.Plan, fn func(*plan.Scan)) {
	for _, tree := range p.Trees() {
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
	host      ext.Host
	statement *statement
	sample    sample
	indexes   []types.OID
	estimated float64
	runs      int
}

func (*observer) CountsRows() bool { return false }

func (o *observer) Executed(e *plan.Execution) (stale bool) {
	st, now := o.statement, o.host.Now()
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.evicted || !e.Complete && !e.Cancelled {
		return st.evicted
	}
	st.weight.add(now, 1)
	st.record(o.indexes, float64(e.Duration.Microseconds()), o.estimated)
	if o.runs%sampleEvery == 0 {
		st.addSample(o.sample, e.Params)
	}
	o.runs++
	return false
}

// record counts an execution. The caller holds mu, as for addSample.
func (st *statement) record(indexes []types.OID, micros, estimated float64) {
	i := slices.IndexFunc(st.variants, func(v *variant) bool { return slices.Equal(v.indexes, indexes) })
	if i < 0 {
		st.variants = append(st.variants[max(0, len(st.variants)+1-maxVariants):], &variant{indexes: indexes})
		i = len(st.variants) - 1
	}
	v := st.variants[i]
	st.variants = append(slices.Delete(st.variants, i, i+1), v)
	v.recent[v.calls%int64(len(v.recent))] = micros
	v.calls, v.total, v.estimated = v.calls+1, v.total+micros, v.estimated+estimated
	st.calls++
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

// statement returns the history of a statement, which it may add.
func (n *node) statement(key statementKey) *statement {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.statements[key] == nil {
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
