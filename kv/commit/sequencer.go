package commit

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// sequencer orders commits, makes them durable and makes them visible. A commit has four steps:
//
//  1. Admit stalls it while compactions are behind. The transaction then builds its Command, without a lock.
//  2. Under the commit mutex, write gives it the next timestamp, and adds its batch to the WAL and the memtable. A
//     leader also proposes its record to the Raft log. Nothing here waits for a disk.
//  3. Still under the mutex, the Pipeline updates its caches and counters, and publish marks the timestamp as applied.
//  4. Without the mutex, durable waits for the sync of the WAL or for a majority, and advances the visible timestamp.
//
// The waits of step 4 overlap, so one sync serves many commits (group commit). An asynchronous commit is visible after
// step 3, unless an earlier one is still waiting.
//
// The pipeline knows nothing of caches, storages or garbage.
type sequencer struct {
	commitLog commitLog

	Store  *store.Store
	Oracle *mvcc.Oracle
	Slots  *mvcc.Slots
	Stream *stream.Stream
	clock  clock.Clock

	mu struct { // the commit mutex
		sync.Mutex
		lastCommit    kv.Timestamp
		lastCommitEnd kv.Position
		ignoresClock  bool // timestamps come from another store's oracle, not the wall clock
	}
	member     member
	cellWrites cellWrites

	// openedAt and openedEnd are upper bounds on the timestamps and the commit stream positions of all commits made
	// before the store was opened.
	openedAt  kv.Timestamp
	openedEnd kv.Position

	exactFrom  atomic.Uint64 // older snapshots may see other commits here than on other replicas
	lastMove   atomic.Uint64 // the last commit with Command.Moves
	stalled    atomic.Bool   // compactions are behind
	asyncDirty atomic.Bool   // the WAL has writes for which no sync is under way
	commits    atomic.Int64
	removed    atomic.Int64 // garbage versions that commits have deleted
}

const (
	stallStep     = time.Millisecond // one step of a write stall
	maxStallSteps = 200
)

// Admit stalls a writer briefly while compactions are behind. The caller must not hold the commit mutex.
func (p *sequencer) Admit(ctx context.Context) error {
	for range maxStallSteps {
		if !p.stalled.Load() {
			return nil
		}
		c, stop := p.clock.After(stallStep)
		select {
		case <-c:
		case <-ctx.Done():
			stop()
			return ctx.Err()
		}
	}
	return nil
}

// write gives a command its timestamp, patches that into its batch, and writes the batch. The caller holds the commit
// mutex, and calls publish before it releases that.
func (p *sequencer) write(c *Command) error {
	if err := p.Store.Failed(); err != nil {
		return err
	}
	if err := p.stamp(c); err != nil {
		return err
	}
	if c.Moves { // before a reader can find the commit in the store
		p.lastMove.Store(uint64(max(c.TS, c.Decided)))
	}
	data := c.Batch.Repr()
	for i, end := range c.Patch {
		store.PatchTimestamp(data[:end], c.timestampOf(i))
	}
	for _, end := range c.Values {
		binary.BigEndian.PutUint64(data[end-8:end], uint64(c.lastTimestamp()))
	}
	c.cells = p.cellWrites.written.Load()
	if err := p.appendCommand(c); err != nil {
		return err
	}
	p.mu.lastCommit, p.mu.lastCommitEnd = c.TS, c.Entry.End
	return nil
}

// LastMove returns an upper bound on the last commit that has changed the key of a row.
func (p *sequencer) LastMove() kv.Timestamp {
	return max(kv.Timestamp(p.lastMove.Load()), p.openedAt)
}

// publish lets snapshots include a written command, at once or when it is durable.
func (p *sequencer) publish(c *Command) {
	ts := c.TS
	if c.Applied != nil {
		c.Applied(ts)
	}
	p.Oracle.Applied(ts, c.awaited())
	// New snapshots include the commit at once if a client may learn of it before it is durable. A commit whose
	// timestamp another store decided is exempt, since its readers take their snapshots from the shared oracle.
	if (!c.awaited() || c.Announced) && c.Decided == 0 {
		p.Oracle.Announce(ts)
	}
	p.commits.Add(1)
	if c.Removed > 0 {
		p.removed.Add(c.Removed)
	}
}

// appendCommand adds a command's entry in the commit stream (the change log that replication and backups read) to its
// batch, and applies the batch. A leader also proposes the command to the Raft log. The caller holds the commit mutex.
func (p *sequencer) appendCommand(c *Command) error {
	if err := p.completeRecord(c); err != nil {
		return store.Wrap("commit", err)
	}
	if err := p.Stream.Place(c.Batch, &c.Entry, cmp.Or(c.Decided, c.TS)); err != nil {
		return err
	}
	sync := c.Durability != kv.Async && !c.Proposed() // in a cluster the Raft log is synced instead of the WAL
	if err := p.apply(c.Batch, sync); err != nil {
		return err
	}
	if c.Proposed() {
		p.propose(c)
	}
	p.Stream.Placed(&c.Entry)
	if !sync {
		p.SyncSoon() // again, since a sync that began meanwhile does not know the new end
	}
	return nil
}

// applyBare applies a command that writes only unversioned keys, such as metadata or a sequence's state, and does not
// wait for a sync. Only commands that are replicated need a timestamp. The caller holds the commit mutex.
func (p *sequencer) applyBare(c *Command) error {
	if err := p.Store.Failed(); err != nil {
		return err
	}
	if !p.member.recording {
		if c.Entry.At <= p.Oracle.Last() {
			return p.appendCommand(c)
		}
		c.Redone = []kv.Timestamp{c.Entry.At}
	}
	if err := p.stamp(c); err != nil {
		return err
	}
	if err := p.appendCommand(c); err != nil {
		return err
	}
	p.Oracle.Applied(c.TS, false)
	return nil
}

func (p *sequencer) apply(b *pebble.Batch, sync bool) error {
	var err error
	if sync {
		err = p.Store.ApplyNoSyncWait(b, pebble.Sync)
	} else {
		err = p.Store.Apply(b, pebble.NoSync)
		p.asyncDirty.Store(true)
	}
	if err != nil {
		p.Store.Fail(fmt.Errorf("apply: %w", err))
	}
	return p.Store.Failed()
}

// durable waits until a command has reached its requested durability, and makes it visible.
func (p *sequencer) durable(c *Command) error {
	switch {
	case c.Durability == kv.Async:
		return nil
	case !c.awaited():
		return p.await(c.tenure, c.ticket, kv.LocalSync)
	case c.Proposed():
		if err := p.await(c.tenure, c.ticket, kv.Sync); err != nil {
			return err
		}
		p.MarkReplicated(c.TS)
	default:
		if err := p.Store.AwaitSync(c.Batch); err != nil {
			p.Store.Fail(fmt.Errorf("sync of the log: %w", err))
		}
		if err := p.Store.Failed(); err != nil {
			p.Oracle.Wake()
			return err
		}
	}
	p.Oracle.Durable(c.TS)
	p.cellWrites.durable(c.cells)
	p.Stream.Durable(c.Entry.End)
	if c.Durability == kv.RemoteApply && c.Proposed() {
		return p.await(c.tenure, c.ticket, kv.RemoteApply)
	}
	return nil
}

// SyncLog waits until everything applied so far is durable: in the WAL, and on a majority if the store is a Raft
// leader. It makes commits visible to snapshots before it exposes them to readers of the commit stream, since those
// readers may query the committed rows.
func (p *sequencer) SyncLog() error {
	cells := p.cellWrites.written.Load()
	p.mu.Lock()
	end, _ := p.Stream.Ends()
	applied, alone := p.Oracle.NewestApplied(), !p.InCluster()
	p.mu.Unlock()
	if err := p.syncStore(); err != nil {
		return err
	}
	if alone {
		p.Oracle.Durable(applied)
	}
	if err := p.awaitAll(); err != nil {
		return err
	}
	p.cellWrites.durable(cells)
	p.Stream.Durable(end)
	return nil
}

// syncStore waits until the store's WAL is on disk.
func (p *sequencer) syncStore() error {
	if err := p.Store.Failed(); err != nil {
		return err
	}
	if err := p.Store.LogData(nil, pebble.Sync); err != nil {
		p.Store.Fail(fmt.Errorf("sync of the log: %w", err))
	}
	return p.Store.Failed()
}

// SyncSoon schedules a sync of the WAL, as for an asynchronous commit.
func (p *sequencer) SyncSoon() { p.asyncDirty.Store(true) }

// FlushAsync makes asynchronous commits durable.
func (p *sequencer) FlushAsync() error {
	if p.asyncDirty.Swap(false) {
		return p.SyncLog()
	}
	return nil
}

// Mark returns a consistent pair: the position at which the commit stream ends, and the snapshot that sees exactly the
// commits before that position.
func (p *sequencer) Mark() (kv.Position, kv.Timestamp) {
	p.mu.Lock()
	defer p.mu.Unlock()
	end, _ := p.Stream.Ends()
	return end, p.Oracle.NewestApplied()
}

// Stop rejects further commands; callers may still wait for those already applied. It also lowers the persisted upper
// bound on timestamps to the last one used, so that timestamps after a restart are not ahead of the clock.
func (p *sequencer) Stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.Store.Update(func(b *pebble.Batch) error { // after an error the higher ceiling stays
		return b.Set(metaKey(tagTime), metaValue(uint64(p.Oracle.Last())), nil)
	})
	p.Store.Stop()
}
