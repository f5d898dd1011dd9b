package table

import (
	"bytes"
	"cmp"
	"context"

	"datapunk/catalog/access"
	"datapunk/index"
	"datapunk/index/column"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// NewCompressingLoad is NewLoad for a compressed table. Rows that are stored by number must come in that order.
func (t *Table) NewCompressingLoad(txn kv.Txn, now kv.Timestamp) kv.Load {
	dropped := make([]bool, len(t.Types))
	w := &rowCompressor{table: t, txn: txn, columns: make([]*vector.Vector, len(t.Types))}
	for i, typ := range t.Types {
		if dropped[i] = t.Desc.Columns[i].Dropped; !dropped[i] {
			w.columns[i] = vector.New(typ, 1)
			w.live, w.numbers = append(w.live, w.columns[i]), append(w.numbers, int16(i+1))
		}
	}
	l := &compressingLoad{add: w.add, flush: w.flush}
	var splitKey column.Splitter
	if len(t.Key) > 0 {
		splitKey, l.sorter = t.splitRowKey, txn.NewSorter()
	}
	w.compressor = column.NewTableCompressor(txn, t.Storage(), now, t.Types, dropped, splitKey)
	l.compressor = w.compressor
	return l
}

// NewIndexLoad returns a load of an index's storage. With compress, that of a btree index writes segments.
func (t *Table) NewIndexLoad(txn kv.Txn, x *Index, compress bool) kv.Load {
	storage := kv.StorageID(x.Desc.Storage)
	if !compress || !access.Ability(x.Desc.Index).Ordered || x.Ranked != nil {
		return txn.NewLoad(storage)
	}
	c := column.NewIndexCompressor(txn, storage, func(fields [][]byte, key []byte) [][]byte {
		fields, rowKey := splitColumns(fields, key, x.Keys)
		return t.splitRowKey(fields, rowKey)
	}, func(fields [][]byte, value []byte) [][]byte {
		rowKey, covered, ok := index.RowKeyOf(value)
		if !ok {
			rowKey, covered = nil, nil
		}
		return append(t.splitRowKey(append(fields, value[:len(value)-len(rowKey)-len(covered)]), rowKey), covered)
	})
	return &compressingLoad{compressor: c, sorter: txn.NewSorter(), add: c.AddEntry, flush: func(context.Context) error { return nil }}
}

// splitColumns appends a field for each key column, which is empty if the key has ended.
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

// compressingLoad implements kv.Load. Compressed rows have no versions: a snapshot that is older than the load reads another storage.
type compressingLoad struct {
	compressor *column.Compressor
	sorter     kv.Sorter // nil if rows come in order
	add        func(ctx context.Context, key, value []byte) error
	flush      func(context.Context) error
	last       []byte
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
	return l.add(ctx, key, value)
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
	if err := cmp.Or(l.flush(ctx), ctx.Err()); err != nil {
		return err
	}
	return l.compressor.Finish(ctx)
}

func (*compressingLoad) Squeeze() {}

func (l *compressingLoad) Abandon() {
	if l.compressor.Abandon(); l.sorter != nil {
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
	columns, live []*vector.Vector // live are those that are not dropped,
	numbers       []int16          // and these their numbers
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
	if err := w.table.DecodeRows(w.txn, w.rows, vector.Sequence(nil, n), w.numbers, w.live); err != nil {
		return err
	}
	return w.compressor.AddRows(ctx, &w.batch, w.columns)
}
