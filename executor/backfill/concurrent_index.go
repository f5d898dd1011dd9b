package backfill

import (
	"bytes"
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/index"
	"datapunk/index/inverted"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Checkpoint records the progress of a concurrent index build, so that it can be resumed.
type Checkpoint struct {
	Next []byte `json:"next,omitempty"` // all rows with a lower row key have their entries
	Rows int64  `json:"rows,omitempty"`
	// Committed is an upper bound on the commit timestamps of the entries written so far. The index must not become
	// valid while older snapshots exist.
	Committed kv.Timestamp `json:"-"`
}

// BuildConcurrently is the backfill of CREATE INDEX CONCURRENTLY: it adds the missing entries to an index that writers
// already maintain. It starts at the checkpoint from, commits the entries in small transactions of a second session,
// and reports its progress to reached. It returns the timestamp of the last commit.
func (x *Runner) BuildConcurrently(index *desc.Relation, session kv.Session, from Checkpoint,
	reached func(Checkpoint) error) (kv.Timestamp, error) {
	f, err := x.newConcurrentBuild(index, session)
	if err != nil {
		return 0, err
	}
	last, err := f.run(from, reached)
	x.Progress.Note(f.to.OID, func(w *tally.Work) { w.Read = true })
	if ranked := f.builder.index.Ranked; ranked != nil && err == nil {
		_, err = x.MergePending(ranked, session)
	} else if err == nil {
		err = x.mergeLists(f.builder.index, session)
	}
	return last, err
}

// concurrentBuild adds the entries of a table's rows to an index that others write to.
type concurrentBuild struct {
	x       *Runner
	session kv.Session
	to      *desc.Relation
	table   *table.Table
	builder *builder
	cols    []*vector.Vector // one row
	numbers []int16
}

func (x *Runner) newConcurrentBuild(rel *desc.Relation, session kv.Session) (*concurrentBuild, error) {
	snapshot := x.Writer.Snapshot()
	to := snapshot.Relation(rel.Index.Table)
	t, err := table.Open(to, snapshot)
	if err != nil {
		return nil, err
	}
	f := &concurrentBuild{x: x, session: session, to: to, table: t, builder: &builder{rel: rel}}
	for i, typ := range t.Types {
		f.cols, f.numbers = append(f.cols, vector.New(typ, 1)), append(f.numbers, int16(i+1))
	}
	for _, i := range t.Indexes {
		if i.Desc.OID == rel.OID {
			f.builder.index = i
		}
	}
	if f.builder.index == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "index with OID %d was dropped meanwhile", rel.OID)
	}
	cols, layout := x.Columns(t)
	if f.builder.entries, err = x.Encoder(f.builder.index, cols, layout); err != nil {
		return nil, err
	}
	needed, _ := neededColumns(to, to, []*builder{f.builder}, false)
	t.Deferred = slices.DeleteFunc(slices.Clone(f.numbers), func(n int16) bool { return slices.Contains(needed, n) })
	return f, nil
}

// run indexes the table in key order from a checkpoint, and returns the timestamp of its last commit.
func (f *concurrentBuild) run(at Checkpoint, reached func(Checkpoint) error) (last kv.Timestamp, err error) {
	var batch kv.Batch
	span := kv.Span{Start: slices.Concat(f.table.Prefix, at.Next), End: keycodec.Successor(f.table.Prefix)}
	for unmerged := 0; ; {
		if err := f.x.Env.Interrupt(); err != nil {
			return last, err
		}
		scan := f.x.Txn.LatestScan(span, kv.ScanOptions{KeysOnly: true, Limit: threshold.ConcurrentIndexRows})
		err := scan.Next(f.x.Context, &batch, threshold.ConcurrentIndexRows)
		scan.Close()
		if err != nil || batch.Len() == 0 {
			return at.Committed, err
		}
		keys := make([][]byte, batch.Len())
		for i := range keys {
			keys[i] = bytes.Clone(batch.Key(i))
		}
		span.Start = append(bytes.Clone(keys[len(keys)-1]), 0)
		for len(keys) > 0 {
			var busy []byte
			var ts kv.Timestamp
			if keys, busy, ts, err = f.indexRows(keys); err != nil {
				return 0, err
			}
			at.Committed = max(at.Committed, ts)
			if busy != nil {
				if err := f.await(busy); err != nil {
					return 0, err
				}
			}
		}
		if unmerged += batch.Len(); unmerged >= threshold.PostingMergeRows {
			if unmerged, err = 0, f.x.mergeLists(f.builder.index, f.session); err != nil {
				return 0, err
			}
		}
		at.Next, at.Rows = span.Start[len(f.table.Prefix):], at.Rows+int64(batch.Len())
		if err := reached(at); err != nil {
			return 0, err
		}
		f.x.Progress.Note(f.to.OID, func(w *tally.Work) { w.Rows = at.Rows })
	}
}

// indexRows adds the index entries of the rows with the given keys, in one transaction that never waits for a lock. It
// returns the rows that it had to skip in left, and in busy the first locked key, for which the caller should wait
// before it tries them again.
func (f *concurrentBuild) indexRows(keys [][]byte) (left [][]byte, busy []byte, ts kv.Timestamp, err error) {
	// This transaction need not wait for a sync, since the statement's own commit makes it durable.
	tx := f.session.Begin(kv.TxnOptions{Durability: kv.Async})
	defer tx.Rollback()
	postpone := func(key, lock []byte) {
		if left = append(left, key); busy == nil {
			busy = lock
		}
	}
	if err := f.prelock(tx, keys); err != nil {
		return nil, nil, 0, err
	}
	var held [][]byte
	for _, key := range keys {
		if lock, err := unlessSkipped(key, tx.LockRow(f.x.Context, key, kv.Share, kv.Wait{Policy: kv.Skip})); err != nil {
			return nil, nil, 0, err
		} else if lock != nil {
			postpone(key, lock)
		} else {
			held = append(held, key)
		}
	}
	err = f.eachLatest(tx, held, func(key, row []byte) error {
		lock, err := f.indexRow(tx, key, row)
		if lock != nil {
			postpone(key, lock)
		}
		return err
	})
	if err != nil {
		return nil, nil, 0, err
	}
	slices.SortFunc(left, bytes.Compare)
	ts, err = tx.Commit(f.x.Context)
	return left, busy, ts, err
}

// eachLatest calls fn for each of the locked rows that still exists. The keys are adjacent and ascending, so one scan
// is much cheaper than a lookup of each.
func (f *concurrentBuild) eachLatest(tx kv.Txn, keys [][]byte, fn func(key, row []byte) error) error {
	if len(keys) == 0 {
		return nil
	}
	view, err := tx.View(f.x.Context) // while a view is open, the lookups of unique keys share an iterator
	if err != nil {
		return err
	}
	defer view.Close()
	span := kv.Span{Start: keys[0], End: append(bytes.Clone(keys[len(keys)-1]), 0)}
	return f.x.ForEach(tx.LatestScan(span, kv.ScanOptions{}), func(key, row []byte) error {
		for bytes.Compare(keys[0], key) < 0 {
			keys = keys[1:]
		}
		if !bytes.Equal(keys[0], key) {
			return nil // postponed, or inserted by a writer that adds its own entry
		}
		return fn(keys[0], row)
	})
}

// prelock saves round trips if the table is stored remotely. It locks all the rows in one request, and then, for a
// unique index, the keys of their entries in a second.
func (f *concurrentBuild) prelock(tx kv.Txn, keys [][]byte) error {
	p := table.PrelockerOf(tx, f.table.Storage())
	if p == nil {
		return nil
	}
	var rows, entries table.Locks
	rows.Add(kv.Share, keys...)
	locked, err := p.Prelock(f.x.Context, &rows.Batch)
	if err != nil || !f.builder.rel.Index.Unique {
		return err
	}
	for _, key := range keys {
		if row := locked[string(key)]; row.Found {
			if e, applies, err := f.entry(tx, key, row.Value); err != nil {
				return err
			} else if applies {
				entries.Add(kv.Exclusive, e.Key)
			}
		}
	}
	_, err = p.Prelock(f.x.Context, &entries.Batch)
	return err
}

func (f *concurrentBuild) entry(tx kv.Txn, key, row []byte) (e index.Entry, applies bool, err error) {
	for i, t := range f.table.Types {
		f.cols[i].Init(t, 1)
	}
	if err := f.table.Decode(tx, row, f.numbers, f.cols, 0); err != nil {
		return e, false, err
	}
	return f.builder.entries.Entry(f.cols, 0, key[len(f.table.Prefix):])
}

// indexRow adds the entry of a locked row. If the entry's key is locked, it returns that key in busy instead.
func (f *concurrentBuild) indexRow(tx kv.Txn, key, row []byte) (busy []byte, err error) {
	ctx, skip, rowKey := f.x.Context, kv.Wait{Policy: kv.Skip}, key[len(f.table.Prefix):]
	e, applies, err := f.entry(tx, key, row)
	if err != nil || !applies {
		return nil, err
	}
	if lists := f.builder.index.Lists; lists != nil && e.Key != nil { // a writer may have added the row already
		_, err := lists.Write(ctx, tx, inverted.Change{Row: rowKey, Old: e, Entry: e}, kv.Wait{}) // it can only wait for the merger
		return nil, err
	}
	if f.builder.index.Several || !f.builder.rel.Index.Unique {
		// The keys of these entries end in the row key, so no other row has them, and the row's lock suffices.
		return nil, e.Each(func(key []byte) error { return tx.Put(key, e.Value) })
	}
	if err := tx.LockRow(ctx, e.Key, kv.Exclusive, skip); err != nil {
		return unlessSkipped(e.Key, err)
	}
	existing, err := tx.Latest(ctx, e.Key)
	if err != nil {
		return nil, err
	}
	if existing.Found {
		if bytes.Equal(existing.Value, e.Value) {
			return nil, nil
		}
		if other, _, ok := index.RowKeyOf(existing.Value); !ok {
			return nil, kv.ErrCorrupt
		} else if !bytes.Equal(other, rowKey) {
			return nil, f.builder.duplicate(f.x, &kv.DuplicateKeyError{Key: e.Key, Value: e.Value}, f.to)
		}
	}
	return nil, tx.Put(e.Key, e.Value)
}

func unlessSkipped(key []byte, err error) ([]byte, error) {
	if errors.Is(err, kv.ErrSkipped) {
		return bytes.Clone(key), nil
	}
	return nil, err
}

// await waits, in the main transaction, until a lock is free.
func (f *concurrentBuild) await(key []byte) error {
	tx := f.x.Txn
	mark := tx.Savepoint()
	if err := tx.LockRow(f.x.Context, key, kv.Share, kv.Wait{Timeout: f.x.LockTimeout}); err != nil {
		return err
	}
	return tx.RollbackTo(mark)
}
