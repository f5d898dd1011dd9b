package storage

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// sweepDelay lets one sweep serve many requests.
const sweepDelay = 2 * time.Second

// node is the extension's state. All requests run on the leader, so it knows all transfers.
type node struct {
	uploaded, downloaded atomic.Int64              // bytes
	turns                [1024]*semaphore.Weighted // for writing objects, by a hash of their names

	mu        sync.Mutex
	pins      map[string]int  // the transfers of each content
	scheduled map[string]bool // databases with a pending sweep
}

func start(ext.Host) (any, error) {
	n := &node{pins: map[string]int{}, scheduled: map[string]bool{}}
	for i := range n.turns {
		n.turns[i] = semaphore.NewWeighted(wholeTurn)
	}
	return n, nil
}

func nodeOf(h ext.Host) *node {
	n, _ := h.State(extension) // start cannot fail
	return n.(*node)
}

// pin keeps the sweep from a content until unpin.
func (n *node) pin(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pins[id]++
}

func (n *node) unpin(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.pins[id]--; n.pins[id] == 0 {
		delete(n.pins, id)
	}
}

func (n *node) pinned(id string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pins[id] > 0
}

// sweepSoon frees what a request has left. A branch relies on it, since it runs no jobs.
func (r *request) sweepSoon() {
	n, host, database, ctx := r.node, r.Host, r.Database, context.WithoutCancel(r.ctx)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.scheduled[database] {
		return
	}
	n.scheduled[database] = true
	time.AfterFunc(sweepDelay, func() {
		n.mu.Lock()
		delete(n.scheduled, database)
		n.mu.Unlock()
		ctx, cancel := context.WithTimeout(ctx, transactionTimeout)
		defer cancel()
		_ = pgerr.Guard(func() error { _, err := sweep(ctx, host, database); return err }) // the next one continues, and the job reports errors
	})
}
