package shard

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// EnsureGroups creates the Raft groups that the cluster's size requires, and returns those that should receive shards.
// If Node.Groups is nil it returns only the meta group.
func (n *Node) EnsureGroups(ctx context.Context) ([]kv.GroupID, error) {
	if n.Groups == nil {
		return []kv.GroupID{kv.MetaGroup}, nil
	}
	return n.Groups.Ensure(shareable(ctx))
}

// Labelled returns the database's colocation (a set of tables that are sharded alike) with the given label, or nil.
func Labelled(m *placement.Map, database uint32, label string) *placement.Colocation {
	return sliceutil.First(m.Colocations(), func(c *placement.Colocation) bool { return c.Database == database && c.Label == label })
}

// UseColocation returns the colocation (a set of tables that are sharded alike) with the given label, locked against
// being dropped. If there is none, it calls create to choose the ID and shards of a new one, or returns nil if create
// is nil.
func (t *Txn) UseColocation(ctx context.Context, database uint32, label string, w kv.Wait, create func([]kv.GroupID) (*placement.Colocation, error)) (*placement.Colocation, error) {
	for claimed := false; ; {
		switch c := Labelled(t.Placement(), database, label); {
		case c != nil:
			if err := t.LockRow(ctx, placement.ColocationKey(c.ID), kv.KeyShare, w); err != nil {
				return nil, err
			}
			if c = t.Placement().Colocation(c.ID); c != nil {
				return c, nil
			}
		case create == nil:
			return nil, nil
		case !claimed:
			name := fmt.Appendf(kv.StoragePrefix(nil, kv.PlacementStorage), "L%d/%s", database, label) // a lock name; never written
			if err := t.LockRow(ctx, name, kv.Exclusive, w); err != nil {
				return nil, err
			}
			claimed = true
		default:
			groups, err := t.db.node.EnsureGroups(ctx)
			if err == nil {
				c, err = create(groups)
			}
			if err == nil {
				c.Database, c.Label = database, label
				err = t.UpdateColocation(ctx, c.ID, w, func(*placement.Colocation) (*placement.Colocation, error) { return c, nil })
			}
			if err != nil {
				return nil, err
			}
		}
	}
}

// DropUnused deletes a colocation, unless a storage is still assigned to it or another transaction has locked it.
func (t *Txn) DropUnused(ctx context.Context, id uint32) error {
	unused := func() bool { return t.Placement().Colocation(id) != nil && len(t.Placement().Rules(id)) == 0 }
	if !unused() {
		return nil
	}
	key := placement.ColocationKey(id)
	switch err := t.LockRow(ctx, key, kv.Exclusive, kv.Wait{Policy: kv.Skip}); {
	case errors.Is(err, kv.ErrSkipped):
		return nil
	case err != nil || !unused():
		return err
	}
	return t.edit(key, nil)
}

// Unplace makes a distributed table an ordinary one, by deleting the placement rules of its storages. The table must be
// locked exclusively, and all keys of its colocation must be in the meta group.
func (t *Txn) Unplace(colocation, table uint32) error {
	if c := t.Placement().Colocation(colocation); c != nil && (len(c.Stale) > 0 || !slices.Equal(c.Groups(), []kv.GroupID{kv.MetaGroup})) {
		return pgerr.Newf(pgerr.ObjectInUse, "colocation group %d has rows outside the meta group", colocation)
	} else if err := checkRestored(c); err != nil {
		return err
	}
	for _, rule := range t.Placement().Rules(colocation) {
		if rule.Table == table {
			if err := t.edit(placement.RuleKey(rule.Storage), nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// Colocate moves exclusively locked tables from one colocation (a set of tables that are sharded alike) to another,
// without moving rows. It does nothing and returns false unless both map each bucket to the same Raft group, and shard
// moves have left no rows of the source behind.
func (t *Txn) Colocate(ctx context.Context, from, to uint32, tables map[uint32]bool, w kv.Wait) (bool, error) {
	for _, id := range []uint32{from, to} { // block concurrent moves
		if err := t.LockRow(ctx, placement.ColocationKey(id), kv.Share, w); err != nil {
			return false, err
		}
	}
	source, target := t.Placement().Colocation(from), t.Placement().Colocation(to)
	if source == nil || target == nil || len(source.Stale) > 0 ||
		slices.ContainsFunc(source.Groups(), func(g kv.GroupID) bool { return source.Owned(g) != target.Owned(g) }) {
		return false, nil
	}
	for _, old := range t.Placement().Rules(from) {
		if rule := *old; tables[rule.Table] {
			rule.Colocation = to
			if err := t.edit(placement.RuleKey(rule.Storage), rule); err != nil {
				return false, err
			}
		}
	}
	return true, t.DropUnused(ctx, from)
}

// colocatedSince reports whether the storage of a placement rule that was read earlier (then) has since been moved to
// another colocation by Colocate. Plans and shard claims based on the old rule may name the wrong shards.
func (t *Txn) colocatedSince(then *placement.Rule) bool {
	now := t.Placement().Rule(then.Storage)
	return now != nil && now.Colocation != then.Colocation
}

// LockedRelations returns the relations that the transaction has locked in the local store.
func (t *Txn) LockedRelations() (objects []kv.ObjectID) {
	for _, l := range t.db.store.Locks() {
		if l.Kind == kv.RelationLock && l.Session == t.session.ID() {
			objects = append(objects, l.Object)
		}
	}
	return objects
}
