package hamt

import "iter"

// Groups is a persistent map of maps. It has no empty groups.
type Groups[G, K comparable, V any] struct {
	groups Map[G, trie[K, V]] // whose owner also owns the nodes of the groups
}

// At returns the value of a key in a group, or the zero value if there is none.
func (g *Groups[G, K, V]) At(group G, key K) V { return g.groups.At(group).At(key) }

// Len returns the number of entries in a group.
func (g *Groups[G, K, V]) Len(group G) int { return g.groups.At(group).size }

// In iterates over the entries of a group, like Map.All.
func (g *Groups[G, K, V]) In(group G) iter.Seq2[K, V] { return g.groups.At(group).All() }

// Keys iterates over the groups in no particular order.
func (g *Groups[G, K, V]) Keys() iter.Seq[G] {
	return func(yield func(G) bool) {
		g.groups.root.each(func(group G, _ trie[K, V]) bool { return yield(group) })
	}
}

// Set adds or replaces an entry.
func (g *Groups[G, K, V]) Set(group G, key K, value V) {
	t := g.groups.At(group)
	t.set(g.groups.editor(), key, value)
	g.groups.Set(group, t)
}

// Delete removes the entry of a key in a group, if there is one.
func (g *Groups[G, K, V]) Delete(group G, key K) {
	t := g.groups.At(group)
	if t.delete(g.groups.editor(), key); t.size == 0 {
		g.groups.Delete(group)
	} else {
		g.groups.Set(group, t)
	}
}

// Clone returns a copy. Later changes to either do not affect the other.
func (g *Groups[G, K, V]) Clone() Groups[G, K, V] { return Groups[G, K, V]{g.groups.Clone()} }

// Group returns a clone of one group.
func (g *Groups[G, K, V]) Group(group G) Map[K, V] {
	return Map[K, V]{trie: g.groups.Clone().At(group)}
}
