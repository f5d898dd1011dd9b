package commit

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"datapunk/kv"
)

// deadSpan is a key span that has tombstones but no rows, such as a queue leaves behind. Scans skip it instead of
// stepping over the tombstones until a compaction drops them (decision 013). A deadSpan is immutable.
//
// Invariant: no snapshot at or after since sees a row in the span. A commit that writes a key there cuts the span,
// under the commit mutex and before a snapshot can include that commit.
type deadSpan struct {
	kv.Span
	since   kv.Timestamp
	credit  int    // entries that it skips; each cut costs one, so that it does not slow writers forever
	changed uint64 // the slot's count of searches when the span was found or last cut
	// cutLow and cutHigh mark the end, at most one, at which a write has cut the span. A later write then drops the
	// part on that side instead of splitting the span again, which would leave useless slivers.
	cutLow, cutHigh bool
}

// DeadSpans is an immutable list of disjoint dead spans in key order.
type DeadSpans []*deadSpan

const (
	maxDeadSpans    = 256  // in each deadSpanSlot
	maxSearchWrites = 1024 // writes into the span of a running search, after which its result is discarded
	maxSearchPause  = 64   // requests that are ignored after a search without result
	// mergeAge is the number of searches for dead spans after which two adjacent, unchanged spans are merged. The
	// merged span is valid only from the later of their timestamps, so the delay lets older snapshots keep using the
	// older one.
	mergeAge = 8
)

// deadSpanMap holds the known dead spans (key ranges with only tombstones) of all storages, hashed by storage id.
type deadSpanMap struct {
	mu    sync.Mutex // serializes changes; readers only load deadSpanSlot.list
	slots [writeCounters]deadSpanSlot
}

// deadSpanSlot holds the dead spans of the storages whose ids hash to the same slot.
type deadSpanSlot struct {
	list     atomic.Pointer[DeadSpans]
	search   atomic.Pointer[search]
	pause    atomic.Int32
	searches uint64

	lastPause int32
}

// backOff skips the next few search requests. The count varies, so that it cannot resonate with a periodic workload.
func (s *deadSpanSlot) backOff() {
	s.lastPause = (s.lastPause + 1) % maxSearchPause
	s.pause.Store(s.lastPause)
}

// search tracks a scan for dead spans while it runs, so that keys committed meanwhile can be cut out of its result.
type search struct {
	span    kv.Span
	known   DeadSpans // the dead spans when the search began; they can only shrink until it ends
	written [][]byte  // keys in span that were committed meanwhile
	void    bool
}

func counterOf(key []byte) uint32 { return binary.BigEndian.Uint32(key) % writeCounters }

// DeadSpans returns the key ranges with only tombstones that a scan of key's storage may skip. The list may also have
// spans of other storages. It is valid for all existing snapshots.
func (s *Pipeline) DeadSpans(key []byte) DeadSpans { return s.deadSpans.slots[counterOf(key)].load() }

func (s *deadSpanSlot) load() DeadSpans {
	if list := s.list.Load(); list != nil {
		return *list
	}
	return nil
}

// endingAfter returns the index of the first span whose end is above a key.
func (l DeadSpans) endingAfter(key []byte) int {
	return sort.Search(len(l), func(i int) bool { return bytes.Compare(l[i].End, key) > 0 })
}

// First lets a forward scan skip dead spans. It returns the first part of a bounded span in which snapshot snap may see
// rows, and the remainder that is still to be examined. Either may be the zero span.
func (l DeadSpans) First(span kv.Span, snap kv.Timestamp) (part, rest kv.Span) {
	for _, x := range l[l.endingAfter(span.Start):] {
		if bytes.Compare(x.Start, span.End) >= 0 {
			break
		}
		if x.since > snap {
			continue
		}
		if bytes.Compare(x.Start, span.Start) > 0 {
			return kv.Span{Start: span.Start, End: x.Start}, nonEmpty(x.End, span.End)
		}
		span.Start = x.End
	}
	return nonEmpty(span.Start, span.End), kv.Span{}
}

// Last lets a reverse scan skip dead spans. It returns the last part of a bounded span in which snapshot snap may see
// rows, and the remainder before it.
func (l DeadSpans) Last(span kv.Span, snap kv.Timestamp) (part, rest kv.Span) {
	n := sort.Search(len(l), func(i int) bool { return bytes.Compare(l[i].Start, span.End) >= 0 })
	for _, x := range slices.Backward(l[:n]) {
		if bytes.Compare(x.End, span.Start) <= 0 {
			break
		}
		if x.since > snap {
			continue
		}
		if bytes.Compare(x.End, span.End) < 0 {
			return kv.Span{Start: x.End, End: span.End}, nonEmpty(span.Start, x.Start)
		}
		span.End = x.Start
	}
	return nonEmpty(span.Start, span.End), kv.Span{}
}

func nonEmpty(start, end []byte) kv.Span {
	if bytes.Compare(start, end) >= 0 {
		return kv.Span{}
	}
	return kv.Span{Start: start, End: end}
}

// containing returns the index of the span that contains a key, or -1.
func (l DeadSpans) containing(key []byte) int {
	if i := l.endingAfter(key); i < len(l) && bytes.Compare(l[i].Start, key) <= 0 {
		return i
	}
	return -1
}

// without returns the list with key cut out of the span that contains it, if any.
func (l DeadSpans) without(key []byte, now uint64) DeadSpans {
	i := l.containing(key)
	if i < 0 {
		return l
	}
	x, next := l[i], keyAfter(key)
	out := append(make(DeadSpans, 0, len(l)+1), l[:i]...)
	if x.credit > 0 && !x.cutLow && bytes.Compare(x.Start, key) < 0 {
		out = append(out, &deadSpan{Span: kv.Span{Start: x.Start, End: next[:len(key):len(key)]}, since: x.since, credit: x.credit - 1, changed: now, cutHigh: true})
	}
	if x.credit > 0 && !x.cutHigh && bytes.Compare(next, x.End) < 0 {
		out = append(out, &deadSpan{Span: kv.Span{Start: next, End: x.End}, since: x.since, credit: x.credit - 1, changed: now, cutLow: true})
	}
	return append(out, l[i+1:]...)
}

// keyAfter returns the least key above another, in new memory.
func keyAfter(key []byte) []byte { return append(append(make([]byte, 0, len(key)+1), key...), 0) }

// with returns the list plus the spans in found. Adjacent spans are merged if neither has changed in the last mergeAge
// searches.
func (l DeadSpans) with(found DeadSpans, now uint64) (out DeadSpans) {
	all := slices.Concat(l, found)
	slices.SortFunc(all, func(a, b *deadSpan) int { return bytes.Compare(a.Start, b.Start) })
	for _, x := range all {
		if n := len(out) - 1; n >= 0 && bytes.Equal(out[n].End, x.Start) && now-max(out[n].changed, x.changed) >= mergeAge {
			before := out[n]
			out[n] = &deadSpan{Span: kv.Span{Start: before.Start, End: x.End}, since: max(before.since, x.since),
				credit: min(before.credit+x.credit, 1<<24), changed: max(before.changed, x.changed)}
		} else {
			out = append(out, x)
		}
	}
	return out
}

// begin registers a search for dead spans within span. It returns nil if another search is running in the same slot, or
// if the slot is backing off because a recent one found nothing.
func (h *deadSpanMap) begin(span kv.Span) *search {
	slot := &h.slots[counterOf(span.Start)]
	if slot.pause.Load() > 0 {
		slot.pause.Add(-1)
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	d := &search{span: span, known: slot.load()}
	if !slot.search.CompareAndSwap(nil, d) {
		return nil
	}
	return d
}

// end publishes the spans that a search has found, without the keys written meanwhile.
func (h *deadSpanMap) end(d *search, found DeadSpans) {
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := &h.slots[counterOf(d.span.Start)]
	defer slot.search.Store(nil) // last: a commit that sees no search must see the new list
	if len(found) == 0 || d.void {
		slot.backOff()
		return
	}
	slot.searches++
	for _, x := range found {
		x.changed = slot.searches
	}
	for _, key := range d.written {
		found = found.without(key, slot.searches)
	}
	list := slot.load().with(found, slot.searches)
	for len(list) > maxDeadSpans {
		i := slices.Index(list, slices.MinFunc(list, func(a, b *deadSpan) int { return cmp.Compare(a.changed, b.changed) }))
		list = slices.Delete(list, i, i+1)
		slot.backOff()
	}
	slot.list.Store(&list)
}

// fill cuts the keys that a commit has written out of the dead spans, so that scans no longer skip them. The keys of a
// large transaction are not listed, so its commit discards all dead spans.
func (h *deadSpanMap) fill(c *Command) {
	if len(c.Runs) > 0 {
		h.clear()
		return
	}
	for i := range c.Installs {
		key := c.Installs[i].Key
		if slot := &h.slots[counterOf(key)]; slot.search.Load() != nil || slot.load().containing(key) >= 0 {
			h.mu.Lock()
			slot.fill(key)
			h.mu.Unlock()
		}
	}
}

func (s *deadSpanSlot) fill(key []byte) {
	s.list.Store(new(s.load().without(key, s.searches)))
	if d := s.search.Load(); d != nil && !d.void && bytes.Compare(d.span.Start, key) <= 0 && bytes.Compare(key, d.span.End) < 0 {
		d.written = append(d.written, bytes.Clone(key))
		d.void = len(d.written) > maxSearchWrites
	}
}

// clear forgets all dead spans, and the results of running searches.
func (h *deadSpanMap) clear() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.slots {
		slot := &h.slots[i]
		if slot.list.Load() != nil {
			slot.list.Store(nil)
		}
		if d := slot.search.Load(); d != nil {
			d.void = true
		}
	}
}
