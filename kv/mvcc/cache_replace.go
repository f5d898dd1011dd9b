package mvcc

import (
	"encoding/binary"

	"datapunk/kv"
)

// A large transaction adds no keys to the row cache, but keeps the cached ones current. What it spills before its commit is
// staged: cached under the provisional timestamp, and treated as a miss until Publish. A staged record is always the only
// one of its key, so after an abort the next read or write simply replaces it.

// Replace makes a newly committed version the only cached one of its key, if that key is cached. A tombstone evicts the key.
// The caller holds the commit mutex.
func (c *Cache) Replace(key []byte, v *Version) { c.replace(key, v) }

// Staged identifies a version that Stage has cached.
type Staged struct {
	TS   kv.Timestamp // provisional
	hash uint64
}

// Stage is like Replace for a version that has been spilled to the store, and reports whether it has cached that.
func (c *Cache) Stage(key []byte, v Version) (Staged, bool) {
	v.Flags |= staged
	hash, replaced := c.replace(key, &v)
	return Staged{v.TS, hash}, replaced
}

func (c *Cache) replace(key []byte, v *Version) (hash uint64, replaced bool) {
	if !c.Marked(key) {
		return 0, false
	}
	s, hash := c.shard(key)
	s.Lock()
	defer s.Unlock()
	s.commits++ // reads in progress must not cache the old version
	i, old := s.find(key, hash)
	if old == 0 {
		return 0, false
	} else if v.Flags&Deleted != 0 || !s.fits(headerLen+len(key)+len(v.Value)) {
		s.remove(i)
		return 0, false
	}
	s.put(hash, i, old, s.append(s.admit(key, hash, old), key, v, endUnknown), 0)
	s.trim()
	return hash, true
}

// Publish lets reads find a staged version whose transaction has committed at a timestamp, unless it has been replaced.
func (c *Cache) Publish(v Staged, commit kv.Timestamp) {
	s := &c.shards[v.hash%cacheShards]
	s.Lock()
	defer s.Unlock()
	mask := len(s.slots) - 1
	for i := int(short(v.hash)) & mask; s.slots[i] != 0; i = (i + 1) & mask {
		if r := s.record(s.slots[i] & placeMask); s.hashes[i] == short(v.hash) && recordFlags(r)&staged != 0 && recordTS(r) == v.TS {
			binary.LittleEndian.PutUint64(r[atTS:], uint64(commit))
			r[atFlags] = byte(recordFlags(r)&^staged | unresolved)
			return
		}
	}
}
