package llm

import (
	"container/list"
	"crypto/sha256"
	"sync"
)

type cacheKey = [sha256.Size]byte

type entry struct {
	key    cacheKey
	answer string
}

// entryOverhead approximates the bytes of an entry besides its answer.
const entryOverhead = 200

// cache holds a node's most recently used answers.
type cache struct {
	mu      sync.Mutex
	entries map[cacheKey]*list.Element
	order   list.List // the most recent first
	bytes   int64
}

func (c *cache) get(key cacheKey) (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e == nil {
		return "", false
	}
	c.order.MoveToFront(e)
	return e.Value.(entry).answer, true
}

func (c *cache) put(key cacheKey, answer string, limit int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[cacheKey]*list.Element{}
	}
	if c.entries[key] == nil {
		c.entries[key] = c.order.PushFront(entry{key, answer})
		c.bytes += int64(len(answer)) + entryOverhead
	}
	for c.bytes > limit {
		oldest := c.order.Remove(c.order.Back()).(entry)
		delete(c.entries, oldest.key)
		c.bytes -= int64(len(oldest.answer)) + entryOverhead
	}
}
