package txn

import (
	"bytes"
	"context"

	"datapunk/kv"
	"datapunk/kv/lock"
	"datapunk/kv/mvcc"
	"datapunk/kv/rangecache"
)

// scanner implements kv.Scanner by merging the transaction's write buffer with an iterator over the store. If the
// buffer is empty when the scan opens, the scan ignores it, since later writes belong to later commands and are
// invisible.
type scanner struct {
	t       *txn
	span    kv.Span
	opts    kv.ScanOptions
	snap    kv.Timestamp
	command uint32
	pin     *view
	it      rowIter
	err     error
	done    bool
	serial  *lock.Serial // takes the predicate locks, or is nil
	read    []byte       // predicate locks cover the span up to this key, in scan direction
	newest  kv.Timestamp // the newest commit that a LatestScan has seen
	early   bool         // the snapshot may include commits that are not durable yet
	ofView  bool         // it reads a View's snapshot, rather than the latest versions as LatestScan does

	merge bool
	runs  int
	node  int32  // next node of the buffer
	row   bool   // the iterator is on a row that has not been consumed
	end   bool   // the iterator is at its end
	last  []byte // the last key consumed
	began bool

	rows  int  // returned so far
	again bool // the scanner has been reused for another span
	skip  skipState
}

// rowIter iterates over the rows of the store: an mvcc.Iter, or a rangecache.Iter.
type rowIter interface {
	SetContext(context.Context)
	Next() (bool, error)
	Row() (key []byte, row *mvcc.Found)
	Fill(b *kv.Batch, limit int) (end bool, err error)
	CanMove(kv.Span) bool
	Again(kv.Span)
	Reached() []byte
	Newest() kv.Timestamp
	Passed() int
	TooNew() int
	UpdateMeter()
	Close() error
}

func newScanner(t *txn, span kv.Span, opts kv.ScanOptions, snap kv.Timestamp, command uint32) *scanner {
	s := &scanner{t: t, span: span, opts: opts, snap: snap, command: command}
	if s.err = t.awaitSpill(); s.err == nil {
		s.merge = len(t.buf.nodes) > 0 || command == noLimit
		s.err = s.open()
	}
	return s
}

// open opens the iterator, after the last key that the scan has consumed.
func (s *scanner) open() (err error) {
	vis := mvcc.Visibility{Snapshot: s.snap, Command: s.command}
	if s.runs = len(s.t.runs); s.runs > 0 {
		vis.Owner = s.t.owner()
	}
	span := s.firstPart()
	var it *mvcc.Iter
	switch db := s.t.db(); {
	case s.opts.Since != 0:
		it, err = s.t.reader().Since(span, vis, s.opts.Since)
	case s.usesRangeCache():
		cached := new(rangecache.Iter)
		cached.Open(&db.pipeline.Ranges, s.t.reader(), span, s.snap, min(s.snap, db.Visible()), s.opts.Reverse)
		s.it = cached
		return nil
	default:
		it, err = s.t.reader().NewIter(span, vis, s.opts.Reverse)
	}
	if s.it = nil; err != nil {
		return err
	}
	if s.it = it; s.began {
		it.SeekAfter(s.last)
	}
	return nil
}

// usesRangeCache reports whether the scan may read the range cache. That has neither the transaction's spilled writes, nor
// one state of all pages for a LatestScan.
func (s *scanner) usesRangeCache() bool {
	return s.opts.Cached && !s.opts.Versions && s.command != noLimit && s.runs == 0 && len(s.t.loads) == 0 && !s.began &&
		s.t.db().pipeline.CachesRange(s.span)
}

func (s *scanner) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	batch.Reset()
	if s.err == nil {
		s.err = ctx.Err()
	}
	if s.err != nil || s.done {
		return s.err
	}
	s.it.SetContext(ctx)
	if s.merge {
		s.err = s.fillMerged(batch, limit)
	} else {
		s.done, s.err = s.fill(batch, limit)
	}
	if s.rows += batch.Len(); s.err == nil && batch.Len() == 0 {
		s.done = true
	}
	if s.err == nil && s.ofView {
		s.err = s.t.checkHeld(s.span.Start, s.snap)
	}
	if s.err == nil {
		s.it.UpdateMeter()
		s.err = s.findDeadSpans(ctx)
	}
	if s.err == nil && s.serial != nil {
		s.err = s.lockRead(batch)
	}
	if s.err == nil && s.early {
		s.err = s.t.awaitRead(ctx, s.newestRead())
	}
	return s.err
}

// newestRead returns the newest commit on which the rows returned so far depend. That commit must be durable before a
// client gets them.
func (s *scanner) newestRead() kv.Timestamp {
	return min(s.snap, max(s.it.Newest(), s.opts.Since)) // the caller combines this with older rows
}

// lockRead takes the predicate lock for the key range that the last batch covers.
func (s *scanner) lockRead(batch *kv.Batch) error {
	from, to := s.span.Start, s.span.End
	if s.read != nil && !s.opts.Reverse {
		from = s.read
	} else if s.read != nil {
		to = s.read
	}
	if n := batch.Len(); n > 0 && !s.done {
		last := batch.Key(n - 1)
		if s.opts.Reverse {
			from = bytes.Clone(last)
			s.read = from
		} else {
			to = append(bytes.Clone(last), 0)
			s.read = to
		}
	}
	if bytes.Compare(from, to) >= 0 {
		return nil
	}
	return s.serial.Read(from, to, s.opts.Sieve)
}

// fill appends rows from the store to batch without merging the write buffer, which is the fast path. end reports that
// the store has no more rows in the span.
func (s *scanner) fill(batch *kv.Batch, limit int) (end bool, err error) {
	if !s.opts.Reverse && !s.opts.KeysOnly && !s.opts.Versions && s.opts.Since == 0 {
		end, err = s.it.Fill(batch, limit)
		for end && err == nil && s.nextPart() {
			end, err = s.it.Fill(batch, limit)
		}
		s.newest = max(s.newest, s.it.Newest())
		return end, err
	}
	for !batch.Full(limit) {
		ok, err := s.nextStored()
		if err != nil || !ok {
			return !ok, err
		}
		key, row := s.it.Row()
		s.emit(batch, key, row.Value, row)
	}
	return false, nil
}

func (s *scanner) emit(batch *kv.Batch, key, value []byte, row *mvcc.Found) {
	if s.opts.KeysOnly || row != nil && row.Flags&mvcc.Deleted != 0 {
		value = nil
	}
	batch.Append(key, value)
	if row == nil || row.Own {
		if s.opts.Versions {
			batch.Versions = append(batch.Versions, 0)
		}
		return
	}
	if s.opts.Versions {
		batch.Versions = append(batch.Versions, row.TS)
	}
	s.newest = max(s.newest, row.TS)
}

// seekBuffer positions s.node at the write buffer's first key, in scan direction, after the last key that the scan has
// consumed, or at the start of the span if there is none yet.
func (s *scanner) seekBuffer() {
	b := &s.t.buf
	b.linkPending(s.command)
	switch {
	case !s.opts.Reverse && !s.began:
		s.node = b.seekGE(s.span.Start)
	case !s.opts.Reverse:
		s.node = b.seekGE(s.last)
		if s.node != noNode && bytes.Equal(b.key(s.node), s.last) {
			s.node = b.next(s.node)
		}
	case !s.began:
		s.node = b.seekLT(s.span.End)
	default:
		s.node = b.seekLT(s.last)
	}
}

// bufferRow returns the write buffer's next key in the span that has a write visible to the scan, and that write. It
// returns nil at the end of the span, and does not consume the key.
func (s *scanner) bufferRow() (key []byte, o *op) {
	b := &s.t.buf
	for s.node != noNode {
		key = b.key(s.node)
		if !s.opts.Reverse && s.span.End != nil && bytes.Compare(key, s.span.End) >= 0 ||
			s.opts.Reverse && bytes.Compare(key, s.span.Start) < 0 {
			s.node = noNode
			break
		}
		if o = b.seen(s.node, s.command); o != nil {
			return key, o
		}
		s.step()
	}
	return nil, nil
}

// bufferDone reports whether the buffer has nothing in the rest of the span.
func (s *scanner) bufferDone() bool {
	key, _ := s.bufferRow()
	return key == nil
}

func (s *scanner) step() {
	if s.opts.Reverse {
		s.node = s.t.buf.seekLT(s.t.buf.key(s.node))
	} else {
		s.node = s.t.buf.next(s.node)
	}
}

func (s *scanner) fillMerged(batch *kv.Batch, limit int) error {
	t := s.t
	if err := t.awaitSpill(); err != nil {
		return err
	}
	if s.runs != len(t.runs) {
		if err := s.it.Close(); err != nil {
			return err
		}
		if err := s.open(); err != nil {
			return err
		}
		s.row, s.end = false, false
	}
	// A LatestScan also sees keys written since the last batch, so the buffer is searched again.
	s.seekBuffer()
	if !s.row && !s.end && s.bufferDone() {
		var err error
		s.end, err = s.fill(batch, limit)
		if n := batch.Len(); n > 0 {
			s.began, s.last = true, append(s.last[:0], batch.Key(n-1)...)
		}
		return err
	}
	for !batch.Full(limit) {
		if !s.row && !s.end {
			ok, err := s.nextStored()
			if err != nil {
				return err
			}
			s.row, s.end = ok, !ok
		}
		key, o := s.bufferRow()
		var storeKey []byte
		var row *mvcc.Found
		if s.row {
			storeKey, row = s.it.Row()
		}
		cmp := 0
		switch {
		case o == nil && !s.row:
			s.done = batch.Len() == 0
			return nil
		case o == nil:
			cmp = 1
		case !s.row:
			cmp = -1
		default:
			cmp = bytes.Compare(key, storeKey)
			if s.opts.Reverse {
				cmp = -cmp
			}
		}
		s.began = true
		if cmp > 0 {
			s.emit(batch, storeKey, row.Value, row)
			s.last = append(s.last[:0], storeKey...)
			s.row = false
			continue
		}
		if o.flags&mvcc.Deleted == 0 {
			s.emit(batch, key, t.buf.value(o), nil)
		} else if s.opts.Since != 0 {
			s.emit(batch, key, nil, nil)
		}
		s.last = append(s.last[:0], key...)
		s.step()
		if cmp == 0 {
			s.row = false
		}
	}
	return nil
}

// Again implements kv.Scanner. If the buffer was empty when the scan was opened, any writes in it now belong to later
// commands and are invisible to the scan.
func (s *scanner) Again(span kv.Span) bool {
	if s.it == nil || s.err != nil || s.command == noLimit || s.merge && s.t.spilling || s.runs != len(s.t.runs) || !s.it.CanMove(span) {
		return false
	}
	s.span, s.done, s.read, s.again = span, false, nil, true
	s.row, s.end, s.began = false, false, false
	s.skip.dead, s.skip.rows = s.skip.passed, s.rows
	s.it.Again(s.firstPart())
	return true
}

// manyDead is how many dead entries (obsolete versions and tombstones) a scan must step over before it reports its span
// for garbage collection. They must also amount to a quarter of the rows that it returned.
const manyDead = 1 << 12

// dead returns how many dead entries, such as obsolete versions and tombstones, the scan has stepped over: all entries
// passed, except the rows returned and the versions too new for the snapshot.
func (s *scanner) dead() int { return s.it.Passed() - s.rows - s.it.TooNew() }

// reportDead queues the scanned span for garbage collection if it had many dead entries.
func (s *scanner) reportDead() {
	if s.again || s.opts.Since != 0 || s.runs > 0 || len(s.span.Start) < kv.StorageLen {
		return
	}
	dead := s.dead()
	if dead < manyDead || dead < s.rows/4 {
		return
	}
	span, end := s.span, mvcc.NextStorage(s.span.Start)
	if span.End == nil || bytes.Compare(span.End, end) > 0 {
		span.End = end
	}
	if at := s.it.Reached(); at != nil && s.opts.Reverse {
		span.Start = at
	} else if at != nil {
		span.End = at
	}
	if bytes.Compare(span.Start, span.End) < 0 {
		s.t.s.db.pipeline.GC.ReportDead(kv.Span{Start: bytes.Clone(span.Start), End: bytes.Clone(span.End)})
	}
}

func (s *scanner) Close() {
	if s.command == noLimit {
		s.t.noteRead(s.newest)
	}
	if s.it != nil {
		s.reportDead()
		_ = s.it.Close()
		s.it = nil
		s.done = true
	}
	if s.pin != nil {
		s.pin.Close()
		s.pin = nil
	}
}
