package gc

import (
	"context"
	"errors"

	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// deleter removes garbage versions. A few go into a batch. Many, if they come in key order, are written to an sstable
// of deletions that is ingested, which spares them the WAL, the memtable and a flush.
type deleter struct {
	gc        *Collector
	ctx       context.Context
	batch     *pebble.Batch
	file      *store.Run // nil until the batch has grown large
	count     int64      // deletions in the file
	unordered bool       // the versions are not in key order
}

const maxBatchBytes = 256 << 10

func (g *Collector) newDeleter(ctx context.Context) *deleter {
	return &deleter{gc: g, ctx: ctx, batch: g.Store.NewBatch()}
}

func (w *deleter) add(version []byte) error {
	if w.file == nil {
		return store.Wrap("vacuum", w.batch.SingleDelete(version, nil))
	}
	w.count++
	return store.Wrap("vacuum", w.file.Remove(version))
}

// flushIfFull writes the deletions if there are many. A tombstone and the versions that it hides must be removed
// together, so the caller has added both or neither.
func (w *deleter) flushIfFull() error {
	switch {
	case w.file != nil && w.file.Full():
		return w.ingest()
	case w.file != nil || w.batch.Len() <= maxBatchBytes:
		return nil
	case w.unordered || !w.gc.Store.RoomForRun():
		return w.apply()
	}
	file, err := w.gc.Store.NewDeletionRun()
	if err != nil { // garbage collection must work on a full disk
		return w.apply()
	}
	w.file = file
	for r := w.batch.Reader(); ; {
		_, key, _, more, err := r.Next()
		if !more || err != nil {
			w.batch.Reset()
			return store.Wrap("vacuum", err)
		}
		if err := w.add(key); err != nil {
			return err
		}
	}
}

func (w *deleter) apply() error {
	err := w.gc.applyDeletions(w.batch)
	w.batch.Reset()
	return err
}

func (w *deleter) ingest() error {
	file := w.file
	w.file = nil
	err := file.Finish()
	if err == nil {
		err = w.gc.Store.IngestRuns(w.ctx, []*store.Run{file})
	}
	if err != nil {
		file.Abandon()
		return errors.Join(err, w.gc.Store.Failed())
	}
	w.gc.removed.Add(w.count)
	w.count = 0
	return nil
}

// end writes the remaining deletions, unless err is set.
func (w *deleter) end(err error) error {
	switch {
	case err == nil && w.file != nil:
		err = w.ingest()
	case err == nil:
		err = w.apply()
	case w.file != nil:
		w.file.Abandon()
	}
	w.gc.Store.Discard(w.batch)
	return err
}

// applyDeletions writes a batch of deletions.
func (g *Collector) applyDeletions(b *pebble.Batch) error {
	if b.Empty() {
		return nil
	}
	n := int64(b.Count())
	if err := g.Store.Apply(b, pebble.NoSync); err != nil {
		g.Store.Fail(err)
	}
	g.removed.Add(n)
	return g.Store.Failed()
}
