package tablestats

import (
	"bytes"
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// keyedRows caches the encoded rows whose primary keys are the most common values of a column. A missing row is nil.
type keyedRows struct {
	of   *desc.Relation
	rows [][]byte
}

// maxKeyedBytes is how long such rows may be.
const maxKeyedBytes = 8 << 10

// CommonRows implements search.Options.Keyed. The caller checks that the user may read all rows. They are read once per version of
// the statistics, outside the session's transaction.
func (e *Node) CommonRows(ctx context.Context, snapshot catalog.Snapshot, rel *desc.Relation, common *stat.Column) *vector.Batch {
	if common.Keyed == nil || rel.OID < desc.FirstUser || distribution.Placed(e.DB, rel) { // a second transaction would queue behind a move
		return nil
	}
	t, err := table.Open(rel, snapshot)
	if err != nil || t.Key[0].Type.Root() != common.Common.Type.Root() {
		return nil
	}
	kept, _ := common.Keyed.Load(rel.OID)
	found, _ := kept.(*keyedRows)
	if found == nil || found.of != rel {
		if found = e.readKeyed(ctx, t, common); found == nil {
			return nil
		}
		common.Keyed.Store(rel.OID, found)
	}
	b := vector.NewBatch(t.Types, len(found.rows))
	b.N = len(found.rows)
	for i, row := range found.rows {
		if row != nil && !rowcodec.HasPointers(row) {
			b.Sel = append(b.Sel, int32(i))
		}
	}
	_, numbers := t.Row()
	if b.Sel == nil || t.DecodeRows(nil, found.rows, b.Sel, numbers, b.Cols) != nil {
		return nil
	}
	return b
}

func (e *Node) readKeyed(ctx context.Context, t *table.Table, common *stat.Column) *keyedRows {
	txn, end := kv.Begin(e.DB, kv.TxnOptions{ReadOnly: true})
	defer end()
	view, err := txn.View(ctx)
	if err != nil {
		return nil
	}
	defer view.Close()
	found := &keyedRows{of: t.Desc, rows: make([][]byte, min(common.N, stat.MostKeyed))}
	for i := range found.rows {
		row, there, err := view.Get(ctx, keycodec.Append(bytes.Clone(t.Prefix), t.Key[0].Column, common.Common, i))
		if err != nil {
			return nil
		}
		if len(row) > maxKeyedBytes {
			return &keyedRows{of: t.Desc}
		}
		if there {
			found.rows[i] = bytes.Clone(row)
		}
	}
	return found
}
