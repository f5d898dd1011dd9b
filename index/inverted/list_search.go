package inverted

import (
	"bytes"
	"context"
	"slices"

	"datapunk/index"
	"datapunk/kv"
	"datapunk/types/term"
	"datapunk/types/vector"
)

// contents is what a view has of an index, apart from its blocks and direct entries.
type contents struct {
	manifest
	added   []rowTerms        // the pending additions that are not removed
	removed map[string]uint64 // rows with pending removals, and the last epoch of these
	crowded []uint64          // the epochs whose removals are too many for that, and are looked up
	direct  bool              // there are direct entries
	read    int               // pending entries

	// The third search of the same view inverts the additions in memory.
	searches int
	inverted manifest
	blocks   map[string][]byte
}

// readContents scans up to the end of the pending entries, and so conflicts with all writers under SERIALIZABLE: either
// that scan or the one of the direct entries covers a key of each change that matters.
func (x *Lists) readContents(ctx context.Context, r *index.Reading) (c *contents, err error) {
	c = new(contents)
	if c.manifest, err = x.readManifest(ctx, r.Get); err != nil {
		return nil, err
	}
	var scan kv.Scanner
	defer func() {
		if scan != nil {
			scan.Close()
		}
	}()
	spans := make([]kv.Span, 0, len(c.old)+1)
	for _, e := range c.old {
		spans = append(spans, x.epochSpan(e))
	}
	spans = append(spans, kv.Span{Start: x.numberedKey(tagPending, c.epoch, 0), End: x.key(tagDirect+1, nil)})
	var epochs []uint64 // of c.added
	for len(spans) > 0 {
		if scan == nil || !scan.Again(spans[0]) {
			if scan != nil {
				scan.Close()
			}
			scan = r.Open(spans[0], kv.ScanOptions{})
		}
		resume, err := x.readPending(ctx, scan, c, &epochs)
		if err != nil {
			return nil, err
		} else if spans[0].Start = resume; resume == nil {
			spans = spans[1:]
		}
	}
	live := c.added[:0]
	for i, a := range c.added {
		if removed, err := x.isRemoved(ctx, r.Get, c, a.row, epochs[i]+1); err != nil {
			return nil, err
		} else if !removed {
			live = append(live, a)
		}
	}
	c.added = live
	return c, nil
}

// Pending counts the rows that a view has in pending additions.
func (x *Lists) Pending(ctx context.Context, view kv.View) (w Work, err error) {
	c, err := x.readContents(ctx, &index.Reading{Open: view.Scan, Get: view.Get})
	if err != nil {
		return w, err
	}
	for _, a := range c.added {
		w.Entries, w.Bytes = w.Entries+1, w.Bytes+pendingHeader+len(a.row)+len(a.terms)
	}
	return w, nil
}

// readPending reads a span up to the first direct entry. If it meets too many removals, it returns the key after them.
func (x *Lists) readPending(ctx context.Context, scan kv.Scanner, c *contents, epochs *[]uint64) (resume []byte, err error) {
	for limit := 1; ; limit = min(16*limit, vector.Size) {
		var batch kv.Batch // c keeps its memory
		if err := scan.Next(ctx, &batch, limit); err != nil || batch.Len() == 0 {
			return nil, err
		}
		for i := range batch.Len() {
			key := batch.Key(i)
			if c.direct = key[kv.StorageLen] == tagDirect; c.direct {
				return nil, nil
			} else if len(key) < pendingHeader {
				return nil, kv.ErrCorrupt
			}
			c.read++
			switch epoch, kind, row := parsePendingKey(key); {
			case kind == addition:
				c.added, *epochs = append(c.added, rowTerms{row, batch.Value(i)}), append(*epochs, epoch)
			case len(c.removed) >= x.heldRemovals:
				c.crowded = append(c.crowded, epoch)
				return x.pendingKey(epoch, addition, nil), nil
			case c.removed == nil:
				c.removed = map[string]uint64{string(row): epoch}
			default:
				c.removed[string(row)] = epoch
			}
		}
	}
}

// isRemoved reports whether a row has a pending removal in some epoch or a later one.
func (x *Lists) isRemoved(ctx context.Context, get getter, c *contents, row []byte, since uint64) (bool, error) {
	if epoch, found := c.removed[string(row)]; found && epoch >= since {
		return true, nil
	}
	for _, epoch := range c.crowded {
		if epoch < since {
			continue
		} else if _, found, err := get(ctx, x.pendingKey(epoch, removal, row)); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// Search implements index.Searched.
func (x *Lists) Search(r index.Reading, lists [][]index.Condition) kv.Scanner {
	q := x.request(r, lists)
	if q.Any == nil {
		return nil
	}
	return x.search(r, q)
}

func (x *Lists) search(r index.Reading, q request) kv.Scanner {
	p := q.predicate()
	if p.holds(nil) { // the index does not have the rows without terms
		q.Any = []conjunction{{All: []demand{{Query: new(term.Query)}}}}
		return q.search(r.Open)
	}
	q.Index = x.key(tagDirect, nil)
	return &listSearch{x: x, reading: r, direct: q, predicate: p}
}

// listSearch evaluates a predicate on each part of the index by itself, and unites the results.
type listSearch struct {
	x         *Lists
	reading   index.Reading
	direct    request
	predicate predicate
	started   *search
}

func (s *listSearch) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	if s.started == nil {
		if err := s.start(ctx); err != nil {
			return err
		}
	}
	return s.started.Next(ctx, batch, limit)
}

func (*listSearch) Again(kv.Span) bool { return false }

func (s *listSearch) Close() {
	if s.started != nil {
		s.started.Close()
	}
}

// manyPending is the number of pending entries that cost a search more than all else.
const manyPending = 32

func (s *listSearch) contents(ctx context.Context) (*contents, error) {
	r := &s.reading
	if r.Kept != nil && *r.Kept != nil {
		return (*r.Kept).(*contents), nil
	}
	c, err := s.x.readContents(ctx, r)
	if err != nil {
		return nil, err
	}
	if r.Kept != nil {
		*r.Kept = c
	}
	if c.read >= manyPending && r.Backlogged != nil {
		r.Backlogged()
	}
	return c, nil
}

func (s *listSearch) start(ctx context.Context) error {
	x, way := s.x, course{s.reading.Back}
	c, err := s.contents(ctx)
	if err != nil {
		return err
	}
	sources, err := s.pending(ctx, c)
	if err != nil {
		return err
	}
	stored, err := s.segments(ctx, s.reading.Get, c.segments)
	if err != nil {
		return err
	}
	result := &search{postings: postings{course: way, open: s.reading.Open}}
	if c.direct {
		result = s.direct.search(s.reading.Open)
		if sources == nil && stored == nil {
			s.started = result
			return nil
		}
		sources = append(sources, &unremoved{course: way, of: result.root}) // which is then asked only once for each row
	}
	if stored != nil && (c.removed != nil || c.crowded != nil) {
		live := &unremoved{course: way, of: result.either(stored), removed: c.removed}
		for _, epoch := range c.crowded {
			live.crowded = append(live.crowded, &posts{postings: &result.postings, prefix: x.pendingKey(epoch, removal, nil)})
		}
		stored = []posting{live}
	}
	result.root, s.started = result.either(append(sources, stored...)), result
	return nil
}

// pending searches the pending additions.
func (s *listSearch) pending(ctx context.Context, c *contents) (_ []posting, err error) {
	if c.searches++; c.searches > 2 && len(c.added) > 0 && c.blocks == nil {
		blocks, m := map[string][]byte{}, manifest{}
		err := s.x.addSegment(ctx, &m, c.added, func(key, value []byte) error {
			blocks[string(key)] = bytes.Clone(value)
			return nil
		})
		if err != nil {
			return nil, err
		}
		c.blocks, c.inverted = blocks, m
	}
	if c.blocks != nil {
		return s.segments(ctx, func(_ context.Context, key []byte) ([]byte, bool, error) {
			value, found := c.blocks[string(key)]
			return value, found, nil
		}, c.inverted.segments)
	}
	var rows, terms [][]byte
	for _, a := range c.added {
		if terms, err = splitTerms(terms[:0], a.terms); err != nil {
			return nil, err
		} else if s.predicate.holds(terms) {
			rows = append(rows, a.row)
		}
	}
	if rows == nil {
		return nil, nil
	}
	if slices.SortFunc(rows, bytes.Compare); s.reading.Back {
		slices.Reverse(rows)
	}
	return []posting{&gathered{postings: &postings{course: course{s.reading.Back}}, keys: rows, read: true}}, nil
}

// segments returns a posting for each segment in which the predicate finds a row.
func (s *listSearch) segments(ctx context.Context, get getter, segments []segment) (found []posting, err error) {
	r := &blockReader{x: s.x, ctx: ctx, get: get}
	for _, segment := range segments {
		scan := segmentScan{r.open(segment), s.reading.Back}
		rows := &segmentRows{segmentScan: scan, ranks: scan.ranksOf(&s.predicate)}
		if rows.advance(0); rows.row != nil {
			found = append(found, rows)
		}
	}
	return found, r.err
}

// segmentRows are the rows of a segment that meet a predicate. It steps through them, since only unions ask it.
type segmentRows struct {
	segmentScan
	ranks ranks
	rank  int32
	row   []byte // nil at the end
}

func (s *segmentRows) advance(from int32) {
	for s.row = nil; s.row == nil && s.err == nil; from = s.rank + 1 {
		if s.rank = s.ranks.seek(from); s.rank == noRank {
			return
		} else if ordinal := int(s.flip(s.rank)); !s.isDeleted(ordinal) {
			s.row = s.rowKey(ordinal)
		}
	}
}

func (s *segmentRows) next(ctx context.Context, from []byte) ([]byte, error) {
	for s.row != nil && !(course{s.back}).reached(s.row, from) {
		s.ctx = ctx
		s.advance(s.rank + 1)
	}
	return s.row, s.err
}

func (*segmentRows) close() {}

// unremoved leaves out the rows that have pending removals.
type unremoved struct {
	course
	of      posting
	removed map[string]uint64
	crowded []posting
	row     []byte // the last result
	ended   bool
	place   []byte
}

func (u *unremoved) next(ctx context.Context, from []byte) (_ []byte, err error) {
	for !u.ended && (u.row == nil || !u.reached(u.row, from)) {
		if u.row, err = u.of.next(ctx, from); u.row == nil || err != nil {
			u.ended = err == nil
			return nil, err
		}
		_, removed := u.removed[string(u.row)]
		for i := 0; i < len(u.crowded) && !removed; i++ {
			u.place = u.at(u.place, u.row)
			key, err := u.crowded[i].next(ctx, u.place)
			if err != nil {
				return nil, err
			}
			removed = key != nil && bytes.Equal(key, u.row)
		}
		if !removed {
			break
		}
		u.place = u.behind(u.place, u.row)
		from = u.place
	}
	return u.row, nil
}

func (u *unremoved) close() {
	u.of.close()
	closeAll(u.crowded)
}
