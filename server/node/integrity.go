package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"datapunk/kv"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/maintenance/offline"
)

// Damage implements admin.Integrity and member.Store.
func (s *service) Damage() []kv.CorruptionError { return append(s.groupDamage(), s.db.Damage()...) }

// RecordDamage implements member.Store.
func (s *service) RecordDamage(damage *kv.CorruptionError) { s.db.RecordDamage(damage) }

// CheckOnline implements admin.Integrity.
func (s *service) CheckOnline(ctx context.Context, report func(format string, args ...any)) error {
	found, err := s.db.CheckFiles(ctx)
	if err != nil {
		return err
	}
	others, err := offline.CheckOtherFiles(s.options.Data)
	if err != nil {
		return err
	}
	for _, damage := range others {
		s.RecordDamage(damage)
	}
	replicas, err := s.checkGroupsOnline(ctx)
	objects := s.engine.Objects()
	for _, damage := range slices.Concat(found, others, replicas) {
		report("%s", objects.Describe(damage))
	}
	if err != nil {
		return err
	}
	return offline.CheckTables(ctx, s.engine, true, nil, func(string, float64) {}, report)
}

// WithRemedy adds the remedy to an error with which damage in the store has kept a node from starting.
func WithRemedy(err error, data string) error {
	damage, named := errors.AsType[*kv.CorruptionError](err)
	if !errors.Is(err, kv.ErrCorrupt) || named && !strings.HasPrefix(damage.File, "rows/") && damage.File != "FORMAT" {
		return err
	}
	return fmt.Errorf("%w\n  Restore a backup, or copy what can be read: datapunk salvage %s --to NEW_DIR", err, data)
}

// checkGroupsOnline verifies the files of the running replicas. A damaged store then repairs itself.
func (n *Node) checkGroupsOnline(ctx context.Context) (all []*kv.CorruptionError, err error) {
	err = n.raftGroups.AwaitEachStore(ctx, func(ctx context.Context, s *raftgroup.Store) error {
		found, err := s.CheckFiles(ctx)
		more, also := member.CheckLog(raftgroup.Path(n.options.Data, s.Group))
		for _, damage := range more {
			s.RecordDamage(damage)
		}
		for _, damage := range append(found, more...) {
			all = append(all, offline.InGroup(s.Group, *damage))
		}
		return cmp.Or(err, also)
	})
	return all, err
}

// groupDamage lists the known damage of the open replicas. The view datapunk.raft_groups reports the others.
func (n *Node) groupDamage() (all []kv.CorruptionError) {
	_ = n.raftGroups.EachStore(n.living, func(_ context.Context, s *raftgroup.Store) error {
		for _, damage := range s.Damage() {
			all = append(all, *offline.InGroup(s.Group, damage))
		}
		return nil
	})
	return all
}
