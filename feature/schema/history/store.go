package history

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/ext"
	"datapunk/feature/internal/schemadiff"
	"datapunk/kv"
	"datapunk/types"
)

// The kinds of keys (docs/format/ddl-history.md).
const (
	entryTag = 'h'
	ruleTag  = 'r'
)

// state is what a node keeps in memory.
type state struct {
	recorded, refused atomic.Int64
	parts             schemadiff.PartCache

	mu   sync.Mutex
	last map[types.OID]uint64 // the last entry number given out, by database
}

func newState() *state { return &state{last: map[types.OID]uint64{}} }

func stateOf(s ext.Session) (*state, error) {
	st, err := s.Host().State(name)
	if err != nil {
		return nil, err
	}
	return st.(*state), nil
}

func databaseKey(database types.OID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, store.HistoryStorage), uint32(database))
}

func tagSpan(database types.OID, tag byte) kv.Span {
	return kv.Span{Start: append(databaseKey(database), tag), End: append(databaseKey(database), tag+1)}
}

func entryKey(database types.OID, number uint64) []byte {
	return binary.BigEndian.AppendUint64(append(databaseKey(database), entryTag), number)
}

func entryNumber(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

// each calls fn for the rows of a scanner until it returns false, and closes the scanner.
func each(ctx context.Context, scan kv.Scanner, batchSize int, fn func(key, value []byte) (more bool)) error {
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(ctx, batch, batchSize); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if !fn(batch.Key(i), batch.Value(i)) {
				return nil
			}
		}
	}
}

// edgeKey returns the first or the last key of a span, or nil. It reads outside the transaction's snapshot.
func edgeKey(s ext.Session, span kv.Span, last bool) (found []byte, err error) {
	err = each(s.Context(), s.Store().LatestScan(span, kv.ScanOptions{Reverse: last, Limit: 1}), 1, func(key, _ []byte) bool {
		found = bytes.Clone(key)
		return false
	})
	return found, err
}

// tryLock locks a key unless another transaction has it, so that the history never makes DDL wait.
func tryLock(s ext.Session, key []byte) (locked bool, err error) {
	if err = s.Store().LockRow(s.Context(), key, kv.Exclusive, kv.Wait{Policy: kv.Skip}); errors.Is(err, kv.ErrSkipped) {
		return false, nil
	}
	return err == nil, err
}

// deleteSpan deletes the keys that no other transaction has locked.
func deleteSpan(s ext.Session, span kv.Span) error {
	var keys [][]byte
	err := each(s.Context(), s.Store().LatestScan(span, kv.ScanOptions{KeysOnly: true}), 256, func(key, _ []byte) bool {
		keys = append(keys, bytes.Clone(key))
		return true
	})
	for i := 0; i < len(keys) && err == nil; i++ {
		var locked bool
		if locked, err = tryLock(s, keys[i]); locked {
			err = s.Store().Delete(keys[i], nil)
		}
	}
	return err
}

// nextNumber locks the key of a new entry. first reports whether it is the database's first since the node started.
func (st *state) nextNumber(s ext.Session) (number uint64, first bool, err error) {
	database := s.Database().OID
	st.mu.Lock()
	defer st.mu.Unlock()
	number, known := st.last[database]
	if !known {
		key, err := edgeKey(s, tagSpan(database, entryTag), true)
		if err != nil {
			return 0, false, err
		}
		if key != nil {
			number = entryNumber(key)
		}
	}
	for free := false; !free; { // a transaction that was prepared before the start may have taken a number
		number++
		key := entryKey(database, number)
		if free, err = tryLock(s, key); free {
			var latest kv.Latest
			latest, err = s.Store().Latest(s.Context(), key)
			free = !latest.Found
		}
		if err != nil {
			return 0, false, err
		}
	}
	st.last[database] = number
	return number, !known, nil
}

// Old entries are deleted in batches. A rollback can undo a batch, so now and then all older ones are looked for.
const (
	trimInterval  = 32
	sweepInterval = 4096
)

// appendEntry stores an entry of the session's database, and deletes those beyond the history's size.
func (st *state) appendEntry(s ext.Session, value []byte, size uint64) error {
	number, first, err := st.nextNumber(s)
	if err != nil {
		return err
	}
	database := s.Database().OID
	if err := s.Store().Put(entryKey(database, number), value); err != nil {
		return err
	}
	s.Store().NextCommand()
	st.recorded.Add(1)
	if number <= size || !first && number%trimInterval != 0 {
		return nil
	}
	end, start := number-size+1, uint64(0)
	if !first && number%sweepInterval != 0 {
		start = end - min(end, 2*trimInterval)
	}
	return deleteSpan(s, kv.Span{Start: entryKey(database, start), End: entryKey(database, end)})
}

// forgetDroppedDatabases deletes the records of all databases that no longer exist, if a statement has dropped one.
func forgetDroppedDatabases(s ext.Session, c *ext.DDLCommand) error {
	if !slices.ContainsFunc(c.Changed, func(id desc.ID) bool { return id.Class == desc.ClassDatabase && c.After.Get(id.Class, id.OID) == nil }) {
		return nil
	}
	st, err := stateOf(s)
	if err != nil {
		return err
	}
	for rest := (kv.Span{Start: databaseKey(0), End: kv.StoragePrefix(nil, store.HistoryStorage+1)}); ; {
		key, err := edgeKey(s, rest, false)
		if key == nil {
			return err
		}
		current, err := s.Catalog() // read after the key, so that it has the key's database unless that was dropped
		if err != nil {
			return err
		}
		database := types.OID(binary.BigEndian.Uint32(key[kv.StorageLen:]))
		if rest.Start = databaseKey(database + 1); current.Get(desc.ClassDatabase, database) != nil {
			continue
		}
		st.mu.Lock()
		delete(st.last, database)
		st.mu.Unlock()
		if err := deleteSpan(s, kv.Span{Start: databaseKey(database), End: rest.Start}); err != nil {
			return err
		}
	}
}
