package txn

import (
	"bytes"
	"encoding/binary"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// buffer is a transaction's writes: a log of operations by command, and a
// skip list of their keys. It is reused by the session's next transaction, so
// nothing of it may be handed out without a copy. A large one puts keys into the list
// when they are wanted in order (loose.go): arrange comes before seekGE, seekLT, next and head.
//
// Invariants: a node in the list has at least one operation; the operations of a
// node are chained newest first, with commands that never rise.
type buffer struct {
	ops   []op
	nodes []node
	tower []int32 // links of nodes: nodes[i].tower is where its levels begin
	data  []byte
	head  [maxHeight]int32
	seed  uint32
	epoch uint32 // raised when nodes vanish
	rows  bool   // some operation is no deletion
	large bool   // enlarged
	room  int    // for a size of so many bytes
	loose
	// fingers remember, by storage, where the last key went in: the next one often
	// follows it.
	fingers [fingers]finger
}

// finger is the way to a node.
type finger struct {
	epoch uint32 // of the buffer, when it was good
	node  int32
	// before has, by level, a node at or before it, the last one but for those that
	// came in for other storages.
	before [maxHeight]int32
}

type op struct {
	node    int32
	older   int32 // of the same key, -1 is none
	command uint32
	flags   mvcc.Flags
	from    int
	len     int
}

type node struct {
	start  start
	from   int
	len    int32
	newest int32
	tower  int32
	height int32
}

// start is how a key begins: its storage, and eight bytes, zeroes behind the last. It tells most keys apart without a
// look at their bytes, which lie elsewhere.
type start struct {
	bytes   uint64
	storage uint32
}

func startOf(key []byte) start {
	const n = kv.StorageLen + 8
	if len(key) < n {
		var short [n]byte
		copy(short[:], key)
		key = short[:]
	}
	return start{binary.BigEndian.Uint64(key[kv.StorageLen:]), binary.BigEndian.Uint32(key)}
}

// below tells whether a node's key is below another one, which begins with s.
func (b *buffer) below(n int32, key []byte, s start) bool {
	x := &b.nodes[n]
	switch {
	case x.start.storage != s.storage:
		return x.start.storage < s.storage
	case x.start.bytes != s.bytes:
		return x.start.bytes < s.bytes
	}
	return bytes.Compare(b.key(n), key) < 0
}

const (
	maxHeight = 14
	noNode    = int32(-1)
	fingers   = 4
)

// reset empties the buffer, and gives back what a large transaction took.
func (b *buffer) reset() {
	if b.large {
		*b = buffer{epoch: b.epoch}
	}
	b.clear()
}

func (b *buffer) clear() {
	b.ops, b.nodes, b.tower, b.data = b.ops[:0], b.nodes[:0], b.tower[:0], b.data[:0]
	for i := range b.head {
		b.head[i] = noNode
	}
	if b.seed == 0 {
		b.seed = 0x9e3779b9
	}
	b.epoch++
	if b.rows = false; b.large {
		b.enlist()
	}
}

// enlarge makes room for what a buffer of limit bytes will have if it goes on as it began, first for a quarter of that:
// growing in small steps would copy it many times, and memory touched for the first time is dear.
func (b *buffer) enlarge(limit int) {
	if b.room = limit; b.size() <= limit/4 {
		b.room = limit / 4
	}
	n := max(float64(b.room)*1.1/float64(b.size())-1, 0)
	more := func(have int) int { return int(float64(have)*n) + 1 }
	b.data = slices.Grow(b.data, more(len(b.data)))
	b.ops = slices.Grow(b.ops, more(len(b.ops)))
	b.nodes = slices.Grow(b.nodes, more(len(b.nodes)))
	b.tower = slices.Grow(b.tower, more(len(b.tower)))
	if !b.large {
		b.large = true
		b.enlist()
	}
}

func (b *buffer) size() int {
	return len(b.data) + len(b.ops)*48 + len(b.nodes)*40 + len(b.tower)*4 + b.slots*8
}

func (b *buffer) key(n int32) []byte {
	x := &b.nodes[n]
	to := x.from + int(x.len)
	return b.data[x.from:to:to]
}

func (b *buffer) value(o *op) []byte { return b.data[o.from : o.from+o.len : o.from+o.len] }

func (b *buffer) link(n int32, level int) *int32 {
	if n == noNode {
		return &b.head[level]
	}
	return &b.tower[int(b.nodes[n].tower)+level]
}

// before finds, at every level, the last node below the key; prev may be nil.
func (b *buffer) before(key []byte, prev *[maxHeight]int32) int32 {
	at, s := noNode, startOf(key)
	for level := maxHeight - 1; level >= 0; level-- {
		for {
			next := *b.link(at, level)
			if next == noNode || !b.below(next, key, s) {
				break
			}
			at = next
		}
		if prev != nil {
			prev[level] = at
		}
	}
	return at
}

// finger returns that of a key's storage, and whether the key's place is right behind it.
func (b *buffer) finger(key []byte) (f *finger, behind bool) {
	f = &b.fingers[key[3]%fingers] // the storage's last byte
	if f.epoch != b.epoch || bytes.Compare(b.key(f.node), key) >= 0 {
		return f, false
	}
	next := b.next(f.node)
	return f, next == noNode || bytes.Compare(b.key(next), key) > 0
}

// find returns the key's node or noNode.
func (b *buffer) find(key []byte) int32 {
	if b.large {
		if b.beyond(key) {
			return noNode
		}
		if i := tableOf(key); b.hashed&(1<<i) == 0 {
			b.hash(i)
		}
		n, _, _ := b.noted(key)
		return n
	}
	if _, behind := b.finger(key); behind {
		return noNode
	}
	n := *b.link(b.before(key, nil), 0)
	if n != noNode && bytes.Equal(b.key(n), key) {
		return n
	}
	return noNode
}

func (b *buffer) seekGE(key []byte) int32 { return *b.link(b.before(key, nil), 0) }
func (b *buffer) next(n int32) int32      { return *b.link(n, 0) }

// seekLT returns the last node below the key, or the last of all for nil.
func (b *buffer) seekLT(key []byte) int32 {
	if key != nil {
		return b.before(key, nil)
	}
	at := noNode
	for level := maxHeight - 1; level >= 0; level-- {
		for next := *b.link(at, level); next != noNode; next = *b.link(at, level) {
			at = next
		}
	}
	return at
}

func (b *buffer) height() int {
	b.seed ^= b.seed << 13
	b.seed ^= b.seed >> 17
	b.seed ^= b.seed << 5
	h := 1
	for x := b.seed; h < maxHeight && x&3 == 0; x >>= 2 {
		h++
	}
	return h
}

func (b *buffer) put(key []byte, f mvcc.Flags, payload []byte, command uint32) {
	var n int32
	if b.large {
		n = b.add(key, command)
	} else {
		n = b.insert(key)
	}
	b.rows = b.rows || f&mvcc.Deleted == 0
	x := &b.nodes[n]
	b.ops = append(b.ops, op{node: n, older: x.newest, command: command, flags: f, from: len(b.data), len: len(payload)})
	b.data = append(b.data, payload...)
	x.newest = int32(len(b.ops) - 1)
}

// node appends a node for a key, which is in no order yet.
func (b *buffer) node(key []byte) int32 {
	b.nodes = append(b.nodes, node{start: startOf(key), newest: -1, from: len(b.data), len: int32(len(key))})
	b.data = append(b.data, key...)
	return int32(len(b.nodes) - 1)
}

// insert gives the key's node, and puts one into the list if there is none.
func (b *buffer) insert(key []byte) int32 {
	at, behind := b.finger(key)
	n := noNode
	if !behind {
		n = *b.link(b.before(key, &at.before), 0)
	}
	if n != noNode && bytes.Equal(b.key(n), key) {
		if at.epoch == b.epoch {
			at.epoch-- // the way to another node was written over it
		}
		return n
	}
	n = b.node(key)
	at.epoch, at.node = b.epoch, n
	s := b.nodes[n].start
	for level, last := range at.before[:b.raise(n)] {
		for next := *b.link(last, level); next != noNode && b.below(next, key, s); next = *b.link(last, level) {
			last = next
		}
		at.before[level] = b.hang(n, last, level)
	}
	return n
}

// raise gives a node its height, and hang puts it behind another one at the next level of its tower.
func (b *buffer) raise(n int32) int {
	h := b.height()
	b.nodes[n].tower, b.nodes[n].height = int32(len(b.tower)), int32(h)
	return h
}

func (b *buffer) hang(n, behind int32, level int) int32 {
	b.tower = append(b.tower, *b.link(behind, level))
	*b.link(behind, level) = n
	return n
}

// truncate undoes the operations from position n on.
func (b *buffer) truncate(n int) {
	if n >= len(b.ops) {
		return
	}
	b.epoch++
	for len(b.ops) > n {
		last := len(b.ops) - 1
		o := b.ops[last]
		x := &b.nodes[o.node]
		x.newest = o.older
		b.ops = b.ops[:last]
		b.data = b.data[:o.from]
		if x.newest >= 0 {
			continue
		}
		// The node was made by this operation, so it is the last one.
		if !b.large || b.strike(o.node) {
			b.unlink(o.node)
		}
		b.data = b.data[:x.from]
		b.nodes = b.nodes[:o.node]
	}
}

func (b *buffer) unlink(n int32) {
	x := &b.nodes[n]
	var prev [maxHeight]int32
	b.before(b.key(n), &prev)
	for level := range int(x.height) {
		*b.link(prev[level], level) = *b.link(n, level)
	}
	if int(x.tower+x.height) == len(b.tower) {
		b.tower = b.tower[:x.tower]
	}
}

// seen returns the newest operation of a node by a command below the given one.
func (b *buffer) seen(n int32, command uint32) *op {
	for i := b.nodes[n].newest; i >= 0; i = b.ops[i].older {
		if b.ops[i].command < command {
			return &b.ops[i]
		}
	}
	return nil
}
