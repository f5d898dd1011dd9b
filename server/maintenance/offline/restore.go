package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/crypt"
	"datapunk/internal/durable"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/backup"
	"datapunk/server/cluster/standby"
	"datapunk/server/config"
	"datapunk/server/node/identity"
	"datapunk/server/settings/clusterconf"
)

// Restorer makes data directories from backups.
type Restorer struct {
	// Open opens the store of a directory on which no node runs.
	Open    func(dir string) (kv.DB, error)
	Clock   clock.Clock
	Entropy io.Reader
}

type restoreFunc func(ctx context.Context, at backup.Moment, dir string, open func(string) (kv.DB, error)) (backup.Restored, error)

// Restore fills an empty directory by a method of the target, and marks it as a restored copy.
func (x Restorer) Restore(ctx context.Context, t *backup.Target, at backup.Moment, dir string, restore restoreFunc) (r backup.Restored, err error) {
	if err := at.CheckPast(x.Clock.Now()); err != nil {
		return r, err
	}
	err = fillDirectory(t, dir, func(work string) (err error) {
		if r, err = restore(ctx, at, work, x.Open); err != nil {
			return err
		}
		return x.markRestored(ctx, t, r, work)
	})
	return r, err
}

// fillDirectory makes an empty directory a node's, with the files that fill restores from a target.
func fillDirectory(t *backup.Target, dir string, fill func(work string) error) error {
	names, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(names) > 1 || len(names) == 1 && names[0].Name() != "lost+found" {
		return fmt.Errorf("%s is not empty", dir)
	}
	// A node refuses to start while its files are still below this one.
	work := filepath.Join(dir, "restoring")
	if err := durable.MkdirAll(work, 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(work)
	defer crypt.Mount(work, t.Keys).Unmount()
	if err := fill(work); err != nil {
		return err
	}
	if err := t.Keys.Save(work); err != nil {
		return err
	}
	// The copy must not write to the archive of the original, where its backups would pass for the original's.
	auto := filepath.Join(work, config.AutoFile)
	settings, err := config.ReadFile(auto)
	if err == nil {
		settings = slices.DeleteFunc(settings, func(e config.Entry) bool { return e.Name == "datapunk.archive" })
		err = config.WriteFile(auto, append(settings, config.Entry{Name: "datapunk.archive"}))
	}
	if err != nil {
		return err
	}
	return MoveUp(work)
}

// RestoreStandby fills an empty directory with the newest backup, for a standby. A sharded one keeps shards in data groups.
func (x Restorer) RestoreStandby(ctx context.Context, t *backup.Target, dir string, sharded bool) (r backup.Restored, err error) {
	err = fillDirectory(t, dir, func(work string) (err error) {
		open, restore := x.Open, t.RestoreBase
		if sharded {
			restore = t.RestoreMetaBase
		}
		if r, err = restore(ctx, work, open); err != nil {
			return err
		}
		db, err := open(work)
		if err != nil {
			return err
		}
		// Even if it loses its file, the directory must not pass for the primary's.
		err = MarkCopy(ctx, db, x.Entropy, identity.Restore{Source: t.Name, Time: r.Last, NextOID: math.MaxUint32}, identity.ID{})
		return cmp.Or(err, db.(*txn.DB).MarkStandby(r.End.End), db.Close(), standby.File{Source: t.Name, Cursor: r.End, Last: r.Last, Shards: standby.Shards{Enabled: sharded}}.Save(work))
	})
	return r, err
}

// markRestored makes the store in dir a restored copy, on a timeline of its own.
func (x Restorer) markRestored(ctx context.Context, t *backup.Target, r backup.Restored, dir string) (err error) {
	owner, err := t.Owner(ctx)
	if err != nil {
		return err
	}
	db, err := x.Open(dir)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, db.Close()) }()
	next, err := identity.NextOID(db)
	if err != nil {
		return err
	}
	return MarkCopy(ctx, db, x.Entropy, identity.Restore{Source: t.Name, Time: r.Last, NextOID: next}, owner)
}

// MarkCopy makes an open store a restored copy, on a timeline of its own. owner is that of the target, if it is known.
func MarkCopy(ctx context.Context, db kv.DB, entropy io.Reader, origin identity.Restore, owner identity.ID) error {
	err := identity.Update(ctx, db, func(s *identity.State) error {
		s.Created, s.Fenced, s.Restored = time.Time{}, "", &origin
		if owner.System != s.System {
			return s.Fork(entropy)
		}
		return s.Fork(entropy, owner) // which may be a later timeline than the restored one
	})
	return cmp.Or(err, identity.LastBackup.Store(ctx, db, time.Time{}), clusterconf.Cell.Store(ctx, db, clusterconf.State{}))
}
