package shard

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sort"

	"datapunk/cluster/rpc"
	"datapunk/internal/clock"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

const (
	// holdStream makes a Raft group retain its commit stream for the CutLog, if it does not yet, and returns the end of
	// the stream.
	holdStream GroupMethod[rpc.None, kv.Position] = "shard.stream.hold"
	// trimStream lets a Raft group discard its commit stream before a position. Position 0 ends the retention for the
	// CutLog altogether.
	trimStream GroupMethod[kv.Position, rpc.None] = "shard.stream.trim"
)

func (n *Node) handleStreamHolds() {
	holdStream.handle(n, func(ctx context.Context, l *leader, _ rpc.None) (kv.Position, error) {
		for !l.holding.TryLock() { // a hold is listed before it is established
			if err := clock.Sleep(ctx, n.options.Clock, retryAfter); err != nil {
				return 0, err
			}
		}
		defer l.holding.Unlock()
		err := kv.ErrNotHeld
		for errors.Is(err, kv.ErrNotHeld) { // releaseOthers may drop the hold, since the group is in no cut yet
			_, err = l.store.Stream().Hold(ctx, cutHold, nil, nil)
		}
		if err != nil && !errors.Is(err, kv.ErrHeld) {
			return 0, err
		}
		end, err := durableEnd(l.store.Stream())
		return end, cmp.Or(err, l.confirm(ctx))
	})
	trimStream.handle(n, func(ctx context.Context, l *leader, to kv.Position) (none rpc.None, err error) {
		switch s := l.store.Stream(); {
		case !slices.ContainsFunc(s.Holds(), func(h kv.Hold) bool { return h.Name == cutHold && (to == 0 || h.From < to) }):
		case to == 0:
			err = s.Release(cutHold)
		default:
			err = s.Advance(cutHold, to, nil)
		}
		return none, cmp.Or(err, l.confirm(ctx))
	})
}

func hasCutHold(s kv.Stream) bool {
	return slices.ContainsFunc(s.Holds(), func(h kv.Hold) bool { return h.Name == cutHold })
}

// durableEnd flushes a stream if necessary and returns its end, so that all of it can be read.
func durableEnd(s kv.Stream) (kv.Position, error) {
	end, durable := s.Ends()
	if durable < end {
		return end, s.Flush()
	}
	return end, nil
}

// includeGroups makes the CutLog cover the Raft groups of a colocation before the colocation's record is written, so
// that the merged stream misses none of their writes.
func (t *Txn) includeGroups(ctx context.Context, c *placement.Colocation) error {
	l := t.db.cutLog
	if t.XID(); l == nil || len(l.readers()) == 0 { // a new reader waits for the transaction, and then includes all groups in use
		return nil
	}
	missing := without(dataGroups(c), l.last().groups())
	for _, group := range missing {
		l.expected.Store(group, nil)
	}
	// Groups that already have shards are left for the reader's first cut to add. Adding a group waits for its writers,
	// and they may be waiting for this transaction.
	if missing = without(missing, dataGroups(t.Placement().Colocations()...)); len(missing) == 0 {
		return nil
	}
	return l.include(shareable(ctx), missing)
}

// include extends the last cut to the given data groups, so that the merged stream has their commits from now on. It
// does nothing without a reader. It waits for the transactions that are writing in the added groups.
func (l *CutLog) include(ctx context.Context, groups []kv.GroupID) error {
	if err := l.locked(ctx, l.begin); err != nil || len(l.list()) == 0 {
		return err
	}
	for _, group := range without(groups, l.last().groups()) {
		_, failure := holdStream.Call(ctx, l.db.node, group, rpc.None{}) // unlocked, since those writers may need the lock
		err := l.locked(l.db.life, func() (err error) {
			if err = failure; err == nil {
				err = l.add(ctx, group)
			}
			l.swept = l.swept && err == nil
			return err
		})
		if err != nil {
			return err
		}
	}
	for _, group := range groups {
		l.expected.Delete(group)
	}
	return nil
}

// begin records the first cut, which covers only the meta group, if there is a reader.
func (l *CutLog) begin() error {
	readers := l.readers()
	if len(readers) == 0 || len(l.list()) > 0 {
		return nil
	}
	_, err := l.stream.Share(readers[0].Name, cutHold, nil)
	if errors.Is(err, kv.ErrNotHeld) { // that reader has just finished
		return l.begin()
	} else if err != nil && !errors.Is(err, kv.ErrHeld) {
		return err
	}
	recovery, err := l.options.Recovery()
	if err != nil {
		return err
	}
	end, _ := l.stream.Ends()
	return l.save(Cut{End: end, Micros: l.db.node.now().UnixMicro(), Positions: map[kv.GroupID]kv.Position{kv.MetaGroup: end}, Recovery: recovery})
}

func (l *CutLog) add(ctx context.Context, group kv.GroupID) (err error) {
	c := l.last()
	if c.Positions == nil { // the readers have left
		return l.trimGroups(ctx, []kv.GroupID{group}, c)
	} else if c.Positions[group] != 0 {
		return nil
	}
	c.Positions = maps.Clone(c.Positions)
	if c.Positions[group], err = holdStream.Call(ctx, l.db.node, group, rpc.None{}); err != nil {
		return err
	}
	return l.save(c)
}

// Trim deletes the cuts that no reader needs, and lets each Raft group discard its commit stream up to the oldest
// remaining cut.
func (l *CutLog) Trim(ctx context.Context) error {
	return l.locked(ctx, func() error {
		if err := l.forget(); err != nil || !hasCutHold(l.stream) {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, l.db.node.failureTimeout())
		defer cancel()
		cuts := l.list()
		if len(cuts) == 0 || !l.swept {
			if err := l.releaseOthers(ctx); err != nil {
				return err
			}
		}
		if l.swept = true; len(cuts) == 0 {
			return l.stream.Release(cutHold) // last: the meta group must keep this hold while any other group has it
		} else if l.trimmed {
			return nil
		}
		err := l.trimGroups(ctx, cuts[0].groups(), cuts[0])
		l.trimmed = err == nil
		return err
	})
}

// forget deletes the cuts that all readers have passed. Its commit also makes the readers' positions durable.
func (l *CutLog) forget() error {
	cuts := l.list()
	n := len(cuts)
	if readers := l.readers(); len(readers) > 0 {
		n = sort.Search(n, func(i int) bool { return cuts[i].Meta() > readers[0].From }) - 1
	}
	if n <= 0 {
		return nil
	}
	err := update(l.db.life, l.db.store, func(t kv.Txn) (err error) {
		for _, c := range cuts[:n] {
			err = cmp.Or(err, t.Delete(c.key(), nil))
		}
		return err
	})
	if err == nil {
		l.cuts.Store(new(cuts[n:]))
		l.trimmed = false
	}
	return err
}

// releaseOthers stops retaining the commit streams of the data groups that no cut covers.
func (l *CutLog) releaseOthers(ctx context.Context) error {
	all, err := l.db.node.Groups.List(ctx)
	if err := cmp.Or(err, l.db.host.Sure(ctx)); err != nil {
		return err
	}
	groups := sliceutil.Map(all, func(g GroupStatus) kv.GroupID { return g.ID })
	return l.trimGroups(ctx, without(groups, append(l.last().groups(), kv.MetaGroup)), Cut{})
}

func (l *CutLog) trimGroups(ctx context.Context, groups []kv.GroupID, to Cut) error {
	return each(ctx, groups, func(ctx context.Context, group kv.GroupID) error {
		_, err := trimStream.Call(ctx, l.db.node, group, to.Positions[group])
		return err
	})
}
