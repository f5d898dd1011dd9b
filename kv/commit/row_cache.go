package commit

import (
	"bytes"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// CacheUsage is the state of a cache, and its counters since the start.
type CacheUsage = mvcc.CacheUsage

// RowCacheUsage returns the state of the row cache.
func (s *Pipeline) RowCacheUsage() (u CacheUsage) {
	s.Cache.AddUsage(&u)
	return u
}

// RowCache is a row cache together with the store that fills it.
type RowCache struct {
	*mvcc.Cache
	pipeline *Pipeline
}

// RowCache returns the row cache.
func (s *Pipeline) RowCache() RowCache { return RowCache{s.Cache, s} }

// Load warms the row cache with the rows of keys, which may come from another node or from before a restart. Each row
// starts with the access count uses, which protects it from eviction. Load returns the number and size of those rows
// that are now cached.
//
// The absence of a key is not cached, since its storage may yet be bulk loaded. After an error Load continues with the
// next storage.
func (c RowCache) Load(keys [][]byte, uses int) (rows, size int, err error) {
	count := func(n int) { rows, size = rows+min(n, 1), size+n }
	missing := map[kv.StorageID][][]byte{}
	for _, key := range keys {
		if len(key) < kv.StorageLen || kv.StorageOf(key) < kv.FirstStorage || kv.StorageOf(key) >= firstOwnStorage {
			continue
		}
		n := c.Protect(key, uses)
		if count(n); n == 0 {
			missing[kv.StorageOf(key)] = append(missing[kv.StorageOf(key)], key)
		}
	}
	for _, keys := range missing {
		slices.SortFunc(keys, bytes.Compare)
		for batch := range slices.Chunk(keys, loadBatch) {
			if failed := c.pipeline.loadRows(batch, uses, count); failed != nil {
				err = failed
				break
			}
		}
	}
	return rows, size, err
}

// loadBatch is the number of keys that Load reads at once. It is small because a concurrent commit to a cache shard
// discards all rows read for that shard.
const loadBatch = 16

func (s *Pipeline) loadRows(keys [][]byte, uses int, loaded func(size int)) error {
	if s.uncommitted.has(keys[0]) {
		return nil
	}
	var begun [loadBatch]uint64
	for i, key := range keys {
		begun[i] = s.Cache.BeginWarm(key)
	}
	return s.Reader.Chains(keys, mvcc.All, func(i int, chain []mvcc.Version, floor kv.Timestamp) {
		if len(chain) > 0 && chain[0].Flags&mvcc.Deleted == 0 && !s.uncommitted.has(keys[i]) {
			loaded(s.Cache.Warm(keys[i], begun[i], &chain[0], floor, uses))
		}
	})
}
