package lock

import (
	"math/bits"
	"slices"
)

// thin is a shard's row locks that one owner holds and nobody else has asked for: a
// table by hash, without keys and pointers, since a transaction may hold millions. A
// lock becomes an object when a second owner comes to it.
//
// A row is known by its 64-bit hash alone here. Two rows of the same hash, should they
// ever meet, share a lock: somebody waits who need not.
type thin struct {
	slots []thinLock // open addressing
	n     int
}

// thinLock is free if its mask is 0.
type thinLock struct {
	hash uint64
	seat uint32 // of its owner
	mask uint32 // as that of a holder
}

// The slots of a new table, and the most that an empty one keeps.
const (
	firstThin = 16
	keepThin  = 4 * fewThin / shardCount
)

func (t *thin) place(hash uint64) int { return int(hash/shardCount) & (len(t.slots) - 1) }

// find returns a hash's lock, or nil.
func (t *thin) find(hash uint64) *thinLock {
	if t.n == 0 {
		return nil
	}
	for i := t.place(hash); ; i = (i + 1) & (len(t.slots) - 1) {
		if l := &t.slots[i]; l.mask == 0 {
			return nil
		} else if l.hash == hash {
			return l
		}
	}
}

// put adds a lock that is not there.
func (t *thin) put(l thinLock) {
	if (t.n+1)*4 > len(t.slots)*3 {
		old := t.slots
		t.slots, t.n = make([]thinLock, max(firstThin, 2*len(old))), 0
		for _, l := range old {
			if l.mask != 0 {
				t.put(l)
			}
		}
	}
	i := t.place(l.hash)
	for t.slots[i].mask != 0 {
		i = (i + 1) & (len(t.slots) - 1)
	}
	t.slots[i] = l
	t.n++
}

// remove takes a lock out, and moves those behind it that are found past it.
func (t *thin) remove(hash uint64) {
	mask := len(t.slots) - 1
	i := t.place(hash)
	for t.slots[i].hash != hash || t.slots[i].mask == 0 {
		i = (i + 1) & mask
	}
	for j := (i + 1) & mask; t.slots[j].mask != 0; j = (j + 1) & mask {
		if (j-t.place(t.slots[j].hash))&mask >= (j-i)&mask {
			t.slots[i] = t.slots[j]
			i = j
		}
	}
	t.slots[i] = thinLock{}
	if t.n--; t.n == 0 && len(t.slots) > keepThin {
		t.slots = nil
	}
}

// removeAll takes out the locks of a seat if they have so many modes together, and the table is not mostly of others.
func (t *thin) removeAll(seat uint32, modes int) bool {
	const slotsEach = 32
	if len(t.slots) > slotsEach*modes {
		return false
	}
	var others []thinLock
	for _, l := range t.slots {
		if l.seat == seat {
			modes -= bits.OnesCount32(l.mask &^ writes)
		} else if l.mask != 0 {
			others = append(others, l)
		}
	}
	if modes != 0 {
		return false
	}
	clear(t.slots)
	if t.n = 0; len(t.slots) > keepThin {
		t.slots = nil
	}
	for _, l := range others {
		t.put(l)
	}
	return true
}

// lockThin grants a row lock that needs no object. obj is the one that it does need: the
// lock has another owner.
func (s *shard) lockThin(o *Owner, hash uint64, key []byte, mode uint8, note uint16) (obj *object, gained bool, err error) {
	l := s.thin.find(hash)
	if l != nil && l.seat == o.seat {
		if gained = l.mask>>mode == 0; gained { // else it holds as strong a mode, or a stronger one
			l.mask |= 1 << mode
		}
		l.mask |= uint32(note)
		o.upgraded = o.upgraded || note != 0
		return nil, gained, nil
	}
	h, err := o.t.lone(o, l, hash, key)
	switch {
	case err != nil:
		return nil, false, err
	case h.owner == nil:
		s.thin.put(thinLock{hash, o.seat, 1<<mode | uint32(note)})
		return nil, true, nil
	case l != nil:
		s.thin.remove(hash)
	}
	obj = s.make(hash, key)
	obj.holders = append(obj.holders, h)
	return obj, false, nil
}

// lone is who holds a row that has no object: by l, its thin lock or nil, and by shelves that are not asker's.
func (t *Table) lone(asker *Owner, l *thinLock, hash uint64, key []byte) (h holder, err error) {
	h.owner, h.mask, err = t.shelved(asker, hash, key)
	h.shelved = h.mask &^ writes
	if l != nil {
		h.owner = (*t.owners.seats.Load())[l.seat].Load()
		h.mask |= uint16(l.mask)
	}
	return h, err
}

// written reports whether another owner has locked a row with kv.Writing. obj is the row's object, or nil.
func (s *shard) written(asker *Owner, obj *object, hash uint64, key []byte) (bool, error) {
	writer := func(h holder) bool { return h.owner != asker && h.mask&writes != 0 }
	if obj != nil {
		return slices.ContainsFunc(obj.holders, writer), nil
	}
	h, err := asker.t.lone(asker, s.thin.find(hash), hash, key)
	return writer(h), err
}

// unlockThin gives back what lockThin granted, wherever it is now.
func (s *shard) unlockThin(o *Owner, hash uint64, mode uint8) {
	if l := s.thin.find(hash); l != nil && l.seat == o.seat {
		if rest := l.mask &^ (1 << mode); rest&^writes != 0 {
			l.mask = rest
		} else {
			s.thin.remove(hash)
		}
		return
	}
	for obj := s.objects[hash]; obj != nil; obj = obj.next {
		if obj.holder(o) != nil {
			s.revoke(obj, o, mode)
			return
		}
	}
}
