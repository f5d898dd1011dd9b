package txn

import (
	"bytes"
	"context"
	"slices"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// Compare implements kv.Forks. If the two storages were forked from a common ancestor, it examines only the keys that
// can differ: those written in a fork on the path from either side up to that ancestor, and those that the ancestor
// itself changed between the two timestamps at which the sides read it. Otherwise it scans both in full.
func (f forks) Compare(from, to kv.Revision) (kv.Differences, error) {
	c := &comparison{sides: [2]kv.Revision{from, to}}
	var paths [2][]mvcc.Point
	for i, side := range c.sides {
		if side.View != nil && side.Storage != side.Storage.Owner() { // large values must stay out of the row cache
			c.sides[i].View = &pinnedView{t: f.t, at: side.View.Snapshot()}
		}
		if side.View != nil {
			f.t.noteRead(side.View.Snapshot())
			paths[i] = f.t.db().ancestry(mvcc.Point{Storage: side.Storage, At: side.View.Snapshot()})
		}
	}
	for i, a := range paths[0] {
		k := slices.IndexFunc(paths[1], func(b mvcc.Point) bool { return b.Storage == a.Storage })
		if k < 0 {
			continue
		}
		since := max(f.t.db().pipeline.ChangedSince(min(a.At, paths[1][k].At)), mvcc.Inherited)
		c.scanChanges(f.t, from.View, paths[0][:i+1], since)
		c.scanChanges(f.t, to.View, paths[1][:k+1], since)
		return c, nil
	}
	c.whole = true
	for _, side := range c.sides {
		in := &cursor{done: side.View == nil}
		if !in.done {
			in.scan = side.View.Scan(side.Storage.Span(), kv.ScanOptions{})
		}
		c.cursors = append(c.cursors, in)
	}
	return c, nil
}

// comparison implements kv.Differences by a k-way merge.
type comparison struct {
	sides [2]kv.Revision
	// whole is set if the two sides have no common ancestor. There is then one cursor over all rows of each side.
	// Otherwise the cursors yield only the keys that may differ, and lookups fetches their values.
	whole    bool
	cursors  []*cursor
	lookups  [2]lookup
	fullKey  []byte
	result   kv.Difference
	advanced []*cursor // the cursors that are on the key returned last, and must move on next
}

// scanChanges adds cursors over the keys that may have changed on one side of the comparison. path leads from that
// side's storage up to the common ancestor. For each fork on it, the cursor covers all keys that the fork has written
// itself; for the ancestor, the keys changed after since.
func (c *comparison) scanChanges(t *txn, view kv.View, path []mvcc.Point, since kv.Timestamp) {
	for i, p := range path {
		if i > 0 {
			view = &pinnedView{t: t, at: p.At}
		}
		opts := kv.ScanOptions{Since: mvcc.Inherited, KeysOnly: true}
		if i == len(path)-1 {
			opts.Since = since
		}
		c.cursors = append(c.cursors, &cursor{scan: view.Scan(p.Storage.Span(), opts)})
	}
}

func (c *comparison) Next(ctx context.Context) (*kv.Difference, error) {
	for {
		key, err := c.nextKey(ctx)
		if key == nil || err != nil {
			return nil, err
		}
		var values [2][]byte
		for i := range c.sides {
			if values[i], err = c.value(ctx, i, key); err != nil {
				return nil, err
			}
		}
		if (values[0] == nil) != (values[1] == nil) || !bytes.Equal(values[0], values[1]) {
			c.result = kv.Difference{Key: key, From: values[0], To: values[1]}
			return &c.result, nil
		}
	}
}

// nextKey returns the least key of the cursors without its storage id, or nil at the end.
func (c *comparison) nextKey(ctx context.Context) (least []byte, err error) {
	for _, in := range c.advanced {
		in.row++
	}
	c.advanced = c.advanced[:0]
	for _, in := range c.cursors {
		if err := in.load(ctx); err != nil {
			return nil, err
		}
		if in.done {
			continue
		}
		key := in.batch.Key(in.row)[kv.StorageLen:]
		if order := bytes.Compare(key, least); least == nil || order < 0 {
			least, c.advanced = key, append(c.advanced[:0], in)
		} else if order == 0 {
			c.advanced = append(c.advanced, in)
		}
	}
	return least, nil
}

// value returns the value of the current key on one side, which is nil only if the key is absent.
func (c *comparison) value(ctx context.Context, side int, key []byte) (value []byte, err error) {
	var found bool
	if !c.whole {
		c.fullKey = append(kv.StoragePrefix(c.fullKey[:0], c.sides[side].Storage), key...)
		value, found, err = c.lookups[side].get(ctx, c.sides[side], c.fullKey)
	} else if in := c.cursors[side]; slices.Contains(c.advanced, in) {
		value, found = in.batch.Value(in.row), true
	}
	if found && value == nil {
		value = []byte{}
	}
	return value, err
}

func (c *comparison) Close() {
	for _, in := range append(c.cursors, &c.lookups[0].cursor, &c.lookups[1].cursor) {
		in.close()
	}
	c.cursors = nil
}

// lookup reads ascending keys: by point reads where they are sparse, and by a scan where they are dense.
type lookup struct {
	cursor
	pointReads int
}

func (l *lookup) get(ctx context.Context, of kv.Revision, key []byte) (value []byte, found bool, err error) {
	if l.scan == nil && l.pointReads == threshold.CompareLookups {
		l.scan, l.pointReads = of.View.Scan(kv.Span{Start: bytes.Clone(key), End: of.Storage.Span().End}, kv.ScanOptions{}), 0
	}
	for skipped := 0; l.scan != nil && skipped < threshold.CompareLookups; skipped++ {
		if err := l.load(ctx); err != nil || l.done {
			return nil, false, err
		}
		if order := bytes.Compare(l.batch.Key(l.row), key); order > 0 {
			return nil, false, nil
		} else if order == 0 {
			return l.batch.Value(l.row), true, nil
		}
		l.row++
	}
	l.close()
	l.pointReads++
	return of.View.Get(ctx, key)
}

// cursor reads a scan row by row.
type cursor struct {
	scan  kv.Scanner
	batch kv.Batch
	row   int
	done  bool
}

// load reads the next batch if the current one is used up, so that in.row is a valid index. At the end of the scan it
// sets in.done.
func (in *cursor) load(ctx context.Context) error {
	if in.done || in.row < in.batch.Len() {
		return nil
	}
	err := in.scan.Next(ctx, &in.batch, threshold.CompareBatchRows)
	in.row, in.done = 0, in.batch.Len() == 0
	return err
}

func (in *cursor) close() {
	if in.scan != nil {
		in.scan.Close()
		*in = cursor{}
	}
}
