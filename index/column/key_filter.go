package column

import (
	"bytes"
	"hash/maphash"
)

// keyFilter is a blocked Bloom filter of the keys of a compressed segment. It lets a unique check pass without expanding them.
type keyFilter []uint64

// keysPerWord gives about 1 % of false positives.
const keysPerWord = 5

var keyFilterSeed = maphash.MakeSeed()

func newKeyFilter(keys *Column) keyFilter {
	f := make(keyFilter, keys.count/keysPerWord+1)
	var key []byte
	for row := range keys.count {
		key = keys.appendKey(key[:0], row)
		word, mask := f.bits(key)
		*word |= mask
	}
	return f
}

func (f keyFilter) bits(key []byte) (word *uint64, mask uint64) {
	h := maphash.Bytes(keyFilterSeed, key)
	return &f[(h>>32)*uint64(len(f))>>32], 1<<(h&63) | 1<<(h>>6&63) | 1<<(h>>12&63) | 1<<(h>>18&63) | 1<<(h>>24&63)
}

func (f keyFilter) mayHave(key []byte) bool {
	word, mask := f.bits(key)
	return *word&mask == mask
}

// Find implements mvcc.Finder. The first key that a segment lacks puts its filter into the cache.
func (c *cursor) Find(key []byte) (row int64, found bool, err error) {
	i, cache := c.reaching(key), c.source.decoder.cache.Load()
	if cache == nil || i == len(c.last) || bytes.Compare(key, c.segments[i].First) <= 0 {
		return c.Search(key)
	}
	name := c.segments[i].name(0, filteredKeys)
	filter, _ := cache.get(name).(keyFilter)
	if filter != nil && !filter.mayHave(key) {
		return 0, false, nil
	}
	if row, found, err = c.Search(key); filter == nil && !found && err == nil {
		filter = newKeyFilter(c.keys)
		cache.put(name, filter, 8*len(filter))
	}
	return row, found, err
}
