package core

import (
	"slices"
	"sort"

	"datapunk/cluster/consensus/logfile"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// ledger is what memory has of the log: its newest entries, and the terms and sizes of all. It is raft's Storage, and never
// reads a file: for older entries it gives blanks, which Message.Fill replaces.
type ledger struct {
	state          logfile.State
	base, baseTerm uint64
	baseLineup     *lineup
	released       uint64 // at least base

	sizes   []uint32  // of the entries after base
	terms   []termRun // of the same
	changes []*lineup // that they make

	tail                 []logfile.Entry
	tailBytes, tailLimit int
}

type termRun struct{ first, term uint64 }

const (
	entryCost   = 64 // what an entry takes beside its data, about
	tailEntries = 16 << 10
)

// blank stands for data that are on the disk alone. raft looks only at their length.
var blank [messageBytes]byte

func isBlank(data []byte) bool { return len(data) > 0 && &data[0] == &blank[0] }

func decodeChange(data []byte) (*pb.ConfChangeV2, *lineup, error) {
	cc := &pb.ConfChangeV2{}
	if err := proto.Unmarshal(data, cc); err != nil {
		return nil, nil, err
	}
	l, err := decodeLineup(cc.Context)
	return cc, l, err
}

func (l *ledger) last() uint64 { return l.base + uint64(len(l.sizes)) }

func (l *ledger) size(index uint64) int { return int(l.sizes[index-l.base-1]) }

// term is that of an entry, or 0 if it is not known.
func (l *ledger) term(index uint64) uint64 {
	if index == l.base {
		return l.baseTerm
	} else if index < l.base || index > l.last() {
		return 0
	}
	return l.terms[sort.Search(len(l.terms), func(i int) bool { return l.terms[i].first > index })-1].term
}

// lineupAt is the lineup as of an index.
func (l *ledger) lineupAt(index uint64) *lineup {
	for _, c := range slices.Backward(l.changes) {
		if c.index <= index {
			return c
		}
	}
	return l.baseLineup
}

// add appends an entry, or puts it in the place of those from its index on.
func (l *ledger) add(e logfile.Entry) error {
	if e.Index <= l.last() {
		l.cut(e.Index)
	}
	if e.Change {
		_, next, err := decodeChange(e.Data)
		if err != nil {
			return err
		}
		next.index = e.Index
		l.changes = append(l.changes, next)
	}
	if n := len(l.terms); n == 0 || l.terms[n-1].term != e.Term {
		l.terms = append(l.terms, termRun{e.Index, e.Term})
	}
	l.sizes = append(l.sizes, uint32(len(e.Data)))
	l.tail, l.tailBytes = append(l.tail, e), l.tailBytes+entryCost+len(e.Data)
	for l.tailBytes > l.tailLimit || len(l.tail) > tailEntries {
		l.evict()
	}
	return nil
}

func (l *ledger) evict() {
	l.tailBytes -= entryCost + len(l.tail[0].Data)
	l.tail[0] = logfile.Entry{}
	l.tail = l.tail[1:]
}

// cut drops the entries from an index on.
func (l *ledger) cut(from uint64) {
	l.sizes = l.sizes[:from-l.base-1]
	l.terms = slices.DeleteFunc(l.terms, func(r termRun) bool { return r.first >= from })
	l.changes = slices.DeleteFunc(l.changes, func(c *lineup) bool { return c.index >= from })
	for n := len(l.tail) - 1; n >= 0 && l.tail[n].Index >= from; n-- {
		l.tailBytes -= entryCost + len(l.tail[n].Data)
		l.tail = slices.Delete(l.tail, n, n+1)
	}
}

// rebase forgets the entries up to an index; with anew, all.
func (l *ledger) rebase(index, term uint64, at *lineup, anew bool) {
	if anew || index >= l.last() {
		l.sizes, l.terms, l.changes, l.tail, l.tailBytes = nil, nil, nil, nil, 0
	} else {
		l.sizes = l.sizes[index-l.base:]
		for len(l.terms) > 1 && l.terms[1].first <= index+1 {
			l.terms = l.terms[1:]
		}
		l.changes = slices.DeleteFunc(l.changes, func(c *lineup) bool { return c.index <= index })
		for len(l.tail) > 0 && l.tail[0].Index <= index {
			l.evict()
		}
	}
	l.base, l.baseTerm, l.baseLineup, l.released = index, term, at, max(l.released, index)
}

// recent gives the entries of [lo, hi) that fit into maxBytes, and at least one; or nil if lo is no longer in memory.
// They hold until the ledger changes.
func (l *ledger) recent(lo, hi uint64, maxBytes int) []logfile.Entry {
	if len(l.tail) == 0 || lo < l.tail[0].Index {
		return nil
	}
	return l.tail[lo-l.tail[0].Index:][:l.fitting(lo, hi, maxBytes)]
}

func (l *ledger) fitting(lo, hi uint64, maxBytes int) int {
	n, bytes := uint64(1), l.size(lo)
	for ; lo+n < hi; n++ {
		if bytes += entryCost + l.size(lo+n); bytes > maxBytes {
			break
		}
	}
	return int(n)
}

func (l *ledger) InitialState() (*pb.HardState, *pb.ConfState, error) {
	hs := &pb.HardState{Term: new(l.state.Term), Vote: new(l.state.Vote), Commit: new(l.state.Commit)}
	if l.base == 0 { // raft gets its first roster with the image
		return hs, pb.EnsureConfState(nil), nil
	}
	return hs, l.lineupAt(l.state.Commit).confState(), nil
}

func (l *ledger) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	if lo <= l.base {
		return nil, raft.ErrCompacted
	} else if hi > l.last()+1 {
		return nil, raft.ErrUnavailable
	}
	limit := int(min(maxSize, messageBytes))
	if entries := l.recent(lo, hi, limit); entries != nil {
		return entriesForRaft(slices.Clone(entries)), nil
	}
	entries := make([]logfile.Entry, l.fitting(lo, hi, limit))
	for i := range entries {
		index := lo + uint64(i)
		entries[i] = logfile.Entry{
			Index: index, Term: l.term(index), Change: l.lineupAt(index).index == index, Data: blank[:min(l.size(index), len(blank))],
		}
	}
	return entriesForRaft(entries), nil
}

func (l *ledger) Term(index uint64) (uint64, error) {
	if index < l.base {
		return 0, raft.ErrCompacted
	} else if index > l.last() {
		return 0, raft.ErrUnavailable
	}
	return l.term(index), nil
}

func (l *ledger) LastIndex() (uint64, error)  { return l.last(), nil }
func (l *ledger) FirstIndex() (uint64, error) { return l.base + 1, nil }

func (l *ledger) Snapshot() (*pb.Snapshot, error) {
	return snapshot(l.released, l.term(l.released), l.lineupAt(l.released)), nil
}

func snapshot(index, term uint64, at *lineup) *pb.Snapshot {
	return &pb.Snapshot{Data: at.encode(nil), Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term, ConfState: at.confState()}}
}
