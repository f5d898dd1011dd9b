package lock

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"slices"

	"datapunk/internal/room"
	"datapunk/kv"
)

// A transaction may lock more rows than memory has room for. So an owner with many thin locks, Options.MaxThin at most,
// moves them to a shelf in its file. Memory keeps a filter of two bytes for each lock, which tells of most rows that they are not there.
//
// An owner never looks at its own shelves: it takes a row that it meets again for a new one. Others look before they
// lock a row that has no object. If the row is on a shelf they make its object, with the shelf's owner as a holder.
//
// Invariants:
//
//	H1  A lock is on a published shelf before it leaves the thin table.
//	H2  Of one owner's grants of one row, those on shelves are older than those in memory.
//	H3  Shelves are read under the lock of the row's shard. So an owner that has withdrawn its
//	    shelves, and then has had each shard's lock, may close the file.

// File is where an owner keeps its shelves. Close removes it.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
}

// shelf is row locks in a file, in buckets by the first bits of their hashes. A published shelf does not change.
type shelf struct {
	owner    *Owner
	file     File
	at       int64    // where its records begin
	buckets  []uint32 // how many records lie before each bucket, and how many there are
	shift    uint8    // makes a hash the number of its bucket
	filter   []uint64
	storages uint64 // has the storageBit of each of its keys
	from, to int    // positions of its grants; those from to on are given back
	names    int    // bytes of their keys, which follow the records (Options.Named)
}

// A record is a hash, and a word with the grant's position above its mask.
const (
	recordBytes = 16
	maskBits    = 5
	bucketLocks = 128 // at most, on average
	filterLocks = 4   // for each word of a filter
)

// fewThin is how many thin locks fit the processor's cache. Each one more waits for memory when it is taken and when it is given back.
const fewThin = 1 << 15

// crowded tells that the owner's thin locks are to go to a shelf. Others look at each shelf, so shelves grow with their number.
func (o *Owner) crowded() bool {
	if o.t.opts.NewFile == nil {
		return false
	}
	return o.thin >= o.t.opts.MaxThin || !o.unshelved && o.thin >= fewThin<<min(len(o.shelves)/64, 16)
}

// storageBit sorts the keys of rows into 64 classes, by their storages.
func storageBit(key []byte) uint64 { return 1 << (key[min(len(key)-1, kv.StorageLen)] % 64) }

// sieve is the word of the filter for a hash, and the bits that the hash sets in it.
func (s *shelf) sieve(hash uint64) (word *uint64, set uint64) {
	i, _ := bits.Mul64(hash, uint64(len(s.filter)))
	for range 6 {
		set |= 1 << (hash % 64)
		hash >>= 6
	}
	return &s.filter[i], set
}

// mask is what the shelf holds of a row, as that of a holder.
func (s *shelf) mask(hash uint64) (mask uint16, err error) {
	if word, set := s.sieve(hash); *word&set != set {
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

// namesAt is where the shelf's keys begin.
func (s *shelf) namesAt() int64 { return s.at + int64(s.buckets[len(s.buckets)-1])*recordBytes }

// shelved finds the owner, other than asker, who has a row on shelves. No two have: the second one made an object.
func (t *Table) shelved(asker *Owner, hash uint64, key []byte) (owner *Owner, mask uint16, err error) {
	list := t.shelves.list.Load()
	if list == nil || (*list)[0].owner == asker && (*list)[len(*list)-1].owner == asker { // those of an owner lie together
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

// publish shows others the owner's shelves as they are now.
func (o *Owner) publish() {
	all := &o.t.shelves
	all.Lock()
	defer all.Unlock()
	list := slices.Clone(o.shelves)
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

// shelve moves the owner's thin grants to a new shelf. After an error they are where they were.
func (o *Owner) shelve() (err error) {
	if err := room.For(int64(o.thin) * recordBytes); err != nil {
		return err
	}
	s := &shelf{owner: o, storages: o.storages, to: o.position}
	if n := len(o.shelves); n > 0 {
		last := o.shelves[n-1]
		s.file, s.at = last.file, last.namesAt()+int64(last.names)
	} else if s.file, err = o.t.opts.NewFile(); err != nil {
		return err
	}
	if _, err := s.file.WriteAt(o.fill(s), s.at); err != nil {
		if len(o.shelves) == 0 {
			s.file.Close()
		}
		return fmt.Errorf("write row locks: %w", err)
	}
	o.shelves = append(o.shelves, s)
	o.publish()
	o.leaveThin()
	o.grants = slices.DeleteFunc(o.grants, func(g grant) bool { return g.kind == thinGrant })
	if o.thin, o.storages, o.upgraded = 0, 0, false; o.names != nil {
		*o.names = names{}
	}
	return nil
}

// leaveThin takes the owner's grants out of the thin tables. It goes through a whole table where that finds them all, since
// a search for each waits for memory.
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
		if sh.thin.removeAll(o.seat, left[i]) {
			left[i] = 0
		}
		sh.Unlock()
	}
	for _, g := range o.grants {
		if g.kind == thinGrant && left[g.hash%shardCount] > 0 {
			sh := o.t.shard(g.hash)
			sh.Lock()
			sh.shelve(o, g)
			sh.Unlock()
		}
	}
}

// fill notes the thin grants in a shelf, and gives what its file is to have.
func (o *Owner) fill(s *shelf) []byte {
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
		word, set := s.sieve(g.hash)
		*word |= set
		place := &next[g.hash>>s.shift]
		r := out[*place*recordBytes:]
		*place++
		binary.LittleEndian.PutUint64(r, g.hash)
		binary.LittleEndian.PutUint64(r[8:], uint64(g.position)<<maskBits|1<<g.mode|uint64(o.writing(g)))
		if o.names != nil {
			out = appendLock(binary.AppendUvarint(out, uint64(g.position)), g.mode, o.names.at(thin))
			thin++
		}
	}
	s.names = len(out) - o.thin*recordBytes
	return out
}

// writing is writes if a thin grant's row was locked with kv.Writing, then or later.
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
	return 0 // the row's object knows
}

// shelve forgets a thin grant that is on a shelf now. If the row has got an object meanwhile, its holder says so.
func (s *shard) shelve(o *Owner, g grant) {
	if l := s.thin.find(g.hash); l != nil && l.seat == o.seat {
		s.thin.remove(g.hash)
		return
	}
	for obj := s.objects[g.hash]; obj != nil; obj = obj.next {
		if h := obj.holder(o); h != nil {
			h.shelved |= 1 << g.mode
		}
	}
}

// unshelve gives back the grants on shelves from a position on. Those in memory are given back already (H2).
func (o *Owner) unshelve(mark int, dep kv.Timestamp) {
	n := len(o.shelves)
	if n == 0 || o.shelves[n-1].to <= mark {
		return
	}
	file := o.shelves[0].file
	o.shelves = slices.DeleteFunc(o.shelves, func(s *shelf) bool { return s.from >= mark })
	if n = len(o.shelves); n > 0 && o.shelves[n-1].to > mark {
		cut := *o.shelves[n-1]
		cut.to = mark
		o.shelves[n-1] = &cut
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
				sh.unshelve(o, obj)
				obj = next
			}
		}
		sh.Unlock()
	}
	if n == 0 {
		file.Close()
	}
}

// unshelve takes from a holder the modes that its shelves no longer have. It keeps them if a shelf cannot be read.
func (s *shard) unshelve(o *Owner, obj *object) {
	h := obj.holder(o)
	if h == nil || h.shelved == 0 {
		return
	}
	lost := h.shelved
	for _, shelf := range o.shelves {
		mask, err := shelf.mask(obj.hash)
		if err != nil {
			return
		}
		lost &^= mask
	}
	h.shelved &^= lost
	for ; lost != 0; lost &= lost - 1 {
		s.revoke(obj, o, uint8(bits.TrailingZeros16(lost)))
	}
}

// appendShelved writes down the locks on the owner's shelves, as AppendLocks does.
func (o *Owner) appendShelved(dst []byte) ([]byte, error) {
	for _, s := range o.shelves {
		if err := room.For(int64(len(dst) + 2*s.names)); err != nil {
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
