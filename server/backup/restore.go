package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"datapunk/internal/crypt"
	"datapunk/internal/durable"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
)

var errEnough = errors.New("backup: enough")

// Moment is a recovery target. The zero value is the end of the archive.
type Moment struct {
	Time time.Time // later commits are left out
	// Before, if not 0, is the stream position of that time. Commits at or after it are omitted too.
	Before kv.Position
}

func (m Moment) lacks(e *kv.Entry) bool {
	return !m.Time.IsZero() && e.Time.After(m.Time) || m.Before != 0 && e.Commit() >= m.Before
}

// within reports whether the recovery target is at or before a time.
func (m Moment) within(covered time.Time) bool { return !m.Time.IsZero() && !m.Time.After(covered) }

// CheckPast refuses a recovery target in the future.
func (m Moment) CheckPast(now time.Time) error {
	if !m.Time.After(now) {
		return nil
	}
	return pgerr.Newf(pgerr.InvalidParameterValue, "the time to restore, %s, is in the future", stamp(m.Time)).
		WithHint("Check its time zone. Without a time the latest state is restored.")
}

// Restored is the result of a restore.
type Restored struct {
	Backup  *Manifest
	Commits int       // the number replayed
	Last    time.Time // of the last of them, or of the backup
	End     Cursor    // where the archive continues; its Line is empty if it does not
	Reached bool      // the target is known to have every commit up to the requested time
	// Doubts are warnings about damage that was worked around, commits that may be missing, or a second writer.
	Doubts []*pgerr.Error
	// LostPrepared names the transactions that were still prepared at the end of the archive, and that the result lacks. It is
	// set only if that end was the recovery target.
	LostPrepared []string
	// LacksShards is set if Keeper.RestoreShards has to follow.
	LacksShards bool

	filter *shard.RestoreFilter // nil unless only the meta group is restored
}

func (r *Restored) warn(format string, args ...any) {
	r.Doubts = append(r.Doubts, pgerr.Newf(pgerr.Warning, format, args...))
}

// unpackNewest unpacks the newest intact backup that has no commit after a moment, and calls finish. Damaged ones are noted in r.Doubts.
func (t *Target) unpackNewest(ctx context.Context, names []string, at Moment, dir string, r *Restored, finish func() error) (err error) {
	for _, name := range slices.Backward(names) {
		if !at.Time.IsZero() && name > backupName(at.Time) {
			continue
		}
		if r.Backup, err = t.manifest(ctx, name); err == nil {
			err = t.unpackAll(ctx, dir, r)
		}
		if err == nil {
			err = finish()
		}
		if !isDamage(err) {
			return err
		}
		r.Doubts = append(r.Doubts, pgerr.Of(err).WithDetail("%s cannot be used.", name))
		if err := cmp.Or(os.RemoveAll(dir), durable.MkdirAll(dir, 0o700)); err != nil {
			return err
		}
	}
	if len(r.Doubts) > 0 {
		return r.Doubts[0]
	}
	return pgerr.Newf(pgerr.InvalidParameterValue, "%s has no backup from before %s", t.Name, at.Time.UTC().Format(time.RFC3339Nano)).
		WithDetail("Its oldest is %s.", names[0])
}

// unpackAll unpacks r.Backup. Older versions copied damaged blocks unnoticed. That is only a warning, because the rest of such
// a backup may be all that is left.
func (t *Target) unpackAll(ctx context.Context, dir string, r *Restored) error {
	for _, f := range r.Backup.Files {
		if r.Backup.isReplayed(f) {
			continue
		}
		if err := t.unpack(ctx, f, dir); err != nil {
			return err
		}
	}
	if r.Backup.Owner.System != 0 {
		return nil
	}
	for _, f := range r.Backup.Files {
		in, err := crypt.Open(filepath.Join(dir, f.Path))
		if err == nil {
			err = cmp.Or(t.checkBlocks(r.Backup, f, in), in.Close())
		}
		if isDamage(err) {
			r.Doubts = append(r.Doubts, pgerr.Of(err).WithHint("Run datapunk check on the restored directory."))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Restore restores the node into an empty directory, as of a recovery target. open must open a directory's store for exclusive
// writing. The restored node has no replication slots and does not archive.
func (t *Target) Restore(ctx context.Context, at Moment, dir string, open func(dir string) (kv.DB, error)) (Restored, error) {
	return t.restore(ctx, at, dir, open, nil)
}

func (t *Target) restore(ctx context.Context, at Moment, dir string, open func(string) (kv.DB, error), filter *shard.RestoreFilter) (r Restored, err error) {
	r.filter = filter
	inv, db, err := t.openBackup(ctx, at, dir, open, &r)
	if err != nil {
		return r, err
	}
	defer func() { err = cmp.Or(err, db.Close()) }()
	from := r.End.mark
	if r.End.Line != "" {
		r.End.mark, err = t.redo(ctx, db, inv.batches, r.End.mark, at, dir, &r)
	}
	if err == nil && !r.Reached {
		err = t.checkCoverage(ctx, inv, at, r.End.mark, &r)
	}
	if err == nil {
		if doubt := t.rivalOf(ctx, r.Backup, inv.batches, dir); doubt != nil {
			r.Doubts = append(r.Doubts, doubt)
		}
	}
	if marker := inv.markers[r.End.Line]; at == (Moment{}) {
		kept := preparedNames(db)
		r.LostPrepared = slices.DeleteFunc(slices.Clone(marker.Prepared), func(name string) bool { return slices.Contains(kept, name) })
	}
	if err = cmp.Or(err, t.requireOneGroup(ctx, r.Backup, db), shard.Consolidate(ctx, db)); err == nil && filter != nil {
		err = t.deferShards(ctx, db, from, &r)
	}
	return r, cmp.Or(err, db.Stream().Flush())
}

// openBackup unpacks and opens the backup that a restore starts from, and releases its holds.
func (t *Target) openBackup(ctx context.Context, at Moment, dir string, open func(string) (kv.DB, error), r *Restored) (*inventory, kv.DB, error) {
	inv, err := t.inventory(ctx)
	if err != nil {
		return nil, nil, err
	}
	var db kv.DB
	err = t.unpackNewest(ctx, inv.backups, at, dir, r, func() (err error) {
		if db, err = open(dir); err != nil {
			return err
		}
		if err := t.completeImage(ctx, db, dir, r); err != nil {
			return cmp.Or(err, db.Close())
		}
		return nil
	})
	return inv, db, err
}

// completeImage makes an unpacked store that of a single node with all data of the backup, and finds where the archive continues.
func (t *Target) completeImage(ctx context.Context, db kv.DB, scratch string, r *Restored) error {
	r.Last, r.End = r.Backup.Time, Cursor{}
	stream := db.Stream()
	hold, a := archiveHold(stream)
	if r.End.mark = a.markAt(hold); a.Line == r.Backup.Line {
		r.End.Line = a.Line
	}
	newest, err := stream.Newest()
	if newest.End > hold.From {
		r.End.mark = markOf(&newest)
	}
	for _, h := range stream.Holds() {
		err = cmp.Or(err, stream.Release(h.Name))
	}
	switch {
	case err != nil:
	case r.Backup.Version == groupsVersion:
		r.End.mark, err = r.Backup.Cut, t.restoreGroups(ctx, r.Backup, db, newest.End, scratch, r.filter)
	default:
		err = cmp.Or(t.requireOneGroup(ctx, r.Backup, db), r.filter.Begin(ctx, db))
	}
	if err != nil {
		return err
	}
	return shard.Consolidate(ctx, db)
}

// rollbackPrepared precedes replay. The archive has all of a prepared transaction if that is committed later, and nothing otherwise.
func rollbackPrepared(ctx context.Context, db kv.DB) error {
	for _, p := range db.Prepared() {
		if err := db.RollbackPrepared(ctx, p.XID); err != nil {
			return err
		}
	}
	return nil
}

func (t *Target) unpack(ctx context.Context, f File, dir string) error {
	path := filepath.Join(dir, f.Path)
	if err := durable.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return crypt.Write(path, func(out io.Writer) error {
		for _, chunk := range f.Chunks {
			data, err := t.read(ctx, chunksFolder+"/"+chunk)
			if err == nil {
				_, err = out.Write(data)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// gap returns the error for a line that lacks the commits between a position and a batch.
func (t *Target) gap(from kv.Position, next batch) error {
	return pgerr.Newf(pgerr.DataCorrupted, "the archive in %s lacks the commits from %v to %v of line %s", t.Name, from, next.from, next.line)
}

// redo replays the archive from the last entry of a backup up to a recovery target, and returns the last replayed entry.
func (t *Target) redo(ctx context.Context, db kv.DB, all []batch, from mark, at Moment, scratch string, r *Restored) (mark, error) {
	line := slices.DeleteFunc(slices.Clone(all), func(b batch) bool { return b.line != r.Backup.Line })
	w := trail{target: t, scratch: scratch, batches: line, at: from, moment: at}
	redone := from
	err := w.walk(ctx, func(e *kv.Entry) error {
		if err := rollbackPrepared(ctx, db); err != nil {
			return err
		}
		if e.XID != 0 {
			r.Commits, r.Last = r.Commits+1, e.Time
		}
		if err := r.filter.Redo(ctx, db, e); err != nil {
			return err
		}
		redone = markOf(e)
		return nil
	})
	covered := later(r.Backup.Time, redone.time())
	switch {
	case err == errEnough, isDamage(err) && redone == w.at && at.within(covered): // the damage lies after the requested time
		r.Reached, err = true, nil
	case err == errOther && (at.Time.IsZero() || at.Time.After(r.Last)):
		return redone, pgerr.Newf(pgerr.DataCorrupted, "the archive in %s has two histories: past %v it is not that of %s", t.Name, w.at.End, r.Backup.Name).
			WithDetail(twoHistories).WithHint("That backup can be restored up to %s.", stamp(r.Last))
	case err == errOther:
		w.others, err = true, nil
	}
	if w.others {
		r.Doubts = append(r.Doubts, pgerr.Newf(pgerr.DataCorrupted, "the archive in %s has two histories: only that of %s was restored", t.Name, r.Backup.Name).WithDetail(twoHistories))
	}
	return redone, restorableUntil(err, covered)
}

// Before returns the recovery target just before the newest commit that satisfies match, in the line of the newest backup.
func (t *Target) Before(ctx context.Context, scratch string, match func(*kv.Entry) (bool, error)) (at Moment, err error) {
	inv, err := t.inventory(ctx)
	if err != nil {
		return at, err
	}
	m, err := t.manifest(ctx, inv.backups[len(inv.backups)-1])
	if err != nil {
		return at, err
	}
	searched := inv.markers[m.Line].End // a missing batch may have had a newer match
	for i, b := range slices.Backward(inv.batches) {
		if err != nil || at.Before != 0 {
			break
		}
		if b.line == m.Line {
			if b.to < searched && !slices.ContainsFunc(inv.batches[:i], func(x batch) bool { return x.line == b.line && x.to >= searched }) {
				return at, t.gap(b.to, batch{line: b.line, from: searched})
			}
			searched = b.from
			err = t.entries(ctx, b, scratch, func(e *kv.Entry) error {
				yes, err := match(e)
				if yes {
					at = Moment{e.Time, e.Commit()}
				}
				return err
			})
		}
	}
	return at, err
}
