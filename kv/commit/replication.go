package commit

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
	"datapunk/kv/stream"

	"github.com/cockroachdb/pebble/v2"
)

// member is the replication state of the commit pipeline (decision 023). The leader applies a commit as a single node
// does, and then proposes its record to the Raft log. A follower redoes the committed records. Stream positions are the
// same on all nodes, and so are timestamps (timestamps.go).
//
// Invariants:
//
//	C1  Records are proposed under the commit mutex, so the Raft log has them in the store's order.
//	C2  The batch of a record updates the applied mark, so the store knows its last record after a crash.
//	C3  Every commit of a leader has a record, and the GC horizon never passes the last one that a majority has.
//	    So all later commits can be rolled back: versions by their timestamps, other keys from undo records.
type member struct {
	following atomic.Bool
	tenure    atomic.Pointer[tenure] // set some time before recording, so that commits can prepare their records
	holding   sync.Mutex             // held from reading the stream's holds until their record is proposed
	revealed  atomic.Uint64          // the last ticket passed to Reveal

	// These are guarded by the commit mutex.
	recording    bool
	ticket       uint64         // identifies the last proposed record, for waits
	undoable     []kv.Timestamp // the timestamps of the undo records
	head         []byte
	unreplicated []unreplicated // oldest first; some may be visible by now

	replicated struct {
		sync.Mutex
		slot *mvcc.Slot
	}
}

// unreplicated is a commit that the leader has applied and proposed, and that becomes visible once a majority has it.
// ticket identifies its Raft proposal.
type unreplicated struct {
	ticket uint64
	at     kv.Timestamp
}

type tenure struct {
	kv.Tenure
	ctx  context.Context // ends with the store
	term uint64
}

// mark records how far a store has applied the replicated records (the "applied mark"). end is the commit stream
// position after the last one. term is the Raft term if the store was the leader when it applied that record, and
// otherwise 0.
type mark struct {
	end  kv.Position
	term uint64
}

// Resume is the point from which a restarted member reads the Raft log: the store has all entries up to Index. On a
// leader, At and End are the timestamp and end position of a record that a majority has, no earlier than the records of
// that entry. A rollback of unreplicated commits never goes back beyond it.
type Resume struct {
	Index uint64
	At    kv.Timestamp
	End   kv.Position
}

var markKey, resumeKey = metaKey(tagMark), metaKey(tagResume)

func metaKey(tag byte) []byte { return store.AppendBare(nil, mvcc.MetaKey(tag)) }

func (m mark) write(b *pebble.Batch) error {
	var value [16]byte
	binary.BigEndian.PutUint64(value[:], uint64(m.end))
	binary.BigEndian.PutUint64(value[8:], m.term)
	return b.Set(markKey, value[:], nil)
}

func (r Resume) write(b *pebble.Batch) error {
	return b.Set(resumeKey, slices.Concat(metaValue(r.Index), metaValue(uint64(r.At)), metaValue(uint64(r.End))), nil)
}

// Following reports whether the store is a follower, which replays another store's commits.
func (p *sequencer) Following() bool { return p.member.following.Load() }

// Tenure returns the handle for proposing Raft records in the store's current term as leader, or nil if it does not
// lead.
func (p *sequencer) Tenure() kv.Tenure {
	if t := p.member.tenure.Load(); t != nil {
		return t.Tenure
	}
	return nil
}

// InCluster reports whether the store is a follower or a leader.
func (p *sequencer) InCluster() bool { return p.Following() || p.Tenure() != nil }

// startRecording makes a new leader generate a Raft record for each commit from now on. first is the first log entry of
// its term. As an exception, it syncs the WAL under the commit mutex: no record may reach the Raft log while a crash
// could still lose earlier writes.
func (p *sequencer) startRecording(first kv.LogEntry) (r Resume, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r.Index, r.At = first.Index, p.Oracle.NewestApplied()
	r.End, _ = p.Stream.Ends()
	if err := p.BreakCommitLog(); err != nil {
		return r, err
	}
	if err := p.Store.Update(func(b *pebble.Batch) error { return errors.Join(mark{end: r.End}.write(b), r.write(b)) }); err != nil {
		return r, err
	}
	if err := p.syncStore(); err != nil {
		return r, err
	}
	p.Stream.Durable(r.End)
	p.Stream.Join(0)
	p.member.replicated.slot = p.Slots.Add()
	p.Slots.Retain(p.member.replicated.slot, r.At)
	p.member.recording = true
	return r, nil
}

// MarkReplicated records that a majority has the records up to a timestamp, so that the GC horizon may advance to it.
func (p *sequencer) MarkReplicated(at kv.Timestamp) {
	a := &p.member.replicated
	a.Lock()
	defer a.Unlock()
	if at > a.slot.Snapshot() {
		p.Slots.Keep(a.slot, at)
	}
}

// completeRecord fills in the timestamp and end position of a command's replication record. It adds to the batch the
// store's new applied position (mark), and on a leader the undo record. The caller holds the commit mutex.
func (p *sequencer) completeRecord(c *Command) error {
	m, r := &p.member, &c.Entry.Record
	switch written, _ := p.Stream.Ends(); {
	case m.recording:
		c.tenure = m.tenure.Load()
		r.Kind, r.At, r.End = max(r.Kind, stream.Commit), c.TS, written+kv.Position(r.Size)+kv.CommitLen
		if len(c.Undo) > 0 {
			m.undoable = append(m.undoable, c.TS)
			if err := c.Batch.Set(undoKey(c.TS), c.Undo, nil); err != nil {
				return err
			}
		}
		return mark{r.End, c.tenure.term}.write(c.Batch)
	case r.End != 0: // a follower is redoing it
		return mark{end: r.End}.write(c.Batch)
	case p.Following():
		r.End = written
	}
	return nil
}

// propose appends the record of an applied command to the Raft log. The caller holds the commit mutex, so that the log
// has the records in commit order.
func (p *sequencer) propose(c *Command) {
	m, r := &p.member, &c.Entry.Record
	m.head = r.AppendHead(m.head[:0])
	m.ticket = c.tenure.Propose(m.head, r.Body)
	if c.ticket = m.ticket; c.awaited() {
		visible, n := p.Oracle.Visible(), 0
		for n < len(m.unreplicated) && m.unreplicated[n].at <= visible {
			n++
		}
		m.unreplicated = append(slices.Delete(m.unreplicated, 0, n), unreplicated{c.ticket, c.TS})
	}
}

// Reveal makes a leader's commits visible up to the Raft proposal that ticket identifies, which a majority has
// acknowledged. Each committing session does this too when it wakes up, but a follower may show the commit to a client
// before then.
func (p *sequencer) Reveal(ticket uint64) {
	m := &p.member
	if ticket <= m.revealed.Load() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range slices.Backward(m.unreplicated) {
		if h.ticket <= ticket {
			p.Oracle.Durable(h.at)
			break
		}
	}
	m.revealed.Store(max(ticket, m.revealed.Load()))
}

// Proposed reports whether Apply has proposed the command to a Raft log.
func (c *Command) Proposed() bool { return c.tenure != nil }

// await waits until the Raft proposal that ticket identifies is as durable as d requires. If the leader term t has
// ended, it makes all further calls on the store fail.
func (p *sequencer) await(t *tenure, ticket uint64, d kv.Durability) error {
	if err := t.Await(t.ctx, ticket, d); err != nil {
		p.Depose()
		return fmt.Errorf("%w: %w", kv.ErrDeposed, kv.ErrClosed)
	}
	return nil
}

// awaitAll waits until a majority has all proposed records, if the store leads.
func (p *sequencer) awaitAll() error {
	t := p.member.tenure.Load()
	if t == nil {
		return nil
	}
	p.mu.Lock()
	recording, ticket, at := p.member.recording, p.member.ticket, p.Oracle.NewestApplied()
	p.mu.Unlock()
	if !recording {
		return nil
	}
	if err := p.await(t, ticket, kv.Sync); err != nil {
		return err
	}
	p.MarkReplicated(at)
	p.Oracle.Durable(at)
	return nil
}

// AwaitRemoteApply waits until the followers have applied all proposed records, as synchronous_commit = remote_apply
// does.
func (p *sequencer) AwaitRemoteApply() error {
	p.mu.Lock()
	recording, ticket := p.member.recording, p.member.ticket
	p.mu.Unlock()
	if !recording {
		return nil
	}
	return p.await(p.member.tenure.Load(), ticket, kv.RemoteApply)
}

// Depose shuts the store down after it has lost the Raft leadership. Every call then fails, including those that are
// waiting for a commit to become visible.
func (p *sequencer) Depose() {
	p.Stop()
	p.Oracle.Wake()
}

// applyMeta applies the metadata writes that fill adds to a batch, without a sync. fill may be nil. In a cluster, r is
// the replication record of the change, which a leader proposes and a follower is replaying.
func (p *sequencer) applyMeta(r stream.Record, fill func(*pebble.Batch) error) error {
	return p.applyMetaAfter(0, r, fill)
}

// applyMetaAfter is like applyMeta, but a leader first leaves enough timestamps unused for a follower to replay the
// given number of writes, such as those of a prepared transaction.
func (p *sequencer) applyMetaAfter(writes int, r stream.Record, fill func(*pebble.Batch) error) (err error) {
	c := Command{Batch: p.Store.NewBatch(), Durability: kv.Async, Entry: stream.Draft{Record: r}, Writes: writes}
	defer p.Store.Discard(c.Batch)
	if fill != nil {
		if err := fill(c.Batch); err != nil {
			return store.Wrap("write", err)
		}
	}
	if p.Tenure() != nil {
		if c.Undo, err = p.Undo(c.Batch); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.applyBare(&c)
}

// MarkApplied records in a follower's store that it has applied the Raft log up to the end of r.
func (p *sequencer) MarkApplied(r *stream.Record) error {
	return p.applyMeta(stream.Record{Kind: r.Kind, End: r.End, At: r.At}, nil)
}

// AnnounceHolds replicates the commit stream's holds: the positions from which readers, such as replication slots, need
// it retained. It does nothing unless the store is the leader.
func (p *sequencer) AnnounceHolds() error {
	if p.Tenure() == nil {
		return nil
	}
	p.member.holding.Lock()
	defer p.member.holding.Unlock()
	return p.Stream.ProposeHolds(func(body []byte) error { return p.applyMeta(stream.Record{Kind: stream.Holds, Body: body}, nil) })
}

// SaveResume durably records where a restart continues with the Raft log. It deletes the undo records of the commits up
// to that point, which can no longer be rolled back.
func (p *sequencer) SaveResume(r Resume) error {
	m := &p.member
	p.mu.Lock()
	n, _ := slices.BinarySearch(m.undoable, r.At+1)
	done := slices.Clone(m.undoable[:n])
	m.undoable = slices.Delete(m.undoable, 0, n)
	p.mu.Unlock()
	err := p.Store.Update(func(b *pebble.Batch) (err error) {
		for _, ts := range done {
			err = errors.Join(err, b.Delete(undoKey(ts), nil))
		}
		return errors.Join(err, r.write(b))
	})
	if err != nil {
		return err
	}
	return p.syncStore()
}
