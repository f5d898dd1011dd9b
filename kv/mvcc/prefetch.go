package mvcc

import (
	"math/bits"
	"runtime"
	"sync/atomic"
)

const (
	// PrefetchKeys is about how many loads a processor keeps in flight.
	PrefetchKeys = 16
	// A shard below prefetchShardBytes is likely to be in the processor's cache already.
	prefetchShardBytes = 64 << 10
	prefetchLines      = 4 // of each record
	lineBytes          = 64
)

// Prefetch loads the records of the first PrefetchKeys keys into the processor's cache. Get waits for memory several times
// per key; here the waits overlap. Taking a lock would serialize them, so all locks are taken first, in ascending order.
func (c *Cache) Prefetch(keys [][]byte) {
	first, _ := c.shard(keys[0])
	first.RLock()
	small := first.size < prefetchShardBytes
	first.RUnlock()
	if small {
		return
	}
	hashes := make([]uint64, 0, PrefetchKeys)
	var shards uint64 // a bit for each
	for _, key := range keys[:min(len(keys), PrefetchKeys)] {
		_, hash := c.shard(key)
		hashes, shards = append(hashes, hash), shards|1<<(hash%cacheShards)
	}
	for rest := shards; rest != 0; rest &= rest - 1 {
		c.shards[bits.TrailingZeros64(rest)].RLock()
	}
	runtime.KeepAlive(c.touch(hashes))
	for rest := shards; rest != 0; rest &= rest - 1 {
		c.shards[bits.TrailingZeros64(rest)].RUnlock()
	}
}

// touch reads the slots of some hashes, then their records. The sum keeps the compiler from removing the loads.
func (c *Cache) touch(hashes []uint64) (sum uint64) {
	for _, hash := range hashes {
		if s := &c.shards[hash%cacheShards]; len(s.slots) > 0 {
			sum += atomic.LoadUint64(&s.slots[int(short(hash))&(len(s.slots)-1)])
		}
	}
	var records [PrefetchKeys][]byte
	for i, hash := range hashes {
		records[i] = c.shards[hash%cacheShards].candidate(hash)
	}
	for at := 0; at < prefetchLines*lineBytes; at += lineBytes {
		for _, r := range records[:len(hashes)] {
			if at < len(r) {
				sum += uint64(r[at])
			}
		}
	}
	return sum
}

// candidate returns the first record with a hash's tag, or nil. It does not read the record.
func (s *cacheShard) candidate(hash uint64) []byte {
	for n := range s.slots {
		slot := atomic.LoadUint64(&s.slots[(int(short(hash))+n)&(len(s.slots)-1)])
		if slot == 0 {
			break
		}
		if slot&tagMask == tag(hash) {
			return s.record(slot & placeMask)
		}
	}
	return nil
}
