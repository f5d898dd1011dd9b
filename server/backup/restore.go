package backup

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/kv"
)

var errEnough = errors.New("backup: enough")

// Moment is where a restore stops. The zero Moment is the end of the archive.
type Moment struct {
	Time time.Time // later commits are left out
	// Before, if not 0, is a position of the same moment, from which on commits are left out too.
	Before kv.Position
}

func (m Moment) lacks(e *kv.Entry) bool {
	return !m.Time.IsZero() && e.Time.After(m.Time) || m.Before != 0 && e.Commit() >= m.Before
}

// Restored tells what a restore did.
type Restored struct {
	Backup  *Manifest
	Commits int       // that were redone
	Last    time.Time // of the last of them, or of the backup
	Reached bool      // the archive goes on past the moment
	// Doubts are signs that more than one node has written to the target. What was restored is one node's history.
	Doubts []*pgerr.Error
}

// choose finds the newest backup that has no commit after a moment.
func (t *Target) choose(ctx context.Context, at Moment) (*Manifest, error) {
	names, err := t.list(ctx, backupsFolder)
	if err != nil {
		return nil, err
	} else if len(names) == 0 {
		return nil, pgerr.Newf(pgerr.UndefinedFile, "there is no backup in %s", t.Name)
	}
	for _, name := range slices.Backward(names) {
		if at.Time.IsZero() || name <= backupName(at.Time) {
			return t.manifest(ctx, name)
		}
	}
	return nil, pgerr.Newf(pgerr.InvalidParameterValue, "%s has no backup from before %s", t.Name, at.Time.UTC().Format(time.RFC3339Nano)).
		WithDetail("Its oldest is %s.", names[0])
}

// Restore fills an empty directory with the node as it was at a moment. open opens the store of a directory so that nobody
// but its caller writes. The restored node has no slots and no archive.
func (t *Target) Restore(ctx context.Context, at Moment, dir string, open func(dir string) (kv.DB, error)) (r Restored, err error) {
	if r.Backup, err = t.choose(ctx, at); err != nil {
		return r, err
	}
	r.Last = r.Backup.Time
	for _, f := range r.Backup.Files {
		if err := t.unpack(ctx, f, dir); err != nil {
			return r, err
		}
	}
	db, err := open(dir)
	if err != nil {
		return r, err
	}
	defer func() { err = cmp.Or(err, db.Close()) }()
	stream := db.Stream()
	hold, a := archiveHold(stream)
	last := a.markAt(hold)
	newest, err := stream.Newest()
	if newest.End > hold.From {
		last = markOf(&newest)
	}
	for _, h := range stream.Holds() {
		err = cmp.Or(err, stream.Release(h.Name))
	}
	if err != nil {
		return r, err
	}
	all, err := t.batches(ctx)
	if r.Backup.Line == "" || a.Line != r.Backup.Line {
		err = nil // the backup alone needs no batch
	} else if err == nil {
		err = t.redo(ctx, db, all, last, at, dir, &r)
	}
	if err == nil {
		if doubt := t.rivalOf(ctx, r.Backup, all, dir); doubt != nil {
			r.Doubts = append(r.Doubts, doubt)
		}
	}
	return r, cmp.Or(err, stream.Flush())
}

func (t *Target) unpack(ctx context.Context, f File, dir string) error {
	path := filepath.Join(dir, f.Path)
	if err := makeDirectory(filepath.Dir(path)); err != nil {
		return err
	}
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	for _, chunk := range f.Chunks {
		var data []byte
		if data, err = t.read(ctx, chunksFolder+"/"+chunk); err == nil {
			_, err = out.Write(data)
		}
		if err != nil {
			break
		}
	}
	return cmp.Or(err, out.Sync(), out.Close(), syncDirectory(filepath.Dir(path)))
}

// chain picks the batches that lead from a position to the end of a line. Batches overlap where a crash took back a move
// of the hold. If there is a gap, it gives those before it and an error.
func (t *Target) chain(all []batch, line string, from kv.Position) (list []batch, gap error) {
	for _, b := range all {
		switch {
		case b.line != line || b.to <= from:
		case b.from > from:
			return list, t.gap(from, b)
		default:
			list, from = append(list, b), b.to
		}
	}
	return list, nil
}

// gap is the fault of a line that has nothing from a position up to a batch.
func (t *Target) gap(from kv.Position, next batch) error {
	return pgerr.Newf(pgerr.DataCorrupted, "the archive in %s lacks the commits from %v to %v of line %s", t.Name, from, next.from, next.line)
}

// redo redoes the archive from the last entry of a backup up to a moment.
func (t *Target) redo(ctx context.Context, db kv.DB, all []batch, from mark, at Moment, scratch string, r *Restored) error {
	line := slices.DeleteFunc(slices.Clone(all), func(b batch) bool { return b.line != r.Backup.Line })
	w := trail{target: t, scratch: scratch, batches: line, at: from, moment: at}
	err := w.walk(ctx, func(e *kv.Entry) error {
		// The archive has all of a prepared transaction if that is committed later, and no word if it is rolled back.
		for _, p := range db.Prepared() {
			if err := db.RollbackPrepared(ctx, p.XID); err != nil {
				return err
			}
		}
		if e.XID != 0 {
			r.Commits, r.Last = r.Commits+1, e.Time
		}
		return db.Stream().Redo(ctx, e)
	})
	switch {
	case err == errEnough:
		r.Reached, err = true, nil
	case err == errOther && (at.Time.IsZero() || at.Time.After(r.Last)):
		return pgerr.Newf(pgerr.DataCorrupted, "the archive in %s has two histories: past %v it is not that of %s", t.Name, w.at.End, r.Backup.Name).
			WithDetail(twoHistories).WithHint("That backup can be restored up to %s.", stamp(r.Last))
	case err == errOther:
		w.others, err = true, nil
	}
	if w.others {
		r.Doubts = append(r.Doubts, pgerr.Newf(pgerr.DataCorrupted, "the archive in %s has two histories: only that of %s was restored", t.Name, r.Backup.Name).WithDetail(twoHistories))
	}
	return err
}

// Before finds the moment just before the newest commit for which match is true, in the line of the newest backup.
func (t *Target) Before(ctx context.Context, scratch string, match func(*kv.Entry) (bool, error)) (at Moment, err error) {
	m, err := t.choose(ctx, Moment{})
	if err != nil {
		return at, err
	}
	all, err := t.batches(ctx)
	for _, b := range slices.Backward(all) {
		if err != nil || at.Before != 0 {
			break
		}
		if b.line == m.Line {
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

// Verify reads all that a restore from a target could need. found hears of each backup, and wrong of each fault.
func (t *Target) Verify(ctx context.Context, found func(m *Manifest, until time.Time), wrong func(error)) error {
	names, err := t.list(ctx, backupsFolder)
	if err != nil {
		return err
	} else if len(names) == 0 {
		return pgerr.Newf(pgerr.UndefinedFile, "there is no backup in %s", t.Name)
	}
	all, err := t.batches(ctx)
	if err != nil {
		return err
	}
	if t.find(ctx, writerName) == nil {
		if _, err := t.read(ctx, writerName); err != nil {
			wrong(err)
		}
	}
	ends, read := t.survey(ctx, all, wrong), map[string]bool{}
	earlier, rivals := map[string]*Manifest{}, false // the last backup so far of each line
	for _, name := range names {
		m, err := t.manifest(ctx, name)
		if err != nil {
			wrong(err)
			continue
		}
		for _, f := range m.Files {
			for _, chunk := range f.Chunks {
				if read[chunk] {
					continue
				}
				read[chunk] = true
				if _, err := t.read(ctx, chunksFolder+"/"+chunk); err != nil {
					wrong(pgerr.Of(err).WithDetail("It is a part of %s of %s.", f.Path, name))
				}
			}
		}
		until := m.Time
		list, gap := t.chain(all, m.Line, m.From)
		if n := len(list); n > 0 && ends[list[n-1]].After(until) {
			until = ends[list[n-1]]
		}
		if found(m, until); gap != nil {
			wrong(gap)
		}
		if !rivals {
			if fault := t.rival(m, all, func(b batch) time.Time { return ends[b] }, func(line string) *Manifest { return earlier[line] }); fault != nil {
				rivals = true
				wrong(fault)
			}
		}
		earlier[m.Line] = m
	}
	return ctx.Err()
}
