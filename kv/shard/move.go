package shard

import (
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// Move gives buckets to another group.
type Move struct {
	Colocation uint32
	From, To   kv.GroupID
	// Buckets are whole shards of From.
	Buckets placement.BucketSet
	// BytesPerSecond throttles the first copy, unless it is 0.
	BytesPerSecond int64
	// Progress, if not nil, gets the bytes copied so far.
	Progress func(bytes int64)
}

const (
	moveBatch = 2048 // rows in a transaction
	// The cutover is tried when a round has copied no more than cutoverRows, or after maxRounds.
	cutoverRows = 2 * moveBatch
	maxRounds   = 8
	// cutoverTimeout, in ms, limits how long new transactions queue behind a cutover that waits for an old one.
	cutoverTimeout = 500
	maxBackoff     = 8 * time.Second
)

// Move moves shards online: it copies their rows, then what has changed meanwhile, and the last changes under the database's
// placement lock. It waits for as long as long transactions hold that. After a failure or a crash the shards are whole in one
// of the groups, and Sweep cleans up the other. It runs on the meta leader, one at a time.
func (db *DB) Move(ctx context.Context, m Move) error {
	return db.exclusively(ctx, func() error {
		if err := db.sweep(ctx, m.Colocation); err != nil {
			return err
		}
		var database uint32
		err := db.Update(ctx, func(t *Txn) error {
			return t.UpdateColocation(ctx, m.Colocation, kv.Wait{}, func(c *placement.Colocation) (*placement.Colocation, error) {
				if err := m.check(c); err != nil {
					return nil, err
				}
				database = c.Database
				c.MarkStale(m.To)
				return c, nil
			})
		})
		if err == nil { // a deposed leader may still be copying or sweeping there
			err = db.grantor.Load().fence(ctx, []kv.GroupID{m.To})
		}
		if err == nil {
			err = db.Update(ctx, func(t *Txn) error {
				return (&mover{Move: m, db: db, source: t.branch(m.From), copied: map[kv.StorageID]bool{}}).run(ctx, database)
			})
		}
		if err != nil {
			return err
		}
		return db.sweep(ctx, m.Colocation)
	})
}

func (db *DB) exclusively(ctx context.Context, fn func() error) error {
	if !db.Leads() {
		return ErrNeedsLeader("moving shards")
	}
	select {
	case db.moving <- struct{}{}:
		defer func() { <-db.moving }()
		return fn()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *Move) check(c *placement.Colocation) error {
	if c == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "colocation group %d does not exist", m.Colocation)
	}
	var whole placement.BucketSet
	for _, s := range c.Shards {
		if s.Group == m.From && m.Buckets.Has(s.First) {
			whole.AddShard(s)
		}
	}
	if whole != m.Buckets || m.From == m.To {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the shards to move are not in group %d, or already in group %d", m.From, m.To)
	}
	return nil
}

type mover struct {
	Move
	db     *DB
	source *branch
	// marker is a view in the source that was opened before the last round. It keeps later deletions from garbage collection.
	marker int
	since  kv.Timestamp
	copied map[kv.StorageID]bool
	bytes  int64
}

func (m *mover) run(ctx context.Context, database uint32) error {
	defer m.dropOrphans(ctx)
	return m.db.retryingLocks(ctx, func() error {
		for range maxRounds {
			if rows, err := m.round(ctx); err != nil {
				return err
			} else if rows <= cutoverRows {
				break
			}
		}
		return m.db.Update(ctx, func(t *Txn) error {
			if err := m.cutOver(background.Mark(ctx), t, database); err != nil {
				return err
			}
			return t.recordCutover(ctx, m.From)
		})
	})
}

// retryingLocks repeats an attempt while it times out on a lock, with exponential backoff.
func (db *DB) retryingLocks(ctx context.Context, attempt func() error) error {
	for n := 0; ; n++ {
		err := attempt()
		if _, deadlock := errors.AsType[*kv.DeadlockError](err); !deadlock && !pgerr.Is(err, pgerr.TRDeadlockDetected) && !errors.Is(err, kv.ErrLockTimeout) {
			return err
		}
		if err := clock.Sleep(ctx, db.node.options.Clock, retry.Policy{First: tick, Max: maxBackoff}.Delay(n)); err != nil {
			return err
		}
	}
}

func (m *mover) cutOver(ctx context.Context, t *Txn, database uint32) error {
	w := kv.Wait{Timeout: cutoverTimeout}
	return t.UpdateColocation(ctx, m.Colocation, w, func(c *placement.Colocation) (*placement.Colocation, error) {
		if err := m.check(c); err != nil {
			return nil, err
		}
		if err := t.LockRelation(ctx, placementLock(database), kv.AccessExclusive, w); err != nil {
			return nil, err
		}
		if _, err := m.round(ctx); err != nil {
			return nil, err
		}
		for i, s := range c.Shards {
			if m.Buckets.Has(s.First) {
				c.Shards[i].Group = m.To
			}
		}
		c.Moves, c.Stale = c.Moves+1, []kv.GroupID{m.From}
		return c, nil
	})
}

// round copies what has changed since the last one, and all of a storage that is new.
func (m *mover) round(ctx context.Context) (rows int, err error) {
	rules := m.db.Placement().Rules(m.Colocation)
	if err := m.db.awaitDefinitions(ctx); err != nil {
		return 0, err
	}
	m.source.t.handles++
	marker := m.source.t.handles
	opened, err := m.source.call(ctx, &operation{kind: opOpenView, bucket: placement.AnyBucket, view: viewRef{id: marker}})
	if err != nil {
		return 0, err
	}
	for _, rule := range rules {
		ref := scanRef{options: kv.ScanOptions{Versions: true}, filter: &filter{*rule, m.Buckets}}
		if ref.deletions = m.copied[rule.Storage]; ref.deletions {
			ref.options.Since = m.since
		}
		m.copied[rule.Storage] = true
		err := m.source.eachBatch(ctx, ref, func(batch *kv.Batch) error {
			rows += batch.Len()
			return m.copy(ctx, batch)
		})
		if err != nil {
			return 0, err
		}
	}
	previous := m.marker
	m.marker, m.since = marker, opened.snapshot
	return rows, m.source.send(&operation{kind: opCloseView, number: uint64(previous)})
}

func (m *mover) copy(ctx context.Context, batch *kv.Batch) error {
	n, size := m.db.node, int64(len(batch.Keys)+len(batch.Values))
	began := n.now()
	if err := m.db.transfer(ctx, m.To, batch, func(i int) bool { return batch.Versions[i] == 0 }); err != nil {
		return err
	}
	n.Counters.MovedBytes.Add(size)
	if m.bytes += size; m.Progress != nil {
		m.Progress(m.bytes)
	}
	if m.BytesPerSecond == 0 || m.marker != 0 {
		return nil
	}
	return clock.Sleep(ctx, n.options.Clock, time.Duration(size)*time.Second/time.Duration(m.BytesPerSecond)-n.now().Sub(began))
}

// dropOrphans removes what was copied of storages that have been dropped meanwhile. A failure only wastes space.
func (m *mover) dropOrphans(ctx context.Context) {
	for id := range m.copied {
		if m.db.Placement().Rule(id) == nil {
			_ = m.db.Update(ctx, func(t *Txn) error { return t.branch(m.To).write(&operation{kind: opDropStorage, number: uint64(id)}) })
		}
	}
}

// eachBatch reads the latest keys of the filter's storage, with its large values.
func (b *branch) eachBatch(ctx context.Context, ref scanRef, fn func(*kv.Batch) error) error {
	for _, id := range storagesOf(&ref.filter.rule) {
		for in := b.newInput(id.Span(), ref); !in.result.done; {
			err := in.fetch(ctx, moveBatch)
			if err == nil && !in.drained() {
				err = fn(&in.result.rows)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// transfer writes or deletes keys of buckets that are not the group's, so that they need no locks.
func (db *DB) transfer(ctx context.Context, group kv.GroupID, batch *kv.Batch, deleted func(i int) bool) error {
	return db.Update(ctx, func(t *Txn) error {
		b := t.branch(group)
		if err := b.write(&operation{kind: opPut, key: commitKey(transferTag)}); err != nil {
			return err
		}
		for i := range batch.Len() {
			o := operation{kind: opPut, key: batch.Key(i), value: batch.Value(i)}
			if deleted(i) {
				o.kind, o.value = opDelete, nil
			}
			if err := b.write(&o); err != nil {
				return err
			}
		}
		return nil
	})
}

// Sweep deletes what an interrupted move has left in the groups of Colocation.Stale.
func (db *DB) Sweep(ctx context.Context, colocation uint32) error {
	return db.exclusively(ctx, func() error { return db.sweep(ctx, colocation) })
}

func (db *DB) sweep(ctx context.Context, colocation uint32) error {
	m := db.Placement()
	c := m.Colocation(colocation)
	if c == nil || len(c.Stale) == 0 {
		return nil
	}
	if err := db.grantor.Load().fence(ctx, c.Stale); err != nil {
		return err
	}
	return db.Update(ctx, func(t *Txn) error {
		for _, group := range c.Stale {
			foreign := c.Owned(group)
			for i := range foreign {
				foreign[i] = ^foreign[i]
			}
			for _, rule := range m.Rules(colocation) {
				ref := scanRef{options: kv.ScanOptions{KeysOnly: true}, filter: &filter{*rule, foreign}}
				err := t.branch(group).eachBatch(ctx, ref, func(batch *kv.Batch) error { return db.transfer(ctx, group, batch, func(int) bool { return true }) })
				if err != nil {
					return err
				}
			}
		}
		return t.UpdateColocation(ctx, colocation, kv.Wait{}, func(c *placement.Colocation) (*placement.Colocation, error) {
			if c != nil {
				c.Stale = nil
			}
			return c, nil
		})
	})
}

// Quiesce calls fn while no transaction uses a data group, so that its leader can change without an error for any client.
// New transactions of the group's databases wait meanwhile. It runs on the meta leader.
func (db *DB) Quiesce(ctx context.Context, group kv.GroupID, fn func() error) error {
	attempt := func() error {
		s := db.NewSession()
		defer s.Close()
		t := s.Begin(kv.TxnOptions{}).(*Txn)
		t.quiescing = true
		for _, c := range db.Placement().Colocations() {
			if slices.Contains(c.Groups(), group) {
				if err := t.LockRelation(ctx, placementLock(c.Database), kv.AccessExclusive, kv.Wait{Timeout: cutoverTimeout}); err != nil {
					return err
				}
			}
		}
		return fn()
	}
	return db.exclusively(ctx, func() error { return db.retryingLocks(ctx, attempt) })
}
