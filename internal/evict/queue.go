package evict

import "container/list"

// item is the part of an entry that policies see.
type item struct {
	older, newer *item
	queue        *queue
	element      *list.Element // in Cache.byAge
	hash         uint64
	size         int64
	frequency    uint8
}

// queue is an intrusive list of items.
type queue struct {
	oldest, newest *item
	count          int
	size           int64
}

// push makes an item the newest of q, removing it from its previous queue.
func (q *queue) push(it *item) {
	if it.queue != nil {
		it.unlink()
	}
	it.queue, it.older = q, q.newest
	if q.newest != nil {
		q.newest.newer = it
	} else {
		q.oldest = it
	}
	q.newest = it
	q.count++
	q.size += it.size
}

func (it *item) unlink() {
	q := it.queue
	if it.older != nil {
		it.older.newer = it.newer
	} else {
		q.oldest = it.newer
	}
	if it.newer != nil {
		it.newer.older = it.older
	} else {
		q.newest = it.older
	}
	q.count--
	q.size -= it.size
	it.older, it.newer, it.queue = nil, nil, nil
}

// fifo evicts in the order of insertion.
type fifo struct{ queue }

func (p *fifo) add(it *item)  { p.push(it) }
func (p *fifo) touch(*item)   {}
func (p *fifo) victim() *item { return p.oldest }

// lru evicts the least recently used item.
type lru struct{ fifo }

func (p *lru) touch(it *item) { p.push(it) }
