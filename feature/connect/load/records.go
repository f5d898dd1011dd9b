package load

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ingest/format"
	"datapunk/ingest/format/tolerate"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// Records loads self-describing records in order. declared are the source's columns: a transform sees those, and without one they may be
// missing from the target.
func (l *Loader) Records(declared []format.Column, records []record.Record) error {
	l.Read += int64(len(records))
	return l.writeRecords(declared, records)
}

// writeRecords is Records for records that their reader has counted.
func (l *Loader) writeRecords(declared []format.Column, records []record.Record) error {
	b := l.batcher
	if l.batcher = nil; b == nil || b.resolved != l.Target || !slices.Equal(b.declared, declared) {
		b = &batcher{Loader: l, declared: slices.Clone(declared), keys: map[string]bool{}}
		if err := b.resolve(); err != nil {
			return err
		}
	}
	b.style = l.s.Env().Format
	l.Describe(b.columns)
	for i := range records {
		if err := b.add(&records[i]); err != nil {
			return err
		}
	}
	if err := b.apply(); err != nil {
		return err
	}
	l.batcher = b
	return l.Flush()
}

// batcher converts consecutive records that one statement can write into a batch.
type batcher struct {
	*Loader
	declared []format.Column
	style    *pgformat.Context

	resolved  *desc.Relation // the target from which the following are derived
	columns   []format.Column
	names     []string
	places    map[string]int // by a field's name; -1 if it has no column
	omitted   []string       // fields that are dropped without being new
	defaulted []bool         // by column: a missing field is not the same as null
	inlined   []bool         // by column: the INSERT computes its default, so that a missing field does not end the batch
	key       []int

	fields  []*record.Field // of the current record, by column
	batch   Batch
	written []int // the columns of the batch
	scratch []int // reused by makeRoom
	records []*record.Record
	buffers []*vector.Vector // by column
	missing [][]int32        // by column: the rows that take an inlined default
	keys    map[string]bool  // a statement can change a row only once
}

// resolve determines the columns from the target as it is now.
func (b *batcher) resolve() (err error) {
	if b.columns = b.declared; b.Transform == "" {
		if b.columns, b.omitted, err = b.targetColumns(); err != nil {
			return err
		}
		b.omitted = append(b.omitted, format.Names(b.declared)...)
	}
	b.Describe(b.columns)
	b.names, b.places, b.key = format.Names(b.columns), map[string]int{}, nil
	b.fields, b.defaulted = make([]*record.Field, len(b.columns)), make([]bool, len(b.columns))
	b.resolved, b.inlined, b.missing = b.Target, make([]bool, len(b.columns)), make([][]int32, len(b.columns))
	key := b.upsertKey()
	for i, c := range b.columns {
		if b.places[c.Name] = i; slices.Contains(key, c.Name) {
			b.key = append(b.key, i)
		}
		if _, d := b.Target.Column(c.Name); b.passed.wholeRow {
			b.defaulted[i] = true
		} else if b.Transform == "" || d != nil && slices.Contains(b.passed.names, c.Name) {
			b.defaulted[i] = d.Default != "" || d.Identity != 0 || c.Type.Kind == types.Domain || b.Target.View != nil || b.Target.Bound != nil && d.NotNull
			b.inlined[i] = d.Default != "" && types.Builtin(d.Type) != nil && b.Write == nil && b.Transform == ""
		}
	}
	return nil
}

// match assigns a record's fields to columns. It returns a field that has a value but no column, or nil.
func (b *batcher) match(r *record.Record) (unknown *record.Field) {
	clear(b.fields)
	for i := range r.Fields {
		f := &r.Fields[i]
		if i < len(b.names) && b.names[i] == f.Name {
			b.fields[i] = f
			continue
		}
		place := b.place(f.Name)
		exact := func(other record.Field) bool { return other.Name == b.names[place] }
		if place >= 0 && (exact(*f) || !slices.ContainsFunc(r.Fields, exact)) {
			b.fields[place] = f
		} else if unknown == nil && f.Kind != record.Null && r.Op != record.Delete && !slices.Contains(b.omitted, f.Name) {
			unknown = f
		}
	}
	return unknown
}

// place returns the column of a field's name, which may differ in case, or -1.
func (b *batcher) place(name string) int {
	place, known := b.places[name]
	if !known {
		if place = format.Find(b.names, name); len(b.places) < 2*maxFields && addable(name) {
			b.places[strings.Clone(name)] = place
		}
	}
	return place
}

// maxFields is a table's limit of columns.
const maxFields = 1600

func (b *batcher) add(r *record.Record) error {
	if len(r.Fields) > maxFields {
		r.Err = pgerr.Newf(pgerr.TooManyColumns, "a record can have at most %d fields", maxFields)
	}
	if r.Err != nil {
		return b.reject(r.Op, format.Rejected{Origin: r.Origin, Err: r.Err})
	}
	for f := b.match(r); f != nil && b.NewColumns != Ignore; f = b.match(r) {
		switch {
		case b.NewColumns == Refuse:
			return errNewColumn(f.Name, r.Origin)
		case b.NewColumns != Add || !addable(f.Name) || len(b.Target.Columns) == maxFields:
			return b.rejectRecord(r, f.Name, errNewColumn(f.Name, r.Origin))
		}
		if err := b.extend(f); err != nil {
			return err
		}
	}
	if err := b.makeRoom(r.Op); err != nil {
		return err
	}
	row := len(b.records)
	for k, place := range b.written {
		f := b.fields[place]
		if f == nil {
			f = &record.Field{}
		}
		b.batch.Values[k].Grow(row + 1)
		if err := f.Store(b.style, b.columns[place].Mod, b.batch.Values[k], row); err != nil {
			if e := pgerr.Of(err); tolerate.Skippable(err) && e.Code != pgerr.InsufficientPrivilege {
				return b.rejectRecord(r, b.names[place], e)
			}
			return err
		}
	}
	for _, place := range b.written {
		if b.inlined[place] && b.fields[place] == nil {
			b.missing[place] = append(b.missing[place], int32(row))
		}
	}
	b.records = append(b.records, r)
	return nil
}

// extend adds a column for a field. One value says little, so numbers become numeric and strings text.
func (b *batcher) extend(f *record.Field) error {
	t := types.Text
	if f.Kind == record.JSON {
		switch f.Text[0] {
		case '{', '[':
			t = types.JSONB
		case 't', 'f':
			t = types.BoolType
		default:
			t = types.NumericType
		}
	}
	if err := b.apply(); err != nil {
		return err
	}
	if err := b.addColumn(f.Name, t); err != nil {
		return err
	}
	return b.resolve()
}

// writes reports whether the statement for the current record has a column.
func (b *batcher) writes(op record.Op, place int) bool {
	switch {
	case op == record.Truncate:
		return false
	case op == record.Delete:
		return b.fields[place] != nil
	case b.fields[place] != nil || b.Transform != "" && !slices.Contains(b.passed.names, b.names[place]):
		return true
	}
	return op == record.Insert && !b.Upsert && (!b.defaulted[place] || b.inlined[place])
}

// makeRoom starts another batch unless the current record fits this one.
func (b *batcher) makeRoom(op record.Op) error {
	if op == record.Insert && op == b.batch.Op && !b.Upsert && len(b.records)%vector.Size > 0 && len(b.written) == len(b.fields) && !slices.Contains(b.fields, nil) {
		return nil
	}
	written := b.scratch[:0]
	for place := range b.columns {
		if b.writes(op, place) {
			written = append(written, place)
		}
	}
	b.scratch = written
	var key strings.Builder
	for _, place := range b.key {
		if f := b.fields[place]; f != nil && (op != record.Insert || b.Upsert) {
			key.WriteString(f.Text + "\x00")
		}
	}
	if b.batch.Values == nil || op != b.batch.Op || !slices.Equal(written, b.written) || len(b.records) == vector.Size || b.keys[key.String()] {
		if err := b.apply(); err != nil {
			return err
		}
		b.batch.Op, b.written = op, slices.Clone(written)
		for _, place := range written {
			b.batch.Columns, b.batch.Values = append(b.batch.Columns, b.columns[place]), append(b.batch.Values, b.buffer(place))
		}
	}
	if key.Len() > 0 {
		b.keys[key.String()] = true
	}
	return nil
}

// buffer returns an empty vector for a column, with the memory of the previous batch.
func (b *batcher) buffer(place int) *vector.Vector {
	for len(b.buffers) <= place {
		b.buffers = append(b.buffers, new(vector.Vector))
	}
	b.buffers[place].Init(b.columns[place].Type, 1)
	return b.buffers[place]
}

func (b *batcher) apply() error {
	batch, records := b.batch, b.records
	b.batch, b.records = Batch{}, nil
	if clear(b.keys); records == nil {
		return nil
	}
	batch.Rows, batch.Origin = vector.Sequence(nil, len(records)), func(row int) format.Origin { return records[row].Origin }
	batch.Records = records
	b.markDefaults(&batch)
	defer b.Describe(b.columns)
	return b.write(batch)
}

// markDefaults removes the columns in which all rows take the default, and flags the rows that do so in others.
func (b *batcher) markDefaults(batch *Batch) {
	k := 0
	for _, place := range b.written {
		missing := b.missing[place]
		if b.missing[place] = missing[:0]; len(missing) == len(batch.Rows) {
			batch.Columns, batch.Values = slices.Delete(batch.Columns, k, k+1), slices.Delete(batch.Values, k, k+1)
			continue
		}
		if len(missing) > 0 {
			flags := vector.New(types.BoolType, len(batch.Rows))
			clear(vector.Of[bool](flags))
			for _, row := range missing {
				vector.Of[bool](flags)[row] = true
			}
			batch.optional, batch.Values = append(batch.optional, k), append(batch.Values, flags)
		}
		k++
	}
}

func (b *batcher) rejectRecord(r *record.Record, column string, e *pgerr.Error) error {
	fields := map[string]*string{}
	for i := range r.Fields {
		f := &r.Fields[i]
		place, text := slices.Index(b.fields, f), f.Text
		if place < 0 && (b.NewColumns == Ignore || slices.Contains(b.omitted, f.Name)) {
			continue
		}
		if fields[f.Name] = nil; f.Kind == record.Null {
			continue
		}
		if place >= 0 {
			if input, err := f.InputText(b.columns[place].Type); err == nil {
				text = input
			}
		}
		fields[f.Name] = &text
	}
	return b.reject(r.Op, format.Rejected{Origin: r.Origin, Fields: fields, Column: column, Err: e})
}
