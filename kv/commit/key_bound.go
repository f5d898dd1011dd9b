package commit

import (
	"bytes"
	"sync"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// keyBound is an upper bound on the keys that have a committed version in a storage. It answers the uniqueness checks
// of ascending keys, such as those from a sequence, without a seek. Small commits raise the bound; any other write to
// the storage invalidates it.
type keyBound struct {
	sync.Mutex
	from   []byte       // nil if none is known
	writes kv.Timestamp // the bound is valid while this is the storage's last commit
	misses int
}

// AboveAll reports whether key is greater than all committed keys of its storage. It may return false negatives.
func (s *Pipeline) AboveAll(key []byte) bool {
	b := &s.bounds[counterOf(key)]
	b.Lock()
	defer b.Unlock()
	return b.covers(key) && b.writes == s.Written(key)
}

func (b *keyBound) covers(key []byte) bool {
	return b.from != nil && kv.StorageOf(b.from) == kv.StorageOf(key) && bytes.Compare(key, b.from) >= 0
}

// NoteAbsent records that a lookup did not find key. Now and then it checks whether key is above all keys of its
// storage, and if so makes it the bound that AboveAll uses. A storage can also have many ascending sequences, such as
// one for each tenant. So if caches is true, for which the caller must have a view open, the keys from there on may
// enter the range cache instead.
func (s *Pipeline) NoteAbsent(key []byte, caches bool) {
	b := &s.bounds[counterOf(key)]
	b.Lock()
	b.misses++
	due := b.misses%threshold.KeyBoundLookups == 0
	if b.Unlock(); !due {
		return
	}
	writes := s.Written(key)
	if next, err := s.After(nil, key); err == nil && bytes.Equal(next, mvcc.NextStorage(key)) {
		b.Lock()
		b.from, b.writes = append(b.from[:0], key...), writes
		b.Unlock()
	} else if id := kv.StorageOf(key); caches && next != nil && s.CachesRange(id.Span()) {
		s.Ranges.NoteRead(id, 0)
		_, _ = s.Ranges.Fill(&s.Reader, id, key, false, s.Slots.Safe()) // a read that needs the keys reports the error
	}
}

// moveBound keeps a storage's keyBound valid across a commit, given the greatest key that the commit writes there. It
// must run before raiseVersion records the commit. The caller holds the commit mutex.
func (s *Pipeline) moveBound(c *Command, key []byte) {
	b := &s.bounds[counterOf(key)]
	b.Lock()
	defer b.Unlock()
	if b.from == nil || kv.StorageOf(b.from) != kv.StorageOf(key) || b.writes != s.Written(key) || len(c.Runs)+len(c.Created) > 0 {
		return
	}
	if b.writes = c.TS; b.covers(key) {
		b.from = append(append(b.from[:0], key...), 0)
	}
}
