package hnsw

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"io"
	"maps"
	"math/rand/v2"
	"slices"

	"datapunk/index"
	"datapunk/index/ranked"
	"datapunk/internal/parallel"
)

// updater changes the graph in memory, and writes it back at the end and whenever it outgrows its budget.
type updater struct {
	*graph
	store   ranked.Store
	workers []*linker
	queue   []*node // added, and not linked yet
}

func (x *structure) Update(store ranked.Store) (ranked.Updater, error) {
	u := &updater{store: store}
	return u, u.open(x)
}

func (u *updater) open(x *structure) error {
	u.graph, u.workers = openGraph(x, u.store), nil
	for range x.env.Workers {
		u.workers = append(u.workers, &linker{searcher: searcher{graph: u.graph}})
	}
	return u.err
}

// queuePerWorker is small, since memory is checked only between batches.
const queuePerWorker = 32

func (u *updater) Insert(rowKey, value []byte) error {
	code := u.space.Encode(value)
	if code == nil {
		return nil
	}
	u.lastID++
	n := u.node(u.lastID)
	n.rowKey, n.code, n.edges, n.added, n.dirty = bytes.Clone(rowKey), code, make([][]*node, u.levelsOf(n.id)), true, true
	n.loaded.Store(true)
	u.bytes += int64(len(rowKey) + len(code) + 8*u.capacity(0))
	if isHead, err := u.joinChain(n); err != nil || !isHead {
		return cmp.Or(err, u.trim())
	}
	if u.queue = append(u.queue, n); len(u.queue) < queuePerWorker*len(u.workers) && len(u.byID) > queuePerWorker {
		return nil
	}
	return cmp.Or(u.linkQueue(), u.trim())
}

// levelsOf draws from a geometric distribution: each level has one in m of the nodes of the level below.
func (x *structure) levelsOf(id uint64) int {
	levels := 1
	for r := rand.NewPCG(id, id); r.Uint64()%uint64(x.m) == 0; {
		levels++
	}
	return levels
}

func (u *updater) linkQueue() error {
	queue := u.queue
	u.queue = queue[:0]
	err := parallel.For(u.env.Context, u.env.Workers, len(queue), func(worker, i int) { u.workers[worker].link(queue[i]) })
	return cmp.Or(err, u.err)
}

func (u *updater) Delete(rowKey []byte) error {
	n := u.nodeOf(rowKey)
	if n == nil {
		return u.err
	}
	var err error
	if *u.editChain(n.id) != (chain{}) {
		n, err = u.leaveChain(n)
	} else {
		if key := u.codeKey(n.code); u.nodeAt(key) == n {
			err = u.store.Delete(key)
		}
		u.workers[0].unlink(n)
	}
	err = cmp.Or(err, u.err, u.env.Context.Err(), u.store.Delete(u.Key(tagRow, rowKey...)), u.store.Delete(u.keyOf(tagNode, n)), u.store.Delete(u.keyOf(tagEdges, n)))
	if err == nil && u.entry == nil {
		err = u.findEntry()
	}
	return cmp.Or(err, u.trim())
}

// findEntry takes the first stored node, which is the head of its chain, after the deletion of an entry point without neighbours.
func (u *updater) findEntry() error {
	err := u.store.Each(u.Span(tagNode), func(key, _ []byte) error {
		if n := u.node(idOf(key)); u.exists(n) {
			u.entry = n
		}
		return io.EOF
	})
	if err == io.EOF {
		return u.err
	}
	return err
}

// trim empties the memory if it is full.
func (u *updater) trim() error {
	if u.bytes < u.env.Memory {
		return nil
	}
	if err := u.Finish(); err != nil {
		return err
	}
	return u.open(u.structure)
}

func (u *updater) Finish() error {
	err := u.linkQueue()
	changed := slices.DeleteFunc(slices.Collect(maps.Values(u.byID)), func(n *node) bool { return !n.dirty || n.deleted() })
	slices.SortFunc(changed, func(a, b *node) int { return cmp.Compare(a.id, b.id) })
	var buffer []byte
	put := func(key, value []byte) {
		if buffer = value[:0]; err == nil {
			err = u.store.Put(key, value)
		}
	}
	// One pass per tag, since ascending keys are the cheapest to write.
	for _, n := range changed {
		put(u.keyOf(tagEdges, n), n.appendEdges(buffer))
	}
	put(u.Key(tagHeader), binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(buffer, u.lastID), cmp.Or(u.entry, &node{}).id))
	added := slices.DeleteFunc(changed, func(n *node) bool { return !n.added })
	for _, n := range added {
		put(u.keyOf(tagNode, n), append(index.AppendRowKey(buffer, n.rowKey), n.code...))
	}
	for _, n := range added {
		put(u.Key(tagRow, n.rowKey...), binary.AppendUvarint(buffer, n.id))
	}
	return err
}
