package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// DETACH PARTITION ... CONCURRENTLY takes two transactions, neither of which blocks the table's readers or writers. The
// first removes the partition from the parent's children and marks the detach as pending (desc.Relation.Leaving), so
// that later statements skip it. The second waits for the transactions that may still see the partition, and makes it a
// standalone table. If the second is interrupted, DETACH ... FINALIZE completes it.

const finalizeHint = "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the pending detach operation."

// detach runs DETACH PARTITION; with CONCURRENTLY, its first transaction.
func (x inheritanceDDL) detach(parent *desc.Relation, a *logical.Detach) error {
	if a.Concurrently && partition.Of(x.Writer.Snapshot(), parent).Default != 0 {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot detach partitions concurrently when a default partition exists")
	}
	if err := x.lockToDetach(parent, a); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(a.Table)
	switch leaving := x.Writer.Snapshot().Relation(parent.Leaving); {
	case a.Concurrently && leaving != nil:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "partition \"%s\" already pending detach in partitioned table \"%s.%s\"",
			leaving.Name, x.Writer.Snapshot().Schema(parent.Schema).Name, parent.Name).WithHint(finalizeHint)
	case r == nil || r.Bound == nil || r.Parents[0] != parent.OID:
		return pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" is not a partition of relation \"%s\"", a.Name, parent.Name)
	case a.Concurrently:
		return x.markDetachPending(r, parent, a.Check)
	case a.Finalize && leaving != r:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot complete detaching partition \"%s\"", r.Name).WithDetail("There's no pending concurrent detach.")
	case !a.Finalize && leaving == r:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot detach partition \"%s\"", r.Name).
			WithDetail("The partition is being detached concurrently or has an unfinished detach.").WithHint(finalizeHint)
	}
	return x.completeDetach(r, parent)
}

// lockToDetach takes the locks for DETACH PARTITION, which differ between the plain form, CONCURRENTLY and FINALIZE.
// FINALIZE first waits for the transactions that still see the partition as attached.
func (x inheritanceDDL) lockToDetach(parent *desc.Relation, a *logical.Detach) error {
	switch {
	case a.Concurrently:
		return x.lock(a.Table, kv.ShareUpdateExclusive)
	case !a.Finalize:
		if err := x.lockForRemoval(a.Table); err != nil {
			return err
		}
	case parent.Leaving == a.Table && parent.Left != 0:
		if err := x.Txn.OutwaitSnapshots(x.Context, kv.Timestamp(parent.Left), kv.Wait{Timeout: x.LockTimeout}); err != nil {
			return err
		}
	}
	return x.lockPartitionTree(a.Table)
}

// markDetachPending checks that no foreign key references a partition's rows, adds its bounds as a CHECK constraint,
// and hides it from its parent.
func (x inheritanceDDL) markDetachPending(r, parent *desc.Relation, bounds *logical.Constraint) error {
	if err := x.foreignKeys().checkUnreferenced(r.OID, kv.ShareMode, func(from, key types.OID) error { return nil }); err != nil {
		return err
	}
	if bounds != nil && !slices.ContainsFunc(r.Checks, func(k desc.Check) bool { return k.Expr == bounds.Expr && !k.NotValid }) {
		if err := x.constraints().addConstraint(r.OID, bounds, true); err != nil {
			return err
		}
	}
	return x.changeRelation(parent.OID, func(p *desc.Relation) {
		p.Children, p.Leaving, p.Left = without(p.Children, r.OID), r.OID, desc.Pending
	})
}

// FinishDetach is the second transaction of DETACH … CONCURRENTLY.
func (x *Executor) FinishDetach(table *desc.Relation, a *logical.Detach) error {
	j := x.authorizer()
	if err := x.Txn.OutwaitHolders(x.Context, j.lockID(table.OID), kv.AccessExclusive, kv.Wait{Timeout: x.LockTimeout}); err != nil {
		return err
	}
	if err := j.lock(table.OID, kv.ShareUpdateExclusive); err != nil {
		return err
	}
	if err := j.lockPartitionTree(a.Table); err != nil {
		return err
	}
	switch parent, r := x.Writer.Snapshot().Relation(table.OID), x.Writer.Snapshot().Relation(a.Table); {
	case parent == nil:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "partitioned table \"%s\" was removed concurrently", table.Name)
	case r == nil:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "partition \"%s\" was removed concurrently", a.Name)
	case parent.Leaving != r.OID: // another session has completed the detach with DETACH ... FINALIZE
		return pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" is not a partition of relation \"%s\"", r.Name, parent.Name)
	default:
		return j.inheritance().completeDetach(r, parent)
	}
}

// completeDetach turns a partition into a standalone table.
func (x inheritanceDDL) completeDetach(r, parent *desc.Relation) error {
	if err := x.triggers().dropClonedTriggers(r); err != nil {
		return err
	}
	return x.removeChild(r, parent)
}

// checkNoPendingDetach rejects altering a partition whose concurrent detach is incomplete.
func (x inheritanceDDL) checkNoPendingDetach(r *desc.Relation) error {
	if !r.DetachPending(x.Writer.Snapshot()) {
		return nil
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot alter partition \"%s\" with an incomplete detach", r.Name).WithHint(finalizeHint)
}
