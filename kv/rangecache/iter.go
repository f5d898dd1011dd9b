package rangecache

import (
	"bytes"
	"context"

	"datapunk/internal/meter"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// Iter iterates over the committed rows that a snapshot sees in a span of one storage, like an mvcc.Iter. It reads pages
// as far as they reach, and the rest of the span from the store.
type Iter struct {
	cache    *Cache
	reader   *mvcc.Reader
	storage  kv.StorageID
	snapshot kv.Timestamp
	horizon  kv.Timestamp // for tombstones; see Open
	reverse  bool
	ctx      context.Context

	bounds []byte  // the memory of span
	span   kv.Span // of the current pass
	rest   kv.Span // its part after the rows in queue

	data  []byte   // of the current page
	queue []uint32 // the offsets in data of the next rows
	array [maxQueue]uint32
	size  int // how many rows the next visit of a page queues
	key   []byte
	row   mvcc.Found

	stored  *mvcc.Iter // nil until it is first needed
	inStore bool       // the current pass continues in stored

	newest kv.Timestamp
	served int // rows from pages
	fills  int
	wasted int // tombstones that the current pass has stepped over, and their equivalent for empty pages
	// The range of the timestamps of these tombstones.
	firstDeletion, lastDeletion kv.Timestamp
}

const (
	// The queue starts short, since many scans want only their first row.
	minQueue, maxQueue = 4, 64
	// maxFills bounds what one scan invests in the cache.
	maxFills = 8
	// A pass that wastes more than maxWasted steps prunes the pages that it has read, as at the head of a queue.
	maxWasted, emptyPageSteps = 128, 16
)

// Open positions i before the first row of a span, for which Supports must hold. The snapshot must stay protected from
// garbage collection until Close. The iterator may drop tombstones at or below horizon, which must be durable, and at
// most the snapshot.
func (i *Iter) Open(c *Cache, r *mvcc.Reader, span kv.Span, snapshot, horizon kv.Timestamp, reverse bool) {
	i.cache, i.reader, i.storage, i.snapshot, i.horizon, i.reverse = c, r, kv.StorageOf(span.Start), snapshot, horizon, reverse
	i.begin(span)
}

// Supports reports whether a span lies within one storage that pages can describe.
func Supports(r *mvcc.Reader, span kv.Span) bool {
	if len(span.Start) < kv.StorageLen || len(span.End) < kv.StorageLen || kv.IsOverflow(span.Start) {
		return false
	}
	id, last := kv.StorageOf(span.Start), kv.StorageOf(span.End)
	return (last == id || last == id+1 && len(span.End) == kv.StorageLen) && id >= kv.FirstStorage && !r.Retention.Inherits(id)
}

func (i *Iter) begin(span kv.Span) {
	i.bounds = append(append(i.bounds[:0], span.Start...), span.End...)
	i.span = kv.Span{Start: i.bounds[:len(span.Start):len(span.Start)], End: i.bounds[len(span.Start):]}
	i.rest, i.queue, i.size, i.inStore, i.wasted = i.span, nil, minQueue, false, 0
	i.firstDeletion, i.lastDeletion = i.horizon, 0
}

// SetContext sets the context that can cancel a move.
func (i *Iter) SetContext(ctx context.Context) {
	if i.ctx = ctx; i.stored != nil {
		i.stored.SetContext(ctx)
	}
}

// advance is called when the queue is empty. It queues more rows, or switches to the store, or reaches the span's end.
func (i *Iter) advance() error {
	if err := i.reader.Store.Unreadable(); err != nil {
		return err
	}
	for len(i.queue) == 0 && bytes.Compare(i.rest.Start, i.rest.End) < 0 {
		covered, usable := i.visitPage()
		if usable {
			continue
		}
		if !covered && i.fills < maxFills {
			i.fills++
			from := i.rest.Start
			if i.reverse {
				from = i.rest.End
			}
			// After an error the store is read as usual, which fails only if the damage lies within the span.
			if added, _ := i.cache.Fill(i.reader, i.storage, from, i.reverse, i.horizon); added {
				continue
			}
		}
		return i.enterStore()
	}
	return nil
}

// visitPage queues the next rows from the page that covers the start of i.rest. usable is false if there is no such page, or
// if it lacks the version that the snapshot sees of the next key.
func (i *Iter) visitPage() (covered, usable bool) {
	s := i.cache.shard(i.storage)
	s.RLock()
	defer s.RUnlock()
	var p *page
	if i.reverse {
		p = s.before(i.rest.End)
	} else {
		p = s.containing(i.rest.Start)
	}
	if p == nil || p.floor > i.snapshot {
		s.misses.Add(1)
		return p != nil, false
	}
	p.touch()
	first, end := 0, len(p.slots)
	if bytes.Compare(i.rest.Start, p.Start) > 0 {
		first, _ = p.search(i.rest.Start)
	}
	if bytes.Compare(i.rest.End, p.End) < 0 {
		end, _ = p.search(i.rest.End)
	}
	i.data, i.queue = p.data, i.array[:0]
	slot, step, n := first, 1, 0
	if i.reverse {
		slot, step = end-1, -1
	}
	for ; n < end-first && len(i.queue) < i.size; slot, n = slot+step, n+1 {
		at := p.visible(slot, i.snapshot)
		if at == olderUnknown {
			break
		} else if at == olderNone {
			continue
		}
		r := record(p.data[at:])
		if i.newest = max(i.newest, r.ts()); !r.deleted() {
			i.queue = append(i.queue, at)
		} else if p.record(slot).obsolete(i.horizon) {
			i.wasted++
			i.firstDeletion, i.lastDeletion = min(i.firstDeletion, r.ts()), max(i.lastDeletion, r.ts())
		}
	}
	switch {
	case n >= end-first && i.reverse:
		i.rest.End = p.Start
	case n >= end-first:
		i.rest.Start = p.End
	case n == 0:
		s.misses.Add(1)
		return true, false
	case i.reverse:
		i.rest.End = p.record(slot + 1).key()
	default:
		i.rest.Start = p.record(slot).key()
	}
	if len(p.slots) == 0 {
		i.wasted += emptyPageSteps
	}
	i.size = min(4*i.size, maxQueue)
	s.hits.Add(1)
	i.reader.Meter.Add(meter.Hits, 1)
	return true, true
}

// enterStore continues the current pass in the store.
func (i *Iter) enterStore() (err error) {
	if i.stored != nil {
		i.stored.Again(i.rest)
	} else if i.stored, err = i.reader.NewIter(i.rest, mvcc.Visibility{Snapshot: i.snapshot}, i.reverse); err != nil {
		return err
	}
	i.stored.SetContext(i.ctx)
	i.inStore = true
	return nil
}

// Next moves to the next row in the iterator's direction.
func (i *Iter) Next() (bool, error) {
	if len(i.queue) == 0 && !i.inStore {
		if err := i.advance(); err != nil {
			return false, err
		}
	}
	if i.inStore {
		return i.stored.Next()
	} else if len(i.queue) == 0 {
		return false, nil
	}
	r := record(i.data[i.queue[0]:])
	i.key, i.row = r.key(), mvcc.Found{OK: true, Value: r.value(), TS: r.ts()}
	i.queue = i.queue[1:]
	i.served++
	return true, nil
}

// Row returns the current key and version, which are valid until the next move.
func (i *Iter) Row() (key []byte, row *mvcc.Found) {
	if i.inStore {
		return i.stored.Row()
	}
	return i.key, &i.row
}

// Fill appends up to limit rows to a batch, going forward, and reports whether the span has ended.
func (i *Iter) Fill(b *kv.Batch, limit int) (end bool, err error) {
	for !i.inStore && !b.Full(limit) {
		if len(i.queue) == 0 {
			i.size = min(max(i.size, limit-b.Len()), maxQueue)
			if err := i.advance(); err != nil || len(i.queue) == 0 && !i.inStore {
				return err == nil, err
			}
			continue
		}
		r := record(i.data[i.queue[0]:])
		b.Append(r.key(), r.value())
		i.queue = i.queue[1:]
		i.served++
	}
	if i.inStore {
		return i.stored.Fill(b, limit)
	}
	return false, nil
}

// CanMove reports whether Again accepts a span.
func (i *Iter) CanMove(span kv.Span) bool {
	return Supports(i.reader, span) && kv.StorageOf(span.Start) == i.storage
}

// Again positions the iterator before the first row of another span.
func (i *Iter) Again(span kv.Span) {
	i.endPass()
	i.begin(span)
}

// endPass prunes the pages that the current pass has read, if they were mostly empty. The newer half of the tombstones
// stays: concurrent scans with slightly older snapshots need them, and would otherwise step over all dead entries in the store.
func (i *Iter) endPass() {
	if i.wasted <= maxWasted {
		return
	}
	read := kv.Span{Start: i.span.Start, End: i.rest.Start}
	if i.reverse {
		read = kv.Span{Start: i.rest.End, End: i.span.End}
	}
	if bytes.Compare(read.Start, read.End) < 0 {
		i.cache.prune(read, min(i.lastDeletion, i.firstDeletion/2+i.lastDeletion/2+1))
	}
}

// Close closes the iterator.
func (i *Iter) Close() error {
	i.endPass()
	if i.stored == nil {
		return nil
	}
	i.cache.NoteRead(i.storage, i.Passed())
	return i.stored.Close()
}

// Newest returns the newest commit timestamp among the rows and tombstones read so far.
func (i *Iter) Newest() kv.Timestamp {
	if i.stored == nil {
		return i.newest
	}
	return max(i.newest, i.stored.Newest())
}

// Passed returns how many entries the iterator has passed. Dead ones count only in the store.
func (i *Iter) Passed() int {
	if i.stored == nil {
		return i.served
	}
	return i.served + i.stored.Passed()
}

// TooNew returns how many of these were newer than the snapshot.
func (i *Iter) TooNew() int {
	if i.stored == nil {
		return 0
	}
	return i.stored.TooNew()
}

// Reached returns the iterator's current key, or nil at an end.
func (i *Iter) Reached() []byte {
	switch {
	case i.inStore:
		return i.stored.Reached()
	case len(i.queue) > 0:
		return record(i.data[i.queue[0]:]).key()
	case bytes.Compare(i.rest.Start, i.rest.End) >= 0:
		return nil
	case i.reverse:
		return i.rest.End
	}
	return i.rest.Start
}

// UpdateMeter adds the iterator's reads of the store to the reader's meter.
func (i *Iter) UpdateMeter() {
	if i.stored != nil {
		i.stored.UpdateMeter()
	}
}
