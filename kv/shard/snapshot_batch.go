package shard

import (
	"context"
	"sync/atomic"

	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/kv"
)

// batcher lets the callers that arrive during one cut of a set of groups share the next.
type batcher struct {
	turn chan struct{} // held during a cut
	next atomic.Pointer[batch]
}

// batch is a cut that begins after all of its callers have.
type batch struct {
	done chan struct{}
	// Both are nil if the caller that took the cut was cancelled.
	snapshot *Snapshot
	err      error
}

func newBatch() *batch { return &batch{done: make(chan struct{})} }

func (n *Node) batcher(groups []kv.GroupID) *batcher {
	var key []byte
	for _, group := range groups {
		key = appendGroup(key, group)
	}
	found, ok := n.batchers.Load(string(key))
	if !ok {
		b := &batcher{turn: make(chan struct{}, 1)}
		b.next.Store(newBatch())
		found, _ = n.batchers.LoadOrStore(string(key), b)
	}
	return found.(*batcher)
}

// TakeSnapshot returns a snapshot with all commits that have been acknowledged. The groups keep it until ReleaseSnapshot.
func (n *Node) TakeSnapshot(ctx context.Context, groups []kv.GroupID) (*Snapshot, error) {
	defer wait.Begin(ctx, wait.Remote).End()
	n.activate()
	ctx = shareable(ctx)
	for queue := n.batcher(groups); ctx.Err() == nil; {
		b := queue.next.Load()
		select {
		case <-b.done:
		case <-ctx.Done():
			continue
		case queue.turn <- struct{}{}:
			if queue.next.CompareAndSwap(b, newBatch()) { // else it is done
				if b.snapshot, b.err = n.cut(ctx, groups); ctx.Err() != nil {
					b.err = nil
				}
				close(b.done)
			}
			<-queue.turn
		}
		if b.err != nil {
			return nil, new(*pgerr.Of(b.err)) // each session adds its own context
		} else if b.snapshot != nil {
			own := *b.snapshot
			n.retainSnapshot(&own)
			return &own, nil
		}
	}
	return nil, ctx.Err()
}
