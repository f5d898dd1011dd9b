package shard

import (
	"cmp"
	"context"
	"sync"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

// A snapshot may be read in any group, so no replica may collect garbage newer than the cluster's oldest snapshot: the
// GC safe point, as in TiDB. Each node learns it from its heartbeats to the meta leader.

const (
	heartbeat      GroupMethod[nodeReport, clusterReport] = "shard.heartbeat"
	oldestSnapshot rpc.Method[rpc.None, kv.Timestamp]     = "shard.oldest"

	heartbeatEvery = 500 * time.Millisecond
	// maxReplicaLag limits how much extra MVCC history a node keeps when one of its replicas lags. The history lets
	// follower reads use a snapshot that all the node's replicas can serve.
	maxReplicaLag = 10 * time.Second
)

type nodeReport struct {
	Node uint64
	// Oldest is a lower bound on any snapshot that the node has or will take. LastCommit is the timestamp of the latest
	// commit in the Raft groups that it leads.
	Oldest, LastCommit kv.Timestamp

	received time.Time
}

type clusterReport struct{ SafePoint, LastCommit, Passed kv.Timestamp }

// pins tracks the distributed snapshots in use on a node, by a lower bound on the timestamp of each. Their minimum
// holds back the cluster's GC safe point.
type pins struct {
	mu     sync.Mutex
	bounds map[any]kv.Timestamp
}

// add registers a snapshot under the key user, with the lower bound that bound returns. It calls bound under the mutex,
// so that oldest cannot already have reported a later timestamp.
func (p *pins) add(user any, bound func() kv.Timestamp) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bounds[user] = bound()
}

func (p *pins) remove(user any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.bounds, user)
}

func (p *pins) oldest(limit kv.Timestamp) kv.Timestamp {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, bound := range p.bounds {
		limit = min(limit, bound)
	}
	return limit
}

func (n *Node) handleHeartbeats() {
	heartbeat.handle(n, func(ctx context.Context, l *leader, r nodeReport) (clusterReport, error) {
		all := l.collect(r)
		if g := l.db.grantor.Load(); g != nil {
			g.history.forget(all.SafePoint)
		}
		err := n.clock.Cover(ctx, all.LastCommit)
		all.Passed = n.clock.passed.Load()
		return all, cmp.Or(err, l.confirm(ctx))
	})
	oldestSnapshot.Handle(n.RPC, func(context.Context, rpc.None) (kv.Timestamp, error) { return n.pins.oldest(commit.Latest), nil })
}

// collect records a node's heartbeat and computes the cluster's safe point. Nodes that have long been silent are
// ignored.
func (l *leader) collect(r nodeReport) clusterReport {
	nodes, all := l.node.RPC.Nodes(), clusterReport{SafePoint: l.node.pins.oldest(r.Oldest)} // a session may have handed its snapshot over to this node
	r.received = l.node.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reports[r.Node] = r
	for _, node := range nodes {
		other, known := l.reports[node]
		if !known {
			other.received = r.received
			l.reports[node] = other
		}
		if all.LastCommit = max(all.LastCommit, other.LastCommit); r.received.Sub(other.received) < l.node.leaderTimeout()+4*heartbeatEvery {
			all.SafePoint = min(all.SafePoint, other.Oldest)
		}
	}
	return all
}

func (n *Node) sendHeartbeat(ctx context.Context) {
	if db := n.db.Load(); db != nil && !db.Leads() && db.lease.Load() == nil && !n.hasGroups(db) { // as on a standby, which has no oracle
		return
	}
	if n.onStandby() {
		n.retain(commit.Latest)
		return
	}
	var last commit.Watermark
	n.eachLeader(ctx, func(_ context.Context, l *leader) {
		at, _ := l.store.Timestamps().LastCommit()
		last.Raise(at)
	})
	all, err := heartbeat.Call(ctx, n, kv.MetaGroup, nodeReport{Node: n.RPC.Self(), Oldest: n.pins.oldest(n.clock.passed.Load()), LastCommit: last.Load()})
	if err != nil {
		return
	}
	n.clock.passed.Raise(all.Passed)
	n.lastCommit.Raise(all.LastCommit)
	n.retain(all.SafePoint)
}

func (n *Node) hasGroups(db *DB) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.replicas) > 0 || len(db.Placement().Groups(0)) > 1
}

// retain lets the node's replicas collect garbage up to the cluster's GC safe point, safe. It holds them back further
// to keep the history for AS OF reads, and one snapshot that all of them can serve for follower reads.
func (n *Node) retain(safe kv.Timestamp) {
	db := n.db.Load()
	if db == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	common := min(safe, db.Visible())
	for _, r := range n.replicas {
		common = min(common, r.store.Resolved())
	}
	safe -= min(safe-common, timestampsIn(maxReplicaLag))
	if history := time.Duration(db.history.Load()); history > 0 {
		now := kv.TimestampOf(n.now())
		safe = min(safe, now-min(now, timestampsIn(history)))
	}
	for _, r := range n.replicas {
		r.retention.Retain(min(safe, r.store.Resolved()))
	}
	db.retain(safe)
}

func (db *DB) retain(safe kv.Timestamp) {
	db.retaining.Lock()
	defer db.retaining.Unlock()
	if db.Placement().Empty() {
		db.retention.Release()
	} else {
		db.retention.Retain(min(safe, db.Visible()))
	}
}

// Linger implements kv.DB: it sets how long all of the node's replicas retain MVCC history.
func (db *DB) Linger(history time.Duration) {
	db.history.Store(int64(history))
	db.DB.Linger(history)
}

// AwaitSnapshots waits, for at most limit, until no responding node holds a snapshot from before the call.
func (n *Node) AwaitSnapshots(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(shareable(ctx), limit)
	defer cancel()
	began := n.clock.passed.Load()
	_ = each(ctx, n.RPC.Nodes(), func(ctx context.Context, node uint64) error {
		for {
			soon, cancel := context.WithTimeout(ctx, n.options.Election)
			oldest, err := oldestSnapshot.Call(soon, n.RPC, node, rpc.None{})
			if cancel(); err != nil || oldest >= began || clock.Sleep(ctx, n.options.Clock, retryAfter) != nil {
				return err
			}
		}
	})
}
