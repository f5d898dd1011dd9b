package shard

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"datapunk/cluster/rpc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// The meta leader serves pg_current_snapshot. Its store knows the timestamps of its own commits, and coordinators
// report those of commits in other groups.

const (
	readProgress GroupMethod[progressRequest, *kv.Progress] = "shard.xid.progress"
	readOutcomes rpc.Method[rpc.None, xidReport]            = "shard.xid.outcomes"

	maxCommitHistory = 1 << 20
)

type progressRequest struct {
	// At is the view's snapshot timestamp in the meta group. Global is its snapshot timestamp in the data groups, or 0
	// if it does not read them.
	At, Global kv.Timestamp
	Own        kv.XID
}

type xidCommit struct {
	xid kv.XID
	at  kv.Timestamp
}

// commitHistory holds, on the meta leader, the timestamps of the commits that coordinators have reported from other
// groups, roughly in timestamp order. It tells which of them a snapshot does not see. Commits below the GC safe point
// are dropped.
type commitHistory struct {
	mu      sync.Mutex
	commits []xidCommit
	oldest  kv.Timestamp // the oldest snapshot for which it is complete
}

// add records that transaction x committed at timestamp at. It must be called before the store marks x as ended;
// otherwise an older snapshot could take x to be visible.
func (h *commitHistory) add(x kv.XID, at kv.Timestamp) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.commits = append(h.commits, xidCommit{x, at}); len(h.commits) > maxCommitHistory {
		h.oldest, h.commits = max(h.oldest, h.commits[0].at), h.commits[1:]
	}
}

// forget drops the commits up to a timestamp.
func (h *commitHistory) forget(before kv.Timestamp) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for h.oldest = max(h.oldest, before); len(h.commits) > 0 && h.commits[0].at <= before; {
		h.commits = h.commits[1:]
	}
}

func (h *commitHistory) after(snapshot kv.Timestamp) (later []kv.XID, complete bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.commits {
		if c.at > snapshot {
			later = append(later, c.xid)
		}
	}
	return later, snapshot >= h.oldest
}

// noteOutcome adds a committed transaction to the commitHistory. One whose outcome is unknown is treated as if it had
// committed after all existing snapshots.
func (g *grantor) noteOutcome(x kv.XID, f kv.Fate, at kv.Timestamp) {
	if f == kv.Unknown {
		at = g.db.node.clock.passed.Load() + 1
	}
	if at != 0 {
		g.history.add(x, at)
	}
}

// withRunning returns a copy of p in which the XIDs in more, and all from next on, are also in progress.
func withRunning(p *kv.Progress, more []kv.XID, next kv.XID) *kv.Progress {
	out := &kv.Progress{Min: min(p.Min, next), Next: min(p.Next, next)}
	running := slices.DeleteFunc(slices.Concat(p.Running, more), func(x kv.XID) bool { return x >= out.Next })
	if slices.Sort(running); len(running) > 0 {
		out.Min, out.Running = min(out.Min, running[0]), slices.Compact(running)
	}
	return out
}

func (n *Node) handleProgress() {
	readProgress.handle(n, func(ctx context.Context, l *leader, r progressRequest) (p *kv.Progress, err error) {
		if g := l.db.grantor.Load(); r.Global == 0 {
			p = l.store.Progress(r.At, r.Own)
		} else if g == nil {
			err = kv.ErrDeposed
		} else {
			p, err = g.progress(ctx, r)
		}
		return p, cmp.Or(err, l.confirm(ctx))
	})
	readOutcomes.Handle(n.RPC, func(ctx context.Context, _ rpc.None) (r xidReport, err error) {
		err = n.withDB(ctx, func(ctx context.Context, db *DB) error {
			err := db.counters.xids.awaitCommits(ctx)
			r = db.counters.xids.report(n.now())
			return err
		})
		return r, err
	})
}

func (g *grantor) progress(ctx context.Context, r progressRequest) (*kv.Progress, error) {
	if g.inherited.Load() { // wait now, so that a retry succeeds
		if err := g.awaitExpiry(ctx, allDatabases); err != nil {
			return nil, err
		}
		g.expireXIDs()
	}
	if err := g.collectOutcomes(ctx); err != nil {
		return nil, err
	}
	inherited, p := g.inherited.Load(), g.db.store.Progress(r.At, r.Own)
	later, complete := g.history.after(r.Global)
	if inherited || !complete {
		return nil, errRetry("the meta leader does not know which transactions were in progress at the snapshot")
	}
	return withRunning(p, later, p.Next), nil
}

// collectOutcomes gathers the outcomes of all transactions that have begun to commit. XIDs of unresponsive nodes stay
// in progress.
func (g *grantor) collectOutcomes(ctx context.Context) error {
	n, nodes := g.db.node, map[uint64]bool{}
	g.mu.Lock()
	for _, by := range g.reserved {
		nodes[by.node] = true
	}
	g.mu.Unlock()
	soon, cancel := context.WithTimeout(ctx, n.failureTimeout())
	defer cancel()
	_ = each(soon, slices.Collect(maps.Keys(nodes)), func(ctx context.Context, node uint64) error {
		if r, err := readOutcomes.Call(ctx, n.RPC, node, rpc.None{}); err == nil && r.Below != 0 {
			g.endReported(node, r)
		}
		return nil
	})
	return cmp.Or(g.db.counters.xids.awaitCommits(ctx), ctx.Err())
}

// Progress implements pg_current_snapshot: it returns which transactions of all nodes had ended as of the view of.
// follows must be true on a follower of the meta group. t may be nil.
func (t *Txn) Progress(ctx context.Context, of kv.View, follows bool) (*kv.Progress, error) {
	if t != nil && t.Options().Past != 0 && t.db.node.RPC.Self() != 0 { // the node may not have led then
		return nil, pgerr.Unsupported("pg_current_snapshot() under datapunk.as_of in a cluster")
	} else if t == nil || t.Options().Past != 0 || !t.spansGroups() && t.xid == 0 && !follows {
		return of.Progress(), nil
	} else if t.readsStale() {
		return nil, pgerr.Unsupported("pg_current_snapshot() in a stale read of a database with distributed tables").WithHint("Set datapunk.max_staleness to 0.")
	}
	if v, ok := of.(*view); ok && v.snapshot == nil && !v.fixed && t.spansGroups() {
		if err := v.takeLate(ctx); err != nil {
			return nil, err
		}
	}
	r := progressRequest{At: of.Snapshot(), Own: t.Assigned()}
	if s := SnapshotOf(of); s != nil {
		r.Global = s.At
	}
	if at := max(r.At, r.Global); t.progress == nil || t.progressAt != at {
		p, err := readProgress.Call(ctx, t.db.node, kv.MetaGroup, r)
		if err == nil && follows && !t.remote {
			p, err = t.db.withRedone(ctx, p, r.At)
		}
		if err != nil {
			return nil, err
		}
		t.progress, t.progressAt = p, at
	}
	return t.progress, nil
}

// withRedone adjusts the meta leader's answer p for a read-only snapshot on a follower. It marks as in progress the
// commits that the follower replayed after that snapshot, which the leader does not track for it.
func (db *DB) withRedone(ctx context.Context, p *kv.Progress, snapshot kv.Timestamp) (*kv.Progress, error) {
	if err := db.catchUp(ctx); err != nil {
		return nil, err
	}
	redone := db.store.Progress(snapshot, 0)
	return withRunning(p, redone.Running, redone.Next), nil
}
