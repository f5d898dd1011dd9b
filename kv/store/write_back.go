package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// writeBack keeps the row versions of small commits out of the LSM tree. A commit puts one redo record into Pebble,
// whose WAL makes it durable, and adds its versions to an unsorted table. Versions that become garbage there are
// dropped, and a checkpoint ingests the others as sorted files.
//
// Point reads merge the table. A scan forces a checkpoint, and its storage is then written through for a while.
type writeBack struct {
	limit          int // the size of a table at which a checkpoint begins; 0 disables write-back
	checkpointMu   sync.Mutex
	mu             sync.RWMutex
	active, frozen *pendingTable
	spare          *pendingTable
	scanned        [scannedSlots]atomic.Int64 // by storage, the time until which it is written through
	checkpoints    atomic.Uint64
	running        atomic.Bool
	lastRecord     uint64
	record         []byte
}

const (
	scannedSlots     = 1 << 10
	writeThroughTime = time.Minute
	tagRedo          = 'w'
	tagCheckpoint    = 'W'
)

var pendingSeed = maphash.MakeSeed()

// pendingTable is a hash table of versions and deletions, chained by key. It has no pointers for Go's collector to follow.
type pendingTable struct {
	data     []byte
	entries  []pendingEntry
	buckets  []uint32 // the index of a bucket's newest entry, plus one
	storages map[kv.StorageID]bool
	last     kv.StorageID
}

type pendingEntry struct {
	at, keyLen, valueLen uint32
	hash, next           uint32
	kind                 pebble.InternalKeyKind // Set, SingleDelete, or Invalid for a version that has died here
}

func (t *pendingTable) key(e *pendingEntry) []byte { return t.data[e.at : e.at+e.keyLen] }

func (t *pendingTable) value(e *pendingEntry) []byte {
	return t.data[e.at+e.keyLen : e.at+e.keyLen+e.valueLen]
}

func (t *pendingTable) size() int { return len(t.data) + 24*len(t.entries) }

func prefixHash(key []byte) uint32 { return uint32(maphash.Bytes(pendingSeed, key[:Split(key)])) }

// each visits the live entries of the key whose prefix is given.
func (t *pendingTable) each(prefix []byte, hash uint32, visit func(*pendingEntry)) {
	if t == nil {
		return
	}
	for i := t.buckets[int(hash)&(len(t.buckets)-1)]; i != 0; i = t.entries[i-1].next {
		if e := &t.entries[i-1]; e.hash == hash && e.kind != pebble.InternalKeyKindInvalid &&
			int(e.keyLen) == len(prefix)+SuffixLen && bytes.HasPrefix(t.key(e), prefix) {
			visit(e)
		}
	}
}

func (t *pendingTable) add(kind pebble.InternalKeyKind, key, value []byte) {
	hash, died := prefixHash(key), false
	if kind == pebble.InternalKeyKindSingleDelete {
		t.each(key[:Split(key)], hash, func(e *pendingEntry) {
			if bytes.Equal(t.key(e), key) {
				if died = true; e.kind == pebble.InternalKeyKindSet {
					e.kind = pebble.InternalKeyKindInvalid
				}
			}
		})
	}
	if died {
		return
	}
	if id := kv.StorageOf(key); id != t.last {
		t.storages[id], t.last = true, id
	}
	bucket := &t.buckets[int(hash)&(len(t.buckets)-1)]
	t.entries = append(t.entries, pendingEntry{uint32(len(t.data)), uint32(len(key)), uint32(len(value)), hash, *bucket, kind})
	t.data, *bucket = append(append(t.data, key...), value...), uint32(len(t.entries))
}

func (w *writeBack) newTable() *pendingTable {
	if t := w.spare; t != nil {
		clear(t.buckets)
		clear(t.storages)
		t.data, t.entries, t.last, w.spare = t.data[:0], t.entries[:0], 0, nil
		return t
	}
	n := 1 << 10
	for n < w.limit/64 {
		n *= 2
	}
	return &pendingTable{buckets: make([]uint32, n), storages: map[kv.StorageID]bool{}}
}

func redoKey(tag byte, n uint64) []byte {
	return AppendBare(nil, binary.BigEndian.AppendUint64(append(kv.StoragePrefix(nil, 0), tag), n))
}

func (w *writeBack) takes(kind pebble.InternalKeyKind, key []byte, now int64) bool {
	_, _, versioned := Version(key)
	return versioned && (kind == pebble.InternalKeyKindSet || kind == pebble.InternalKeyKindSingleDelete) &&
		w.scanned[kv.StorageOf(key)%scannedSlots].Load() < now
}

// WriteBack moves the versions and deletions of a batch into the write-back table, and calls apply with a batch of the
// other writes. If logged is set, that includes a redo record. It returns the batch that it has applied.
func (s *Store) WriteBack(b *pebble.Batch, logged bool, apply func(*pebble.Batch) error) (*pebble.Batch, error) {
	w := &s.writeBack
	if w.limit == 0 {
		return b, apply(b)
	}
	out, now := s.NewBatch(), time.Now().UnixNano()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.record = w.record[:0]
	for r := b.Reader(); ; {
		rest := r
		kind, key, value, more, err := r.Next()
		if err != nil {
			return out, err
		} else if !more {
			break
		}
		if w.takes(kind, key, now) {
			w.active.add(kind, key, value)
			w.record = append(w.record, rest[:len(rest)-len(r)]...)
		} else if kind == pebble.InternalKeyKindRangeDelete {
			_ = out.DeleteRange(key, value, nil)
		} else {
			_ = out.AddInternalKey(new(pebble.MakeInternalKey(key, 0, kind)), value, nil)
		}
	}
	if logged && len(w.record) > 0 {
		w.lastRecord++
		_ = out.Set(redoKey(tagRedo, w.lastRecord), w.record, nil)
	}
	if w.active.size() > w.limit && w.running.CompareAndSwap(false, true) {
		go func() {
			defer w.running.Store(false)
			s.checkpointTable(nil)
		}()
	}
	return out, apply(out)
}

// checkpointTable ingests the write-back table. With writeThrough, it blocks commits until that has been called.
func (s *Store) checkpointTable(writeThrough func()) {
	w := &s.writeBack
	w.checkpointMu.Lock()
	defer w.checkpointMu.Unlock()
	w.mu.Lock()
	t, record := w.active, w.lastRecord
	w.active, w.frozen = w.newTable(), t
	if writeThrough == nil {
		w.mu.Unlock()
	}
	err := s.ingestTable(t, record)
	if writeThrough == nil {
		w.mu.Lock()
	} else {
		writeThrough()
	}
	defer w.mu.Unlock()
	if err != nil {
		s.Fail(fmt.Errorf("checkpoint: %w", err))
		return
	}
	w.frozen, w.spare = nil, t
	w.checkpoints.Add(1)
}

// ingestTable writes a file for each storage, and ingests these atomically with the number of the last redo record.
func (s *Store) ingestTable(t *pendingTable, record uint64) error {
	if len(t.entries) == 0 {
		return nil
	}
	type sortKey struct {
		high, low uint64
		entry     *pendingEntry
	}
	order := make([]sortKey, 0, len(t.entries))
	for i := range t.entries {
		if e := &t.entries[i]; e.kind != pebble.InternalKeyKindInvalid {
			var head [16]byte
			copy(head[:], UserKey(t.key(e)))
			order = append(order, sortKey{binary.BigEndian.Uint64(head[:]), binary.BigEndian.Uint64(head[8:]), e})
		}
	}
	slices.SortFunc(order, func(a, b sortKey) int {
		if a.high != b.high {
			return cmp.Compare(a.high, b.high)
		} else if a.low != b.low {
			return cmp.Compare(a.low, b.low)
		}
		return compare(t.key(a.entry), t.key(b.entry))
	})
	if err := s.LogData(nil, pebble.Sync); err != nil { // the commits' other writes must not be lost alone
		return err
	}
	run, err := s.NewTransientRun()
	if err != nil {
		return err
	}
	runs, storage := []*Run{run}, kv.StorageID(0)
	err = run.Set(redoKey(tagCheckpoint, 0), binary.BigEndian.AppendUint64(nil, record))
	for _, k := range order {
		key := t.key(k.entry)
		if err == nil && kv.StorageOf(key) != storage {
			if err = run.Finish(); err == nil {
				run, err = s.NewRun(false)
				runs, storage = append(runs, run), kv.StorageOf(key)
			}
		}
		if err != nil {
			return err
		}
		err = run.w.Raw().Add(pebble.MakeInternalKey(key, 0, k.entry.kind), t.value(k.entry), false)
	}
	if err := errors.Join(err, run.Finish()); err != nil {
		return err
	}
	if err := s.IngestRuns(context.Background(), runs); err != nil {
		return err
	}
	return s.Update(func(b *pebble.Batch) error { return b.DeleteRange(redoKey(tagRedo, 0), redoKey(tagRedo, record+1), nil) })
}

// redo rebuilds the write-back table from the redo records after the last checkpoint, and ingests it.
func (s *Store) redo(limit int) error {
	w := &s.writeBack
	w.limit = limit
	w.active = w.newTable()
	if value, closer, err := s.Get(redoKey(tagCheckpoint, 0)); err == nil {
		w.lastRecord = binary.BigEndian.Uint64(value)
		closer.Close()
	} else if !errors.Is(err, pebble.ErrNotFound) {
		return err
	}
	it, err := s.DB.NewIter(&pebble.IterOptions{LowerBound: redoKey(tagRedo, w.lastRecord+1), UpperBound: redoKey(tagRedo, 1<<63)})
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		w.lastRecord = binary.BigEndian.Uint64(it.Key()[kv.StorageLen+1:])
		for r := batchrepr.Reader(it.Value()); len(r) > 0; {
			kind, key, value, _, err := r.Next()
			if err != nil {
				return errors.Join(err, it.Close())
			}
			w.active.add(kind, key, value)
		}
	}
	if err := it.Close(); err != nil {
		return err
	}
	s.checkpointTable(nil)
	return s.Failed()
}

// NewIter returns an iterator for a scan. The storages within its bounds are written through from now on.
func (s *Store) NewIter(o *pebble.IterOptions) (*pebble.Iterator, error) {
	if o == nil || len(o.LowerBound) <= kv.StorageLen {
		s.WriteThrough(0, ^kv.StorageID(0))
	} else if id := kv.StorageOf(o.LowerBound); id != 0 {
		s.WriteThrough(id, id)
	}
	return s.DB.NewIter(o)
}

// WriteThrough moves the pending versions of a range of storages into the LSM tree, and sends their next commits there.
func (s *Store) WriteThrough(first, last kv.StorageID) {
	w, now := &s.writeBack, time.Now().UnixNano()
	if w.limit == 0 || first == last && w.scanned[first%scannedSlots].Load() > now+int64(writeThroughTime/2) {
		return
	}
	mark := func() {
		if first == last {
			w.scanned[first%scannedSlots].Store(now + int64(writeThroughTime))
		}
	}
	w.mu.Lock()
	pending := first != last || w.active.storages[first] || w.frozen != nil && w.frozen.storages[first]
	if !pending {
		mark()
	}
	w.mu.Unlock()
	if pending {
		s.report("write-back: a scan of storages %d to %d forces a checkpoint: %s", first, last, callers())
		s.checkpointTable(mark)
	}
}

// Checkpoints returns the number of checkpoints of the write-back table.
func (s *Store) Checkpoints() uint64 { return s.writeBack.checkpoints.Load() }

// Pending reports whether an iterator that was opened after the given number of checkpoints may lack a version of a key.
func (s *Store) Pending(bare []byte, checkpoints uint64) (pending bool) {
	w := &s.writeBack
	if w.limit == 0 {
		return false
	}
	hash := prefixHash(bare)
	w.mu.RLock()
	defer w.mu.RUnlock()
	for _, t := range [...]*pendingTable{w.active, w.frozen} {
		t.each(bare, hash, func(*pendingEntry) { pending = true })
	}
	return pending || w.checkpoints.Load() != checkpoints
}

// PointIter reads the versions of single keys from the LSM tree and the write-back table.
type PointIter struct {
	*pebble.Iterator
	s           *Store
	checkpoints uint64
	pending     []pendingVersion // those not yet passed, in key order
	stored      bool             // the embedded iterator is valid
	atPending   bool
}

type pendingVersion struct {
	key, value []byte
	deleted    bool
}

// NewPointIter returns an iterator that must be positioned by SeekPrefixGE.
func (s *Store) NewPointIter() (*PointIter, error) {
	checkpoints := s.Checkpoints()
	it, err := s.DB.NewIter(&pebble.IterOptions{UseL6Filters: true})
	return &PointIter{Iterator: it, s: s, checkpoints: checkpoints}, err
}

// SeekPrefixGE moves to the newest version of a key.
func (i *PointIter) SeekPrefixGE(bare []byte) bool {
	if w := &i.s.writeBack; w.limit != 0 {
		hash := prefixHash(bare)
		i.pending = i.pending[:0]
		w.mu.RLock()
		for _, t := range [...]*pendingTable{w.active, w.frozen} {
			t.each(bare, hash, func(e *pendingEntry) {
				i.pending = append(i.pending, pendingVersion{bytes.Clone(t.key(e)), bytes.Clone(t.value(e)), e.kind != pebble.InternalKeyKindSet})
			})
		}
		checkpoints := w.checkpoints.Load()
		w.mu.RUnlock()
		slices.SortStableFunc(i.pending, func(a, b pendingVersion) int { return compare(a.key, b.key) })
		i.pending = slices.CompactFunc(i.pending, func(a, b pendingVersion) bool { return bytes.Equal(a.key, b.key) })
		if checkpoints != i.checkpoints {
			_ = i.Iterator.Close()
			i.Iterator, _ = i.s.DB.NewIter(&pebble.IterOptions{UseL6Filters: true})
			i.checkpoints = checkpoints
		}
	}
	i.stored = i.Iterator.SeekPrefixGE(bare)
	return i.settle()
}

func (i *PointIter) settle() bool {
	for i.atPending = false; len(i.pending) > 0 && i.Error() == nil; i.pending = i.pending[1:] {
		if i.stored {
			if c := compare(i.Iterator.Key(), i.pending[0].key); c < 0 {
				return true
			} else if c == 0 {
				i.stored = i.Iterator.Next()
			}
		}
		if i.atPending = !i.pending[0].deleted; i.atPending {
			return true
		}
	}
	return i.stored
}

// Next moves to the next older version.
func (i *PointIter) Next() bool {
	if i.atPending {
		i.pending = i.pending[1:]
	} else {
		i.stored = i.Iterator.Next()
	}
	return i.settle()
}

// Key returns the current encoded key.
func (i *PointIter) Key() []byte {
	if i.atPending {
		return i.pending[0].key
	}
	return i.Iterator.Key()
}

// ValueAndErr returns the current value.
func (i *PointIter) ValueAndErr() ([]byte, error) {
	if i.atPending {
		return i.pending[0].value, nil
	}
	return i.Iterator.ValueAndErr()
}

// LazyValue returns the current value without reading it.
func (i *PointIter) LazyValue() pebble.LazyValue {
	if i.atPending {
		return pebble.LazyValue{ValueOrHandle: i.pending[0].value}
	}
	return i.Iterator.LazyValue()
}
