package shard

import (
	"context"

	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// PlacementIn reads the placement map as of a view.
func PlacementIn(ctx context.Context, view kv.View) (*placement.Map, error) {
	m := (*placement.Map)(nil).With()
	return m, eachRow(ctx, view.Scan(kv.PlacementStorage.Span(), kv.ScanOptions{}), applyTo(m))
}

func applyTo(m *placement.Map) func(key, value []byte) error {
	return func(key, value []byte) error {
		edit, err := placement.Decode(key, value)
		if err == nil {
			m.Apply(edit)
		}
		return err
	}
}

// loadPast chooses the distributed snapshot of a time-travel (AS OF) transaction before its first view. It sets none if
// no table was distributed at that time.
func (t *Txn) loadPast(ctx context.Context) error {
	past, n := t.Options().Past, t.db.node
	if t.viewed || past == 0 {
		return nil
	}
	s := Snapshot{stale: true}
	if past > t.db.Visible() && len(t.db.Placement().Groups(t.session.Database)) > 1 { // other groups may have later commits
		now, err := n.TakeSnapshot(ctx)
		if err != nil {
			return err
		}
		defer n.ReleaseSnapshot(now)
		if _, err := t.db.replicaTimestamp(ctx, now); err != nil {
			return err
		}
		s.At = min(past, now.At)
	}
	view, err := t.Txn.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	s.At = max(s.At, view.Snapshot())
	if s.placement, err = t.db.placementOf(ctx, view); err == nil && !s.placement.Empty() {
		t.adopt(n.pinSnapshot(s))
	}
	return err
}

// readsStale reports whether the transaction does follower reads: it uses the node's replicas even if they lag.
func (t *Txn) readsStale() bool {
	return !t.remote && t.Options().Snapshot != 0 && t.Options().Past == 0 && !t.db.Leads() && t.earlier.Has(t.session.Database)
}

// takeStale chooses the snapshot of a follower read, which may lag. It takes the newest that all the node's replicas
// can serve, unless that predates the last catalog change; then it keeps the snapshot of the meta group's replica.
// Groups whose local replica is behind the snapshot are read from their leaders.
func (v *view) takeStale(ctx context.Context) (err error) {
	t := v.t
	at := t.db.node.resolved(t.db.Placement().Groups(t.session.Database), v.View.Snapshot())
	if at < v.View.Snapshot() && at >= kv.Timestamp(t.db.defined.Load()) && t.db.store.Timestamps().Exact(at) {
		if earlier, err := t.local.TryViewAt(at, t.Command()); err == nil {
			v.replaceLocal(earlier)
		}
	}
	s := Snapshot{At: v.View.Snapshot(), stale: true}
	if s.placement, err = t.db.placementOf(ctx, v.View); err != nil {
		return err
	}
	if v.snapshot = t.db.node.pinSnapshot(s); v.fixed {
		t.local.ViewAt(s.At, 0) // it stays open until the transaction ends
		t.adopt(v.snapshot)
	}
	return nil
}
