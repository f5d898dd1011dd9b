// Package asof shows a table to a snapshot that is older than its compression (decision 105).
//
// Compression copies the last rows of a table to a new storage, without their history. An older snapshot reads and
// writes that storage too, but needs two corrections, which follow from the changes that the former storage has had since
// the snapshot. It must not see the rows that those transactions wrote, and it must see the rows that they replaced.
// Indexes are not corrected, so its plans use none (desc.Relation.At).
package asof

import (
	"bytes"
	"context"
	"encoding/binary"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// CopiedVersion is the timestamp of copied rows that are not in segments. Every snapshot sees it.
const CopiedVersion kv.Timestamp = 2

// Writers are the transactions that a snapshot does not see, and whose rows may have been copied. The zero value is
// empty. It is filled as needed, and is valid for all views of that snapshot.
type Writers struct {
	snapshot kv.Timestamp
	xmins    map[uint32]bool
	searched map[uint32]bool // former storages
}

func (w *Writers) wrote(row []byte) bool {
	h, ok := rowcodec.ReadHeader(row)
	return ok && w.xmins[h.XMin]
}

// View corrects a view. It has no capabilities, since they would bypass it.
type View struct {
	kv.View
	ctx     context.Context
	txn     kv.Txn
	catalog catalog.Snapshot
	writers *Writers
	tables  map[kv.StorageID]*desc.Relation
}

// New returns a view that corrects those of some tables that were copied after its snapshot.
func New(ctx context.Context, txn kv.Txn, view kv.View, c catalog.Snapshot, tables []*desc.Relation, w *Writers) *View {
	if w.snapshot != view.Snapshot() {
		*w = Writers{view.Snapshot(), map[uint32]bool{}, map[uint32]bool{}}
	}
	v := &View{View: view, ctx: ctx, txn: txn, catalog: c, writers: w, tables: map[kv.StorageID]*desc.Relation{}}
	for _, r := range tables {
		if v.formers(r) != nil {
			v.tables[kv.StorageID(r.Storage)] = r
		}
	}
	return v
}

// Corrects reports whether a storage may only be read through the view.
func (v *View) Corrects(id kv.StorageID) bool { return v.tables[id] != nil }

func (v *View) formers(r *desc.Relation) []uint32 { return r.CopiedSince(uint64(v.Snapshot())) }

func (v *View) changes(former uint32) kv.Scanner {
	return v.txn.LatestScan(kv.StorageID(former).Span(), kv.ScanOptions{Since: v.Snapshot()})
}

// replaced returns the row that the snapshot has under a key of a former storage, if that is not the latest one.
func (v *View) replaced(ctx context.Context, key, latest []byte) (row []byte, changed bool, err error) {
	row, found, err := v.View.Get(ctx, key)
	if !found {
		return nil, true, err
	}
	return row, !bytes.Equal(row, latest), err
}

// findWriters adds those of a table.
func (v *View) findWriters(ctx context.Context, r *desc.Relation) error {
	for _, former := range v.formers(r) {
		if !v.writers.searched[former] {
			if err := v.search(ctx, former); err != nil {
				return err
			}
			v.writers.searched[former] = true
		}
	}
	return nil
}

func (v *View) search(ctx context.Context, former uint32) error {
	scan := v.changes(former)
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(ctx, batch, vector.Size); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			h, ok := rowcodec.ReadHeader(batch.Value(i))
			if !ok || v.writers.xmins[h.XMin] {
				continue
			}
			if _, changed, err := v.replaced(ctx, batch.Key(i), batch.Value(i)); err != nil {
				return err
			} else if changed {
				v.writers.xmins[h.XMin] = true
			}
		}
	}
}

// Shared implements kv.View.
func (*View) Shared(bool) bool { return false }

// Unchanged implements kv.View.
func (v *View) Unchanged(key []byte) bool {
	return !v.Corrects(kv.StorageOf(key)) && v.View.Unchanged(key)
}

// Changed implements kv.View. After an error it assumes a change.
func (v *View) Changed(l kv.Latest) bool {
	if l.Own || !l.Found || l.Version > CopiedVersion {
		return v.View.Changed(l)
	}
	for _, r := range v.tables {
		if v.findWriters(v.ctx, r) != nil {
			return true
		}
	}
	return v.writers.wrote(l.Value)
}

// Scan implements kv.View.
func (v *View) Scan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	r := v.tables[kv.StorageOf(span.Start)]
	if r == nil {
		return v.View.Scan(span, opts)
	}
	return &scanner{view: v, rel: r, span: span, in: v.View.Scan(span, kv.ScanOptions{Limit: opts.Limit}), formers: v.formers(r)}
}

// scanner returns the rows of the storage that the snapshot sees, and then the replaced ones. Those have keys above all
// others, under which there is no row, so that changing them is a serialization failure.
type scanner struct {
	view    *View
	rel     *desc.Relation
	span    kv.Span
	in      kv.Scanner
	formers []uint32     // that are still to be read
	table   *table.Table // the table in the former storage that in reads, or nil
	rows    kv.Batch
	at      int // in rows
}

func (s *scanner) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	if err := s.view.findWriters(ctx, s.rel); err != nil {
		return err
	}
	for batch.Reset(); !batch.Full(limit); s.at++ {
		if more, err := s.fill(ctx, limit); !more {
			return err
		}
		key, row := s.rows.Key(s.at), s.rows.Value(s.at)
		if s.table != nil {
			if err := s.addReplaced(ctx, batch, key, row); err != nil {
				return err
			}
		} else if !s.view.writers.wrote(row) {
			batch.Append(key, row)
		}
	}
	return nil
}

// fill makes s.at a row, and reports false at the end.
func (s *scanner) fill(ctx context.Context, limit int) (_ bool, err error) {
	for s.at == s.rows.Len() {
		s.at = 0
		if err := s.in.Next(ctx, &s.rows, limit); err != nil || s.rows.Len() > 0 || len(s.formers) == 0 {
			return err == nil && s.rows.Len() > 0, err
		}
		former := *s.rel
		former.Storage, former.Primary, former.Indexes, s.formers = s.formers[0], 0, nil, s.formers[1:]
		if s.table, err = table.Open(&former, s.view.catalog); err != nil {
			return false, err
		}
		s.in.Close()
		s.in = s.view.changes(former.Storage)
	}
	return true, nil
}

func (s *scanner) addReplaced(ctx context.Context, batch *kv.Batch, key, latest []byte) error {
	row, changed, err := s.view.replaced(ctx, key, latest)
	if row == nil || !changed || err != nil || s.view.writers.wrote(row) {
		return err
	}
	key = append(binary.BigEndian.AppendUint32(append(kv.SegmentPrefix(nil, kv.StorageID(s.rel.Storage)), 0xff), ^uint32(len(s.formers))), key...)
	if bytes.Compare(key, s.span.Start) < 0 || bytes.Compare(key, s.span.End) >= 0 {
		return nil
	}
	if row, err = s.table.AppendInline(nil, s.view.txn, row); err == nil {
		batch.Append(key, row)
	}
	return err
}

func (*scanner) Again(kv.Span) bool { return false }
func (s *scanner) Close()           { s.in.Close() }
