package commit

import (
	"encoding/binary"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

func tombstoneHoldKey(id kv.StorageID) []byte {
	return store.AppendBare(nil, binary.BigEndian.AppendUint32(mvcc.MetaKey(tagTombstones), uint32(id)))
}

func (s *Pipeline) recoverTombstoneHolds() error {
	return s.scanMeta(tagTombstones, func(key, value []byte) error {
		if len(key) < kv.StorageLen || len(value) != 8 {
			return kv.ErrCorrupt
		}
		s.GC.HoldTombstones(kv.StorageOf(key[len(key)-kv.StorageLen:]), kv.Timestamp(binary.BigEndian.Uint64(value)))
		return nil
	})
}

// Remember implements kv.DB: it keeps garbage collection from removing a storage's tombstones later than since. The
// record of this precedes later writes in the WAL, so it needs no sync.
func (s *Pipeline) Remember(id kv.StorageID, since kv.Timestamp) error {
	if err := s.Store.Update(func(b *pebble.Batch) error { return b.Set(tombstoneHoldKey(id), metaValue(uint64(since)), nil) }); err != nil {
		return err
	}
	s.GC.HoldTombstones(id, since)
	return nil
}

// Forget implements kv.DB: it lets garbage collection remove the tombstones that Remember has retained.
func (s *Pipeline) Forget(id kv.StorageID) error {
	if !s.GC.ReleaseTombstones(id) {
		return nil
	}
	return s.Store.Update(func(b *pebble.Batch) error { return b.Delete(tombstoneHoldKey(id), nil) })
}
