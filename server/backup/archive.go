package backup

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/condlock"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard"
)

// holdName is the name of the archiver's hold on the stream.
const holdName = "archive"

// writerName is the object that identifies the last writer of batches to a target: its line, a space and a random token.
const writerName = "writers/last"

const (
	rivalEvery   = time.Hour // interval between log messages about another writer in the target
	archiveEvery = time.Second
	idleEvery    = 30 * time.Second // how often an idle archiver checks its target and renews the end marker
	retryAfter   = 10 * time.Second // delay after a failed base backup
	lastRound    = 5 * time.Second  // time limit for the final round when the node stops
	// batchBytes is the approximate maximum size of a batch. A single larger entry is not split.
	batchBytes = 64 << 20
)

// archive is the archiver's persistent state, stored as the note of its hold.
type archive struct {
	Target string `json:"target"`
	Line   string `json:"line"`
	Based  bool   `json:"based,omitempty"` // the target has a backup of the line
	Last   mark   `json:"last,omitzero"`   // of the entry that ends at the hold
}

// markAt returns the mark of the hold's position. Older releases advanced the hold without updating its note.
func (a archive) markAt(h kv.Hold) mark {
	if a.Last.End == h.From {
		return a.Last
	}
	return mark{End: h.From}
}

func (a archive) note() []byte {
	text, _ := json.Marshal(a)
	return text
}

// archiveHold returns the archiver's hold and state. If there is no hold, Line is empty.
func archiveHold(s interface{ Holds() []kv.Hold }) (h kv.Hold, a archive) {
	for _, h := range s.Holds() {
		if h.Name == holdName && json.Unmarshal(h.Note, &a) == nil {
			return h, a
		}
	}
	return kv.Hold{}, archive{}
}

// CurrentTarget returns the target for which the store retains its commits, or "".
func (k *Keeper) CurrentTarget() string {
	_, a := archiveHold(k.DB.Stream())
	return a.Target
}

// Counts has the contents of pg_stat_archiver: the numbers of archived and failed batches, and the last of each.
type Counts struct {
	Archived, Failed         int64
	LastArchived, LastFailed string
	ArchivedAt, FailedAt     time.Time
}

// archival is the archiver's in-memory state.
type archival struct {
	round  condlock.Mutex // held while a batch is written or the hold changes
	target *Target        // of the hold, or nil; guarded by round
	anchor string         // a backup of the line that the target had at the last check; guarded by round
	ours   bool           // the target's part of the line is verified to be this node's history; guarded by round
	writer string         // the token that this run writes to writerName; guarded by round
	signed bool           // it has written the token; guarded by round
	rival  atomic.Bool    // another node has written its token since

	checkedAt time.Time   // when the target's backups were last listed; guarded by round
	prepared  []string    // as in the last end marker; guarded by round
	markerDue atomic.Bool // the next round writes the end marker even if there are no commits

	mu     sync.Mutex
	line   string // the line whose hold is established, so that the stream is complete from there on
	counts Counts
	health health
}

func (a *archival) established(line string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.line == line
}

// SetCounts restores or resets the counts.
func (k *Keeper) SetCounts(c Counts) {
	k.archival.mu.Lock()
	defer k.archival.mu.Unlock()
	k.archival.counts = c
}

// Counts returns what was archived.
func (k *Keeper) Counts() Counts {
	k.archival.mu.Lock()
	defer k.archival.mu.Unlock()
	return k.archival.counts
}

// Archive continuously archives the stream to the target that wanted returns, until the context ends. "" turns archiving off.
// It takes a base backup for each new line. say receives messages for the operator; a repeated failure is reported once. A
// panic is treated as a failure.
func (k *Keeper) Archive(ctx context.Context, wanted func() string, say func(format string, args ...any)) {
	var basing sync.WaitGroup
	defer basing.Wait()
	basing.Go(func() { k.base(ctx, say) })
	basing.Go(func() { k.watchStalls(ctx, say) })
	if k.log != nil {
		basing.Go(func() { k.keepCuts(ctx) })
	}
	var warned time.Time
	for failure := ""; ; {
		err := pgerr.Guard(func() error {
			if err := k.follow(ctx, wanted(), say); err != nil {
				k.countFailure(err)
				return err
			}
			err := k.flush(ctx, false)
			if now := k.Clock.Now(); k.archival.rival.Swap(false) && now.Sub(warned) > rivalEvery {
				warned = now
				say("another node writes to the archive in %s too, so a restore may give that node's data: unset datapunk.archive on one, then make a backup of the other", wanted())
			}
			if err == errForked || errors.Is(err, shard.ErrDiverged) {
				say("%v: the archive begins anew, with a backup", err)
				return k.leave(ctx)
			}
			return err
		})
		switch {
		case ctx.Err() != nil:
		case err != nil && firstLine(err) != failure:
			failure = firstLine(err)
			say("archiving failed, and the stream is kept until it succeeds: %v%s", err, hintOf(err))
		case err == nil && failure != "":
			failure = ""
			say("archiving goes on")
		}
		k.archival.updateHealth(func(h *health) { h.failure = describe(err) })
		if clock.Sleep(ctx, k.Clock, archiveEvery) != nil {
			break
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastRound)
	defer cancel()
	if err := pgerr.Guard(func() error { return k.Flush(last) }); err != nil {
		say("the last commits are archived after the next start: %v", err)
	}
}

// firstLine leaves out the stack of a panic, which looks different each time.
func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

// hintOf returns an error's hint as a further sentence, or "".
func hintOf(err error) string {
	if e := (*pgerr.Error)(nil); errors.As(err, &e) && e.Hint != "" {
		return ". " + e.Hint
	}
	return ""
}

// describe returns an error's message and hint on one line, or "" for nil.
func describe(err error) string {
	if err == nil {
		return ""
	} else if e := (*pgerr.Error)(nil); errors.As(err, &e) {
		return e.Message + hintOf(e)
	}
	return firstLine(err)
}

// follow creates, moves or releases the hold to match the wanted target.
func (k *Keeper) follow(ctx context.Context, wanted string, say func(string, ...any)) error {
	x, stream := &k.archival, k.DB.Stream()
	a, open, err := k.keepOnly(ctx, wanted, say)
	if wanted == "" || open || err != nil {
		return err
	}
	target, err := k.Open(wanted)
	if err != nil {
		return err
	}
	target.shelf = timedShelf{target.shelf, k}
	var random [16]byte
	if _, err := io.ReadFull(k.Entropy, random[:]); err != nil {
		return err
	}
	if a.Line == "" {
		if _, err := k.claim(ctx, target); err != nil { // before taking the hold, which would otherwise fill the disk in vain
			return err
		}
		a = archive{Target: wanted, Line: hex.EncodeToString(random[:8])}
		say("archiving to %s begins when the transactions that are writing now have ended", wanted)
		if _, err := stream.Hold(ctx, holdName, a.note(), nil); err != nil {
			return err
		}
	}
	x.round.Lock()
	defer x.round.Unlock()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.target, x.line, x.anchor, x.ours = target, a.Line, "", false
	x.writer, x.signed = a.Line+" "+hex.EncodeToString(random[8:]), false
	x.checkedAt, x.health.baseFailure = time.Time{}, ""
	return nil
}

// keepOnly ends archiving to any target but the wanted one. It returns the remaining archive state, and whether its target is
// open.
func (k *Keeper) keepOnly(ctx context.Context, wanted string, say func(string, ...any)) (a archive, open bool, err error) {
	x, stream := &k.archival, k.DB.Stream()
	x.round.Lock()
	defer x.round.Unlock()
	if _, a = archiveHold(stream); a.Line == "" || a.Target == wanted {
		return a, x.target != nil, nil
	}
	if x.target != nil {
		limited, cancel := context.WithTimeout(ctx, idleEvery)
		defer cancel()
		x.markerDue.Store(true)
		_ = pgerr.Guard(func() error { return k.write(limited, true) }) // a failure of the old target may be the reason for the change
	}
	say("archiving to %s has ended", a.Target)
	x.target = nil
	return archive{}, false, stream.Release(holdName)
}

// Flush archives all commits so far, if there is an archive.
func (k *Keeper) Flush(ctx context.Context) error { return k.flush(ctx, true) }

// flush runs one round. With mark it renews the end marker even if there are no commits.
func (k *Keeper) flush(ctx context.Context, mark bool) error {
	if err := k.lock(ctx, &k.archival.round); err != nil {
		return err
	}
	defer k.archival.round.Unlock()
	if k.archival.target == nil {
		return nil
	}
	if mark {
		k.archival.markerDue.Store(true)
	}
	return k.write(ctx, false)
}

// write archives the stream up to its end, and then writes the end marker. closing says that archiving is being turned off.
func (k *Keeper) write(ctx context.Context, closing bool) error {
	x, stream, now := &k.archival, k.log, k.Clock.Now()
	prepared := preparedNames(k.DB) // read before the cut, so that the cut includes the commit of each that has ended
	cut, err := stream.Cut(ctx)
	if err != nil {
		k.countFailure(err)
		return err
	}
	end := cut.End
	before, _ := archiveHold(stream)
	if err := k.writeBatches(ctx, end); err != nil {
		return err
	}
	h, a := archiveHold(stream)
	if k.Leading(ctx) != nil { // the marker is the next leader's to write
		return nil
	}
	due := x.markerDue.Swap(false) || now.Sub(x.checkedAt) > idleEvery
	if due {
		a.Last, x.checkedAt = a.markAt(h), time.Time{}
		if err := k.inspect(ctx, a, end); err != nil {
			k.countFailure(err)
			return err
		}
		x.checkedAt = now
	}
	if due || h.From > before.From || !slices.Equal(prepared, x.prepared) {
		// The marker is only a lower bound, and a store that lets nothing be overwritten can still have an archive.
		if x.target.writeJSON(ctx, markerPrefix+a.Line, endMarker{h.From, now.UTC().Truncate(time.Microsecond), a.Based, closing, prepared}) == nil {
			x.prepared = prepared
		}
	}
	x.updateHealth(func(h *health) { h.through = now })
	return nil
}

func preparedNames(db kv.DB) []string {
	return sliceutil.Map(db.Prepared(), func(p kv.Prepared) string { return p.Name })
}

// mayAppend fails unless the line can go on in the target (K4, K5, K7).
func (k *Keeper) mayAppend(ctx context.Context, a archive, end kv.Position) error {
	if err := k.archival.anchored(ctx, a); err != nil {
		return err
	}
	if _, err := k.claim(ctx, k.archival.target); err != nil {
		k.archival.ours = false
		return err
	}
	return k.sign(ctx, a, end)
}

// inspect is mayAppend, and also notes the time of the newest backup, which another member may have made.
func (k *Keeper) inspect(ctx context.Context, a archive, end kv.Position) error {
	if err := k.mayAppend(ctx, a, end); err != nil {
		return err
	}
	names, err := k.archival.target.names(ctx, backupsFolder)
	if len(names) > 0 {
		k.archival.updateHealth(func(h *health) { h.lastBackup = later(h.lastBackup, backupTime(names[len(names)-1])) })
	}
	return err
}

// writeBatches archives the stream up to a position (K2).
func (k *Keeper) writeBatches(ctx context.Context, end kv.Position) error {
	x, stream := &k.archival, k.log
	h, a := archiveHold(stream)
	var buffer []byte
	a.Last = a.markAt(h)
	for from := h.From; from < end; {
		w := batchWriter{batch: batch{a.Line, from, from}, after: a.Last, ctx: ctx, target: x.target}
		err := k.mayAppend(ctx, a, end)
		if err != nil {
			k.count(w.batch, err)
			return err
		}
		err = stream.Read(ctx, from, end, func(e *kv.Entry) error {
			if buffer == nil {
				buffer = make([]byte, 64<<10)
			}
			if w.to-w.from > batchBytes && e.Time.UnixMicro() != w.last.Micros { // the entries of a cut stay together
				return errEnough
			}
			return w.add(e, buffer)
		})
		if err == nil && w.to == from {
			return nil // there is no entry
		}
		if err == nil || err == errEnough {
			err = w.finish()
		}
		if k.count(w.batch, err); err != nil {
			return err
		}
		a.Last = w.last
		if err := stream.Advance(holdName, w.to, a.note()); err != nil {
			return err
		}
		from = w.to
	}
	return nil
}

// anchored fails if the target has lost a line's backups, for example because it was emptied or unmounted. Batches are useless
// without them (K4).
func (a *archival) anchored(ctx context.Context, of archive) error {
	if !of.Based {
		return nil
	}
	if a.anchor != "" {
		if err := a.target.find(ctx, a.anchor); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if m, err := a.target.newest(ctx, of.Line, ""); err != nil {
		return err
	} else if m != nil {
		a.anchor, a.ours = m.Name, false
		return nil
	}
	return fmt.Errorf("%s has lost the backups of the archive: bring them back, or CALL datapunk.backup()", a.target.Name)
}

// sign verifies that the line in the target is this node's history, and records this node as its writer (K5). It verifies again
// whenever another node has recorded itself.
func (k *Keeper) sign(ctx context.Context, a archive, end kv.Position) error {
	x := &k.archival
	last, err := x.target.read(ctx, writerName)
	if err != nil && !pgerr.Is(err, pgerr.DataCorrupted) {
		return err
	}
	same := string(last) == x.writer
	if err == nil && !same && x.signed {
		x.rival.Store(true)
		x.ours = false
	}
	if !x.ours {
		if err := k.checkNotForked(ctx, a.Line, a.Last, end); err != nil {
			return err
		}
		x.ours = true
	}
	if !same { // archiving also works on a store that forbids overwrites
		_, err := x.target.write(ctx, writerName, []byte(x.writer))
		x.signed = err == nil
	}
	return nil
}

// errForked means that the node was started from an older copy of its directory, or has lost commits in another way.
var errForked = errors.New("the archive has commits that this node has not")

// checkNotForked returns errForked if the target's line ends at or after the hold's mark, with an entry that differs from the stream's
// (K5). A longer line alone is no error, since a crash or a new leader may have moved the hold back.
func (k *Keeper) checkNotForked(ctx context.Context, line string, own mark, end kv.Position) error {
	t, from := k.archival.target, own.End
	all, err := t.batches(ctx)
	if err != nil {
		return err
	}
	last := batch{to: from}
	for _, b := range all {
		if b.line == line && b.to >= last.to {
			last = b
		}
	}
	if last.to == from { // later batches may have expired
		if m, err := t.newest(ctx, line, ""); m != nil && m.From > from {
			return errForked
		} else if err != nil || last.line == "" {
			return err
		}
	} else if last.to > end {
		return errForked
	}
	theirs, err := t.outline(ctx, last, k.Scratch)
	if pgerr.Is(err, pgerr.DataCorrupted) {
		return errForked // no restore gets past that batch
	} else if err != nil {
		return err
	}
	err = k.log.Read(ctx, from, last.to, func(e *kv.Entry) error { own = markOf(e); return nil })
	if err != nil || own.fits(theirs.last()) {
		return err
	}
	return errForked
}

// leave ends the line, so that the next round starts a new one.
func (k *Keeper) leave(ctx context.Context) error {
	k.archival.round.Lock()
	defer k.archival.round.Unlock()
	k.archival.target = nil
	return cmp.Or(k.DB.Stream().Release(holdName), k.log.Trim(ctx))
}

// newest returns the last intact backup of a line, or nil. If before is not "", it considers only the backups before the one of
// that name.
func (t *Target) newest(ctx context.Context, line, before string) (*Manifest, error) {
	names, err := t.names(ctx, backupsFolder)
	for _, name := range slices.Backward(names) {
		if before != "" && name >= before {
			continue
		}
		if m, err := t.manifest(ctx, name); err != nil && !pgerr.Is(err, pgerr.DataCorrupted) {
			return nil, err
		} else if err == nil && m.Line == line {
			return m, nil
		}
	}
	return nil, err
}

func (k *Keeper) count(b batch, failed error) {
	k.archival.mu.Lock()
	defer k.archival.mu.Unlock()
	if c := &k.archival.counts; failed == nil {
		c.Archived, c.LastArchived, c.ArchivedAt = c.Archived+1, b.name(), k.Clock.Now()
	} else {
		c.Failed, c.LastFailed, c.FailedAt = c.Failed+1, b.name(), k.Clock.Now()
	}
}

// countFailure counts a failure that concerns no particular batch under the name of the next one.
func (k *Keeper) countFailure(err error) {
	h, a := archiveHold(k.DB.Stream())
	if k.SpansGroups() {
		h, a = archiveHold(k.log)
	}
	k.count(batch{a.Line, h.From, h.From}, err)
}

// base takes a base backup for each line that has none.
func (k *Keeper) base(ctx context.Context, say func(string, ...any)) {
	for wait := archiveEvery / 10; clock.Sleep(ctx, k.Clock, wait) == nil; {
		wait = archiveEvery
		if err := pgerr.Guard(func() error { return k.baseLine(ctx, say) }); err != nil && ctx.Err() == nil {
			wait = retryAfter
			k.archival.updateHealth(func(h *health) { h.baseFailure = describe(err) })
			say("the archive has no backup to start from yet: %v", err)
		}
	}
}

// baseLine makes the backup of the present line, if it needs one.
func (k *Keeper) baseLine(ctx context.Context, say func(string, ...any)) error {
	x, stream := &k.archival, k.DB.Stream()
	_, a := archiveHold(stream)
	if a.Line == "" || a.Based || !x.established(a.Line) {
		return nil
	}
	target, err := k.Open(a.Target)
	if err != nil {
		return err
	}
	m, err := k.Backup(ctx, target, 0)
	if err != nil {
		return err
	}
	x.round.Lock()
	defer x.round.Unlock()
	if _, now := archiveHold(stream); now.Line == m.Line && now.Line != "" {
		now.Based = true
		x.markerDue.Store(true)
		if err := stream.Advance(holdName, 0, now.note()); err != nil {
			return err
		}
	}
	say("the archive in %s can restore any moment from %s on", a.Target, m.Time.Format(time.RFC3339Nano))
	return nil
}
