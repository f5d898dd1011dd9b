package core

import (
	"time"

	"datapunk/cluster/consensus/logfile"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// disk is the writes that are under way. While one runs, all that comes joins the next.
type disk struct {
	next, running *write
	since         time.Duration // of the last progress, while there are writes
	state         logfile.State // of the last batch that was taken
	idleTicks     int
	full          bool
	fullSince     time.Duration
}

type write struct {
	logfile.Batch
	bytes int
	then  []*pb.Message // K1
}

func (d *disk) busy() bool { return d.next != nil || d.running != nil }

// clogged tells that so much waits for the disk that a follower takes no more.
func (d *disk) clogged() bool {
	return d.next != nil && (d.next.bytes > 2*flightBytes || len(d.next.then) > 8*flightAppends)
}

// troubled tells that the disk has been full or stuck for a time.
func (c *Core) troubled(span time.Duration) bool {
	d := &c.disk
	return d.full && c.now-d.fullSince >= span || d.busy() && c.now-d.since >= span
}

// SetFull tells whether the disk is without room.
func (c *Core) SetFull(full bool) {
	if full && !c.disk.full {
		c.disk.fullSince = c.now
	}
	c.disk.full = full
}

// batch is the next write.
func (c *Core) batch() *write {
	d := &c.disk
	if !d.busy() {
		d.since = c.now
	}
	if d.next == nil {
		d.next = &write{}
	}
	return d.next
}

// store puts what raft wants kept into the ledger and the next write. A new commit index alone is worth no write.
func (c *Core) store(rd *raft.Ready) {
	if s, was := c.log.state, c.disk.state; s.Term != was.Term || s.Vote != was.Vote {
		c.batch()
	}
	if !raft.IsEmptySnap(rd.Snapshot) {
		c.beginAnew(rd.Snapshot)
	}
	if len(rd.Entries) == 0 {
		return
	}
	w := c.batch()
	for len(w.Entries) > 0 && w.Entries[len(w.Entries)-1].Index >= rd.Entries[0].GetIndex() {
		w.Entries = w.Entries[:len(w.Entries)-1]
	}
	for _, r := range rd.Entries {
		e := entryFromRaft(r)
		if err := c.log.add(e); err != nil {
			c.Stop(err)
			return
		}
		w.Entries, w.bytes = append(w.Entries, e), w.bytes+len(e.Data)
	}
}

// afterWrite delivers messages once all that is stored by now is durable.
func (c *Core) afterWrite(messages ...*pb.Message) {
	switch d := &c.disk; {
	case d.next != nil:
		d.next.then = append(d.next.then, messages...)
	case d.running != nil:
		d.running.then = append(d.running.then, messages...)
	default:
		for _, m := range messages {
			c.deliver(m)
		}
	}
}

// saveCommit writes the commit index of a group that has become idle.
func (c *Core) saveCommit() {
	d := &c.disk
	if d.idleTicks++; d.idleTicks > ticks && d.state != c.log.state {
		c.batch()
	}
}

// WantsWrite tells whether NextWrite has a batch.
func (c *Core) WantsWrite() bool { return c.err == nil && c.disk.running == nil && c.disk.next != nil }

// NextWrite gives the batch to write, or nil. There is no other until Wrote is called.
func (c *Core) NextWrite() *logfile.Batch {
	if !c.WantsWrite() {
		return nil
	}
	d := &c.disk
	d.running, d.next, d.state, d.idleTicks = d.next, nil, c.log.state, 0
	d.running.State = d.state // K6
	return &d.running.Batch
}

// Wrote says that the batch is durable.
func (c *Core) Wrote(now time.Duration) {
	c.advance(now)
	w := c.disk.running
	c.disk.running, c.disk.since = nil, c.now
	for _, m := range w.then {
		c.deliver(m)
	}
	c.settle()
}

// LastWrite gives the batch that a stopped member should end its files with, or nil.
func (c *Core) LastWrite() *logfile.Batch {
	d := &c.disk
	if d.running != nil || d.next == nil && d.state == c.log.state {
		return nil
	}
	w := c.batch()
	w.State = c.log.state
	return &w.Batch
}

// Release says that the state has the entries up to an index durably.
func (c *Core) Release(index uint64) { c.release = max(c.release, index) }

// trim forgets the released entries that nobody needs, and those past KeepBytes.
func (c *Core) trim() {
	l := &c.log
	for upTo := min(c.release, c.readable); l.released < upTo; {
		l.released++
		c.spent += int64(entryCost + l.size(l.released))
	}
	if c.spent < c.o.TrimBytes && c.spent <= c.policy.KeepBytes {
		return
	}
	limit := l.released
	if c.tenure != nil {
		limit = min(limit, c.heldForImages())
	}
	to, left := l.base, c.spent
	for to < limit && (to < c.keep || left > c.policy.KeepBytes) {
		to++
		left -= int64(entryCost + l.size(to))
	}
	if to > l.base && (c.spent-left >= c.o.TrimBytes || c.spent > c.policy.KeepBytes) {
		l.rebase(to, l.term(to), l.lineupAt(to), false)
		c.spent = left
		c.batch().Base = baseOf(c.self, l.base, l.baseTerm, l.baseLineup)
	}
}
