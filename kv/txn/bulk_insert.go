package txn

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync/atomic"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/gc"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

// bulkInsert implements kv.BulkInsert. If rows in random key order went through the write buffer, it would spill many
// overlapping sstables, which every later lookup must search and compactions must rewrite. So they are sorted first,
// and written as one run: a set of non-overlapping sstables with uncommitted versions.
//
// The whole run has one provisional timestamp and counts as one operation, since no savepoint can lie within a
// statement. The timestamp is reserved after all keys are locked, so it is above all their existing versions.
type bulkInsert struct {
	t        *txn
	ctx      context.Context
	rows     *bulkStorage
	storages []*bulkStorage
	position int64
	count    int // number of buffered keys
	bytes    int // size of the buffered keys and values
	// duplicate is set by a sorting goroutine that finds a duplicate key, so that the statement can fail early.
	duplicate atomic.Bool
}

// bulkStorage holds the keys that a bulk insert has buffered for one storage: the table or one of its indexes. The
// version field of each entry is reused for the position of its row in the input, to report duplicates.
type bulkStorage struct {
	id      kv.StorageID
	prefix  []byte
	list    *rowList // not yet handed to the sort
	sorting *externalSort
	// empty is set if the storage had no keys at all, not even uncommitted ones of this transaction, so that uniqueness
	// checks can skip it. writes is the storage's last commit at the time of that check; a later commit invalidates it.
	empty  bool
	writes kv.Timestamp
}

// maxSortFiles is roughly how many temporary sort files a bulk insert accumulates before it merges them and writes the
// rows to the store. It bounds memory and temporary disk space.
const maxSortFiles = 64

// BeginBulkInsert implements kv.BulkInserter. It returns nil at SERIALIZABLE, where the error for a duplicate depends
// on earlier reads.
func (t *txn) BeginBulkInsert(ctx context.Context, rows kv.StorageID, storages []kv.StorageID) kv.BulkInsert {
	if t.bulk != nil || t.options.Isolation == kv.Serializable || t.writable() != nil || t.awaitSpill() != nil {
		return nil
	}
	b := &bulkInsert{t: t, ctx: ctx}
	for _, id := range storages {
		s := &bulkStorage{id: id, prefix: kv.StoragePrefix(nil, id), list: &rowList{}}
		s.empty = t.findEmpty(s)
		if b.storages = append(b.storages, s); id == rows {
			b.rows = s
		}
	}
	b.reset()
	t.bulk = b
	return b
}

// reset discards the buffered keys.
func (b *bulkInsert) reset() {
	db := b.t.db()
	for _, s := range b.storages {
		if s.sorting != nil {
			s.sorting.discard()
		}
		s.list.reset()
		s.sorting = &externalSort{store: db.store, limit: db.opts.SortBytes / len(b.storages), duplicate: &b.duplicate}
	}
	b.count, b.bytes = 0, 0
}

// storage returns the buffer for a key's storage, or nil if the insert does not cover it. b may be nil.
func (b *bulkInsert) storage(key []byte) *bulkStorage {
	if b != nil {
		for _, s := range b.storages {
			if s.id == kv.StorageID(binary.BigEndian.Uint32(key)) {
				return s
			}
		}
	}
	return nil
}

// findEmpty reports whether a storage has no keys in the write buffer or in the store. No spill may be in progress.
func (t *txn) findEmpty(s *bulkStorage) bool {
	end := mvcc.NextStorage(s.prefix)
	return bytes.Equal(t.buf.cut(slices.Clone(end), s.prefix), end) && s.lookEmpty(t.db().pipeline)
}

func (s *bulkStorage) lookEmpty(pipeline *commit.Pipeline) bool {
	s.writes = pipeline.Written(s.prefix)
	first, err := pipeline.After(nil, s.prefix)
	return err == nil && bytes.Equal(first, mvcc.NextStorage(s.prefix))
}

// stillEmpty reports whether the storage is still empty. The answer holds only for a key that the transaction has
// locked, since others may be committing other keys.
func (s *bulkStorage) stillEmpty(pipeline *commit.Pipeline) bool {
	if s.empty && pipeline.Written(s.prefix) != s.writes {
		s.empty = s.lookEmpty(pipeline)
	}
	return s.empty
}

func (b *bulkInsert) add(s *bulkStorage, key, value []byte) {
	b.count, b.bytes = b.count+1, b.bytes+len(key)+len(value)+loadRowBytes
	if s.list.add(key, value, kv.Timestamp(b.position)); s.list.size() >= threshold.LoadListBytes {
		if s.sorting.lists == nil {
			s.sorting.start()
		}
		s.list = s.sorting.hand(s.list)
	}
}

// NextRow implements kv.BulkInsert. It writes the buffered rows to the store if there are too many, or if a duplicate
// key has been found. That is safe only here, between rows, when all uniqueness checks of the previous row are done.
func (b *bulkInsert) NextRow(position int64) error {
	b.position = position
	if b.bytes > maxSortFiles*b.t.db().opts.SortBytes/len(b.storages) || b.duplicate.Load() {
		return b.flush()
	}
	return nil
}

func (b *bulkInsert) Finish() error {
	defer b.Abandon()
	return b.flush()
}

func (b *bulkInsert) Check() error {
	defer b.Abandon()
	if err := b.finishSorting(); err != nil {
		return err
	}
	return b.firstDuplicate()
}

func (b *bulkInsert) Abandon() {
	if b.t.bulk == b {
		b.t.bulk = nil
		b.reset()
	}
}

func (b *bulkInsert) finishSorting() (err error) {
	for _, s := range b.storages {
		s.sorting.finish()
		s.sorting.sort(s.list)
		err = cmp.Or(err, s.sorting.err)
	}
	return err
}

// flush writes the buffered keys.
func (b *bulkInsert) flush() error {
	defer b.reset()
	t, err := b.t, b.finishSorting()
	switch {
	case err != nil || b.count == 0:
		return err
	case b.duplicate.Load():
		err = kv.ErrDuplicateKey
	case b.bytes <= t.db().opts.MaxBuffer/4:
		err = b.writeBuffer()
	default:
		err = b.writeRun()
	}
	for _, s := range b.storages {
		s.empty = false
	}
	if errors.Is(err, kv.ErrDuplicateKey) {
		return cmp.Or(b.firstDuplicate(), err)
	}
	return err
}

// byID returns the storages in the order of their keys.
func (b *bulkInsert) byID() []*bulkStorage {
	return slices.SortedFunc(slices.Values(b.storages), func(x, y *bulkStorage) int { return cmp.Compare(x.id, y.id) })
}

// writeBuffer puts the sorted rows into the transaction's ordinary write buffer. It is used when they are too few to be
// worth sstables of their own.
func (b *bulkInsert) writeBuffer() error {
	for _, s := range b.byID() {
		var flags mvcc.Flags
		if s.stillEmpty(b.t.db().pipeline) {
			flags = mvcc.First
		}
		var last []byte
		err := s.sorting.merge(b.ctx, nil, nil, nil, func(row *source) error {
			if bytes.Equal(row.key, last) {
				return kv.ErrDuplicateKey
			}
			last = append(last[:0], row.key...)
			return b.t.bufferWrite(row.key, flags, row.value)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *bulkInsert) writeRun() (err error) {
	t, pipeline := b.t, b.t.db().pipeline
	if err := cmp.Or(t.spill(), t.awaitSpill()); err != nil { // earlier writes get earlier timestamps
		return err
	}
	r := run{from: t.base, extraWrites: b.count - 1}
	if r.entry, err = pipeline.BeginRun(1, t.owner()); err != nil {
		return err
	}
	var files []*store.Run
	defer func() {
		if err != nil {
			abandonRuns(files)
			pipeline.AbandonRun(r.entry)
		}
	}()
	for _, s := range b.byID() {
		out, err := s.sorting.writeRuns(b.ctx, nil, runWriter{store: pipeline.Store, provisional: r.entry.First, command: t.command})
		if files = append(files, out.runs...); err != nil {
			return err
		} else if out.count == 0 {
			continue
		}
		if hook := pipeline.GC.WithoutGarbage(s.id, r.entry, out.count); hook != nil && s.stillEmpty(pipeline) {
			t.OnCommit(hook)
		}
		span := kv.Span{Start: out.first, End: append(out.last, 0)}
		if r.spans = append(r.spans, span); slices.Contains(t.existing, s.id) {
			r.dirty = append(r.dirty, gc.Span{Span: span, From: r.entry.First, To: r.entry.Last, Rows: out.count})
		}
	}
	r.entry.Spans = coalesce(r.spans)
	t.gap.reset()
	t.prober.close()
	if err = pipeline.IngestRun(b.ctx, r.entry, files); err != nil {
		return err
	}
	for _, s := range b.storages {
		if pipeline.Cached(s.id) {
			err = cmp.Or(err, s.sorting.each(func(row *source) { pipeline.Cache.Forget(row.key) }))
		}
	}
	if err == nil {
		t.addRun(r)
		t.base++
	}
	return err
}

// firstDuplicate returns the error of the first row that repeats a key, or nil.
func (b *bulkInsert) firstDuplicate() error {
	var found *kv.DuplicateKeyError
	for _, s := range b.storages {
		var key []byte
		var least int64 // the least position of key so far
		err := s.sorting.merge(b.ctx, nil, nil, nil, func(row *source) error {
			position := int64(row.version)
			if !bytes.Equal(row.key, key) {
				key, least = append(key[:0], row.key...), position
				return nil
			}
			if later := max(least, position); found == nil || later < found.Position {
				found = &kv.DuplicateKeyError{Key: slices.Clone(key), Position: later}
			}
			least = min(least, position)
			return nil
		})
		if err != nil {
			return err
		}
	}
	if found == nil {
		return nil
	}
	err := b.rows.sorting.each(func(row *source) {
		if int64(row.version) == found.Position {
			found.Value = slices.Clone(row.value)
		}
	})
	return cmp.Or(err, error(found))
}
