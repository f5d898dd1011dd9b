package commit

import (
	"bytes"
	"math"
	"slices"
	"sync/atomic"

	"datapunk/internal/meter"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

const (
	readAheadBytes = 64 << 10 // the most bytes of their values
	readAheadSteps = 4 * threshold.ReadAheadRows

	// Read-ahead is wasteful among deleted rows. One that steps over more than maxWastedSteps store entries incurs a
	// penalty of that many steps, and read-ahead in the storage is skipped until the penalty is paid off, at
	// penaltyRepaid for each skipped attempt.
	maxWastedSteps = 1 << 10
	penaltyRepaid  = 16
)

// Misses counts a statement's row cache misses and throttles its read-ahead. A read-ahead costs about a dozen misses,
// so it is repeated only after many more misses, or after hits that show its benefit.
type Misses struct {
	n    atomic.Int64
	debt atomic.Int32 // remaining cost of the last read-ahead; each miss subtracts 1
	// Metered is the reader through which the session reads if it measures its resource usage, and otherwise nil.
	Metered atomic.Pointer[mvcc.Reader]
}

const (
	readAheadDebt = 64
	hitPays       = 4
)

// Meter returns the counters of the session's resource usage, or nil if that is not measured.
func (m *Misses) Meter() *meter.Meter {
	if r := m.Metered.Load(); r != nil {
		return r.Meter
	}
	return nil
}

// ReaderFor returns the reader for the statement that m belongs to: the session's own if it measures resource usage,
// and otherwise the shared one.
func (s *Pipeline) ReaderFor(m *Misses) *mvcc.Reader {
	if r := m.Metered.Load(); r != nil {
		return r
	}
	return &s.Reader
}

// Hit counts a cache hit.
func (m *Misses) Hit() {
	m.Meter().Add(meter.Hits, 1)
	if m.debt.Load() > 0 {
		m.debt.Add(-hitPays)
	}
}

// add counts a miss, and reports whether to read ahead.
func (m *Misses) add() bool {
	m.n.Add(1)
	if m.debt.Add(-1) > 0 {
		return false
	}
	m.debt.Store(readAheadDebt)
	return true
}

// Count returns the number of misses.
func (m *Misses) Count() int64 { return m.n.Load() }

// Reset prepares for the next statement.
func (m *Misses) Reset() {
	if m.n.Load() != 0 { // cheaper than an unconditional store
		m.n.Store(0)
		m.debt.Store(0)
	}
}

// prefetchBatch is how many keys Prefetch reads at once. It is small because a concurrent commit to a cache shard
// discards all rows read for that shard.
const prefetchBatch = 64

// Prefetch loads keys of one storage into the row cache before they are read. In key order each costs a fraction of a
// miss.
func (s *Pipeline) Prefetch(keys [][]byte, snap kv.Timestamp, misses *Misses) error {
	var missing [][]byte
	for _, key := range keys {
		if s.Cache.Marked(key) && !s.Cache.Has(key) {
			missing = append(missing, key)
		}
	}
	slices.SortFunc(missing, bytes.Compare)
	for keys := range slices.Chunk(missing, prefetchBatch) {
		var begun [prefetchBatch]uint64
		for i, key := range keys {
			begun[i] = s.Cache.Begin(key)
		}
		err := s.ReaderFor(misses).Chains(keys, snap, func(i int, chain []mvcc.Version, floor kv.Timestamp) {
			if !s.uncommitted.has(keys[i]) {
				s.Cache.FillExpected(keys[i], begun[i], chain, floor)
			}
		})
		if err != nil {
			return store.IgnoreDamage(err)
		}
	}
	if len(missing) == 0 || misses.Count() > 1 { // a statement preloads only for its first batch
		return nil
	}
	return store.IgnoreDamage(s.preload(missing[0], len(missing)))
}

// readAheadPenalty holds, per storage, the cost of read-aheads that stepped over many deleted rows. Read-ahead is
// suspended until it is repaid.
type readAheadPenalty [writeCounters]atomic.Int32

func (f *readAheadPenalty) allows(key []byte) bool {
	c := &f[counterOf(key)]
	if c.Load() <= 0 {
		return true
	}
	c.Add(-penaltyRepaid)
	return false
}

func (f *readAheadPenalty) charge(key []byte, steps int) {
	if steps > maxWastedSteps {
		f[counterOf(key)].Store(int32(min(steps, math.MaxInt32)))
	}
}

// After returns the first key at or after key that has any version, or the start of the next storage. It returns nil if
// finding that would take long.
func (s *Pipeline) After(dst, key []byte) ([]byte, error) {
	if !s.penalty.allows(key) {
		return nil, nil
	}
	first, passed, err := s.Reader.After(dst, key, mvcc.NextStorage(key))
	s.penalty.charge(key, passed)
	if err != nil {
		return nil, store.IgnoreDamage(err)
	}
	return first, nil
}

// readAhead caches the rows that follow a key that missed the row cache, up to the first one that is cached already,
// while the cache has room. They are in the block that was just read, and looking each up later would cost fifty times
// as much. So a table that is read at random is cached after about one miss per block. Read-ahead stays within the
// key's storage, since commits to another one may bypass the cache.
func (s *Pipeline) readAhead(key []byte) error {
	marks, room := s.Cache.Room(key)
	if !room || !s.penalty.allows(key) {
		return nil
	}
	rows, size := 0, 0
	passed, err := s.Reader.Following(key, readAheadSteps, func(next []byte, v mvcc.Version, floor kv.Timestamp) bool {
		if !bytes.HasPrefix(next, key[:kv.StorageLen]) || s.uncommitted.has(next) {
			return false
		}
		rows, size = rows+1, size+len(v.Value)
		missing, room := s.Cache.Add(next, marks, &v, floor)
		return missing && room && rows < threshold.ReadAheadRows && size < readAheadBytes
	})
	s.penalty.charge(key, passed)
	return err
}
