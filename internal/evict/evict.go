// Package evict is a map of bounded size with a choice of eviction policies and an optional time to live.
package evict

import (
	"container/list"
	"hash/maphash"
	"time"
)

// Policy names an eviction policy.
type Policy string

// The policies.
const (
	LRU     Policy = "lru"
	LFU     Policy = "lfu"
	S3FIFO  Policy = "s3fifo" // the default
	TinyLFU Policy = "tinylfu"
	TTL     Policy = "ttl" // evicts the entry that expires first
)

// Policies lists them all.
func Policies() []Policy { return []Policy{S3FIFO, TinyLFU, LFU, LRU, TTL} }

// Options configure a Cache.
type Options struct {
	Policy   Policy
	Capacity int64         // the limit on the sum of the entries' sizes
	TTL      time.Duration // since an entry was put; 0 is no limit
}

// Cache maps keys to values. It is not safe for concurrent use.
type Cache[K comparable, V any] struct {
	// Release, if set, is called for each value that is evicted, deleted, replaced, or too large to be stored.
	Release func(V)

	options   Options
	now       func() time.Time
	policy    policy
	seed      maphash.Seed
	entries   map[K]*entry[K, V]
	byAge     list.List // of *entry, oldest first
	size      int64
	evictions int64
}

type entry[K comparable, V any] struct {
	item
	key   K
	value V
	added time.Time
}

// policy orders items for eviction. Each item is in one of its queues, from which the cache may unlink it.
type policy interface {
	add(*item)
	touch(*item)
	// victim returns the next item to evict. There is at least one.
	victim() *item
}

// New returns an empty cache.
func New[K comparable, V any](o Options, now func() time.Time) *Cache[K, V] {
	c := &Cache[K, V]{now: now, seed: maphash.MakeSeed(), entries: map[K]*entry[K, V]{}}
	c.Configure(o)
	return c
}

// Configure changes the options and keeps the entries that fit. A change of policy discards the access history.
func (c *Cache[K, V]) Configure(o Options) {
	replace := c.policy == nil || o.Policy != c.options.Policy
	c.options = o
	if replace {
		c.policy = c.newPolicy()
		for at := c.byAge.Front(); at != nil; at = at.Next() {
			e := at.Value.(*entry[K, V])
			e.frequency = 0
			c.policy.add(&e.item)
		}
	}
	c.Expire()
	c.shrink(o.Capacity)
}

func (c *Cache[K, V]) newPolicy() policy {
	switch c.options.Policy {
	case LRU:
		return &lru{}
	case LFU:
		return &lfu{}
	case TinyLFU:
		return &tinyLFU{capacity: &c.options.Capacity}
	case TTL:
		return &fifo{}
	}
	return &s3FIFO{ghosts: map[uint64]int{}}
}

// Get returns a value and records the access.
func (c *Cache[K, V]) Get(key K) (value V, found bool) {
	c.Expire()
	e := c.entries[key]
	if e == nil {
		return value, false
	}
	c.policy.touch(&e.item)
	return e.value, true
}

// Peek returns a value without recording the access.
func (c *Cache[K, V]) Peek(key K) (value V, found bool) {
	c.Expire()
	if e := c.entries[key]; e != nil {
		return e.value, true
	}
	return value, false
}

// Put adds or replaces a value, evicting others to make room. A value larger than the capacity only removes the old one.
func (c *Cache[K, V]) Put(key K, value V, size int64) {
	c.Expire()
	c.Delete(key)
	if size > c.options.Capacity {
		c.release(value)
		return
	}
	c.shrink(c.options.Capacity - size)
	e := &entry[K, V]{item: item{hash: maphash.Comparable(c.seed, key), size: size}, key: key, value: value, added: c.now()}
	e.element = c.byAge.PushBack(e)
	c.entries[key] = e
	c.size += size
	c.policy.add(&e.item)
}

// Delete removes a key if it is present.
func (c *Cache[K, V]) Delete(key K) {
	if e := c.entries[key]; e != nil {
		e.unlink()
		c.byAge.Remove(e.element)
		delete(c.entries, key)
		c.size -= e.size
		c.release(e.value)
	}
}

// DeleteFunc removes the keys that meet a condition.
func (c *Cache[K, V]) DeleteFunc(del func(K) bool) {
	for key := range c.entries {
		if del(key) {
			c.Delete(key)
		}
	}
}

func (c *Cache[K, V]) release(value V) {
	if c.Release != nil {
		c.Release(value)
	}
}

// Expire evicts the entries whose time to live has passed. Every access calls it.
func (c *Cache[K, V]) Expire() {
	if c.options.TTL == 0 {
		return
	}
	limit := c.now().Add(-c.options.TTL)
	for at := c.byAge.Front(); at != nil && !at.Value.(*entry[K, V]).added.After(limit); at = c.byAge.Front() {
		c.evict(at)
	}
}

func (c *Cache[K, V]) shrink(size int64) {
	for c.size > size {
		c.evict(c.policy.victim().element)
	}
}

func (c *Cache[K, V]) evict(at *list.Element) {
	c.Delete(at.Value.(*entry[K, V]).key)
	c.evictions++
}

// Options returns the current options.
func (c *Cache[K, V]) Options() Options { return c.options }

// Len returns the number of entries.
func (c *Cache[K, V]) Len() int { return len(c.entries) }

// Size returns the sum of the entries' sizes.
func (c *Cache[K, V]) Size() int64 { return c.size }

// Evictions returns how many entries were removed for space or age.
func (c *Cache[K, V]) Evictions() int64 { return c.evictions }
