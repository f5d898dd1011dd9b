// Package json reads JSON: an array of objects, or objects one behind the other, as those that have a line each. Every object is a
// row, every key a column. What is nested is jsonb, unless a query says otherwise.
package json

import (
	"bytes"

	"datapunk/ingest/format"
	"datapunk/ingest/format/guess"
	"datapunk/ingest/format/lines"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// Format is JSON.
type Format struct{}

// Options are those of DuckDB that make sense here.
func (Format) Options() []string {
	return append([]string{"encoding", "sample_size"}, spelling.Options...)
}

// maxKey bounds the keys of records, in bytes.
const maxKey = 1 << 20

// single is the column of records that are no objects.
const single = "json"

// column is a column, and what its values were that a sample has.
type column struct {
	format.Column
	key   string // as the file has it
	found bool   // its type was found, and not given
	seen
}

// seen is what the values of a key were.
type seen struct {
	kinds  guess.Kinds // of those that are no strings, and of strings that are moments
	nested bool
	quoted bool // some are strings
	bare   bool // some are not
}

// table is an opened file.
type table struct {
	file    *format.File
	lines   *lines.Source
	tracer  *lines.Tracer // nil without Request.Reject
	objects bool          // other records are rejected
	skipped bool          // the sample has records that will be rejected
	request *format.Request
	columns []column
	byKey   map[string]int // indexes into columns
	unseen  []int          // requested columns whose keys are not in the sample
	array   bool           // the records are elements of one
	byLine  bool           // each has a line
	closed  bool           // other keys than those of columns are of no interest
	rows    float64
	memory  budget.Growth // of the keys

	spellings *spelling.File
}

// Open infers the layout of a file, and the keys and types of its records.
func (Format) Open(f *format.File, r *format.Request) (format.Table, error) {
	t := &table{file: f, request: r, byKey: map[string]int{}}
	most, explicit, err := lines.SampleSize(r.Options)
	if err != nil {
		return nil, err
	}
	if err := spelling.CheckOptions(r.Options); err != nil {
		return nil, err
	}
	if t.lines, err = lines.Open(f, r.Options["encoding"]); err != nil {
		return nil, err
	}
	t.lines.Padding += " \t"
	sample, all, err := t.lines.Sample(lines.SampleBytes)
	if err != nil {
		return nil, err
	}
	if all {
		sample = append(sample, '\n')
	}
	start := skipSpace(sample, 0)
	if t.array = isRecordArray(f.Name, sample[start:], all); t.array {
		start = skipSpace(sample, start+1)
	}
	if t.tracer = t.lines.Trace(r); t.tracer != nil {
		t.sniffLines(sample[start:])
	}
	s := sampler{table: t, most: most, whole: all}
	more := true
	if r.Cursor != nil && r.Cursor.Offset > 0 { // only the records after it count
		all = false
	} else {
		more, err = s.visit(sample[start:], t.lines.Offset(start))
	}
	if err == nil && more && !all && (explicit || s.records == 0) {
		if s = (sampler{table: t, most: most, whole: true}); !explicit { // the first record is longer than the sample
			s.mostBytes = 4 * lines.SampleBytes
		}
		if err = t.lines.Begin(start, '\n', t.cut); err == nil {
			err = t.lines.Scan(r.Interrupt, s.visit)
		}
	}
	if err != nil {
		return nil, err
	}
	complete := s.whole && !s.enough()
	if t.rows = float64(s.records); !complete {
		t.rows *= max(1, float64(f.Size)/float64(max(1, s.bytes)))
	}
	if t.tracer == nil {
		t.byLine = !t.array && !s.multiline && s.records > 0
	}
	if err := t.choose(s.records, complete); err != nil {
		return nil, err
	}
	if err := t.lines.Begin(start, '\n', t.cut); err != nil {
		return nil, err
	}
	if r.Columns == nil {
		if err := t.inferDates(s.records); err != nil {
			return nil, err
		}
	}
	t.spellings, err = r.Spellings(t.spellingSource(), t.Columns())
	return t, err
}

// sampler adds the keys of the first records to a table's columns.
type sampler struct {
	*table
	most, mostBytes int  // mostBytes is 0 for no limit
	whole           bool // the text ends with a whole record
	records, bytes  int
	multiline       bool // some record does not have exactly one line
}

func (s *sampler) enough() bool {
	return s.records >= s.most || s.mostBytes > 0 && s.bytes > s.mostBytes
}

// visit samples the records of a text at an offset, and reports whether more are wanted.
func (s *sampler) visit(text []byte, at int64) (bool, error) {
	line := 0
	for i := s.between(text, 0); i < len(text) && s.records < s.most; i = s.between(text, i) {
		if s.array && text[i] == ']' {
			return false, nil
		}
		stop, broken := s.extent(text, i, &line)
		if broken {
			s.skipped, i = true, stop
			continue
		}
		if stop == cut && !s.whole {
			break
		}
		if stop < 0 {
			return false, s.invalid(at+int64(i), text[i:])
		}
		if valid, err := s.noteValid(text[i:stop], at+int64(i)); err != nil {
			return false, err
		} else if !valid {
			s.skipped, i = true, stop
			continue
		}
		next := skipBlanks(text, stop)
		s.multiline = s.multiline || bytes.IndexByte(text[i:stop], '\n') >= 0 || next < len(text) && text[next] != '\n'
		s.records, s.bytes, i = s.records+1, s.bytes+stop-i+1, stop
	}
	return !s.enough(), nil
}

func skipBlanks(b []byte, i int) int {
	for i < len(b) && (b[i] == ' ' || b[i] == '\t' || b[i] == '\r') {
		i++
	}
	return i
}

// note takes the keys of a record to the columns.
func (t *table) note(record []byte, at int64) error {
	if record[0] != '{' {
		t.column([]byte(single)).note(record)
		return nil
	}
	wrong, err := each(record, func(key, value []byte) error {
		if len(key) > maxKey {
			return t.lines.Errorf(at, pgerr.ProgramLimitExceeded, "a key is longer than %d bytes", maxKey)
		}
		name, ok := text(key)
		if !ok {
			return t.invalid(at, key)
		}
		known := len(t.columns)
		if known > format.MaxColumns {
			if t.request.Columns != nil {
				return nil
			}
			return t.file.TooWide()
		}
		if t.column(name).note(value); len(t.columns) == known {
			return nil
		}
		if err := t.memory.Add(len(name)); err != nil || t.request.Columns != nil {
			return err
		}
		return t.lines.Check(name, at)
	})
	if err == nil && wrong >= 0 {
		err = t.invalid(at+int64(wrong), record[wrong:])
	}
	return err
}

// column returns the column of a key, which it adds if it is new.
func (t *table) column(key []byte) *column {
	i, ok := t.byKey[string(key)]
	if !ok {
		i = len(t.columns)
		t.columns = append(t.columns, column{Column: format.Column{Mod: -1}, key: string(key), found: true, seen: seen{kinds: guess.Any}})
		t.byKey[t.columns[i].key] = i
	}
	return &t.columns[i]
}

// moments are the types that strings are taken for.
const moments = guess.Date | guess.Time | guess.Timestamp | guess.TimestampTZ

func (s *seen) note(value []byte) {
	switch value[0] {
	case 'n':
	case '{', '[':
		s.nested = true
	case '"':
		const longestMoment = 256
		var content []byte
		if s.quoted = true; s.kinds != 0 && len(value) < longestMoment {
			content, _ = text(value)
		}
		s.kinds &= guess.Of(content, '.') & moments
	default:
		s.bare = true
		s.kinds &= guess.Of(value, '.') &^ (moments | guess.Code)
	}
}

// kind is the type for all values.
func (s *seen) kind() *types.Type {
	if s.nested {
		return types.JSONB
	}
	return s.kinds.Type()
}

// choose sets the table's columns after a sample of n records. complete is set if those were all.
func (t *table) choose(n int, complete bool) error {
	r := t.request
	if n == 0 && r.Columns == nil && !r.Partial && !t.skipped {
		return t.file.Errorf(pgerr.BadCopyFileFormat, "it has no rows, which tells no columns").
			WithHint("Name them behind the alias, as in t(id bigint, name text).")
	}
	names := make([]string, len(t.columns))
	for i, c := range t.columns {
		names[i] = c.key
	}
	names = format.UniqueNames(names)
	for i := range t.columns {
		c := &t.columns[i]
		c.Name, c.Type, c.Untyped = names[i], c.kind(), !c.nested && !c.quoted && !c.bare
	}
	if r.Columns == nil {
		return nil
	}
	sampled := t.columns
	t.columns, t.byKey, t.closed = nil, map[string]int{}, !r.Found
	for k, i := range format.Match(names, format.Names(r.Columns)) {
		c := column{Column: r.Columns[k], key: r.Columns[k].Name, found: r.Inferred(r.Columns[k].Name)}
		switch {
		case i >= 0:
			c.key = sampled[i].key
		case r.Partial && (complete || !r.ByName):
			continue
		case complete && n > 0:
			return t.file.Missing(c.Name, names)
		default:
			t.unseen = append(t.unseen, len(t.columns))
		}
		t.byKey[c.key] = len(t.columns)
		t.columns = append(t.columns, c)
	}
	return nil
}

// invalid is the error of a text that is no JSON.
func (t *table) invalid(at int64, b []byte) error {
	const most = 40
	if len(b) > most {
		b = append(bytes.Clone(b[:most]), "…"...)
	}
	return t.lines.Errorf(at, pgerr.InvalidTextRepresentation, "this is no JSON: %s", bytes.ToValidUTF8(bytes.TrimSpace(b), []byte("?")))
}

// cut is lines.Cut.
func (t *table) cut(b []byte, from, limit int) (int, bool) {
	if from >= limit {
		return from, true
	}
	if t.byLine { // no string has a line end in it
		next := bytes.IndexByte(b[limit-1:], '\n')
		return limit + next, next >= 0
	}
	for i := t.between(b, from); ; i = t.between(b, i) {
		if i >= limit || i == len(b) {
			return i, true
		}
		stop := end(b, i)
		if stop == wrong || b[i] == ']' { // the reader says what is wrong, or stops there
			return len(b), true
		}
		if stop == cut {
			return i, false
		}
		i = stop
	}
}

// Columns are those that were found or asked for.
func (t *table) Columns() []format.Column {
	out := make([]format.Column, len(t.columns))
	for i := range out {
		out[i] = t.columns[i].Column
	}
	return out
}

// Rows is about how many there are.
func (t *table) Rows() float64 { return t.rows }

// Parts is how many blocks the file has.
func (t *table) Parts() int { return t.lines.Parts() }

// Close closes the file.
func (t *table) Close() error { return t.lines.Close() }

// Dialect returns the options that were given or detected.
func (t *table) Dialect() format.Options { return format.Options{"encoding": t.lines.Encoding()} }
