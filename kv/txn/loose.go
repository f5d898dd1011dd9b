package txn

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"

	"datapunk/kv"
)

// loose is what a large buffer has besides a small one. To put each key into its place in the list costs a search, and most
// of that is waiting for memory. So a large buffer only appends its keys, and sorts them all at once when somebody wants
// them in order (arrange). Single keys are found by their hash, once any of their storage was asked for (hash): the entries of
// most indexes never are.
//
// Invariant: the nodes from first on are not in the list. Among these, and there alone, a key of a storage without a table may have
// several nodes, with an operation each; arrange and hash leave the others empty.
type loose struct {
	tables  [16]table // by storage, some storages each
	hashed  uint16    // those that are kept
	slots   int       // of all of them
	first   int32
	command uint32 // that wrote the first loose key
	// greatest is the last of the keys of a table's storages, or noNode, or unknownNode after a rollback.
	greatest [16]int32
	items    []item
	mixed    bool // a key came that is not greater than the one before
}

// table finds nodes: 32 bits of a key's hash, and the node's number plus 1; 0 is free. The nodes came in in their order.
type table struct {
	slots []uint64
	n     int
}

const (
	unknownNode = noNode - 1
	firstTable  = 1 << 12
)

var hashSeed = maphash.MakeSeed()

// tableOf is the number of a key's table. A storage and its overflow storage get different ones.
func tableOf(key []byte) int { return int((key[kv.StorageLen-1] ^ key[0]>>3) % 16) }

// enlist begins with the nodes that are in the list.
func (b *buffer) enlist() {
	b.first, b.mixed = int32(len(b.nodes)), false
	for i := range b.greatest {
		b.greatest[i] = noNode
		b.tables[i].n = 0
		clear(b.tables[i].slots)
	}
	for n := range b.nodes {
		b.rise(int32(n))
	}
	for i := range b.tables {
		if b.hashed&(1<<i) != 0 {
			b.hash(i)
		}
	}
}

// rise notes a node that has the greatest key.
func (b *buffer) rise(n int32) {
	key := b.key(n)
	b.mixed = b.mixed || n > 0 && !b.below(n-1, key, b.nodes[n].start)
	if top := &b.greatest[tableOf(key)]; *top == noNode || *top >= 0 && bytes.Compare(b.key(*top), key) < 0 {
		*top = n
	}
}

// add gives a node for the key, a loose one unless one is known.
func (b *buffer) add(key []byte, command uint32) int32 {
	i := tableOf(key)
	hashed := b.hashed&(1<<i) != 0
	var at, hash uint64
	if hashed {
		var n int32
		if n, at, hash = b.noted(key); n != noNode {
			return n
		}
	}
	if int(b.first) == len(b.nodes) {
		b.command = command
	}
	n := b.node(key)
	if hashed {
		b.note(i, n, at, hash)
	}
	b.rise(n)
	return n
}

// hash makes a table of all nodes that belong to it, or completes it.
func (b *buffer) hash(i int) {
	b.hashed |= 1 << i
	t := &b.tables[i]
	if t.slots == nil {
		t.slots = make([]uint64, firstTable)
		b.slots += firstTable
	}
	for n := range int32(len(b.nodes)) {
		if key := b.key(n); tableOf(key) == i && b.nodes[n].newest != noNode {
			switch old, at, hash := b.noted(key); old {
			case noNode:
				b.note(i, n, at, hash)
			case n: // it is there already
			default:
				b.unite(old, n)
			}
		}
	}
}

// note puts a node into a table, at the place that noted gave.
func (b *buffer) note(i int, n int32, at, hash uint64) {
	t := &b.tables[i]
	t.slots[at] = hash&^(1<<32-1) | uint64(n+1)
	if t.n++; 2*t.n < len(t.slots) {
		return
	}
	nodes := make([]int32, 0, t.n)
	for _, x := range t.slots {
		if x != 0 {
			nodes = append(nodes, int32(uint32(x))-1)
		}
	}
	slices.Sort(nodes)
	b.slots += len(t.slots)
	t.slots = make([]uint64, 2*len(t.slots))
	for _, n := range nodes {
		_, at, hash := b.noted(b.key(n))
		t.slots[at] = hash&^(1<<32-1) | uint64(n+1)
	}
}

// noted finds a key in its table, or the place where it belongs.
func (b *buffer) noted(key []byte) (n int32, at, hash uint64) {
	slots := b.tables[tableOf(key)].slots
	hash = maphash.Bytes(hashSeed, key)
	mask := uint64(len(slots) - 1)
	for at = hash & mask; slots[at] != 0; at = (at + 1) & mask {
		if x := slots[at]; x>>32 == hash>>32 && bytes.Equal(b.key(int32(uint32(x))-1), key) {
			return int32(uint32(x)) - 1, at, hash
		}
	}
	return noNode, at, hash
}

// same tells whether two nodes have the same key; the first may be none.
func (b *buffer) same(old, n int32) bool {
	return old != noNode && b.nodes[old].start == b.nodes[n].start && bytes.Equal(b.key(old), b.key(n))
}

// unite gives the operation of a loose node to an older one with the same key.
func (b *buffer) unite(old, n int32) {
	x := &b.nodes[n]
	o := &b.ops[x.newest]
	o.node, o.older = old, b.nodes[old].newest
	b.nodes[old].newest, x.newest = x.newest, noNode
}

// strike takes the last node out of its table, and tells whether it is in the list. Whatever went into the table after it
// is gone already, so that nobody looks past its place.
func (b *buffer) strike(n int32) (listed bool) {
	key := b.key(n)
	i := tableOf(key)
	if b.hashed&(1<<i) != 0 {
		_, at, _ := b.noted(key)
		b.tables[i].slots[at] = 0
		b.tables[i].n--
	}
	if top := &b.greatest[i]; *top >= n {
		*top = unknownNode
	}
	listed = n < b.first
	b.first = min(b.first, n)
	return listed
}

// beyond tells that a large buffer has no key of a storage from this one on. It may say no where it has none.
func (b *buffer) beyond(key []byte) bool {
	top := b.greatest[tableOf(key)]
	return top == noNode || top >= 0 && bytes.Compare(b.key(top), key) < 0
}

// hides tells that a key may be in a large buffer, and cannot be found without changing it.
func (b *buffer) hides(key []byte) bool {
	return b.large && b.hashed&(1<<tableOf(key)) == 0 && !b.beyond(key)
}

// arrange puts the loose nodes into the list if a command below the given one wrote any of them.
func (b *buffer) arrange(command uint32) {
	if !b.large || int(b.first) == len(b.nodes) || b.command >= command {
		return
	}
	b.items = b.items[:0]
	for i := int(b.first); i < len(b.nodes); i++ {
		if x := &b.nodes[i]; x.newest != noNode {
			b.items = append(b.items, item{x.start.bytes, x.start.storage, int32(i)})
		}
	}
	if n := len(b.items); b.mixed {
		b.items = slices.Grow(b.items, n)
		b.sort(b.items, b.items[n:2*n], kv.StorageLen)
	}
	var way [maxHeight]int32
	for i := range way {
		way[i] = noNode
	}
	for _, x := range b.items {
		b.follow(&way, x.node)
		if old := way[0]; b.same(old, x.node) {
			b.unite(old, x.node)
			continue
		}
		if old := *b.link(way[0], 0); b.same(old, x.node) {
			b.unite(old, x.node)
			continue
		}
		for level := range b.raise(x.node) {
			way[level] = b.hang(x.node, way[level], level)
		}
	}
	b.first = int32(len(b.nodes))
}

// follow moves a way, which has the last node below some key at every level, on to a node with a greater one.
func (b *buffer) follow(way *[maxHeight]int32, n int32) {
	key, s := b.key(n), b.nodes[n].start
	level := 0
	for level < maxHeight {
		if next := *b.link(way[level], level); next == noNode || !b.below(next, key, s) {
			break
		}
		level++
	}
	if level == 0 {
		return
	}
	at := way[level-1]
	for level--; level >= 0; level-- {
		for next := *b.link(at, level); next != noNode && b.below(next, key, s); next = *b.link(at, level) {
			at = next
		}
		way[level] = at
	}
}

// item is a node with eight bytes of its key, and its storage.
type item struct {
	word    uint64
	storage uint32
	node    int32
}

const (
	fewItems = 24     // are sorted by comparing them
	deepest  = 16 * 8 // from here on, too: so long a common start is rare
	digits   = 8 + 4  // of an item
)

// sort puts items in the order of their keys. Their words are the keys' bytes at a place, behind which it goes on with those that are
// equal. spare is as much room.
func (b *buffer) sort(items, spare []item, at int) {
	if len(items) <= fewItems || at > deepest {
		slices.SortFunc(items, func(x, y item) int { return b.compare(x, y) })
		return
	}
	radix(items, spare)
	for i := 0; i < len(items); {
		end := i + 1
		for end < len(items) && items[end].word == items[i].word && items[end].storage == items[i].storage {
			end++
		}
		if group := items[i:end]; len(group) > 1 {
			if len(group) > fewItems {
				for k := range group {
					group[k].word = head(b.key(group[k].node), at+8)
				}
			}
			b.sort(group, spare[i:end], at+8)
		}
		i = end
	}
}

func (b *buffer) compare(x, y item) int {
	if c := cmp.Compare(x.storage, y.storage); c != 0 {
		return c
	}
	if c := bytes.Compare(b.key(x.node), b.key(y.node)); c != 0 {
		return c
	}
	return cmp.Compare(x.node, y.node)
}

// radix sorts items by storage and word, byte by byte from the last one; bytes that are the same in all are left out.
func radix(items, spare []item) {
	var counts [digits][256]int32
	for i := range items {
		x := &items[i]
		for d := range 8 {
			counts[d][byte(x.word>>(8*d))]++
		}
		for d := range 4 {
			counts[8+d][byte(x.storage>>(8*d))]++
		}
	}
	from, to := items, spare
	for d := range digits {
		c := &counts[d]
		if c[items[0].digit(d)] == int32(len(items)) {
			continue
		}
		sum := int32(0)
		for i, n := range c {
			c[i], sum = sum, sum+n
		}
		for i := range from {
			p := &c[from[i].digit(d)]
			to[*p] = from[i]
			*p++
		}
		from, to = to, from
	}
	if &from[0] != &items[0] {
		copy(items, from)
	}
}

func (x *item) digit(d int) byte {
	if d < 8 {
		return byte(x.word >> (8 * d))
	}
	return byte(x.storage >> (8 * (d - 8)))
}
