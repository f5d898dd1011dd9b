package sequence

import (
	"datapunk/catalog/desc"
	"datapunk/kv/shard"
)

// The sessions of a follower draw from a range that the node has reserved. It is kept under the node's lease, so that setval and
// DDL discard it. Ranges double in size, so no more values are skipped than have been used.

const (
	maxRange = 1024
	// A range takes at most one in rangeFraction of the values that are left.
	rangeFraction = 256
)

// rangeKey identifies a version of a sequence in shard.Txn.LeaseCache.
type rangeKey struct {
	def     *desc.SequenceDef
	storage uint32
}

type nodeRange struct {
	lock       chan struct{}
	next, left int64
	size       int64 // of the next range
}

// draw reserves up to n values for the session, or CACHE if that is more.
func (q *Cache) draw(rel *desc.Relation, key []byte, n int64) (cached, error) {
	ctx, d := q.env.Context(), rel.Sequence
	ranges, err := shard.Of(q.env.Txn).LeaseCache(ctx)
	if err != nil {
		return cached{}, err
	} else if ranges == nil {
		return q.fetchUnclaimed(rel, key, n)
	}
	found, ok := ranges.Load(rangeKey{d, rel.Storage})
	if !ok {
		found, _ = ranges.LoadOrStore(rangeKey{d, rel.Storage}, &nodeRange{lock: make(chan struct{}, 1)})
	}
	r := found.(*nodeRange)
	select {
	case r.lock <- struct{}{}:
		defer func() { <-r.lock }()
	case <-ctx.Done():
		return cached{}, ctx.Err()
	}
	if r.left == 0 {
		fresh, err := q.fetchUnclaimed(rel, key, max(n, r.size))
		if err != nil {
			return fresh, err
		}
		width, step := uint64(fresh.taken-fresh.value), uint64(d.Increment)
		if d.Increment < 0 {
			width, step = -width, -step
		}
		r.next, r.left = fresh.value, int64(width/step)+1
		r.size = min(2*r.left, steps(d, fresh.taken, maxRange*rangeFraction)/rangeFraction)
	}
	n = min(max(n, d.Cache), r.left)
	own := cached{def: d, storage: rel.Storage, value: r.next, taken: r.next + (n-1)*d.Increment}
	r.next, r.left = own.taken+d.Increment, r.left-n
	return own, nil
}
