package maintenance

import (
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/types"
)

// lacksSummaries reports whether a table has segments and a BRIN index whose summaries may not all be stored with them.
func (e *Node) lacksSummaries(snapshot catalog.Snapshot, r *desc.Relation) bool {
	return slices.ContainsFunc(r.Indexes, func(oid types.OID) bool {
		return unsummarized(e.Segments.Newest(kv.StorageID(r.Storage)), snapshot.Relation(oid))
	})
}

func unsummarized(segments *column.Table, index *desc.Relation) bool {
	if segments == nil || segments.Withheld() || index == nil || !access.Summarized(index.Index) {
		return false
	}
	_, known := segments.AttachedBytes(kv.StorageID(index.Storage))
	return !known
}

// summarize stores the missing range summaries of a table's BRIN indexes, in the current transaction.
func (m Runner) summarize(ctx context.Context, rel *desc.Relation) error {
	txn, rows := m.env.Txn, kv.StorageID(rel.Storage)
	if err := txn.LockRow(ctx, column.Key(rows), kv.Exclusive, kv.Wait{Timeout: m.env.LockTimeout()}); err != nil { // keeps the segments
		return err
	}
	snapshot, err := m.node.Catalog.Latest(m.env.Database.OID)
	if err != nil {
		return err
	} else if rel = snapshot.Relation(rel.OID); rel == nil || kv.StorageID(rel.Storage) != rows {
		return nil
	}
	t, err := table.Open(rel, snapshot)
	if err != nil {
		return err
	}
	segments := m.node.Segments.Newest(rows)
	view, err := txn.Newest(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	if segments == nil || segments.Made > view.Snapshot() {
		return nil // next time
	}
	defer txn.SetOptions(txn.Options())
	local := txn.Options()
	local.Local = true
	txn.SetOptions(local)
	for _, x := range t.Indexes {
		if !unsummarized(segments, x.Desc) {
			continue
		}
		var list []column.Attachment
		for _, k := range x.SummaryKeys() {
			list = append(list, k.Attachment())
		}
		if err := segments.Attach(ctx, txn, view, list); err != nil {
			return err
		}
	}
	return nil
}
