package lock

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"slices"

	"datapunk/internal/budget"
	"datapunk/internal/threshold"
	"datapunk/kv"
)

// Spilled row locks. A transaction may lock more rows than fit in memory. So an owner with many thin locks (uncontended
// row locks, kept only as hashes), Options.MaxThin at most, moves them to a lockSpill in a temporary file. Memory keeps
// only a Bloom filter, with two bytes for each lock.
//
// An owner never searches its own spills: if it locks a row again, it treats the lock as a new one. Other owners search
// them before they lock a row that has no lock object in the shared table. If they find the row, they create its lock
// object, with the spill's owner as a holder, and can then wait in its queue.
//
// Invariants:
//
//	H1  A lock is in a published spill before it leaves the thin table.
//	H2  Of one owner's grants for one row, the spilled ones are older than those in memory.
//	H3  Spills are read under the lock of the row's shard. So an owner that has withdrawn its spills, and has
//	    then held each shard's lock, may close the file.

// File holds an owner's spilled locks. Close removes it.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
}

// lockSpill is a hash table of row locks in a file, with buckets by the first bits of the hash. It is immutable once it
// is published.
type lockSpill struct {
	owner    *Owner
	file     File
	at       int64    // the file offset of its first record
	buckets  []uint32 // the index of each bucket's first record, and then the number of records
	shift    uint8    // hash >> shift is the index of the hash's bucket
	filter   []uint64
	storages uint64 // a bitmap of the storages of its keys
	from, to int    // the sequence numbers of its locks are in [from, to); any above were released
	names    int    // the size of the row keys, which follow the records if Options.Named is set
}

// A spilled lock is stored as two 64-bit words. The first is the hash of the row's key. The second has the lock's modes
// in its low maskBits bits, and its sequence number (grant.position) above them.
const (
	recordBytes = 16
	maskBits    = 5
	bucketLocks = 128 // upper bound on the average number of locks in a bucket
	filterLocks = 4   // locks for each word of the Bloom filter
)

// mustSpill reports whether the owner must move its row locks from memory to a file. Other owners search every spill,
// so the threshold rises with the number of spills.
func (o *Owner) mustSpill() bool {
	if o.t.opts.NewFile == nil {
		return false
	}
	return o.thin >= o.t.opts.MaxThin || !o.spillFailed && o.thin >= threshold.CachedRowLocks<<min(len(o.spills)/64, 16)
}

// storageBit returns the bit that stands for a row's storage in a 64-bit summary of storages. The summary lets a search
// skip the spilled locks of unrelated tables. key is the row's key, preceded by a kv.LockKind byte.
func storageBit(key []byte) uint64 { return 1 << (key[min(len(key)-1, kv.StorageLen)] % 64) }

// filterBits returns the word of the Bloom filter for a hash, and the bits that the hash sets in it.
func (s *lockSpill) filterBits(hash uint64) (word *uint64, set uint64) {
	i, _ := bits.Mul64(hash, uint64(len(s.filter)))
	for range 6 {
		set |= 1 << (hash % 64)
		hash >>= 6
	}
	return &s.filter[i], set
}

// mask returns a bitmap of the modes in which the spill holds the row with the given hash.
func (s *lockSpill) mask(hash uint64) (mask uint16, err error) {
	if word, set := s.filterBits(hash); *word&set != set {
		return 0, nil
	}
	bucket := s.buckets[hash>>s.shift:]
	records := make([]byte, (bucket[1]-bucket[0])*recordBytes)
	if n, err := s.file.ReadAt(records, s.at+int64(bucket[0])*recordBytes); n < len(records) {
		return 0, fmt.Errorf("read row locks: %w", err)
	}
	for r := range slices.Chunk(records, recordBytes) {
		if word := binary.LittleEndian.Uint64(r[8:]); binary.LittleEndian.Uint64(r) == hash && int(word>>maskBits) < s.to {
			mask |= uint16(word % (1 << maskBits))
		}
	}
	return mask, nil
}

// namesAt returns the file offset after the spill's records, where the full keys of the locked rows are stored if
// Options.Named is set.
func (s *lockSpill) namesAt() int64 { return s.at + int64(s.buckets[len(s.buckets)-1])*recordBytes }

// findSpilled searches the spilled row locks of all owners other than asker for a row. It returns the owner that has
// locked the row and its modes, or nil. The row must have no lock object, so there is at most one such owner: a second
// one would have created an object.
func (t *Table) findSpilled(asker *Owner, hash uint64, key []byte) (owner *Owner, mask uint16, err error) {
	list := t.spills.list.Load()
	if list == nil || (*list)[0].owner == asker && (*list)[len(*list)-1].owner == asker { // the spills of an owner are adjacent
		return nil, 0, nil
	}
	storage := storageBit(key)
	for _, s := range *list {
		if s.owner == asker || s.storages&storage == 0 {
			continue
		}
		m, err := s.mask(hash)
		if err != nil {
			return nil, 0, err
		}
		if m != 0 {
			owner, mask = s.owner, mask|m
		}
	}
	return owner, mask, nil
}

// publish replaces the owner's entries in the table-wide list of spilled row locks by its current ones, so that other
// owners find them.
func (o *Owner) publish() {
	all := &o.t.spills
	all.Lock()
	defer all.Unlock()
	list := slices.Clone(o.spills)
	if old := all.list.Load(); old != nil {
		for _, s := range *old {
			if s.owner != o {
				list = append(list, s)
			}
		}
	}
	if len(list) == 0 {
		all.list.Store(nil)
		return
	}
	all.list.Store(&list)
}

// spill moves the owner's uncontended (thin) row locks from memory to a new lockSpill at the end of its file. After an
// error the locks stay in memory.
func (o *Owner) spill() (err error) {
	if err := budget.Check(int64(o.thin) * recordBytes); err != nil {
		return err
	}
	s := &lockSpill{owner: o, storages: o.storages, to: o.position}
	if n := len(o.spills); n > 0 {
		last := o.spills[n-1]
		s.file, s.at = last.file, last.namesAt()+int64(last.names)
	} else if s.file, err = o.t.opts.NewFile(); err != nil {
		return err
	}
	if _, err := s.file.WriteAt(o.fill(s), s.at); err != nil {
		if len(o.spills) == 0 {
			s.file.Close()
		}
		return fmt.Errorf("write row locks: %w", err)
	}
	o.spills = append(o.spills, s)
	o.publish()
	o.leaveThin()
	o.grants = slices.DeleteFunc(o.grants, func(g grant) bool { return g.kind == thinGrant })
	if o.thin, o.storages, o.upgraded = 0, 0, false; o.thinKeys != nil {
		*o.thinKeys = thinKeys{}
	}
	return nil
}

// leaveThin removes the row locks that the owner has just spilled from the shards' in-memory tables of thin locks. It
// sweeps a whole table where possible, since looking up each lock would miss the CPU cache.
func (o *Owner) leaveThin() {
	var left [shardCount]int
	for _, g := range o.grants {
		if g.kind == thinGrant {
			left[g.hash%shardCount]++
		}
	}
	for i := range o.t.shards {
		sh := &o.t.shards[i]
		sh.Lock()
		if sh.thin.removeAll(o.index, left[i]) {
			left[i] = 0
		}
		sh.Unlock()
	}
	for _, g := range o.grants {
		if g.kind == thinGrant && left[g.hash%shardCount] > 0 {
			sh := o.t.shard(g.hash)
			sh.Lock()
			sh.markSpilled(o, g)
			sh.Unlock()
		}
	}
}

// fill builds the bucket index and the Bloom filter of s from the owner's uncontended (thin) row locks, and returns the
// bytes to write to the spill file.
func (o *Owner) fill(s *lockSpill) []byte {
	width := bits.Len(uint(o.thin / bucketLocks))
	s.shift, s.buckets, s.filter = uint8(64-width), make([]uint32, 1<<width+1), make([]uint64, o.thin/filterLocks+1)
	for _, g := range slices.Backward(o.grants) {
		if g.kind == thinGrant {
			s.buckets[g.hash>>s.shift+1]++
			s.from = g.position
		}
	}
	for i := 1; i < len(s.buckets); i++ {
		s.buckets[i] += s.buckets[i-1]
	}
	next, out, thin := slices.Clone(s.buckets), make([]byte, o.thin*recordBytes), 0
	for _, g := range o.grants {
		if g.kind != thinGrant {
			continue
		}
		word, set := s.filterBits(g.hash)
		*word |= set
		place := &next[g.hash>>s.shift]
		r := out[*place*recordBytes:]
		*place++
		binary.LittleEndian.PutUint64(r, g.hash)
		binary.LittleEndian.PutUint64(r[8:], uint64(g.position)<<maskBits|1<<g.mode|uint64(o.writing(g)))
		if o.thinKeys != nil {
			out = appendLock(binary.AppendUvarint(out, uint64(g.position)), g.mode, o.thinKeys.at(thin))
			thin++
		}
	}
	s.names = len(out) - o.thin*recordBytes
	return out
}

// writing returns the mode mask flag writes if the owner locked the row of g, a thin lock, in order to write it
// (kv.Writing), whether at first or by a later request. Otherwise it returns 0.
func (o *Owner) writing(g grant) uint16 {
	if kv.Strength(g.mode-1) < kv.NoKeyExclusive {
		return 0
	}
	if g.writing {
		return writes
	} else if !o.upgraded {
		return 0
	}
	sh := o.t.shard(g.hash)
	sh.Lock()
	defer sh.Unlock()
	if l := sh.thin.find(g.hash); l != nil {
		return uint16(l.mask & writes)
	}
	return 0 // it has become a lock object, which keeps the flag
}

// markSpilled removes a spilled lock from the thin table. If another owner's request has turned it into a lock object
// meanwhile, it marks the holder as spilled instead.
func (s *shard) markSpilled(o *Owner, g grant) {
	if l := s.thin.find(g.hash); l != nil && l.owner == o.index {
		s.thin.remove(g.hash)
		return
	}
	for obj := s.objects[g.hash]; obj != nil; obj = obj.next {
		if h := obj.holder(o); h != nil {
			h.spilled |= 1 << g.mode
		}
	}
}

// releaseSpilled releases the row locks in the owner's spill file that were acquired after the savepoint mark, a result
// of Mark. The caller has already released those in memory, which are newer.
func (o *Owner) releaseSpilled(mark int, dep kv.Timestamp) {
	n := len(o.spills)
	if n == 0 || o.spills[n-1].to <= mark {
		return
	}
	file := o.spills[0].file
	o.spills = slices.DeleteFunc(o.spills, func(s *lockSpill) bool { return s.from >= mark })
	if n = len(o.spills); n > 0 && o.spills[n-1].to > mark {
		cut := *o.spills[n-1]
		cut.to = mark
		o.spills[n-1] = &cut
	}
	if dep != 0 {
		for i := range uint64(depSlots) {
			o.t.noteDep(i*shardCount, dep)
		}
	}
	o.publish()
	for i := range o.t.shards {
		sh := &o.t.shards[i]
		sh.Lock()
		for _, obj := range sh.objects {
			for obj != nil {
				next := obj.next
				sh.releaseSpilled(o, obj)
				obj = next
			}
		}
		sh.Unlock()
	}
	if n == 0 {
		file.Close()
	}
}

// releaseSpilled updates a contended row's lock object after o has released spilled locks. It revokes the modes that o
// held through a spill and no longer has in any. If a spill cannot be read, it keeps them, to be safe.
func (s *shard) releaseSpilled(o *Owner, obj *object) {
	h := obj.holder(o)
	if h == nil || h.spilled == 0 {
		return
	}
	lost := h.spilled
	for _, spill := range o.spills {
		mask, err := spill.mask(obj.hash)
		if err != nil {
			return
		}
		lost &^= mask
	}
	h.spilled &^= lost
	for ; lost != 0; lost &= lost - 1 {
		s.revoke(obj, o, uint8(bits.TrailingZeros16(lost)))
	}
}

// appendSpilled serializes the owner's spilled locks, as AppendLocks does.
func (o *Owner) appendSpilled(dst []byte) ([]byte, error) {
	for _, s := range o.spills {
		if err := budget.Check(int64(len(dst) + 2*s.names)); err != nil {
			return nil, err
		}
		list := make([]byte, s.names)
		if n, err := s.file.ReadAt(list, s.namesAt()); n < len(list) {
			return nil, fmt.Errorf("read row locks: %w", err)
		}
		for len(list) > 0 {
			position, n := binary.Uvarint(list)
			mode, key, rest, ok := cutLock(list[max(n, 0):])
			if !ok {
				return nil, kv.ErrCorrupt
			}
			if list = rest; int(position) < s.to {
				dst = appendLock(dst, mode, key)
			}
		}
	}
	return dst, nil
}
