package session

import (
	"context"
	"encoding/json"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/internal/knob"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/planner/search"
	"datapunk/planner/share"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// The leader of a cluster shares large queries with the other nodes (decision 024). This file decides which parts of
// a statement are shared, with share_weigh.go and share_sift.go. share_order.go writes a share down, share_work.go makes its
// rows, and share_read.go gets those of all shares. share_alone.go takes over where one fails.

const (
	// sharesFunction stands in FROM for the rows of all shares. No statement can name it.
	sharesFunction = "datapunk.shares"

	// In µs, as the planner's costs are.
	worthSharing = 10_000 // a statement that costs less is not looked at
	shareCost    = 1_500  // of asking, whatever the query
	sharedValue  = 0.02   // of sending one value of a fixed size
	sharedText   = 0.06   // and one of another
	// sharedGain is the part of its cost that a query may have afterwards, at most. Estimates of shares tend to be too low.
	sharedGain = 0.8
	// sharedWell is the part with which no other way is tried.
	sharedWell = 0.5
	// sharedRows is how many rows a table of the statement must have before it is planned for this.
	sharedRows = 100_000
	// roughJoins is of how many tables all orders are tried, where only the cost of a plan is wanted.
	roughJoins = 4
	// mostEager is how many ways are tried to group some of a query's tables first.
	mostEager = 2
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
	locks    bool      // a query locks rows, which may be those of the queries within it
	alone    *price    // of the statement on one node; nil until it is needed
	parts    plan.Plan // has the partitions that it reads, and nothing else
	facts    share.Facts
	cost     float64 // of the statement as it is now, without its shares
	orders   map[*expr.FileRows]*order
	sifted   map[*logical.TableRef]bool // or tried

	written  *pg.Node
	known    weighing
	weighed  int    // how many of its prices were asked for
	remember func() // keeps it for the next run
}

// mayShare tells whether a statement may be shared at all. The others must see what it sees: no writes of its own, and a
// snapshot that is taken for it alone.
func (s *Session) mayShare(snapshot catalog.Snapshot, q *logical.Query) bool {
	if q.Command != logical.Select || !s.sharesNow() || slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Changes }) {
		return false
	}
	large := func(u logical.Use) bool { return s.rowsUpTo(snapshot, u.Relation, sharedRows) >= sharedRows }
	return (knob.Distribute.In(s) == "always" || slices.ContainsFunc(q.Uses, large)) && !acts(q)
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
// taken before done is called. Else done is nil.
func (s *Session) share(ctx context.Context, snapshot catalog.Snapshot, b *bind.Binder, written *pg.Node, q *logical.Query, params []*vector.Vector) (done func(), err error) {
	if !s.mayShare(snapshot, q) || share.HasForeignChildren(snapshot, q) {
		return nil, nil
	}
	h := &sharing{s: s, snapshot: snapshot, binder: b, written: written, whole: q, params: params, always: knob.Distribute.In(s) == "always", orders: map[*expr.FileRows]*order{},
		sifted: map[*logical.TableRef]bool{}, remember: func() {}, nodes: s.engine.Cluster.Member().Helpers()}
	if len(h.nodes) > 0 { // a share must not compute what nobody reads: that might fail
		search.Trim(q)
		h.visit(q)
		h.remember()
	}
	if len(h.orders) == 0 {
		return nil, nil
	}
	if _, err := s.lockParts(ctx, snapshot, &h.parts, params); err != nil {
		return nil, err
	}
	seen, err := s.txn.View(ctx)
	if err != nil {
		return nil, err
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
	unsifted := share.Within(q) // sifting takes conditions away
	h.siftSubqueries(q)
	if !h.try(q) {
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
		if i := slices.IndexFunc(unsifted, func(u share.Nested) bool { return u.Query == n.Query }); i >= 0 {
			n = unsifted[i]
		}
		h.visitAs(n.Query, n.Guarded)
	}
}

// try puts the rest of a query in its place, if that makes the whole statement cheaper.
func (h *sharing) try(q *logical.Query) bool {
	w := h.best(q)
	if w != nil && (h.gains(w, sharedWell) || h.always) {
		return h.take(q, w) || h.tryEager(q, nil)
	}
	return h.tryEager(q, w) || w != nil && h.take(q, w)
}

// best is the cheapest way to cut a query, or nil if none gains enough.
func (h *sharing) best(q *logical.Query) *way {
	functions := h.s.engine.Functions
	parts := share.Of(q, functions, h.binder.NewColumn)
	var whole *share.Split
	if q == h.whole || q.Grouped { // a subquery without groups stays, since the planner takes it apart
		whole = share.Whole(q, functions, h.binder.NewColumn)
	}
	if parts == nil && whole == nil || !h.dear() {
		return nil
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
		if *q = before; w.beats(best) {
			best = w
		}
	}
	if best == nil || !h.gains(best, sharedGain) && !h.always {
		return nil
	}
	return best
}

// tryEager shares the grouping of some of a query's tables. The others are joined to the groups afterwards, on this node alone: the
// shares send a customer's key then, and not the names and addresses. That has to beat another way, which may be nil.
func (h *sharing) tryEager(q *logical.Query, other *way) bool {
	if !q.Grouped || !h.dear() {
		return false
	}
	o := h.s.planOptions(h.snapshot, h.params, true)
	o.NewColumn = h.binder.NewColumn
	before, forms := *q, search.New(h.snapshot, h.s.statistics(h.snapshot), o).Eager(q)
	for _, form := range forms[:min(len(forms), mostEager)] {
		*q = *form
		grouped := q.From[len(q.From)-1].(*logical.SubqueryRef).Query
		if w := h.best(grouped); w.beats(other) && h.take(grouped, w) {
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
		o.Inner = q != h.whole
		*q, h.cost, h.orders[w.rows] = w.rest, w.restCost, o
	}
	return o != nil
}
