package partition

import (
	"bytes"
	"sync"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// keyBound is a key from which on a storage has no committed version. It answers the uniqueness checks of rising keys, such as those of
// a sequence, without a search. Small commits move it, and any other write that Written counts makes it invalid.
type keyBound struct {
	sync.Mutex
	from   []byte       // nil if none is known
	writes kv.Timestamp // Written when it was last right
	misses int
}

// boundEvery is how many keys are searched in vain for each attempt to find a bound.
const boundEvery = 64

// AboveAll reports whether no commit has written a key or a greater one of its storage. It may say no where none has.
func (s *Set) AboveAll(key []byte) bool {
	b := &s.bounds[counterOf(key)]
	b.Lock()
	defer b.Unlock()
	return b.covers(key) && b.writes == s.Written(key)
}

func (b *keyBound) covers(key []byte) bool {
	return b.from != nil && storageOf(b.from) == storageOf(key) && bytes.Compare(key, b.from) >= 0
}

// NoteAbsent is told of a key that a search did not find.
func (s *Set) NoteAbsent(key []byte) {
	b := &s.bounds[counterOf(key)]
	b.Lock()
	b.misses++
	due := b.misses%boundEvery == 0
	if b.Unlock(); !due {
		return
	}
	writes := s.Written(key)
	if next, err := s.After(nil, key); err == nil && bytes.Equal(next, mvcc.NextStorage(key)) {
		b.Lock()
		b.from, b.writes = append(b.from[:0], key...), writes
		b.Unlock()
	}
}

// moveBound takes note of the greatest key that a command writes to a storage, before the write is counted. Under the commit mutex.
func (s *Set) moveBound(c *Command, key []byte) {
	b := &s.bounds[counterOf(key)]
	b.Lock()
	defer b.Unlock()
	if b.from == nil || storageOf(b.from) != storageOf(key) || b.writes != s.Written(key) || len(c.Runs)+len(c.Created) > 0 {
		return
	}
	if b.writes = c.TS; b.covers(key) {
		b.from = append(append(b.from[:0], key...), 0)
	}
}
