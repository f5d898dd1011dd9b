package commit

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// cancelCheck is the number of keys between two checks for cancellation.
const cancelCheck = 1 << 10

// FindDeadSpans searches a bounded span of one storage for key ranges with only tombstones, which later scans can skip.
// It remembers those that have more than minEntries entries or extend a known one.
//
// The caller must have a view open. That keeps aborted large transactions on record in mvcc.Runs; otherwise their
// versions would count as committed.
func (s *Pipeline) FindDeadSpans(ctx context.Context, span kv.Span, minEntries int) error {
	d := s.deadSpans.begin(span)
	if d == nil {
		return nil
	}
	// Keys committed from now on are recorded in the search d, and the scan's iterator sees all earlier commits.
	found, err := s.scanForDeadSpans(ctx, d, minEntries)
	if err == nil && s.Retention.Inherits(kv.StorageOf(span.Start)) {
		for _, x := range found {
			err = errors.Join(err, s.endAtInherited(ctx, x))
		}
		found = slices.DeleteFunc(found, func(x *deadSpan) bool { return bytes.Equal(x.Start, x.End) })
	}
	if err != nil {
		found = nil
	}
	s.deadSpans.end(d, found)
	return store.IgnoreDamage(err)
}

// scanForDeadSpans reads the parts of a search's span that lie between the known dead spans.
func (s *Pipeline) scanForDeadSpans(ctx context.Context, d *search, minEntries int) (found DeadSpans, err error) {
	it, err := s.Store.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly})
	if err != nil {
		return nil, store.Wrap("open iterator", err)
	}
	defer it.Close()
	for rest := d.span; rest.Start != nil && err == nil; {
		var part kv.Span
		if part, rest = d.known.First(rest, mvcc.All); part.Start == nil {
			break
		}
		err = s.eachGap(ctx, it, part, func(gap kv.Span, since kv.Timestamp, entries int) {
			extends := bytes.Equal(gap.Start, part.Start) && !bytes.Equal(gap.Start, d.span.Start) || d.known.containing(gap.End) >= 0
			if (entries > minEntries || extends && entries > 1) && len(found) < maxDeadSpans && bytes.Compare(gap.Start, gap.End) < 0 {
				found = append(found, &deadSpan{Span: kv.Span{Start: bytes.Clone(gap.Start), End: bytes.Clone(gap.End)}, since: since, credit: entries})
			}
		})
	}
	return found, err
}

// eachGap calls report for the key ranges without live rows that lie before, between and after the rows of span. It
// passes the timestamp of the last deletion in the gap, and the number of store entries that a scan has to step over
// there. The gap's keys are valid only during the call.
func (s *Pipeline) eachGap(ctx context.Context, it *pebble.Iterator, span kv.Span, report func(gap kv.Span, since kv.Timestamp, entries int)) error {
	it.SetBounds(store.AppendBare(nil, span.Start), store.AppendBare(nil, span.End))
	steps := func() int { return it.Stats().ForwardStepCount[pebble.InternalIterCall] }
	start, since, before, n := bytes.Clone(span.Start), kv.Timestamp(0), steps(), 0
	for ok := it.First(); ok; {
		if n++; n%cancelCheck == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		ts, kind, versioned := store.Version(it.Key())
		at, fate := s.Runs.Fate(ts, kind)
		if !versioned || fate == mvcc.Aborted {
			ok = it.Next()
			continue
		}
		stored, err := it.ValueAndErr()
		if err != nil {
			return store.Wrap("read value", err)
		}
		flags, _, _, err := mvcc.ParseValue(stored)
		if err != nil {
			return err
		}
		if fate == mvcc.InProgress || flags&mvcc.Deleted == 0 {
			key, now := store.UserKey(it.Key()), steps()
			report(kv.Span{Start: start, End: key}, since, now-before)
			start, since, before = append(append(start[:0], key...), 0), 0, now
		} else {
			since = max(since, at)
		}
		ok = it.NextPrefix()
	}
	if err := it.Error(); err != nil {
		return store.Wrap("read", err)
	}
	report(kv.Span{Start: start, End: span.End}, since, steps()-before)
	return nil
}

// endAtInherited shortens a new dead span in a fork (a copy-on-write copy of a storage), so that it ends at the first
// row that the fork inherits from its parent. The search saw only the fork's own keys.
func (s *Pipeline) endAtInherited(ctx context.Context, x *deadSpan) error {
	it, err := s.Reader.NewIter(x.Span, mvcc.Visibility{Snapshot: max(x.since, s.Slots.Safe())}, false)
	if err != nil {
		return err
	}
	it.SetContext(ctx)
	found, err := it.Next()
	if found {
		key, _ := it.Row()
		x.End = bytes.Clone(key)
	}
	return errors.Join(err, it.Close())
}
