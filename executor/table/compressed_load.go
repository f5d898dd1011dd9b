package table

import (
	"bytes"
	"cmp"
	"context"

	"datapunk/catalog/access"
	"datapunk/index"
	"datapunk/index/column"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// NewCompressingLoad returns a bulk load that writes a table as compressed column segments. Rows that are keyed by row
// number must come in that order.
func (t *Table) NewCompressingLoad(txn kv.Txn, now kv.Timestamp) kv.Load {
	l := &compressingLoad{txn: txn, open: func(txn kv.Txn) *segmentWriter { return t.newRowWriter(txn, now) }}
	if len(t.Key) > 0 {
		l.sorter = txn.NewSorter()
	}
	return l
}

func (t *Table) newRowWriter(txn kv.Txn, now kv.Timestamp) *segmentWriter {
	dropped := t.Dropped()
	w := &rowCompressor{table: t, txn: txn, columns: make([]*vector.Vector, len(t.Types))}
	for i, typ := range t.Types {
		if !dropped[i] {
			w.columns[i] = vector.New(typ, 1)
			w.live, w.numbers = append(w.live, w.columns[i]), append(w.numbers, int16(i+1))
		}
	}
	var splitKey column.Splitter
	if len(t.Key) > 0 {
		splitKey = t.splitRowKey
	}
	w.compressor = column.NewTableCompressor(txn, t.Storage(), now, t.Types, dropped, splitKey)
	return &segmentWriter{w.compressor, w.add, w.flush}
}

// Dropped reports for each column whether it is dropped.
func (t *Table) Dropped() []bool {
	dropped := make([]bool, len(t.Types))
	for i := range dropped {
		dropped[i] = t.Desc.Columns[i].Dropped
	}
	return dropped
}

// Recompress fills the storage of the table, or of its index x, with the latest contents of a changed storage of source.
// The keys stay, so only the segments that have changes are encoded again. It returns the number of rows or entries.
func (t *Table) Recompress(ctx context.Context, txn kv.Txn, x *Index, source *Table, from *column.Changed, now kv.Timestamp) (int64, error) {
	var w *segmentWriter
	if x == nil {
		w = t.newRowWriter(txn, now)
	} else {
		w = t.newEntryWriter(txn, x)
	}
	defer w.compressor.Abandon()
	var batch kv.Batch
	var row []byte
	err := w.compressor.Reuse(ctx, from, func(span kv.Span) (err error) {
		scan := txn.LatestScan(span, kv.ScanOptions{})
		defer scan.Close()
		for {
			if err := scan.Next(ctx, &batch, vector.Size); err != nil {
				return err
			} else if batch.Len() == 0 {
				return w.flush(ctx)
			}
			for i := range batch.Len() {
				value := batch.Value(i)
				if x == nil {
					row, err = source.AppendInline(row[:0], txn, value)
					value = row
				}
				if err == nil {
					err = w.add(ctx, batch.Key(i), value)
				}
				if err != nil {
					return err
				}
			}
		}
	})
	if err == nil {
		err = w.compressor.Finish(ctx)
	}
	return w.compressor.Rows, err
}

// NewIndexLoad returns a bulk load of an index's storage. If compress is true, a B-tree index is written as column
// segments.
func (t *Table) NewIndexLoad(txn kv.Txn, x *Index, compress bool) kv.Load {
	storage := kv.StorageID(x.Desc.Storage)
	if x.Lists != nil {
		return x.Lists.Build(txn.NewLoad(storage))
	} else if !compress || !access.Ability(x.Desc.Index).Ordered || x.Ranked != nil {
		return txn.NewLoad(storage)
	}
	return &compressingLoad{txn: txn, sorter: txn.NewSorter(), open: func(txn kv.Txn) *segmentWriter { return t.newEntryWriter(txn, x) }}
}

func (t *Table) newEntryWriter(txn kv.Txn, x *Index) *segmentWriter {
	c := column.NewIndexCompressor(txn, kv.StorageID(x.Desc.Storage), func(fields [][]byte, key []byte) [][]byte {
		fields, rowKey := splitColumns(fields, key, x.Keys)
		return t.splitRowKey(fields, rowKey)
	}, func(fields [][]byte, value []byte) [][]byte {
		rowKey, covered, ok := index.RowKeyOf(value)
		if !ok {
			rowKey, covered = nil, nil
		}
		return append(t.splitRowKey(append(fields, value[:len(value)-len(rowKey)-len(covered)]), rowKey), covered)
	})
	return &segmentWriter{c, c.AddEntry, func(context.Context) error { return nil }}
}

// splitColumns splits an encoded key into one field per key column, so that each can be compressed separately, and
// appends them to fields. If the key ends early, the remaining fields are empty. rest is what follows the columns.
func splitColumns(fields [][]byte, key []byte, columns []KeyColumn) (_ [][]byte, rest []byte) {
	for i := range columns {
		rest, ok := keycodec.Skip(key, columns[i].Column)
		if !ok {
			rest = key
		}
		fields, key = append(fields, key[:len(key)-len(rest)]), rest
	}
	return fields, key
}

func (t *Table) splitRowKey(fields [][]byte, key []byte) [][]byte {
	fields, rest := splitColumns(fields, key, t.Key[:max(len(t.Key)-1, 0)])
	return append(fields, rest)
}

// compressingLoad is a kv.Load that writes compressed column segments instead of rows. Segments carry no MVCC versions.
// They need none, since a snapshot that is older than the load reads the table's previous storage.
type compressingLoad struct {
	txn     kv.Txn
	sorter  kv.Sorter // nil if rows come in order
	open    func(kv.Txn) *segmentWriter
	writers map[kv.GroupID]*segmentWriter // by Raft group, since a segment must not mix the rows of several shards
	last    []byte
}

// shardedLoads is implemented by a cluster's transactions, so that a bulk load of a distributed table can build
// separate column segments for each Raft group.
type shardedLoads interface {
	// GroupOf returns the Raft group that stores key. placed is false if the key's table or index has no rule that
	// assigns its keys to groups.
	GroupOf(ctx context.Context, key []byte) (group kv.GroupID, placed bool, err error)
	// LoadingIn returns a wrapper of the transaction whose bulk loads write all keys to one group.
	LoadingIn(group kv.GroupID, outer kv.Txn) kv.Txn
}

// segmentWriter compresses sorted rows or index entries into the column segments of one Raft group, or of the whole
// table if it is not distributed.
type segmentWriter struct {
	compressor *column.Compressor
	add        func(ctx context.Context, key, value []byte) error
	flush      func(context.Context) error
}

func (l *compressingLoad) writerOf(ctx context.Context, key []byte) (_ *segmentWriter, err error) {
	group, placed := kv.MetaGroup, false
	sharded, ok := kv.As[shardedLoads](l.txn)
	if ok {
		if group, placed, err = sharded.GroupOf(ctx, key); err != nil {
			return nil, err
		}
	}
	w := l.writers[group]
	if w != nil {
		return w, nil
	} else if placed {
		w = l.open(sharded.LoadingIn(group, l.txn))
	} else {
		w = l.open(l.txn)
	}
	maputil.Put(&l.writers, group, w)
	return w, nil
}

func (l *compressingLoad) Add(ctx context.Context, key, value []byte, _ kv.Timestamp) error {
	if l.sorter != nil {
		return l.sorter.Add(key, value)
	}
	return l.addSorted(ctx, key, value)
}

func (l *compressingLoad) addSorted(ctx context.Context, key, value []byte) error {
	if order := bytes.Compare(l.last, key); order == 0 {
		return &kv.DuplicateKeyError{Key: bytes.Clone(key), Value: bytes.Clone(value)}
	} else if order > 0 {
		return pgerr.Internal("the rows of a compressed table are not in order")
	}
	l.last = append(l.last[:0], key...)
	w, err := l.writerOf(ctx, key)
	if err != nil {
		return err
	}
	return w.add(ctx, key, value)
}

func (l *compressingLoad) Finish(ctx context.Context) error {
	defer l.Abandon()
	for l.sorter != nil {
		key, value, err := l.sorter.Next()
		if key == nil && err == nil {
			break
		} else if err != nil {
			return err
		} else if err := l.addSorted(ctx, key, value); err != nil {
			return err
		}
	}
	for _, w := range l.writers {
		if err := cmp.Or(w.flush(ctx), ctx.Err()); err != nil {
			return err
		} else if err := w.compressor.Finish(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (*compressingLoad) Squeeze() {}

func (l *compressingLoad) Abandon() {
	for _, w := range l.writers {
		w.compressor.Abandon()
	}
	if l.sorter != nil {
		l.sorter.Close()
	}
}

// rowCompressor decodes rows, batch by batch, for a column.Compressor.
type rowCompressor struct {
	table         *Table
	txn           kv.Txn
	compressor    *column.Compressor
	batch         kv.Batch
	rows          [][]byte
	columns, live []*vector.Vector // live omits the dropped columns
	numbers       []int16          // the column numbers of live
}

func (w *rowCompressor) add(ctx context.Context, key, row []byte) error {
	if w.batch.Append(key, row); column.EndsBatch(&w.batch) {
		return w.flush(ctx)
	}
	return nil
}

func (w *rowCompressor) flush(ctx context.Context) error {
	n := w.batch.Len()
	if n == 0 {
		return nil
	}
	defer w.batch.Reset()
	w.rows = w.rows[:0]
	for i := range n {
		w.rows = append(w.rows, w.batch.Value(i))
	}
	for _, v := range w.live {
		v.Init(v.Type, n)
	}
	if err := w.table.AsStored().DecodeRows(w.txn, w.rows, vector.Sequence(nil, n), w.numbers, w.live); err != nil {
		return err
	}
	return w.compressor.AddRows(ctx, &w.batch, w.columns)
}
