package mvcc

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/store"
)

// Version is one version of a key.
type Version struct {
	TS    kv.Timestamp
	Flags Flags
	Value []byte
}

// Cache keeps short chains of committed versions by key.
//
// A shard is a log of records in chunks, and a hash table that names the newest
// record of each key; a record names the next older one. Neither holds pointers,
// so that millions of rows cost the garbage collector nothing. The oldest chunk
// goes when the log is too long, or mostly superseded; entries that were read since
// the last time around are written to its end again.
//
// Invariants:
//
//	R1  A key's chain begins with its newest applied version, and has every version
//	    down to where it ends: unknown, or nothing older that a view can need.
//	R2  A fill is installed only if no commit entered the shard since before the
//	    fill read the store.
//	R3  A record's key and value are never written again; what follows them in
//	    Get's answers stays good as long as the caller keeps it.
//	R4  A storage is marked before the first of its keys is read to be put here. A key of
//	    a storage without the mark has neither an entry nor a fill under way, and its
//	    commits pass by: rows that nobody reads by key cost no memory.
type Cache struct {
	seed     maphash.Seed
	limit    int // per shard
	shards   [cacheShards]cacheShard
	storages [cacheStorages / 64]atomic.Uint64 // the marks, by id modulo their number
}

const (
	cacheShards   = 64
	cacheStorages = 1 << 16
	maxCached     = 128 << 10 // longer values are not cached
	firstChunk    = 4 << 10
	lastChunk     = 256 << 10
	maxWalk       = 64 // versions of a key
)

type cacheShard struct {
	sync.RWMutex
	slots   []uint64 // open addressing; see slot
	hashes  []uint32 // of the slots' keys, so that moving a slot reads no record
	keys    int
	chunks  [][]byte
	gone    uint64 // chunks before the first
	size    int    // bytes of the chunks
	live    int    // bytes of the newest records of keys
	commits uint64
	hits    atomic.Int64
	misses  atomic.Int64
	_       [40]byte // shards share no cache line
}

// A slot is a place and 15 bits of the key's hash, and the bit of those that were
// read; 0 is free. A place is a chunk's number, counted from 1 and never used again,
// and an offset in units of 8 bytes.
const (
	slotUsed   = 1 << 63
	tagShift   = 48
	placeMask  = 1<<tagShift - 1
	offsetBits = 16
)

// The places where a chain ends.
const (
	unknown = 0 // older versions are not here
	nothing = 1 // there are none that a view can need
)

// A record is a header, the key and the value, filled up to 8 bytes.
const (
	atTS      = 0
	atOlder   = 8
	atKeyLen  = 16
	atLen     = 20 // of the value
	atFlags   = 24
	headerLen = 32
)

// absent marks a record that says that a key has no version.
const absent Flags = 1 << 6

// NewCache makes a cache of about so many bytes.
func NewCache(limit int64) *Cache {
	return &Cache{seed: maphash.MakeSeed(), limit: int(limit / cacheShards)}
}

func (c *Cache) shard(key []byte) (*cacheShard, uint64) {
	h := maphash.Bytes(c.seed, key)
	return &c.shards[h%cacheShards], h
}

func tag(hash uint64) uint64 { return hash >> 49 << tagShift }

func (s *cacheShard) record(place uint64) []byte {
	return s.chunks[place>>offsetBits-s.gone-1][place&(1<<offsetBits-1)<<3:]
}

// here tells whether a place is a record that has not gone.
func (s *cacheShard) here(place uint64) bool { return place>>offsetBits > s.gone }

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

// short is the part of a hash that says where the search for a key begins.
func short(hash uint64) uint32 { return uint32(hash >> 8) }

// find returns the slot of a key, or the free one where it belongs.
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
		if slot&^(slotUsed|placeMask) == tag(hash) {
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

// mark notes that a storage may have keys here (R4).
func (c *Cache) mark(key []byte) {
	if word, bit := storageMark(key); c.storages[word].Load()&bit == 0 {
		c.storages[word].Or(bit)
	}
}

// Marked tells whether a key's storage may have keys here (R4).
func (c *Cache) Marked(key []byte) bool {
	word, bit := storageMark(key)
	return c.storages[word].Load()&bit != 0
}

// Get finds the version a snapshot sees. known = false means that the cache
// cannot tell; found = false with known that there is none.
func (c *Cache) Get(key []byte, snap kv.Timestamp) (v Version, found, known bool) {
	if !c.Marked(key) {
		return v, false, false
	}
	s, hash := c.shard(key)
	s.RLock()
	i, place := s.find(key, hash)
	if place != 0 && atomic.LoadUint64(&s.slots[i])&slotUsed == 0 {
		atomic.OrUint64(&s.slots[i], slotUsed)
	}
	for range maxWalk {
		if !s.here(place) {
			break
		}
		r := s.record(place)
		if recordTS(r) <= snap {
			v, found, known = recordVersion(r), recordFlags(r)&absent == 0, true
			break
		}
		place = recordOlder(r)
	}
	s.RUnlock()
	if known = known || place == nothing; known {
		s.hits.Add(1)
	}
	return v, found, known
}

// Has tells whether some version of a key is here.
func (c *Cache) Has(key []byte) bool {
	s, hash := c.shard(key)
	s.RLock()
	defer s.RUnlock()
	_, place := s.find(key, hash)
	return place != 0
}

// Begin notes a shard's state before a fill reads the store.
func (c *Cache) Begin(key []byte) uint64 {
	c.mark(key)
	s, _ := c.shard(key)
	s.misses.Add(1)
	s.RLock()
	defer s.RUnlock()
	return s.commits
}

// Fill installs what was read since Begin: versions newest first, complete down to
// floor, and with floor 0 to the last that a view can need.
func (c *Cache) Fill(key []byte, begun uint64, versions []Version, floor kv.Timestamp) {
	size := 0
	for i := range versions {
		size += headerLen + len(key) + len(versions[i].Value)
	}
	if size > maxCached || size > c.limit || len(key) > maxCached {
		return
	}
	s, hash := c.shard(key)
	s.Lock()
	defer s.Unlock()
	if s.commits != begun {
		return
	}
	older := end(floor)
	if len(versions) == 0 {
		older = s.append(key, &Version{Flags: absent}, older)
	}
	for i := len(versions) - 1; i >= 0; i-- {
		older = s.append(key, &versions[i], older)
	}
	i, old := s.find(key, hash)
	s.put(hash, i, old, older)
	s.trim(c)
}

// end is the place where a chain down to floor ends.
func end(floor kv.Timestamp) uint64 {
	if floor == 0 {
		return nothing
	}
	return unknown
}

// Marks is the state of all shards before a reading of many keys.
type Marks [cacheShards]uint64

// Room tells whether the cache has room for more than is asked for, and notes the shards' state.
func (c *Cache) Room(key []byte) (marks *Marks, room bool) {
	c.mark(key)
	s, _ := c.shard(key)
	s.RLock()
	room = s.size < c.limit/4*3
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

// Add installs the newest version of a key, read since Room; floor is as of Fill. It reports whether the key
// was missing, and whether the cache still has room.
func (c *Cache) Add(key []byte, marks *Marks, v *Version, floor kv.Timestamp) (missing, room bool) {
	if headerLen+len(key)+len(v.Value) > maxCached {
		return true, true
	}
	s, hash := c.shard(key)
	s.Lock()
	defer s.Unlock()
	i, place := s.find(key, hash)
	if place != 0 || s.size >= c.limit {
		return place == 0, s.size < c.limit
	}
	if s.commits != marks[hash%cacheShards] {
		return true, true
	}
	s.put(hash, i, 0, s.append(key, v, end(floor)))
	return true, true
}

// append writes a record to the end of the log.
func (s *cacheShard) append(key []byte, v *Version, older uint64) uint64 {
	need := headerLen + (len(key)+len(v.Value)+7)&^7
	last := len(s.chunks) - 1
	if last < 0 || cap(s.chunks[last])-len(s.chunks[last]) < need {
		grow := min(max(s.size/8, firstChunk), lastChunk)
		s.chunks = append(s.chunks, make([]byte, 0, max(grow, need)))
		last++
		s.size += cap(s.chunks[last])
	}
	at := len(s.chunks[last])
	r := s.chunks[last][at : at+need]
	s.chunks[last] = s.chunks[last][:at+need]
	binary.LittleEndian.PutUint64(r[atTS:], uint64(v.TS))
	setOlder(r, older)
	binary.LittleEndian.PutUint32(r[atKeyLen:], uint32(len(key)))
	binary.LittleEndian.PutUint32(r[atLen:], uint32(len(v.Value)))
	r[atFlags] = byte(v.Flags &^ First)
	copy(r[headerLen:], key)
	copy(r[headerLen+len(key):], v.Value)
	return (s.gone+uint64(len(s.chunks)))<<offsetBits | uint64(at)>>3
}

// put makes a place the newest record of its key, whose slot is i as find gave it with the place before.
func (s *cacheShard) put(hash uint64, i int, old, place uint64) {
	if old != 0 {
		s.live -= recordSize(s.record(old))
	} else {
		if s.keys++; s.keys*4 > len(s.slots)*3 {
			s.grow()
			i = s.free(short(hash))
		}
		s.hashes[i] = short(hash)
	}
	s.live += recordSize(s.record(place))
	s.slots[i] = s.slots[i]&slotUsed | tag(hash) | place
}

// free is the free slot where a key belongs that has none.
func (s *cacheShard) free(hash uint32) int {
	i := int(hash) & (len(s.slots) - 1)
	for s.slots[i] != 0 {
		i = (i + 1) & (len(s.slots) - 1)
	}
	return i
}

func (s *cacheShard) grow() {
	slots, hashes := s.slots, s.hashes
	n := max(16, 2*len(slots))
	s.slots, s.hashes = make([]uint64, n), make([]uint32, n)
	for i, slot := range slots {
		if slot != 0 {
			to := s.free(hashes[i])
			s.slots[to], s.hashes[to] = slot, hashes[i]
		}
	}
}

// remove frees a slot, and moves those behind it that are found past it.
func (s *cacheShard) remove(i int) {
	s.keys--
	s.live -= recordSize(s.record(s.slots[i] & placeMask))
	mask := len(s.slots) - 1
	for j := (i + 1) & mask; s.slots[j] != 0; j = (j + 1) & mask {
		if (j-int(s.hashes[j]))&mask >= (j-i)&mask {
			s.slots[i], s.hashes[i] = s.slots[j], s.hashes[j]
			i = j
		}
	}
	s.slots[i] = 0
}

// trim lets the oldest chunk go if the log is too long, or mostly superseded. It is
// called for every record.
func (s *cacheShard) trim(c *Cache) {
	full := s.size > c.limit
	if len(s.chunks) < 2 || !full && s.size < 2*s.live+lastChunk {
		return
	}
	chunk := s.chunks[0]
	for at := 0; at < len(chunk); {
		r := chunk[at:]
		place := (s.gone+1)<<offsetBits | uint64(at)>>3
		at += recordSize(r)
		key := recordKey(r)
		hash := maphash.Bytes(c.seed, key)
		i, newest := s.find(key, hash)
		if newest != place {
			continue
		}
		if full && s.slots[i]&slotUsed == 0 {
			s.remove(i)
			continue
		}
		older := recordOlder(r)
		if older != nothing {
			older = unknown
		}
		v := recordVersion(r)
		s.slots[i] = tag(hash) | s.append(key, &v, older)
	}
	s.gone++
	s.size -= cap(chunk)
	s.chunks[0] = nil
	s.chunks = s.chunks[1:]
}

// Install puts a committed version in front of its key's chain, and tells whether
// there is garbage behind it, now or once the horizon has passed. The caller holds the
// commit mutex.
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
			place = nothing
		} else if replaces = true; recordTS(r) >= v.TS { // a fill was faster
			return v.Flags&Deleted != 0 || recordOlder(r) != nothing
		}
	} else if v.Flags&First != 0 {
		place = nothing
	}
	s.put(hash, i, newest, s.append(key, v, place))
	s.trim(c)
	return replaces
}

// Stored is what names a version of a key in the store.
type Stored struct {
	TS   kv.Timestamp
	Kind store.Kind
}

// Garbage takes the versions that no view at or above safe can need out of a key's
// chain, and appends their names to dst: they can go from the store. all tells
// whether there are no others; what is left, also by a commit that fails after it took
// them, Vacuum finds.
func (c *Cache) Garbage(dst []Stored, key []byte, safe kv.Timestamp) (list []Stored, all bool) {
	if !c.Marked(key) {
		return dst, false
	}
	s, hash := c.shard(key)
	s.Lock()
	defer s.Unlock()
	_, place := s.find(key, hash)
	for range maxWalk {
		if !s.here(place) {
			break
		}
		needed := s.record(place)
		place = recordOlder(needed)
		if recordTS(needed) > safe {
			continue
		}
		all = true
		for s.here(place) {
			r := s.record(place)
			switch flags := recordFlags(r); {
			case flags&unresolved != 0:
				all = false
			case flags&provisional != 0:
				dst = append(dst, Stored{recordTS(r), store.Provisional})
			default:
				dst = append(dst, Stored{recordTS(r), store.Committed})
			}
			place = recordOlder(r)
		}
		if all = all && place == nothing; !all {
			place = unknown
		}
		setOlder(needed, place)
		return dst, all
	}
	return dst, place == nothing
}

// Forget drops a key and refuses fills that have begun (a run was ingested).
func (c *Cache) Forget(key []byte) {
	if !c.Marked(key) {
		return
	}
	s, hash := c.shard(key)
	s.Lock()
	defer s.Unlock()
	s.commits++
	if i, place := s.find(key, hash); place != 0 {
		s.remove(i)
	}
}

// Counts returns hits and misses.
func (c *Cache) Counts() (hits, misses int64) {
	for i := range c.shards {
		hits += c.shards[i].hits.Load()
		misses += c.shards[i].misses.Load()
	}
	return hits, misses
}
