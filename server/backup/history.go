package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// This file distinguishes histories. Copies of one data directory have the same line, but assign the same positions to
// different commits.

// mark identifies an entry, and thereby the history up to it. A mark without a time identifies only a position.
type mark struct {
	End    kv.Position `json:"end"`
	XID    kv.XID      `json:"xid"`
	Micros int64       `json:"micros"`
}

func markOf(e *kv.Entry) mark { return mark{e.End, e.XID, e.Time.UnixMicro()} }

func (m mark) time() time.Time { return time.UnixMicro(m.Micros) }

// fits reports whether two marks may identify the same entry.
func (m mark) fits(other mark) bool {
	return m == other || m.End == other.End && (m.Micros == 0 || other.Micros == 0)
}

// A batch ends with this word and the mark of the entry before it. Those of older versions do not.
const (
	afterWord = "\x00follows"
	afterLen  = len(afterWord) + 3*8
)

func appendAfter(own []byte, m mark) []byte {
	own = append(own, afterWord...)
	for _, n := range [...]uint64{uint64(m.End), uint64(m.XID), uint64(m.Micros)} {
		own = binary.BigEndian.AppendUint64(own, n)
	}
	return own
}

// after returns the mark of the entry before the batch, from the batch's main object.
func (b batch) after(own []byte) mark {
	rest, ok := bytes.CutPrefix(own[max(len(own)-afterLen, 0):], []byte(afterWord))
	if !ok || len(own) < afterLen || binary.BigEndian.Uint64(rest) != uint64(b.from) {
		return mark{End: b.from}
	}
	return mark{b.from, kv.XID(binary.BigEndian.Uint64(rest[8:])), int64(binary.BigEndian.Uint64(rest[16:]))}
}

// outline has the mark of the entry before a batch, followed by the marks of the batch's entries.
type outline struct {
	batch
	marks []mark
}

func (t *Target) outline(ctx context.Context, b batch, scratch string) (outline, error) {
	own, err := t.read(ctx, b.name())
	if err != nil {
		return outline{}, err
	}
	o := outline{b, []mark{b.after(own)}}
	err = t.entriesOf(ctx, b, own, scratch, func(e *kv.Entry) error {
		o.marks = append(o.marks, markOf(e))
		return nil
	})
	return o, err
}

func (o outline) last() mark { return o.marks[len(o.marks)-1] }

// past returns the marks after at's position, and whether the batch belongs to the same history as at.
func (o outline) past(at mark) (rest []mark, same bool) {
	i, found := slices.BinarySearchFunc(o.marks, at.End, func(m mark, end kv.Position) int { return cmp.Compare(m.End, end) })
	if !found {
		return o.marks[i:], false
	}
	return o.marks[i+1:], o.marks[i].fits(at)
}

// common returns the length of the common prefix of two lists, and whether they diverge after it.
func common(a, b []mark) (n int, parted bool) {
	for ; n < min(len(a), len(b)); n++ {
		if a[n] != b[n] {
			return n, true
		}
	}
	return n, false
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000000Z") }

const twoHistories = "Nodes that ran from copies of one data directory have both archived there."

// divergenceError returns the error for two batches of one line that belong to different histories.
func (t *Target) divergenceError(a, b batch) *pgerr.Error {
	return pgerr.Newf(pgerr.DataCorrupted, "the archive in %s has two histories: %s and %s do not agree", t.Name, a.name(), b.name()).WithDetail(twoHistories)
}

// survey reads all batches, and returns the time of each one's last entry. It calls wrong for damage, and for the first
// divergence in each line.
func (t *Target) survey(ctx context.Context, all []batch, wrong func(error)) map[batch]time.Time {
	ends, parted := map[batch]time.Time{}, map[string]bool{}
	var open []outline // the batches that overlap or adjoin the current one
	for _, b := range all {
		o, err := t.outline(ctx, b, "")
		if err != nil {
			wrong(err)
			continue
		}
		ends[b] = o.last().time()
		open = slices.DeleteFunc(open, func(x outline) bool { return x.line != b.line || x.to < b.from })
		for _, x := range open {
			rest, same := x.past(o.marks[0])
			if _, differ := common(rest, o.marks[1:]); (differ || !same) && !parted[b.line] {
				parted[b.line] = true
				wrong(t.divergenceError(x.batch, b).WithHint("Let only one of them archive, and make a backup."))
			}
		}
		open = append(open, o)
	}
	return ends
}

// trail iterates over one history of a line (K6).
type trail struct {
	target  *Target
	scratch string
	batches []batch // of the line, from the first that may be needed
	at      mark    // of the last entry returned
	moment  Moment
	others  bool // batches of another history were skipped
}

// errOther means that the history ends, while the line continues with another.
var errOther = errors.New("backup: another history")

// walk calls fn for each entry up to the recovery target. It returns errEnough if the history continues beyond that.
func (w *trail) walk(ctx context.Context, fn func(*kv.Entry) error) error {
	for {
		for len(w.batches) > 0 && w.batches[0].to <= w.at.End {
			w.batches = w.batches[1:]
		}
		if len(w.batches) == 0 {
			return nil
		}
		// Batches overlap where a crash undid an advance of the hold, and where there are two histories.
		var next []batch
		for _, b := range w.batches {
			if b.from > w.at.End {
				break
			} else if b.to > w.at.End {
				next = append(next, b)
			}
		}
		if len(next) == 0 {
			return w.target.gap(w.at.End, w.batches[0])
		}
		if err := w.step(ctx, next, fn); err != nil {
			return err
		}
	}
}

// step reads one of the batches that contain the current position.
func (w *trail) step(ctx context.Context, next []batch, fn func(*kv.Entry) error) (err error) {
	b, until, then := next[0], next[0].to, error(nil)
	if len(next) > 1 {
		if b, until, then, err = w.pick(ctx, next); err != nil {
			return err
		}
	}
	own, err := w.target.read(ctx, b.name())
	if err != nil {
		return err
	}
	joined := b.after(own).fits(w.at)
	return w.target.entriesOf(ctx, b, own, w.scratch, func(e *kv.Entry) error {
		switch {
		case e.End <= w.at.End:
			joined = markOf(e).fits(w.at)
			return nil
		case !joined:
			return errOther
		case e.End > until:
			return then
		case w.moment.lacks(e):
			return errEnough
		}
		w.at = markOf(e)
		return fn(e)
	})
}

// pick returns the shortest batch that continues from the current mark. If another batch continues differently, until is where
// they diverge, and then is the error that ends the walk there.
func (w *trail) pick(ctx context.Context, next []batch) (b batch, until kv.Position, then, err error) {
	slices.SortFunc(next, func(a, b batch) int { return cmp.Compare(a.to, b.to) })
	var own []mark
	var damage error
	for _, x := range next {
		o, err := w.target.outline(ctx, x, w.scratch)
		if pgerr.Is(err, pgerr.DataCorrupted) { // another batch may have the same entries
			damage = err
			continue
		} else if err != nil {
			return b, 0, nil, err
		}
		rest, same := o.past(w.at)
		if !same {
			w.others = true
		} else if own == nil {
			b, until, own = x, x.to, rest
		} else if n, parted := common(own, rest); parted && own[n].End <= until {
			until, then = own[n].End-1, errEnough
			if first := min(own[n].Micros, rest[n].Micros); w.moment.Time.IsZero() || !time.UnixMicro(first).After(w.moment.Time) {
				then = w.target.divergenceError(b, x).WithHint("Restore to a moment before %s, or move the batch of the unwanted history out of the target.", stamp(time.UnixMicro(first)))
			}
		}
	}
	if own == nil {
		err = cmp.Or(damage, errOther)
	}
	return b, until, then, err
}

// rival returns an error if the line of an earlier backup continued after m was taken, which means that two nodes wrote to the
// target at once. ends returns the time of a batch's last entry, or the zero time.
func (t *Target) rival(m *Manifest, all []batch, ends func(batch) time.Time, earlier func(line string) *Manifest) *pgerr.Error {
	last := map[string]batch{}
	for _, b := range all {
		if b.line != m.Line && b.to > last[b.line].to {
			last[b.line] = b
		}
	}
	for line, b := range last {
		if end := ends(b); end.After(m.Time) {
			if other := earlier(line); other != nil {
				return pgerr.Newf(pgerr.DataCorrupted, "two nodes have written to %s at once", t.Name).
					WithDetail("One made %s. The other made %s, and archived commits until %s.", m.Name, other.Name, stamp(end)).
					WithHint("A restore takes the newest backup before its moment, whichever node made it. Move the backups of the unwanted node out of the target.")
			}
		}
	}
	return nil
}

// rivalOf is like rival for a restore. It reads as little as possible, and ignores what it cannot read.
func (t *Target) rivalOf(ctx context.Context, m *Manifest, all []batch, scratch string) *pgerr.Error {
	return t.rival(m, all, func(b batch) time.Time {
		if o, err := t.outline(ctx, b, scratch); err == nil {
			return o.last().time()
		}
		return time.Time{}
	}, func(line string) *Manifest {
		other, _ := t.newest(ctx, line, m.Name)
		return other
	})
}
