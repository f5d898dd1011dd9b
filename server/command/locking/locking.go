// Package locking implements LOCK TABLE and the advisory lock functions, and describes lock waits for errors and the server log.
package locking

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/introspect"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Locks takes explicit locks for a session. It implements function.Locks.
type Locks struct{ env *stmtenv.Env }

// New returns the Locks of a session.
func New(env *stmtenv.Env) Locks { return Locks{env} }

// LockTable runs LOCK TABLE.
func (l Locks) LockTable(ctx context.Context, sql string, n *pg.LockStmt) (string, error) {
	if !l.env.InBlock() {
		return "", pgerr.New(pgerr.NoActiveSqlTransaction, "LOCK TABLE can only be used in transaction blocks")
	}
	if err := l.env.PreventOnStandby("LOCK TABLE"); err != nil && kv.Mode(n.Mode) > kv.RowExclusive { // it would keep no writer out
		return "", err
	}
	l.env.Begin()
	snapshot, err := l.env.Catalog()
	if err != nil {
		return "", err
	}
	b := l.env.Binder(sql, snapshot)
	wait := kv.Wait{Timeout: l.env.LockTimeout()}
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
		if err := l.lockAs(ctx, snapshot, rel, l.env.User.OID, kv.Mode(n.Mode), r.GetRangeVar().Inh, wait); err != nil {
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
				if err := l.lockAs(ctx, snapshot, rel, need.As, kv.Mode(n.Mode), true, wait); err != nil {
					return "", err
				}
			}
		}
	}
	return "LOCK TABLE", l.env.Txn.WaitVisible(ctx) // the commits of the earlier holders
}

// lockAs locks a relation, and those that inherit from it, if a role may.
func (l Locks) lockAs(ctx context.Context, snapshot catalog.Snapshot, rel *desc.Relation, role types.OID, mode kv.Mode, family bool, wait kv.Wait) error {
	any := desc.Update | desc.Delete | desc.Truncate
	switch newer := compat.MaintainPrivilege.In(snapshot.Level()); {
	case mode == kv.AccessShare && newer:
		any |= desc.Select | desc.Insert
	case mode == kv.AccessShare:
		any = desc.Select
	case mode == kv.RowExclusive, mode == kv.RowShare && newer:
		any |= desc.Insert
	}
	if role != rel.Owner || compat.MaintainPrivilege.In(snapshot.Level()) {
		any |= desc.Maintain
	}
	if err := privilege.Relation(rel).Allows(snapshot, role, any); err != nil || rel.OID < desc.FirstUser {
		return err
	}
	all := []*desc.Relation{rel}
	if family {
		all = rel.InheritanceTree(snapshot)
	}
	for _, rel := range all {
		err := l.env.Txn.LockRelation(ctx, l.env.LockID(rel), mode, wait)
		if err == kv.ErrLockNotAvailable {
			err = pgerr.Newf(pgerr.LockNotAvailable, "could not obtain lock on relation \"%s\"", rel.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
