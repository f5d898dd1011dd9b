package txn

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"

	"datapunk/internal/meter"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

// load implements kv.Load. While rows arrive in key order, background goroutines write them directly to the files
// that will be ingested. From the first row out of order on, they go through an external merge sort, which also merges
// those files.
type load struct {
	t        *txn
	id       kv.StorageID
	at       kv.Timestamp // the timestamp of rows without a version
	rows     *rowList
	last     []byte // the last key, while rows are in order
	direct   *asyncWriter
	written  []*store.Run // files that direct wrote before the first out-of-order row
	sorting  *externalSort
	squeezed bool
	streamed bool
	segments bool // the load makes a compressed storage: it has added a kv.DirectoryKey
	redone   bool // it replays a commit, whose keys may exceed store.MaxKey if an older release wrote it
	over     bool
	err      error
}

// NewLoad implements kv.Txn.
func (t *txn) NewLoad(id kv.StorageID) kv.Load {
	l := &load{t: t, id: id, rows: &rowList{}, streamed: t.Streamed()}
	t.markLoading(l)
	// Choose the timestamp of the loaded rows. It can be an already visible one: this transaction's next view then sees
	// the rows, and no other transaction can see the storage before the commit.
	if l.at = t.fixed; l.at == 0 {
		l.at = t.s.db.pipeline.Oracle.Visible()
	}
	switch {
	case !slices.Contains(t.created(0), id.Owner()):
		l.err = errors.New("kv: load of a storage that the transaction did not create")
	case t.writable() != nil:
		l.err = t.writable()
	case id != id.Owner():
		l.err = t.db().pipeline.UseOverflow(id)
	}
	t.loads = append(t.loads, l)
	return l
}

func (t *txn) abandonLoads(ids []kv.StorageID) {
	t.loads = slices.DeleteFunc(t.loads, func(l *load) bool {
		if !slices.Contains(ids, l.id.Owner()) {
			return false
		}
		l.Abandon()
		return true
	})
}

func (l *load) Add(ctx context.Context, key, value []byte, version kv.Timestamp) error {
	if l.err == nil && l.over {
		l.err = kv.ErrClosed
	}
	if l.err == nil && len(key) > store.MaxKey && !l.redone {
		l.err = KeyTooLong(key)
	}
	if l.err == nil && l.streamed {
		l.err = l.t.log.Add(kv.StepLoad, key, value)
	}
	if l.err != nil {
		return l.err
	}
	if l.segments = l.segments || kv.IsDirectoryKey(key); version == 0 {
		version = l.at
	}
	inOrder := l.last != nil || l.rows.len() == 0 && l.sorting == nil
	if inOrder && bytes.Compare(l.last, key) >= 0 {
		inOrder, l.last = false, nil
		l.err = l.stopDirect()
	}
	if inOrder {
		l.last = append(l.last[:0], key...)
	}
	l.rows.add(key, value, version)
	l.t.misses.Meter().Add(meter.LoadBytes, int64(len(key)+len(value)))
	if l.err != nil || l.rows.size() < threshold.LoadListBytes {
		return l.err
	}
	switch l.err = ctx.Err(); {
	case l.err != nil:
	case inOrder:
		if l.direct == nil {
			l.direct = l.t.s.db.startWriting(l.squeezed)
		}
		l.rows = l.direct.hand(l.rows)
	default:
		if l.sorting == nil {
			l.sorting = &externalSort{store: l.t.s.db.store, limit: l.t.s.db.opts.SortBytes}
			l.sorting.start()
		}
		l.rows = l.sorting.hand(l.rows)
	}
	return l.err
}

// Squeeze implements kv.Load.
func (l *load) Squeeze() { l.squeezed = true }

// stopDirect stops the goroutine that writes rows straight to sstables while they arrive in key order. The files that
// it has written become an input of the final merge.
func (l *load) stopDirect() (err error) {
	if w := l.direct; w != nil {
		l.direct = nil
		l.written, err = w.finish()
	}
	return err
}

func (l *load) Finish(ctx context.Context) error {
	if l.err == nil && l.over {
		l.err = kv.ErrClosed
	}
	if l.err == nil && l.segments {
		if l.err = l.t.db().pipeline.UseSegments(l.id); l.err == nil {
			defer l.t.db().pipeline.AttachSegments(l.id) // even on failure, so that rollback undoes UseSegments
		}
	}
	if l.err == nil {
		l.err = l.finish(ctx)
	}
	if l.err == nil && l.streamed {
		l.err = l.t.log.Add(kv.StepLoaded, kv.StoragePrefix(nil, l.id), nil)
	}
	err := l.err
	l.Abandon()
	return err
}

func (l *load) finish(ctx context.Context) (err error) {
	if l.direct == nil && l.sorting == nil && l.written == nil && l.rows.size() <= threshold.SmallLoadBytes {
		return l.finishSmall()
	}
	var runs []*store.Run
	if w := l.direct; w != nil {
		w.hand(l.rows)
		l.direct = nil
		runs, err = w.finish()
	} else {
		if l.sorting == nil {
			l.sorting = &externalSort{store: l.t.s.db.store, limit: l.t.s.db.opts.SortBytes}
		}
		l.sorting.finish()
		if l.sorting.sort(l.rows); l.sorting.err == nil {
			var out runWriter
			out, err = l.sorting.writeRuns(ctx, l.written, runWriter{store: l.t.s.db.store})
			runs = out.runs
		} else {
			err = l.sorting.err
		}
	}
	if err != nil {
		abandonRuns(runs)
		return err
	}
	if len(runs) == 0 {
		return nil
	}
	l.t.gap.reset()
	l.t.prober.close()
	return l.t.s.db.pipeline.IngestLoad(ctx, runs)
}

// finishSmall completes a small load by writing its rows in an ordinary Pebble batch instead of an sstable. That is
// crash safe, because in the WAL the batch follows the record that marks the storage as uncommitted, and precedes the
// commit.
func (l *load) finishSmall() error {
	sorted := &rowList{}
	l.rows.sorted(sorted, nil)
	if i := sorted.duplicate(); i >= 0 {
		key, value, _ := sorted.row(i)
		return &kv.DuplicateKeyError{Key: slices.Clone(key), Value: slices.Clone(value)}
	}
	if sorted.len() == 0 {
		return nil
	}
	l.t.gap.reset()
	l.t.prober.close()
	return l.t.s.db.pipeline.WriteLoad(sorted.len(), func(i int) (k, v []byte) {
		key, value, version := sorted.row(i)
		return store.AppendVersion(nil, key, version, store.Committed), mvcc.AppendValue(nil, 0, value)
	})
}

func (l *load) Abandon() {
	l.over = true
	l.rows, l.last = &rowList{}, nil
	if l.stopDirect() != nil {
		l.written = nil
	}
	abandonRuns(l.written)
	l.written = nil
	if s := l.sorting; s != nil {
		l.sorting = nil
		s.discard()
	}
}

func abandonRuns(runs []*store.Run) {
	for _, r := range runs {
		r.Abandon()
	}
}

// runWriter writes sorted rows to a sequence of sstables.
type runWriter struct {
	store    *store.Store
	squeezed bool
	// provisional, if not 0, makes the rows uncommitted writes of a large transaction. They are all stored under this
	// provisional timestamp, and tagged with the command number in the field command.
	provisional kv.Timestamp
	command     uint32

	runs        []*store.Run
	count       int64
	first, last []byte
	key, value  []byte
}

func (w *runWriter) set(key, value []byte, version kv.Timestamp) error {
	if w.last != nil && bytes.Equal(key, w.last) {
		return &kv.DuplicateKeyError{Key: slices.Clone(key), Value: slices.Clone(value)}
	}
	if w.count++; w.count == 1 {
		w.first = slices.Clone(key)
	}
	w.last = append(w.last[:0], key...)
	if n := len(w.runs); n == 0 || w.runs[n-1].Full() {
		if err := w.finish(); err != nil {
			return err
		}
		run, err := w.store.NewRun(w.squeezed)
		if err != nil {
			return err
		}
		w.runs = append(w.runs, run)
	}
	if w.provisional != 0 {
		w.key = store.AppendVersion(w.key[:0], key, w.provisional, store.Provisional)
		w.value = mvcc.AppendRunValue(w.value[:0], 0, w.command, value)
	} else {
		w.key = store.AppendVersion(w.key[:0], key, version, store.Committed)
		w.value = mvcc.AppendValue(w.value[:0], 0, value)
	}
	return store.Wrap("write run", w.runs[len(w.runs)-1].Set(w.key, w.value))
}

// finish completes the last file. It frees the copy of the last row, since a load keeps all its writers until it ends.
func (w *runWriter) finish() error {
	w.value = nil
	if n := len(w.runs); n > 0 {
		return w.runs[n-1].Finish()
	}
	return nil
}

func (w *runWriter) rows(l *rowList) error {
	for i := range l.len() {
		if err := w.set(l.row(i)); err != nil {
			return err
		}
	}
	return nil
}

// asyncWriter writes sorted lists of rows in the background. Encoding an sstable can take longer than producing its rows,
// so it divides them into consecutive key ranges, each with a goroutine and files of its own. While one goroutine works
// off its queue, the next range is filled.
type asyncWriter struct {
	out     runWriter // the template of each range's writer
	ranges  []*writtenRange
	workers int
	queued  chan struct{} // a semaphore with an element for each threshold.LoadListBytes that are not written yet
	free    chan *rowList
	total   int // bytes so far
	end     int // the total at which the current range ends
}

// writtenRange is a key range of an asyncWriter.
type writtenRange struct {
	lists chan *rowList
	done  sync.WaitGroup
	out   runWriter
	err   error
}

func (db *DB) startWriting(squeezed bool) *asyncWriter {
	w := &asyncWriter{out: runWriter{store: db.store, squeezed: squeezed}, workers: min(runtime.GOMAXPROCS(0), maxMergeWorkers)}
	w.queued = make(chan struct{}, max(min(db.opts.SortBytes, threshold.MaxLoadRangeBytes)/2/threshold.LoadListBytes, 3))
	w.free = make(chan *rowList, cap(w.queued)+1)
	return w
}

// weight returns how much of the semaphore a list takes. However long its rows are, another list fits beside it.
func (w *asyncWriter) weight(l *rowList) int {
	return min(max(l.size()/threshold.LoadListBytes, 1), cap(w.queued)/2)
}

// hand passes a sorted list of rows to a writing goroutine, and returns an empty list for the caller to fill next.
func (w *asyncWriter) hand(l *rowList) *rowList {
	if w.total >= w.end && (w.ranges == nil || l.size() >= threshold.LoadListBytes) { // the last, short list starts no file
		w.nextRange()
	}
	for range w.weight(l) {
		w.queued <- struct{}{}
	}
	w.total += l.size()
	rows := l.len()
	w.ranges[len(w.ranges)-1].lists <- l
	select {
	case l = <-w.free:
		return l
	default:
		return &rowList{data: make([]byte, 0, threshold.LoadListBytes), rows: make([]loadRow, 0, rows+rows/8)}
	}
}

// nextRange ends the current range, and starts another once a worker is free.
func (w *asyncWriter) nextRange() {
	n := len(w.ranges)
	if n > 0 {
		close(w.ranges[n-1].lists)
	}
	if n >= w.workers {
		w.ranges[n-w.workers].done.Wait()
	}
	r := &writtenRange{lists: make(chan *rowList, cap(w.queued)), out: w.out}
	w.ranges, w.end = append(w.ranges, r), w.total+min(max(w.total/4, threshold.MinLoadRangeBytes), threshold.MaxLoadRangeBytes)
	r.done.Go(func() {
		for l := range r.lists {
			if r.err == nil {
				r.err = r.out.rows(l)
			}
			weight := w.weight(l)
			if l.reset(); cap(l.data) <= 2*threshold.LoadListBytes || len(w.free) == 0 { // keep few lists that have had long rows
				w.free <- l
			}
			for range weight {
				<-w.queued
			}
		}
		if r.err == nil {
			r.err = r.out.finish()
		}
	})
}

func (w *asyncWriter) finish() (runs []*store.Run, err error) {
	close(w.ranges[len(w.ranges)-1].lists)
	for _, r := range w.ranges {
		r.done.Wait()
		runs, err = append(runs, r.out.runs...), cmp.Or(err, r.err)
	}
	if err != nil {
		abandonRuns(runs)
		return nil, err
	}
	return runs, nil
}
