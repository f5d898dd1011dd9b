// Package loadcontrol limits the transactions that are open at once while most of them wait for row locks. More would only
// lengthen the lock queues, and their snapshots would keep every version of the contended rows.
//
// The limit follows the half-and-half rule (Carey, Krishnamurthi and Livny, 1990): it falls while more than half of the admitted
// transactions are blocked, and rises otherwise. A long transaction gives its place back, and all do if none ends for a while, so
// the queue always moves and cannot be part of a deadlock.
package loadcontrol

import (
	"container/list"
	"context"
	"sync"

	"datapunk/internal/wait"
	"datapunk/types"
)

const (
	minLimit   = 32
	tickMillis = 10
	// leaseTicks is how long a transaction counts against the limit while others queue.
	leaseTicks = 100
	// After stallTicks in which no transaction has ended, all leases expire and the limit doubles.
	stallTicks = 10
	// For cautionTicks after contention the limit rises linearly. On a saturated node, new transactions take several ticks to reach
	// their locks, in which an exponential rise would admit the whole queue.
	cautionTicks = 50
)

// Controller has a queue for each database with open transactions.
type Controller struct {
	// After calls a function after some milliseconds.
	After func(millis int64, f func()) (stop func() bool)

	mu     sync.Mutex
	queues map[types.OID]*queue
}

type queue struct {
	database          types.OID
	limit             int
	admitted, waiting list.List // of *Ticket, oldest first
	tickets           int       // including those whose lease has expired
	ticks             int
	ticking           bool
	stalled           int // ticks since a transaction has ended
	cautiousUntil     int
}

// Ticket is the admission of one transaction.
type Ticket struct {
	queue   *queue
	waits   *wait.Tracker
	element *list.Element
	since   int           // the tick of its admission
	granted chan struct{} // nil unless it has queued
}

// Enter waits until a transaction may start. Leave must follow unless there is an error.
func (c *Controller) Enter(ctx context.Context, database types.OID, waits *wait.Tracker) (*Ticket, error) {
	t := c.enqueue(database, waits)
	if t.granted == nil {
		return t, nil
	}
	defer waits.Begin(wait.Admission).End()
	select {
	case <-t.granted:
		return t, nil
	case <-ctx.Done():
		c.Leave(t)
		return nil, ctx.Err()
	}
}

func (c *Controller) enqueue(database types.OID, waits *wait.Tracker) *Ticket {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.queues[database]
	if q == nil {
		if q = (&queue{database: database, limit: minLimit}); c.queues == nil {
			c.queues = map[types.OID]*queue{}
		}
		c.queues[database] = q
	}
	t := &Ticket{queue: q, waits: waits}
	if q.tickets++; q.admitted.Len() < q.limit {
		q.admit(t)
	} else {
		t.element, t.granted = q.waiting.PushBack(t), make(chan struct{})
	}
	if !q.ticking {
		c.schedule(q)
	}
	return t
}

// Leave ends a transaction.
func (c *Controller) Leave(t *Ticket) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := t.queue
	q.admitted.Remove(t.element) // a list ignores elements that it does not have
	q.waiting.Remove(t.element)
	q.stalled = 0
	q.fill()
	if q.tickets--; q.tickets == 0 {
		delete(c.queues, q.database)
	}
}

// schedule adjusts the limit periodically while there are more transactions than it always admits.
func (c *Controller) schedule(q *queue) {
	if q.ticking = q.tickets > minLimit; !q.ticking {
		return
	}
	c.After(tickMillis, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		q.adjust()
		q.fill()
		c.schedule(q)
	})
}

func (q *queue) adjust() {
	blocked := 0
	for e := q.admitted.Front(); e != nil; e = e.Next() {
		if event, waits := e.Value.(*Ticket).waits.Current(); waits && event == wait.RowLock {
			blocked++
		}
	}
	lease := leaseTicks
	q.ticks++
	switch q.stalled++; {
	case q.stalled%stallTicks == 0 && q.waiting.Len() > 0:
		q.limit, lease = 2*q.limit, 0
	case 2*blocked > q.admitted.Len():
		if q.cautiousUntil = q.ticks + cautionTicks; q.stalled == 1 {
			q.limit -= q.limit / 4
		}
	case q.ticks < q.cautiousUntil:
		q.limit++
	default:
		q.limit += q.limit / 4
	}
	q.limit = max(minLimit, min(q.limit, 2*q.tickets))
	for e := q.admitted.Front(); e != nil && q.ticks-e.Value.(*Ticket).since >= lease; e = q.admitted.Front() {
		q.admitted.Remove(e)
	}
}

func (q *queue) admit(t *Ticket) { t.element, t.since = q.admitted.PushBack(t), q.ticks }

func (q *queue) fill() {
	for q.waiting.Len() > 0 && q.admitted.Len() < q.limit {
		t := q.waiting.Remove(q.waiting.Front()).(*Ticket)
		q.admit(t)
		close(t.granted)
	}
}
