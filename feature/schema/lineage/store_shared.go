package lineage

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types"
)

// storage is shared by all databases. It holds pending events, the edges that earlier releases have recorded, and those of a database
// that cannot have its table yet, as during a rolling upgrade (docs/format/lineage.md).
const storage kv.StorageID = 12

// prefix returns the start of the keys of a database, or of the edges into one of its relations.
func prefix(oids ...types.OID) []byte {
	key := kv.StoragePrefix(nil, storage)
	for _, oid := range oids {
		key = binary.BigEndian.AppendUint32(key, uint32(oid))
	}
	return key
}

func sharedKey(s ext.Session, r record) []byte {
	id := r.id()
	return append(prefix(s.Database().OID, r.To.OID), id[:]...)
}

// scan visits the records whose keys have a prefix.
func scan(s ext.Session, prefix []byte, visit func(key, value []byte) error) error {
	view, err := s.Store().View(s.Context())
	if err != nil {
		return err
	}
	defer view.Close()
	scanner := view.Scan(kv.Span{Start: prefix, End: append(slices.Clip(prefix), bytes.Repeat([]byte{0xff}, 25)...)}, kv.ScanOptions{})
	defer scanner.Close()
	for batch := new(kv.Batch); ; {
		if err := scanner.Next(s.Context(), batch, 1024); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if err := visit(batch.Key(i), batch.Value(i)); err != nil {
				return err
			}
		}
	}
}

func deleteKeys(s ext.Session, keys [][]byte) error {
	txn := s.Store()
	for _, key := range keys {
		if err := txn.LockRow(s.Context(), key, kv.Exclusive, kv.Wait{}); err != nil {
			return err
		}
		if err := txn.Delete(key, nil); err != nil {
			return err
		}
	}
	txn.NextCommand()
	return nil
}

// sharedStore has the records of the session's database in the shared storage.
type sharedStore struct{ s ext.Session }

func (x sharedStore) load() (list []record, err error) {
	err = scan(x.s, prefix(x.s.Database().OID), func(_, value []byte) error {
		r, err := decodeRecord(value)
		list = append(list, r)
		return err
	})
	return list, err
}

func (x sharedStore) put(list []record) error {
	txn := x.s.Store()
	for _, r := range list {
		key := sharedKey(x.s, r)
		if err := txn.LockRow(x.s.Context(), key, kv.Exclusive, kv.Wait{}); err != nil {
			return err
		}
		value, _ := json.Marshal(r) // plain data
		if err := txn.Put(key, value); err != nil {
			return err
		}
	}
	txn.NextCommand()
	return nil
}

func (x sharedStore) delete(list []record) error {
	keys := sliceutil.Map(list, func(r record) []byte { return sharedKey(x.s, r) })
	return deleteKeys(x.s, keys)
}

// sweepShared removes the edges of dropped databases, and returns the databases that have some.
func sweepShared(s ext.Session, c catalog.Snapshot) (databases []ext.Name, err error) {
	var dead [][]byte
	err = scan(s, prefix(), func(key, _ []byte) error {
		oid := types.OID(binary.BigEndian.Uint32(key[len(prefix()):]))
		switch database := c.Get(desc.ClassDatabase, oid); {
		case oid == eventDatabase:
		case database == nil:
			dead = append(dead, slices.Clone(key))
		case len(databases) == 0 || databases[len(databases)-1].OID != oid:
			databases = append(databases, ext.Name{OID: oid, Name: database.Lookup().Name})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return databases, deleteKeys(s, dead)
}
