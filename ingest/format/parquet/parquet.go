// Package parquet reads and writes Parquet files, by Apache's arrow-go. Of this the package reads columns page by page. It decodes the
// commonest pages itself, and puts what is nested together.
//
// A part is a row group. What a file says of itself is believed where nothing depends on it: pages have a greatest size, and
// memory is taken for what is read. The library panics at some broken files; that is the file's error.
package parquet

import (
	"encoding/json"
	"fmt"
	"io"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
)

// Format is Parquet.
type Format struct{}

// Options are those of DuckDB that make sense here.
func (Format) Options() []string { return []string{"binary_as_string"} }

// table is an opened file.
type table struct {
	file    *format.File
	request *format.Request
	reader  *file.Reader
	columns []column
}

// column is a column of the table, and where it is in the file.
type column struct {
	format.Column
	node *node
}

// Open reads the end of a file, which says what is in it.
func (Format) Open(f *format.File, r *format.Request) (_ format.Table, err error) {
	t := &table{file: f, request: r}
	defer t.recover("its end", &err)
	strings, err := r.Options.Bool("binary_as_string", false)
	if err != nil {
		return nil, err
	}
	if f.Packed() {
		return nil, f.Errorf(pgerr.BadCopyFileFormat, "it is compressed as a whole, which Parquet files are not")
	}
	var magic [4]byte // of files whose end can be read; others have PARE there
	if _, err := f.ReadAt(magic[:], max(0, f.Size-4)); f.Size < 12 || err != nil && err != io.EOF || string(magic[:]) != "PAR1" {
		return nil, f.Errorf(pgerr.BadCopyFileFormat, "it is no Parquet file, or not all of one")
	}
	t.reader, err = file.NewParquetReader(io.NewSectionReader(f, 0, f.Size), file.WithReadProps(properties()))
	if err != nil {
		return nil, t.broken("its end", err)
	}
	root := t.reader.MetaData().Schema.Root()
	b := builder{schema: t.reader.MetaData().Schema, strings: strings}
	if text := t.reader.MetaData().KeyValueMetadata().FindValue(typesKey); text != nil {
		_ = json.Unmarshal([]byte(*text), &b.named) // without it they are text
	}
	var names []string
	for i := range root.NumFields() {
		n, err := b.node(root.Field(i), 0, 0)
		if err != nil {
			return nil, t.broken("column "+root.Field(i).Name(), err)
		}
		if oid := b.named[n.name]; oid != 0 && n.kind == scalar && (n.leaf.kind == types.Text || n.leaf.kind == types.JSON) {
			n.leaf.restore(types.Builtin(oid))
		}
		t.columns = append(t.columns, column{n.column(), n})
		names = append(names, n.name)
	}
	if len(t.columns) == 0 {
		return nil, f.Errorf(pgerr.BadCopyFileFormat, "it has no columns")
	}
	for _, c := range r.Types {
		if format.Find(names, c.Name) < 0 {
			return nil, f.Missing(c.Name, names)
		}
	}
	return t, t.choose(names)
}

func properties() *parquet.ReaderProperties {
	p := parquet.NewReaderProperties(memory.NewGoAllocator())
	p.BufferedStreamEnabled = true // a column is read piece by piece
	p.BufferSize = 256 << 10
	return p
}

// choose keeps the columns that are asked for, under the names that they are asked for by.
func (t *table) choose(names []string) error {
	if t.request.Columns == nil {
		return nil
	}
	var out []column
	for _, want := range t.request.Columns {
		i := format.Find(names, want.Name)
		if i < 0 {
			return t.file.Missing(want.Name, names)
		}
		c := t.columns[i]
		c.Name = want.Name
		out = append(out, c)
	}
	t.columns = out
	return nil
}

// broken is the error of a file that the library does not understand.
func (t *table) broken(where string, err error) error {
	if e, ok := err.(*pgerr.Error); ok {
		return e
	}
	return t.file.Errorf(pgerr.BadCopyFileFormat, "%s: %s", where, err)
}

// recover makes the library's panic an error.
func (t *table) recover(where string, err *error) {
	if fault := recover(); fault != nil {
		*err = t.broken(where, fmt.Errorf("%v", fault))
	}
}

// Columns are those that were found or asked for, with the types that they have in the file.
func (t *table) Columns() []format.Column {
	out := make([]format.Column, len(t.columns))
	for i := range out {
		out[i] = t.columns[i].Column
	}
	return out
}

// Rows is how many the file says that there are.
func (t *table) Rows() float64 { return float64(t.reader.NumRows()) }

// Parts is the number of row groups.
func (t *table) Parts() int { return t.reader.NumRowGroups() }

// Close closes the file.
func (t *table) Close() error { return t.file.Close() }

// rows are those of a row group.
type rows struct {
	t       *table
	where   string
	left    int64
	columns []reader
	chosen  chosen
	held    error
}

// reader gives the values of a column.
type reader interface {
	// read puts n values into a vector; an error tells which is missing.
	read(out *vector.Vector, n int) error
}

// Read begins a row group. It has no rows if its statistics say that none meets the conditions.
func (t *table) Read(part int, columns []int, conditions []format.Condition) (_ format.Rows, err error) {
	r := &rows{t: t, where: fmt.Sprintf("row group %d", part+1)}
	defer t.recover(r.where, &err)
	group := t.reader.RowGroup(part)
	if t.hopeless(group, conditions) {
		return r, nil
	}
	r.left = group.NumRows()
	for _, c := range columns {
		column, err := t.columns[c].node.open(group)
		if err != nil {
			return nil, t.broken(r.where, err)
		}
		r.columns = append(r.columns, column)
	}
	r.chosen.prepare(t, columns, conditions)
	return r, nil
}

// open begins a column of a row group.
func (n *node) open(group *file.RowGroupReader) (reader, error) {
	single := n.kind == scalar && n.elements == 0
	if single {
		if f, err := n.leaf.openFlat(group); f != nil || err != nil {
			return f, err
		}
	}
	var leaves []*leaf
	for _, l := range n.leaves() {
		opened, err := l.open(group)
		if err != nil {
			return nil, err
		}
		leaves = append(leaves, opened)
	}
	if single {
		return leaves[0], nil
	}
	return &assembler{node: n, leaves: leaves}, nil
}

// Next reads rows into vectors.
func (r *rows) Next(out []*vector.Vector, max int) (n int, err error) {
	defer r.t.recover(r.where, &err)
	for n == 0 && r.left > 0 && r.held == nil {
		if err := r.t.request.Interrupt(); err != nil {
			return 0, err
		}
		here := int(min(int64(max), r.left))
		r.left -= int64(here)
		if n, err = r.read(out, here); err != nil {
			r.held = r.t.broken(r.where, err)
		}
	}
	return n, r.held
}

// read reads the next n rows, and tells how many of them are wanted.
func (r *rows) read(out []*vector.Vector, n int) (int, error) {
	if len(r.chosen.tests) > 0 {
		return r.chosen.read(r.columns, out, n)
	}
	for i, c := range r.columns {
		if err := c.read(out[i], n); err != nil {
			return 0, err
		}
	}
	return n, nil
}

// Close ends reading.
func (r *rows) Close() { r.left = 0 }
