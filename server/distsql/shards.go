package distsql

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/cluster/rpc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/planner/share"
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
	// These are set when the statement runs. request.Range is an index into Groups.
	Snapshot *shard.Snapshot
	Groups   []kv.GroupID
}

// placed reports whether a statement uses a table that is not in the meta group.
func (h *planner) placed() bool {
	return slices.ContainsFunc(h.whole.Uses, func(u logical.Use) bool {
		r := h.snapshot.Relation(u.Relation)
		return r != nil && h.distributions(r).Colocation != 0
	})
}

// tryShards replaces a query by its fragments, unless they would return more than maxRows, or most of one table.
func (h *planner) tryShards(q *logical.Query, maxRows float64) bool {
	functions := h.s.Builtins()
	cut := share.ByShards(q, h.distributions, func(r *desc.Relation) float64 { return h.rowsUpTo(h.snapshot, r.OID, math.Inf(1)) }, functions)
	if cut == nil || h.locks || !h.expensive() {
		return false
	}
	groups := shard.Of(h.s.Txn()).Placement().Colocation(h.distributions(h.snapshot.Relation(cut.Table)).Colocation).Groups()
	var split *share.Split
	if cut.Apart {
		split = share.Whole(q, functions, h.binder.NewColumn)
	}
	if split == nil {
		split = share.Of(q, functions, h.binder.NewColumn)
	}
	if split == nil || !split.Allows(&cut.Cut) || h.s.Member() == nil {
		return false
	}
	all := h.estimate(split.Share)
	if all == nil || !h.always && (all.cost < MinShardCost || all.root.Rows > min(maxRows, maxCostRatio*cut.Rows) && len(cut.Restricted) < 2) {
		return false
	}
	given, subqueries := split.Given(len(h.params))
	w := &candidate{split: split, given: given, restCost: h.cost, shards: &shardRequest{Table: cut.Table, Restricted: cut.Restricted, Storages: map[types.OID][]uint32{}}}
	tables, _ := share.References(split.Share)
	for _, t := range tables {
		w.shards.Storages[t.Relation.OID] = storagesOf(h.snapshot, t.Relation)
	}
	w.rows = &expr.FileRows{Typing: expr.Of(types.Record), Function: Function, Args: append([]expr.Expr{textConst("")}, subqueries...), Spare: len(subqueries),
		Columns: split.Columns(), Distinct: split.Distinct(&h.facts), Found: true, Rows: all.root.Rows}
	w.rest = split.Rest(w.rows, fmt.Sprintf("in %d groups of %s", len(groups), h.snapshot.Relation(cut.Table).Name))
	return h.adopt(q, w)
}

// startShards starts the fragments of all groups, at the statement's snapshot.
func (t *gatherer) startShards(view kv.View) (err error) {
	r, txn := t.request.Shards, shard.Of(t.s.Txn())
	if r.Snapshot = shard.SnapshotOf(view); r.Snapshot == nil {
		return pgerr.New(pgerr.TRSerializationFailure, "could not serialize access because a table was distributed after the snapshot")
	}
	storage := leaves(t.catalog, t.catalog.Relation(r.Table))[0].Storage
	if r.Groups, err = txn.GroupsAt(t.s.Context(), r.Snapshot, kv.StorageID(storage)); err != nil {
		return err
	}
	endpoint := txn.DB().Node().RPC
	for i, group := range r.Groups {
		route, err := txn.DB().Node().Route(t.s.Context(), group)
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
	return nil
}

// runInGroup is runRemote for a group's leader.
func (t *gatherer) runInGroup(endpoint *rpc.Endpoint, node uint64, i int, a *response) {
	stream, err := endpoint.Open(t.ctx, node, FragmentMethod)
	if err != nil {
		return
	}
	keep := context.AfterFunc(t.ctx, stream.Close)
	o := t.request
	o.Range = i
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
	txn := shard.Of(w.Txn())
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
