package maintenance

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/executor/ddl"
	"datapunk/internal/setting"
	"datapunk/server/resource/governor"
	"datapunk/sql/logical"
)

const (
	checkpointInterval = 250 * time.Millisecond

	// The commands, as pg_stat_progress_create_index numbers them.
	createConcurrently, reindexConcurrently = 2, 4
)

// buildIndex records and runs the build of an index that the open transaction has created.
func (m Runner) buildIndex(ctx context.Context, b *Build) error {
	snapshot, err := m.env.Catalog()
	if err != nil {
		return err
	}
	restore := m.env.ForMaintenance(snapshot.Relation(b.Index).Owner)
	b.Database, b.SearchPath = m.env.Database.OID, setting.SearchPath.In(m.env)
	restore()
	m.node.building.Store(b.Index, true)
	defer m.node.building.Delete(b.Index)
	if err := putRecord(ctx, m.env.Txn, b); err != nil {
		return err
	}
	if err = m.runBuild(ctx, b); err != nil {
		m.env.Rollback() // it may have locked the record

		if b.NoWait { // no user has asked for this index, so its record stays until it is dropped
			b.discard()
			m.node.abandon(ctx, b.update)
		} else {
			m.node.AbandonBuild(ctx, b)
		}
	}
	return err
}

// ResumeBuild finishes an interrupted build. The session must have its database and search path.
func (m Runner) ResumeBuild(ctx context.Context, b *Build) error {
	if err := m.node.countAttempt(ctx, "build", &b.Attempts, b.update); err != nil {
		return err
	}
	b.Committed = m.node.DB.Visible()
	return m.runBuild(ctx, b)
}

// runBuild takes the remaining steps, each in a transaction, and leaves the last one open. All but the exchange are idempotent.
func (m Runner) runBuild(ctx context.Context, b *Build) error {
	var steps []func(*ddl.Executor) error
	if !b.Exchanged {
		steps = append(steps,
			func(x *ddl.Executor) error { return x.MarkIndexReady(b.Index) },
			func(x *ddl.Executor) error { return m.fillIndex(x, b) })
	}
	if b.Replaces != 0 {
		drop := &logical.Drop{What: "INDEX", Objects: []desc.ID{{Class: desc.ClassRelation, OID: b.Index}}, Concurrently: true}
		invalidate := b.exchange
		if b.Exchanged {
			invalidate = func(x *ddl.Executor) error { return authorized(x).InvalidateIndex(drop) }
		}
		steps = append(steps, invalidate,
			func(x *ddl.Executor) error { return x.DetachIndex(b.Index) },
			func(x *ddl.Executor) error { return authorized(x).DropDetached(drop) })
	}
	for _, step := range steps {
		if err := m.InNewTxn(ctx, step); err != nil {
			return err
		}
	}
	return b.delete(ctx, m.env.Txn)
}

// fillIndex adds the entries from the checkpoint on. A checkpoint follows its entries in the WAL, so it never survives without them.
func (m Runner) fillIndex(x *ddl.Executor, b *Build) error {
	beside := governor.MeterBuild(m.env.Eval.Pacer, m.node.DB.NewSession())
	defer beside.Close()
	if x.Indexing = createConcurrently; b.Replaces != 0 {
		x.Indexing = reindexConcurrently
	}
	saved := m.node.Now()
	err := x.FinishIndex(b.Index, beside, b.Checkpoint, b.NoWait, func(reached backfill.Checkpoint) error {
		if int64(m.node.Now()-saved) < checkpointInterval.Microseconds() {
			return nil
		}
		b.Checkpoint, b.Attempts, saved = reached, 0, m.node.Now()
		return m.node.commitSeparately(x.Context, b.update)
	})
	if err != nil {
		return err
	}
	return b.update(x.Context, x.Txn) // an index that is being dropped must not become valid
}

func (b *Build) exchange(x *ddl.Executor) error {
	if err := x.SwapIndexStorage(b.Replaces, b.Index); err != nil {
		return err
	}
	b.Exchanged = true
	return b.update(x.Context, x.Txn)
}
