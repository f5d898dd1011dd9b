package commit

import (
	"errors"

	"datapunk/kv"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// A compressed storage keeps its rows in immutable segments. Each node lists such storages under tagSegments, so that
// recovery need not look into every storage to find them.

// UseSegments records that a storage is compressed. It must be called before the segments are ingested, so that the
// record precedes them in the WAL.
func (s *Pipeline) UseSegments(id kv.StorageID) error {
	if err := s.Store.UpgradeFormat(store.FormatCompression); err != nil {
		return err
	}
	return s.Store.Update(func(b *pebble.Batch) error { return b.Set(storageKey(tagSegments, id), nil, nil) })
}

// AttachSegments makes readers of a compressed storage see the rows in its segments.
func (s *Pipeline) AttachSegments(id kv.StorageID) {
	if s.decoder == nil {
		s.Retention.SetSegments(id, undecodable{})
	} else {
		s.Retention.SetSegments(id, s.decoder.Attach(id, &s.Reader))
	}
}

// undecodable makes reads of a compressed storage fail in a store without a kv.Decoder, instead of returning no rows.
type undecodable struct{}

func (undecodable) NewCursor() (kv.SegmentCursor, error) {
	return nil, errors.New("kv: the store was opened without a decoder for compressed storages")
}

func (s *Pipeline) recoverSegments() error {
	return s.scanMeta(tagSegments, func(key, _ []byte) error {
		s.AttachSegments(kv.StorageOf(key[len(key)-kv.StorageLen:]))
		return s.Store.UpgradeFormat(store.FormatCompression) // needed for a salvaged copy
	})
}

// detachSegments unregisters the compressed storages among ids, which batch b is removing, and adds the deletion of
// their tagSegments records to b.
func (s *Pipeline) detachSegments(b *pebble.Batch, ids []kv.StorageID) error {
	for _, id := range ids {
		if !s.Retention.ForgetSegments(id) {
			continue
		}
		if s.decoder != nil {
			s.decoder.Detach(id)
		}
		if err := b.Delete(storageKey(tagSegments, id), nil); err != nil {
			return err
		}
	}
	return nil
}

// restoreSegmentsRecord rewrites a storage's tagSegments record, which a store salvaged from corrupt files may have
// lost, if the storage has a directory of compressed segments.
func restoreSegmentsRecord(st *store.Store, id kv.StorageID) error {
	it, err := st.NewIter(nil)
	if err != nil {
		return err
	}
	if it.SeekPrefixGE(store.AppendBare(nil, kv.DirectoryKey(id))) {
		err = st.Set(storageKey(tagSegments, id), nil, pebble.NoSync)
	}
	return errors.Join(err, it.Close())
}
