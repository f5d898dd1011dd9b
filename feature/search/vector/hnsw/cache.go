package hnsw

import (
	"bytes"
	"sync/atomic"
	"unsafe"
)

// codeCache has the codes of nodes by id, which saves a search most of its lookups. An id has the same code in every snapshot, so
// writes invalidate nothing. Whether the node exists, and for which row, only the snapshot can tell.
type codeCache struct {
	size  int // of each code; others are not cached
	codes []atomic.Pointer[byte]
}

// sharedCodes returns the cache of the index, with room for the ids up to last as far as memory allows.
func (x *structure) sharedCodes(last uint64, size int) codeCache {
	if x.env.Cache == nil || size == 0 {
		return codeCache{}
	}
	each := size + size/8 + 8 // with the allocator's rounding and the pointer
	cache, _ := x.env.Cache.Shared(x.Storage(), int(last+1)*each, func(bytes int) any {
		return codeCache{size, make([]atomic.Pointer[byte], bytes/each)}
	}).(codeCache)
	return cache
}

func (c *codeCache) get(id uint64) []byte {
	if id < uint64(len(c.codes)) {
		if first := c.codes[id].Load(); first != nil {
			return unsafe.Slice(first, c.size)
		}
	}
	return nil
}

func (c *codeCache) put(id uint64, code []byte) {
	if id < uint64(len(c.codes)) && len(code) == c.size {
		c.codes[id].Store(&bytes.Clone(code)[0])
	}
}

// evict removes a code that get has returned.
func (c *codeCache) evict(id uint64) { c.codes[id].Store(nil) }
