// Package renew caches credentials that expire, such as access tokens and temporary keys.
package renew

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
	"time"

	"datapunk/internal/clock"
)

const (
	maxEntries = 1000
	// A value is renewed when a fifth of its lifetime remains, or maxMargin. One that does not say when it expires is after maxAge.
	maxMargin, maxAge = 5 * time.Minute, 10 * time.Minute
)

// Key identifies the requests that may share a value.
type Key [sha256.Size]byte

// KeyOf returns the key of all that a value depends on, including the secrets by which it is obtained.
func KeyOf(parts ...string) Key { return sha256.Sum256(fmt.Appendf(nil, "%q", parts)) }

// Cache has the current value for each key.
type Cache[T comparable] struct {
	Clock clock.Clock

	mu      sync.Mutex
	entries map[Key]*entry[T]
}

type entry[T any] struct {
	fetching chan struct{} // holds a token during a fetch
	// The following belong to Cache.mu.
	value           T
	renewal, expiry time.Time
}

func (c *Cache[T]) entry(key Key) *entry[T] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries[key] == nil {
		if c.entries == nil || len(c.entries) >= maxEntries {
			c.entries = map[Key]*entry[T]{}
		}
		c.entries[key] = &entry[T]{fetching: make(chan struct{}, 1)}
	}
	return c.entries[key]
}

// Get returns a key's value. If that is missing or about to expire, one caller at a time calls fetch, which returns a value and its
// expiry or the zero time. The old value outlasts a failure until it expires.
func (c *Cache[T]) Get(ctx context.Context, key Key, fetch func() (T, time.Time, error)) (value T, _ error) {
	e := c.entry(key)
	select {
	case e.fetching <- struct{}{}:
		defer func() { <-e.fetching }()
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
	c.mu.Lock()
	value, renewal := e.value, e.renewal
	c.mu.Unlock()
	if c.Clock.Now().Before(renewal) {
		return value, nil
	}
	value, expiry, err := fetch()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch now := c.Clock.Now(); {
	case err != nil && (!now.Before(e.expiry) || ctx.Err() != nil):
		return value, err
	case err != nil:
		e.renewal = now.Add(e.expiry.Sub(now) / 4)
	case expiry.IsZero():
		e.value, e.renewal, e.expiry = value, now.Add(maxAge), now.Add(maxAge)
	default:
		e.value, e.renewal, e.expiry = value, expiry.Add(-min(expiry.Sub(now)/5, maxMargin)), expiry
	}
	return e.value, nil
}

// Reject drops a value that a server has refused, unless it was replaced already.
func (c *Cache[T]) Reject(key Key, value T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[key]; e != nil && e.value == value {
		e.renewal, e.expiry = time.Time{}, time.Time{}
	}
}
