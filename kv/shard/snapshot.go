package shard

import (
	"context"
	"maps"
	"slices"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/shard/placement"
	"datapunk/kv/txn"
)

const (
	takeCut  GroupMethod[commit.Epoch, commit.CutReply] = "shard.cut"
	keepCuts GroupMethod[[]commit.Epoch, rpc.None]      = "shard.keep"

	keepCutsEvery = time.Second
)

// Snapshot is a consistent snapshot of several groups. It is immutable, and can be sent to other nodes as JSON.
type Snapshot struct {
	Epoch commit.Epoch
	Parts []SnapshotPart

	placement *placement.Map // when it was taken; nil on another node
}

// SnapshotPart is one group's timestamp. It can be read only during the leader term that has chosen it (commit C4).
type SnapshotPart struct {
	Route
	At kv.Timestamp
}

// Part returns that of a group, or nil.
func (s *Snapshot) Part(group kv.GroupID) *SnapshotPart {
	if s != nil {
		if i := slices.IndexFunc(s.Parts, func(p SnapshotPart) bool { return p.Group == group }); i >= 0 {
			return &s.Parts[i]
		}
	}
	return nil
}

// predates reports whether a storage is known to have been placed after the snapshot, which would see its loaded rows all the same.
func (s *Snapshot) predates(id kv.StorageID) bool {
	return s != nil && s.placement != nil && s.placement.Rule(id) == nil
}

func (n *Node) handleSnapshots() {
	takeCut.handle(n, func(ctx context.Context, l *leader, e commit.Epoch) (commit.CutReply, error) { return l.Cut(ctx, e) })
	keepCuts.handle(n, func(ctx context.Context, l *leader, epochs []commit.Epoch) (rpc.None, error) {
		for _, e := range epochs {
			l.Keep(e)
		}
		return rpc.None{}, l.confirm(ctx)
	})
}

// cut takes a snapshot for a batch of callers.
func (n *Node) cut(ctx context.Context, groups []kv.GroupID) (*Snapshot, error) {
	s, failures := &Snapshot{Parts: make([]SnapshotPart, len(groups))}, make([]error, len(groups))
	err := n.retrying(ctx, func() (err error) {
		for i, group := range groups {
			if s.Parts[i].Route, err = n.Route(ctx, group); err != nil {
				return err
			}
		}
		guess := commit.Epoch(max(n.epoch.Add(1), uint64(n.now().UnixMicro())))
		s.Epoch, _, err = commit.TakeCut(scheduler{}, len(groups), guess, func(i int, e commit.Epoch) (r commit.CutReply, _ error) {
			r, failures[i] = takeCut.CallAt(ctx, n, s.Parts[i].Route, e)
			s.Parts[i].At = r.Snapshot
			return r, failures[i]
		})
		return err
	})
	if err != nil {
		return nil, clientError(groups[max(slices.Index(failures, err), 0)], err)
	}
	n.epoch.Store(uint64(s.Epoch))
	n.Counters.Snapshots.Add(1)
	return s, nil
}

// ConfirmSnapshot is for a caller that uses the timestamps without a Txn. They are consistent, for good, once it has returned nil.
func (n *Node) ConfirmSnapshot(ctx context.Context, s *Snapshot) error {
	return each(ctx, s.Parts, func(ctx context.Context, p SnapshotPart) error {
		_, err := keepCuts.CallAt(ctx, n, p.Route, nil)
		return clientError(p.Group, err)
	})
}

func (n *Node) retainSnapshot(s *Snapshot) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.snapshots[s]++
}

// ReleaseSnapshot lets a snapshot expire. s may be nil.
func (n *Node) ReleaseSnapshot(s *Snapshot) {
	if s == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.snapshots[s]--; n.snapshots[s] == 0 {
		delete(n.snapshots, s)
	}
}

// keepCuts tells the groups which cuts this node still uses.
func (n *Node) keepCuts(ctx context.Context) {
	used := map[Route][]commit.Epoch{}
	n.mu.Lock()
	for s := range n.snapshots {
		for _, p := range s.Parts {
			used[p.Route] = append(used[p.Route], s.Epoch)
		}
	}
	n.mu.Unlock()
	_ = each(ctx, slices.Collect(maps.Keys(used)), func(ctx context.Context, r Route) error { // the next read reports a failure
		_, err := keepCuts.CallAt(ctx, n, r, used[r])
		return err
	})
}

// expireCuts allows for a round of keepCuts that waits for a failed node.
func (n *Node) expireCuts(ctx context.Context) {
	n.eachLeader(ctx, func(_ context.Context, l *leader) {
		l.Tick(int((n.silence()+3*keepCutsEvery)/tick), int(n.patience()/tick))
	})
}

// viewAt opens a view of a cut.
func (l *leader) viewAt(t txn.Participant, cut commit.Epoch, command uint32) (kv.View, error) {
	if at := l.Keep(cut); at != 0 {
		view := t.ViewAt(at, command)
		if l.Keep(cut) != 0 { // it was kept until the view took over
			return view, nil
		}
		view.Close()
	}
	return nil, commit.ErrExpired
}
