package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/introspect"
	"datapunk/types"
)

// lockTable runs LOCK TABLE.
func (s *Session) lockTable(ctx context.Context, sql string, n *pg.LockStmt) (string, error) {
	if !s.inBlock() {
		return "", pgerr.New(pgerr.NoActiveSqlTransaction, "LOCK TABLE can only be used in transaction blocks")
	}
	if err := s.notOnStandby("LOCK TABLE"); err != nil && kv.Mode(n.Mode) > kv.RowExclusive { // it would keep no writer out
		return "", err
	}
	s.begin()
	snapshot, err := s.snapshot()
	if err != nil {
		return "", err
	}
	b := s.binder(sql, snapshot, nil, false)
	wait := kv.Wait{Timeout: s.current().lockTimeout}
	if n.Nowait {
		wait = kv.Wait{Policy: kv.NoWait}
	}
	for _, r := range n.Relations {
		rel, err := b.Named(r.GetRangeVar())
		if err != nil {
			return "", err
		}
		if rel.Kind != desc.Table && rel.Kind != desc.ViewKind {
			return "", pgerr.Newf(pgerr.WrongObjectType, "cannot lock relation \"%s\"", rel.Name).WithDetail("This operation is not supported for %s.", introspect.RelKindNames[rel.Kind]+"s")
		}
		if err := s.lockAs(ctx, snapshot, rel, s.user.OID, kv.Mode(n.Mode), r.GetRangeVar().Inh, wait); err != nil {
			return "", err
		}
		if rel.Kind != desc.ViewKind || rel.OID < desc.FirstUser {
			continue
		}
		behind, err := b.Behind(rel)
		if err != nil {
			return "", err
		}
		for _, need := range behind {
			if rel := snapshot.Relation(need.Relation); rel.Kind == desc.Table || rel.Kind == desc.ViewKind {
				if err := s.lockAs(ctx, snapshot, rel, need.As, kv.Mode(n.Mode), true, wait); err != nil {
					return "", err
				}
			}
		}
	}
	return "LOCK TABLE", nil
}

// lockAs locks a relation, and those that inherit from it, if a role may.
func (s *Session) lockAs(ctx context.Context, snapshot catalog.Snapshot, rel *desc.Relation, role types.OID, mode kv.Mode, family bool, wait kv.Wait) error {
	any := desc.Update | desc.Delete | desc.Truncate
	switch mode {
	case kv.AccessShare:
		any = desc.Select
	case kv.RowExclusive:
		any |= desc.Insert
	}
	if err := privilege.Relation(rel).Allows(snapshot, role, any); err != nil || rel.OID < desc.FirstUser {
		return err
	}
	all := []*desc.Relation{rel}
	if family {
		all = rel.Family(snapshot)
	}
	for _, rel := range all {
		err := s.txn.LockRelation(ctx, s.lockID(rel), mode, wait)
		if err == kv.ErrLockNotAvailable {
			err = pgerr.Newf(pgerr.LockNotAvailable, "could not obtain lock on relation \"%s\"", rel.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lockID names a relation in locks.
func (s *Session) lockID(r *desc.Relation) kv.ObjectID {
	return kv.ObjectID{Database: uint32(s.database.OID), Class: uint32(desc.ClassRelation), Object: uint32(r.OID)}
}
