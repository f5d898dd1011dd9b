package hnsw

import (
	"cmp"
	"encoding/binary"
	"sync"
	"sync/atomic"

	"datapunk/index"
	"datapunk/index/ranked"
	"datapunk/kv"
)

// node is a vertex. Its vector and its edges are each read when they are first needed.
type node struct {
	slot   int32 // numbers the nodes in memory
	loaded atomic.Bool
	code   []byte // nil once loaded: the node is deleted
	rowKey []byte
	id     uint64

	mu           sync.Mutex // comes before graph.mu
	edges        [][]*node  // by level; nil if not read yet
	chain        chain      // read with the edges
	added, dirty bool       // the vector or the edges have to be written
}

// graph is the part of the stored graph that is in memory. After an error of the reader, nodes appear deleted.
type graph struct {
	*structure
	mu     sync.Mutex // guards what follows while there are several workers
	reader ranked.Reader
	key    []byte
	byID   map[uint64]*node
	slab   []node
	bytes  int64
	err    error
	entry  *node // a node of the top level, or nil
	lastID uint64
}

func newGraph(x *structure, r ranked.Reader) *graph {
	return &graph{structure: x, reader: r, byID: map[uint64]*node{}}
}

// openGraph reads the header.
func openGraph(x *structure, r ranked.Reader) *graph {
	g := newGraph(x, r)
	switch header := g.get(x.Key(tagHeader)); len(header) {
	case 0:
	case 16:
		g.lastID = binary.BigEndian.Uint64(header)
		if id := binary.BigEndian.Uint64(header[8:]); id != 0 {
			if n := g.node(id); g.exists(n) {
				g.entry = n
			} else {
				g.corrupt()
			}
		}
	default:
		g.corrupt()
	}
	return g
}

func (g *graph) corrupt() { g.err = cmp.Or(g.err, kv.ErrCorrupt) }

func (g *graph) get(key []byte) (value []byte) {
	if g.err == nil {
		value, _, g.err = g.reader.Get(key)
	}
	return value
}

// keyOf returns a key that is valid until the next call.
func (g *graph) keyOf(tag byte, n *node) []byte {
	g.key = g.appendKey(g.key[:0], tag, n.id)
	return g.key
}

// node returns the node with an id, without reading it.
func (g *graph) node(id uint64) *node {
	const slabNodes, nodeBytes = 128, 170
	n := g.byID[id]
	if n == nil {
		if len(g.slab) == 0 {
			g.slab = make([]node, min(len(g.byID)+1, slabNodes))
		}
		n, g.slab = &g.slab[0], g.slab[1:]
		n.id, n.slot = id, int32(len(g.byID))
		g.byID[id] = n
		g.bytes += nodeBytes
	}
	return n
}

// nodeOf returns the stored node of a row, or nil.
func (g *graph) nodeOf(rowKey []byte) *node { return g.nodeAt(g.Key(tagRow, rowKey...)) }

// nodeAt returns the node whose id is stored under a key, or nil.
func (g *graph) nodeAt(key []byte) *node {
	id, size := binary.Uvarint(g.get(key))
	if size <= 0 || !g.exists(g.node(id)) {
		return nil
	}
	return g.node(id)
}

// exists reads the vector of a node if necessary.
func (g *graph) exists(n *node) bool {
	if !n.loaded.Load() {
		g.load(n)
	}
	return n.code != nil
}

func (g *graph) load(n *node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !n.loaded.Load() {
		value := g.get(g.keyOf(tagNode, n))
		n.rowKey, n.code, _ = index.RowKeyOf(value)
		g.bytes += int64(len(value))
		n.loaded.Store(true)
	}
}

// lock locks a node that exists, and reads its edges if necessary.
func (g *graph) lock(n *node) {
	if n.mu.Lock(); n.edges != nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	n.edges = [][]*node{make([]*node, 0, g.capacity(0))}
	g.bytes += 8 * int64(g.capacity(0))
	var rest []byte
	for n.chain, rest = cutChain(g.get(g.keyOf(tagEdges, n))); len(rest) > 0; {
		id, size := binary.Uvarint(rest)
		if size <= 0 {
			g.corrupt()
			return
		}
		if rest = rest[size:]; id == 0 {
			n.edges = append(n.edges, nil)
		} else {
			last := &n.edges[len(n.edges)-1]
			*last = append(*last, g.node(id))
		}
	}
}

// appendEdges appends the stored form: the chain, then the ids of each level, with a zero between levels.
func (n *node) appendEdges(dst []byte) []byte {
	dst = n.chain.appendTo(dst)
	for level, list := range n.edges {
		if level > 0 {
			dst = append(dst, 0)
		}
		for _, to := range list {
			if !to.deleted() {
				dst = binary.AppendUvarint(dst, to.id)
			}
		}
	}
	return dst
}

// deleted reports whether a node is known to be.
func (n *node) deleted() bool { return n.loaded.Load() && n.code == nil }

func (g *graph) levels(n *node) int {
	g.lock(n)
	defer n.mu.Unlock()
	return len(n.edges)
}

// neighbours appends those of a node at a level.
func (g *graph) neighbours(dst []*node, n *node, level int) []*node {
	g.lock(n)
	defer n.mu.Unlock()
	if level >= len(n.edges) {
		return dst
	}
	return append(dst, n.edges[level]...)
}

// degree is the number of edges that pruning leaves at most.
func (x *structure) degree(level int) int {
	if level == 0 {
		return 2 * x.m
	}
	return x.m
}

// capacity is the number at which they are pruned. The slack spreads the quadratic cost over several insertions.
func (x *structure) capacity(level int) int { return x.degree(level)*5/4 + 1 }
