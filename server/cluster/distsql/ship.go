package distsql

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/tally"
	"datapunk/internal/optimization"
	"datapunk/kv/shard"
	"datapunk/planner/explain"
	"datapunk/planner/fragment"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Shipment is a co-located change that runs whole in each of its groups, inside the transaction's participants (decision 079).
//
// It is optimistic. The workers run at REPEATABLE READ and do not wait for locks. If any fails, for whatever reason, all are rolled
// back and the coordinator runs its own plan. So waits, rechecks and error messages come from that plan alone.
type Shipment struct {
	Coordinator
	request    *request
	snapshot   catalog.Snapshot
	referenced []*desc.Relation // the tables and indexes that its foreign keys read
	returned   []*types.Type
	groups     int

	ops      *op.Env
	local    op.Operator
	fellBack bool
	rows     int64     // that the workers have returned
	gatherer *gatherer // nil unless the workers have succeeded
}

// receipt is what a worker has changed.
type receipt struct {
	Tables map[types.OID]tally.Counts
	Values uint32 // see shard.Loan
}

// Ship returns nil unless a bound INSERT, UPDATE or DELETE should be shipped.
func (co Coordinator) Ship(snapshot catalog.Snapshot, b *bind.Binder, q *logical.Query, params []*vector.Vector) *Shipment {
	if co.env.Member() == nil || slices.Contains(params, nil) || !co.eligible(snapshot, q, minShardRows) || fragment.HasForeignChildren(snapshot, q) {
		return nil
	}
	h := co.newPlanner(snapshot, b, q, params)
	h.distributions = distributions(snapshot, shard.Of(co.env.Txn).Placement())
	cut := fragment.ChangeByShards(q, h.distributions, h.rowsOf, co.env.Builtins)
	if cut == nil || slices.ContainsFunc(q.Uses, func(u logical.Use) bool { // a view may have a check option
		r := snapshot.Relation(u.Relation)
		return r == nil || r.View != nil
	}) {
		return nil
	}
	if all := h.estimate(q); all == nil || all.cost < MinShardCost && !h.always {
		return nil
	}
	s := &Shipment{Coordinator: co, snapshot: snapshot}
	target := q.Change.Table.Relation
	for _, member := range target.InheritanceTree(snapshot) {
		if !s.canWrite(h, q, member) {
			return nil
		}
	}
	h.exchanges().Plan(q, cut)
	r := h.shardRequest(q, cut)
	if r == nil {
		return nil
	}
	r.Lent, r.Target, r.Storages[target.OID] = true, target.OID, storagesOf(snapshot, target)
	if s.request = h.request(&candidate{split: &fragment.Split{Fragment: q}, shards: r}); s.request == nil {
		return nil
	}
	for _, t := range q.Change.Returning {
		s.returned = append(s.returned, t.Expr.Type())
	}
	s.groups = h.countGroups(r)
	return s
}

func (h *planner) rowsOf(r *desc.Relation) float64 { return h.rowsUpTo(h.snapshot, r.OID, math.Inf(1)) }

// canWrite reports whether all that follows from a change of the target, or of one of its partitions, happens in the row's group
// and within the statement.
func (s *Shipment) canWrite(h *planner, q *logical.Query, r *desc.Relation) bool {
	inserts, deletes := q.Command == logical.Insert, q.Command == logical.Delete
	updated := func(column int16) bool { // 0 stands for an expression
		return slices.ContainsFunc(fragment.Updated(q), func(n int16) bool {
			return column == 0 || q.Change.Table.Relation.Columns[n-1].Name == r.Columns[column-1].Name
		})
	}
	if len(r.Triggers)+len(r.Rules) > 0 || !s.env.WritesAnywhere(r) {
		return false
	}
	if r.Partition != nil { // routing a row locks and may create partitions
		if slices.ContainsFunc(r.Partition.Keys, func(key desc.PartitionKey) bool { return inserts || updated(key.Column) }) {
			return false
		}
	} else if r.Bound != nil && !deletes && !plainPartitionKeys(s.snapshot, r) {
		return false
	}
	for _, oid := range r.Indexes {
		x := s.snapshot.Relation(oid)
		written := inserts || deletes || slices.ContainsFunc(x.Index.Keys, func(k desc.IndexKey) bool { return updated(k.Column) })
		if x.Index.Unique && !x.Index.Immediate || r.ExclusionConstraint(oid) != nil || access.Ranked(x.Index.Method) != nil || x.Index.HasDerivedKey() ||
			written && (scattered(s.snapshot, shard.Of(s.env.Txn).Placement(), x) || x.Index.Unique && x.Index.Parent != 0 && !deletes) {
			return false
		}
	}
	for _, oid := range r.References {
		if slices.ContainsFunc(s.snapshot.Relation(oid).ForeignKeys, func(f desc.ForeignKey) bool {
			return f.Target == r.OID && !f.NotEnforced && (deletes || slices.ContainsFunc(f.Keys, updated))
		}) {
			return false
		}
	}
	for _, f := range r.ForeignKeys {
		if f.NotEnforced || !inserts && !slices.ContainsFunc(f.Columns, updated) {
			continue
		}
		parent := s.snapshot.Relation(f.Target)
		from, to := h.distributions(r), h.distributions(parent)
		at := slices.Index(f.Columns, from.Column)
		if f.Deferrable || f.Period || parent.Partition != nil || from.Colocation != to.Colocation || !from.Whole && (at < 0 || f.Keys[at] != to.Column) {
			return false
		}
		s.referenced = append(s.referenced, parent, s.snapshot.Relation(f.Index))
	}
	return true
}

// plainPartitionKeys reports whether a partition's constraint evaluates no expression.
func plainPartitionKeys(snapshot catalog.Snapshot, r *desc.Relation) bool {
	for r.Bound != nil {
		r = snapshot.Relation(r.Parents[0])
		if slices.ContainsFunc(r.Partition.Keys, func(key desc.PartitionKey) bool { return key.Column == 0 }) {
			return false
		}
	}
	return true
}

// Before returns the Shipment as the root operator of an execution whose own root is local.
func (s *Shipment) Before(env *op.Env, local op.Operator) op.Operator {
	s.ops, s.local = env, local
	return s
}

// Annotate adapts the tree of the local plan. The workers do not measure their operators, so only the root gets actual figures.
func (s *Shipment) Annotate(tree *explain.Node, took time.Duration) {
	label := fmt.Sprintf("to %d groups", s.groups)
	if s.fellBack {
		label = "no, the coordinator has run it"
	} else if tree.Actual != nil {
		tree.ClearActual()
		tree.Actual = &explain.Actual{Loops: 1, Rows: s.rows, Startup: took, Total: took}
	}
	tree.Type += " (shipped: " + label + ")"
	tree.Fields = append(tree.Fields, explain.Property{Name: "Shipped", Value: label})
}

// Open runs the statement in the groups, or else opens the local plan.
func (s *Shipment) Open() error {
	if err := s.run(s.ops.Context); err != nil || s.gatherer != nil {
		return err
	}
	s.fellBack = true
	return s.local.Open()
}

func (s *Shipment) run(ctx context.Context) error {
	for _, r := range s.referenced {
		if now, err := s.ops.Session.LockReferenced(r.OID); err != nil || now.Relation(r.OID) != r {
			return err
		}
	}
	before := s.ops.Txn.Savepoint()
	t := &gatherer{Coordinator: s.Coordinator, request: *s.request, catalog: s.snapshot, types: s.returned}
	t.init()
	err := t.startShards(s.ops.View)
	if err == nil && s.ops.FallsBack(optimization.ShippedDML) {
		err = errRunLocally
	}
	if err != nil {
		t.Close()
		if failure := s.ops.Txn.RollbackTo(before); failure != nil {
			return failure
		} else if err == errRunLocally {
			return ctx.Err()
		}
		return err
	}
	for i, a := range t.responses {
		for oid, c := range a.receipt.Tables {
			shard.Of(s.ops.Txn).NoteLentWrites(t.request.Shards.Groups[i], a.receipt.Values)
			s.ops.Changed += c.Inserted + c.Updated + c.Deleted
			s.ops.Session.RowCount(s.snapshot.Relation(oid).Storage, c.Inserted, c.Updated, c.Deleted)
			usage := s.ops.Tally.Of(oid)
			n := usage.Now()
			n.Inserted, n.Updated, n.Spared, n.Deleted = n.Inserted+c.Inserted, n.Updated+c.Updated, n.Spared+c.Spared, n.Deleted+c.Deleted
		}
	}
	s.gatherer = t
	return nil
}

// Next returns the rows of RETURNING.
func (s *Shipment) Next(budget int) (*vector.Batch, error) {
	if s.gatherer == nil {
		return s.local.Next(budget)
	}
	b, err := s.gatherer.nextBatch(budget)
	if b != nil {
		s.rows += int64(b.Rows())
	}
	return b, err
}

// Close implements op.Operator.
func (s *Shipment) Close() {
	if s.fellBack {
		s.local.Close()
	} else if s.gatherer != nil {
		s.gatherer.Close()
		s.gatherer = nil
	}
}

// runLent runs a fragment or a shipped change inside the transaction's participant.
func (e *Node) runLent(ctx context.Context, w Worker, o *request, out func(*vector.Batch) error) error {
	txn := shard.Of(w.Env().Txn)
	if err := txn.UseLoan(o.Loan); err != nil {
		return err
	}
	o.receipt = &receipt{}
	defer func() { o.receipt.Values = txn.ReturnLoan() }()
	run := func() error { return e.execute(ctx, w, o, out) }
	if o.Shards.Target == 0 {
		return run()
	}
	var err error
	if o.receipt.Tables, err = w.Write(leaves(w.PinnedCatalog(), w.PinnedCatalog().Relation(o.Shards.Target)), run); err != nil {
		return err
	}
	return txn.WaitVisible(ctx)
}
