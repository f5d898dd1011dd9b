// Package stream keeps the commits of a node in their order, for those who hold them (kv.Stream).
//
// An entry is a key of the store, written by the batch of its commit, so that it needs no sync of its own and is there
// exactly if the commit is. The steps of a large transaction lie in a file beside (log.go). Decision 021 has the reasons,
// docs/format/stream.md the bytes.
//
// Invariants:
//
//	R1  Positions are given under the commit mutex, so their order is that of the store's log.
//	R2  A ceiling above every position is in the log before the position is durable. A start begins at the ceiling.
//	R3  A transaction that got its number while the stream was held has a whole entry.
//	R4  Nothing is removed at or after the oldest hold. The move of a hold is in the log before the removal that it allows.
package stream

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// prefix begins the stream's keys. They are among the node's own, and have no versions.
const prefix = "\x00\x00\x00\x00l"

// folderName is where the steps of large transactions are.
const folderName = "stream"

// The tags that follow the prefix in a key.
const (
	tagCeiling  = 'c'
	tagEntry    = 'e' // and the position of the commit
	tagFile     = 'f' // and the transaction
	tagHold     = 'h' // and the name
	tagLandmark = 'l' // and the position of the commit
)

const (
	// first is where the stream of a new node begins, as PostgreSQL's log does. To clients 0 means no position.
	first kv.Position = 16 << 20
	// ceilingAhead is how far ahead of use the ceiling is written.
	ceilingAhead = 1 << 20
)

// Stream is the stream of one store.
type Stream struct {
	store  *store.Store
	folder store.Folder
	clock  clock.Clock

	held             atomic.Bool // somebody holds it
	all              atomic.Bool // every transaction has a log
	written, durable atomic.Uint64
	ceiling          kv.Position // guarded by the commit mutex

	waiting atomic.Int32
	wake    struct {
		sync.Mutex
		moved chan struct{} // closed when the durable end moves while somebody waits
	}

	mu struct {
		sync.Mutex
		holds   map[string]*kv.Hold
		claimed map[string]bool // holds that are not written down yet
		files   map[kv.XID]file
		member  bool        // of a cluster
		told    bool        // the last record of holds has one that keeps something
		floor   kv.Position // from which on the cluster needs the entries
		kept    kv.Position // entries before it are removed
		idle    int         // calls of Trim since it removed something
	}
}

// Open reads the stream's keys, and removes the files that belong to no entry and to no prepared transaction.
func Open(st *store.Store, c clock.Clock, prepared func(kv.XID) bool) (*Stream, error) {
	s := &Stream{store: st, folder: st.Folder(folderName), clock: c, ceiling: first}
	s.wake.moved = make(chan struct{})
	err := s.scan(key(tagCeiling), key(tagCeiling+1), func(_, value []byte) error {
		if len(value) != 8 {
			return kv.ErrCorrupt
		}
		s.ceiling = kv.Position(binary.BigEndian.Uint64(value))
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.written.Store(uint64(s.ceiling))
	s.durable.Store(uint64(s.ceiling))
	if err := s.recoverHolds(); err != nil {
		return nil, err
	}
	return s, s.recoverFiles(prepared)
}

// key makes a key of the store from a tag and what follows it.
func key(tag byte, rest ...byte) []byte {
	return store.AppendBare(nil, append(append([]byte(prefix), tag), rest...))
}

// numbered is the key of a tag and a number.
func numbered[N ~uint64](tag byte, n N) []byte {
	return key(tag, binary.BigEndian.AppendUint64(nil, uint64(n))...)
}

// scan calls fn with what follows the tag in each key between two, and with its value.
func (s *Stream) scan(from, to []byte, fn func(rest, value []byte) error) error {
	if err := s.store.Failed(); err != nil {
		return err
	}
	it, err := s.store.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return store.Wrap("read the stream", err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			err = store.Wrap("read the stream", err)
		} else {
			err = fn(store.UserKey(it.Key())[len(prefix)+1:], value)
		}
		if err != nil {
			_ = it.Close()
			return err
		}
	}
	return store.Wrap("read the stream", it.Close())
}

// write applies a batch of the stream's own, not synced.
func (s *Stream) write(fill func(*pebble.Batch) error) error {
	if err := s.store.Failed(); err != nil {
		return err
	}
	b := s.store.NewBatch()
	if err := fill(b); err != nil {
		_ = b.Close()
		return store.Wrap("write the stream", err)
	}
	if err := s.store.Apply(b, pebble.NoSync); err != nil {
		s.store.Fail(fmt.Errorf("apply: %w", err))
		return s.store.Failed()
	}
	return b.Close()
}

// Held tells whether somebody holds the stream.
func (s *Stream) Held() bool { return s.held.Load() }

// Ends is that of kv.Stream.
func (s *Stream) Ends() (written, durable kv.Position) {
	durable = kv.Position(s.durable.Load()) // first, so that it is not the greater one
	return kv.Position(s.written.Load()), durable
}

// Durable notes that the store's log is on disk up to a position.
func (s *Stream) Durable(end kv.Position) {
	for {
		old := s.durable.Load()
		if old >= uint64(end) {
			return
		}
		if s.durable.CompareAndSwap(old, uint64(end)) {
			break
		}
	}
	if s.waiting.Load() > 0 {
		s.wake.Lock()
		close(s.wake.moved)
		s.wake.moved = make(chan struct{})
		s.wake.Unlock()
	}
}

// Await is that of kv.Stream.
func (s *Stream) Await(ctx context.Context, past kv.Position) error {
	s.waiting.Add(1)
	defer s.waiting.Add(-1)
	for {
		s.wake.Lock()
		moved := s.wake.moved
		s.wake.Unlock()
		if s.durable.Load() > uint64(past) {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
