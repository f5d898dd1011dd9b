package txn

import (
	"bytes"
	"context"
	"encoding/binary"

	"datapunk/kv"
	"datapunk/kv/commit"
)

// minDeadSpan is how many dead entries (obsolete versions and tombstones) a scan must step over before it looks for
// dead spans: key ranges without a live row, which later scans can skip. Tests lower it.
var minDeadSpan = 64

// skipState lets a scanner jump over dead spans: key ranges known to hold only deleted rows, such as the head of a
// queue table. The scanner reads the parts of its span between them, one at a time.
type skipState struct {
	spans commit.DeadSpans
	rest  kv.Span // the span after the current part; zero for the last part

	// searchedTo is the key at which the last search for new dead spans ended, or nil before the first. dead and rows
	// are the scan's counts of dead entries and of returned rows at that point.
	searchedTo []byte
	dead, rows int
	passed     int // the count of dead entries after the last batch
}

// skipsDeadSpans reports whether the scan may jump over key ranges known to hold only deleted rows. It may not if it
// covers several storages, has to return deletions (ScanOptions.Since), or has to see uncommitted writes that its
// transaction has spilled to the store.
func (s *scanner) skipsDeadSpans() bool {
	start, end := s.span.Start, s.span.End
	if s.runs > 0 || s.opts.Since != 0 || len(start) < kv.StorageLen || len(end) == 0 {
		return false
	}
	var next [kv.StorageLen]byte
	binary.BigEndian.PutUint32(next[:], binary.BigEndian.Uint32(start)+1)
	return bytes.Compare(end, next[:]) <= 0
}

// firstPart returns the initial bounds for the store iterator: the first part of the scan's span that lies outside the
// ranges known to hold only deleted rows. The remainder is saved for nextPart.
func (s *scanner) firstPart() kv.Span {
	s.skip.rest, s.skip.searchedTo = kv.Span{}, nil
	if s.began || !s.skipsDeadSpans() || s.command == noLimit && s.opts.Reverse {
		return s.span
	}
	if s.skip.spans = s.t.s.db.pipeline.DeadSpans(s.span.Start); len(s.skip.spans) == 0 {
		return s.span
	}
	part := s.split(s.span)
	if part.Start == nil {
		return kv.Span{Start: s.span.Start, End: s.span.Start}
	}
	if s.command == noLimit { // LatestScan has no snapshot, so a commit may yet add a row to a dead span
		part.End, s.skip.rest = s.span.End, kv.Span{}
	}
	if rest := &s.skip.rest; s.opts.Reverse { // the caller may reuse the memory of its span
		rest.Start = bytes.Clone(rest.Start)
	} else {
		rest.End = bytes.Clone(rest.End)
	}
	return part
}

func (s *scanner) split(span kv.Span) (part kv.Span) {
	at := s.snap
	if s.command != noLimit { // deletions that may not be durable are not skipped: the scan must wait for them
		at = min(at, s.t.db().Visible())
	}
	if s.opts.Reverse {
		part, s.skip.rest = s.skip.spans.Last(span, at)
	} else {
		part, s.skip.rest = s.skip.spans.First(span, at)
	}
	return part
}

// nextPart is called when the iterator has reached the end of its bounds. It jumps over the following range of deleted
// rows, and reports whether any of the scan's span remains to be read.
func (s *scanner) nextPart() bool {
	if s.skip.rest.Start == nil {
		return false
	}
	part := s.split(s.skip.rest)
	if part.Start != nil {
		s.it.Again(part)
	}
	return part.Start != nil
}

// nextStored moves to the store's next row, jumping over the known spans that have only dead entries.
func (s *scanner) nextStored() (bool, error) {
	for {
		if ok, err := s.it.Next(); ok || err != nil || !s.nextPart() {
			return ok, err
		}
	}
}

// findDeadSpans is called after each batch. If the scan has stepped over many dead entries, and more of them than it
// has returned rows, it searches the keys just read for ranges without a live row, which later scans can then skip.
func (s *scanner) findDeadSpans(ctx context.Context) error {
	k := &s.skip
	k.passed = s.dead()
	if dead := k.passed - k.dead; dead <= minDeadSpan || dead <= s.rows-k.rows || !s.skipsDeadSpans() {
		return nil
	}
	span, reached := s.span, s.it.Reached()
	from, to := &span.Start, &span.End
	if s.opts.Reverse {
		from, to = to, from
	}
	if k.searchedTo != nil {
		*from = k.searchedTo
	}
	if reached != nil {
		*to = bytes.Clone(reached)
	} else if k.rest.Start != nil && s.opts.Reverse { // the iterator has read ahead to the end of its part
		*to = k.rest.End
	}
	if k.searchedTo, k.dead, k.rows = *to, k.passed, s.rows; bytes.Compare(span.Start, span.End) >= 0 {
		return nil
	}
	return s.t.s.db.pipeline.FindDeadSpans(ctx, span, minDeadSpan/2)
}
