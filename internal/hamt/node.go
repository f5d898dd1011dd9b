package hamt

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"sync/atomic"
)

// Each level of the trie consumes levelBits of a key's hash. A node below the last level lists keys with equal hashes.
const levelBits, hashBits = 5, 64

var seed = maphash.MakeSeed()

// hashMask lets tests provoke collisions.
var hashMask = ^uint64(0)

func hashOf[K comparable](key K) uint64 { return maphash.Comparable(seed, key) & hashMask }

// owner identifies the nodes that only one map can reach, and which it may therefore change in place until it is cloned.
type owner struct{ shared atomic.Bool }

// node has 32 slots, each of which is empty or has an entry or a child. The bitmaps tell which, and the slices omit empty slots.
// The subtree of a child has at least two entries.
type node[K comparable, V any] struct {
	entryMap, childMap uint32
	entries            []entry[K, V]
	children           []*node[K, V]
	owner              *owner
}

type entry[K comparable, V any] struct {
	key   K
	value V
}

// slot returns the bit of a hash in the bitmaps of a level.
func slot(hash uint64, shift uint) uint32 { return 1 << (hash >> shift % (1 << levelBits)) }

// rank returns the index of a slot in the slice that a bitmap describes.
func rank(bitmap, bit uint32) int { return bits.OnesCount32(bitmap & (bit - 1)) }

// find returns the entry of a key under a root, which may be nil.
func (n *node[K, V]) find(key K) *entry[K, V] {
	if n == nil {
		return nil
	}
	hash := hashOf(key)
	for shift := uint(0); shift < hashBits; shift += levelBits {
		bit := slot(hash, shift)
		if n.childMap&bit != 0 {
			n = n.children[rank(n.childMap, bit)]
			continue
		}
		if n.entryMap&bit != 0 {
			if e := &n.entries[rank(n.entryMap, bit)]; e.key == key {
				return e
			}
		}
		return nil
	}
	if i := n.index(key); i >= 0 {
		return &n.entries[i]
	}
	return nil
}

func (n *node[K, V]) index(key K) int {
	return slices.IndexFunc(n.entries, func(e entry[K, V]) bool { return e.key == key })
}

// editable returns n, or a copy of it if it has another owner. n may be nil.
func (n *node[K, V]) editable(by *owner) *node[K, V] {
	switch {
	case n == nil:
		return &node[K, V]{owner: by}
	case n.owner == by:
		return n
	}
	return &node[K, V]{n.entryMap, n.childMap, slices.Clone(n.entries), slices.Clone(n.children), by}
}

// with returns the subtree with an entry, and reports whether its key is new.
func (n *node[K, V]) with(by *owner, hash uint64, shift uint, e entry[K, V]) (_ *node[K, V], added bool) {
	n = n.editable(by)
	if shift >= hashBits {
		if i := n.index(e.key); i >= 0 {
			n.entries[i] = e
			return n, false
		}
		n.entries = append(n.entries, e)
		return n, true
	}
	bit := slot(hash, shift)
	i, c := rank(n.entryMap, bit), rank(n.childMap, bit)
	switch {
	case n.childMap&bit != 0:
		n.children[c], added = n.children[c].with(by, hash, shift+levelBits, e)
		return n, added
	case n.entryMap&bit == 0:
		n.entryMap, n.entries = n.entryMap|bit, slices.Insert(n.entries, i, e)
	case n.entries[i].key == e.key:
		n.entries[i] = e
		return n, false
	default:
		child := &node[K, V]{entries: make([]entry[K, V], 0, 2), owner: by}
		child.with(by, hashOf(n.entries[i].key), shift+levelBits, n.entries[i])
		child.with(by, hash, shift+levelBits, e)
		n.entryMap, n.entries = n.entryMap&^bit, slices.Delete(n.entries, i, i+1)
		n.childMap, n.children = n.childMap|bit, slices.Insert(n.children, c, child)
	}
	return n, true
}

// without returns the subtree without a key, which it must have.
func (n *node[K, V]) without(by *owner, hash uint64, shift uint, key K) *node[K, V] {
	n = n.editable(by)
	if shift >= hashBits {
		i := n.index(key)
		n.entries = slices.Delete(n.entries, i, i+1)
		return n
	}
	bit := slot(hash, shift)
	i, c := rank(n.entryMap, bit), rank(n.childMap, bit)
	if n.entryMap&bit != 0 {
		n.entryMap, n.entries = n.entryMap&^bit, slices.Delete(n.entries, i, i+1)
		return n
	}
	child := n.children[c].without(by, hash, shift+levelBits, key)
	if n.children[c] = child; len(child.entries) == 1 && len(child.children) == 0 {
		n.childMap, n.children = n.childMap&^bit, slices.Delete(n.children, c, c+1)
		n.entryMap, n.entries = n.entryMap|bit, slices.Insert(n.entries, i, child.entries[0])
	}
	return n
}

// each visits the entries of a subtree, which may be nil, until yield returns false.
func (n *node[K, V]) each(yield func(K, V) bool) bool {
	if n == nil {
		return true
	}
	for i := range n.entries {
		if !yield(n.entries[i].key, n.entries[i].value) {
			return false
		}
	}
	for _, child := range n.children {
		if !child.each(yield) {
			return false
		}
	}
	return true
}

// eachUnshared is like each, but skips the subtrees that other, the node at the same position of another trie, shares, and the
// entries that it has too.
func eachUnshared[K, V comparable](n, other *node[K, V], yield func(K, V) bool) bool {
	if n == other {
		return true
	} else if n == nil || other == nil {
		return n.each(yield)
	}
	for i, left := 0, n.entryMap; i < len(n.entries); i, left = i+1, left&(left-1) {
		e, bit := n.entries[i], left&-left
		if (other.entryMap&bit == 0 || other.entries[rank(other.entryMap, bit)] != e) && !yield(e.key, e.value) {
			return false
		}
	}
	for i, left := 0, n.childMap; left != 0; i, left = i+1, left&(left-1) {
		var counterpart *node[K, V]
		if bit := left & -left; other.childMap&bit != 0 {
			counterpart = other.children[rank(other.childMap, bit)]
		}
		if !eachUnshared(n.children[i], counterpart, yield) {
			return false
		}
	}
	return true
}
