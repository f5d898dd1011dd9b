package txn

import (
	"context"
	"encoding/binary"
	"slices"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

func (t *txn) Commit(ctx context.Context) (kv.Timestamp, error) {
	if !t.open {
		return 0, kv.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if err := t.lastRun(); err != nil {
		return 0, err
	}
	if t.serial != nil {
		if err := t.serial.Prepare(); err != nil {
			return 0, err
		}
	}
	pipeline := t.s.db.pipeline
	if len(t.buf.ops) == 0 && len(t.runs) == 0 && !t.changesMore() {
		if err := t.WaitVisible(ctx); err != nil { // a writer need not: its commit follows all that it read in the WAL
			return 0, err
		}
		if t.serial != nil {
			t.serial.Committed(pipeline.Oracle.Snapshot())
		}
		t.runHooks(pipeline.Oracle.Visible())
		syncs := t.syncs && t.options.Durability != kv.Async
		t.finish(t.s.dependency(), kv.Committed)
		if syncs {
			return 0, pipeline.SyncLog()
		}
		return 0, nil
	}
	if err := t.room(len(t.buf.data)); err != nil {
		return 0, err
	}
	if err := pipeline.Admit(ctx); err != nil {
		return 0, err
	}
	c := &t.cmd
	if err := t.apply(ctx, c); err != nil {
		return 0, err
	}
	if len(t.runs) > 0 {
		t.db().large.Add(1)
	}
	t.xid = 0 // applying the commit has already marked the XID as ended
	t.s.depend(c.TS)
	t.release(c.TS)
	t.publishStaged(c)
	err := t.awaitDurable(ctx, c)
	pipeline.EndCreation(t.ids)
	t.end(kv.Committed)
	pipeline.Store.Discard(c.Batch)
	c.Batch = nil
	clear(c.Installs)
	if err != nil {
		return 0, err
	}
	return c.TS, nil
}

// apply builds the commit's batch and passes it to the commit pipeline.
func (t *txn) apply(ctx context.Context, c *commit.Command) error {
	shipped, err := t.ship(ctx)
	if err == nil {
		if err = t.build(c); err == nil {
			err = t.db().pipeline.Apply(c)
		}
		if err != nil {
			t.db().pipeline.Store.Discard(c.Batch)
			c.Batch = nil
		}
	}
	if err != nil || !c.Proposed() {
		shipped.scrap()
	}
	return err
}

// changesMore reports whether the transaction has effects other than row writes that its commit must log: it is
// prepared or replayed, has entries for the commit stream, or has created or dropped a storage.
func (t *txn) changesMore() bool {
	if t.record != nil || t.redone != nil || t.log.Size() > 0 {
		return true
	}
	for _, e := range t.events {
		if e.hook == nil {
			return true
		}
	}
	return false
}

func (t *txn) db() *DB { return t.s.db }

// build fills c with the Pebble batch that commits the transaction. It runs before the commit mutex is taken, so the
// commit timestamp is left blank, and c records the offsets at which to patch it in.
func (t *txn) build(c *commit.Command) error {
	pipeline := t.s.db.pipeline
	*c = commit.Command{
		Batch: t.batch(), XID: t.xid, Also: t.also, Durability: t.options.Durability, Safe: pipeline.Slots.Safe(),
		Patch: c.Patch[:0], Values: c.Values[:0], Installs: c.Installs[:0], Runs: c.Runs[:0],
		Writes: t.writes(), Redone: t.stamps, Merged: c.Merged[:0], Decided: t.decision.at, Backdated: t.decision.version,
		Moves: t.moved || t.record != nil || t.redone != nil, // restored and replayed writes may have lost that mark
	}
	if len(t.events) > 0 || t.serial != nil {
		c.Applied, c.Announced = t.applied, len(t.events) > 0
	}
	if n := len(t.buf.nodes); n > threshold.MaxCachedCommitRows {
		c.Patch, c.Installs = slices.Grow(c.Patch, n), slices.Grow(c.Installs, n)
	}
	b := c.Batch
	large := len(t.buf.nodes) > threshold.MaxCachedCommitRows || len(t.runs) > 0
	left := dirtyTracker{existing: t.existing}
	merged := len(t.stamps) > 1 && len(t.runs) == 0 // with spilled writes, all commits become visible together
	t.buf.linkPending(noLimit)
	for n := t.buf.head[0]; n != noNode; n = t.buf.next(n) {
		o := t.buf.seen(n, noLimit)
		if o == nil {
			continue
		}
		var err error
		if merged {
			err = t.addMerged(c, o, large, &left)
		} else {
			err = t.addVersion(c, o, large, &left)
		}
		if err != nil {
			return err
		}
	}
	c.Dirty = left.end()
	for i := range t.runs {
		c.Dirty = append(c.Dirty, t.runs[i].dirty...)
		e := t.runs[i].entry
		e.State = mvcc.RunCommitted
		value := e.Encode()
		if err := b.Set(mvcc.RunKey(e.First), value, nil); err != nil {
			return store.Wrap("commit", err)
		}
		c.Values = append(c.Values, b.Len())
		c.Runs = append(c.Runs, e)
	}
	for _, e := range t.events {
		if e.retainer != nil {
			if err := c.Record(e.retainer); err != nil {
				return err
			}
		}
	}
	if err := pipeline.LogCommit(b, t.xid); err != nil {
		return err
	}
	t.ids = t.created(0)
	if err := pipeline.AdoptStorages(b, t.ids); err != nil {
		return err
	}
	c.Created, c.Dropped = t.ids, t.dropped()
	if err := pipeline.DropStorages(b, c.Dropped); err != nil {
		return err
	}
	if t.record != nil {
		if err := pipeline.ForgetPrepared(b, t.record); err != nil {
			return err
		}
	}
	return t.draft(c)
}

// addVersion adds the buffered write o to the commit's batch as a new row version. A small commit also updates the row
// cache, and deletes the key's obsolete versions that the cache knows of. A large one only replaces what is
// cached, and records the key in left for later garbage collection.
func (t *txn) addVersion(c *commit.Command, o *op, large bool, left *dirtyTracker) error {
	pipeline, b := t.s.db.pipeline, c.Batch
	key, payload := t.buf.key(o.node), t.buf.value(o)
	d := b.SetDeferred(len(key)+store.SuffixLen+1, len(payload)+1)
	store.AppendVersion(d.Key[:0], key, 0, store.Committed)
	mvcc.AppendValue(d.Value[:0], o.flags, payload)
	if err := d.Finish(); err != nil {
		return store.Wrap("commit", err)
	}
	c.Patch = append(c.Patch, b.Len()-len(d.Value)-uvarintLen(len(d.Value)))
	if large {
		left.add(key, o.flags)
		c.Installs = append(c.Installs, commit.Install{Key: key, Version: mvcc.Version{Flags: o.flags, Value: payload}, Large: true})
		return nil
	}
	c.Installs = append(c.Installs, commit.Install{Key: key, Version: mvcc.Version{Flags: o.flags, Value: payload}})
	if o.flags&mvcc.First != 0 {
		return nil
	}
	t.garbage, _ = pipeline.Cache.Garbage(t.garbage[:0], key, pipeline.Slots.SafeFor(key), &pipeline.Retention)
	for _, old := range t.garbage {
		t.key = store.AppendVersion(t.key[:0], key, old.TS, old.Kind)
		_ = b.SingleDelete(t.key, nil)
		c.Removed++
	}
	return nil
}

// addMerged adds a key's versions to the batch of a follower that replays several commits at once: the key's last
// operation in each commit, oldest first.
func (t *txn) addMerged(c *commit.Command, o *op, large bool, left *dirtyTracker) error {
	earlier := o.older
	for earlier >= 0 && t.buf.ops[earlier].command == o.command {
		earlier = t.buf.ops[earlier].older
	}
	if earlier >= 0 {
		if err := t.addMerged(c, &t.buf.ops[earlier], large, left); err != nil {
			return err
		}
	}
	if err := t.addVersion(c, o, large, left); err != nil {
		return err
	}
	c.Merged, c.Installs[len(c.Installs)-1].Replaces = append(c.Merged, o.command), earlier >= 0
	return nil
}

// writes returns the number of the transaction's writes.
func (t *txn) writes() int {
	n := len(t.buf.ops)
	for i := range t.runs {
		n += int(t.runs[i].entry.Last-t.runs[i].entry.First) + 1 + t.runs[i].extraWrites
	}
	return n
}

// draft prepares the commit's entry for the commit stream (the logical log), all but its position, and adds it to c. On
// a leader it also adds what is needed to undo the commit if it is not replicated.
func (t *txn) draft(c *commit.Command) (err error) {
	pipeline := t.s.db.pipeline
	if r := t.redone; r != nil {
		c.Entry, err = t.log.Draft(c.Batch, r.Kept)
		c.Entry.End, c.Entry.Time, c.Inexact = r.End, r.Time, t.db().replica.unprepared
		return err
	}
	if (len(t.runs)+len(t.ids)+len(c.Dropped) > 0 || t.record != nil) && pipeline.InCluster() {
		if c.Undo, err = pipeline.Undo(c.Batch); err != nil {
			return err
		}
	}
	if c.Entry, err = t.log.Draft(c.Batch, pipeline.Stream.Held()); t.record != nil {
		c.Entry.XID = t.xid // even if it changed nothing, since the followers must end their prepared copies
	}
	if c.Entry.Met = t.existing; t.decision.short {
		c.Entry.Decided, c.Entry.Body = true, binary.BigEndian.AppendUint64(nil, uint64(t.decision.at))
	}
	return err
}

// batch returns a new batch, presized for a large buffer.
func (t *txn) batch() *pebble.Batch {
	n := len(t.buf.nodes)
	if n <= threshold.MaxCachedCommitRows {
		return t.db().store.NewBatch()
	}
	return t.db().store.DB.NewBatchWithSize(len(t.buf.data) + n*(store.SuffixLen+entryBytes))
}

// entryBytes is the least overhead of an entry in a batch, such as its kind and two lengths.
const entryBytes = 5

func uvarintLen(n int) int {
	var b [binary.MaxVarintLen64]byte
	return binary.PutUvarint(b[:], uint64(n))
}
