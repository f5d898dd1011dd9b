package commit

import (
	"encoding/binary"
	"errors"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// commitLog is the durable record of which transactions have committed, like PostgreSQL's pg_xact. Each commit writes
// its XID into a ring of keys, so an XID from before the last start that is not there has aborted.
//
// That holds only while every commit is recorded. A cluster member records none, since its commits may be decided
// elsewhere or taken back, and neither do older releases. So the covered range of XIDs is stored with each new XID
// ceiling, and counts only if its end is still the ceiling at the next start.
type commitLog struct {
	since  kv.XID      // the first XID that is covered
	opened kv.XID      // the first XID of this run
	broken atomic.Bool // a commit of this run may be missing
}

// commitSlots is the size of the ring. The margin beyond statusHistory keeps a slow commit from overwriting a newer one.
const commitSlots = 2 * statusHistory

func commitKey(x kv.XID) []byte {
	return store.AppendBare(nil, binary.BigEndian.AppendUint32(mvcc.MetaKey(tagCommitted), uint32(x%commitSlots)))
}

func (l *commitLog) open(s *Pipeline) error {
	l.opened = kv.XID(s.ids.xid.next)
	l.since = l.opened
	covered, err := read(s.Store, metaKey(tagCovered))
	if len(covered) == 16 && kv.XID(binary.BigEndian.Uint64(covered[8:])) == l.opened {
		l.since = kv.XID(binary.BigEndian.Uint64(covered))
	}
	return err
}

// writeCounter persists a counter's ceiling, and extends the commit log's range up to that of XIDs.
func (s *Pipeline) writeCounter(b *pebble.Batch, c *counter) error {
	if c != &s.ids.xid || s.commitLog.broken.Load() {
		return c.write(b)
	}
	return errors.Join(c.write(b), b.Set(metaKey(tagCovered), append(metaValue(uint64(s.commitLog.since)), metaValue(c.ceiling)...), nil))
}

// BreakCommitLog records that transactions commit without LogCommit from now on.
func (p *sequencer) BreakCommitLog() error {
	if p.commitLog.broken.Swap(true) {
		return nil
	}
	return p.Store.Update(func(b *pebble.Batch) error { return b.Delete(metaKey(tagCovered), nil) })
}

func (s *Pipeline) logsCommit(x kv.XID) bool {
	return x != 0 && !s.commitLog.broken.Load() && x+statusHistory >= s.NextXID()
}

// LogCommit adds the record of a transaction's commit to its batch.
func (s *Pipeline) LogCommit(b *pebble.Batch, x kv.XID) error {
	if !s.logsCommit(x) {
		return nil
	}
	return store.Wrap("commit", b.Set(commitKey(x), metaValue(uint64(x)), nil))
}

// loggedFate returns the outcome of a transaction that began before the last start, and is not in progress.
func (s *Pipeline) loggedFate(x kv.XID) kv.Fate {
	l := &s.commitLog
	if x < l.since || x >= l.opened || x+statusHistory < s.NextXID() {
		return kv.Unknown
	}
	switch value, err := read(s.Store, commitKey(x)); {
	case len(value) == 8 && kv.XID(binary.BigEndian.Uint64(value)) == x:
		return kv.Committed
	case err != nil || l.broken.Load():
		return kv.Unknown
	}
	return kv.Aborted
}
