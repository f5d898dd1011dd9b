package maintenance

import (
	"context"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/index/column"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// A load by release 0.5 could write zeros into a column segment in place of numerics, if their column had nulls. Whatever read the
// segment copied them, and an UPDATE stored them in the rows (decision 113). The same holds for composite values whose type had lost an
// attribute: their fields were shifted.

// faultyLoadRows is the least number of rows of such a load.
const faultyLoadRows = 1 << 16

// AffectedColumns lists the columns of a table that have such a type.
func AffectedColumns(snapshot catalog.Snapshot, r *desc.Relation) (numbers []int16) {
	for i := range r.Columns {
		if IsAffected(snapshot, &r.Columns[i]) {
			numbers = append(numbers, int16(i+1))
		}
	}
	return numbers
}

// IsAffected reports whether a column has such a type.
func IsAffected(snapshot catalog.Snapshot, c *desc.Column) bool {
	t := snapshot.Type(c.Type)
	return !c.Dropped && t != nil && (t.Phys == types.Numeric || hasDroppedFields(*c))
}

// withholdOldSegments withholds the segments that such a load may have written, or that reuse any of those.
func (e *Node) withholdOldSegments(ctx context.Context) error {
	if e.Segments.Storages() == nil {
		return nil
	}
	txn, end := kv.Begin(e.DB, kv.TxnOptions{ReadOnly: true})
	defer end()
	var suspects []uint32
	for _, rows := range e.Segments.RowStorages() {
		if t := e.Segments.Newest(rows); t != nil && t.MayBeOf05(ctx, txn) {
			suspects = append(suspects, uint32(rows))
		}
	}
	if suspects == nil {
		return nil
	}
	owners := slices.Collect(maps.Values(e.Catalog.DatabasesOf(suspects)))
	for _, d := range e.Catalog.Databases(func(d *desc.Database, _ *store.Summary) bool { return slices.Contains(owners, d.OID) }) {
		snapshot, err := e.Catalog.Latest(d.OID)
		if err != nil {
			return err
		}
		for _, rows := range suspects {
			if r := snapshot.RelationByStorage(rows); r != nil && AffectedColumns(snapshot, r) != nil && !distribution.Placed(e.DB, r) {
				e.Segments.Withhold(kv.StorageID(rows))
			}
		}
	}
	return nil
}

type readsWithheld struct{}

// ReadingWithheld returns a context whose statements read withheld segments, to reproduce what release 0.5 has computed from them.
func ReadingWithheld(ctx context.Context) context.Context {
	return context.WithValue(ctx, readsWithheld{}, true)
}

// FindZeros returns the columns of a table that such a load may have filled, and those of them that have a zero: in a row, or in a
// withheld segment, whose row may have been deleted because of it. Any composite value counts, since a shifted one looks like others.
func (e *Node) FindZeros(ctx context.Context, snapshot catalog.Snapshot, r *desc.Relation) (exposed, zeros []int16, err error) {
	exposed = slices.DeleteFunc(AffectedColumns(snapshot, r), func(n int16) bool { return r.Columns[n-1].NotNull && !hasDroppedFields(r.Columns[n-1]) })
	if len(exposed) == 0 {
		return nil, nil, nil
	}
	var size uint64 // at least the number of rows that it has ever had at once
	err = e.readTable(ctx, e.DB, snapshot.Database(), r.OID, func(txn kv.Txn, view kv.View, t *table.Table) error {
		cols := sliceutil.Map(exposed, func(n int16) *vector.Vector { return vector.New(t.Types[n-1], 1) })
		search := func(rows int) {
			for k, v := range cols {
				if !slices.Contains(zeros, exposed[k]) && mayBeWrong(v, rows) {
					zeros = append(zeros, exposed[k])
				}
			}
		}
		count := uint64(0)
		err := eachDecoded(ctx, txn, view, t, exposed, cols, func(rows [][]byte) {
			search(len(rows))
			for _, row := range rows {
				h, _ := rowcodec.ReadHeader(row)
				count++
				size = max(size, count, h.Number)
			}
		})
		segments := e.Segments.Newest(t.Storage())
		if err != nil || segments == nil || !segments.Withheld() || len(segments.Segments) == 0 {
			return err
		}
		size, segments = max(size, uint64(segments.Rows())), segments.Uncached()
		segments.Since = view.Snapshot() // so no row counts as changed
		scan := column.NewScan(segments, view, t.Prefix, t.Storage().Span())
		defer scan.Close()
		for {
			if err := scan.Next(ctx, vector.Size); err != nil || scan.N == 0 {
				return err
			}
			for _, v := range cols {
				v.Init(v.Type, scan.N)
			}
			if err := t.DecodeWindow(ctx, txn, scan, vector.Sequence(nil, scan.N), exposed, cols); err != nil {
				return err
			}
			search(scan.N)
		}
	})
	if err != nil || size < faultyLoadRows {
		return nil, nil, err
	}
	return exposed, zeros, nil
}

func mayBeWrong(v *vector.Vector, rows int) bool {
	if v.Type.Phys != types.Numeric {
		return slices.ContainsFunc(vector.Sequence(nil, rows), func(i int32) bool { return !v.Null(int(i)) })
	}
	scaled, _, whole := v.Scaled()
	for i := range rows {
		if v.Null(i) {
			continue
		} else if whole && scaled[v.Index(i)] == 0 || !whole && vector.Of[numeric.Decimal](v)[v.Index(i)].IsZero() {
			return true
		}
	}
	return false
}
