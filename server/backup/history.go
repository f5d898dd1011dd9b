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

// How histories are told apart. Copies of one directory have the same line and give the same positions to other commits.

// mark names an entry, and so the history up to it. One without a time names only a position.
type mark struct {
	End    kv.Position `json:"end"`
	XID    kv.XID      `json:"xid"`
	Micros int64       `json:"micros"`
}

func markOf(e *kv.Entry) mark { return mark{e.End, e.XID, e.Time.UnixMicro()} }

func (m mark) time() time.Time { return time.UnixMicro(m.Micros) }

// fits tells whether two marks may be of the same entry.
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

// after finds in a batch's own object what the batch follows.
func (b batch) after(own []byte) mark {
	rest, ok := bytes.CutPrefix(own[max(len(own)-afterLen, 0):], []byte(afterWord))
	if !ok || len(own) < afterLen || binary.BigEndian.Uint64(rest) != uint64(b.from) {
		return mark{End: b.from}
	}
	return mark{b.from, kv.XID(binary.BigEndian.Uint64(rest[8:])), int64(binary.BigEndian.Uint64(rest[16:]))}
}

// outline is the marks of a batch: first that of the entry before it, then those of its own.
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

// past gives the marks past a position, and whether the batch is of a history that has a mark.
func (o outline) past(at mark) (rest []mark, same bool) {
	i, found := slices.BinarySearchFunc(o.marks, at.End, func(m mark, end kv.Position) int { return cmp.Compare(m.End, end) })
	if !found {
		return o.marks[i:], false
	}
	return o.marks[i+1:], o.marks[i].fits(at)
}

// common counts the marks with which two lists begin alike, and tells whether they differ after those.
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

// parting is the fault of two batches of one line that are not of one history.
func (t *Target) parting(a, b batch) *pgerr.Error {
	return pgerr.Newf(pgerr.DataCorrupted, "the archive in %s has two histories: %s and %s do not agree", t.Name, a.name(), b.name()).WithDetail(twoHistories)
}

// survey reads all batches, and gives the time of each one's last entry. wrong hears of damage, and of the first place in each
// line where it has two histories.
func (t *Target) survey(ctx context.Context, all []batch, wrong func(error)) map[batch]time.Time {
	ends, parted := map[batch]time.Time{}, map[string]bool{}
	var open []outline // the batches that reach up to the present one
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
				wrong(t.parting(x.batch, b).WithHint("Let only one of them archive, and make a backup."))
			}
		}
		open = append(open, o)
	}
	return ends
}

// trail leads through one history of a line (K6).
type trail struct {
	target  *Target
	scratch string
	batches []batch // of the line, from the first that may be needed
	at      mark    // of the last entry that was given
	moment  Moment
	others  bool // batches of another history were passed over
}

// errOther is that of a history that ends where the line goes on with another.
var errOther = errors.New("backup: another history")

// walk calls fn with each entry up to the moment. It is errEnough if the history goes on past that.
func (w *trail) walk(ctx context.Context, fn func(*kv.Entry) error) error {
	for {
		for len(w.batches) > 0 && w.batches[0].to <= w.at.End {
			w.batches = w.batches[1:]
		}
		if len(w.batches) == 0 {
			return nil
		}
		// Batches overlap where a crash took back a move of the hold, and where there are two histories.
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

// step goes through one of the batches that have the present position.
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

// pick finds the shortest of some batches that goes on from the present mark. If another one goes on otherwise, until is where
// they part, and then is what ends the walk there.
func (w *trail) pick(ctx context.Context, next []batch) (b batch, until kv.Position, then, err error) {
	slices.SortFunc(next, func(a, b batch) int { return cmp.Compare(a.to, b.to) })
	var own []mark
	var damage error
	for _, x := range next {
		o, err := w.target.outline(ctx, x, w.scratch)
		if pgerr.Is(err, pgerr.DataCorrupted) { // another may have the same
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
				then = w.target.parting(b, x).WithHint("Restore to a moment before %s, or move the batch of the unwanted history out of the target.", stamp(time.UnixMicro(first)))
			}
		}
	}
	if own == nil {
		err = cmp.Or(damage, errOther)
	}
	return b, until, then, err
}

// rival finds whether the archive of an earlier backup went on after a backup was made. Then two nodes wrote to the target at
// once. ends gives the time of a batch's last entry, or the zero time.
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

// rivalOf is rival for a restore, which reads as little as it can. What it cannot read does not count.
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
