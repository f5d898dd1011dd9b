package lock

import (
	"context"
	"encoding/binary"
	"sync"

	"datapunk/internal/wait"
	"datapunk/kv"
)

// Serials watches the transactions that run at SERIALIZABLE, and ends those without which
// all others have a serial order: Serializable Snapshot Isolation (Cahill, Röhm and Fekete,
// SIGMOD 2008; Ports and Grittner, VLDB 2012, which is what PostgreSQL does).
//
// A transaction that read what another, which it does not see, writes comes before it: an
// edge reader → writer. Every cycle has two such edges in a row, T1 → T2 → T3, of which
// T3 committed first; when they are found, one of the three has to go.
//
// What was read and written is kept as spans of keys, as long as a transaction is there
// that does not see the commit.
//
// Invariants:
//
//	S1  A read and a write that meet are both noted before either side looks for the
//	    other, under one lock; so one of them finds the edge.
//	S2  The transaction that committed first in a dangerous structure never goes.
//	S3  Whoever begins after a read-only transaction sees no less than it does: its snapshot
//	    is visible to all. Or a writer that it has not waited for would take part in a cycle.
type Serials struct {
	visible func() kv.Timestamp // no snapshot to come is older

	mu   sync.Mutex
	seq  uint64 // counts prepared and finished commits
	list map[*Serial]bool
}

// maxSerials is how many transactions are kept; past it two that have committed are taken
// for one.
const maxSerials = 1 << 10

// Serial is one transaction. Its methods are called by its session alone.
type Serial struct {
	s        *Serials
	id       kv.SessionID
	snapshot kv.Timestamp
	readOnly bool

	reads, writes map[uint32]spans // by storage
	sifted        []sifted         // further reads
	in, out       map[*Serial]bool // edges from those that come before, and to those after
	vague         bool             // writes has keys that were not written
	doomed        bool
	prepared      uint64 // when the verdict was given, 0 before
	finished      uint64 // when it had committed
	commit        kv.Timestamp
	earliest      kv.Timestamp // commit, or the first of those that were taken for one
	// firstOut is the earliest commit among those after it when it committed, 0 for none.
	firstOut kv.Timestamp

	// Of a read-only one: the writers that ran when it took its snapshot. Once all are
	// over, and none has shown the snapshot to be unsafe, it cannot be part of a cycle.
	risks  map[*Serial]bool
	waits  bool // to know that
	unsafe bool
	safe   bool
	known  chan struct{} // closed when safe or unsafe
}

// NewSerials begins with none. Snapshots to come are at or above what visible returns.
func NewSerials(visible func() kv.Timestamp) *Serials {
	return &Serials{visible: visible, list: map[*Serial]bool{}}
}

// Begin adds a transaction. take takes its snapshot.
func (s *Serials) Begin(id kv.SessionID, readOnly bool, take func() kv.Timestamp) *Serial {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := &Serial{s: s, id: id, snapshot: take(), readOnly: readOnly, reads: map[uint32]spans{}, writes: map[uint32]spans{},
		in: map[*Serial]bool{}, out: map[*Serial]bool{}, known: make(chan struct{})}
	if readOnly {
		x.risks = map[*Serial]bool{}
		for other := range s.list {
			if other.finished == 0 && !other.readOnly {
				x.risks[other] = true
			}
			// One that is over, but not seen yet.
			x.unsafe = x.unsafe || !x.sees(other) && other.firstOut != 0 && other.firstOut <= x.snapshot
		}
		x.decide()
	}
	if !x.safe {
		s.list[x] = true
	}
	return x
}

// Snapshot is what it reads.
func (x *Serial) Snapshot() kv.Timestamp { return x.snapshot }

// Safe waits until it is known whether a read-only transaction's snapshot is safe.
func (x *Serial) Safe(ctx context.Context) (bool, error) {
	x.s.mu.Lock()
	x.waits = true
	x.s.mu.Unlock()
	defer wait.Begin(ctx, wait.SafeSnapshot).End()
	select {
	case <-x.known:
		return x.safe, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// BlockedBy returns the sessions whose transactions a session outwaits for a safe snapshot.
func (s *Serials) BlockedBy(id kv.SessionID) (list []kv.SessionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for x := range s.list {
		if x.id == id && x.waits {
			for other := range x.risks {
				list = append(list, other.id)
			}
		}
	}
	return list
}

// decide looks whether the fate of a read-only snapshot is known.
func (x *Serial) decide() {
	if x.risks == nil || len(x.risks) > 0 && !x.unsafe {
		return
	}
	x.risks, x.safe = nil, !x.unsafe
	close(x.known)
	if x.safe {
		x.s.forget(x)
	}
}

// Read notes that the keys from start to end were read: all of them, or those that a sieve lets pass.
func (x *Serial) Read(start, end []byte, sieve kv.Sieve) error {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	if x.safe {
		return nil
	}
	if x.doomed {
		return dependent("Canceled on identification as a pivot, during conflict out checking.")
	}
	storage := binary.BigEndian.Uint32(start)
	sieve = x.noteRead(start, end, sieve)
	for w := range x.s.list {
		if w != x && !x.sees(w) && !w.sees(x) && w.hasWritten(storage, start, end, sieve) && !between(x, w, storage, start, end) {
			if err := depend(x, w, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// Write notes that a key is written.
func (x *Serial) Write(key []byte) error {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	if x.doomed {
		return dependent("Canceled on identification as a pivot, during conflict in checking.")
	}
	end := append(key[:len(key):len(key)], 0)
	storage := binary.BigEndian.Uint32(key)
	set := x.writes[storage]
	x.vague = set.add(key, end) || x.vague
	x.writes[storage] = set
	for r := range x.s.list {
		if r != x && !x.sees(r) && !r.sees(x) && r.hasRead(storage, key, end) && !between(r, x, storage, key, end) {
			if err := depend(r, x, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// between tells whether another transaction replaced what a reader saw of one key before a
// writer did, which saw it: then the edges are to that one, and from it to the writer.
// A vague side may be two transactions in one, with two snapshots: nothing is left out for it.
func between(reader, writer *Serial, storage uint32, key, end []byte) bool {
	if reader.vague || writer.vague || !oneKey(key, end) {
		return false
	}
	for w := range reader.s.list {
		if w != writer && w != reader && !w.vague && writer.sees(w) && !reader.sees(w) && w.writes[storage].meets(key, end) {
			return true
		}
	}
	return false
}

// sees tells whether other had committed when x took its snapshot.
func (x *Serial) sees(other *Serial) bool { return other.commit != 0 && other.commit <= x.snapshot }

// after tells whether a read-only transaction took its snapshot after other's commit, or after
// one of those that other stands for.
func (x *Serial) after(other *Serial) bool {
	return other.earliest != 0 && other.earliest <= x.snapshot
}

func dependent(reason string) error { return &kv.SerializationError{Reason: reason} }

// depend notes reader → writer, and looks for a dangerous structure with it in. self, one of
// the two, is who found it.
func depend(reader, writer, self *Serial) error {
	if reader.out[writer] || reader.doomed || writer.doomed {
		return nil
	}
	if !dangerous(reader, writer) {
		reader.out[writer], writer.in[reader] = true, true
		return nil
	}
	switch {
	case self == writer:
		return dependent("Canceled on identification as a pivot, during write.")
	case writer.prepared != 0:
		return dependent("Canceled on conflict out to pivot, during read.")
	}
	writer.doomed = true
	return nil
}

func dangerous(reader, writer *Serial) bool {
	// reader → writer → last, which committed before both.
	if writer.finished != 0 && writer.firstOut != 0 {
		return !reader.readOnly || writer.firstOut <= reader.snapshot
	}
	for last := range writer.out {
		if last.prepared != 0 && (reader.finished == 0 || last.prepared <= reader.finished) && (writer.finished == 0 || last.prepared <= writer.finished) &&
			(!reader.readOnly || reader.after(last)) {
			return true
		}
	}
	// first → reader → writer, which committed before both.
	if writer.prepared == 0 || reader.readOnly {
		return false
	}
	for first := range reader.in {
		if !first.doomed && (first.finished == 0 || first.finished >= writer.prepared) && (!first.readOnly || first.after(writer)) {
			return true
		}
	}
	return false
}

// Prepare gives the verdict before a commit; after nil it cannot fail for this reason.
func (x *Serial) Prepare() error {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	if x.prepared != 0 {
		return nil
	}
	if x.doomed {
		return dependent("Canceled on identification as a pivot, during commit attempt.")
	}
	for pivot := range x.in {
		if pivot.finished != 0 || pivot.doomed {
			continue
		}
		for first := range pivot.in {
			if first != x && (first.finished != 0 || first.readOnly || first.doomed) {
				continue
			}
			if pivot.prepared != 0 {
				return dependent("Canceled on commit attempt with conflict in from prepared pivot.")
			}
			pivot.doomed = true
			break
		}
	}
	x.s.seq++
	x.prepared = x.s.seq
	return nil
}

// Committed says that the commit is applied, before anybody can see it; that of a
// transaction without writes is now.
func (x *Serial) Committed(ts kv.Timestamp) {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	x.s.seq++
	x.finished, x.commit = x.s.seq, max(ts, x.snapshot)
	x.earliest = x.commit
	for last := range x.out {
		if last.finished != 0 && (x.firstOut == 0 || last.earliest < x.firstOut) {
			x.firstOut = last.earliest
		}
	}
	x.over(true)
}

// Abort forgets a transaction that did not commit.
func (x *Serial) Abort() {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	if x.finished == 0 {
		x.s.forget(x)
		x.over(false)
	}
}

// over tells the read-only transactions that waited for this one, and lets go what nobody
// can meet any more.
func (x *Serial) over(committed bool) {
	s := x.s
	oldest := s.visible()
	for other := range s.list {
		if other.risks[x] {
			delete(other.risks, x)
			other.unsafe = other.unsafe || committed && x.firstOut != 0 && x.firstOut <= other.snapshot
			other.decide()
		}
		if other.finished == 0 {
			oldest = min(oldest, other.snapshot)
		}
	}
	// The two that committed first.
	var a, b *Serial
	for other := range s.list {
		switch {
		case other.finished == 0:
		case other.commit <= oldest:
			s.forget(other)
		case a == nil || other.finished < a.finished:
			a, b = other, a
		case b == nil || other.finished < b.finished:
			b = other
		}
	}
	if len(s.list) > maxSerials && b != nil {
		a.absorb(b)
	}
}

func (s *Serials) forget(x *Serial) {
	delete(s.list, x)
	for other := range x.in {
		delete(other.out, x)
	}
	for other := range x.out {
		delete(other.in, x)
	}
}

// absorb makes one of two that have committed, which meets all that either does.
func (x *Serial) absorb(other *Serial) {
	other.dropSieves()
	for _, sets := range [][2]map[uint32]spans{{x.reads, other.reads}, {x.writes, other.writes}} {
		for storage, set := range sets[1] {
			own := sets[0][storage]
			for _, span := range set {
				own.add(span.Start, span.End)
			}
			sets[0][storage] = own
		}
	}
	in, out := other.in, other.out
	x.s.forget(other)
	for first := range in {
		if first != x {
			x.in[first], first.out[x] = true, true
		}
	}
	for last := range out {
		if last != x {
			x.out[last], last.in[x] = true, true
		}
	}
	x.prepared, x.finished, x.commit = min(x.prepared, other.prepared), max(x.finished, other.finished), max(x.commit, other.commit)
	x.earliest, x.snapshot = min(x.earliest, other.earliest), max(x.snapshot, other.snapshot)
	x.readOnly, x.vague = x.readOnly && other.readOnly, true
	if x.firstOut == 0 || other.firstOut != 0 && other.firstOut < x.firstOut {
		x.firstOut = other.firstOut
	}
}
