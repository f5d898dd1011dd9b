package inverted

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"datapunk/kv"
	"datapunk/types/vector"
)

// Pass is one run of the merger over an index. It moves the entries that were committed before it into segments, and
// merges segments of similar size.
type Pass struct {
	// Now dates deletions. A segment is rewritten without its deleted rows within a day, and the sooner the smaller it is.
	Now time.Time
	// Purge has it rewritten at once.
	Purge bool
	// Wait applies if another pass is in the middle of a step.
	Wait kv.Wait

	// Entries and Bytes count the pending entries that have been merged.
	Entries, Bytes int

	began, flushed, drained bool
	takesCurrent            bool // too many epochs are old to begin another, so the pass merges from the current one too
}

// Merge runs a pass to its end, in transactions of a session. prepare is called at the start of each, and may be nil.
func (x *Lists) Merge(ctx context.Context, session kv.Session, p *Pass, prepare func(kv.Txn) error) (err error) {
	for done := false; !done && err == nil; {
		txn := session.Begin(kv.TxnOptions{Durability: kv.Async})
		if prepare != nil {
			err = prepare(txn)
		}
		if err == nil {
			done, err = x.step(ctx, txn, p)
		}
		if err == nil {
			_, err = txn.Commit(ctx)
		}
		txn.Rollback()
	}
	return err
}

// step does a bounded part of a pass. It writes nothing if there is nothing to do.
func (x *Lists) step(ctx context.Context, txn kv.Txn, p *Pass) (done bool, err error) {
	key := x.key(tagManifest, nil)
	if err := txn.LockRow(ctx, key, kv.Exclusive, p.Wait); err != nil {
		return false, err
	}
	m, err := x.readManifest(ctx, latestIn(txn))
	if err != nil {
		return false, err
	}
	before := m.encode()
	if !p.began {
		if p.began, p.takesCurrent = true, len(m.old) >= x.oldEpochs; !p.takesCurrent {
			err = x.endEpoch(ctx, txn, &m)
		}
	} else if inputs := x.chooseSegments(&m, p); inputs != nil && p.flushed {
		err = x.compact(ctx, txn, &m, inputs)
	} else if done = p.drained; !done {
		p.flushed = true
		p.drained, err = x.flush(ctx, txn, &m, p)
	}
	if after := m.encode(); err == nil && !bytes.Equal(before, after) {
		err = txn.Put(key, after)
	}
	return done, err
}

var errEnough = errors.New("enough entries")

// batches are reused, since the merger would otherwise allocate several times the size of what it merges.
var batches = sync.Pool{New: func() any { return new(kv.Batch) }}

// maxPooledBytes keeps the memory of a rare large merge out of the pools.
const maxPooledBytes = 4 << 20

func releaseBatch(b *kv.Batch) {
	if b.Reset(); cap(b.Keys)+cap(b.Values) <= maxPooledBytes {
		batches.Put(b)
	}
}

// scanLatest calls fn for the newest committed versions in a span, until it returns errEnough.
func scanLatest(ctx context.Context, txn kv.Txn, span kv.Span, opts kv.ScanOptions, fn func(key, value []byte) error) error {
	scan := txn.LatestScan(span, opts)
	defer scan.Close()
	batch := batches.Get().(*kv.Batch)
	defer releaseBatch(batch)
	for {
		if err := scan.Next(ctx, batch, cmp.Or(opts.Limit, vector.Size)); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if len(batch.Key(i)) < pendingHeader {
				return kv.ErrCorrupt
			} else if err := fn(batch.Key(i), batch.Value(i)); err == errEnough {
				return nil
			} else if err != nil {
				return err
			}
		}
	}
}

// endEpoch begins a new epoch if the current one has entries.
func (x *Lists) endEpoch(ctx context.Context, txn kv.Txn, m *manifest) error {
	current := oldEpoch{number: m.epoch}
	return scanLatest(ctx, txn, x.epochSpan(current), kv.ScanOptions{KeysOnly: true, Limit: 1}, func(_, _ []byte) error {
		m.old, m.epoch = append(m.old, current), m.epoch+1
		return errEnough
	})
}

// writersWait is how many milliseconds the merger waits for the writers of the epoch that has just ended.
const writersWait = 5

// hasWriters reports whether an old epoch may still get entries (L2).
func (x *Lists) hasWriters(ctx context.Context, txn kv.Txn, epoch uint64, patient bool) (bool, error) {
	wait := kv.Wait{Policy: kv.Skip}
	if patient {
		wait = kv.Wait{Timeout: writersWait}
	}
	err := txn.LockRow(ctx, x.numberedKey(tagEpochLock, epoch, 0), kv.Exclusive, wait)
	if errors.Is(err, kv.ErrSkipped) || errors.Is(err, kv.ErrLockTimeout) {
		return true, nil
	}
	return false, err
}

// pendingRow is the net effect of a row's pending entries. Its fields are places among the entries that a flush takes, or -1.
type pendingRow struct{ addition, removal int }

// flush moves the first entries of the old epochs into a segment. It reports whether it has come to their end.
func (x *Lists) flush(ctx context.Context, txn kv.Txn, m *manifest, p *Pass) (drained bool, err error) {
	open := make([]bool, len(m.old))
	for i, e := range m.old {
		if open[i], err = x.hasWriters(ctx, txn, e.number, e.number == m.epoch-1); err != nil {
			return false, err
		}
	}
	epochs := m.old
	if p.takesCurrent {
		epochs = append(slices.Clip(epochs), oldEpoch{number: m.epoch})
	}
	locked, stop, err := x.lockRows(ctx, txn, epochs)
	if err != nil {
		return false, err
	}
	rows, taken := slices.Repeat([]pendingRow{{-1, -1}}, len(locked)), batches.Get().(*kv.Batch)
	defer releaseBatch(taken)
	// Read the entries again, since they may have changed before their rows were locked.
	var old []oldEpoch
	for i, e := range epochs {
		span := x.epochSpan(e)
		var left []byte // the first key that stays
		err := scanLatest(ctx, txn, span, kv.ScanOptions{}, func(key, value []byte) error {
			_, kind, row := parsePendingKey(key)
			r, isLocked := locked[string(row)]
			stopped := stop != nil && bytes.Compare(key, stop) >= 0
			if left == nil && (!isLocked || stopped) {
				left = bytes.Clone(key)
			}
			switch {
			case stopped:
				return errEnough
			case !isLocked:
				return nil
			case kind == removal:
				rows[r] = pendingRow{-1, taken.Len()}
			default:
				rows[r].addition = taken.Len()
			}
			taken.Append(key, value)
			p.Entries, p.Bytes = p.Entries+1, p.Bytes+len(key)+len(value)
			return nil
		})
		if err != nil {
			return false, err
		} else if e.number == m.epoch {
			break
		} else if open[i] {
			old = append(old, e)
		} else if left != nil {
			old = append(old, oldEpoch{e.number, left[pendingHeader-1:]})
		}
	}
	m.old = old
	for i := range taken.Len() {
		if err := txn.Delete(taken.Key(i), nil); err != nil {
			return false, err
		}
	}
	added := make([]rowTerms, 0, len(rows))
	var removed [][]byte
	for _, r := range rows {
		if r.removal >= 0 {
			removed = append(removed, taken.Key(r.removal)[pendingHeader:])
		}
		if r.addition >= 0 {
			added = append(added, rowTerms{taken.Key(r.addition)[pendingHeader:], taken.Value(r.addition)})
		}
	}
	if err := x.markDeleted(ctx, txn, m, removed, p.Now); err != nil {
		return false, err
	}
	return stop == nil, x.addSegment(ctx, m, added, txn.Put)
}

// lockRows takes the guard locks of the first rows that have pending entries, as far as they are free (L3), and numbers
// these rows. stop is the key of the entry at which it has had enough, or nil.
func (x *Lists) lockRows(ctx context.Context, txn kv.Txn, epochs []oldEpoch) (rows map[string]int, stop []byte, err error) {
	rows, size := map[string]int{}, 0
	for i := 0; i < len(epochs) && stop == nil && err == nil; i++ {
		err = scanLatest(ctx, txn, x.epochSpan(epochs[i]), kv.ScanOptions{}, func(key, value []byte) error {
			if len(rows) >= x.mergeRows || size >= x.bufferBytes {
				stop = bytes.Clone(key)
				return errEnough
			}
			_, _, row := parsePendingKey(key)
			err := txn.LockRow(ctx, x.key(tagGuardLock, row), kv.Exclusive, kv.Wait{Policy: kv.Skip})
			if errors.Is(err, kv.ErrSkipped) {
				return nil
			}
			if _, known := rows[string(row)]; !known {
				number := len(rows)
				rows[string(row)] = number
			}
			size += len(key) + len(value)
			return err
		})
	}
	return rows, stop, err
}

// markDeleted sets the bits of some rows in the segments that have them.
func (x *Lists) markDeleted(ctx context.Context, txn kv.Txn, m *manifest, rows [][]byte, now time.Time) error {
	slices.SortFunc(rows, bytes.Compare)
	r := &blockReader{x: x, ctx: ctx, get: latestIn(txn)}
	for i := 0; i < len(m.segments) && len(rows) > 0; i++ {
		s, reader := &m.segments[i], r.open(m.segments[i])
		var ordinals []int
		for _, row := range rows {
			if ordinal, found := reader.find(row); found {
				ordinals = append(ordinals, ordinal)
			}
		}
		if s.deleted == 0 && ordinals != nil {
			s.deletedAt = now.Unix()
		}
		for s.deleted += len(ordinals); len(ordinals) > 0 && r.err == nil; {
			number, bitmap := ordinals[0]/s.bitmapRows(), make([]byte, s.bitmapRows()/8)
			copy(bitmap, r.read(s.id, partDeleted, 0, number))
			for ; len(ordinals) > 0 && ordinals[0]/s.bitmapRows() == number; ordinals = ordinals[1:] {
				bit := ordinals[0] % s.bitmapRows()
				bitmap[bit/8] |= 1 << (bit % 8)
			}
			r.fail(txn.Put(x.appendBlockKey(nil, s.id, partDeleted, 0, number), bitmap))
		}
	}
	return r.err
}

const (
	maxInputs = 16
	// A segment keeps its deleted rows for a minute, and a second more for each kilobyte.
	purgeSeconds, purgeBytesPerSecond = 60, 1 << 10
)

// chooseSegments returns the inputs of the next compaction, smallest first, or nil. A segment is merged with all smaller
// ones once they have twice its size, so that their number, and the times that a row is rewritten, grow logarithmically.
func (x *Lists) chooseSegments(m *manifest, p *Pass) []segment {
	sorted := slices.SortedFunc(slices.Values(m.segments), func(a, b segment) int { return cmp.Compare(a.liveBytes(), b.liveBytes()) })
	n, sum := 0, 0
	for i, s := range sorted[:min(len(sorted), maxInputs)] {
		size := s.liveBytes()
		if sum+size > x.segmentBytes {
			break
		} else if size <= max(sum/2, x.smallBytes) {
			n = i + 1
		}
		sum += size
	}
	if n > 1 {
		return sorted[:n]
	}
	for i, s := range sorted {
		overdue := p.Now.Unix()-s.deletedAt > int64(purgeSeconds+s.bytes/purgeBytesPerSecond)
		if s.deleted > 0 && (p.Purge || overdue || 4*s.deleted >= s.rows) {
			return sorted[i : i+1]
		}
	}
	return nil
}

// compactionInput is a segment that is being rewritten.
type compactionInput struct {
	*segmentReader
	renumbered []int32 // the new ordinal of each row so far, or -1
	at         position
	head       []byte // the next row key, and later the next term; nil at the end
}

// least returns the lowest head, or nil.
func least(inputs []compactionInput) (key []byte) {
	for i := range inputs {
		if head := inputs[i].head; head != nil && (key == nil || bytes.Compare(head, key) < 0) {
			key = head
		}
	}
	return key
}

// nextRow moves to the next row that is not deleted.
func (in *compactionInput) nextRow() {
	for len(in.renumbered) < in.rows && in.isDeleted(len(in.renumbered)) {
		in.renumbered = append(in.renumbered, -1)
	}
	in.head = in.rowKey(len(in.renumbered))
}

// nextTerm appends the new ordinals of the current term's rows, and moves to the next term.
func (in *compactionInput) nextTerm(dst []int32) []int32 {
	for term := in.head; bytes.Equal(in.head, term); in.head = in.termAt(in.at) {
		n := len(dst)
		dst = in.appendChunk(dst, in.at)
		slices.Reverse(dst[n:])
		for _, ordinal := range dst[n:] {
			if dst[n] = in.renumbered[ordinal]; dst[n] >= 0 {
				n++
			}
		}
		dst, in.at = dst[:n], in.postings.after(in.at)
	}
	return dst
}

// compact replaces some segments by one without their deleted rows.
func (x *Lists) compact(ctx context.Context, txn kv.Txn, m *manifest, segments []segment) error {
	r, w := &blockReader{x: x, ctx: ctx, get: latestIn(txn)}, x.newSegmentWriter(m, txn.Put)
	inputs := make([]compactionInput, len(segments))
	for i, s := range segments {
		inputs[i] = compactionInput{segmentReader: r.open(s), renumbered: make([]int32, 0, s.rows)}
		inputs[i].nextRow()
	}
	for row := least(inputs); row != nil && r.err == nil; row = least(inputs) {
		for i := range inputs {
			if in := &inputs[i]; in.head != nil && bytes.Equal(in.head, row) {
				in.renumbered = append(in.renumbered, int32(w.rows))
				in.nextRow()
			}
		}
		r.fail(w.addRow(row))
	}
	r.fail(w.endRows())
	for i := range inputs {
		if in := &inputs[i]; in.deleted < in.rows {
			in.head = in.termAt(in.at)
		}
	}
	var list, more, merged []int32
	for term := least(inputs); term != nil && r.err == nil; term = least(inputs) {
		list = list[:0]
		for i := range inputs {
			if in := &inputs[i]; bytes.Equal(in.head, term) {
				more = in.nextTerm(more[:0])
				list, merged = appendUnion(merged[:0], list, more), list
			}
		}
		r.fail(w.addTerm(term, list))
	}
	for _, in := range inputs {
		r.fail(in.drop(txn))
		m.segments = slices.DeleteFunc(m.segments, func(s segment) bool { return s.id == in.id })
	}
	r.fail(w.finish(m))
	return r.err
}

func appendUnion(dst, a, b []int32) []int32 {
	for len(a) > 0 && len(b) > 0 {
		n := min(a[0], b[0])
		if dst = append(dst, n); a[0] == n {
			a = a[1:]
		}
		if b[0] == n {
			b = b[1:]
		}
	}
	return append(append(dst, a...), b...)
}

func (s *segmentReader) drop(txn kv.Txn) error {
	for number := 0; s.deleted > 0 && number*s.bitmapRows() < s.rows; number++ {
		if s.read(s.id, partDeleted, 0, number) != nil {
			s.fail(txn.Delete(s.x.appendBlockKey(nil, s.id, partDeleted, 0, number), nil))
		}
	}
	return cmp.Or(s.err, s.keys.drop(txn), s.postings.drop(txn))
}
