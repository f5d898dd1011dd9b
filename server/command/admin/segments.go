package admin

import (
	"cmp"
	"math"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/table"
	"datapunk/ext"
	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/types"
)

// Segments implements datapunk.Admin.
func (a *Admin) Segments(wanted func(column string) bool) (rows []ext.Row, err error) {
	add := func(row ...any) { rows = append(rows, row) }
	snapshot, err := a.env.Catalog()
	if err != nil {
		return nil, err
	}
	view, err := a.env.Txn.View(a.ctx)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if !r.HasRows() || !privilege.ReadsAll(snapshot, a.env.User.OID, r) {
			continue
		}
		if err := a.segmentRows(view, snapshot, r, wanted, add); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// segmentRows adds the rows of one table. Columns that cost I/O are computed only if they are wanted.
func (a *Admin) segmentRows(view kv.View, snapshot catalog.Snapshot, r *desc.Relation, wanted func(string) bool, add func(...any)) error {
	segments := a.node.Maintenance.Segments.Of(kv.StorageID(r.Storage), view.Snapshot())
	if compressed, err := a.node.Maintenance.Segments.Compressed(kv.StorageID(r.Storage)); err != nil {
		return err
	} else if segments = cmp.Or(compressed, segments); segments == nil {
		return nil
	}
	t, err := table.Open(r, snapshot)
	if err != nil {
		return err
	}
	for i := range segments.Segments {
		segment := &segments.Segments[i]
		var changed, size int
		var encodings []string
		if wanted("changed_rows") {
			if changed, err = segments.Changes(a.ctx, view, t.Prefix, i, math.MaxInt); err != nil {
				return err
			}
		}
		if wanted("bytes") || wanted("encodings") {
			err := segments.Forms(a.ctx, view, i, func(p column.Path, bytes int, form string) {
				if size += bytes; p.Column > 0 && !r.Columns[p.Column-1].Dropped {
					name := append([]string{r.Columns[p.Column-1].Name}, p.Keys...)
					encodings = append(encodings, strings.Join(name, "->")+": "+form)
				}
			})
			if err != nil {
				return err
			}
		}
		add(int64(r.OID), snapshot.Schema(r.Schema).Name, r.Name, int32(i+1), int64(segment.Rows), int64(changed),
			int64(size), a.node.DB.ApproximateSize(segment.Span()), strings.Join(encodings, ", "))
	}
	return nil
}

// maxCountedChanges bounds the work of Compression.
const maxCountedChanges = 100_000

// Compression implements datapunk.Admin.
func (a *Admin) Compression(relation types.OID) ([]ext.Row, error) {
	snapshot, err := a.env.Catalog()
	if err != nil {
		return nil, err
	}
	txn, r := a.env.Txn, snapshot.Relation(relation)
	if r == nil || !r.HasRows() || r.Storage == 0 || !r.Compressed() || !privilege.ReadsAll(snapshot, a.env.User.OID, r) {
		return nil, nil
	}
	view, err := txn.Newest(a.ctx)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	id := kv.StorageID(r.Storage)
	rows, err := column.ReadSummary(txn, id)
	if err != nil || rows.Rows == 0 {
		return nil, err
	}
	changed, err := column.CountChanges(a.ctx, view, id.Span(), column.SinceCompression, maxCountedChanges)
	var indexBefore, indexBytes int64
	for _, oid := range r.Indexes {
		if x := snapshot.Relation(oid); err == nil && x != nil && oid != r.Primary {
			var entries column.Summary
			entries, err = column.ReadSummary(txn, kv.StorageID(x.Storage))
			indexBefore, indexBytes = indexBefore+entries.RawBytes, indexBytes+a.storedBytes(kv.StorageID(x.Storage), entries, changed > 0)
		}
	}
	size := a.storedBytes(id, rows, changed > 0) + a.node.DB.ApproximateSize(id.Overflow().Span())
	return []ext.Row{{rows.Rows, int64(changed), rows.RawBytes, indexBefore, size, indexBytes}}, err
}

// storedBytes takes the size of segments from their directory, since the store's estimate rounds to blocks and omits the WAL.
func (a *Admin) storedBytes(id kv.StorageID, segments column.Summary, changed bool) int64 {
	span := id.Span()
	if segments.Rows > 0 && !changed {
		return segments.Bytes
	} else if segments.Rows > 0 {
		span.End = kv.SegmentPrefix(nil, id)
	}
	return segments.Bytes + a.node.DB.ApproximateSize(span)
}
