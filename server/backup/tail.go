package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
)

// relistAfter is how long a Tail trusts an end marker that does not change. Some stores never overwrite one.
const relistAfter = idleEvery + 10*time.Second

// Cursor is the position after an entry in one history of an archive.
type Cursor struct {
	Line string `json:"line"`
	mark
}

// After returns the cursor that follows an entry of the same line.
func (c Cursor) After(e *kv.Entry) Cursor { return Cursor{c.Line, markOf(e)} }

// RestoreBase is Restore without the archive, which a Tail can then read from Restored.End on.
func (t *Target) RestoreBase(ctx context.Context, dir string, open func(dir string) (kv.DB, error)) (Restored, error) {
	return t.restoreBase(ctx, dir, open, nil)
}

// RestoreMetaBase is the same for RestoreMeta.
func (t *Target) RestoreMetaBase(ctx context.Context, dir string, open func(dir string) (kv.DB, error)) (Restored, error) {
	return t.filtered(dir, func(f *shard.RestoreFilter) (Restored, error) { return t.sequential().restoreBase(ctx, dir, open, f) })
}

func (t *Target) restoreBase(ctx context.Context, dir string, open func(string) (kv.DB, error), filter *shard.RestoreFilter) (r Restored, err error) {
	r.filter = filter
	_, db, err := t.openBackup(ctx, Moment{}, dir, open, &r)
	if err != nil {
		return r, err
	}
	if r.End.Line == "" {
		err = pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "no archive continues from %s of %s", r.Backup.Name, t.Name).
			WithHint("Set datapunk.archive on the primary, and wait until datapunk.archive_status says archiving.")
	} else if filter != nil {
		err = t.deferShards(ctx, db, r.End.mark, &r)
		r.LacksShards = true // or the groups for later ones
	}
	return r, cmp.Or(err, rollbackPrepared(ctx, db), db.Stream().Flush(), db.Close())
}

// Tail reads one line of an archive while it grows. It never writes to the target.
type Tail struct {
	target        *Target
	line, scratch string
	batches       []batch // that may still be needed
	end           kv.Position
	marker        endMarker
	trusted       time.Time // until when the target need not be listed
	superseded    bool      // another line is being written
}

// Tail returns a reader of a line. Large entries pass through the directory scratch.
func (t *Target) Tail(line, scratch string) *Tail {
	return &Tail{target: t, line: line, scratch: scratch}
}

// Archived returns the end of the line at the last Poll, and a time up to which that has all commits.
func (t *Tail) Archived() (kv.Position, time.Time) { return max(t.end, t.marker.End), t.marker.Through }

// Prepared names the transactions that were prepared and undecided at the end of the line, as of the last Poll.
func (t *Tail) Prepared() []string { return t.marker.Prepared }

// Relist makes the next Poll list the target.
func (t *Tail) Relist() { t.trusted = time.Time{} }

// Poll looks for new batches. The end marker usually gives the name of the only one, which saves a listing.
func (t *Tail) Poll(ctx context.Context, now time.Time) error {
	writer, err := t.target.read(ctx, writerName)
	if err != nil && !isDamage(err) {
		return err
	}
	t.superseded = err == nil && !strings.HasPrefix(string(writer), t.line+" ")
	before, marker := t.marker, endMarker{}
	if err := t.target.readJSON(ctx, markerPrefix+t.line, &marker); isDamage(err) {
		t.Relist()
	} else if err != nil {
		return err
	} else {
		t.marker = marker
	}
	if now.Before(t.trusted) {
		if next := (batch{t.line, t.end, t.marker.End}); next.to > next.from && t.target.find(ctx, next.name()) == nil {
			t.batches, t.end = append(t.batches, next), next.to
		}
		if t.marker.End <= t.end {
			if !t.marker.Through.Equal(before.Through) {
				t.trusted = now.Add(relistAfter)
			}
			return nil
		}
	}
	inv, err := t.target.inventory(ctx)
	if err != nil {
		return err
	}
	t.batches = slices.DeleteFunc(inv.batches, func(b batch) bool { return b.line != t.line })
	for _, b := range t.batches {
		t.end = max(t.end, b.to)
	}
	t.end, t.trusted = max(t.end, t.marker.End), now.Add(relistAfter)
	return nil
}

// Read calls fn with each entry after a cursor that Poll has found. It fails if the archive shows that more commits were made.
func (t *Tail) Read(ctx context.Context, from Cursor, fn func(*kv.Entry) error) error {
	t.batches = slices.DeleteFunc(t.batches, func(b batch) bool { return b.to <= from.End })
	w := trail{target: t.target, scratch: t.scratch, batches: t.batches, at: from.mark}
	switch err := w.walk(ctx, fn); {
	case err == errOther, err == nil && t.superseded:
		return t.Diverged(w.at.End)
	case err != nil:
		return err
	case w.at.End < t.end:
		return t.target.gap(w.at.End, batch{line: t.line, from: t.end})
	case t.marker.Closed:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "archiving to %s was turned off at %s", t.target.Name, stamp(t.marker.Through))
	}
	return nil
}

// Diverged returns the error for an archive that does not continue the reader's history.
func (t *Tail) Diverged(at kv.Position) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the archive in %s continues with another history after %v", t.target.Name, at).
		WithDetail("A restored, recovered or promoted node writes to it, or archiving was restarted.")
}
