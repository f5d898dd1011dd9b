package shard

import (
	"context"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/shard/placement"
)

// Move is a request to move some hash buckets of a colocation, with their rows, from one Raft group to another.
type Move struct {
	Colocation uint32
	From, To   kv.GroupID
	// Buckets lists the buckets to move. They must make up whole shards that the group From owns.
	Buckets placement.BucketSet
	// BytesPerSecond throttles the initial copy; 0 means unlimited.
	BytesPerSecond int64
}

const (
	// A move freezes the shards and switches them to the new group (the cutover) once a catch-up round copies at most
	// cutoverRows rows, or after maxRounds rounds.
	cutoverRows = 2 * moveBatch
	maxRounds   = 8
	// cutoverTimeout, in ms, limits how long the last step of a move waits for running DDL on the colocation, since new
	// DDL queues behind it meanwhile.
	cutoverTimeout = 500
)

// Move moves shards online: an initial copy, catch-up rounds for concurrent changes, and a last round while the shards
// are frozen. It waits for transactions that have locks or writes in them. After a failure or crash one group has the
// complete shards, and Sweep cleans up the other. Moves run one at a time, on the meta leader.
func (db *DB) Move(ctx context.Context, m Move) error {
	return db.exclusively(ctx, func() error {
		if err := db.sweep(ctx, m.Colocation); err != nil {
			return err
		}
		err := db.Update(ctx, func(t *Txn) error {
			return t.UpdateColocation(ctx, m.Colocation, kv.Wait{}, func(c *placement.Colocation) (*placement.Colocation, error) {
				if err := m.check(c); err != nil {
					return nil, err
				}
				c.MarkStale(m.To)
				return c, nil
			})
		})
		if err == nil { // a deposed leader may still be copying or sweeping there
			err = db.grantor.Load().fence(ctx, []kv.GroupID{m.To})
		}
		if err == nil {
			err = (&mover{Move: m, db: db, copied: map[kv.StorageID]bool{}}).run(ctx)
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
	return checkRestored(c)
}

type mover struct {
	Move
	db *DB
	// since is the snapshot up to which the last round has copied. Holding it keeps later tombstones from being garbage
	// collected, so that the next round can find the deleted rows.
	since  *Snapshot
	copied map[kv.StorageID]bool
	bytes  int64
}

func (m *mover) run(ctx context.Context) error {
	defer m.dropOrphans(ctx)
	defer func() { m.db.node.ReleaseSnapshot(m.since) }()
	return m.db.untilDrained(ctx, func(limit time.Duration) error {
		return m.db.Update(ctx, func(t *Txn) error {
			for range maxRounds {
				if err := t.awaitLongTransactions(ctx, m.From, commit.Claim{Colocation: m.Colocation, Buckets: m.Buckets}, limit); err != nil {
					return err
				}
				if rows, err := m.round(ctx); err != nil {
					return err
				} else if rows <= cutoverRows {
					break
				}
			}
			if err := m.cutOver(background.Mark(ctx), t, limit); err != nil {
				return err
			}
			return t.recordCutover(ctx, m.From)
		})
	})
}

func (m *mover) cutOver(ctx context.Context, t *Txn, limit time.Duration) error {
	// Locking the colocation's record excludes the transactions that create or drop one of its storages.
	if err := t.LockRow(ctx, placement.ColocationKey(m.Colocation), kv.Exclusive, kv.Wait{Timeout: cutoverTimeout}); err != nil {
		return err
	}
	return t.UpdateColocation(ctx, m.Colocation, kv.Wait{}, func(c *placement.Colocation) (*placement.Colocation, error) {
		if err := m.check(c); err != nil {
			return nil, err
		}
		c.CountMove(m.From)
		if err := t.freeze(ctx, m.From, commit.Claim{Colocation: c.ID, Moves: c.Moves, Buckets: m.Buckets}, limit); err != nil {
			return nil, err
		}
		if _, err := m.round(ctx); err != nil {
			return nil, err
		}
		arrival, err := m.db.node.clock.Now(ctx)
		for i, s := range c.Shards {
			if m.Buckets.Has(s.First) {
				c.Shards[i].Group, c.Shards[i].Arrival = m.To, arrival
			}
		}
		return c, err
	})
}

// round runs one copy round of the move, and returns the number of rows copied. It sends the target group the changes
// since the last round, and all rows of storages that no earlier round has copied.
func (m *mover) round(ctx context.Context) (rows int64, err error) {
	n, rules := m.db.node, m.db.Placement().Rules(m.Colocation)
	if err := m.db.awaitDefinitions(ctx); err != nil {
		return 0, err
	}
	s, err := n.TakeSnapshot(ctx)
	if err != nil {
		return 0, err
	}
	defer func() { n.ReleaseSnapshot(s) }()
	began := n.now()
	for _, rule := range rules {
		r := pageRequest{Rule: *rule, Buckets: m.Buckets, At: s.At, To: m.To}
		if m.copied[rule.Storage] {
			r.Since = m.since.At
		}
		m.copied[rule.Storage] = true
		err := m.db.eachPage(ctx, m.From, r, func(page pageResult) error {
			rows += page.Rows
			return m.account(ctx, page.Bytes, began)
		})
		if err != nil {
			return 0, err
		}
	}
	m.since, s = s, m.since
	return rows, nil
}

// account adds bytes to the move's progress. During the initial copy, which started at began, it also sleeps as needed
// to keep to BytesPerSecond.
func (m *mover) account(ctx context.Context, bytes int64, began time.Time) error {
	n := m.db.node
	n.Counters.MovedBytes.Add(bytes)
	m.bytes += bytes
	if m.BytesPerSecond == 0 || m.since != nil {
		return nil
	}
	due := time.Duration(float64(m.bytes) / float64(m.BytesPerSecond) * float64(time.Second))
	return clock.Sleep(ctx, n.options.Clock, due-n.now().Sub(began))
}

// dropOrphans removes the copies of storages that were dropped during the move. A failure only wastes space.
func (m *mover) dropOrphans(ctx context.Context) {
	for id := range m.copied {
		if m.db.Placement().Rule(id) == nil {
			_ = m.db.Update(ctx, func(t *Txn) error { return t.branch(m.To).write(&operation{kind: opDropStorage, number: uint64(id)}) })
		}
	}
}

// Sweep deletes the rows that an interrupted move left in groups that do not own them.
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
	if err := db.awaitDefinitions(ctx); err != nil {
		return err
	}
	for _, group := range c.Stale {
		all, owned := placement.AllBuckets(), c.Owned(group)
		for _, rule := range m.Rules(colocation) {
			r := pageRequest{Rule: *rule, Buckets: all.Without(&owned), To: group}
			if err := db.eachPage(ctx, group, r, func(pageResult) error { return nil }); err != nil {
				return err
			}
		}
	}
	return db.Update(ctx, func(t *Txn) error {
		return t.UpdateColocation(ctx, colocation, kv.Wait{}, func(c *placement.Colocation) (*placement.Colocation, error) {
			if c != nil {
				c.Stale = nil
			}
			return c, nil
		})
	})
}
