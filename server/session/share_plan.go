package session

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/spill"
	"datapunk/internal/knob"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/planner/search"
	"datapunk/planner/share"
	"datapunk/sql/bind"
	"datapunk/sql/deparse"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// The leader of a cluster shares large queries with the other nodes (decision 024). This file decides which parts of
// a statement are shared, with share_sift.go. share_read.go gets the rows of the shares, and share_work.go makes those of one.

const (
	// sharesFunction stands in FROM for the rows of all shares. No statement can name it.
	sharesFunction = "datapunk.shares"

	// In µs, as the planner's costs are.
	worthSharing = 20_000 // a statement that costs less is not looked at
	shareCost    = 4_000  // of asking, whatever the query
	sharedValue  = 0.04   // of sending one value of a fixed size
	sharedText   = 0.15   // and one of another
	// sharedGain is the part of its cost that a query may have afterwards, at most. Estimates of shares tend to be too low.
	sharedGain = 0.75
	// sharedWell is the part with which no other way to cut it is tried.
	sharedWell = 0.5
	// sharedRows is how many rows a table of the statement must have before it is planned for this.
	sharedRows = 100_000
	// roughJoins is of how many tables all orders are tried, where only the cost of a plan is wanted.
	roughJoins = 4
	// mostEager is how many ways are tried to group some of a query's tables first.
	mostEager = 2
)

// order is all that a node needs to do a share.
type order struct {
	Database string
	Moment   uint64
	At       kv.Timestamp // of the moment, on the leader
	Nodes    []uint64     // that do the ranges after the first
	Range    int
	Query    string // in stored form
	Given    string `json:",omitempty"` // the same with parameters for its subqueries; only the leader has it
	Cut      *share.Cut
	Values   []values // the bounds of the cut, and then the parameters
	Settings map[string]string
	Now      int64 // the transaction's time
}

// values are some of one type.
type values struct {
	Type  types.OID
	N     int
	Block []byte
}

func valuesOf(v *vector.Vector, n int) values {
	return values{v.Type.OID, n, spill.Encode(nil, &vector.Batch{Cols: []*vector.Vector{v}, N: n})}
}

var (
	// answerSettings are those that the functions of a share may depend on. Their defaults travel too: the superuser may have others.
	answerSettings = []string{"timezone", "datestyle", "intervalstyle", "quote_all_identifiers"}
	// runSettings say how a share is to be run. They travel if they are set.
	runSettings = []string{"work_mem", "max_parallel_workers_per_gather", "datapunk.columnar"}
)

// sharing looks for the parts of one statement.
type sharing struct {
	s        *Session
	snapshot catalog.Snapshot
	binder   *bind.Binder
	whole    *logical.Query
	params   []*vector.Vector
	nodes    []uint64
	always   bool
	locks    bool       // a query locks rows, which may be those of the queries within it
	alone    *plan.Plan // of the statement on one node; nil until it is needed
	facts    share.Facts
	cost     float64 // of the statement as it is now, without its shares
	orders   map[*expr.FileRows]*order
	sifted   map[*logical.TableRef]bool // or tried
}

// mayShare tells whether a statement may be shared at all. The others must see what it sees: no writes of its own, and a
// snapshot that is taken for it alone.
func (s *Session) mayShare(snapshot catalog.Snapshot, q *logical.Query) bool {
	if q.Command != logical.Select || !s.sharesNow() || slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Changes }) {
		return false
	}
	large := func(u logical.Use) bool { return s.rowsUpTo(snapshot, u.Relation, sharedRows) >= sharedRows }
	return (knob.Distribute.In(s) == "always" || slices.ContainsFunc(q.Uses, large)) && snapshot.Role(desc.Superuser).Login && !s.database.NoConnect
}

// rowsUpTo counts the rows of a table and its partitions, until they are enough.
func (s *Session) rowsUpTo(snapshot catalog.Snapshot, table types.OID, enough float64) float64 {
	rows := s.statistics(snapshot).Rows(table)
	if r := snapshot.Relation(table); r != nil && r.Partition != nil {
		for i := 0; i < len(r.Children) && rows < enough; i++ {
			rows += s.rowsUpTo(snapshot, r.Children[i], enough-rows)
		}
	}
	return rows
}

// sharesNow is the part of mayShare that does not depend on the statement.
func (s *Session) sharesNow() bool {
	if s.engine.role.sure.Load() == nil || s.kind != clientBackend || s.calls.Inside() || len(s.active) > 0 || s.calls.Lent() != nil || s.newest {
		return false
	}
	o := s.txn.Options()
	return knob.Distribute.In(s) != "off" && o.Isolation == kv.ReadCommitted && o.Snapshot == 0 && s.txn.Assigned() == 0 && s.writer == nil
}

// overlooked tells whether a kept plan is to be made anew, because it is dear and nobody has looked whether it can be shared.
func (s *Session) overlooked(k *cachedPlan) bool {
	return !k.alone && k.plan.Command == logical.Select && s.sharesNow() && (k.plan.Cost() >= worthSharing || knob.Distribute.In(s) == "always")
}

// share rewrites the parts of a bound statement that are worth sharing. If there are some, the statement's view has to be
// taken before done is called.
func (s *Session) share(ctx context.Context, snapshot catalog.Snapshot, b *bind.Binder, q *logical.Query, params []*vector.Vector) (done func(), err error) {
	done = func() {}
	if !s.mayShare(snapshot, q) {
		return done, nil
	}
	h := &sharing{s: s, snapshot: snapshot, binder: b, whole: q, params: params, always: knob.Distribute.In(s) == "always", orders: map[*expr.FileRows]*order{},
		sifted: map[*logical.TableRef]bool{}, nodes: s.engine.Cluster.Member().Helpers()}
	if len(h.nodes) > 0 { // a share must not compute what nobody reads: that might fail
		search.Trim(q)
		h.visit(q)
	}
	if len(h.orders) == 0 {
		return done, nil
	}
	if _, err := s.lockParts(ctx, snapshot, h.alone, params); err != nil {
		return done, err
	}
	seen, err := s.txn.View(ctx)
	if err != nil {
		return done, err
	}
	m, err := s.engine.moment(ctx, seen)
	for rows, o := range h.orders {
		var text []byte
		if o.Moment, o.At = m.id, m.at; err == nil {
			text, err = json.Marshal(o)
		}
		rows.Args[0] = textConst(string(text))
	}
	at := func(snapshot kv.Timestamp) {
		o := s.txn.Options()
		o.Snapshot = snapshot
		s.txn.SetOptions(o)
	}
	at(m.at)
	return func() { at(0); seen.Close() }, err
}

func textConst(text string) *expr.Const {
	v := vector.New(types.Text, 1)
	v.SetString(0, text)
	return &expr.Const{Typing: expr.Of(types.Text), Value: vector.NewConst(v, 0)}
}

// visit shares a query if it can, and then what is left within it. It does not go into a query that runs again and again.
func (h *sharing) visit(q *logical.Query) { h.visitAs(q, q) }

// visitAs does so with a guarded form of the query in its place (share.Within). That stays only if something is shared.
func (h *sharing) visitAs(q, guarded *logical.Query) {
	if len(q.Outer) > 0 || slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Recursive }) {
		return
	}
	before, orders := *q, len(h.orders)
	defer func() {
		if len(h.orders) == orders {
			*q = before
		}
	}()
	*q = *rewrite.Having(guarded)
	h.locks = h.locks || len(q.Locks) > 0
	h.siftSubqueries(q)
	if !h.try(q) && !h.tryEager(q) {
		h.siftAll(q)
	}
	nested := share.Within(q)
	rewrite.Expressions(q, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok {
				h.visit(sub.Query.(*logical.Query))
			}
			return true
		})
	}, func(in *logical.Query) { // of WITH and of set operations; those of FROM come below
		if !slices.ContainsFunc(nested, func(n share.Nested) bool { return n.Query == in }) &&
			!slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Query == in && c.Inlined() }) {
			h.visit(in)
		}
	})
	for _, n := range nested {
		h.visitAs(n.Query, n.Guarded)
	}
}

// rough plans a query for its costs, or gives nil.
func (h *sharing) rough(q *logical.Query) *plan.Plan {
	o := h.s.planOptions(h.snapshot, h.params, true)
	o.Rough, o.CollapseLimit = true, min(o.CollapseLimit, roughJoins)
	p, err := search.New(h.snapshot, h.s.statistics(h.snapshot), o).Try(q)
	if err != nil {
		return nil
	}
	return p
}

// dear tells whether what is left of the statement is worth sharing.
func (h *sharing) dear() bool {
	if s := h.s; h.alone == nil {
		if h.alone = h.rough(h.whole); h.alone == nil {
			return false
		}
		h.cost = h.alone.Cost()
		h.facts = share.Facts{Catalog: h.snapshot, Stats: s.statistics(h.snapshot).Table, Read: map[types.OID]bool{}, Env: &eval.Env{Env: &s.env, Params: h.params}}
		for _, u := range s.partsOf(h.snapshot, h.alone, h.params) {
			h.facts.Read[u.Relation] = true
		}
	}
	return h.cost >= worthSharing || h.always
}

// try puts the rest of a query in its place, if that makes the whole statement cheaper.
func (h *sharing) try(q *logical.Query) bool {
	functions := h.s.engine.Functions
	parts := share.Of(q, functions, h.binder.NewColumn)
	var whole *share.Split
	if q == h.whole || q.Grouped { // a subquery without groups stays, since the planner takes it apart
		whole = share.Whole(q, functions, h.binder.NewColumn)
	}
	if parts == nil && whole == nil || !h.dear() {
		return false
	}
	before := *q
	var best *way
	for _, c := range share.Cuts(q, len(h.nodes)+1, &h.facts) {
		split := parts
		if c.Apart && whole != nil {
			split = whole
		}
		if split == nil || best != nil && h.gains(best, sharedWell) {
			continue
		}
		w := h.weigh(q, split, c)
		if *q = before; w != nil && (best == nil || w.cost+w.restCost < best.cost+best.restCost) {
			best = w
		}
	}
	if best == nil || !h.gains(best, sharedGain) && !h.always {
		return false
	}
	return h.take(q, best)
}

// tryEager shares the grouping of some of a query's tables. The others are joined to the groups afterwards, on this node alone: the
// shares send a customer's key then, and not the names and addresses.
func (h *sharing) tryEager(q *logical.Query) bool {
	if !q.Grouped || !h.dear() {
		return false
	}
	o := h.s.planOptions(h.snapshot, h.params, true)
	o.NewColumn = h.binder.NewColumn
	before, forms := *q, search.New(h.snapshot, h.s.statistics(h.snapshot), o).Eager(q)
	for _, form := range forms[:min(len(forms), mostEager)] {
		if *q = *form; h.try(q.From[len(q.From)-1].(*logical.SubqueryRef).Query) {
			return true
		}
	}
	*q = before
	return false
}

// take puts the rest of a way in its query's place, if the share can be written down.
func (h *sharing) take(q *logical.Query, w *way) bool {
	o := h.order(w)
	if o != nil {
		*q, h.cost, h.orders[w.rows] = w.rest, w.restCost, o
	}
	return o != nil
}

// way is one way to share a query.
type way struct {
	split    *share.Split
	cut      *share.Cut
	given    *logical.Query // the share with parameters for the Spare arguments of rows
	rows     *expr.FileRows // of all shares
	rest     logical.Query  // that reads them
	restCost float64        // of the statement with the rest in the query's place
	one      float64        // of one share
	cost     float64        // of one share, and of sending the rows of all
}

// gains tells whether a way costs no more than a part of the work that it takes from the statement.
func (h *sharing) gains(w *way, part float64) bool { return w.cost <= part*(h.cost-w.restCost) }

// weigh finds what a way costs, or gives nil if it cannot be planned. It leaves the rest in the query's place.
func (h *sharing) weigh(q *logical.Query, split *share.Split, cut *share.Cut) *way {
	n := len(h.nodes) + 1
	one := h.rough(cut.Range(split.Share, n/2, h.s.engine.Functions))
	if one == nil {
		return nil
	}
	given, subqueries := split.Given(len(h.params))
	w := &way{split: split, cut: cut, given: given, one: one.Cost(), cost: shareCost + one.Cost()}
	if len(subqueries) > 0 { // the rest pays for these
		w.cost = shareCost + one.Root.Estimate().Total
	}
	w.rows = &expr.FileRows{Typing: expr.Of(types.Record), Function: sharesFunction, Args: append([]expr.Expr{textConst("")}, subqueries...), Spare: len(subqueries),
		Columns: split.Columns(), Distinct: split.Distinct(&h.facts), Found: true, Rows: one.Root.Estimate().Rows * float64(n)}
	for _, c := range w.rows.Columns {
		if c.Type.Phys == types.Bytes {
			w.cost += w.rows.Rows * sharedText
		} else {
			w.cost += w.rows.Rows * sharedValue
		}
	}
	w.rest = split.Rest(w.rows, fmt.Sprintf("on %d nodes by %s", n, h.snapshot.Relation(cut.Table).Columns[cut.Column-1].Name))
	*q = w.rest
	rest := h.rough(h.whole)
	if rest == nil {
		return nil
	}
	w.restCost = rest.Cost()
	return w
}

// order writes a share down, or gives nil if what it has written would not be read back as the same.
func (h *sharing) order(w *way) *order {
	s := h.s
	o := &order{Database: s.database.Name, Nodes: h.nodes, Cut: w.cut, Values: []values{valuesOf(w.cut.Bounds, w.cut.N)}, Settings: map[string]string{}, Now: int64(s.txnTime)}
	for _, p := range h.params {
		if p == nil || !share.Plain(p.Type) {
			return nil
		}
		o.Values = append(o.Values, valuesOf(p, 1))
	}
	for _, name := range answerSettings {
		o.Settings[name] = s.Setting(name)
	}
	for _, name := range runSettings {
		if value, set := s.settings[name]; set {
			o.Settings[name] = value
		}
	}
	if o.Query = h.text(*o, w.split.Share, nil); w.rows.Spare > 0 {
		o.Given = h.text(*o, w.given, w.rows.Args[1:])
	}
	if o.Query == "" || w.rows.Spare > 0 && o.Given == "" {
		return nil
	}
	return o
}

// text is the stored form of an order's query, which has more parameters for some subqueries. It is "" if it is not read back as the same.
func (h *sharing) text(o order, q *logical.Query, subqueries []expr.Expr) string {
	var err error
	if o.Query, _, err = deparse.StoredQuery(q); err != nil {
		return ""
	}
	for _, sub := range subqueries {
		o.Values = append(slices.Clip(o.Values), valuesOf(vector.NullConst(sub.Type()), 1))
	}
	read, _, err := h.s.readOrder(h.snapshot, &o)
	if err != nil || !slices.EqualFunc(read.Targets, q.Targets, func(a, b logical.Target) bool { return a.Expr.Type().OID == b.Expr.Type().OID }) {
		return ""
	}
	return o.Query
}
