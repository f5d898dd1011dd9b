package backfill

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/index/inverted"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// copyWriter converts rows, and maintains the rows, index entries and key map of a Copy. It takes no locks, since no
// other session knows these storages.
type copyWriter struct {
	*Copy
	x       *Runner
	stages  []conversion
	target  *table.Table
	checks  []rowCheck
	primary *builder
	indexes []indexWriter

	sourceNumbering, numbering distribution.Numbering

	txn      kv.Txn  // nil between transactions
	lookups  kv.View // while it is open, lookups share an iterator
	removed  int     // in this transaction
	unmerged int     // the rows inserted since mergeLists
	queued   kv.Sorter
	buffer   []byte
}

// conversion is a compiled rewriteStage.
type conversion struct {
	from, to *table.Table
	*converter
}

type rowCheck struct {
	desc.Check
	eval *eval.Eval
}

type indexWriter struct {
	builder
	exclusion *table.Exclusion // or nil
}

// hashLen is the length of the hash with which an entry of the key map begins.
const hashLen = 8

// withRelations is a catalog in which some relations are replaced.
type withRelations struct {
	catalog.Snapshot
	replaced []*desc.Relation
}

func (c withRelations) Relation(oid types.OID) *desc.Relation {
	if i := slices.IndexFunc(c.replaced, func(r *desc.Relation) bool { return r.OID == oid }); i >= 0 {
		return c.replaced[i]
	}
	return c.Snapshot.Relation(oid)
}

// openRows opens a table without its indexes, which the catalog may no longer have.
func (x *Runner) openRows(r *desc.Relation) (*table.Table, error) {
	r = r.Clone()
	r.Indexes = nil
	return table.Open(r, x.Writer.Snapshot())
}

func (c *Copy) newWriter() (w *copyWriter, err error) {
	x := c.plan.runner
	w = &copyWriter{Copy: c, x: x}
	env := &eval.Env{Env: x.Env}
	for _, s := range c.plan.stages {
		var stage conversion
		if stage.from, err = x.openRows(s.from); err != nil {
			return nil, err
		}
		if stage.to, err = x.openRows(s.to); err != nil {
			return nil, err
		}
		if stage.converter, err = x.converter(stage.from, stage.to, s.changes, env); err != nil {
			return nil, err
		}
		w.stages = append(w.stages, stage)
	}
	r, indexes := c.plan.withStorages(c)
	if w.target, err = table.Open(r, withRelations{x.Writer.Snapshot(), indexes}); err != nil {
		return nil, err
	}
	if w.primary = (&builder{rel: r, primary: true, index: w.target.Primary}); w.target.Primary != nil {
		w.primary.rel = w.target.Primary.Desc
	}
	w.sourceNumbering, w.numbering = distribution.NumberingOf(w.stages[0].from), distribution.NumberingOf(w.target)
	cols, layout := x.Columns(w.target)
	for _, check := range c.plan.validated() {
		compiled, err := x.Compile(check.Expr, cols, layout)
		if err != nil {
			return nil, err
		}
		w.checks = append(w.checks, rowCheck{check, compiled})
	}
	for _, index := range w.target.Indexes {
		b := indexWriter{builder: builder{rel: index.Desc, index: index}}
		if b.entries, err = x.Encoder(index, cols, layout); err == nil && index.Excludes != nil {
			b.exclusion, err = table.NewExclusion(index, env)
		}
		if err != nil {
			return nil, err
		}
		w.indexes = append(w.indexes, b)
	}
	return w, nil
}

func (w *copyWriter) begin() (err error) {
	if err := w.x.Env.Interrupt(); err != nil || w.txn != nil {
		return err
	}
	durability := kv.Async // the statement's commit makes it durable, but only in its own Raft group
	if w.plan.placed {
		durability = kv.Sync
	}
	w.txn = w.Writer.Begin(kv.TxnOptions{Durability: durability})
	w.lookups, err = w.txn.View(w.x.Context)
	return err
}

func (w *copyWriter) commit() error {
	if w.txn == nil {
		return nil
	}
	defer w.rollback()
	w.closeLookups()
	_, err := w.txn.Commit(w.x.Context)
	return err
}

func (w *copyWriter) closeLookups() {
	if w.lookups != nil {
		w.lookups.Close()
		w.lookups = nil
	}
}

func (w *copyWriter) rollback() {
	if w.closeLookups(); w.txn != nil {
		w.txn.Rollback()
	}
	w.txn, w.removed = nil, 0
}

func (w *copyWriter) close() {
	if w.rollback(); w.queued != nil {
		w.queued.Close()
	}
}

// newBatch returns a batch for rows of the source.
func (w *copyWriter) newBatch() *kv.Batch {
	_, numbers := w.stages[0].from.Row()
	return &kv.Batch{Expansion: w.stages[0].from.Expansion(numbers)}
}

// replace removes the copy of a source row if it is outdated, and queues the row for insertQueued. row is nil if it has
// been deleted, and mapping is nil if the key map has no entry for it.
func (w *copyWriter) replace(key, row, mapping []byte) error {
	if mapping != nil {
		if len(mapping) < hashLen {
			return kv.ErrCorrupt
		}
		if row != nil && binary.BigEndian.Uint64(mapping) == xxhash.Sum64(row) {
			return nil
		}
		if err := w.remove(key, mapping[hashLen:]); err != nil {
			return err
		}
	}
	if row == nil {
		return nil
	}
	if w.queued == nil {
		w.queued = w.reader.NewSorter()
	}
	return w.queued.Add(key, row)
}

// insertQueued inserts the rows that replace has queued, and commits.
func (w *copyWriter) insertQueued() error {
	if err := w.commit(); err != nil || w.queued == nil {
		return err
	}
	queued, batch := w.queued, w.newBatch()
	defer queued.Close()
	for w.queued = nil; ; {
		key, row, err := queued.Next()
		if err != nil {
			return err
		} else if key == nil {
			return w.insert(batch)
		}
		if batch.Append(key, row); batch.Full(readRows) {
			if err := w.insert(batch); err != nil {
				return err
			}
			batch.Reset()
		}
	}
}

// remove deletes the copy of the source's row key, which has the row key rowKey.
func (w *copyWriter) remove(key, rowKey []byte) error {
	if err := w.begin(); err != nil {
		return err
	}
	t, copied := w.target, slices.Concat(w.target.Prefix, rowKey)
	old, err := w.txn.Latest(w.x.Context, copied)
	if err != nil {
		return err
	} else if !old.Found {
		return kv.ErrCorrupt
	}
	drop := func(key []byte) error { return w.txn.Delete(key, nil) }
	if len(w.indexes) > 0 {
		values, numbers := t.Row()
		if err := t.Decode(w.txn, old.Value, numbers, values, 0); err != nil {
			return err
		}
		for i := range w.indexes {
			b := &w.indexes[i]
			e, ok, err := b.entries.Entry(values, 0, rowKey)
			if ok && b.index.Ranked != nil {
				e = b.index.Ranked.Removal(rowKey)
				err = w.txn.Put(e.Key, e.Value)
			} else if ok && b.index.Lists != nil {
				_, err = b.index.Lists.Write(w.x.Context, w.txn, inverted.Change{Row: rowKey, Old: e}, kv.Wait{})
			} else if ok {
				err = e.Each(drop)
			}
			if err != nil {
				return err
			}
		}
	}
	doomed := [][]byte{copied, w.mapKey(nil, key)}
	for _, p := range t.Pointers(old.Value) {
		doomed = append(doomed, t.ValueKey(p.ID))
	}
	for _, key := range doomed {
		if err := drop(key); err != nil {
			return err
		}
	}
	if w.rows, w.removed = w.rows-1, w.removed+1; w.removed < readRows {
		return nil
	}
	return w.commit()
}

// decodeAll returns all columns of some rows.
func (w *copyWriter) decodeAll(t *table.Table, rows [][]byte) ([]*vector.Vector, error) {
	values, numbers := t.Row()
	for _, v := range values {
		v.Init(v.Type, len(rows))
	}
	return values, t.DecodeRows(w.reader, rows, vector.Sequence(nil, len(rows)), numbers, values)
}

// convert replaces rows of the source by their new form, without pointers to large values.
func (w *copyWriter) convert(rows [][]byte) error {
	for _, s := range w.stages {
		old, err := w.decodeAll(s.from, rows)
		if err != nil {
			return err
		}
		s.begin(old, s.to, len(rows))
		var encoded []byte
		ends, live := make([]int, len(rows)), make([]*vector.Vector, len(s.to.Types))
		for k := range live { // the values of columns that a later statement drops are left out, unless a stage needs them
			if w.target.Desc.Columns[k].Dropped && s.to == w.stages[len(w.stages)-1].to {
				live[k] = vector.NullConst(s.to.Types[k])
			}
		}
		for i, row := range rows {
			values, err := s.row(i, s.to)
			if err != nil {
				return err
			}
			for k := range live {
				if live[k] == nil {
					live[k] = values[k] // the same vector for all rows of a batch
				}
			}
			h, _ := rowcodec.ReadHeader(row)
			if w.buffer, err = s.to.Encode(w.buffer[:0], h, live, i); err != nil {
				return err
			}
			encoded = append(encoded, w.buffer...)
			ends[i] = len(encoded)
		}
		for i, start := 0, 0; i < len(rows); i++ {
			rows[i], start = encoded[start:ends[i]:ends[i]], ends[i]
		}
	}
	return nil
}

func rowsOf(batch *kv.Batch) [][]byte {
	rows := make([][]byte, batch.Len())
	for i := range rows {
		rows[i] = batch.Value(i)
	}
	return rows
}

// converted returns the new form of a batch of the source's rows, encoded and by column, after checking it.
func (w *copyWriter) converted(batch *kv.Batch) (rows [][]byte, values []*vector.Vector, err error) {
	rows = rowsOf(batch)
	if err = w.convert(rows); err == nil {
		values, err = w.decodeAll(w.target, rows)
	}
	for i := 0; err == nil && i < len(rows); i++ {
		err = w.checkRow(values, i)
	}
	return rows, values, err
}

// sourceCounter returns the value of the source's row counter from which a converted row has its number.
func (w *copyWriter) sourceCounter(row []byte) uint64 {
	h, _ := rowcodec.ReadHeader(row)
	return w.sourceNumbering.Counter(h.Number)
}

// number gives converted row i its number in the copy, and appends its row key to dst.
func (w *copyWriter) number(dst, row []byte, counter uint64, values []*vector.Vector, i int) []byte {
	number := w.numbering.Number(counter, values, i)
	rowcodec.Renumber(row, number)
	return w.target.RowKey(dst, values, i, number)
}

// insert adds a batch of the source's rows to the copy, and commits.
func (w *copyWriter) insert(batch *kv.Batch) error {
	if batch.Len() == 0 {
		return nil
	}
	rows, values, err := w.converted(batch)
	if err == nil {
		err = w.begin()
	}
	if err != nil {
		return err
	}
	var key, mapKey, mapping []byte
	for i, row := range rows {
		key = w.number(append(key[:0], w.target.Prefix...), row, w.NumberOffset+w.sourceCounter(row), values, i)
		if err := w.put(key, row, values, i); err != nil {
			return err
		}
		mapKey = w.mapKey(mapKey[:0], batch.Key(i))
		mapping = append(binary.BigEndian.AppendUint64(mapping[:0], xxhash.Sum64(batch.Value(i))), key[kv.StorageLen:]...)
		if err := w.txn.Put(mapKey, mapping); err != nil {
			return err
		}
	}
	w.rows, w.unmerged = w.rows+int64(len(rows)), w.unmerged+len(rows)
	if err := w.commit(); err != nil || w.unmerged < threshold.PostingMergeRows {
		return err
	}
	return w.mergeLists()
}

// mergeLists merges the pending entries of GIN indexes.
func (w *copyWriter) mergeLists() error {
	w.unmerged = 0
	for _, index := range w.target.Indexes {
		if err := w.x.mergeLists(index, w.Writer); err != nil {
			return err
		}
	}
	return nil
}

// checkRow enforces the NOT NULL and CHECK constraints.
func (w *copyWriter) checkRow(values []*vector.Vector, i int) error {
	r := w.target.Desc
	for k := range r.Columns {
		if c := &r.Columns[k]; c.NotNull && !c.Dropped && values[k].Null(i) {
			return w.x.containsNull(r, c)
		}
	}
	for k := range w.checks {
		if err := w.x.runCheck(r, &w.checks[k].Check, w.checks[k].eval, values, i); err != nil {
			return err
		}
	}
	return nil
}

// put writes a row and its index entries.
func (w *copyWriter) put(key, row []byte, values []*vector.Vector, i int) (err error) {
	if err := w.claim(w.primary, key, nil); err != nil {
		return err
	}
	if w.target.Oversized(row) {
		if row, err = w.target.Externalize(w.txn, key, row, nil, w.txn.Put); err != nil {
			return err
		}
	}
	for k := range w.indexes {
		b := &w.indexes[k]
		e, ok, err := b.entries.Entry(values, i, key[kv.StorageLen:])
		if ok {
			if err = w.checkEntry(b, e, i); err == nil && b.index.Lists != nil {
				_, err = b.index.Lists.Write(w.x.Context, w.txn, inverted.Change{Row: key[kv.StorageLen:], Entry: e, New: true}, kv.Wait{})
			} else if err == nil {
				err = e.Each(func(key []byte) error { return w.txn.Put(key, e.Value) })
			}
		}
		if err != nil {
			return err
		}
	}
	return w.txn.Put(key, row)
}

// claim returns a unique violation if a key is in use.
func (w *copyWriter) claim(b *builder, key, value []byte) error {
	w.globals[kv.StorageOf(key)].suspect(key)
	existing, err := w.txn.Latest(w.x.Context, key)
	if err != nil || !existing.Found {
		return err
	}
	return b.duplicate(w.x, &kv.DuplicateKeyError{Key: key, Value: value}, w.target.Desc)
}

// checkEntry enforces the unique or exclusion constraint of an index for a new entry of row i.
func (w *copyWriter) checkEntry(b *indexWriter, e index.Entry, i int) error {
	keys := func() (row []*vector.Vector) {
		for _, v := range b.entries.Values {
			row = append(row, vector.NewConst(v, i))
		}
		return row
	}
	switch def := b.rel.Index; {
	case b.exclusion != nil:
		if err := b.exclusion.CheckPeriod(w.target.Desc, b.entries.Values, i); err != nil {
			return err
		}
		found, err := b.exclusion.Find(w.x.Context, w.txn, e, b.entries.Values, i, kv.Wait{})
		if found == nil || err != nil {
			return err
		}
		return b.conflict(w.x, w.target.Desc, keys(), found.Keys)
	case b.index.Unique:
		return w.claim(&b.builder, e.Key, e.Value)
	case def.Unique: // deferrable: each entry ends in its row key
		bare := e.Key[:e.Bare]
		if !def.NullsEqual && b.index.HasNull(bare) {
			return nil
		}
		equal := w.txn.LatestScan(kv.Span{Start: bytes.Clone(bare), End: keycodec.Successor(bare)}, kv.ScanOptions{Limit: 1})
		return w.x.ForEach(equal, func(_, _ []byte) error { return b.duplicateOf(w.x, keys(), w.target.Desc) })
	}
	return nil
}

// mergePending merges the pending entries of all indexes.
func (w *copyWriter) mergePending() error {
	for _, index := range w.target.Indexes {
		if index.Ranked != nil {
			if _, err := w.x.MergePending(index.Ranked, w.Writer); err != nil {
				return err
			}
		}
	}
	return w.mergeLists()
}
