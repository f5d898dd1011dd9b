package distsql

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/cluster/rpc"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/planner/fragment"
	"datapunk/server/incremental"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// A query on a distributed table has one fragment for each of the table's groups, on that group's leader. Without fragments the
// coordinator would fetch all rows that the query scans.

const (
	// FragmentMethod is the streaming call that runs one. ServeStream handles it.
	FragmentMethod = "distsql.fragment/1"
	// MinShardCost and minShardRows replace MinCost and minRows, since remote rows cost more than the planner assumes.
	MinShardCost = 500
	minShardRows = 2_000
)

// shardRequest is the part of a request that replaces the key ranges.
type shardRequest struct {
	Table      types.OID
	Restricted []types.OID
	// Storages has storagesOf for each table. A node that has other ones may have built them after the snapshot.
	Storages map[types.OID][]uint32
	Exchange *fragment.Exchange
	// Buckets are those that pruning has left. In the request of one group they are its part of them.
	Buckets placement.BucketSet
	// Lent makes the workers run inside the transaction's participants. Target is the table that they change, or 0.
	Lent   bool
	Target types.OID
	// These are set when the statement runs. request.Range is an index into Groups.
	Snapshot *shard.Snapshot
	Groups   []kv.GroupID
	parts    []placement.BucketSet
	loans    map[kv.GroupID]*shard.Loan
}

// placed reports whether a statement uses a table that is not in the meta group.
func (h *planner) placed() bool {
	return slices.ContainsFunc(h.whole.Uses, func(u logical.Use) bool {
		r := h.snapshot.Relation(u.Relation)
		return r != nil && h.distributions(r).Colocation != 0
	})
}

// definitionsCommitted reports whether other nodes know the relations that a statement reads as its transaction does.
func (h *planner) definitionsCommitted() bool {
	if h.env.CatalogChanges == nil {
		return true
	}
	committed, err := h.node.Catalog.Latest(h.snapshot.Database())
	return err == nil && !slices.ContainsFunc(h.whole.Uses, func(u logical.Use) bool {
		r := h.snapshot.Relation(u.Relation)
		if r == nil || committed.Relation(r.OID) == nil && r.View == nil || r.Kind == desc.MatView { // shardRequest keeps these out of fragments
			return false
		}
		return slices.ContainsFunc(r.InheritanceTree(h.snapshot), func(r *desc.Relation) bool { return committed.Relation(r.OID) != r })
	})
}

// shardRequest returns that for a fragment or a shipped change, or nil if its workers could not see the transaction's writes.
func (h *planner) shardRequest(q *logical.Query, cut *fragment.ShardCut) *shardRequest {
	r := &shardRequest{Table: cut.Table, Restricted: cut.Restricted, Exchange: cut.Exchange, Buckets: h.prune(cut), Storages: map[types.OID][]uint32{}}
	divided := h.distributions(h.snapshot.Relation(cut.Table))
	tables, _ := fragment.References(q)
	for _, t := range tables {
		r.Storages[t.Relation.OID] = storagesOf(h.snapshot, t.Relation)
		if h.env.CatalogChanges != nil {
			if committed, err := h.node.Catalog.Latest(h.snapshot.Database()); err != nil || committed.Relation(t.Relation.OID) != t.Relation {
				return nil
			}
		}
		if !slices.ContainsFunc(leaves(h.snapshot, t.Relation), h.env.Wrote) {
			continue
		}
		if r.Lent = true; !slices.Contains(cut.Restricted, t.Relation.OID) && !(divided.Whole && h.distributions(t.Relation) == divided) {
			return nil
		}
	}
	return r
}

func (h *planner) countGroups(r *shardRequest) (n int) {
	for range shard.Of(h.env.Txn).Placement().Colocation(h.distributions(h.snapshot.Relation(r.Table)).Colocation).Partition(r.Buckets) {
		n++
	}
	return n
}

// label describes fragments for EXPLAIN.
func (h *planner) label(r *shardRequest) string {
	text := fmt.Sprintf("in %d groups of %s", h.countGroups(r), h.snapshot.Relation(r.Table).Name)
	if r.Exchange == nil {
		return text
	}
	return text + ", hash exchange of " + textutil.Commas(r.Exchange.Tables, func(oid types.OID) string { return h.snapshot.Relation(oid).Name })
}

// tryShards replaces a query by its fragments, unless they would return more than maxRows, or most of one table.
func (h *planner) tryShards(q *logical.Query, maxRows float64) bool {
	functions := h.env.Builtins
	cut := fragment.ByShards(q, h.distributions, h.rowsOf, functions)
	if cut == nil || h.prune(cut) == placement.AllBuckets() {
		cut = h.exchanges().Best(q, cut)
	} else {
		h.exchanges().Plan(q, cut)
	}
	if cut == nil || h.locks || !h.expensive() {
		return false
	}
	var split *fragment.Split
	if cut.GroupsDisjoint {
		split = fragment.SplitComplete(q, functions, h.binder.NewColumn)
	}
	if split == nil {
		split = fragment.SplitAggregate(q, functions, h.binder.NewColumn)
	}
	if split == nil || !split.Allows(&cut.Cut) || h.env.Member() == nil {
		return false
	}
	if !split.Fragment.Grouped || cut.GroupsDisjoint { // the groups of an expression are often far fewer than estimated
		maxRows = min(maxRows, maxCostRatio*cut.Rows)
	}
	all := h.estimate(split.Fragment)
	if all == nil || !h.always && (all.cost < MinShardCost || all.root.Rows > maxRows && len(cut.Restricted) < 2) {
		return false
	}
	given, subqueries := split.ExtractInitPlans(len(h.params))
	w := &candidate{split: split, given: given, restCost: h.cost, shards: h.shardRequest(split.Fragment, cut)}
	if w.shards == nil || w.shards.Lent && q != h.whole { // after errRunLocally the statement must be able to start again
		return false
	}
	w.rows = &expr.FileRows{Typing: expr.Of(types.Record), Function: Function, Args: append([]expr.Expr{textConst("")}, subqueries...), Spare: len(subqueries),
		Columns: split.Columns(), Distinct: split.Distinct(&h.facts), Found: true, Rows: all.root.Rows}
	w.rest = split.Final(w.rows, h.label(w.shards))
	return h.adopt(q, w)
}

// startShards starts the fragments of all groups, at the statement's snapshot.
func (t *gatherer) startShards(view kv.View) (err error) {
	r, txn := t.request.Shards, shard.Of(t.env.Txn)
	storage := leaves(t.catalog, t.catalog.Relation(r.Table))[0].Storage
	if wrapped, ok := view.(*incremental.Snapshot); ok {
		view = wrapped.View
	}
	var colocation *placement.Colocation
	if r.Snapshot, colocation, err = shard.ColocationAt(t.env.Context(), view, kv.StorageID(storage)); err != nil {
		return err
	}
	for group, part := range colocation.Partition(r.Buckets) {
		r.Groups, r.parts = append(r.Groups, group), append(r.parts, part)
	}
	if r.Lent {
		if r.loans, err = txn.Lend(t.env.Context(), view, colocation, r.Buckets, r.Target != 0); r.loans == nil {
			return cmp.Or(err, errRunLocally)
		}
	}
	endpoint := txn.DB().Node().RPC
	for i, group := range r.Groups {
		route, err := txn.DB().Node().Route(t.env.Context(), group)
		if err != nil {
			return err
		}
		a := t.newResponse()
		if node := route.Node; node == endpoint.Self() {
			from := t.runLocal(i)
			a.pending.Go(func() { a.readAhead(from, func() {}) })
		} else {
			a.pending.Go(func() { t.runInGroup(endpoint, node, i, a) })
		}
	}
	for ; r.Lent && t.gathered < len(t.responses); t.gathered++ { // the coordinator's next operation would end the loans
		if err := t.gather(t.gathered); err != nil {
			return err
		}
	}
	return nil
}

// runInGroup is runRemote for a group's leader.
func (t *gatherer) runInGroup(endpoint *rpc.Endpoint, node uint64, i int, a *response) {
	stream, err := endpoint.Open(t.ctx, node, FragmentMethod)
	if err != nil {
		return
	}
	keep := context.AfterFunc(t.ctx, stream.Close)
	o := t.request.forRange(i)
	if text, _ := json.Marshal(o); stream.Send(text) == nil {
		a.readAhead(&streamIO{Stream: stream}, func() {
			if keep() {
				stream.Release()
			}
		})
	}
}

// ServeStream answers the requests on a stream of FragmentMethod. serve calls Node.Serve, or closes the writer.
func ServeStream(ctx context.Context, stream *rpc.Stream, serve func(context.Context, []byte, io.WriteCloser)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for ctx.Err() == nil {
		request, err := stream.Receive()
		if err != nil {
			return err
		}
		serve(ctx, request, &streamIO{Stream: stream, cancel: cancel})
	}
	return ctx.Err()
}

// streamIO is a stream as a sequence of bytes.
type streamIO struct {
	*rpc.Stream
	unread []byte
	cancel func()
}

func (s *streamIO) Read(p []byte) (n int, err error) {
	if len(s.unread) == 0 {
		s.unread, err = s.Receive()
	}
	n = copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, err
}

func (s *streamIO) Write(p []byte) (int, error) { return len(p), s.Send(p) }

func (s *streamIO) Close() error {
	s.cancel()
	s.Stream.Close()
	return nil
}

// borrow makes a worker read one group's part of a snapshot.
func (r *shardRequest) borrow(ctx context.Context, w Worker, snapshot catalog.Snapshot, group int) error {
	for oid, storages := range r.Storages {
		if table := snapshot.Relation(oid); table == nil || !slices.Equal(storages, storagesOf(snapshot, table)) {
			return pgerr.New(pgerr.TRSerializationFailure, "a table has changed since the fragment was planned") // the coordinator runs it
		}
	}
	txn := shard.Of(w.Env().Txn)
	m, tables := txn.Placement(), map[uint32]bool{}
	for _, oid := range r.Restricted {
		for _, leaf := range leaves(snapshot, snapshot.Relation(oid)) {
			tables[uint32(leaf.OID)] = true
		}
	}
	txn.Restrict(r.Groups[group], tables)
	w.UseCatalog(snapshot, func(index *desc.Relation) bool {
		return tables[uint32(index.Index.Table)] && scattered(snapshot, m, index)
	})
	return txn.Borrow(ctx, r.Snapshot)
}

// storagesOf returns those of a table's partitions and valid indexes.
func storagesOf(snapshot catalog.Snapshot, table *desc.Relation) (list []uint32) {
	for _, leaf := range leaves(snapshot, table) {
		list = append(list, leaf.Storage)
		for _, oid := range leaf.Indexes {
			if index := snapshot.Relation(oid); index != nil && !index.Index.Invalid {
				list = append(list, index.Storage)
			}
		}
	}
	return list
}
