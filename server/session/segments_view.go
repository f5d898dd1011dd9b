package session

import (
	"context"
	"math"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/table"
	"datapunk/ingest/format"
	"datapunk/kv"
	"datapunk/types"
)

// segmentsView is datapunk.segments: a row for each segment of the tables that the user may read whole.
var segmentsView = ownView{
	columns: []format.Column{
		{Name: "relid", Type: types.Builtin(types.OIDOid)}, {Name: "schemaname", Type: types.Name}, {Name: "relname", Type: types.Name},
		{Name: "segment", Type: types.Int4}, {Name: "rows", Type: types.Int8}, {Name: "changed_rows", Type: types.Int8},
		{Name: "bytes", Type: types.Int8}, {Name: "disk_bytes", Type: types.Int8}, {Name: "encodings", Type: types.Text},
	},
	rows: func(s *Session, ctx context.Context, wanted func(column string) bool, add func(row ...any)) error {
		snapshot, err := s.snapshot()
		if err != nil {
			return err
		}
		view, err := s.txn.View(ctx)
		if err != nil {
			return err
		}
		defer view.Close()
		for o := range snapshot.All(desc.ClassRelation) {
			r := o.(*desc.Relation)
			if !r.HasRows() || !s.seesAll(snapshot, r) {
				continue
			}
			if err := s.segmentRows(ctx, view, snapshot, r, wanted, add); err != nil {
				return err
			}
		}
		return nil
	},
}

// seesAll tells whether the user may read all rows of a table.
func (s *Session) seesAll(snapshot catalog.Snapshot, r *desc.Relation) bool {
	return privilege.Relation(r).Allows(snapshot, s.user.OID, desc.Select) == nil && !privilege.Secured(snapshot, s.user.OID, r, false)
}

// segmentRows adds the rows of one table. What takes reading is found out only if it is wanted.
func (s *Session) segmentRows(ctx context.Context, view kv.View, snapshot catalog.Snapshot, r *desc.Relation, wanted func(string) bool, add func(...any)) error {
	segments := s.engine.Maintenance.Segments.Of(kv.StorageID(r.Storage), view.Snapshot())
	if segments == nil {
		return nil
	}
	t, err := table.Open(r, snapshot)
	if err != nil {
		return err
	}
	for i := range segments.Segments {
		segment := &segments.Segments[i]
		var changed, size int
		var forms []string
		if wanted("changed_rows") {
			if changed, err = segments.Changes(ctx, view, t.Prefix, i, math.MaxInt); err != nil {
				return err
			}
		}
		if wanted("bytes") || wanted("encodings") {
			err := segment.Forms(ctx, view, func(column, bytes int, form string) {
				if size += bytes; column > 0 && !r.Columns[column-1].Dropped {
					forms = append(forms, r.Columns[column-1].Name+": "+form)
				}
			})
			if err != nil {
				return err
			}
		}
		add(int64(r.OID), snapshot.Schema(r.Schema).Name, r.Name, int32(i+1), int64(segment.Rows), int64(changed),
			int64(size), s.engine.DB.ApproximateSize(segment.Span()), strings.Join(forms, ", "))
	}
	return nil
}
