package llm

import (
	"crypto/sha256"
	"sync"
	"time"

	"datapunk/internal/evict"
)

type cacheKey = [sha256.Size]byte

// entryOverhead approximates the bytes of an entry besides its answer.
const entryOverhead = 200

// cache holds a node's most recently used answers.
type cache struct {
	mu      sync.Mutex
	answers *evict.Cache[cacheKey, string] // nil before the first put
}

func (c *cache) get(key cacheKey) (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answers == nil {
		return "", false
	}
	return c.answers.Get(key)
}

func (c *cache) put(key cacheKey, answer string, limit int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	options := evict.Options{Policy: evict.LRU, Capacity: limit}
	if c.answers == nil {
		c.answers = evict.New[cacheKey, string](options, func() time.Time { return time.Time{} }) // nothing expires
	}
	c.answers.Configure(options)
	c.answers.Put(key, answer, int64(len(answer))+entryOverhead)
}
