package maintenance

import (
	"context"
	"errors"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Unmerged returns the ranked indexes of a database that have pending entries.
func (e *Node) Unmerged(ctx context.Context, database types.OID) (list []*desc.Relation) {
	snapshot, err := e.Catalog.Latest(database)
	if err != nil || e.Follows() || snapshot.Count(desc.ClassAccessMethod) == 0 {
		return nil
	}
	txn, end := kv.Begin(e.DB, kv.TxnOptions{ReadOnly: true})
	defer end()
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if !mergeable(r) || r.Persistence == desc.Temp || e.Now() < e.Tables.Rows.RetryAt(r.Storage) {
			continue
		}
		if x, _ := table.OpenRanked(r, snapshot); x != nil && x.MayHavePending(ctx, txn) {
			list = append(list, r)
		}
	}
	return list
}

// mergeable leaves out an index that is being built concurrently, since that writes pending entries without their locks.
func mergeable(r *desc.Relation) bool {
	return r != nil && r.Index != nil && access.Ranked(r.Index.Method) != nil && !r.Index.Invalid && r.Storage != 0
}

// mergeLock is held in ROW EXCLUSIVE mode by each step of the background merger.
func mergeLock(database types.OID) kv.ObjectID {
	return kv.ObjectID{Database: uint32(database), Class: uint32(desc.ClassAccessMethod)}
}

// PauseMerges waits for the merger's current step in a database, and keeps it out until the transaction ends.
func (m Runner) PauseMerges(ctx context.Context, database types.OID) error {
	return m.env.Txn.LockRelation(ctx, mergeLock(database), kv.ShareMode, kv.Wait{Timeout: m.env.LockTimeout()})
}

// MergeState is the progress of a pass over one index's pending entries.
type MergeState struct {
	from []byte
	rows int // in the next step
}

// Done reports whether the pass has ended.
func (s *MergeState) Done() bool { return s.from == nil }

const (
	firstMergeRows = 1000
	// mergeTime is what a step should take, in microseconds: DDL on the table waits for it.
	mergeTime datetime.Timestamp = 1e6
)

// MergeStep merges some pending entries in a transaction of its own. It gives up if the index is locked.
func (m Runner) MergeStep(ctx context.Context, index *desc.Relation, state *MergeState) error {
	begun := m.node.Now()
	state.rows = max(state.rows, firstMergeRows)
	err := m.env.RunUpkeep(ctx, string(MergeTask)+" "+index.Name, func(ctx context.Context) error {
		m.env.Begin()
		defer m.env.Rollback()
		if err := m.mergeStep(ctx, index.OID, state); !errors.Is(err, kv.ErrLockNotAvailable) {
			return err
		}
		return nil
	})
	if !ends(ctx, err) {
		m.settle(MergeTask, index, err)
	}
	switch took := m.node.Now() - begun; {
	case err != nil:
		m.node.Tables.Rows.BackOff(index.Storage, m.node.Now()+failureBackoff)
	case took < mergeTime/2:
		state.rows = min(2*state.rows, 64*firstMergeRows)
	case took > mergeTime:
		state.rows /= 2
	}
	return err
}

func (m Runner) mergeStep(ctx context.Context, oid types.OID, state *MergeState) error {
	txn, noWait, from := m.env.Txn, kv.Wait{Policy: kv.NoWait}, state.from
	state.from = nil
	if err := txn.LockRelation(ctx, mergeLock(m.env.Database.OID), kv.RowExclusive, noWait); err != nil {
		return err
	}
	w, err := m.env.CatalogWriter()
	if err != nil || w.Snapshot().Relation(oid) == nil {
		return err
	}
	rel := w.Snapshot().Relation(oid)
	for _, r := range []*desc.Relation{w.Snapshot().Relation(rel.Index.Table), rel} {
		if err := txn.LockRelation(ctx, m.env.LockID(r), kv.AccessShare, noWait); err != nil {
			return err
		}
	}
	if err := w.Refresh(); err != nil || w.Snapshot().Relation(oid) != rel || !mergeable(rel) {
		return err
	}
	index, err := table.OpenRanked(rel, w.Snapshot())
	if err != nil {
		return err
	}
	restore := m.env.ForMaintenance(rel.Owner)
	env := m.backfill(ctx).RankedEnv()
	if !m.node.Backlog.Throttling() { // else a writer's processor is idle
		env.Workers = max(env.Workers-1, 1)
	}
	merged, next, err := index.Merge(env, txn, from, state.rows, noWait)
	restore()
	if err == nil {
		err = m.env.Commit(ctx)
	}
	if err == nil {
		state.from = next
		m.node.Merged.Add(int64(merged))
	}
	return err
}

func (m Runner) backfill(ctx context.Context) *backfill.Runner {
	return &backfill.Runner{Context: ctx, Txn: m.env.Txn, Env: &m.env.Eval, LockTimeout: m.env.LockTimeout(), MemoryLimit: m.env.MemoryLimit()}
}

// LockAndMerge is mergePending for a function. It leaves an index alone that the transaction has created or changed.
func (m Runner) LockAndMerge(ctx context.Context, rel *desc.Relation) (int, error) {
	if err := m.env.PreventOnStandby("an index merge"); err != nil {
		return 0, err
	}
	for _, oid := range []types.OID{rel.Index.Table, rel.OID} {
		if _, _, _, err := m.open(oid, kv.AccessShare); err != nil {
			return 0, err
		}
	}
	committed, err := m.node.Catalog.Latest(m.env.Database.OID)
	if err != nil || committed.Relation(rel.OID) == nil || committed.Relation(rel.OID).Storage != rel.Storage {
		return 0, err
	}
	return m.mergePending(ctx, committed, committed.Relation(rel.OID))
}

// mergePending merges the committed pending entries of a ranked index, whose table the caller has locked. It ignores other indexes.
func (m Runner) mergePending(ctx context.Context, snapshot catalog.Snapshot, rel *desc.Relation) (int, error) {
	if !mergeable(rel) || m.node.Follows() {
		return 0, nil
	}
	index, err := table.OpenRanked(rel, snapshot)
	if err != nil {
		return 0, err
	}
	s := m.node.DB.NewSession()
	defer s.Close()
	merged, err := m.backfill(ctx).MergePending(index, s)
	m.node.Merged.Add(int64(merged))
	return merged, err
}
