package ddl

import (
	"bytes"
	"errors"
	"slices"
	"sync"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/index"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

func (x *Executor) createIndex(u *logical.CreateIndex) error {
	r, name, err := x.newIndex(u, kv.ShareMode)
	if err != nil || r == nil {
		return err
	}
	if err := coversPartitionKey(r, &u.Def); err != nil {
		return err
	}
	space, err := x.spaceFor(u.Space, r.Persistence, r.Partition != nil)
	if err != nil {
		return err
	}
	made, err := x.addIndex(r.Clone(), name, u.Def, u.Options, space, false, nil)
	if err == nil {
		err = x.copiedComment(desc.ID{Class: desc.ClassRelation, OID: made}, u.Comment)
	}
	if err != nil || r.Partition == nil {
		return err
	}
	if u.Only {
		return x.incomplete(made)
	}
	return x.spreadIndex(made, false)
}

// newIndex locks the table of an index to be made and claims its name; no table if
// there is such a name already and that is no error.
func (x *Executor) newIndex(u *logical.CreateIndex, mode kv.Mode) (r *desc.Relation, name string, err error) {
	if err := x.lock(u.Table, mode); err != nil {
		return nil, "", err
	}
	// Another index may be made for it at the same time.
	if err := x.Writer.Lock(x.Context, desc.ID{Class: desc.ClassRelation, OID: u.Table}); err != nil {
		return nil, "", err
	}
	r = x.Writer.Snapshot().Relation(u.Table)
	if r == nil || u.Bound != nil && r != u.Bound {
		return nil, "", ErrChanged
	}
	if err := x.owns(r); err != nil {
		return nil, "", err
	}
	if err := x.mayCreate(r.Schema); err != nil {
		return nil, "", err
	}
	name = u.Name
	if name == "" {
		var parts []string
		for _, k := range u.Def.Keys {
			parts = append(parts, k.Name)
		}
		for _, n := range u.Def.Include {
			parts = append(parts, r.Columns[n-1].Name)
		}
		name = x.freeName(r.Schema, r.Name, joined(parts), "idx", nil)
	}
	taken, err := x.claim(desc.Lookup{Class: desc.ClassRelation, Namespace: r.Schema, Name: name})
	if err != nil {
		return nil, "", err
	}
	if taken {
		if u.IfNotExists {
			x.notice(pgerr.DuplicateTable, "relation \"%s\" already exists, skipping", name)
			return nil, "", nil
		}
		return nil, "", pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", name)
	}
	return r, name, nil
}

// addIndex makes an index and fills it, unless it is fresh. The primary key of a table, unless it is
// deferrable, becomes the key of its rows: they are written again, with all other indexes, since entries name
// rows by their key. excludes, if not nil, is the EXCLUDE constraint that the index is to keep.
func (x *Executor) addIndex(r *desc.Relation, name string, def desc.IndexDef, options []string, space types.OID, fresh bool, excludes *desc.Unique) (types.OID, error) {
	for i, k := range def.Keys {
		if err := access.Kind(&def).Supports(access.Key(&def, i, x.Writer.Snapshot().Type(k.Type), nil)); err != nil {
			return 0, err
		}
	}
	was := x.Writer.Snapshot().Relation(r.OID) // r may have columns that are NOT NULL only from here on
	index, err := x.relation(r.Schema, name, desc.Index)
	if err != nil {
		return 0, err
	}
	index.Index, index.Owner, index.Persistence, index.Options, index.Space = &def, r.Owner, r.Persistence, options, space
	index.Depends = x.extendedNeeds(&def)
	if fresh && r.Kind == desc.Table { // PostgreSQL reads an empty table as any other
		scanned := x.Tally.Of(r.OID)
		scanned.Now().Scans++
	}
	if !fresh && x.committed(r.OID) {
		index.Since = desc.Pending
	}
	if err := x.Writer.Put(x.Context, index); err != nil {
		return 0, err
	}
	if !def.Primary || !def.Immediate {
		r.Indexes = append(r.Indexes, index.OID)
		if excludes != nil {
			excludes.Index = index.OID
			r.Uniques = append(r.Uniques, *excludes)
		}
		if err := x.Writer.Put(x.Context, r); err != nil {
			return 0, err
		}
		if fresh {
			return index.OID, nil
		}
		return index.OID, x.fill(was, r, false, []types.OID{index.OID}, nil, nil)
	}
	r.Indexes, r.Primary = append(r.Indexes, index.OID), index.OID
	if fresh {
		index.Storage = r.Storage
		if err := x.Writer.Put(x.Context, index); err != nil {
			return 0, err
		}
		return index.OID, x.Writer.Put(x.Context, r)
	}
	return index.OID, x.rewrite(was, r, nil, nil)
}

// committed tells whether others may have a table's rows in their snapshots.
func (x *Executor) committed(table types.OID) bool {
	latest, err := x.Catalog.Latest(x.Database)
	return err != nil || latest.Relation(table) != nil
}

// fill reads the rows of a table as it was and writes the given indexes of it as it
// is, and with rows the rows themselves, with the columns that values names computed
// anew. Rows that are written get new numbers, in the order in which they are read: that of
// the index whose storage order names, or (nil) as they lie.
func (x *Executor) fill(from, to *desc.Relation, rows bool, indexes []types.OID, how *changes, order []byte) error {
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
	env := &op.Env{Env: &eval.Env{Env: x.Env}, Txn: x.Txn, Session: x.Session}
	cols, layout := x.storedColumns(target)
	builds := make([]*builder, 0, len(indexes))
	defer func() {
		for _, b := range builds {
			b.load.Abandon()
		}
	}()
	if rows {
		b := &builder{rel: to, primary: true, index: target.Primary, load: x.Txn.NewLoad(kv.StorageID(to.Storage))}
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
		b := &builder{rel: rel, load: x.Txn.NewLoad(kv.StorageID(rel.Storage))}
		builds = append(builds, b)
		for _, i := range target.Indexes {
			if i.Desc.OID == oid {
				b.index = i
			}
		}
		if b.entries, err = x.entriesOf(b.index, cols, layout); err != nil {
			return err
		}
	}
	view, err := x.Txn.View(x.Context)
	if err != nil {
		return err
	}
	defer view.Close()
	changed, err := x.converter(source, target, how, env.Env)
	if err != nil {
		return err
	}
	next, done := x.reader(source, order)
	if how == nil && !slices.ContainsFunc(builds, func(b *builder) bool { return b.entries != nil && b.entries.calls }) {
		next, done = beside(next, done)
	}
	defer done()
	numbers, strict := lookedAt(from, to, builds, how != nil)
	old, decoded := make([]*vector.Vector, len(source.Types)), make([]*vector.Vector, len(numbers))
	for i, n := range numbers {
		decoded[i] = vector.New(source.Types[n-1], readRows)
		old[n-1] = decoded[i]
	}
	var written, rowKey []byte
	read, all := make([][]byte, 0, readRows), make([]int32, 0, readRows)
	total := 0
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
			if number, err = x.Session.NextRow(x.Context, to.Storage, uint64(batch.Len())); err != nil {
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
		if err := source.DecodeRows(read, all, numbers, decoded); err != nil {
			return err
		}
		changed.begin(old, target, len(read))
		for k, row := range read {
			h, _ := rowcodec.ReadHeader(row)
			values, err := changed.row(k, target)
			if err != nil {
				return err
			}
			if rows {
				h.Number = number + uint64(k)
				if how != nil {
					written = target.Codec.Encode(written[:0], h, values, k)
				} else {
					written = append(written[:0], row...)
					rowcodec.Renumber(written, h.Number)
				}
			}
			for _, n := range strict {
				if c := &to.Columns[n-1]; values[n-1].Null(k) {
					e := pgerr.Newf(pgerr.NotNullViolation, "column \"%s\" of relation \"%s\" contains null values", c.Name, to.Name)
					e.Column = c.Name
					return x.about(to, e)
				}
			}
			if rows {
				rowKey = target.RowKey(rowKey[:0], values, k, h.Number)
			} else {
				rowKey = batch.Key(k)[len(source.Prefix):]
			}
			for _, b := range builds {
				if err := b.add(x, target, values, k, rowKey, written, view.Snapshot()); err != nil {
					return err
				}
			}
		}
	}
	if rows {
		x.Session.RowCount(to.Storage, int64(total), 0, 0)
	}
	if total > 0 && len(to.Indexes) > 0 {
		stored, _ := snapshot.Get(desc.ClassStatistics, to.OID).(*desc.Statistics)
		if err := x.Writer.Put(x.Context, stored.Recounted(to.OID, float64(total))); err != nil {
			return err
		}
	}
	scanned := x.Tally.Of(from.OID)
	scanned.Now().Scans++
	scanned.Now().Read += int64(total)
	for _, b := range builds {
		if err := b.load.Finish(x.Context); err != nil {
			if errors.Is(err, kv.ErrDuplicateKey) {
				return b.duplicate(x, err, to)
			}
			return err
		}
		if err := b.distinct(x, to); err != nil {
			return err
		}
		if err := b.apart(x, env.Env, target); err != nil {
			return err
		}
	}
	return nil
}

const (
	readRows  = vector.Size // at once
	readAhead = 4           // batches
)

// reader reads the newest rows of a table batch by batch, by an index's storage or as they
// lie. A batch is good until the next one, and empty at the end.
func (x *Executor) reader(t *table.Table, order []byte) (next func() (*kv.Batch, error), done func()) {
	prefix := t.Prefix
	if order != nil {
		prefix = order
	}
	scan := x.Txn.LatestScan(kv.Span{Start: prefix, End: keycodec.Successor(prefix)}, kv.ScanOptions{})
	var given int
	var batches [readAhead + 2]kv.Batch // one is read, one is looked at, the others wait
	free := func() *kv.Batch {
		given++
		return &batches[given%len(batches)]
	}
	if order == nil {
		return func() (*kv.Batch, error) {
			b := free()
			return b, scan.Next(x.Context, b, readRows)
		}, scan.Close
	}
	var entries kv.Batch
	return func() (*kv.Batch, error) {
		b := free()
		b.Reset()
		if err := scan.Next(x.Context, &entries, readRows); err != nil {
			return nil, err
		}
		for i := range entries.Len() {
			rowKey, _, ok := index.RowKeyOf(entries.Value(i))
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

// beside lets a reader work in a goroutine, readAhead batches before who asks for them.
func beside(next func() (*kv.Batch, error), done func()) (func() (*kv.Batch, error), func()) {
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

// lookedAt lists the columns of a table's rows that building indexes needs, and those
// that have to be checked for nulls. With expressions, and for columns computed anew, it
// is all of them.
func lookedAt(from, to *desc.Relation, builds []*builder, computed bool) (numbers, strict []int16) {
	all := computed || len(from.Columns) != len(to.Columns)
	for i := range to.Columns {
		if c := &to.Columns[i]; c.NotNull && !c.Dropped && (all || !from.Columns[i].NotNull) {
			strict = append(strict, int16(i+1))
		}
	}
	numbers = slices.Clone(strict)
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
	return slices.Compact(numbers), strict
}

// distinct looks for rows of the same key in a deferrable unique index, which has an
// entry for each.
func (b *builder) distinct(x *Executor, to *desc.Relation) error {
	def := b.rel.Index
	if def == nil || !def.Unique || def.Immediate {
		return nil
	}
	var last, covered []byte
	return x.scan(b.index.Prefix, func(key, value []byte) error {
		rowKey, rest, ok := index.RowKeyOf(value)
		if !ok {
			return kv.ErrCorrupt
		}
		bare := key[:len(key)-len(rowKey)]
		if bytes.Equal(bare, last) && (def.NullsEqual || !b.index.HasNull(bare)) {
			values := make([]*vector.Vector, len(b.index.Keys))
			numbers := make([]int16, len(b.index.Keys))
			for i, k := range b.index.Keys {
				values[i], numbers[i] = vector.New(k.Type, 1), k.Number
			}
			if err := b.index.Held(numbers, nil).Read(last, nil, covered, values, 0); err != nil {
				return err
			}
			return b.duplicateOf(x, values, to)
		}
		last, covered = append(last[:0], bare...), append(covered[:0], rest...)
		return nil
	})
}

// builder fills one index.
type builder struct {
	rel     *desc.Relation
	index   *table.Index
	primary bool // the rows themselves
	load    kv.Load
	entries *entries // nil if primary
	key     []byte
}

// add adds row i of the values.
func (b *builder) add(x *Executor, t *table.Table, values []*vector.Vector, i int, rowKey, row []byte, version kv.Timestamp) error {
	if b.primary {
		b.key = append(append(b.key[:0], t.Prefix...), rowKey...)
		return b.load.Add(x.Context, b.key, row, version)
	}
	e, ok, err := b.entries.of(values, i, rowKey)
	if err != nil || !ok {
		return err
	}
	return e.Each(func(key []byte) error { return b.load.Add(x.Context, key, e.Value, version) })
}

// duplicate is the error of a unique index over rows that are not.
func (b *builder) duplicate(x *Executor, err error, to *desc.Relation) error {
	e := pgerr.Newf(pgerr.UniqueViolation, "could not create unique index \"%s\"", b.rel.Name)
	e.Constraint = b.rel.Name
	x.about(to, e)
	var d *kv.DuplicateKeyError
	if !errors.As(err, &d) {
		return e
	}
	if def := b.rel.Index; def.Primary && def.Immediate { // the value is that of a row
		d.Value = nil
	}
	values, ok := b.index.KeyValues(d.Key, d.Value)
	if !ok {
		return e
	}
	return b.duplicateOf(x, values, to)
}

// duplicateOf is the error with the values of the key.
func (b *builder) duplicateOf(x *Executor, values []*vector.Vector, to *desc.Relation) error {
	e := pgerr.Newf(pgerr.UniqueViolation, "could not create unique index \"%s\"", b.rel.Name)
	e.Constraint = b.rel.Name
	return x.about(to, e).WithDetail("Key (%s)=(%s) is duplicated.", x.keyNames(b.index, to), x.valueText(values))
}
