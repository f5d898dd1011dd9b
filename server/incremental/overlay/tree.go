package overlay

import "hash/maphash"

var prioritySeed = maphash.MakeSeed()

// node is the root of an immutable treap of writes. nil is the empty one.
type node struct {
	write
	priority    uint64
	left, right *node
}

type write struct {
	key     string
	value   []byte
	deleted bool
}

// with returns a tree that has w in place of an earlier write of its key. The root is a new node.
func (n *node) with(w write) *node {
	if n == nil {
		return &node{write: w, priority: maphash.String(prioritySeed, w.key)}
	}
	n = new(*n)
	switch {
	case w.key < n.key:
		child := n.left.with(w)
		if n.left = child; child.priority > n.priority {
			n.left, child.right = child.right, n
			return child
		}
	case w.key > n.key:
		child := n.right.with(w)
		if n.right = child; child.priority > n.priority {
			n.right, child.left = child.left, n
			return child
		}
	default:
		n.write = w
	}
	return n
}

// find returns the write of a key, or nil.
func (n *node) find(key []byte) *node {
	if n = n.atOrAfter(string(key)); n == nil || n.key != string(key) {
		return nil
	}
	return n
}

func (n *node) atOrAfter(key string) (found *node) {
	for n != nil {
		if n.key >= key {
			found, n = n, n.left
		} else {
			n = n.right
		}
	}
	return found
}

func (n *node) before(key string) (found *node) {
	for n != nil {
		if n.key < key {
			found, n = n, n.right
		} else {
			n = n.left
		}
	}
	return found
}
