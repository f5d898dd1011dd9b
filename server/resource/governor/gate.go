package governor

import (
	"container/list"
	"sync"
)

// gate is a resizable counting semaphore with two FIFO queues. Statements of open transactions go first, since they may hold locks.
type gate struct {
	mu            sync.Mutex
	limit, active int64     // a limit of 0 is none
	open, fresh   list.List // of *waiter
	overtaken     int       // grants to open since the last one to fresh
}

// maxOvertaken keeps open transactions from starving new ones.
const maxOvertaken = 32

type waiter struct {
	granted chan struct{}
	queue   *list.List // nil once granted
	element *list.Element
}

func (g *gate) hasRoom() bool { return g.limit == 0 || g.active < g.limit }

// enter takes a slot or returns a place in the queue. It fails if that has maxQueued waiters.
func (g *gate) enter(inTransaction bool, maxQueued int64) (w *waiter, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.hasRoom() {
		g.active++
		return nil, true
	}
	queue := &g.fresh
	if inTransaction {
		queue = &g.open
	}
	if int64(queue.Len()) >= maxQueued {
		return nil, false
	}
	w = &waiter{granted: make(chan struct{}), queue: queue}
	w.element = queue.PushBack(w)
	return w, true
}

// abandon leaves the queue, and returns the slot if it was granted meanwhile.
func (g *gate) abandon(w *waiter) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if w.queue != nil {
		w.queue.Remove(w.element)
		return
	}
	g.active--
	g.grant()
}

// force takes a slot at once, and reports whether that exceeds the limit.
func (g *gate) force() (over bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	over = !g.hasRoom()
	g.active++
	return over
}

func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.active--
	g.grant()
}

func (g *gate) resize(limit int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.limit = limit
	g.grant()
}

func (g *gate) grant() {
	for g.hasRoom() && g.open.Len()+g.fresh.Len() > 0 {
		queue := &g.open
		if g.fresh.Len() > 0 {
			if g.overtaken++; g.open.Len() == 0 || g.overtaken > maxOvertaken {
				queue, g.overtaken = &g.fresh, 0
			}
		}
		w := queue.Remove(queue.Front()).(*waiter)
		w.queue = nil
		g.active++
		close(w.granted)
	}
}

func (g *gate) counts() (active, queued int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.active, int64(g.open.Len() + g.fresh.Len())
}
