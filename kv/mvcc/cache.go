package mvcc

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/evict"
	"datapunk/kv"
	"datapunk/kv/store"
)

// Version is one version of a key.
type Version struct {
	TS    kv.Timestamp
	Flags Flags
	Value []byte
}

// Cache is the row cache. It keeps a short chain of committed versions for each key.
//
// Each shard has logs of records, in chunks, and a hash table that points to the newest record of each key; a record
// points to the next older one. Both use offsets rather than Go pointers, so that millions of rows cost Go's garbage
// collector nothing. Eviction is in cache_evict.go.
//
// Invariants:
//
//	R1  A chain begins with the key's newest applied version, or is staged, and has no gaps. Its end says
//	    whether older versions are unknown, or whether no view can need any.
//	R2  A fill is installed only if no commit has entered the shard since before the fill read the store.
//	R3  The key and value of a record are never overwritten, so the results of Get stay valid.
//	R4  A storage is marked before any of its keys is read for a fill. Commits to an unmarked storage bypass
//	    the cache, so rows that nobody reads by key cost no memory.
type Cache struct {
	seed     maphash.Seed
	shards   [cacheShards]cacheShard
	storages [cacheStorages / 64]atomic.Uint64 // a bit per storage id (modulo cacheStorages), set if it may be cached
	trace    trace
}

const (
	cacheShards   = 64
	cacheStorages = 1 << 16
	maxCached     = 128 << 10 // longer values are not cached
	firstChunk    = 1 << 10
	lastChunk     = 256 << 10
	minSlots      = 16
	maxWalk       = 64 // the most versions of one key that Garbage searches
)

type cacheShard struct {
	sync.RWMutex
	hits    atomic.Int64 // shares a CPU cache line with the lock
	slots   []uint64     // the hash table, with open addressing
	maxUses uint64       // the value at which a slot's use counter saturates
	logs    [logCount]recordLog
	hashes  []uint32 // hash of each slot's key, so that moving a slot reads no record
	keys    int
	size    int // bytes of the chunks
	commits uint64
	misses  atomic.Int64
	eviction
	_ [64]byte // shards share no cache line
}

// recordLog is a FIFO queue of records.
type recordLog struct {
	chunks  [][]byte
	gone    uint64          // the number of chunks freed so far, which precede chunks[0]
	created []time.Duration // when each chunk was created, by the shard's clock
	size    int             // bytes of the chunks
	live    int             // bytes of the records that are the newest version of their key
}

// The FIFO queues of records in a cache shard. New keys usually start in probationLog, and move to mainLog if they are
// read again. pinnedLog has the rows of the storages in CacheOptions.Pinned.
const (
	mainLog      = iota
	probationLog // S3-FIFO's small queue, or W-TinyLFU's window
	pinnedLog
	logCount
)

// A slot of a shard's hash table is a uint64 with these fields, from the top: a use counter for eviction (3 bits), a
// read state (2), a tag taken from the key's hash (10), and the address of the key's newest record (49). A free slot is
// 0. An address, called a place in the code, consists of a chunk number (counted from 1 and never reused), the index of
// a log, and an offset in the chunk in units of 8 bytes.
const (
	usesShift  = 61
	stateShift = 59
	tagShift   = 49
	chunkShift = 17
	offsetBits = 15

	oneUse    = 1 << usesShift
	stateMask = 3 << stateShift
	tagMask   = 1<<stateShift - 1<<tagShift
	placeMask = 1<<tagShift - 1
)

// The read states of a cache entry, which are stored in its hash slot. They exist so that the first read of a
// prefetched entry does not count as reuse; otherwise every scanned row would look hot.
const (
	stateIdle     uint64 = iota << stateShift
	stateRecent          // read since the last TakeRecent
	stateUnread          // written or loaded ahead, and not read yet
	stateExpected        // not read yet, but the coming read has already been counted as a miss
)

func logOf(place uint64) int { return int(place >> offsetBits & 3) }

func placeOf(log int, chunk uint64, offset int) uint64 {
	return chunk<<chunkShift | uint64(log)<<offsetBits | uint64(offset)>>3
}

// Special values of a record's link to the next older version. They mark the end of a key's version chain.
const (
	endUnknown  = 0 // older versions may exist, but are not cached
	endComplete = 1 // no view can need an older version
)

// The byte offsets of the fields in a cached record's header. The key and the value follow the header, and the record
// is padded to a multiple of 8 bytes.
const (
	atTS      = 0
	atOlder   = 8
	atKeyLen  = 16
	atLen     = 20 // offset of the value's length
	atFlags   = 24
	headerLen = 32
)

// absent marks a negative entry: the key has no version.
const absent Flags = 1 << 6

// NewCache returns a cache of about limit bytes.
func NewCache(limit int64) *Cache {
	c := &Cache{seed: maphash.MakeSeed()}
	for i := range c.shards {
		c.shards[i].seed = c.seed
	}
	c.Configure(CacheOptions{Options: evict.Options{Policy: evict.S3FIFO, Capacity: limit}})
	return c
}

func (c *Cache) shard(key []byte) (*cacheShard, uint64) {
	h := maphash.Bytes(c.seed, key)
	return &c.shards[h%cacheShards], h
}

func tag(hash uint64) uint64 { return hash & tagMask }

func (s *cacheShard) record(place uint64) []byte {
	l := &s.logs[logOf(place)]
	return l.chunks[place>>chunkShift-l.gone-1][place&(1<<offsetBits-1)<<3:]
}

// resident reports whether an address refers to a record that has not been evicted.
func (s *cacheShard) resident(place uint64) bool {
	return place>>chunkShift > s.logs[logOf(place)].gone
}

func recordKey(r []byte) []byte {
	return r[headerLen : headerLen+binary.LittleEndian.Uint32(r[atKeyLen:])]
}

func recordSize(r []byte) int {
	return headerLen + (int(binary.LittleEndian.Uint32(r[atKeyLen:]))+int(binary.LittleEndian.Uint32(r[atLen:]))+7)&^7
}

func recordTS(r []byte) kv.Timestamp { return kv.Timestamp(binary.LittleEndian.Uint64(r)) }
func recordOlder(r []byte) uint64    { return binary.LittleEndian.Uint64(r[atOlder:]) }
func recordFlags(r []byte) Flags     { return Flags(r[atFlags]) }
func setOlder(r []byte, at uint64)   { binary.LittleEndian.PutUint64(r[atOlder:], at) }

func recordVersion(r []byte) Version {
	from := headerLen + int(binary.LittleEndian.Uint32(r[atKeyLen:]))
	to := from + int(binary.LittleEndian.Uint32(r[atLen:]))
	return Version{TS: recordTS(r), Flags: recordFlags(r), Value: r[from:to:to]}
}

// short returns the 32 bits of a key's hash that select the slot at which probing starts.
func short(hash uint64) uint32 { return uint32(hash >> 8) }

// find looks up a key in the shard's hash table. It returns the index of the key's slot and the address of its newest
// record. If the key is not cached, it returns the free slot where it belongs, and the address 0.
func (s *cacheShard) find(key []byte, hash uint64) (i int, place uint64) {
	if len(s.slots) == 0 {
		return -1, 0
	}
	mask := len(s.slots) - 1
	for i = int(short(hash)) & mask; ; i = (i + 1) & mask {
		slot := atomic.LoadUint64(&s.slots[i])
		if slot == 0 {
			return i, 0
		}
		if slot&tagMask == tag(hash) {
			if place = slot & placeMask; bytes.Equal(recordKey(s.record(place)), key) {
				return i, place
			}
		}
	}
}

func storageMark(key []byte) (word int, bit uint64) {
	if len(key) < kv.StorageLen {
		return 0, 1
	}
	id := binary.BigEndian.Uint32(key) % cacheStorages
	return int(id / 64), 1 << (id % 64)
}

// mark records that the key's storage may have cached keys, so that commits to it stop bypassing the cache.
func (c *Cache) mark(key []byte) {
	if word, bit := storageMark(key); c.storages[word].Load()&bit == 0 {
		c.storages[word].Or(bit)
	}
}

// Marked reports whether the key's storage may have cached keys. Commits to other storages bypass the cache.
func (c *Cache) Marked(key []byte) bool {
	word, bit := storageMark(key)
	return c.storages[word].Load()&bit != 0
}

// Get finds the version that a snapshot sees. known is false on a miss. Otherwise found reports whether there is such a
// version.
func (c *Cache) Get(key []byte, snap kv.Timestamp) (v Version, found, known bool) {
	if !c.Marked(key) {
		return v, false, false
	}
	s, hash := c.shard(key)
	s.RLock()
	i, place := s.find(key, hash)
	counted := place != 0 && s.use(i)
	v, found, known = s.visible(place, snap)
	s.RUnlock()
	if known && !counted {
		s.hits.Add(1)
		if c.trace.samples(hash) {
			c.sample(accessHit, key, hash, len(v.Value))
		}
	}
	return v, found, known
}

// Newest returns the newest cached version of a key, for background work. It does not count as an access for eviction.
func (c *Cache) Newest(key []byte) (v Version, found, known bool) {
	s, hash := c.shard(key)
	s.RLock()
	defer s.RUnlock()
	_, place := s.find(key, hash)
	return s.visible(place, All)
}

// use records a read of the entry in hash slot i for the eviction policy. It reports whether the statistics have
// already counted this read as a miss (see FillExpected). It needs only the shard's read lock, and does not write to
// memory for a hot key whose use counter is saturated.
func (s *cacheShard) use(i int) (counted bool) {
	old := atomic.LoadUint64(&s.slots[i])
	slot := old&^stateMask | stateRecent
	if old&stateMask < stateUnread && old>>usesShift < s.maxUses {
		slot += oneUse
	}
	if slot != old {
		atomic.StoreUint64(&s.slots[i], slot) // may lose a concurrent use
	}
	return old&stateMask == stateExpected
}

// visible walks the version chain that starts at address place, and returns the newest version at or below snap. known
// is false if the cached versions are not enough to decide; otherwise found reports whether there is one.
func (s *cacheShard) visible(place uint64, snap kv.Timestamp) (v Version, found, known bool) {
	for range maxWalk {
		if !s.resident(place) {
			break
		}
		r := s.record(place)
		if recordFlags(r)&staged != 0 {
			break
		} else if recordTS(r) <= snap {
			return recordVersion(r), recordFlags(r)&absent == 0, true
		}
		place = recordOlder(r)
	}
	return v, false, place == endComplete
}

// Has reports whether some version of a key is cached.
func (c *Cache) Has(key []byte) bool {
	s, hash := c.shard(key)
	s.RLock()
	defer s.RUnlock()
	_, place := s.find(key, hash)
	return place != 0 && recordFlags(s.record(place))&staged == 0
}

// Begin is called on a cache miss, before the key is read from the store. It counts the miss, and returns the commit
// counter of the key's cache shard. The caller passes the counter to Fill, which caches nothing if a commit has changed
// the shard in between, since the row might then be stale.
func (c *Cache) Begin(key []byte) uint64 {
	s, _ := c.shard(key)
	s.misses.Add(1)
	return c.BeginWarm(key)
}

// BeginWarm is like Begin, but for cache warming, so it counts no miss. The caller passes the returned commit counter
// to Warm, which uses it to detect a concurrent commit.
func (c *Cache) BeginWarm(key []byte) uint64 {
	c.mark(key)
	s, _ := c.shard(key)
	s.RLock()
	defer s.RUnlock()
	return s.commits
}

// Fill caches the versions of a key that were read from the store after a miss, newest first. begun is the result of
// Begin; nothing is cached if a commit has changed the shard since then. versions must include every version at or
// above the timestamp floor. A floor of 0 means that no view can need any older version.
func (c *Cache) Fill(key []byte, begun uint64, versions []Version, floor kv.Timestamp) {
	c.fill(key, begun, versions, floor, stateRecent)
}

// FillExpected is like Fill, but for a prefetched key that the caller is about to read. The prefetch has been counted
// as a miss, so that read is not also counted as a hit.
func (c *Cache) FillExpected(key []byte, begun uint64, versions []Version, floor kv.Timestamp) {
	c.fill(key, begun, versions, floor, stateExpected)
}

func (c *Cache) fill(key []byte, begun uint64, versions []Version, floor kv.Timestamp, state uint64) {
	if len(versions) == 0 {
		versions = []Version{{Flags: absent}}
	}
	size := 0
	for i := range versions {
		size += headerLen + len(key) + len(versions[i].Value)
	}
	s, hash := c.shard(key)
	if c.trace.samples(hash) {
		c.sample(accessMiss, key, hash, size-headerLen-len(key))
	}
	s.Lock()
	defer s.Unlock()
	if s.commits != begun || !s.fits(size) {
		return
	}
	i, old := s.find(key, hash)
	log, older := s.admit(key, hash, old), end(floor)
	for i := len(versions) - 1; i >= 0; i-- {
		older = s.append(log, key, &versions[i], older)
	}
	s.put(hash, i, old, older, state)
	s.trim()
}

func (s *cacheShard) fits(size int) bool { return size <= min(maxCached, s.limit) }

// end returns the marker that ends a version chain: endComplete if floor is 0, and otherwise endUnknown.
func end(floor kv.Timestamp) uint64 {
	if floor == 0 {
		return endComplete
	}
	return endUnknown
}

// Marks holds the commit counters of all shards, captured before a multi-key read. A row is cached only if its shard's
// counter is still the same, since it could otherwise be stale.
type Marks [cacheShards]uint64

// hasRoom reports whether rows that are read ahead can be added without evicting others.
func (s *cacheShard) hasRoom() bool {
	return s.size < s.limit/4*3 || s.live() < s.limit/3*2 && s.mostReplacedLog() != noLog
}

// Room reports whether the cache has room for read-ahead, judging by key's shard.
// If so, it returns the commit counters of all shards, which the caller passes to Add with each row it reads.
func (c *Cache) Room(key []byte) (marks *Marks, room bool) {
	c.mark(key)
	s, _ := c.shard(key)
	s.RLock()
	room = s.hasRoom()
	s.RUnlock()
	if !room {
		return nil, false
	}
	marks = new(Marks)
	for i := range c.shards {
		s := &c.shards[i]
		s.RLock()
		marks[i] = s.commits
		s.RUnlock()
	}
	return marks, true
}

// Add caches the newest version of a key that was read ahead, without evicting anything. marks is what Room returned
// before the read, and detects concurrent commits. floor is 0 if no view can need an older version. Add reports whether
// the key was not cached before, and whether the cache has room for more.
func (c *Cache) Add(key []byte, marks *Marks, v *Version, floor kv.Timestamp) (missing, room bool) {
	if headerLen+len(key)+len(v.Value) > maxCached {
		return true, true
	}
	s, hash := c.shard(key)
	s.Lock()
	defer s.Unlock()
	i, place := s.find(key, hash)
	if room := s.size < s.limit || s.hasRoom(); place != 0 || !room {
		return place == 0, room
	}
	if s.commits != marks[hash%cacheShards] {
		return true, true
	}
	s.put(hash, i, 0, s.append(s.admit(key, hash, 0), key, v, end(floor)), stateUnread)
	if s.full() && s.mostReplacedLog() != noLog {
		s.trim()
	}
	return true, true
}

// append writes a record for one version of key to the end of the given log, and returns its address. older is the
// address of the next older version, or a marker for the end of the chain.
func (s *cacheShard) append(log int, key []byte, v *Version, older uint64) uint64 {
	need := headerLen + (len(key)+len(v.Value)+7)&^7
	l := &s.logs[log]
	last := len(l.chunks) - 1
	if last < 0 || cap(l.chunks[last])-len(l.chunks[last]) < need {
		grow := min(max(l.size/8, 4*firstChunk), s.chunkSize())
		l.created = append(l.created, s.clock)
		l.chunks = append(l.chunks, make([]byte, 0, max(grow, need)))
		last++
		s.size += cap(l.chunks[last])
		l.size += cap(l.chunks[last])
	}
	at := len(l.chunks[last])
	r := l.chunks[last][at : at+need]
	l.chunks[last] = l.chunks[last][:at+need]
	binary.LittleEndian.PutUint64(r[atTS:], uint64(v.TS))
	setOlder(r, older)
	binary.LittleEndian.PutUint32(r[atKeyLen:], uint32(len(key)))
	binary.LittleEndian.PutUint32(r[atLen:], uint32(len(v.Value)))
	r[atFlags] = byte(v.Flags &^ First)
	copy(r[headerLen:], key)
	copy(r[headerLen+len(key):], v.Value)
	return placeOf(log, l.gone+uint64(len(l.chunks)), at)
}

// put points the key's hash slot i at its newest record, which is at address place. old is the address of the previous
// record, or 0 for a new key, whose slot then takes its use counter and state from usage.
func (s *cacheShard) put(hash uint64, i int, old, place, usage uint64) {
	if old != 0 {
		s.logs[logOf(old)].live -= recordSize(s.record(old))
		usage = s.slots[i] &^ (tagMask | placeMask)
	} else {
		if s.keys++; s.keys*4 > len(s.slots)*3 {
			s.rehash(max(minSlots, 2*len(s.slots)))
			i = s.free(short(hash))
		}
		s.hashes[i] = short(hash)
	}
	s.logs[logOf(place)].live += recordSize(s.record(place))
	s.slots[i] = usage | tag(hash) | place
}

// free returns the index of the hash slot in which to insert a new key with the given hash.
func (s *cacheShard) free(hash uint32) int {
	i := int(hash) & (len(s.slots) - 1)
	for s.slots[i] != 0 {
		i = (i + 1) & (len(s.slots) - 1)
	}
	return i
}

// rehash moves the keys to a hash table of n slots, which is a power of two.
func (s *cacheShard) rehash(n int) {
	slots, hashes := s.slots, s.hashes
	s.slots, s.hashes = make([]uint64, n), make([]uint32, n)
	for i, slot := range slots {
		if slot != 0 {
			to := s.free(hashes[i])
			s.slots[to], s.hashes[to] = slot, hashes[i]
		}
	}
}

// remove frees a slot, and closes the gap in the probe sequence (backward shift deletion).
func (s *cacheShard) remove(i int) {
	s.keys--
	s.logs[logOf(s.slots[i])].live -= recordSize(s.record(s.slots[i] & placeMask))
	mask := len(s.slots) - 1
	for j := (i + 1) & mask; s.slots[j] != 0; j = (j + 1) & mask {
		if (j-int(s.hashes[j]))&mask >= (j-i)&mask {
			s.slots[i], s.hashes[i] = s.slots[j], s.hashes[j]
			i = j
		}
	}
	s.slots[i] = 0
}

// Install adds a newly committed version to the front of its key's cached version chain. It reports whether the commit
// leaves something for garbage collection, now or later: a replaced version or a tombstone. The caller holds the commit
// mutex.
func (c *Cache) Install(key []byte, v *Version) (replaces bool) {
	if !c.Marked(key) {
		return v.Flags&Deleted != 0
	}
	s, hash := c.shard(key)
	s.Lock()
	defer s.Unlock()
	s.commits++
	i, newest := s.find(key, hash)
	place := newest
	if len(key)+len(v.Value) > maxCached {
		if place != 0 {
			s.remove(i)
		}
		return true
	}
	replaces = v.Flags&Deleted != 0
	if place != 0 {
		r := s.record(place)
		if recordFlags(r)&absent != 0 {
			place = endComplete
		} else if replaces = true; recordFlags(r)&staged != 0 {
			place = endUnknown
		} else if recordTS(r) >= v.TS { // a concurrent read has already cached v
			return v.Flags&Deleted != 0 || recordOlder(r) != endComplete
		}
	} else if v.Flags&First != 0 {
		place = endComplete
	}
	if c.trace.samples(hash) {
		c.sample(accessWrite, key, hash, len(v.Value))
	}
	s.put(hash, i, newest, s.append(s.admit(key, hash, newest), key, v, place), stateUnread)
	s.trim()
	return replaces
}

// Stored identifies a version of a key in the store.
type Stored struct {
	TS   kv.Timestamp
	Kind store.Kind
}

// Garbage uses the cache to find a key's obsolete versions without reading the store. It unlinks from the cached chain
// the versions that no snapshot at or above safe can see, and appends them to dst, so that the caller can delete them
// from the store. The result all is true if the key has no other garbage. Vacuum finds the rest, including versions
// unlinked by a commit that then failed. Versions that belong to a fork's parent, or that a durable snapshot (pin) or a
// fork still needs, are unlinked but not appended.
func (c *Cache) Garbage(dst []Stored, key []byte, safe kv.Timestamp, retention *Retention) (list []Stored, all bool) {
	if !c.Marked(key) {
		return dst, false
	}
	s, hash := c.shard(key)
	s.Lock()
	defer s.Unlock()
	_, place := s.find(key, hash)
	for range maxWalk {
		if !s.resident(place) {
			break
		}
		needed := s.record(place)
		place = recordOlder(needed)
		if recordTS(needed) > safe {
			continue
		}
		all = true
		for successor := recordTS(needed); s.resident(place); {
			r := s.record(place)
			switch flags := recordFlags(r); {
			case flags&unresolved != 0:
				all = false
			case recordTS(r) == Inherited && retention.Inherits(storageOf(key)):
			case retention.Moments(storageOf(key)).Needs(recordTS(r), successor):
			case flags&provisional != 0:
				dst = append(dst, Stored{recordTS(r), store.Provisional})
			default:
				dst = append(dst, Stored{recordTS(r), store.Committed})
			}
			place, successor = recordOlder(r), recordTS(r)
		}
		if all = all && place == endComplete; !all {
			place = endUnknown
		}
		setOlder(needed, place)
		return dst, all
	}
	return dst, place == endComplete
}

// Forget evicts a key after a write that bypassed the cache.
func (c *Cache) Forget(key []byte) { c.replace(key, &Version{Flags: Deleted}) }

// Counts returns hits and misses.
func (c *Cache) Counts() (hits, misses int64) {
	for i := range c.shards {
		hits += c.shards[i].hits.Load()
		misses += c.shards[i].misses.Load()
	}
	return hits, misses
}
