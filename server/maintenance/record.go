package maintenance

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"time"

	"datapunk/catalog/store"
	"datapunk/executor/backfill"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// record is the durable state of work that the next primary resumes: a Build or a Rewrite. It is stored as JSON
// (docs/format/catalog.md). The two kinds share a storage, and differ in the length of their keys.
type record interface {
	key() []byte
	// id is in Node.building while a session does the work.
	id() any
}

// maxAttempts ends a crash loop that the resumed work itself causes.
const maxAttempts = 3

func recordPrefix(database types.OID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, store.BuildStorage), uint32(database))
}

// lockRecord locks a record, and returns its stored form.
func lockRecord(ctx context.Context, txn kv.Txn, r record) (kv.Latest, error) {
	if err := txn.LockRow(ctx, r.key(), kv.Exclusive, kv.Wait{}); err != nil {
		return kv.Latest{}, err
	}
	return txn.Latest(ctx, r.key())
}

func putRecord(ctx context.Context, txn kv.Txn, r record) error {
	value, err := json.Marshal(r)
	if err == nil {
		_, err = lockRecord(ctx, txn, r)
	}
	if err != nil {
		return err
	}
	return txn.Put(r.key(), value)
}

func deleteRecord(ctx context.Context, txn kv.Txn, r record) error {
	if stored, err := lockRecord(ctx, txn, r); err != nil || !stored.Found {
		return err
	}
	return txn.Delete(r.key(), nil)
}

// commitSeparately runs write in an autonomous transaction.
func (e *Node) commitSeparately(ctx context.Context, write func(context.Context, kv.Txn) error) error {
	txn, end := kv.Begin(e.DB, kv.TxnOptions{})
	defer end()
	if err := write(ctx, txn); err != nil {
		return err
	}
	_, err := txn.Commit(ctx)
	return err
}

// abandon commits the removal of failed work, unless the node is shutting down or losing the leadership. If the removal
// fails too, the next primary finds the record.
func (e *Node) abandon(ctx context.Context, remove func(context.Context, kv.Txn) error) {
	if e.Closing.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	_ = e.commitSeparately(ctx, remove)
}

// countAttempt increments a record's count of resumptions and saves it, or fails if there have been too many.
func (e *Node) countAttempt(ctx context.Context, what string, attempts *int, save func(context.Context, kv.Txn) error) error {
	if *attempts++; *attempts > maxAttempts {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "the %s was resumed %d times without progress", what, maxAttempts)
	}
	return e.commitSeparately(ctx, save)
}

// interrupted lists the records of one kind whose work no session is doing.
func interrupted[T any, R interface {
	*T
	record
}](ctx context.Context, e *Node) (list []R, err error) {
	txn, end := kv.Begin(e.DB, kv.TxnOptions{ReadOnly: true})
	defer end()
	err = (&backfill.Runner{Context: ctx}).ForEach(txn.LatestScan(store.BuildStorage.Span(), kv.ScanOptions{}), func(key, value []byte) error {
		r := R(new(T))
		if len(key) != len(r.key()) {
			return nil
		}
		if err := json.Unmarshal(value, r); err != nil {
			return err
		}
		if _, running := e.building.Load(r.id()); !running {
			list = append(list, r)
		}
		return nil
	})
	return list, err
}
