package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/executor/tally"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// CREATE INDEX CONCURRENTLY is an online schema change with the states of F1 (Rae et al., VLDB 2013). Each step
// commits, and waits for the transactions that may not have seen it.
//
// The index starts as invalid, so readers ignore it, and unready, so writers only delete entries. Next it becomes
// ready, and writers maintain it fully. Without the delete-only state, a writer that does not know the index could
// change a row and leave behind an entry that another writer has added.
//
// The backfill then adds the entries of existing rows in small transactions of a second session, each under a share
// lock on its row. These transactions never wait for a lock, so they cannot deadlock with a writer; locked rows are
// retried after the main transaction has waited for them. The index becomes valid when no snapshot is older than its
// last entry.
//
// DROP INDEX CONCURRENTLY reverses the steps: it marks the index invalid, removes it from its table when no reader is
// left, and drops it when no writer is left.

// StartIndex creates an empty index that is invalid and unready. It returns 0 if IF NOT EXISTS finds the name taken.
func (x *Executor) StartIndex(u *logical.CreateIndex) (types.OID, error) {
	j := x.authorizer()
	r, name, err := j.indexes().newIndex(u, kv.ShareUpdateExclusive)
	if err != nil || r == nil {
		return 0, err
	}
	u.Def.Invalid, u.Def.Unready = true, true
	space, err := j.tablespaces().chooseTablespace(u.Space, r.Persistence, false)
	if err != nil {
		return 0, err
	}
	return j.indexes().addIndex(r.Clone(), name, u.Def, u.Options, space, true, nil)
}

// MarkIndexReady makes writers add entries to the index, as well as delete them.
func (x *Executor) MarkIndexReady(index types.OID) error {
	rel, err := x.authorizer().indexes().relockIndex(index, kv.ShareMode)
	if err != nil {
		return err
	}
	c := rel.Clone()
	c.Index.Unready = false
	return x.Writer.Put(x.Context, c)
}

// FinishIndex is the last step of CREATE INDEX CONCURRENTLY. It adds the entries of the existing rows, waits for older
// snapshots to end, and marks the index valid. The entries are committed in small transactions of the second session
// beside. The work resumes at the checkpoint from, and reports each new checkpoint to reached. With noWait, older
// snapshots are not waited for, and do without the index, as after a plain CREATE INDEX.
func (x *Executor) FinishIndex(index types.OID, beside kv.Session, from backfill.Checkpoint, noWait bool,
	reached func(backfill.Checkpoint) error) error {
	rel, err := x.authorizer().indexes().relockIndex(index, kv.ShareMode)
	if err != nil {
		return err
	}
	table := x.Writer.Snapshot().Relation(rel.Index.Table)
	defer x.Progress.Begin(tally.Work{Command: "CREATE INDEX", Variant: x.Indexing, Relation: table.OID, Index: index, Storage: table.Storage, Rows: from.Rows})()
	last, err := x.backfill().BuildConcurrently(rel, beside, from, reached)
	if err != nil {
		return err
	}
	c := rel.Clone()
	if noWait {
		c.Since = desc.Pending
	} else if err := x.Txn.OutwaitSnapshots(x.Context, last, kv.Wait{Timeout: x.LockTimeout}); err != nil {
		return err
	}
	c.Index.Invalid = false
	return x.Writer.Put(x.Context, c)
}

// relockIndex begins one of the later transactions of a CONCURRENTLY statement. It locks the index and its table again,
// waits for all transactions whose locks on the table conflict with mode, and returns the index.
func (x indexDDL) relockIndex(index types.OID, mode kv.Mode) (*desc.Relation, error) {
	gone := pgerr.Newf(pgerr.UndefinedObject, "index with OID %d was dropped meanwhile", index)
	rel := x.Writer.Snapshot().Relation(index)
	if rel == nil {
		return nil, gone
	}
	on := rel.Index.Table
	for _, oid := range []types.OID{on, index} {
		if err := x.lock(oid, kv.ShareUpdateExclusive); err != nil {
			return nil, err
		}
	}
	if err := x.Txn.OutwaitHolders(x.Context, x.lockID(on), mode, kv.Wait{Timeout: x.LockTimeout}); err != nil {
		return nil, err
	}
	if rel = x.Writer.Snapshot().Relation(index); rel == nil {
		return nil, gone
	}
	return rel, nil
}

// InvalidateIndex is the first step of DROP INDEX CONCURRENTLY: it marks the index invalid.
func (x *Executor) InvalidateIndex(u *logical.Drop) error {
	j := x.authorizer()
	index := x.Writer.Snapshot().Relation(u.Objects[0].OID)
	if err := j.lock(index.Index.Table, kv.ShareUpdateExclusive); err != nil {
		return err
	}
	d := j.drops().dropping()
	if err := d.lockAndAuthorize(index.ID(), u); err != nil {
		return err
	}
	if err := d.collect(u); err != nil {
		return err
	}
	if index = x.Writer.Snapshot().Relation(index.OID); index == nil {
		return ErrChanged
	}
	c := index.Clone()
	c.Index.Invalid = true
	return x.Writer.Put(x.Context, c)
}

// DetachIndex waits for the readers of an invalid index, and removes it from its table so that writers stop maintaining
// it.
func (x *Executor) DetachIndex(index types.OID) error {
	rel, err := x.authorizer().indexes().relockIndex(index, kv.AccessExclusive)
	if err != nil {
		return err
	}
	c := x.Writer.Snapshot().Relation(rel.Index.Table).Clone()
	c.Indexes = without(c.Indexes, index)
	return x.Writer.Put(x.Context, c)
}

// DropDetached waits for the last writers of a detached index, and drops it.
func (x *Executor) DropDetached(u *logical.Drop) error {
	j := x.authorizer()
	if _, err := j.indexes().relockIndex(u.Objects[0].OID, kv.AccessExclusive); err != nil {
		return err
	}
	return j.drops().dropping().run(u)
}
