package admin

import (
	"cmp"
	"context"
	"errors"
	"time"

	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv/shard"
	"datapunk/server/backup"
	"datapunk/server/node/identity"
	"datapunk/types"
)

// timeLayout formats the times in messages.
const timeLayout = "2006-01-02 15:04:05.999999-07"

// Backups is what a node does for the procedures that back up and restore.
type Backups struct {
	*backup.Keeper
	// RestoreNode restores the node as of a point in time into a temporary directory. done removes it again.
	RestoreNode func(context.Context, *backup.Target, backup.Moment) (then Store, r backup.Restored, done func(), err error)
}

// target opens a backup target, or the archive for "".
func (a *Admin) target(name string) (*backup.Target, error) {
	if name = cmp.Or(name, setting.Archive.In(a.node.Settings)); name == "" {
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "no backup target is named, and datapunk.archive is not set")
	}
	return a.node.Backups.Open(name)
}

// targetError translates an I/O error of a target.
func targetError(ctx context.Context, t *backup.Target, err error) error {
	if e := (*pgerr.Error)(nil); err == nil || errors.As(err, &e) || ctx.Err() != nil {
		return err
	}
	code, _ := oserr.Describe(err)
	return pgerr.Newf(code, "could not use %s: %v", t.Name, err)
}

// Backup implements datapunk.Admin.
func (a *Admin) Backup(target string, keep time.Duration) error {
	t, err := a.writableTarget(target)
	if err != nil {
		return err
	}
	if err := a.env.PreventOnStandby("a backup"); shard.NeedsLeader(err) {
		return err
	}
	if a.node.Backups.SpansGroups() && a.env.Txn.Assigned() != 0 { // it could wait for itself
		return pgerr.New(pgerr.ActiveSqlTransaction, "cannot back up several Raft groups in a transaction that has performed writes")
	}
	m, err := a.node.Backups.Backup(a.ctx, t, keep)
	if err == nil {
		a.inform("NOTICE", "%s of %s has %s, for which %s were stored", m.Name, t.Name, backup.Bytes(m.Size()), backup.Bytes(m.Added))
		if m.Relayed != nil {
			a.inform("NOTICE", "the rows of distributed tables were copied through the leader: %v", m.Relayed)
		}
		if m.Expired > 0 {
			a.inform("NOTICE", "%d backups from before %s were removed", m.Expired, m.Time.Add(-keep).Format(timeLayout))
		}
		_ = identity.LastBackup.Store(a.ctx, a.node.DB, m.Time) // only for datapunk status; a follower cannot record it
	}
	return targetError(a.ctx, t, err)
}

// Backups implements datapunk.Admin.
func (a *Admin) Backups() (rows []ext.Row, _ error) {
	if a.node.Backups == nil || setting.Archive.In(a.node.Settings) == "" {
		return nil, nil
	}
	t, err := a.target("")
	if err != nil {
		return nil, err
	}
	list, err := a.node.Backups.List(a.ctx, t)
	for _, b := range list {
		if b.Err != nil {
			rows = append(rows, ext.Row{b.Time, nil, nil, nil, b.Name, t.Name, b.Err.Error()})
		} else {
			rows = append(rows, ext.Row{b.Time, b.Bytes, b.Added, b.Archived, b.Name, t.Name, nil})
		}
	}
	return rows, targetError(a.ctx, t, err)
}

// Activate implements datapunk.Admin.
func (a *Admin) Activate() error {
	if err := cmp.Or(a.env.PreventInBlock("datapunk.activate"), a.env.PreventOnStandby("datapunk.activate")); err != nil {
		return err
	}
	var restored *identity.Restore
	err := identity.Update(a.ctx, a.node.DB, func(state *identity.State) error {
		restored = state.Restored
		state.Activate()
		return nil
	})
	if err != nil || restored == nil {
		return err
	}
	a.inform("NOTICE", "this node now replaces its original, and its subscriptions resume")
	if setting.Archive.In(a.node.Settings) == "" {
		a.inform("NOTICE", "archiving is off: set datapunk.archive to '%s' to go on in that target", restored.Source)
	}
	return nil
}

// TakeOverArchive implements datapunk.Admin.
func (a *Admin) TakeOverArchive(target string) error {
	if err := cmp.Or(a.env.PreventInBlock("datapunk.take_over_archive"), a.env.PreventOnStandby("datapunk.take_over_archive")); err != nil {
		return err
	}
	t, err := a.writableTarget(target)
	if err != nil {
		return err
	}
	return targetError(a.ctx, t, a.node.Backups.TakeOver(a.ctx, t))
}

// writableTarget is target with the privilege check of PostgreSQL's server-side base backups: a backup has all data and secrets.
func (a *Admin) writableTarget(name string) (*backup.Target, error) {
	c, err := a.env.Catalog()
	if err != nil {
		return nil, err
	}
	const writeServerFiles types.OID = 4570
	if name != "" && name != setting.Archive.In(a.node.Settings) && !privilege.Inherits(c, a.env.User.OID, writeServerFiles) {
		return nil, pgerr.New(pgerr.InsufficientPrivilege,
			"must be superuser or have privileges of the pg_write_server_files role to choose a backup target").
			WithHint("Omit the target to use datapunk.archive.")
	}
	return a.target(name)
}

// CheckRetention implements datapunk.Admin.
func (a *Admin) CheckRetention(literal string) error { return backup.CheckRetention(literal) }
