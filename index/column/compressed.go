package column

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/types"
)

// Decoder implements kv.Decoder. The zero value works, but caches nothing before Tables.Use.
type Decoder struct {
	cache    atomic.Pointer[Cache]
	tables   atomic.Pointer[Tables]
	storages sync.Map // kv.StorageID → *compressed
}

// Attach implements kv.Decoder.
func (d *Decoder) Attach(id kv.StorageID, values kv.OverflowReader) kv.Segments {
	c := &compressed{decoder: d, storage: id, values: values}
	d.storages.Store(id, c)
	return c
}

// Detach implements kv.Decoder.
func (d *Decoder) Detach(id kv.StorageID) { d.storages.Delete(id) }

// find returns nil unless a storage is compressed. The Decoder may be nil.
func (d *Decoder) find(id kv.StorageID) *compressed {
	if d == nil {
		return nil
	}
	found, _ := d.storages.Load(id)
	c, _ := found.(*compressed)
	return c
}

// compressed is a compressed storage.
type compressed struct {
	decoder *Decoder
	storage kv.StorageID
	values  kv.OverflowReader
	listed  atomic.Pointer[directory]
	table   atomic.Pointer[Table]
}

func (c *compressed) directory() (*directory, error) {
	if d := c.listed.Load(); d != nil {
		return d, nil
	}
	d, err := readDirectory(c.values, c.storage, kv.DirectoryKey(c.storage))
	if d == nil {
		return nil, cmp.Or(err, error(kv.ErrCorrupt))
	}
	c.listed.Store(d)
	return d, nil
}

// SinceCompression is the kv.ScanOptions.Since of all changes to compressed segments: every version that their storage has is one.
const SinceCompression kv.Timestamp = 1

// scanned returns the segments for a Scan.
func (c *compressed) scanned() (*Table, error) {
	if t := c.table.Load(); t != nil {
		return t, nil
	}
	d, err := c.directory()
	if err != nil || len(d.segments) == 0 {
		return nil, err
	}
	c.table.CompareAndSwap(nil, &Table{Since: SinceCompression, Numbered: d.content == numberedRows, Segments: d.segments, cache: c.decoder.cache.Load(), source: c})
	return c.table.Load(), nil
}

// column returns a block of a segment, expanded.
func (c *compressed) column(s *Segment, block int) (column *Column, err error) {
	cache := c.decoder.cache.Load()
	if column, _ = cache.get(s.name(block, none)).(*Column); column != nil {
		return column, nil
	}
	d, err := c.directory()
	if err != nil {
		return nil, err
	}
	if d.content == indexEntries || d.content == keyedRows && block == 0 {
		return c.joinFields(d, s, block)
	}
	t := types.Int8
	if 0 < block && block <= len(d.columns) {
		t = d.columns[block-1]
	}
	err = s.readBlock(c.values, block, func(value []byte) (err error) {
		column, err = (&coldReader{rest: value}).column(t, s.Rows)
		return err
	})
	if err == nil {
		cache.put(s.name(block, none), column, column.size)
	}
	return column, err
}

// joinFields caches the keys of a segment, and the values if it is an index's. It returns the block of these that is asked for.
func (c *compressed) joinFields(d *directory, s *Segment, block int) (*Column, error) {
	var fields []field
	var keyFields uint64
	open := func(column int) (*Column, error) {
		if column == 0 || column > len(d.columns) {
			return nil, kv.ErrCorrupt
		}
		return c.column(s, column)
	}
	err := s.readBlock(c.values, 0, func(value []byte) error {
		r := coldReader{rest: value}
		count := r.number()
		if keyFields = r.number(); r.bad || keyFields > count {
			return kv.ErrCorrupt
		}
		for range count {
			f, err := r.field(fields, s.Rows, open)
			if fields = append(fields, f); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	parts := [][]field{fields[:keyFields]}
	if d.content == indexEntries {
		parts = append(parts, fields[keyFields:])
	}
	var wanted *Column
	for i, part := range parts {
		column, err := join(part, s.Rows)
		if err != nil {
			return nil, err
		}
		if c.decoder.cache.Load().put(s.name(i, none), column, column.size); i == block {
			wanted = column
		}
	}
	return wanted, nil
}

// Use gives the decoder of the store the node's cache, and makes its tables known here.
func (t *Tables) Use(decoder kv.Decoder) {
	if t.decoder, _ = decoder.(*Decoder); t.decoder != nil {
		t.decoder.cache.Store(&t.Cache)
		t.decoder.tables.Store(t)
	}
}

// IsCompressed reports whether a storage has rows that exist only in segments.
func (t *Tables) IsCompressed(rows kv.StorageID) bool { return t.decoder.find(rows) != nil }

// Compressed returns the segments of a compressed table, which are valid for every snapshot, or nil.
func (t *Tables) Compressed(rows kv.StorageID) (*Table, error) {
	if c := t.decoder.find(rows); c != nil {
		return c.scanned()
	}
	return nil, nil
}

// Salvage removes the segments that lack a block from a compressed storage, which nobody else may use. It returns the number of their
// rows, or -1 if all are lost with both directories.
func (t *Tables) Salvage(txn kv.Txn, id kv.StorageID) (lost int64, err error) {
	c := t.decoder.find(id)
	if c == nil {
		return 0, nil
	}
	d, err := readDirectory(txn, id, kv.DirectoryKey(id))
	if d == nil && err == nil {
		d, err = readDirectory(txn, id, spareDirectoryKey(id))
	}
	if err != nil {
		return 0, err
	} else if d == nil {
		d, lost = &directory{content: numberedRows}, -1
	}
	kept := &directory{Summary: Summary{RawBytes: d.RawBytes, Bytes: d.Bytes, Made: d.Made}, content: d.content, columns: d.columns, dropped: d.dropped}
	for i, s := range d.segments {
		for _, block := range d.blocks() {
			err = cmp.Or(err, s.readBlock(txn, block, func([]byte) error { return nil }))
		}
		if errors.Is(err, kv.ErrCorrupt) {
			lost, err = lost+int64(s.Rows), nil
		} else {
			kept.add(s, d.last[i])
		}
	}
	if err != nil {
		return 0, err
	}
	c.listed.Store(kept)
	c.table.Store(nil)
	return lost, errors.Join(txn.Put(kv.DirectoryKey(id), kept.encode()), txn.Put(spareDirectoryKey(id), kept.encode()))
}
