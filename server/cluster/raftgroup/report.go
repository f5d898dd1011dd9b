package raftgroup

import (
	"context"
	"math"
	"sync"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/rpc"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/member"
)

// reportNode tells a node which groups there are, and returns the state of its replicas.
const reportNode rpc.Method[[]kv.GroupID, *nodeReport] = "group.report"

type nodeReport struct {
	Region, Zone string
	Full         bool
	Replicas     map[kv.GroupID]replicaReport // including the meta group
}

type replicaReport struct {
	Raft    consensus.Status
	Leads   bool // and serves
	Failed  bool // it has stopped
	Trouble string
	Bytes   int64
	Rate    float64 // commits per second
}

// spareBytes is the size of a write that a node refuses as soon as disk space is scarce.
const spareBytes = 1 << 20

func size(db kv.DB) int64 {
	return db.ApproximateSize(kv.Span{Start: kv.StoragePrefix(nil, 1), End: kv.StoragePrefix(nil, math.MaxUint32)})
}

func (g *Manager) report(ctx context.Context, groups []kv.GroupID) (*nodeReport, error) {
	if !g.serving.Load() {
		return nil, errNotServing
	}
	m := g.member.Load()
	_ = g.known.record(m.Data, groups) // tried again at the next call
	meta := replicaReport{Raft: consensus.Status{Self: consensus.ID(m.ID()), Applied: m.RaftStatus().Applied}, Leads: m.State() == member.Leading}
	_ = g.withMeta(ctx, func(_ context.Context, db *shard.DB) error { meta.Bytes = size(db.DB); return nil })
	n := &nodeReport{Region: m.Region, Zone: m.Zone, Full: g.host.Room(spareBytes) != nil, Replicas: map[kv.GroupID]replicaReport{kv.MetaGroup: meta}}
	for _, r := range g.hosted() {
		n.Replicas[r.id] = r.report(ctx)
	}
	return n, nil
}

func (r *replica) status() consensus.Status {
	if r.raft == nil {
		return consensus.Status{Self: member.RecordedID(r.dir)}
	}
	return r.raft.RaftStatus()
}

func (r *replica) report(ctx context.Context) replicaReport {
	x := replicaReport{Raft: r.status()}
	if failure := r.failure.Load(); failure != nil {
		x.Failed, x.Trouble = true, (*failure).Error()
		return x
	}
	x.Leads, x.Trouble = r.raft.State() == member.Leading && x.Raft.Leader == x.Raft.Self, r.raft.Trouble()
	_, _ = r.use(ctx, func(_ context.Context, s *Store) error { // a closed store has no numbers
		if x.Bytes = size(s.DB); x.Leads {
			x.Rate = s.commits.rate(r.raft.Clock.Now(), s.Metrics().Commits)
		}
		return nil
	})
	return x
}

// meter turns a counter into a rate.
type meter struct {
	mu    sync.Mutex
	since time.Time
	count int64
	last  float64
}

const meterWindow = 5 * time.Second

func (m *meter) rate(now time.Time, count int64) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.since.IsZero() {
		m.since, m.count = now, count
	} else if elapsed := now.Sub(m.since); elapsed >= meterWindow {
		m.since, m.count, m.last = now, count, float64(count-m.count)/elapsed.Seconds()
	}
	return m.last
}
