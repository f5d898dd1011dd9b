package lock

import (
	"context"
	"encoding/binary"
	"iter"
	"slices"
	"sort"
	"sync"

	"datapunk/internal/maputil"
	"datapunk/internal/wait"
	"datapunk/kv"
)

// Serials implements Serializable Snapshot Isolation (Cahill, Röhm and Fekete, SIGMOD 2008; Ports and Grittner, VLDB
// 2012), as PostgreSQL does.
//
// A transaction that reads a key which a concurrent one writes has a rw-conflict with it: an edge reader → writer.
// Every cycle of dependencies has a dangerous structure T1 → T2 → T3, in which T3 committed first. When one is found,
// one of its transactions is aborted, if possible the pivot T2.
//
// The read sets (predicate locks) and write sets are key spans. They are kept while a concurrent transaction remains.
//
// Invariants:
//
//	S1  A read or write is recorded, and checked against the other transactions, under one lock. So of a
//	    conflicting pair, the second finds the edge.
//	S2  The transaction that committed first in a dangerous structure is never aborted.
//	S3  The snapshot of a read-only transaction is visible to all, so no later one sees less. Otherwise a
//	    writer that it has not waited for could take part in a cycle.
type Serials struct {
	visible func() kv.Timestamp // a lower bound on future snapshots

	mu  sync.Mutex
	seq uint64 // a counter that orders the calls of Prepare and Committed
	// running and committed have the tracked transactions. The latter is ordered by commit timestamp, so that a
	// transaction need not look at those that its snapshot includes, however many an older one keeps.
	running   map[*Serial]bool
	committed []*Serial
}

// maxSerials limits the number of SERIALIZABLE transactions that are tracked. Beyond it, the two oldest committed ones
// are merged into one summary, which may cause needless serialization failures but misses none.
const maxSerials = 1 << 10

// Serial is the SSI state of one transaction. Only its session calls its methods.
type Serial struct {
	s        *Serials
	id       kv.SessionID
	snapshot kv.Timestamp
	readOnly bool

	reads, writes map[uint32]spans  // by storage
	filtered      []filteredRead    // reads that lock only the keys that pass a predicate
	successors    map[uint32]uint32 // for a replaced storage, the one that now has the rows of its table
	in, out       map[*Serial]bool  // rw-conflicts from readers, and to writers
	imprecise     bool              // the write set also covers keys that were not written
	doomed        bool
	prepared      uint64 // the value of Serials.seq when Prepare passed, or 0
	finished      uint64 // the value of Serials.seq when it committed, or 0
	commit        kv.Timestamp
	earliest      kv.Timestamp // equal to commit, or, in a merged summary, its earliest commit
	// firstOut is the earliest commit timestamp among the transactions to which this one had an rw-conflict, and that
	// committed before it. It is set at commit, and is 0 if there are none.
	firstOut kv.Timestamp

	// risks holds, for a read-only transaction, the writers that were running at its snapshot. Once they have all ended
	// without making the snapshot unsafe, it cannot be part of a cycle.
	risks     map[*Serial]bool
	endangers map[*Serial]bool // the transactions that have this one among their risks
	waits     bool             // DEFERRABLE, and waiting for a safe snapshot
	unsafe    bool
	safe      bool
	known     chan struct{} // closed when safe or unsafe
}

// NewSerials returns an empty set. Future snapshots are at or above the result of visible.
func NewSerials(visible func() kv.Timestamp) *Serials {
	return &Serials{visible: visible, running: map[*Serial]bool{}}
}

// committedBy returns the number of tracked transactions that have committed at or before ts.
func (s *Serials) committedBy(ts kv.Timestamp) int {
	return sort.Search(len(s.committed), func(i int) bool { return s.committed[i].commit > ts })
}

// unseenAt yields the tracked transactions that a snapshot does not include.
func (s *Serials) unseenAt(snapshot kv.Timestamp) iter.Seq[*Serial] {
	return func(yield func(*Serial) bool) {
		for x := range s.running {
			if !yield(x) {
				return
			}
		}
		for _, x := range s.committed[s.committedBy(snapshot):] {
			if !yield(x) {
				return
			}
		}
	}
}

// Begin registers a SERIALIZABLE transaction, and calls take to get its snapshot.
func (s *Serials) Begin(id kv.SessionID, readOnly bool, take func() kv.Timestamp) *Serial {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := &Serial{s: s, id: id, snapshot: take(), readOnly: readOnly, reads: map[uint32]spans{}, writes: map[uint32]spans{},
		in: map[*Serial]bool{}, out: map[*Serial]bool{}, known: make(chan struct{})}
	if readOnly {
		x.risks = map[*Serial]bool{}
		for other := range s.unseenAt(x.snapshot) {
			if other.finished == 0 && !other.readOnly {
				x.risks[other] = true
				maputil.Put(&other.endangers, x, true)
			}
			// A writer that committed after the snapshot makes it unsafe if it has an rw-conflict to a transaction that
			// the snapshot sees.
			x.unsafe = x.unsafe || other.firstOut != 0 && other.firstOut <= x.snapshot
		}
		x.decide()
	}
	if !x.safe {
		s.running[x] = true
	}
	return x
}

// Snapshot returns the transaction's snapshot.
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

// BlockedBy returns the sessions whose transactions keep a DEFERRABLE session from getting a safe snapshot.
func (s *Serials) BlockedBy(id kv.SessionID) (list []kv.SessionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for x := range s.running {
		if x.id == id && x.waits {
			for other := range x.risks {
				list = append(list, other.id)
			}
		}
	}
	return list
}

// decide settles whether a read-only transaction's snapshot is safe, that is, cannot be part of a serialization
// anomaly. It is unsafe as soon as one concurrent writer makes it so, and safe once all of them have ended. A
// transaction with a safe snapshot is no longer tracked.
func (x *Serial) decide() {
	if x.risks == nil || len(x.risks) > 0 && !x.unsafe {
		return
	}
	x.dropRisks()
	x.safe = !x.unsafe
	close(x.known)
	if x.safe {
		x.s.forget(x)
	}
}

func (x *Serial) dropRisks() {
	for writer := range x.risks {
		delete(writer.endangers, x)
	}
	x.risks = nil
}

// Read takes a predicate lock on the keys in [start, end), or on those of them that pass the filter sieve if it is not
// nil, and checks for conflicts.
func (x *Serial) Read(start, end []byte, sieve kv.Sieve) error {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	if x.safe {
		return nil
	}
	if x.doomed {
		return serializationFailure("Canceled on identification as a pivot, during conflict out checking.")
	}
	return x.read(start, end, sieve)
}

func (x *Serial) read(start, end []byte, sieve kv.Sieve) error {
	storage := binary.BigEndian.Uint32(start)
	if next, replaced := x.successors[storage]; replaced {
		all := kv.StorageID(next).Span()
		if err := x.read(all.Start, all.End, nil); err != nil {
			return err
		}
	}
	sieve = x.noteRead(start, end, sieve)
	for w := range x.s.unseenAt(x.snapshot) {
		if w != x && !w.sees(x) && w.hasWritten(storage, start, end, sieve) && !between(x, w, storage, start, end) {
			if err := addConflict(x, w, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// Write records the write of a key, and checks for conflicts.
func (x *Serial) Write(key []byte) error {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	if x.doomed {
		return serializationFailure("Canceled on identification as a pivot, during conflict in checking.")
	}
	end := append(key[:len(key):len(key)], 0)
	storage := binary.BigEndian.Uint32(key)
	set := x.writes[storage]
	x.imprecise = set.add(key, end) || x.imprecise
	x.writes[storage] = set
	for r := range x.s.unseenAt(x.snapshot) {
		if r != x && !r.sees(x) && r.hasRead(storage, key, end) && !between(r, x, storage, key, end) {
			if err := addConflict(r, x, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// between reports whether the rw-conflict from reader to writer on a single key is redundant: a third transaction
// overwrote the version that reader saw, and writer saw that write. The dependency then runs through the third
// transaction, so no direct edge is needed. It returns false if a write set involved is only approximate.
func between(reader, writer *Serial, storage uint32, key, end []byte) bool {
	if reader.imprecise || writer.imprecise || !oneKey(key, end) {
		return false
	}
	for w := range reader.s.unseenAt(reader.snapshot) {
		if w != writer && w != reader && !w.imprecise && writer.sees(w) && w.writes[storage].overlaps(key, end) {
			return true
		}
	}
	return false
}

// sees reports whether other had committed when x took its snapshot.
func (x *Serial) sees(other *Serial) bool { return other.commit != 0 && other.commit <= x.snapshot }

// after reports whether x took its snapshot after other committed. If other is a merged summary of several
// transactions, the earliest of their commits counts.
func (x *Serial) after(other *Serial) bool {
	return other.earliest != 0 && other.earliest <= x.snapshot
}

func serializationFailure(reason string) error { return &kv.SerializationError{Reason: reason} }

// addConflict adds the rw-conflict reader → writer, and aborts a transaction if that would complete a dangerous
// structure. self is the calling transaction.
func addConflict(reader, writer, self *Serial) error {
	if reader.out[writer] || reader.doomed || writer.doomed {
		return nil
	}
	if !dangerous(reader, writer) {
		reader.out[writer], writer.in[reader] = true, true
		return nil
	}
	switch {
	case self == writer:
		return serializationFailure("Canceled on identification as a pivot, during write.")
	case writer.prepared != 0:
		return serializationFailure("Canceled on conflict out to pivot, during read.")
	}
	writer.doomed = true
	return nil
}

func dangerous(reader, writer *Serial) bool {
	// Case 1: writer is the pivot, in reader → writer → last, and last committed before the other two.
	if writer.finished != 0 && writer.firstOut != 0 {
		return !reader.readOnly || writer.firstOut <= reader.snapshot
	}
	for last := range writer.out {
		if last.prepared != 0 && (reader.finished == 0 || last.prepared <= reader.finished) && (writer.finished == 0 || last.prepared <= writer.finished) &&
			(!reader.readOnly || reader.after(last)) {
			return true
		}
	}
	// Case 2: reader is the pivot, in first → reader → writer, and writer committed before the other two.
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

// Prepare is the pre-commit check for dangerous structures. Once it has returned nil, SSI cannot abort the transaction.
func (x *Serial) Prepare() error {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	if x.prepared != 0 {
		return nil
	}
	if x.doomed {
		return serializationFailure("Canceled on identification as a pivot, during commit attempt.")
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
				return serializationFailure("Canceled on commit attempt with conflict in from prepared pivot.")
			}
			pivot.doomed = true
			break
		}
	}
	x.s.seq++
	x.prepared = x.s.seq
	return nil
}

// Committed records that the commit is applied, before anybody can see it. For a transaction without writes, ts is a
// current snapshot.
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
	if s := x.s; s.running[x] {
		delete(s.running, x)
		s.committed = slices.Insert(s.committed, s.committedBy(x.commit), x)
	}
	x.finish(true)
}

// Abort forgets a transaction that did not commit.
func (x *Serial) Abort() {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	if x.finished == 0 {
		x.s.forget(x)
		x.finish(false)
	}
}

// finish updates the read-only transactions that were waiting for x, and drops the committed transactions that no
// running one can conflict with.
func (x *Serial) finish(committed bool) {
	s := x.s
	for reader := range x.endangers {
		delete(reader.risks, x)
		reader.unsafe = reader.unsafe || committed && x.firstOut != 0 && x.firstOut <= reader.snapshot
		reader.decide()
	}
	x.endangers = nil
	oldest := s.visible()
	for other := range s.running {
		oldest = min(oldest, other.snapshot)
	}
	for len(s.committed) > 0 && s.committed[0].commit <= oldest {
		s.forget(s.committed[0])
	}
	if len(s.running)+len(s.committed) > maxSerials && len(s.committed) > 1 {
		s.committed[0].absorb(s.committed[1])
	}
}

func (s *Serials) forget(x *Serial) {
	if x.finished == 0 {
		delete(s.running, x)
	} else if i := slices.Index(s.committed, x); i >= 0 { // mostly the first or second, so the earlier ones move
		copy(s.committed[1:], s.committed[:i])
		s.committed[0], s.committed = nil, s.committed[1:]
	}
	x.dropRisks()
	for other := range x.in {
		delete(other.out, x)
	}
	for other := range x.out {
		delete(other.in, x)
	}
}

// absorb merges the committed transaction other into x, to bound memory. x then stands for both, with the union of
// their read sets, write sets and rw-conflicts. other must follow x in Serials.committed.
func (x *Serial) absorb(other *Serial) {
	x.dropRisks() // that its own snapshot is safe says nothing about other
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
	x.readOnly, x.imprecise = x.readOnly && other.readOnly, true
	if x.firstOut == 0 || other.firstOut != 0 && other.firstOut < x.firstOut {
		x.firstOut = other.firstOut
	}
}
