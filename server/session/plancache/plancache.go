// Package plancache shares analyzed statements and their plans between the sessions of a node (decision 070).
// A session consults it only for a statement that its own cache lacks.
package plancache

import (
	"sync"
	"time"

	"datapunk/internal/evict"
	"datapunk/types"
)

const (
	capacity = 8 << 20
	// maxAge lets plans follow changes that the catalog does not record, such as a table that shrinks.
	maxAge = time.Minute
	// MaxText is the length of the longest statement that is shared.
	MaxText = 8 << 10
)

// Scope is everything besides its text and the catalog that decides what a statement means.
type Scope struct {
	Settings              uint64 // a hash
	Database, Login, User types.OID
}

// Key identifies a statement.
type Key struct {
	Scope
	Text string
	// Declared has the parameter types of a Parse message.
	Declared string
	// Normalized is set if Text is that of a simple query without its literals.
	Normalized bool
}

// Cache holds statements, whose users check that the catalog still fits them. It is safe for concurrent use.
type Cache[V any] struct {
	Now func() time.Time

	mu      sync.Mutex
	entries *evict.Cache[Key, *V]
}

// Get returns a statement or nil.
func (c *Cache[V]) Get(key Key) (v *V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries != nil {
		v, _ = c.entries.Get(key)
	}
	return v
}

// Put adds or replaces a statement that takes about the given bytes.
func (c *Cache[V]) Put(key Key, v *V, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = evict.New[Key, *V](evict.Options{Policy: evict.S3FIFO, Capacity: capacity, TTL: maxAge}, c.Now)
	}
	const entryBytes = 512
	c.entries.Put(key, v, int64(entryBytes+len(key.Text)+len(key.Declared)+bytes))
}

// DropDatabase removes the statements of a database, which refer to its catalog.
func (c *Cache[V]) DropDatabase(database types.OID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries != nil {
		c.entries.DeleteFunc(func(key Key) bool { return key.Database == database })
	}
}
