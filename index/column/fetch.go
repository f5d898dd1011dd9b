package column

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Fetch reads some columns of the rows with given keys, in any order, from a table's segments.
type Fetch struct {
	// Others lists the positions of the keys whose rows are not in the segments, or have changed since.
	Others []int32

	scan    Scan
	rows    []int32 // for each key, within its segment, or -1
	parts   []fetchPart
	changes kv.Batch
	changed map[string]bool
	scratch []int32
}

// fetchPart lists the positions of the keys that lie in one segment.
type fetchPart struct {
	segment   int
	positions []int32
}

// NewFetch is for a table whose keys have a prefix. It must be closed.
func NewFetch(t *Table, view kv.View, prefix []byte) *Fetch {
	return &Fetch{scan: Scan{table: t, view: view, prefix: prefix}, changed: map[string]bool{}}
}

// Find locates the rows of at most vector.Size keys. It reports false if that does not pay, since fewer than perSegment
// lie in a segment on average, or if a segment has fewer columns than given.
func (f *Fetch) Find(ctx context.Context, keys [][]byte, columns, perSegment int) (bool, error) {
	t := f.scan.table
	f.rows, f.parts, f.Others = f.rows[:0], f.parts[:0], f.Others[:0]
	part := -1
	for i, key := range keys {
		segment := t.Holder(f.scan.behind(key))
		if part < 0 || f.parts[part].segment != segment {
			part = slices.IndexFunc(f.parts, func(p fetchPart) bool { return p.segment == segment })
		}
		if part < 0 {
			if part = len(f.parts); (part+1)*perSegment > len(keys) || t.Segments[segment].Columns < columns {
				return false, nil
			}
			f.parts = append(f.parts, fetchPart{segment: segment})
		}
		f.parts[part].positions, f.rows = append(f.parts[part].positions, int32(i)), append(f.rows, -1)
	}
	if !t.Numbered {
		cmp.Or(t.base, t).searches.Add(int64(len(keys)))
	}
	var low, high []byte
	for i := range f.parts {
		p := &f.parts[i]
		stored, err := f.open(ctx, p, 0, keyType(t))
		if err != nil {
			return false, err
		}
		for _, at := range p.positions {
			key := keys[at]
			if f.rows[at] = stored.locate(f.scan.behind(key)); f.rows[at] < 0 {
				continue
			}
			if low == nil || bytes.Compare(key, low) < 0 {
				low = key
			}
			if bytes.Compare(key, high) > 0 {
				high = key
			}
		}
	}
	if low == nil {
		return false, nil
	}
	return f.leaveChanged(ctx, keys, kv.Span{Start: bytes.Clone(low), End: append(bytes.Clone(high), 0)})
}

// Searched reports whether fetches have searched the segments for so many keys that reading all rows would have cost less.
func (t *Table) Searched() bool { return cmp.Or(t.base, t).searches.Load() > int64(t.Rows()/8) }

// locate returns the row that has a key, or -1. Row numbers mostly have no gaps.
func (c *Column) locate(key []byte) int32 {
	if c.t.Phys == types.Int64 && len(key) == 8 {
		number := int64(binary.BigEndian.Uint64(key))
		if row := number - c.packed.at(0); 0 <= row && row < int64(c.count) && c.packed.at(int(row)) == number {
			return int32(row)
		}
	}
	if row, found := c.find(key, 0, c.count); found {
		return int32(row)
	}
	return -1
}

// leaveChanged completes Others. It reports false if the span of the keys has more changes than there are keys.
func (f *Fetch) leaveChanged(ctx context.Context, keys [][]byte, span kv.Span) (bool, error) {
	if few, err := f.findChanged(ctx, span, len(keys)); !few {
		return false, err
	}
	for i := range f.parts {
		f.parts[i].positions = slices.DeleteFunc(f.parts[i].positions, func(at int32) bool {
			other := f.rows[at] < 0 || f.changed[string(keys[at])]
			if other {
				f.Others = append(f.Others, at)
			}
			return other
		})
	}
	return true, nil
}

func (f *Fetch) findChanged(ctx context.Context, span kv.Span, limit int) (few bool, err error) {
	clear(f.changed)
	t := f.scan.table
	if view, ok := kv.As[kv.VersionedView](f.scan.view); ok && t.source == nil {
		if last, own := view.StorageVersion(kv.StorageOf(span.Start)); !own && 0 < last && last <= t.Since { // 0: not since the start
			return true, nil
		}
	}
	scan := f.scan.view.Scan(span, kv.ScanOptions{Since: t.Since})
	defer scan.Close()
	for len(f.changed) <= limit {
		if err := scan.Next(ctx, &f.changes, limit+1); err != nil || f.changes.Len() == 0 {
			return err == nil, err
		}
		for i := range f.changes.Len() {
			f.changed[string(f.changes.Key(i))] = true
		}
	}
	return false, nil
}

func (f *Fetch) open(ctx context.Context, p *fetchPart, column int, t *types.Type) (*Column, error) {
	f.scan.segment = p.segment
	return f.scan.open(ctx, column, t)
}

// Read fills an empty vector with a column, at the positions of all keys but Others.
func (f *Fetch) Read(ctx context.Context, column int, out *vector.Vector) error {
	for i := range f.parts {
		p := &f.parts[i]
		if len(p.positions) == 0 {
			continue
		}
		c, err := f.open(ctx, p, column, out.Type)
		if err != nil {
			return err
		}
		switch phys := out.Type.Phys; {
		case len(p.positions) == len(f.rows):
			return c.Read(out, Place{List: f.rows}, len(f.rows), p.positions)
		case phys == types.Int32 || phys == types.Int64 || phys == types.Float64:
			err = c.Read(out, Place{List: f.rows}, len(f.rows), p.positions)
			out.Uncode()
		default: // the values may refer to the memory or the scale of their segment
			err = f.copyValues(c, p, out)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *Fetch) copyValues(c *Column, p *fetchPart, out *vector.Vector) error {
	f.scratch = f.scratch[:0]
	for _, at := range p.positions {
		f.scratch = append(f.scratch, f.rows[at])
	}
	n := len(f.scratch)
	values := vector.New(out.Type, n)
	if err := c.Read(values, Place{List: f.scratch}, n, vector.Sequence(nil, n)); err != nil {
		return err
	}
	values.Uncode()
	for i, at := range p.positions {
		if values.Null(i) {
			out.SetNull(int(at))
		} else {
			out.Set(int(at), values, i)
		}
	}
	return nil
}

// Close releases what the fetch has open in the store.
func (f *Fetch) Close() { f.scan.Close() }
