package session

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/spill"
	"datapunk/internal/knob"
	"datapunk/kv"
	"datapunk/planner/rewrite"
	"datapunk/planner/search"
	"datapunk/planner/share"
	"datapunk/sql/bind"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// The leader of a cluster shares large queries with the other nodes (decision 024). This file decides which parts of
// a statement are shared. share_read.go gets the rows of the shares, and share_work.go makes those of one.

const (
	// sharesFunction stands in FROM for the rows of all shares. No statement can name it.
	sharesFunction = "datapunk.shares"

	// In µs, as the planner's costs are.
	worthSharing = 10_000 // a statement that costs less is not looked at
	shareCost    = 2_000  // of asking, whatever the query
	sharedValue  = 0.04   // of sending one value of a fixed size
	sharedText   = 0.15   // and one of another
	// sharedGain is the part of its cost that a statement may have afterwards, at most.
	sharedGain = 0.6
	// sharedWell is the part with which no other way to cut it is tried.
	sharedWell = 0.5
	// sharedRows is how many rows a table of the statement must have before it is planned for this.
	sharedRows = 100_000
)

// order is all that a node needs to do a share.
type order struct {
	Database string
	Moment   uint64
	At       kv.Timestamp // of the moment, on the leader
	Nodes    []uint64     // that do the ranges after the first
	Range    int
	Query    string // in stored form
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

// sharedSettings are those that the functions of a share may depend on, or that say how it is to be run.
var sharedSettings = []string{"timezone", "datestyle", "intervalstyle", "work_mem", "max_parallel_workers_per_gather", "datapunk.columnar"}

// sharing looks for the parts of one statement.
type sharing struct {
	s        *Session
	snapshot catalog.Snapshot
	binder   *bind.Binder
	whole    *logical.Query
	params   []*vector.Vector
	nodes    []uint64
	always   bool
	cost     float64 // of the statement as it is now, without its shares
	orders   map[*expr.FileRows]*order
}

// mayShare tells whether a statement may be shared at all. The others must see what it sees: no writes of its own, and a
// snapshot that is taken for it alone.
func (s *Session) mayShare(snapshot catalog.Snapshot, q *logical.Query) bool {
	if q.Command != logical.Select || !s.sharesNow() || slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Changes }) {
		return false
	}
	large := func(u logical.Use) bool { return s.statistics(snapshot).Rows(u.Relation) >= sharedRows }
	return (knob.Distribute.In(s) == "always" || slices.ContainsFunc(q.Uses, large)) && snapshot.Role(desc.Superuser).Login && !s.database.NoConnect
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
	h := &sharing{s: s, snapshot: snapshot, binder: b, whole: q, params: params, always: knob.Distribute.In(s) == "always", orders: map[*expr.FileRows]*order{}, cost: -1,
		nodes: s.engine.Cluster.Member().Helpers()}
	if len(h.nodes) > 0 {
		h.visit(q)
	}
	if len(h.orders) == 0 {
		return done, nil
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
		rows.Args = []expr.Expr{textConst(string(text))}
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
func (h *sharing) visit(q *logical.Query) {
	if len(q.Outer) > 0 || slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Recursive }) {
		return
	}
	h.try(q)
	rewrite.Expressions(q, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok {
				h.visit(sub.Query.(*logical.Query))
			}
			return true
		})
	}, h.visit)
}

// estimate is about what a query costs, and how many rows it gives. One that cannot be planned costs all.
func (h *sharing) estimate(q *logical.Query) (cost, rows float64) {
	o := h.s.planOptions(h.snapshot, h.params, true)
	o.Rough = true
	p, err := search.New(h.snapshot, h.s.statistics(h.snapshot), o).Plan(q)
	if err != nil {
		return math.Inf(1), 0
	}
	return p.Cost(), p.Root.Estimate().Rows
}

// try puts the rest of a query in its place, if that makes the whole statement cheaper.
func (h *sharing) try(q *logical.Query) {
	functions := h.s.engine.Functions
	parts := share.Of(q, functions, h.binder.NewColumn)
	var whole *share.Split
	// A subquery without groups stays, since the planner takes it apart. A HAVING with a subquery is better left to the rest.
	if q == h.whole && !q.Grouped || q.Grouped && (parts == nil || q.Having == nil || !expr.HasSubquery(q.Having)) {
		whole = share.Whole(q, functions, h.binder.NewColumn)
	}
	if parts == nil && whole == nil {
		return
	}
	if h.cost < 0 {
		h.cost, _ = h.estimate(h.whole)
	}
	if h.cost < worthSharing && !h.always {
		return
	}
	before, n := *q, len(h.nodes)+1
	var best *way
	for _, c := range share.Cuts(q, n, h.snapshot, h.s.statistics(h.snapshot).Table, functions) {
		split := parts
		if c.Apart && whole != nil {
			split = whole
		}
		if split == nil || best != nil && best.cost < sharedWell*h.cost {
			continue
		}
		w := h.weigh(q, split, c)
		if *q = before; !math.IsInf(w.cost, 1) && (best == nil || w.cost < best.cost) {
			best = w
		}
	}
	if best == nil || best.cost > sharedGain*h.cost && !h.always {
		return
	}
	if o := h.order(best.split, best.cut); o != nil {
		*q, h.cost, h.orders[best.rows] = best.rest, best.restCost, o
	}
}

// way is one way to share a query.
type way struct {
	split    *share.Split
	cut      *share.Cut
	rows     *expr.FileRows // of all shares
	rest     logical.Query  // that reads them
	restCost float64        // of the statement with the rest in the query's place
	cost     float64        // with one share, and with sending the rows of all
}

// weigh finds what a way costs. It leaves the rest in the query's place.
func (h *sharing) weigh(q *logical.Query, split *share.Split, cut *share.Cut) *way {
	n := len(h.nodes) + 1
	cost, rows := h.estimate(cut.Range(split.Share, n/2, h.s.engine.Functions))
	w := &way{split: split, cut: cut}
	w.rows = &expr.FileRows{Typing: expr.Of(types.Record), Function: sharesFunction, Args: []expr.Expr{textConst("")}, Columns: split.Columns(), Found: true, Rows: rows * float64(n)}
	w.rest = split.Rest(w.rows, fmt.Sprintf("on %d nodes by %s", n, h.snapshot.Relation(cut.Table).Columns[cut.Column-1].Name))
	*q = w.rest
	w.restCost, _ = h.estimate(h.whole)
	w.cost = w.restCost + cost + shareCost
	for _, c := range w.rows.Columns {
		if c.Type.Phys == types.Bytes {
			w.cost += w.rows.Rows * sharedText
		} else {
			w.cost += w.rows.Rows * sharedValue
		}
	}
	return w
}

// order writes a share down, or gives nil if what it has written would not be read back as the same.
func (h *sharing) order(split *share.Split, cut *share.Cut) *order {
	s := h.s
	text, _, err := deparse.StoredQuery(split.Share)
	o := &order{Database: s.database.Name, Nodes: h.nodes, Query: text, Cut: cut, Values: []values{valuesOf(cut.Bounds, cut.N)}, Settings: map[string]string{}, Now: int64(s.txnTime)}
	for _, p := range h.params {
		if p == nil || !share.Plain(p.Type) {
			return nil
		}
		o.Values = append(o.Values, valuesOf(p, 1))
	}
	for _, name := range sharedSettings {
		if value, set := s.settings[name]; set {
			o.Settings[name] = value
		}
	}
	var q *logical.Query
	if err == nil {
		q, _, err = s.readOrder(h.snapshot, o)
	}
	if err != nil || !slices.EqualFunc(q.Targets, split.Share.Targets, func(a, b logical.Target) bool { return a.Expr.Type().OID == b.Expr.Type().OID }) {
		return nil
	}
	return o
}
