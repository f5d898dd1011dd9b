// Package lastwrite records when a table was written, for the commits that its rows do not show: a deletion leaves no version, and
// a bulk load gives its rows an earlier timestamp.
package lastwrite

import (
	"context"
	"encoding/binary"
	"time"

	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/types"
)

func cell(database, table types.OID) []byte {
	key := append(kv.StoragePrefix(nil, store.CellStorage), "wrt"...)
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(key, uint32(database)), uint32(table))
}

// Read returns the recorded time, or 0.
func Read(txn kv.Txn, database, table types.OID) (kv.Timestamp, error) {
	c, err := txn.ReadCell(cell(database, table))
	if err != nil || len(c.Value) != 8 {
		return 0, err
	}
	return kv.Timestamp(binary.BigEndian.Uint64(c.Value)), nil
}

// Record stores a time, unless the recorded one is within a tolerance of it.
func Record(ctx context.Context, txn kv.Txn, database, table types.OID, at time.Time, tolerance time.Duration) error {
	if last, err := Read(txn, database, table); err != nil || at.Sub(last.Time()).Abs() < tolerance {
		return err
	}
	return txn.UpdateCell(ctx, cell(database, table), func(kv.Cell) (kv.Cell, error) {
		return kv.Cell{Value: binary.BigEndian.AppendUint64(nil, uint64(kv.TimestampOf(at)))}, nil
	})
}

// Forget removes the record of a dropped table.
func Forget(ctx context.Context, txn kv.Txn, database, table types.OID) error {
	if last, err := Read(txn, database, table); last == 0 {
		return err
	}
	return txn.UpdateCell(ctx, cell(database, table), func(kv.Cell) (kv.Cell, error) { return kv.Cell{}, nil })
}
