package txn

import (
	"bytes"
	"errors"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// gap caches a key range in which the store has no key, to speed up uniqueness checks. When many rows are inserted in
// key order, one seek thus proves that all of them are new.
//
// The gap is valid until another commit writes to its storage, which commit.Pipeline.Written reveals. That check cannot
// miss a concurrent write of the key: the writer holds the key's lock until Written reflects its commit, and Txn.Latest
// is called under the same lock.
type gap struct {
	start, end []byte       // end is exclusive, and nil if no gap is known
	writes     kv.Timestamp // the last commit to the storage before the seek
	last       []byte       // the last key that was not found
	ascending  int          // how many such keys came in ascending order
	used       int          // keys that fell into the gap
	useless    int          // consecutive seeks whose gap saved too few lookups
}

const (
	// A seek for the end of a gap is made after minAscending absent keys in ascending order. Each seek that does not
	// pay off doubles this threshold, at most maxBackoff times.
	minAscending, maxBackoff = 2, 8
	// usefulGap is how many keys must fall into a gap to pay for its seek.
	usefulGap = 4
)

func (g *gap) reset() {
	g.end, g.last, g.ascending, g.used, g.useless = nil, g.last[:0], 0, usefulGap, 0
}

// has reports whether a key is certainly absent from the store.
func (g *gap) has(t *txn, key []byte) bool {
	return g.end != nil && bytes.Compare(g.start, key) <= 0 && bytes.Compare(key, g.end) < 0 && t.s.db.pipeline.Written(key) == g.writes
}

// narrow moves the start of the gap past a key that the transaction writes, since a spill of the write buffer may soon
// put that key into the store.
func (g *gap) narrow(key []byte) {
	if g.end != nil && bytes.Compare(g.start, key) <= 0 && bytes.Compare(key, g.end) < 0 {
		g.start = append(append(g.start[:0], key...), 0)
	}
}

// missed records that a lookup did not find key. After several such keys in ascending order, it seeks to the next key
// that exists, and caches the empty range up to there.
func (g *gap) missed(t *txn, key []byte) error {
	if len(g.last) > 4 && bytes.Equal(g.last[:4], key[:4]) {
		switch bytes.Compare(g.last, key) {
		case 0: // an UPDATE looks before it takes the key's lock, and again after
			return nil
		case -1:
			g.ascending++
		default:
			g.ascending = 0
		}
	} else {
		g.ascending = 0
	}
	g.last = append(g.last[:0], key...)
	if g.used >= usefulGap {
		g.useless = 0
	}
	if g.ascending < minAscending<<g.useless {
		return nil
	}
	g.ascending, g.used, g.useless = 0, 0, min(g.useless+1, maxBackoff)
	g.writes = t.s.db.pipeline.Written(key)
	g.start = append(g.start[:0], key...)
	end, err := t.s.db.pipeline.After(g.end[:0], key)
	if end == nil {
		g.end = nil
		return err
	}
	// End the gap at the transaction's next buffered key, since a spill may put that key into the store.
	if spilled := &t.spiller.buf; t.spilling && spilled.large {
		if !spilled.beyond(key) { // its skip list cannot be searched while the spill is building it
			g.end = nil
			return err
		}
	} else if t.spilling {
		end = spilled.cut(end, key)
	}
	g.end = t.buf.cut(end, key)
	return err
}

// cut shortens the key range [from, end) so that it contains no buffered key, and returns its new end. It may overwrite
// end.
func (b *buffer) cut(end, from []byte) []byte {
	if b.large && b.beyond(from) {
		return end
	}
	b.linkPending(noLimit)
	if n := b.seekGE(from); n != noNode && bytes.Compare(b.key(n), end) < 0 {
		return append(end[:0], b.key(n)...)
	}
	return end
}

// absentFromRange reports whether the range cache shows that key has no version that any snapshot could see. If it has none
// at all, key becomes the gap, so that its write leaves garbage collection nothing to look for.
func (t *txn) absentFromRange(key []byte) bool {
	pipeline, g := t.db().pipeline, &t.gap
	writes := pipeline.Written(key)
	absent, floor := pipeline.Ranges.Absent(key)
	if absent && floor == 0 {
		g.start, g.end, g.writes = append(g.start[:0], key...), append(append(g.end[:0], key...), 0), writes
	}
	return absent && floor <= pipeline.Slots.Safe()
}

// latestStored returns the newest version of a key in the store, ignoring the transaction's write buffer.
func (t *txn) latestStored(key []byte) (l kv.Latest, err error) {
	if t.gap.has(t, key) {
		t.gap.used++
		return l, nil
	}
	if t.fault != nil {
		return l, t.fault
	}
	committedOnly := !t.spilling && len(t.runs) == 0 && len(t.loads) == 0 // the store has nothing of this transaction
	if committedOnly && t.db().pipeline.AboveAll(key) {
		return l, t.gap.missed(t, key)
	}
	filtered := committedOnly && !t.prober.unfiltered
	if filtered && t.absentFromRange(key) {
		return l, nil
	}
	if filtered && t.db().pipeline.Lacks(key) {
		return l, t.prober.count(t, key)
	}
	if lacks, err := t.prober.lacks(t, key); err != nil {
		return l, err
	} else if lacks && filtered {
		return l, errors.Join(t.gap.missed(t, key), t.prober.count(t, key))
	} else if lacks {
		return l, t.gap.missed(t, key)
	}
	var f mvcc.Found
	if t.spilling || len(t.runs) > 0 {
		f, err = t.s.db.pipeline.GetOwn(key, mvcc.Visibility{Snapshot: mvcc.All, Owner: t.owner(), Command: noLimit}, &t.misses)
	} else {
		f.Flags, f.Value, f.TS, f.OK, err = t.s.db.pipeline.Get(key, mvcc.All, &t.misses)
	}
	if err != nil {
		return l, err
	}
	if !f.OK {
		if t.prober.streak++; committedOnly {
			t.db().pipeline.NoteAbsent(key, filtered && t.pinned > 0)
		}
		return l, t.gap.missed(t, key)
	}
	t.prober.streak = 0
	if !f.Own {
		t.noteRead(f.TS)
		t.noteExisting(key)
	}
	return latest(f.Flags, f.Value, f.TS, f.Own, f.Command), nil
}
