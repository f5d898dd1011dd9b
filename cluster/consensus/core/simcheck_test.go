package core

import (
	"bytes"
	"encoding/binary"
	"sort"
	"time"

	"datapunk/cluster/consensus/logfile"
)

// facts are what an observer of all members knows.
type facts struct {
	entries      []logfile.Entry   // from index 2 on, as they were first read
	records      map[uint64]uint64 // by term: how many of them were read
	acknowledged map[uint64]uint64 // by term: the last ticket
	tenures      map[uint64]*Tenure
	lastTerm     uint64 // in which somebody led
	commits      []answer
	removing     map[ID]bool

	images, handOvers, swaps, freshes int
}

func newFacts() facts {
	return facts{
		records: map[uint64]uint64{}, acknowledged: map[uint64]uint64{}, tenures: map[uint64]*Tenure{}, removing: map[ID]bool{},
		commits: []answer{{}},
	}
}

// wish is a call of Fresh that waits.
type wish struct {
	at    time.Duration
	index uint64 // must be applied when it returns
}

const recordHead = 20 // term, ticket, and the length of the rest

var filler [parcelBytes]byte

func (n *node) propose(size int) uint64 {
	t := n.core.tenure
	if t == nil {
		return 0
	}
	be := binary.BigEndian
	ticket := t.Propose(be.AppendUint32(be.AppendUint64(be.AppendUint64(nil, t.Term), t.ticket+1), uint32(size)), filler[:size])
	if n.core.Flushable(n.clock()) {
		n.core.Flush(n.clock())
	}
	return ticket
}

func (n *node) wish(staleness time.Duration) {
	commits, then := n.w.facts.commits, n.w.now-staleness*1000/time.Duration(n.pace)-1
	i := sort.Search(len(commits), func(i int) bool { return commits[i].at > max(then, 0) })
	if n.clock() > staleness {
		n.wishes = append(n.wishes, wish{n.core.WantFresh(n.clock(), staleness), commits[i-1].index})
	}
}

// check looks at a member after a call of its core, and before it sends.
func (w *world) check(n *node) {
	f, c := &w.facts, n.core
	if commit := c.log.state.Commit; commit > f.commits[len(f.commits)-1].index {
		f.commits = append(f.commits, answer{w.now, commit})
	}
	if t := n.tenure; t != nil {
		f.acknowledged[t.Term] = t.Committed
	}
	if t := c.tenure; t != nil && t != n.tenure {
		if f.tenures[t.Term] != nil {
			w.fail("two tenures in term %d", t.Term)
		}
		f.tenures[t.Term], f.lastTerm = t, max(f.lastTerm, t.Term)
	}
	n.tenure = c.tenure
	for _, other := range w.nodes {
		if t := other.tenure; t != nil && t.Term < f.lastTerm && other.clock() < t.Lease {
			w.fail("%d has a lease in term %d, and there is a leader of term %d", other.id, t.Term, f.lastTerm)
		}
	}
	waiting := n.wishes[:0]
	for _, wish := range n.wishes {
		if wish.at > c.Fresh() {
			waiting = append(waiting, wish)
		} else if f.freshes++; n.applied < wish.index {
			w.fail("%d is fresh too early: it has %d, and %d was committed", n.id, n.applied, wish.index)
		}
	}
	n.wishes = waiting
}

// sawEntry checks an entry that a member has read.
func (w *world) sawEntry(n *node, e logfile.Entry) {
	f := &w.facts
	if e.Index != n.applied || e.Index > uint64(len(f.entries))+2 {
		w.fail("%d read entry %d for %d", n.id, e.Index, n.applied)
	}
	if e.Index < uint64(len(f.entries))+2 {
		if first := f.entries[e.Index-2]; first.Term != e.Term || !bytes.Equal(first.Data, e.Data) {
			w.fail("members read different entries at %d: of terms %d and %d", e.Index, first.Term, e.Term)
		}
		return
	}
	if f.entries = append(f.entries, e); e.Change {
		if _, l, _ := decodeChange(e.Data); len(l.outgoing) > 0 {
			f.swaps++
		}
		return
	}
	be := binary.BigEndian
	for rest := e.Data; len(rest) > 0; rest = rest[recordHead+be.Uint32(rest[16:]):] {
		if f.records[e.Term]++; be.Uint64(rest) != e.Term || be.Uint64(rest[8:]) != f.records[e.Term] {
			w.fail("the records of term %d are no prefix: %d comes for %d", e.Term, be.Uint64(rest[8:]), f.records[e.Term])
		}
	}
}

// checkEnd is for when all that is committed was read.
func (w *world) checkEnd() {
	for term := range w.facts.lastTerm + 1 {
		if want, got := w.facts.acknowledged[term], w.facts.records[term]; got < want {
			w.fail("lost: %d records of term %d were acknowledged, and the log has %d", want, term, got)
		}
	}
}
