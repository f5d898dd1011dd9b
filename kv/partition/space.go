package partition

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/store"
)

// freed is spans that were removed as a whole, as storages are, but may have bytes on disk still: the store writes down
// that they are gone, and forgets them file by file when it rewrites these for another reason.
type freed struct {
	sync.Mutex
	spans []kv.Span
	since time.Time // the first of them
}

const (
	freedRests = 3 * time.Second // so that many that go together cost one look
	smallSpan  = 64 << 10        // is not worth it
	// denseGarbage is which part of a span's bytes must be garbage before its files are rewritten.
	denseGarbage = 4
	sameFile     = 8 << 20 // what has less between it is most likely in one file
	manyFiles    = 64 << 20
	looseRests   = 10 * time.Second // at most, while others are cleaned that may be in the same files
)

func (f *freed) add(now time.Time, spans ...kv.Span) {
	f.Lock()
	defer f.Unlock()
	if len(f.spans) == 0 {
		f.since = now
	}
	f.spans = append(f.spans, spans...)
}

func (f *freed) take(now time.Time) []kv.Span {
	f.Lock()
	defer f.Unlock()
	if len(f.spans) == 0 || now.Sub(f.since) < freedRests {
		return nil
	}
	spans := f.spans
	f.spans = nil
	return spans
}

func storageSpans(ids []kv.StorageID) (spans []kv.Span) {
	for _, id := range ids {
		spans = append(spans, kv.Span{Start: kv.StoragePrefix(nil, id), End: kv.StoragePrefix(nil, id+1)})
	}
	return spans
}

// giveBack gives the disk of removed spans back.
func (s *Set) giveBack(ctx context.Context) error {
	spans := slices.DeleteFunc(joined(s.freed.take(s.clock.Now())), func(x kv.Span) bool { return s.diskOf(x) <= smallSpan })
	if len(spans) == 0 {
		return nil
	}
	// Once it is on disk that they are gone, files that have nothing else go by themselves.
	if err := s.Store.FlushRows(ctx); err != nil {
		return err
	}
	if err := clock.Sleep(ctx, s.clock, time.Second); err != nil {
		return err
	}
	for _, span := range spans {
		if s.diskOf(span) > smallSpan {
			if err := unlessDamage(s.Store.CompactSpan(ctx, span.Start, span.End)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Set) diskOf(span kv.Span) int64 {
	n, err := s.Store.EstimateDiskUsage(store.AppendBare(nil, span.Start), store.AppendBare(nil, span.End))
	if err != nil {
		return 0
	}
	return int64(n)
}

// loose is what was removed from storages whose files were not rewritten yet.
type loose struct {
	sync.Mutex
	spans map[kv.StorageID]looseSpan
	since time.Time // when the first was noted after the last look at them; zero if none was
}

type looseSpan struct {
	kv.Span
	bytes int64
}

// loosen notes what was removed from a span of one storage.
func (s *Set) loosen(span kv.Span, removed int64) {
	if removed == 0 {
		return
	}
	l, id := &s.loose, storageOf(span.Start)
	l.Lock()
	defer l.Unlock()
	x, ok := l.spans[id]
	if !ok {
		x.Span = span
	}
	if x.bytes += removed; bytes.Compare(span.Start, x.Start) < 0 {
		x.Start = span.Start
	}
	if bytes.Compare(span.End, x.End) > 0 {
		x.End = span.End
	}
	if l.spans == nil || len(l.spans) > mostWorn {
		l.spans = map[kv.StorageID]looseSpan{}
	}
	l.spans[id] = x
	if l.since.IsZero() {
		l.since = s.clock.Now()
	}
}

// ripe tells that the files of a span that was cleaned should not wait for what is cleaned after it.
func (s *Set) ripe(span kv.Span) bool {
	s.loose.Lock()
	since := s.loose.since
	s.loose.Unlock()
	return !since.IsZero() && s.clock.Now().Sub(since) > looseRests || s.diskOf(span) > manyFiles
}

// tighten rewrites the files of spans of single storages once so many bytes were removed from them that whoever reads them
// would pass them again and again. A table's storages lie in the same files, which are to be rewritten once and not for each.
func (s *Set) tighten(ctx context.Context) error {
	l := &s.loose
	l.Lock()
	var spans []looseSpan
	if !l.since.IsZero() {
		l.since, spans = time.Time{}, slices.Collect(maps.Values(l.spans))
	}
	l.Unlock()
	var due []kv.Span
	for _, x := range spans {
		if x.bytes >= smallSpan && x.bytes*denseGarbage >= s.diskOf(x.Span) {
			due = append(due, x.Span)
		}
	}
	return s.Compact(ctx, due...)
}

// Compact rewrites the files of spans of single storages, those that lie together at once.
func (s *Set) Compact(ctx context.Context, spans ...kv.Span) error {
	spans = slices.SortedFunc(slices.Values(spans), func(a, b kv.Span) int { return bytes.Compare(a.Start, b.Start) })
	s.loose.Lock()
	for _, x := range spans {
		delete(s.loose.spans, storageOf(x.Start))
	}
	s.loose.Unlock()
	var together []kv.Span
	for _, x := range spans {
		if n := len(together); n > 0 && s.diskOf(kv.Span{Start: together[n-1].End, End: x.Start}) < sameFile {
			together[n-1].End = x.End
			continue
		}
		together = append(together, x)
	}
	for _, x := range together {
		if s.diskOf(x) <= smallSpan {
			continue
		}
		if err := unlessDamage(s.Store.CompactSpan(ctx, x.Start, x.End)); err != nil {
			return err
		}
	}
	return nil
}
