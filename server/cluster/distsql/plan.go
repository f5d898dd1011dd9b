package distsql

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/setting"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/planner/fragment"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/planner/search"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

const (
	// Function stands in FROM for the rows of all fragments. No statement can name it.
	Function = "datapunk.shares"

	// In µs, as the planner's costs are.
	MinCost        = 10_000 // a statement that costs less is not looked at
	requestCost    = 1_500  // of a round trip
	fixedValueCost = 0.02   // of sending one value of a fixed size
	varValueCost   = 0.06   // and one of another
	// maxCostRatio is the highest accepted ratio of distributed to local cost. Fragments tend to be underestimated.
	maxCostRatio = 0.8
	// goodCostRatio is the ratio at which the search stops.
	goodCostRatio = 0.5
	// roughJoins limits the exhaustive join search where only a cost is needed.
	roughJoins = 4
	// maxEager limits the eager aggregation candidates.
	maxEager = 2
)

// planner chooses the fragments of one statement.
type planner struct {
	Coordinator
	snapshot catalog.Snapshot
	binder   *bind.Binder
	whole    *logical.Query
	params   []*vector.Vector
	nodes    []uint64
	// distributions is nil unless the statement uses placed tables.
	distributions fragment.Distributions
	always        bool
	locks         bool      // a query locks rows, which may be those of the queries within it
	local         *estimate // of the statement on one node; nil until it is needed
	parts         plan.Plan // has the partitions that it reads, and nothing else
	facts         fragment.Statistics
	cost          float64 // of the statement as it is now, without its fragments
	requests      map[*expr.FileRows]*request
	filtered      map[*logical.TableRef]bool // or tried

	parsed        *pg.Node
	known         estimates
	estimated     int    // calls of estimate so far
	saveEstimates func() // caches known for the next run
}

// eligible reports whether a statement is large and simple enough to be considered.
func (co Coordinator) eligible(snapshot catalog.Snapshot, q *logical.Query, minRows float64) bool {
	if q.Command == logical.Values || slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Changes }) {
		return false
	}
	large := func(u logical.Use) bool { return co.rowsUpTo(snapshot, u.Relation, minRows) >= minRows }
	top := topQuery(q)
	return top != nil && top.Rows == nil && (setting.Distribute.In(co.env) == "always" || slices.ContainsFunc(q.Uses, large)) && !hasSideEffects(top)
}

// topQuery returns the source of an INSERT, which may be nil, and any other statement itself.
func topQuery(q *logical.Query) *logical.Query {
	if q.Command == logical.Insert {
		return q.Change.Source
	}
	return q
}

func (co Coordinator) newPlanner(snapshot catalog.Snapshot, b *bind.Binder, q *logical.Query, params []*vector.Vector) *planner {
	return &planner{Coordinator: co, snapshot: snapshot, binder: b, whole: q, params: params, always: setting.Distribute.In(co.env) == "always",
		requests: map[*expr.FileRows]*request{}, filtered: map[*logical.TableRef]bool{}, saveEstimates: func() {}}
}

// visitStatement distributes a query, or the queries that a change reads. A trigger must not fire twice if the change starts again
// without fragments.
func (h *planner) visitStatement() {
	q := h.whole
	if q.Change != nil && slices.ContainsFunc(q.Change.Table.Relation.InheritanceTree(h.snapshot), func(r *desc.Relation) bool { return len(r.Triggers) > 0 || r.Source != nil }) {
		return
	}
	if top := topQuery(q); top.Change == nil {
		search.Trim(top) // a fragment must not compute what nobody reads: that might fail
		h.visit(top)
		return
	}
	for _, n := range fragment.Subqueries(q) {
		if n.Query.Grouped {
			h.visitAs(n.Query, n.Guarded)
		}
	}
}

// rowsUpTo counts the rows of a table and its partitions, until they are enough.
func (co Coordinator) rowsUpTo(snapshot catalog.Snapshot, table types.OID, enough float64) float64 {
	rows := co.env.Statistics(snapshot).Rows(table)
	if r := snapshot.Relation(table); r != nil && r.Partition != nil {
		for i := 0; i < len(r.Children) && rows < enough; i++ {
			rows += co.rowsUpTo(snapshot, r.Children[i], enough-rows)
		}
	}
	return rows
}

// Distribute replaces the expensive parts of a bound statement by fragments. Without placed tables, the transaction must have no
// writes and no snapshot of its own. If there are fragments, the caller takes the statement's view and then calls done; otherwise done is nil.
func (co Coordinator) Distribute(ctx context.Context, snapshot catalog.Snapshot, b *bind.Binder, written *pg.Node, q *logical.Query, params []*vector.Vector) (done func(), err error) {
	txn, least := shard.Of(co.env.Txn), float64(threshold.MinDistributedRows)
	if txn.Placement().Has(uint32(snapshot.Database())) {
		least = minShardRows
	}
	if !co.eligible(snapshot, q, least) || fragment.HasForeignChildren(snapshot, q) {
		return nil, nil
	}
	h := co.newPlanner(snapshot, b, q, params)
	h.parsed = written
	if least == minShardRows {
		if h.distributions = distributions(snapshot, txn.Placement()); !h.placed() || !h.definitionsCommitted() || slices.Contains(params, nil) {
			return nil, nil
		}
	} else if co.env.Txn.Options().Isolation == kv.ReadCommitted && !txn.Remote() {
		if h.nodes = co.env.Member().Helpers(); len(h.nodes) > 0 && co.node.diskFull() {
			h.nodes = nil
		}
	}
	if len(h.nodes) > 0 || h.distributions != nil {
		h.visitStatement()
		h.saveEstimates()
	}
	if len(h.requests) == 0 {
		return nil, nil
	}
	if _, err := co.env.LockPartitions(ctx, snapshot, &h.parts, params); err != nil {
		return nil, err
	}
	if h.distributions != nil { // the fragments get the snapshot of the statement's own view
		return func() {}, h.encodeRequests()
	}
	seen, err := co.env.Txn.View(ctx)
	if err != nil {
		return nil, err
	}
	m, err := co.node.acquire(ctx, seen)
	for _, o := range h.requests {
		o.Moment, o.At = m.id, m.at
	}
	err = cmp.Or(err, h.encodeRequests())
	at := func(snapshot kv.Timestamp) {
		o := co.env.Txn.Options()
		o.Snapshot = snapshot
		co.env.Txn.SetOptions(o)
	}
	at(m.at)
	return func() { at(0); seen.Close() }, err
}

// encodeRequests makes each request the first argument of its call.
func (h *planner) encodeRequests() error {
	for rows, o := range h.requests {
		text, err := json.Marshal(o)
		if err != nil {
			return err
		}
		rows.Args[0] = textConst(string(text))
	}
	return nil
}

func textConst(text string) *expr.Const {
	v := vector.New(types.Text, 1)
	v.SetString(0, text)
	return &expr.Const{Typing: expr.Of(types.Text), Value: vector.NewConst(v, 0)}
}

// visit distributes a query if it can, and then its subqueries. It skips correlated and recursive ones.
func (h *planner) visit(q *logical.Query) { h.visitAs(q, q) }

// visitAs does so with a guarded form of the query in its place (fragment.Subqueries). That stays only if something is distributed.
func (h *planner) visitAs(q, guarded *logical.Query) {
	if len(q.Outer) > 0 || slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Recursive }) {
		return
	}
	before, requests := *q, len(h.requests)
	defer func() {
		if len(h.requests) == requests {
			*q = before
		}
	}()
	*q = *rewrite.PushHaving(guarded)
	h.locks = h.locks || len(q.Locks) > 0
	unfiltered := fragment.Subqueries(q) // distributed filters remove conditions
	h.filterSubqueries(q)
	if !h.try(q) {
		h.filterAll(q)
	}
	nested := fragment.Subqueries(q)
	logical.Expressions(q, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok {
				h.visit(sub.Query.(*logical.Query))
			}
			return true
		})
	}, func(in *logical.Query) { // of WITH and of set operations; those of FROM come below
		if !slices.ContainsFunc(nested, func(n fragment.Nested) bool { return n.Query == in }) &&
			!slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return c.Query == in && c.Inlined() }) {
			h.visit(in)
		}
	})
	for _, n := range nested {
		if i := slices.IndexFunc(unfiltered, func(u fragment.Nested) bool { return u.Query == n.Query }); i >= 0 {
			n = unfiltered[i]
		}
		h.visitAs(n.Query, n.Guarded)
	}
}

// try puts the rest of a query in its place, if that makes the whole statement cheaper.
func (h *planner) try(q *logical.Query) bool {
	if h.distributions != nil {
		return (q == topQuery(h.whole) || q.Grouped) && h.tryShards(q, math.Inf(1))
	}
	w := h.best(q)
	if w != nil && (h.gains(w, goodCostRatio) || h.always) {
		return h.adopt(q, w) || h.tryEager(q, nil)
	}
	return h.tryEager(q, w) || w != nil && h.adopt(q, w)
}

// best returns the cheapest candidate, or nil if none gains enough.
func (h *planner) best(q *logical.Query) *candidate {
	functions := h.env.Builtins
	parts := fragment.SplitAggregate(q, functions, h.binder.NewColumn)
	var whole *fragment.Split
	if q == h.whole || q.Grouped { // a subquery without groups stays, since the planner takes it apart
		whole = fragment.SplitComplete(q, functions, h.binder.NewColumn)
	}
	if parts == nil && whole == nil || !h.expensive() {
		return nil
	}
	before := *q
	var best *candidate
	for _, c := range fragment.Cuts(q, len(h.nodes)+1, &h.facts) {
		split := parts
		if c.GroupsDisjoint && whole != nil {
			split = whole
		}
		if split == nil || !split.Allows(c) || best != nil && h.gains(best, goodCostRatio) {
			continue
		}
		w := h.costCandidate(q, split, c)
		if *q = before; w.beats(best) {
			best = w
		}
	}
	if best == nil || !h.gains(best, maxCostRatio) && !h.always {
		return nil
	}
	return best
}

// tryEager distributes an eager aggregation of some tables, and joins the others on the leader, so that fragments send keys instead
// of wide rows. It has to beat other, which may be nil.
func (h *planner) tryEager(q *logical.Query, other *candidate) bool {
	if !q.Grouped || !h.expensive() {
		return false
	}
	o := h.env.PlanOptions(h.snapshot, h.params, true)
	o.NewColumn = h.binder.NewColumn
	before, forms := *q, search.New(h.snapshot, h.env.Statistics(h.snapshot), o).Eager(q)
	for _, form := range forms[:min(len(forms), maxEager)] {
		*q = *form
		grouped := q.From[len(q.From)-1].(*logical.SubqueryRef).Query
		if w := h.best(grouped); w.beats(other) && h.adopt(grouped, w) {
			return true
		}
	}
	*q = before
	return false
}

// adopt applies a candidate, if its fragment can be serialized.
func (h *planner) adopt(q *logical.Query, w *candidate) bool {
	o := h.request(w)
	if o != nil {
		o.Inner = q != h.whole
		*q, h.cost, h.requests[w.rows] = w.rest, w.restCost, o
	}
	return o != nil
}
