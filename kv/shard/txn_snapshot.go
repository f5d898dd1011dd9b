package shard

import (
	"context"

	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

func (t *Txn) takeSnapshot(ctx context.Context, database uint32) (*Snapshot, error) {
	if _, err := t.lockPlacement(ctx, database); err != nil {
		return nil, err
	}
	before := t.db.Placement()
	for {
		groups := t.Placement().Groups(database)
		s, err := t.db.node.TakeSnapshot(ctx, groups)
		if err != nil {
			return nil, err
		}
		if s.placement = t.db.Placement(); s.placement == before { // else it is unknown which of the two belongs to the snapshot
			t.session.epoch = max(t.session.epoch, s.Epoch)
			return s, nil
		}
		before = s.placement
		t.db.node.ReleaseSnapshot(s)
	}
}

// localView opens the meta leader's part of a snapshot.
func (t *Txn) localView(ctx context.Context, s *Snapshot) (view kv.View, err error) {
	if l := t.db.node.leaderAt(s.Part(kv.MetaGroup).Route); l == nil {
		err = commit.ErrNotLeader
	} else if err = l.confirm(ctx); err == nil {
		view, err = l.viewAt(t.local, s.Epoch, t.Command())
	}
	return view, clientError(kv.MetaGroup, err)
}

// fixSnapshot takes the one snapshot of a transaction. A SERIALIZABLE one gets it from the only group that it uses.
func (t *Txn) fixSnapshot(ctx context.Context) error {
	if _, err := t.lockPlacement(ctx, t.session.Database); err != nil || t.serializable() {
		t.earlier = t.db.Placement()
		return err
	}
	// OutwaitSnapshots has to find the transaction while the snapshot is being taken.
	early := t.local.ViewAt(t.db.Visible(), 0)
	defer early.Close()
	if t.remote {
		if err := t.fixLocal(ctx); err != nil {
			return err
		}
	}
	s, err := t.takeSnapshot(ctx, t.session.Database)
	if err != nil {
		return err
	}
	defer t.db.node.ReleaseSnapshot(s)
	return t.UseSnapshot(ctx, s)
}

func (t *Txn) fixLocal(ctx context.Context) error {
	view, err := t.Txn.View(ctx)
	if err == nil {
		view.Close()
	}
	return err
}

// UseSnapshot makes a new transaction read at REPEATABLE READ what another one does, which keeps the snapshot during the call.
func (t *Txn) UseSnapshot(ctx context.Context, s *Snapshot) error {
	o := t.Options()
	if o.Isolation = kv.RepeatableRead; !t.remote {
		local, err := t.localView(ctx, s)
		if err != nil {
			return err
		}
		defer local.Close()
		o.Snapshot = local.Snapshot()
	}
	t.SetOptions(o)
	t.db.node.retainSnapshot(s)
	t.snapshot, t.earlier, t.viewed = s, s.placement, true
	return t.fixLocal(ctx)
}

// SnapshotOf returns the snapshot that a view has of several groups, or nil.
func SnapshotOf(of kv.View) *Snapshot {
	if v, ok := of.(*view); ok {
		return v.snapshot
	}
	return nil
}
