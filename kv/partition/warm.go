package partition

import (
	"bytes"
	"math"
	"slices"
	"sync/atomic"

	"datapunk/internal/meter"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

const (
	warmRows  = 128      // taken in behind a key that was missed
	warmBytes = 64 << 10 // of their values at most
	warmSteps = 4 * warmRows

	// farSteps is how many entries of the store a look ahead may pass for nothing, and looksPay for how many
	// of them each look pays that is left out afterwards.
	farSteps = 1 << 10
	looksPay = 16
)

// Misses counts the rows that one statement has not found in the cache, and tells when it may warm the cache. That takes as
// long as a dozen misses, so the statement does it again only after many more of them, or after hits that show it to pay.
type Misses struct {
	n    atomic.Int64
	debt atomic.Int32 // for the last warming; a miss pays 1
	// Metered is the reader of a session that counts its work, or nil.
	Metered atomic.Pointer[mvcc.Reader]
}

const (
	warmDebt = 64
	hitPays  = 4
)

// Meter returns the session's meter, or nil.
func (m *Misses) Meter() *meter.Meter {
	if r := m.Metered.Load(); r != nil {
		return r.Meter
	}
	return nil
}

// ReaderFor returns the reader that a statement has to use.
func (s *Set) ReaderFor(m *Misses) *mvcc.Reader {
	if r := m.Metered.Load(); r != nil {
		return r
	}
	return &s.Reader
}

// Hit counts a row that the cache had.
func (m *Misses) Hit() {
	m.Meter().Add(meter.Hits, 1)
	if m.debt.Load() > 0 {
		m.debt.Add(-hitPays)
	}
}

// add counts one, and tells whether the cache is to be warmed behind it.
func (m *Misses) add() bool {
	m.n.Add(1)
	if m.debt.Add(-1) > 0 {
		return false
	}
	m.debt.Store(warmDebt)
	return true
}

// Count is how many there have been.
func (m *Misses) Count() int64 { return m.n.Load() }

// Reset is for the next statement.
func (m *Misses) Reset() {
	if m.n.Load() != 0 { // a store costs more
		m.n.Store(0)
		m.debt.Store(0)
	}
}

// together is how many keys Expect reads at once. A commit meanwhile spoils the work for the keys of its shard (mvcc.R2).
const together = 64

// Expect takes keys of one storage into the cache that are about to be read. In the store's order each costs a fraction of a miss.
func (s *Set) Expect(keys [][]byte, snap kv.Timestamp, misses *Misses) error {
	var missing [][]byte
	for _, key := range keys {
		if c := s.Find(key).Cache; c.Marked(key) && !c.Has(key) {
			missing = append(missing, key)
		}
	}
	slices.SortFunc(missing, bytes.Compare)
	for keys := range slices.Chunk(missing, together) {
		var parts [together]*Partition
		var begun [together]uint64
		for i, key := range keys {
			parts[i] = s.Find(key)
			begun[i] = parts[i].Cache.Begin(key)
		}
		err := s.ReaderFor(misses).Chains(keys, snap, func(i int, chain []mvcc.Version, floor kv.Timestamp) {
			if !s.young.has(keys[i]) {
				parts[i].Cache.FillExpected(keys[i], begun[i], chain, floor)
			}
		})
		if err != nil {
			return unlessDamage(err)
		}
	}
	if len(missing) == 0 || misses.Count() > 1 { // a statement preloads only for its first batch
		return nil
	}
	return unlessDamage(s.preload(missing[0], len(missing)))
}

// far is, by storage, what looks ahead have cost that passed many entries of rows that are gone: as long as it is not
// paid for, nobody looks.
type far [writeCounters]atomic.Int32

func (f *far) worth(key []byte) bool {
	c := &f[counterOf(key)]
	if c.Load() <= 0 {
		return true
	}
	c.Add(-looksPay)
	return false
}

func (f *far) passed(key []byte, steps int) {
	if steps > farSteps {
		f[counterOf(key)].Store(int32(min(steps, math.MaxInt32)))
	}
}

// After gives the first key from one on that the store has any version of, or the next storage; nil if that is far to see.
func (s *Set) After(dst, key []byte) ([]byte, error) {
	if !s.far.worth(key) {
		return nil, nil
	}
	first, passed, err := s.Reader.After(dst, key, mvcc.NextStorage(key))
	s.far.passed(key, passed)
	if err != nil {
		return nil, unlessDamage(err)
	}
	return first, nil
}

// warm takes the rows behind a key that was missed into the cache, up to the next that is there, while it
// has room. They are in the block that was just read, and to look each of them up costs fifty times as much: a
// table that is read at random is in the cache after about as many misses as it has blocks. They are of the
// same storage (mvcc.R4).
func (s *Set) warm(p *Partition, key []byte) error {
	marks, room := p.Cache.Room(key)
	if !room || !s.far.worth(key) {
		return nil
	}
	rows, size := 0, 0
	passed, err := s.Reader.Behind(key, warmSteps, func(next []byte, v mvcc.Version, floor kv.Timestamp) bool {
		if !bytes.HasPrefix(next, key[:kv.StorageLen]) || s.Find(next) != p || s.young.has(next) {
			return false
		}
		rows, size = rows+1, size+len(v.Value)
		missing, room := p.Cache.Add(next, marks, &v, floor)
		return missing && room && rows < warmRows && size < warmBytes
	})
	s.far.passed(key, passed)
	return err
}
