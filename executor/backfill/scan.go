package backfill

import (
	"bytes"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/index/column"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// scanLatest reads the latest committed version of a storage.
func (x *Runner) scanLatest(prefix []byte, fn func(key, value []byte) error) error {
	return x.ForEach(x.Txn.LatestScan(kv.Span{Start: prefix, End: keycodec.Successor(prefix)}, kv.ScanOptions{}), fn)
}

// ForEach calls fn with each key and value of a scan, and closes it.
func (x *Runner) ForEach(scan kv.Scanner, fn func(key, value []byte) error) error {
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(x.Context, &batch, 1024); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if err := fn(batch.Key(i), batch.Value(i)); err != nil {
				return err
			}
		}
	}
}

// CopyStorage copies all entries of a storage into a new one. Within one store they keep their timestamps.
func (x *Runner) CopyStorage(source kv.Txn, from, to kv.StorageID) error {
	if source.HasOverflow(from) {
		if !x.Txn.CanOverflow(to) && source != x.Txn {
			return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot copy large values before all nodes of the cluster are upgraded")
		}
		if err := x.copyEntries(source, from.Overflow(), to.Overflow()); err != nil {
			return err
		}
	}
	if forks := source.Forks(); distribution.MapOf(source).Rule(from) == nil && (forks == nil || forks.Depth(from) == 0) {
		if compressed, err := x.copyCompressed(source, from, to); compressed || err != nil {
			return err
		}
	}
	return x.copyEntries(source, from, to)
}

// copyCompressed copies a compressed table or index: first its column segments as they are, then the rows changed or
// deleted since it was compressed. It reports false, and copies nothing, if the storage has no segments.
func (x *Runner) copyCompressed(source kv.Txn, from, to kv.StorageID) (compressed bool, err error) {
	load := x.Txn.NewLoad(to)
	defer load.Abandon()
	compressed, err = column.CopySegments(source, from, to, func(key, value []byte) error { return load.Add(x.Context, key, value, 0) })
	if !compressed || err != nil {
		return compressed, err
	} else if err := load.Finish(x.Context); err != nil {
		return true, err
	}
	return true, x.ForEach(source.LatestScan(from.Span(), kv.ScanOptions{Since: column.SinceCompression}), func(key, value []byte) error {
		if key = append(kv.StoragePrefix(nil, to), key[kv.StorageLen:]...); len(value) == 0 {
			return x.Txn.Delete(key, nil)
		}
		return x.Txn.Put(key, value)
	})
}

func (x *Runner) copyEntries(source kv.Txn, from, to kv.StorageID) error {
	old, prefix := kv.StoragePrefix(nil, from), kv.StoragePrefix(nil, to)
	load := x.Txn.NewLoad(to)
	defer load.Abandon()
	scan := source.LatestScan(kv.Span{Start: old, End: kv.StoragePrefix(nil, from+1)}, kv.ScanOptions{Versions: true})
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(x.Context, &batch, 1024); err != nil {
			return err
		}
		if batch.Len() == 0 {
			return load.Finish(x.Context)
		}
		if source != x.Txn || distribution.MapOf(source).Rule(from) != nil {
			clear(batch.Versions)
		}
		for i := range batch.Len() {
			key := append(bytes.Clone(prefix), batch.Key(i)[len(old):]...)
			if err := load.Add(x.Context, key, batch.Value(i), batch.Versions[i]); err != nil {
				return err
			}
		}
	}
}

const (
	readRows  = vector.Size // rows per batch
	readAhead = 4           // batches that prefetch may read ahead
)

// reader returns the latest rows of a table in batches, in index or storage order. A batch is valid until the next; the
// last is empty. columns are those that will be decoded.
func (x *Runner) reader(t *table.Table, order []byte, columns []int16) (next func() (*kv.Batch, error), done func()) {
	prefix := t.Prefix
	if order != nil {
		prefix = order
	}
	open := x.Txn.LatestScan
	if x.pass.view != nil {
		open = x.pass.view.Scan
	}
	scan := open(kv.Span{Start: prefix, End: keycodec.Successor(prefix)}, kv.ScanOptions{})
	free := batchRing(t, columns)
	if order == nil {
		return func() (*kv.Batch, error) {
			b := free()
			return b, scan.Next(x.Context, b, readRows)
		}, scan.Close
	}
	var entries kv.Batch
	var at int // the next position in entries
	return func() (*kv.Batch, error) {
		b := free()
		b.Reset()
		if at == entries.Len() {
			if err := scan.Next(x.Context, &entries, readRows); err != nil {
				return nil, err
			}
			at = 0
		}
		for ; at < entries.Len() && !b.Full(readRows); at++ {
			rowKey, _, ok := index.RowKeyOf(entries.Value(at))
			if !ok {
				return nil, kv.ErrCorrupt
			}
			key := append(bytes.Clone(t.Prefix), rowKey...)
			row, err := x.Txn.Latest(x.Context, key)
			if err != nil {
				return nil, err
			}
			if !row.Found {
				return nil, kv.ErrCorrupt
			}
			b.Append(key, row.Value)
		}
		return b, nil
	}, scan.Close
}

// batchRing returns a function that cycles through the batch buffers of a reader.
func batchRing(t *table.Table, columns []int16) func() *kv.Batch {
	var given int
	var batches [readAhead + 2]kv.Batch // one is being filled, one is in use, the others are queued
	for i := range batches {
		batches[i].Expansion = t.Expansion(columns)
	}
	return func() *kv.Batch {
		given++
		return &batches[given%len(batches)]
	}
}

// prefetch runs a reader in a goroutine, up to readAhead batches ahead.
func prefetch(next func() (*kv.Batch, error), done func()) (func() (*kv.Batch, error), func()) {
	type read struct {
		batch *kv.Batch
		err   error
	}
	found, stop := make(chan read, readAhead-1), make(chan struct{})
	var worker sync.WaitGroup
	worker.Go(func() {
		for {
			var b *kv.Batch
			err := pgerr.Guard(func() (err error) {
				b, err = next()
				return err
			})
			select {
			case found <- read{b, err}:
			case <-stop:
				return
			}
			if err != nil || b.Len() == 0 {
				return
			}
		}
	})
	return func() (*kv.Batch, error) {
			r := <-found
			return r.batch, r.err
		}, func() {
			close(stop)
			worker.Wait()
			done()
		}
}

// EachRow calls fn with the latest version of each row of a table, one vector per column.
func (x *Runner) EachRow(r *desc.Relation, fn func([]*vector.Vector) error) error {
	t, err := table.Open(r, x.Writer.Snapshot())
	if err != nil {
		return err
	}
	values, numbers := t.Row()
	scan := x.Txn.LatestScan(kv.Span{Start: t.Prefix, End: keycodec.Successor(t.Prefix)}, kv.ScanOptions{})
	defer scan.Close()
	var rows kv.Batch
	var total int64
	if r.HasRows() && r.Partition == nil {
		defer func() {
			scanned := x.Tally.Of(r.OID)
			scanned.Now().Scans++
			scanned.Now().Read += total
		}()
	}
	for {
		if err := scan.Next(x.Context, &rows, 512); err != nil {
			return err
		}
		total += int64(rows.Len())
		if rows.Len() == 0 {
			return nil
		}
		for k := range rows.Len() {
			for i, typ := range t.Types {
				values[i].Init(typ, 1)
			}
			if err := t.Decode(x.Txn, rows.Value(k), numbers, values, 0); err != nil {
				return err
			}
			if err := fn(values); err != nil {
				return err
			}
		}
	}
}
