package table

import (
	"bytes"
	"context"

	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// Trail follows the rows that a statement has read to what other transactions have made of them since.
//
// A row that changes its key leaves a tombstone which tells the new one. But another row may take the old key, and then the
// tombstone is gone. So Trail knows a row by its number, which it keeps for life.
type Trail struct {
	from   []byte // the key under which the statement read the row
	number uint64 // of that row, if known
	known  bool

	moves   bool         // others have changed a key
	newest  kv.Timestamp // commit of theirs that was met
	changed map[[kv.StorageLen]byte]*places
}

// places are the keys of a table's changed rows, by their numbers.
type places struct {
	keys map[uint64][]byte
	upTo kv.Timestamp // no later commit is sure to be in them
}

// Begin goes to the next row. The key has to stay as it is until the next call.
func (t *Trail) Begin(key []byte) { t.from, t.known = key, false }

// Latest is kv.Txn.Latest of the key that was just locked: the first one, or one to which the row has moved. If another row has
// that key now, it answers as the tombstone would. A key that the row has left is unlocked, since others may want it.
func (t *Trail) Latest(ctx context.Context, txn kv.Txn, view kv.View, key []byte) (kv.Latest, error) {
	latest, err := t.at(ctx, txn, view, key)
	if err == nil && !latest.Found && !latest.Own {
		txn.UnlockLast()
	}
	return latest, err
}

func (t *Trail) at(ctx context.Context, txn kv.Txn, view kv.View, key []byte) (kv.Latest, error) {
	latest, err := txn.Latest(ctx, key)
	if err != nil || !view.Changed(latest) {
		return latest, err
	}
	if !latest.Own {
		t.newest, t.moves = max(t.newest, latest.Version), t.moves || latest.Moved != nil
	}
	if !latest.Found || latest.Own && !t.moves {
		return latest, nil
	}
	if same, err := t.is(ctx, view, latest.Value); same || err != nil {
		return latest, err
	}
	if latest.Group != kv.MetaGroup { // timestamps of different groups do not show whether an earlier search is current
		t.changed = nil
	}
	moved, err := t.search(ctx, txn, view)
	if err != nil || latest.Own && (moved == nil || bytes.Equal(moved, key)) {
		return latest, err
	}
	t.moves = t.moves || moved != nil
	return kv.Latest{Version: t.newest, Moved: moved, Group: latest.Group}, nil
}

// is tells whether a value is a version of the row.
func (t *Trail) is(ctx context.Context, view kv.View, value []byte) (bool, error) {
	if !t.known {
		read, found, err := view.Get(ctx, t.from)
		if err != nil || !found { // a cursor may stand on a row that the statement does not see
			return true, err
		}
		if t.number, err = numberOf(read); err != nil {
			return false, err
		}
		t.known = true
	}
	number, err := numberOf(value)
	return number == t.number, err
}

// search gives the key that the row has now, or nil if it was deleted.
func (t *Trail) search(ctx context.Context, txn kv.Txn, view kv.View) ([]byte, error) {
	storage := [kv.StorageLen]byte(t.from)
	p := t.changed[storage]
	if p == nil || p.upTo < t.newest {
		keys, err := changedRows(ctx, txn, view, storage[:])
		if err != nil {
			return nil, err
		}
		if t.changed == nil {
			t.changed = map[[kv.StorageLen]byte]*places{}
		}
		p = &places{keys, t.newest}
		t.changed[storage] = p
	}
	return p.keys[t.number], nil
}

// changedRows reads the rows of a table that were written after a view's snapshot.
func changedRows(ctx context.Context, txn kv.Txn, view kv.View, prefix []byte) (map[uint64][]byte, error) {
	in := txn.LatestScan(kv.Span{Start: prefix, End: keycodec.Successor(prefix)}, kv.ScanOptions{Versions: true, Since: view.Snapshot()})
	defer in.Close()
	keys := map[uint64][]byte{}
	var rows kv.Batch
	for {
		if err := in.Next(ctx, &rows, vector.Size); err != nil || rows.Len() == 0 {
			return keys, err
		}
		for i := range rows.Len() {
			if own := rows.Versions[i] == 0; len(rows.Value(i)) == 0 || !own && rows.Versions[i] <= view.Snapshot() {
				continue
			}
			number, err := numberOf(rows.Value(i))
			if err != nil {
				return nil, err
			}
			keys[number] = bytes.Clone(rows.Key(i))
		}
	}
}

func numberOf(row []byte) (uint64, error) {
	header, ok := rowcodec.ReadHeader(row)
	if !ok {
		return 0, kv.ErrCorrupt
	}
	return header.Number, nil
}
