package lineage

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// storage holds the edges of executed statements (docs/format/lineage.md).
const storage kv.StorageID = 12

// maxEdges is how many a database keeps. Up to a hundredth more are stored before the oldest are removed.
const maxEdges = 100_000

// prefix returns the start of the keys of a database, or of the edges into one of its relations.
func prefix(oids ...types.OID) []byte {
	key := kv.StoragePrefix(nil, storage)
	for _, oid := range oids {
		key = binary.BigEndian.AppendUint32(key, uint32(oid))
	}
	return key
}

func edgeKey(database types.OID, e edge) []byte {
	e.LastRun = time.Time{}
	text, _ := json.Marshal(e) // plain data
	digest := sha256.Sum256(text)
	return append(prefix(database, e.To.OID), digest[:16]...)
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

func decodeEdge(value []byte) (e edge, err error) {
	if err := json.Unmarshal(value, &e); err != nil || e.Kind > rowsOnly {
		return e, pgerr.New(pgerr.DataCorrupted, "invalid record of lineage")
	}
	return e, nil
}

// recordedEdges returns those of the session's database, in a stable order.
func recordedEdges(s ext.Session) (edges []edge, err error) {
	err = scan(s, prefix(s.Database().OID), func(_, value []byte) error {
		e, err := decodeEdge(value)
		edges = append(edges, e)
		return err
	})
	slices.SortStableFunc(edges, func(a, b edge) int {
		if a.To != b.To {
			return a.To.compare(b.To)
		}
		return a.From.compare(b.From)
	})
	return edges, err
}

// putEdges stores edges, and returns how many were new.
func putEdges(s ext.Session, edges []edge) (added int, err error) {
	txn := s.Store()
	for _, e := range edges {
		key := edgeKey(s.Database().OID, e)
		if err := txn.LockRow(s.Context(), key, kv.Exclusive, kv.Wait{}); err != nil {
			return 0, err
		}
		latest, err := txn.Latest(s.Context(), key)
		if err != nil {
			return 0, err
		}
		if !latest.Found {
			added++
		}
		value, _ := json.Marshal(e) // plain data
		if err := txn.Put(key, value); err != nil {
			return 0, err
		}
	}
	txn.NextCommand()
	return added, nil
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

// exists reports whether the relation, column or routine of a node is still there.
func exists(s catalog.Snapshot, n node) bool {
	switch n.Class {
	case relationClass:
		r := s.Relation(n.OID)
		return r != nil && int(n.Column) <= len(r.Columns) && (n.Column == 0 || !r.Columns[n.Column-1].Dropped)
	case routineClass:
		return s.Get(desc.ClassProc, n.OID) != nil
	}
	return true
}

// prune removes the edges of dropped databases, and of the session's database those of dropped objects and all but the newest.
func prune(s ext.Session, keep int) error {
	snapshot, err := s.Catalog()
	if err != nil {
		return err
	}
	type record struct {
		key     []byte
		lastRun time.Time
	}
	var live []record
	var dead [][]byte
	err = scan(s, prefix(), func(key, value []byte) error {
		if database := types.OID(binary.BigEndian.Uint32(key[len(prefix()):])); database != s.Database().OID {
			if database != eventDatabase && snapshot.Get(desc.ClassDatabase, database) == nil {
				dead = append(dead, slices.Clone(key))
			}
		} else if e, err := decodeEdge(value); err == nil && exists(snapshot, e.From) && exists(snapshot, e.To) {
			live = append(live, record{slices.Clone(key), e.LastRun})
		} else {
			dead = append(dead, slices.Clone(key))
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortFunc(live, func(a, b record) int { return b.lastRun.Compare(a.lastRun) })
	for _, r := range live[min(keep, len(live)):] {
		dead = append(dead, r.key)
	}
	return deleteKeys(s, dead)
}

func forget(s ext.Session, args ext.Row) (any, error) {
	r, snapshot, err := ext.Relation(s, args.Text(0))
	switch {
	case err != nil:
		return nil, err
	case !privilege.Inherits(snapshot, s.User().OID, r.Owner):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of relation %s", r.Name)
	case s.Setting("transaction_read_only") == "on":
		return nil, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute forget_lineage() in a read-only transaction")
	}
	var keys [][]byte
	err = scan(s, prefix(s.Database().OID, r.OID), func(key, _ []byte) error {
		keys = append(keys, slices.Clone(key))
		return nil
	})
	if err != nil {
		return nil, err
	}
	return len(keys), deleteKeys(s, keys)
}
