package hnsw

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
	"sync"

	"datapunk/feature/search/vector/space"
	"datapunk/index"
	"datapunk/internal/simd/distance"
	"datapunk/kv"
)

// batchReader is the part of a ranked.Snapshot that a traversal needs.
type batchReader interface {
	GetEach(keys [][]byte, found func(key, value []byte)) error
}

// vertex is what a traversal keeps of a node. It has no pointers, so the garbage collector skips it.
type vertex struct {
	id        uint64
	duplicate uint64 // the next one, or 0; known once expanded
	key       int32  // the position of its row key in traversal.keyEnds, or 0 if it has not been read
	expanded  int32  // the last level at which it was, or -1
}

// traversal is a query's resumable beam search. It visits each node once, so it works on the stored form and builds no graph. It
// reads in batches, as DiskANN does, so that cache misses overlap.
type traversal struct {
	*structure
	reader batchReader
	cache  codeCache
	point  *space.Point
	err    error

	seen     idSet
	vertices []vertex
	rowKeys  []byte
	keyEnds  []int
	beam     beam[int32]       // of positions in vertices
	reserve  space.Heap[int32] // those that are neither in the beam nor returned

	// Of one batch:
	ids          []uint64
	keyBytes     []byte
	keys, values [][]byte
	collect      func(key, value []byte)
}

// traversals keeps the buffers of finished searches.
var traversals = sync.Pool{New: func() any {
	t := &traversal{}
	t.collect = func(key, value []byte) {
		for t.ids[len(t.values)] != idOf(key) {
			t.values = append(t.values, nil)
		}
		t.values = append(t.values, value)
	}
	return t
}}

// newTraversal begins the search of a graph with ids up to lastID.
func newTraversal(x *structure, r batchReader, p *space.Point, lastID uint64) *traversal {
	t := traversals.Get().(*traversal)
	t.structure, t.reader, t.point, t.err = x, r, p, nil
	t.vertices, t.rowKeys, t.keyEnds, t.reserve = t.vertices[:0], t.rowKeys[:0], append(t.keyEnds[:0], 0), t.reserve[:0]
	t.beam.nearest, t.beam.frontier = t.beam.nearest[:0], t.beam.frontier[:0]
	t.seen.reset(lastID)
	return t
}

// release ends the use of a traversal.
func (t *traversal) release() {
	const maxPooledNodes = 1 << 14
	if t.structure, t.reader, t.point, t.cache = nil, nil, nil, (codeCache{}); cap(t.vertices) <= maxPooledNodes {
		clear(t.values[:cap(t.values)])
		traversals.Put(t)
	}
}

// descend searches the levels above 0. Every node that it visits remains a candidate for the levels below.
func (t *traversal) descend(entry uint64, levels, width int) {
	t.seen.add(entry)
	t.ids, t.beam.width = append(t.ids[:0], entry), 1
	t.score()
	for level := levels - 1; level > 0; level-- {
		for _, c := range t.next(level, descentWidth(width)) {
			t.reserve.Push(c.Distance, c.Item)
		}
	}
}

// maxBatch is the most nodes that are expanded at a time.
const maxBatch = 16

// next returns the nearest nodes that it has not returned yet, at most width, in ascending order.
func (t *traversal) next(level, width int) []space.Scored[int32] {
	for {
		found := t.converge(level, width)
		existing := t.confirm(found)
		if len(existing) == len(found) || t.err != nil {
			return existing
		}
		for _, c := range existing { // fill the places of the deleted ones
			t.reserve.Push(c.Distance, c.Item)
		}
	}
}

// confirm reads the nodes that were scored from the cache, and removes those that the snapshot lacks.
func (t *traversal) confirm(found []space.Scored[int32]) []space.Scored[int32] {
	t.ids = t.ids[:0]
	for _, c := range found {
		if v := &t.vertices[c.Item]; v.key == 0 {
			t.ids = append(t.ids, v.id)
		}
	}
	values, existing := t.read(tagNode), found[:0]
	for _, c := range found {
		v := &t.vertices[c.Item]
		if v.key == 0 && len(values) > 0 {
			if rowKey, _, exists := index.RowKeyOf(values[0]); exists {
				v.key = t.keepKey(rowKey)
			}
			values = values[1:]
		}
		if v.key == 0 {
			t.cache.evict(v.id)
		} else {
			existing = append(existing, c)
		}
	}
	return existing
}

// converge is next for nodes that may be deleted.
func (t *traversal) converge(level, width int) []space.Scored[int32] {
	for t.beam.width = width; len(t.reserve) > 0 && len(t.beam.nearest) < width; {
		t.beam.offer(t.reserve.Pop())
	}
	size := min(1+width/8, maxBatch) // a narrow beam would drop many nodes of a large batch unexpanded
	for t.err == nil && !t.beam.converged() {
		batch := make([]*vertex, 0, maxBatch)
		for len(batch) < size && !t.beam.converged() {
			if v := &t.vertices[t.beam.frontier.Pop().Item]; int(v.expanded) != level {
				v.expanded, batch = int32(level), append(batch, v)
			}
		}
		t.expand(batch, level)
		t.score()
	}
	return t.beam.drain()
}

// read returns the values of t.ids under a tag, until the next call. A missing one is nil, or left out at the end.
func (t *traversal) read(tag byte) [][]byte {
	buffer, keys := t.keyBytes[:0], t.keys[:0]
	for _, id := range t.ids {
		start := len(buffer)
		buffer = t.appendKey(buffer, tag, id)
		keys = append(keys, buffer[start:])
	}
	if t.keyBytes, t.keys, t.values = buffer, keys, t.values[:0]; t.err == nil && len(keys) > 0 {
		t.err = t.reader.GetEach(keys, t.collect)
	}
	return t.values
}

// expand sets t.ids to the unseen neighbours of some nodes.
func (t *traversal) expand(batch []*vertex, level int) {
	t.ids = t.ids[:0]
	for _, v := range batch {
		t.ids = append(t.ids, v.id)
	}
	lists := t.read(tagEdges)
	t.ids = t.ids[:0]
	for i, edges := range lists {
		var links chain
		links, edges = cutChain(edges)
		batch[i].duplicate = links.next
		t.addUnseen(edges, level)
	}
}

// addUnseen follows the edges of a level and of those above it. The latter lead a resumed search to other clusters.
// The processor cannot predict the length of an id or whether it is new, so the usual case branches on neither.
func (t *traversal) addUnseen(edges []byte, level int) {
	n, dense := len(t.ids), t.seen.dense
	ids := slices.Grow(t.ids, len(edges))[:n+len(edges)]
	for len(edges) > 0 {
		id, size := uint64(0), 5
		if len(edges) >= 4 {
			id, size = shortUvarint(binary.LittleEndian.Uint32(edges))
		}
		if size > 4 {
			if id, size = binary.Uvarint(edges); size <= 0 {
				t.corrupt()
				return
			}
		}
		switch edges, ids[n] = edges[size:], id; {
		case id == 0:
			level--
		case level > 0:
		case id/64 < uint64(len(dense)):
			n += int(^dense[id/64] >> (id % 64) & 1)
			dense[id/64] |= 1 << (id % 64)
		case !t.seen.has(id):
			t.seen.add(id)
			n++
		}
	}
	t.ids = ids[:n]
}

// shortUvarint decodes a uvarint from its first four bytes, in little-endian order. The size is 5 if it has more.
func shortUvarint(x uint32) (value uint64, size int) {
	last := ^x & 0x80808080
	x &= last ^ (last - 1)
	return uint64(x&0x7f | x>>1&0x3f80 | x>>2&0x1fc000 | x>>3&0xfe00000), bits.TrailingZeros32(last)/8 + 1
}

// score offers the nodes t.ids to the beam, unless they are deleted.
func (t *traversal) score() {
	if len(t.vertices)+len(t.ids) > cap(t.vertices) { // append would grow it by only a quarter
		t.vertices = slices.Grow(t.vertices, cap(t.vertices))
	}
	t.scoreCached()
	values := t.read(tagNode)
	for i, value := range values {
		if i+1 < len(values) {
			distance.Prefetch(values[i+1])
		}
		if rowKey, code, exists := index.RowKeyOf(value); exists {
			t.cache.put(t.ids[i], code)
			t.offer(t.ids[i], t.keepKey(rowKey), code)
		}
	}
}

// scoreCached offers the nodes whose codes are cached, and leaves the others in t.ids.
func (t *traversal) scoreCached() {
	codes, missing := t.values[:0], t.ids[:0]
	for _, id := range t.ids {
		codes = append(codes, t.cache.get(id))
	}
	for i, id := range t.ids {
		if ahead := i + 2; ahead < len(codes) {
			distance.Prefetch(codes[ahead])
		}
		if codes[i] == nil {
			missing = append(missing, id)
		} else {
			t.offer(id, 0, codes[i])
		}
	}
	t.values, t.ids = codes, missing
}

func (t *traversal) offer(id uint64, key int32, code []byte) {
	c := space.Scored[int32]{Distance: t.space.Distance(t.point, code), Item: int32(len(t.vertices))}
	t.vertices = append(t.vertices, vertex{id: id, key: key, expanded: -1})
	if dropped, full := t.beam.offer(c); full {
		t.reserve.Push(dropped.Distance, dropped.Item)
	}
}

func (t *traversal) keepKey(rowKey []byte) int32 {
	t.rowKeys = append(t.rowKeys, rowKey...)
	t.keyEnds = append(t.keyEnds, len(t.rowKeys))
	return int32(len(t.keyEnds) - 1)
}

func (t *traversal) rowKey(position int32) []byte {
	key := t.vertices[position].key
	return t.rowKeys[t.keyEnds[key-1]:t.keyEnds[key]]
}

func (t *traversal) corrupt() { t.err = cmp.Or(t.err, kv.ErrCorrupt) }
