package partition

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// holes are known stretches of keys without rows where scans begin: what a queue leaves, whose first row is
// always the next to go. The store keeps what hides such rows until a compaction, and whoever looks for the first
// one left would step over all of it each time.
//
// Invariant: no snapshot from an end's timestamp on sees a row between the hole's start and that end. A commit that
// writes a key there moves the end to it, under the commit mutex and before a snapshot can have it.
type holes struct {
	some  [writeCounters]atomic.Int32 // by storage: holes, and diggers at work
	mu    sync.RWMutex
	list  []*hole
	tries atomic.Uint64 // to begin one, by which age is counted
}

type hole struct {
	start []byte
	ends  []holeEnd // rising in both; what is gone for a snapshot may be there for an older one
	// dug is how far a digger's answer will count, nil if none is at work.
	dug  []byte
	used atomic.Uint64 // last, in tries
}

type holeEnd struct {
	since kv.Timestamp
	key   []byte
}

const (
	mostHoles = 64
	holeRests = 16 * mostHoles // tries after which a hole that nobody uses makes room
	mostEnds  = 8
)

// Past gives the first key of a span where a snapshot may see a row, or its end.
func (s *Set) Past(span kv.Span, snap kv.Timestamp) []byte {
	h, past := &s.holes, span.Start
	if len(past) < kv.StorageLen || h.some[counterOf(past)].Load() == 0 {
		return past
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	if x := h.at(past); x != nil {
		if now := h.tries.Load(); x.used.Load() != now {
			x.used.Store(now)
		}
		for _, e := range x.ends {
			if e.since <= snap {
				past = e.key
			}
		}
	}
	if span.End != nil && bytes.Compare(past, span.End) > 0 {
		return span.End
	}
	return past
}

// Dig looks how far there is no row behind the start of a span, and remembers it. The caller has a view open,
// which keeps the entries of aborted runs: without them their versions would count.
func (s *Set) Dig(ctx context.Context, span kv.Span) error {
	if len(span.Start) < kv.StorageLen || span.End == nil {
		return nil
	}
	if next := mvcc.NextStorage(span.Start); bytes.Compare(next, span.End) < 0 {
		span.End = next // commits look for holes in their keys' storages
	}
	x, known := s.holes.dig(span)
	if x == nil {
		return nil
	}
	// Commits from here on tell the hole; the iterator sees those before.
	end, err := s.emptyUpTo(ctx, known, span.End)
	if err == nil && s.Retention.IsFork(storageOf(span.Start)) {
		end, err = s.emptyInFork(ctx, known.key, end)
	}
	s.holes.dugTo(x, end, err == nil)
	return unlessDamage(err)
}

// emptyUpTo goes on from the end of a hole to the next row.
func (s *Set) emptyUpTo(ctx context.Context, from holeEnd, end []byte) (holeEnd, error) {
	to := holeEnd{from.since, end}
	it, err := s.Store.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly,
		LowerBound: store.AppendBare(nil, from.key), UpperBound: store.AppendBare(nil, end)})
	if err != nil {
		return to, store.Wrap("open iterator", err)
	}
	defer it.Close()
	n := 0
	for ok := it.First(); ok; {
		if n++; n%stopEvery == 0 && ctx.Err() != nil {
			return to, ctx.Err()
		}
		full := it.Key()
		ts, kind, versioned := store.Version(full)
		at, fate := s.Runs.Fate(ts, kind)
		if !versioned || fate == mvcc.Aborted {
			ok = it.Next()
			continue
		}
		stored, err := it.ValueAndErr()
		if err != nil {
			return to, store.Wrap("read value", err)
		}
		flags, _, _, err := mvcc.ParseValue(stored)
		if err != nil {
			return to, err
		}
		if fate == mvcc.InProgress || flags&mvcc.Deleted == 0 {
			to.key = bytes.Clone(full[:store.Split(full)-1])
			break
		}
		to.since = max(to.since, at)
		ok = it.NextPrefix()
	}
	return to, store.Wrap("read", it.Error())
}

// emptyInFork lowers the end of a hole to the first inherited row.
func (s *Set) emptyInFork(ctx context.Context, from []byte, end holeEnd) (holeEnd, error) {
	it, err := s.Reader.NewIter(kv.Span{Start: from, End: end.key}, mvcc.Sight{Snapshot: max(end.since, s.Slots.Safe())}, false)
	if err != nil {
		return end, err
	}
	it.Context = ctx
	found, err := it.Next()
	if found {
		key, _ := it.Row()
		end.key = bytes.Clone(key)
	}
	return end, errors.Join(err, it.Close())
}

func counterOf(key []byte) uint32 { return binary.BigEndian.Uint32(key) % writeCounters }

func (h *holes) at(start []byte) *hole {
	for _, x := range h.list {
		if bytes.Equal(x.start, start) {
			return x
		}
	}
	return nil
}

// dig begins a hole or goes on with one, from its last end; nil if somebody is at it, or all there can be
// are in use.
func (h *holes) dig(span kv.Span) (*hole, holeEnd) {
	h.mu.Lock()
	defer h.mu.Unlock()
	x := h.at(span.Start)
	switch {
	case x == nil:
		now := h.tries.Add(1)
		if len(h.list) == mostHoles {
			i := slices.IndexFunc(h.list, func(x *hole) bool { return x.dug == nil && now-x.used.Load() > holeRests })
			if i < 0 {
				return nil, holeEnd{}
			}
			h.drop(i)
		}
		x = &hole{start: bytes.Clone(span.Start)}
		x.used.Store(now)
		h.list = append(h.list, x)
		h.some[counterOf(x.start)].Add(1)
	case x.dug != nil:
		return nil, holeEnd{}
	}
	x.dug = bytes.Clone(span.End)
	if n := len(x.ends); n > 0 {
		return x, x.ends[n-1]
	}
	return x, holeEnd{key: x.start}
}

// dugTo gives a hole the end that was found, or a commit's since.
func (h *holes) dugTo(x *hole, end holeEnd, good bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if bytes.Compare(x.dug, end.key) < 0 {
		end.key = x.dug
	}
	x.dug = nil
	if i := slices.Index(h.list, x); i >= 0 && len(x.ends) == 0 && (!good || bytes.Equal(end.key, x.start)) {
		h.drop(i) // it begins with a row
		return
	}
	n := len(x.ends)
	switch {
	case !good || n > 0 && bytes.Compare(end.key, x.ends[n-1].key) <= 0:
	case n > 0 && x.ends[n-1].since == end.since:
		x.ends[n-1] = end
	case n == mostEnds:
		x.ends = append(slices.Delete(x.ends, 0, 1), end)
	default:
		x.ends = append(x.ends, end)
	}
}

func (h *holes) drop(i int) {
	h.some[counterOf(h.list[i].start)].Add(-1)
	h.list = slices.Delete(h.list, i, i+1)
}

// fill tells of what a commit has written.
func (h *holes) fill(c *Command) {
	if len(c.Runs) > 0 {
		h.clear()
		return
	}
	for i := range c.Installs {
		key := c.Installs[i].Key
		if h.some[counterOf(key)].Load() == 0 {
			continue
		}
		h.mu.Lock()
		for _, x := range h.list {
			if bytes.Compare(x.start, key) <= 0 {
				x.fill(key)
			}
		}
		h.mu.Unlock()
	}
}

// fill ends a hole at a key, which the caller may write again.
func (x *hole) fill(key []byte) {
	for k := range x.ends {
		if e := &x.ends[k]; bytes.Compare(e.key, key) > 0 {
			e.key = bytes.Clone(key)
		}
	}
	if bytes.Compare(x.dug, key) > 0 {
		x.dug = bytes.Clone(key)
	}
}

// clear forgets all holes. Who digs one keeps it to himself.
func (h *holes) clear() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(h.list) > 0 {
		h.drop(len(h.list) - 1)
	}
}
