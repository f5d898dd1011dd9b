package backfill

import (
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/asof"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// BuildIndexes loads empty indexes from the rows of their table and checks their constraints. old and r describe the
// table before and after the statement; columns that have become NOT NULL are checked too.
func (x *Runner) BuildIndexes(old, r *desc.Relation, indexes []types.OID) error {
	if err := x.Placer().Indexes(r); err != nil {
		return err
	}
	return x.fill(old, r, false, indexes, nil, nil)
}

// fill is the common core of index builds and table rewrites. It scans the table described by from once, and bulk-loads
// the given indexes of the table described by to. If rows is true it also loads the rows themselves, with the changes
// in how applied.
//
// Loaded rows get new row numbers in scan order. That is the order of the index whose key prefix is order, if that is
// not nil; else the sort order of a compressed table; else storage order. A conversion to insertion order keeps the old
// numbers, which record that order.
func (x *Runner) fill(from, to *desc.Relation, rows bool, indexes []types.OID, how *Changes, order []byte) error {
	snapshot := x.Writer.Snapshot()
	source, err := table.Open(from, snapshot)
	if err != nil {
		return err
	}
	target, err := table.Open(to, snapshot)
	if err != nil {
		return err
	}
	if !rows && len(indexes) > 0 {
		defer x.Progress.Begin(tally.Work{Command: "CREATE INDEX", Variant: x.Indexing, Relation: to.OID, Index: indexes[0], Storage: from.Storage})()
	}
	env := &eval.Env{Env: x.Env}
	cols, layout := x.Columns(target)
	builds := make([]*builder, 0, len(indexes))
	defer func() {
		for _, b := range builds {
			b.load.Abandon()
		}
	}()
	view, err := x.Txn.View(x.Context)
	if err != nil {
		return err
	}
	defer view.Close()
	version := view.Snapshot()
	if x.pass.active {
		version = asof.CopiedVersion
	}
	if rows {
		b := &builder{rel: to, primary: true, index: target.Primary}
		if x.compresses(to) {
			b.load = target.NewCompressingLoad(x.Txn, view.Snapshot())
		} else {
			b.load = target.NewLoad(x.Txn)
		}
		if to.Primary != 0 {
			b.rel = snapshot.Relation(to.Primary)
		}
		builds = append(builds, b)
	}
	for _, oid := range indexes {
		if oid == to.Primary {
			continue
		}
		rel := snapshot.Relation(oid)
		b := &builder{rel: rel}
		for _, i := range target.Indexes {
			if i.Desc.OID == oid {
				b.index = i
			}
		}
		if b.load, err = x.newLoad(target, b.index); err != nil {
			return err
		}
		builds = append(builds, b)
		if b.entries, err = x.Encoder(b.index, cols, layout); err != nil {
			return err
		}
	}
	if how == nil { // switch to the owner once: changing the search path for each row would invalidate cached plans
		defer x.ForOwner(to.Owner)()
	}
	changed, err := x.converter(source, target, how, env)
	if err != nil {
		return err
	}
	numbers, notNull := neededColumns(from, to, builds, how != nil)
	numbering := distribution.NumberingOf(target)
	if at, found := slices.BinarySearch(numbers, numbering.Column); numbering.Column != 0 && !found {
		numbers = slices.Insert(numbers, at, numbering.Column)
	}
	var segments *segmentReader
	if !rows {
		if segments, err = x.segmentReader(source); err != nil {
			return err
		}
	}
	next, done, decode := segments.next, segments.close, segments.decode
	if segments == nil {
		decode = source.DecodeRows
		if next, done, err = x.orderedReader(source, to, rows && how == nil, order, numbers); err != nil {
			return err
		}
		// Read ahead in another goroutine, unless this one needs the transaction too, which is not safe for concurrent
		// use. It does for expressions, out-of-line values, distributed tables, and ranked indexes such as HNSW.
		if how == nil && !x.Txn.HasOverflow(source.Storage()) && !distribution.Placed(x.Txn, from) &&
			!slices.ContainsFunc(builds, func(b *builder) bool { return b.entries != nil && (b.entries.hasExprs || b.index.Ranked != nil) }) {
			next, done = prefetch(next, done)
		}
	}
	defer done()
	old, decoded := make([]*vector.Vector, len(source.Types)), make([]*vector.Vector, len(numbers))
	for i, n := range numbers {
		decoded[i] = vector.New(source.Types[n-1], readRows)
		old[n-1] = decoded[i]
	}
	var written, rowKey []byte
	read, all := make([][]byte, 0, readRows), make([]int32, 0, readRows)
	total, highest := 0, uint64(0)
	keepsNumbers := to.ByInsertion && !from.KeyedByNumber() && !to.Compressed()
	for {
		batch, err := next()
		if err != nil {
			return err
		}
		x.Progress.Note(to.OID, func(w *tally.Work) { w.Rows, w.Read = int64(total), batch.Len() == 0 })
		if batch.Len() == 0 {
			break
		}
		number := uint64(0)
		if rows {
			if number, err = x.Counters.NextRow(x.Context, to.Storage, uint64(batch.Len())); err != nil {
				return err
			}
		}
		total += batch.Len()
		read, all = read[:0], all[:0]
		for k := range batch.Len() {
			read, all = append(read, batch.Value(k)), append(all, int32(k))
		}
		for _, v := range decoded {
			v.Init(v.Type, len(read))
		}
		if err := decode(x.Txn, read, all, numbers, decoded); err != nil {
			return err
		}
		changed.begin(old, target, len(read))
		for k, row := range read {
			var h rowcodec.Header
			values, err := changed.row(k, target)
			if err != nil {
				return err
			}
			if rows {
				h, _ = rowcodec.ReadHeader(row)
				counter := number + uint64(k)
				if keepsNumbers {
					counter, highest = h.Number, max(highest, h.Number)
				}
				h.Number = numbering.Number(counter, values, k)
				if how != nil {
					if written, err = target.Encode(written[:0], h, values, k); err != nil {
						return err
					}
				} else {
					if written, err = source.AppendInline(written[:0], x.Txn, row); err != nil {
						return err
					}
					rowcodec.Renumber(written, h.Number)
				}
			}
			for _, n := range notNull {
				if c := &to.Columns[n-1]; values[n-1].Null(k) {
					return x.containsNull(to, c)
				}
			}
			if rows {
				rowKey = target.RowKey(rowKey[:0], values, k, h.Number)
			} else {
				rowKey = batch.Key(k)[len(source.Prefix):]
			}
			for _, b := range builds {
				if err := b.add(x, target, values, k, rowKey, written, version); err != nil {
					return err
				}
			}
		}
	}
	if highest > uint64(total) {
		if _, err := x.Counters.NextRow(x.Context, to.Storage, highest-uint64(total)); err != nil {
			return err
		}
	}
	if rows {
		x.Counters.RowCount(to.Storage, int64(total), 0, 0)
	}
	if total > 0 && len(to.Indexes) > 0 && !x.pass.late {
		stored, _ := snapshot.Get(desc.ClassStatistics, to.OID).(*desc.Statistics)
		if err := x.Writer.Put(x.Context, stored.Recounted(to.OID, float64(total))); err != nil {
			return err
		}
	}
	scanned := x.Tally.Of(from.OID)
	scanned.Now().Scans++
	scanned.Now().Read += int64(total)
	for _, b := range builds {
		if err := b.finish(x, env, target); err != nil {
			return err
		}
	}
	return nil
}

func (x *Runner) containsNull(r *desc.Relation, c *desc.Column) error {
	e := pgerr.Newf(pgerr.NotNullViolation, "column \"%s\" of relation \"%s\" contains null values", c.Name, r.Name)
	e.Column = c.Name
	return x.TableError(r, e)
}

// orderedReader returns a reader of the source table's rows, in the order in which fill must write them. If order is
// the key prefix of an index, that is the index's order; a compressed source is then sorted rather than read through
// the index, since each lookup might decompress a whole segment. Otherwise, unchanged rows that go to a compressed
// table not stored by primary key are sorted by its segment-by and order-by columns. All others come in storage order.
func (x *Runner) orderedReader(source *table.Table, to *desc.Relation, unchanged bool, order []byte,
	columns []int16) (next func() (*kv.Batch, error), done func(), err error) {
	if x.pass.late {
		return x.sortedReader(source, columns, func(s kv.Sorter) error { return x.eachLateRow(source.Storage(), s.Add) })
	}
	if order != nil && source.Desc.Compressed() {
		return x.sortedReader(source, columns, func(s kv.Sorter) error { return x.sortByIndex(s, source, order) })
	}
	if unchanged && order == nil && to.Primary == 0 && to.Compressed() {
		layout, err := table.Layout(to, x.Writer.Snapshot())
		if err != nil {
			return nil, nil, err
		} else if layout != nil {
			return x.sortedReader(source, columns, func(s kv.Sorter) error { return x.sort(s, source, layout) })
		}
	}
	next, done = x.reader(source, order, columns)
	return next, done, nil
}

// finish completes the load and checks the constraints of the index.
func (b *builder) finish(x *Runner, env *eval.Env, t *table.Table) error {
	if err := b.load.Finish(x.Context); err != nil {
		if errors.Is(err, kv.ErrDuplicateKey) {
			return b.duplicate(x, err, t.Desc)
		}
		return err
	}
	if err := b.checkDeferrable(x, t.Desc); err != nil {
		return err
	}
	return b.checkExclusion(x, env, t)
}

// neededColumns returns the columns that an index build or rewrite must decode, and those among them that it must check
// for nulls. It needs all columns if an index has expressions or a predicate, or if values are recomputed.
func neededColumns(from, to *desc.Relation, builds []*builder, computed bool) (numbers, notNull []int16) {
	all := computed || len(from.Columns) != len(to.Columns)
	for i := range to.Columns {
		if c := &to.Columns[i]; c.NotNull && !c.Dropped && (all || !from.Columns[i].NotNull) {
			notNull = append(notNull, int16(i+1))
		}
	}
	numbers = slices.Clone(notNull)
	for _, b := range builds {
		if b.index == nil {
			continue
		}
		for _, k := range b.index.Keys {
			all = all || k.Number == 0
			numbers = append(numbers, k.Number)
		}
		numbers = append(numbers, b.index.Include...)
		all = all || b.entries != nil && b.entries.predicate != nil
	}
	if all {
		numbers = nil
		for i := range from.Columns {
			numbers = append(numbers, int16(i+1))
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers), notNull
}
