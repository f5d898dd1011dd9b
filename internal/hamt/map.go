// Package hamt implements persistent maps as hash array mapped tries. A clone takes constant time and shares all memory with
// the original. A change copies the O(log n) nodes on the path to its key, unless the map has already done so since it was cloned.
//
// The zero values are empty. Use Clone rather than assignment to copy a map that will be changed. Any number of goroutines may
// read and clone a map that none changes.
package hamt

import "iter"

// Map is a persistent map.
type Map[K comparable, V any] struct {
	trie[K, V]
	owner *owner
}

type trie[K comparable, V any] struct {
	root *node[K, V]
	size int
}

func (t *trie[K, V]) set(by *owner, key K, value V) {
	var added bool
	if t.root, added = t.root.with(by, hashOf(key), 0, entry[K, V]{key, value}); added {
		t.size++
	}
}

func (t *trie[K, V]) delete(by *owner, key K) {
	if t.root.find(key) == nil {
		return
	} else if t.size--; t.size == 0 {
		t.root = nil
	} else {
		t.root = t.root.without(by, hashOf(key), 0, key)
	}
}

// Len returns the number of entries.
func (t trie[K, V]) Len() int { return t.size }

// At returns the value of a key, or the zero value if there is none.
func (t trie[K, V]) At(key K) (value V) {
	if e := t.root.find(key); e != nil {
		return e.value
	}
	return value
}

// All iterates over the entries in no particular order. The map must not be changed meanwhile.
func (t trie[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { t.root.each(yield) }
}

// editor returns the owner for a change.
func (m *Map[K, V]) editor() *owner {
	if m.owner == nil || m.owner.shared.Load() {
		m.owner = new(owner)
	}
	return m.owner
}

// Set adds or replaces an entry.
func (m *Map[K, V]) Set(key K, value V) { m.set(m.editor(), key, value) }

// Delete removes the entry of a key, if there is one.
func (m *Map[K, V]) Delete(key K) { m.delete(m.editor(), key) }

// Clone returns a copy. Later changes to either map do not affect the other.
func (m *Map[K, V]) Clone() Map[K, V] {
	if m.owner != nil && !m.owner.shared.Load() {
		m.owner.shared.Store(true)
	}
	return Map[K, V]{trie: m.trie}
}

// Same reports whether two maps are clones of each other, and neither has been changed since.
func (m *Map[K, V]) Same(other Map[K, V]) bool { return m.root == other.root }

// Missing iterates over the entries of a that b lacks or has with another value. If the maps descend from one, it takes time in
// proportion to their changes since.
func Missing[K, V comparable](a, b Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		eachUnshared(a.root, b.root, func(key K, value V) bool {
			e := b.root.find(key)
			return e != nil && e.value == value || yield(key, value)
		})
	}
}
