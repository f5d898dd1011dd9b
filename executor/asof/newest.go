package asof

import (
	"context"

	"datapunk/catalog/desc"
	"datapunk/kv"
)

// newestView is a view of kv.Txn.Newest whose Changed also reports the copied rows that the transaction does not see.
type newestView struct {
	kv.View
	writers *Writers
}

// Newest corrects the newest view of a transaction with an older snapshot, for changes to some tables. A cascade reads
// such a view, and must fail instead of changing a row that the transaction has never seen.
func Newest(ctx context.Context, txn kv.Txn, newest kv.View, tables []*desc.Relation, w *Writers) (kv.View, error) {
	kept, err := txn.View(ctx)
	if err != nil {
		return newest, err
	}
	defer kept.Close()
	old := New(ctx, txn, kept, nil, tables, w)
	for _, r := range old.tables {
		if err := old.findWriters(ctx, r); err != nil {
			return newest, err
		}
	}
	if len(old.tables) == 0 || len(w.xmins) == 0 {
		return newest, nil
	}
	return &newestView{newest, w}, nil
}

// Unwrap lets kv.As find the view's capabilities, since the rows are the same.
func (v *newestView) Unwrap() kv.View { return v.View }

// Unchanged implements kv.View.
func (*newestView) Unchanged([]byte) bool { return false }

// Changed implements kv.View.
func (v *newestView) Changed(l kv.Latest) bool {
	return v.View.Changed(l) || !l.Own && l.Found && l.Version <= CopiedVersion && v.writers.wrote(l.Value)
}
