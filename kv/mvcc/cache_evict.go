package mvcc

import (
	"hash/maphash"
	"math/bits"
	"runtime"
	"slices"
	"time"

	"datapunk/internal/evict"
	"datapunk/kv"
)

// Eviction sweeps the oldest chunk of a log: each entry is either dropped or appended to a log again. A hit only
// increments a counter, so every policy takes its FIFO-reinsertion form (docs/decision/038-cache-policies.md).

// CacheOptions configure a Cache. TTL applies under the policy evict.TTL.
type CacheOptions struct {
	evict.Options
	Pinned []kv.StorageID // sorted; their rows are not evicted while they take less than half of the capacity
}

// eviction is a shard's policy and its state.
type eviction struct {
	options   CacheOptions
	limit     int // the shard's share of the cache's capacity, in bytes
	seed      maphash.Seed
	clock     time.Duration // the time for TTL eviction, which Expire advances
	evictions int64
	ghosts    []uint16     // S3-FIFO: a direct-mapped table of fingerprints of the keys evicted from probation
	sketch    evict.Sketch // W-TinyLFU
}

const (
	chunksPerShard  = 32 // a full shard has at least this many chunks
	sweepsPerInsert = 2  // the most chunks that one insertion evicts, which bounds the time under the lock
	victimSample    = 4
	noLog           = -1
)

// Configure changes the options, and evicts what no longer fits. Calls must not overlap.
func (c *Cache) Configure(o CacheOptions) {
	c.trace.resize(o.Capacity)
	for i := range c.shards {
		c.shards[i].configure(o, int(o.Capacity/cacheShards))
	}
}

// Options returns the current options.
func (c *Cache) Options() CacheOptions {
	s := &c.shards[0]
	s.RLock()
	defer s.RUnlock()
	return s.options
}

func (s *cacheShard) configure(o CacheOptions, limit int) {
	s.Lock()
	defer s.Unlock()
	shrinks := limit < s.limit
	repin := shrinks || !slices.Equal(o.Pinned, s.options.Pinned)
	if o.Policy != s.options.Policy || shrinks {
		s.ghosts, s.sketch = nil, evict.Sketch{}
	}
	s.options, s.limit, s.maxUses = o, limit, maxUses(o.Policy)
	for n := len(s.logs[pinnedLog].chunks); repin && n > 0 && s.logs[pinnedLog].size > 0; n-- {
		s.sweep(pinnedLog, keepAll)
		s.yield()
	}
	// Evict until the shard fits. The number of sweeps is enough to age every use counter to zero, and is bounded so
	// that concurrent hits cannot keep the loop going.
	for n := (int(s.maxUses) + 2) * (s.size/s.chunkSize() + chunksPerShard); n > 0 && s.full(); n-- {
		s.sweep(s.victimLog(), (*cacheShard).byPolicy)
		s.yield()
	}
	if n := max(minSlots, 2<<bits.Len(uint(s.keys))); shrinks && n < len(s.slots) {
		s.rehash(n)
	}
}

// yield briefly releases the shard lock, so that waiting readers and commits can proceed.
func (s *cacheShard) yield() {
	s.Unlock()
	runtime.Gosched()
	s.Lock()
}

func maxUses(p evict.Policy) uint64 {
	switch p {
	case evict.TTL:
		return 0
	case evict.LRU:
		return 1
	case evict.S3FIFO:
		return 3
	}
	return 7
}

// probationSize returns the target size in bytes of the probation log, the queue for newly cached keys. Above that
// size, eviction takes its victims from there. It is 0 if the policy has no such queue.
func (s *cacheShard) probationSize() int {
	switch s.options.Policy {
	case evict.S3FIFO:
		return s.limit / 10
	case evict.TinyLFU:
		return s.limit / 16
	}
	return 0
}

func (s *cacheShard) chunkSize() int {
	return min(max(s.limit/chunksPerShard&^(firstChunk-1), firstChunk), lastChunk)
}

func (s *cacheShard) full() bool { return s.size > max(s.limit, 4*firstChunk) }

// pins reports whether a key should be exempt from eviction: its storage is listed in CacheOptions.Pinned, and the
// pinned rows, after growing by growth bytes, take at most half of the shard.
func (s *cacheShard) pins(key []byte, growth int) bool {
	if len(s.options.Pinned) == 0 || s.logs[pinnedLog].live+growth > s.limit/2 {
		return false
	}
	_, found := slices.BinarySearch(s.options.Pinned, storageOf(key))
	return found
}

// admit chooses the queue (main, probation or pinned log) that receives a key's new record, according to the eviction
// policy. old is the address of the key's previous record, or 0 if it is not cached.
func (s *cacheShard) admit(key []byte, hash, old uint64) int {
	switch {
	case s.pins(key, 0):
		return pinnedLog
	case old != 0 && logOf(old) == probationLog:
		return probationLog
	case old != 0 || s.probationSize() == 0:
		return mainLog
	case s.options.Policy == evict.TinyLFU:
		s.count(short(hash), 1)
	case s.ghosts != nil && *s.ghost(short(hash)) == fingerprint(short(hash)):
		return mainLog
	}
	return probationLog
}

// trim is called after each insertion. It evicts entries if the shard is over its limit, and compacts any log whose
// space is mostly taken by records that a newer version has replaced.
func (s *cacheShard) trim() {
	for n := 0; n < sweepsPerInsert && s.full(); n++ {
		if s.size > s.limit+s.limit/4+maxCached { // eviction by policy is not keeping up with insertions
			s.sweep(s.victimLog(), dropAll)
		} else if log := s.mostReplacedLog(); log != noLog {
			s.sweep(log, keepAll)
		} else {
			s.sweep(s.victimLog(), (*cacheShard).byPolicy)
		}
	}
	for log := range s.logs {
		if l := &s.logs[log]; len(l.chunks) > 1 && l.size >= 2*l.live+lastChunk {
			s.sweep(log, keepAll)
		}
	}
}

// live returns the bytes of the records that are the newest of their keys.
func (s *cacheShard) live() int {
	return s.logs[mainLog].live + s.logs[probationLog].live + s.logs[pinnedLog].live
}

// mostReplacedLog returns the log that has the most replaced records, if these take over a fifth of the shard, or else
// noLog. Compacting it copies about two records for each that is written, which costs far less than reading an evicted row again.
func (s *cacheShard) mostReplacedLog() int {
	best, most, total := noLog, 0, 0
	for log := range s.logs {
		l := &s.logs[log]
		if n := len(l.chunks); n > 1 {
			replaced := l.size - l.live - (cap(l.chunks[n-1]) - len(l.chunks[n-1]))
			if total += replaced; replaced > most {
				best, most = log, replaced
			}
		}
	}
	if total <= s.limit/5+2*s.chunkSize() {
		return noLog
	}
	return best
}

// victimLog chooses the log (main, probation or pinned) from whose oldest chunk a full shard evicts next.
func (s *cacheShard) victimLog() int {
	main, probation, pinned := &s.logs[mainLog], &s.logs[probationLog], &s.logs[pinnedLog]
	switch {
	case pinned.size == s.size, pinned.size > max(s.limit/2, pinned.live*3/2)+s.chunkSize(): // much of it is replaced
		return pinnedLog
	case main.size == 0, len(probation.chunks) > 1 && probation.size > s.probationSize():
		return probationLog
	}
	return mainLog
}

// A verdict decides the fate of the entry in hash slot i when its chunk is freed. It returns the log to which the entry
// is moved, or noLog to evict it.
type verdict func(s *cacheShard, i int) int

func dropAll(*cacheShard, int) int { return noLog }

func keepAll(s *cacheShard, i int) int {
	if logOf(s.slots[i]) == probationLog {
		return probationLog
	}
	return mainLog
}

// byPolicy returns the log to which the eviction policy moves the entry in slot i, or noLog to evict it. It also ages
// the entry's use counter.
func (s *cacheShard) byPolicy(i int) int {
	uses, onProbation := min(s.slots[i]>>usesShift, s.maxUses), logOf(s.slots[i]) == probationLog
	s.slots[i] &= oneUse - 1
	switch {
	case s.options.Policy == evict.TinyLFU:
		s.count(s.hashes[i], uses)
		if uses > 0 && !onProbation || s.frequency(i) > s.victimFrequency(i) {
			return mainLog
		}
	case uses > 0:
		s.slots[i] |= (uses - 1) << usesShift
		return mainLog
	case onProbation && s.options.Policy == evict.S3FIFO:
		if len(s.ghosts) <= s.keys/2 {
			s.ghosts = make([]uint16, 1<<bits.Len(uint(s.keys/4*3)))
		}
		*s.ghost(s.hashes[i]) = fingerprint(s.hashes[i])
	}
	return noLog
}

func spread(hash uint32) uint64      { return bits.RotateLeft64(uint64(hash)*0x9e3779b97f4a7c15, 40) }
func fingerprint(hash uint32) uint16 { return uint16(hash>>16) | 1 }

func (s *cacheShard) ghost(hash uint32) *uint16 { return &s.ghosts[int(hash)&(len(s.ghosts)-1)] }

// count adds accesses of a key to W-TinyLFU's frequency sketch. Cache hits do not update the sketch directly: they are
// added when eviction reaches their entry.
func (s *cacheShard) count(hash uint32, accesses uint64) {
	for range accesses {
		s.sketch.Add(spread(hash), s.keys/2)
	}
}

func (s *cacheShard) frequency(i int) uint64 {
	return uint64(s.sketch.Estimate(spread(s.hashes[i]))) + s.slots[i]>>usesShift
}

// victimFrequency estimates the access frequency that the entry in hash slot i must exceed for W-TinyLFU to keep it.
// That is the lowest frequency in a small sample of the main log's entries, taken from the slots after i. It is at
// least 1, the frequency of a key that was read once.
func (s *cacheShard) victimFrequency(i int) uint64 {
	lowest, sampled := ^uint64(0), 0
	for n := 1; n < min(len(s.slots), 8*victimSample); n++ {
		if j := (i + n) & (len(s.slots) - 1); s.slots[j] != 0 && logOf(s.slots[j]) == mainLog {
			lowest = min(lowest, s.frequency(j))
			if sampled++; sampled == victimSample {
				return max(lowest, 1)
			}
		}
	}
	return 1
}

// sweep frees the oldest chunk of a log. For each key whose newest record is in that chunk, decide chooses between
// evicting the key and copying the record to the end of a log. Older versions are not copied.
func (s *cacheShard) sweep(log int, decide verdict) {
	l := &s.logs[log]
	chunk := l.chunks[0]
	l.chunks[0] = slices.Clip(chunk) // nothing more is appended to it
	for at := 0; at < len(chunk); at += recordSize(chunk[at:]) {
		r := chunk[at:]
		key := recordKey(r)
		hash := maphash.Bytes(s.seed, key)
		i, newest := s.find(key, hash)
		if newest != placeOf(log, l.gone+1, at) {
			continue
		}
		to, growth := pinnedLog, recordSize(r)
		if log == pinnedLog {
			growth = 0
		}
		if !s.pins(key, growth) {
			to = decide(s, i)
		}
		if to == noLog {
			s.remove(i)
			s.evictions++
			continue
		}
		v, older := recordVersion(r), recordOlder(r)
		if older != endComplete {
			older = endUnknown
		}
		s.put(hash, i, newest, s.append(to, key, &v, older), 0)
	}
	l.chunks[0] = nil
	l.chunks, l.created, l.gone = l.chunks[1:], l.created[1:], l.gone+1
	l.size -= cap(chunk)
	s.size -= cap(chunk)
}

// Expire advances the cache's clock. Under the policy evict.TTL it evicts the chunks that are older than the time to
// live.
func (c *Cache) Expire(elapsed time.Duration) {
	for i := range c.shards {
		s := &c.shards[i]
		s.Lock()
		s.clock += elapsed
		for _, log := range [...]int{mainLog, probationLog} {
			for s.expired(&s.logs[log]) {
				s.sweep(log, dropAll)
				s.yield()
			}
		}
		s.Unlock()
	}
}

func (s *cacheShard) expired(l *recordLog) bool {
	return s.options.Policy == evict.TTL && s.options.TTL > 0 && l.size > 0 && s.clock-l.created[0] > s.options.TTL
}
