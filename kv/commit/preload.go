package commit

import (
	"sync"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

const (
	preloadSlots = 64
	// Each row cache miss allows the preloader to read this many rows or bytes sequentially, which takes about four
	// times as long as the miss did.
	preloadRows, preloadBytes = 64, 16 << 10
	// One preload step reads the allowance of at least minPreloadStep and at most maxPreloadStep misses. The minimum
	// lets a pass finish when misses have become rare; the maximum limits the latency added to a statement.
	minPreloadStep, maxPreloadStep = 16, 48
)

// preloader is the state of a sequential pass that copies a storage into the row cache.
type preloader struct {
	sync.Mutex
	storage kv.StorageID
	wait    int    // misses until the pass begins
	last    []byte // the key that it has reached
	passed  int    // entries of the store that it has read
}

// preload continues a sequential pass that copies key's storage into the row cache, while the cache has room. It reads
// an amount proportional to the given number of cache misses. Under a random primary key, index scans would otherwise
// fetch every row of the table by a seek of its own.
func (s *Pipeline) preload(key []byte, misses int) error {
	id := kv.StorageOf(key)
	l := &s.preloads[id%preloadSlots]
	if !l.TryLock() {
		return nil
	}
	defer l.Unlock()
	if l.storage != id {
		l.restart(id, threshold.PreloadMisses)
	}
	if l.wait > 0 {
		l.wait -= misses
		return nil
	}
	marks, room := s.Cache.Room(key)
	if !room || s.uncommitted.has(key) || !s.penalty.allows(key) {
		return nil
	}
	step, rows, size := min(max(misses, minPreloadStep), maxPreloadStep), 0, 0
	passed, err := s.Reader.Following(l.last, step*preloadRows+readAheadSteps, func(next []byte, v mvcc.Version, floor kv.Timestamp) bool {
		l.last, rows, size = append(l.last[:0], next...), rows+1, size+len(v.Value)
		_, room = s.Cache.Add(next, marks, &v, floor)
		return room && rows < step*preloadRows && size < step*preloadBytes
	})
	s.penalty.charge(key, passed-rows)
	if l.passed += passed; rows == 0 || err != nil {
		l.restart(id, threshold.PreloadMisses+l.passed) // keeps repeated passes to a small share of the misses' cost
	}
	return err
}

func (l *preloader) restart(id kv.StorageID, wait int) {
	l.storage, l.wait, l.passed, l.last = id, wait, 0, kv.StoragePrefix(l.last[:0], id)
}
