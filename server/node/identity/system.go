package identity

import (
	"context"
	"encoding/binary"
	"io"

	"datapunk/catalog/store"
	"datapunk/kv"
)

// SystemID tells this node's data from that of others. It is drawn when it is first asked for.
func SystemID(ctx context.Context, db kv.DB, entropy io.Reader) (id uint64, err error) {
	s := db.NewSession()
	defer s.Close()
	txn := s.Begin(kv.TxnOptions{})
	err = txn.UpdateCell(ctx, append(kv.StoragePrefix(nil, store.CellStorage), "system"...), func(c kv.Cell) (kv.Cell, error) {
		if c.Value == nil {
			c.Value = make([]byte, 8)
			if _, err := io.ReadFull(entropy, c.Value); err != nil {
				return c, err
			}
		}
		id = binary.BigEndian.Uint64(c.Value) >> 1 // clients read it as a bigint
		return c, nil
	})
	if err == nil {
		_, err = txn.Commit(ctx)
	}
	return id, err
}
