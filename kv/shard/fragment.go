package shard

import (
	"context"

	"datapunk/kv"
)

// restriction hides the keys that some tables have outside of one group.
type restriction struct {
	group  kv.GroupID
	tables map[uint32]bool
}

func (r *restriction) hides(at target) bool {
	return r != nil && at.rule != nil && at.branch.group != r.group && r.tables[at.rule.Table]
}

// Restrict makes the transaction's views show only one group's keys of some tables.
func (t *Txn) Restrict(group kv.GroupID, tables map[uint32]bool) {
	t.restriction = &restriction{group, tables}
}

// Borrow is UseSnapshot for a read-only part of another transaction, on any node. That one holds all locks until this one ends.
// The node must have its catalog and placement.
func (t *Txn) Borrow(ctx context.Context, s *Snapshot) error {
	t.borrowed, t.remote = true, !t.db.Leads()
	return t.UseSnapshot(ctx, s)
}

// GroupsAt returns the groups of a placed storage. It fails if the snapshot is older than any of the database's placement.
func (t *Txn) GroupsAt(ctx context.Context, s *Snapshot, storage kv.StorageID) ([]kv.GroupID, error) {
	at, err := t.resolve(ctx, storage)
	if err != nil {
		return nil, err
	} else if at.rule == nil || s.predates(storage) {
		return nil, errPlacementChanged()
	}
	for _, now := range t.Placement().Colocations() {
		if then := s.placement.Colocation(now.ID); then != nil && now.Database == at.colocation.Database && then.Moves != now.Moves {
			return nil, errPlacementChanged()
		}
	}
	return at.colocation.Groups(), nil
}
