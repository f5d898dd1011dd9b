package hnsw

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/fnv"
)

// chain links the nodes that have the same code, by their ids; 0 is none. Only the head, which has the lowest id, is in the graph.
// As vertices, duplicates would fill every beam near them, and pruning would leave most of them unreachable.
type chain struct{ previous, next uint64 }

// chainMark begins a stored chain. No list of edges begins so, since it is an overlong uvarint.
const chainMark = "\x80\x00"

func (c chain) appendTo(dst []byte) []byte {
	if c == (chain{}) {
		return dst
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(dst, chainMark...), c.previous), c.next)
}

// cutChain splits the value of a key with tagEdges.
func cutChain(value []byte) (c chain, edges []byte) {
	rest, marked := bytes.CutPrefix(value, []byte(chainMark))
	if !marked || len(rest) < 16 {
		return chain{}, value
	}
	return chain{binary.BigEndian.Uint64(rest), binary.BigEndian.Uint64(rest[8:])}, rest[16:]
}

// codeKey returns the key of the head for a code. After a hash collision a code may have several heads, which is harmless.
func (x *structure) codeKey(code []byte) []byte {
	h := fnv.New64a()
	h.Write(code)
	return h.Sum(x.Key(tagCode))
}

// editChain returns the links of a node, which will be written back. No worker may be running.
func (g *graph) editChain(id uint64) *chain {
	n := g.node(id)
	g.lock(n)
	defer n.mu.Unlock()
	n.dirty = true
	return &n.chain
}

// joinChain puts a new node behind the head for its code. If there is none, it makes it the head, which the caller has to link.
func (u *updater) joinChain(n *node) (isHead bool, err error) {
	key := u.codeKey(n.code)
	head := u.nodeAt(key)
	if head == nil || !bytes.Equal(head.code, n.code) {
		return true, cmp.Or(u.err, u.store.Put(key, binary.AppendUvarint(nil, n.id)))
	}
	links := u.editChain(head.id)
	n.edges, n.chain = n.edges[:1], chain{head.id, links.next}
	if links.next = n.id; n.chain.next != 0 {
		u.editChain(n.chain.next).previous = n.id
	}
	return false, u.err
}

// leaveChain removes the row of a node that has duplicates, and returns the node to delete. A head keeps its place in the graph,
// and takes over the row of its successor.
func (u *updater) leaveChain(n *node) (removed *node, err error) {
	if head := n; head.chain.previous == 0 {
		if n = u.node(head.chain.next); !u.exists(n) {
			u.corrupt()
			return n, u.err
		}
		head.rowKey, head.added = n.rowKey, true
		err = u.store.Put(u.Key(tagRow, head.rowKey...), binary.AppendUvarint(nil, head.id)) // at once: that row may be deleted next
	}
	links := *u.editChain(n.id)
	if u.editChain(links.previous).next = links.next; links.next != 0 {
		u.editChain(links.next).previous = links.previous
	}
	n.code = nil
	return n, err
}
