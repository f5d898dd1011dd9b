package rangecache

import (
	"bytes"
	"slices"

	"github.com/RaduBerinde/btreemap"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// fill is a read of the store that will become a page. It begins at one end of its span, and the other end moves closer
// when a commit writes into the span. The span is guarded by the shard's lock.
type fill struct {
	kv.Span
	reverse bool // it begins at the span's end
}

// exclude shortens the fill so that it does not cover key.
func (f *fill) exclude(key []byte) {
	switch {
	case bytes.Compare(key, f.Start) < 0 || bytes.Compare(key, f.End) >= 0:
	case f.reverse:
		f.Start = successor(key)
	default:
		f.End = bytes.Clone(key)
	}
}

// successor returns the least key above another, in new memory.
func successor(key []byte) []byte { return append(append(make([]byte, 0, len(key)+1), key...), 0) }

// A fill costs about three times as much as the short scan that it serves, and pays only if its page is read again. So a
// storage earns one credit with each short scan of the store, and loses all with a long one. While the cache has room,
// any credit allows fills. In a full cache each costs fullCacheCost, which bounds the waste if pages are evicted unused.
const (
	maxCredit     = 64
	fullCacheCost = 32
	// A fill that gets nowhere, as among large rows, or that steps over more than maxFillSteps entries of the store, puts
	// its storage into debt.
	failedFillDebt = 256
	maxFillSteps   = 8 * threshold.RangePageKeys
)

// NoteRead records that a scan or a search has read so many rows of a storage from the store.
func (c *Cache) NoteRead(id kv.StorageID, rows int) {
	switch credit := &c.storage(id).credit; {
	case rows > threshold.MaxRangeScanRows:
		credit.Store(min(credit.Load(), 0))
	case credit.Load() < maxCredit:
		credit.Add(1)
	}
}

func (c *Cache) mayFill(id kv.StorageID) bool {
	credit, capacity := &c.storage(id).credit, c.capacity.Load()
	if c.size.Load() < capacity-capacity/8 {
		return credit.Load() > 0
	}
	if capacity == 0 || credit.Load() < fullCacheCost {
		return false
	}
	credit.Add(-fullCacheCost)
	return true
}

// Fill may add a page that begins at key, or if reverse is true, one that ends before key. It reports whether it has. The
// storage id must be committed, and inherit no rows. Tombstones at or below horizon are left out.
//
// The caller must have a view open, which keeps aborted large transactions on record in mvcc.Runs.
func (c *Cache) Fill(r *mvcc.Reader, id kv.StorageID, key []byte, reverse bool, horizon kv.Timestamp) (bool, error) {
	if !c.mayFill(id) {
		return false, nil
	}
	s := c.shard(id)
	c.storage(id).filled.Store(true)
	f, span := s.beginFill(id, key, reverse)
	if f == nil {
		return false, nil
	}
	p, steps, err := readPage(r, span, reverse, horizon)
	if err != nil {
		p = nil
	}
	if p == nil || bytes.Compare(p.Start, p.End) >= 0 || steps > maxFillSteps {
		c.storage(id).credit.Store(-int32(min(max(steps, failedFillDebt), 1<<20)))
	}
	added := c.endFill(s, f, p)
	c.Trim()
	return added, err
}

// beginFill registers a fill of the uncached span next to key, and returns that span. It returns nil if there is none.
func (s *shard) beginFill(id kv.StorageID, key []byte, reverse bool) (*fill, kv.Span) {
	f := &fill{id.Span(), reverse}
	if reverse {
		f.End = bytes.Clone(key)
	} else {
		f.Start = bytes.Clone(key)
	}
	s.Lock()
	defer s.Unlock()
	if s.pages == nil {
		s.pages = btreemap.New[[]byte, *page](treeDegree, bytes.Compare)
	}
	if !s.avoidPages(f) {
		return nil, kv.Span{}
	}
	s.fills = append(s.fills, f)
	return f, f.Span
}

// avoidPages shortens a fill so that it overlaps no page, and reports whether anything is left of it.
func (s *shard) avoidPages(f *fill) bool {
	if bytes.Compare(f.Start, f.End) >= 0 {
		return false
	}
	if !f.reverse {
		if next := s.overlapping(f.Span, 1); len(next) > 0 {
			f.End = next[0].Start
		}
	} else if p := s.last(btreemap.LT(f.End)); p != nil && bytes.Compare(p.End, f.Start) > 0 {
		f.Start = p.End
	}
	return bytes.Compare(f.Start, f.End) < 0
}

// endFill adds the part of p, which may be nil, that no commit and no other fill has reached meanwhile.
func (c *Cache) endFill(s *shard, f *fill, p *page) (added bool) {
	s.Lock()
	defer s.Unlock()
	s.fills = slices.DeleteFunc(s.fills, func(other *fill) bool { return other == f })
	if p == nil {
		return false
	}
	if bytes.Compare(p.Start, f.Start) > 0 {
		f.Start = p.Start
	}
	if bytes.Compare(p.End, f.End) < 0 {
		f.End = p.End
	}
	if !s.avoidPages(f) {
		return false
	}
	first, _ := p.search(f.Start)
	end, _ := p.search(f.End)
	p.Span, p.slots = f.Span, p.slots[first:end]
	c.replace(s, nil, []*page{p})
	return true
}

// readPage reads one end of a span from the store. It also returns the number of entries that it stepped over.
func readPage(r *mvcc.Reader, span kv.Span, reverse bool, horizon kv.Timestamp) (*page, int, error) {
	p := &page{data: make([]byte, 0, pageBytes)}
	covered, keys := fill{span, reverse}, 0
	steps, err := r.NewestVersions(span, reverse, maxFillSteps, func(key []byte, v *mvcc.Version) bool {
		if keys++; v == nil || !fits(key, v) || keys > threshold.RangePageKeys || len(p.data)+headerLen+len(key)+len(v.Value) > pageBytes {
			covered.exclude(key)
			return false
		}
		if v.Flags&mvcc.Deleted != 0 && v.TS <= horizon {
			p.floor = max(p.floor, v.TS)
		} else {
			p.slots = append(p.slots, p.appendRecord(key, v, olderUnknown))
		}
		return true
	})
	if reverse {
		slices.Reverse(p.slots)
	}
	if len(p.data) < pageBytes/2 {
		p.data = bytes.Clone(p.data)
	}
	p.Span = covered.Span
	return p, steps, err
}
