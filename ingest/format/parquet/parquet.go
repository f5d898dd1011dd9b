// Package parquet reads and writes Parquet files. The reader decodes metadata and pages itself, since
// any client can send a file, and an allocation that fails ends the process (decision 028).
//
// A part is a row group. Every size and count in a file is checked against the bytes that are there, and memory that grows with the
// content is requested from internal/budget first.
package parquet

import (
	"encoding/json"
	"fmt"

	"datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Format is Parquet.
type Format struct{}

// Options are those of DuckDB that make sense here.
func (Format) Options() []string { return []string{"binary_as_string"} }

// table is an opened file.
type table struct {
	file    *format.File
	request *format.Request
	footer  *footer
	leaves  []*leaf
	columns []column
}

// column is a column of the table, and where it is in the file.
type column struct {
	format.Column
	node *node
}

// Open reads the footer of a file.
func (Format) Open(f *format.File, r *format.Request) (format.Table, error) {
	t := &table{file: f, request: r}
	strings, err := r.Options.Bool("binary_as_string", false)
	if err != nil {
		return nil, err
	}
	if err := f.Unpack(r.Interrupt); err != nil {
		return nil, err
	}
	if t.footer, err = readFooter(f, r.Interrupt); err != nil {
		return nil, err
	}
	b := builder{schema: t.footer.schema, strings: strings, memory: &t.footer.memory}
	fields, err := b.fields(b.take(), 0, 0)
	switch t.leaves = b.leaves; {
	case err != nil:
		return nil, f.Wrap(fmt.Errorf("schema: %w", err))
	case len(fields) == 0:
		return nil, f.Errorf(pgerr.BadCopyFileFormat, "it has no columns")
	case len(fields) > format.MaxColumns:
		return nil, f.TooWide()
	}
	for i, g := range t.footer.groups {
		if len(g.chunks) != len(t.leaves) && g.rows > 0 {
			return nil, f.Errorf(pgerr.BadCopyFileFormat, "row group %d has %d columns, but the schema has %d", i+1, len(g.chunks), len(t.leaves))
		}
	}
	return t, t.choose(fields)
}

// choose sets the table's columns: the requested ones under the requested names, or else all.
func (t *table) choose(fields []*node) error {
	var original map[string]types.OID
	if len(t.footer.types) < budget.Large {
		_ = json.Unmarshal(t.footer.types, &original) // without it they are text
	}
	names := make([]string, len(fields))
	for i, n := range fields {
		if oid := original[n.name]; oid != 0 && n.kind == scalar && (n.leaf.kind == types.Text || n.leaf.kind == types.JSON) {
			n.leaf.restore(types.Builtin(oid))
		}
		names[i] = n.name
	}
	names = format.UniqueNames(names)
	add := func(name string, n *node) {
		c := column{n.column(), n}
		c.Name = name
		t.columns = append(t.columns, c)
	}
	if t.request.Columns != nil {
		return t.request.Resolve(t.file, names, t.request.Columns, func(c format.Column, i int) { add(c.Name, fields[i]) })
	}
	for i, n := range fields {
		add(names[i], n)
	}
	return nil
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
func (t *table) Rows() float64 { return float64(t.footer.rows()) }

// Parts is the number of row groups.
func (t *table) Parts() int { return len(t.footer.groups) }

// Close closes the file.
func (t *table) Close() error { return t.file.Close() }

// rows are those of a row group.
type rows struct {
	t       *table
	part    int
	memory  budget.Growth
	left    int64
	columns []reader
	chunks  []*chunkReader // of all columns
	chosen  chosen
	held    error
}

// reader gives the values of a column.
type reader interface {
	// read puts n values into a vector; an error tells which is missing.
	read(out *vector.Vector, n int) error
	// rowBytes estimates the size of each of the next values.
	rowBytes() (int, error)
}

// Read begins a row group. It has no rows if its statistics say that none meets the conditions.
func (t *table) Read(part int, columns []int, conditions []format.Condition) (format.Rows, error) {
	r := &rows{t: t, part: part, memory: budget.Growth{Stop: t.request.Interrupt}}
	group := t.footer.groups[part]
	if len(group.chunks) == 0 {
		return r, nil
	}
	if err := t.leaves[0].check(t.file, group); err != nil { // count(*) opens no column
		return nil, r.wrap(err)
	}
	if group.rows == 0 || t.pruned(group, conditions) {
		return r, nil
	}
	r.left = group.rows
	for _, c := range columns {
		column, err := r.open(t.columns[c].node, group)
		if err != nil {
			return nil, r.wrap(err)
		}
		r.columns = append(r.columns, column)
	}
	r.chosen.prepare(t, columns, conditions)
	return r, nil
}

func (r *rows) wrap(err error) error {
	return r.t.file.Wrap(fmt.Errorf("row group %d: %w", r.part+1, err))
}

// open begins a column of a row group.
func (r *rows) open(n *node, group *rowGroup) (reader, error) {
	var leaves []*chunkReader
	for _, l := range r.t.leaves[n.first:][:n.count] {
		opened, err := l.open(r.t.file, group, &r.memory)
		if err != nil {
			return nil, err
		}
		leaves, r.chunks = append(leaves, opened), append(r.chunks, opened)
	}
	if n.kind == scalar {
		return leaves[0], nil
	}
	return newAssembler(n, leaves, group, &r.memory), nil
}

// Next reads rows into vectors.
func (r *rows) Next(out []*vector.Vector, max int) (n int, err error) {
	for n == 0 && r.left > 0 && r.held == nil {
		if err := r.t.request.Interrupt(); err != nil {
			return 0, err
		}
		if n, err = r.read(out, int(min(int64(max), r.left))); err != nil {
			r.held = r.wrap(err)
		}
	}
	return n, r.held
}

// batchBytes bounds a batch of long values. Those of a dictionary count for each row, since the consumer may copy them.
const batchBytes = 16 << 20

// read reads up to n rows, and returns how many of them it has put into out.
func (r *rows) read(out []*vector.Vector, n int) (int, error) {
	size := 1
	for _, c := range r.columns {
		bytes, err := c.rowBytes()
		if err != nil {
			return 0, err
		}
		size += bytes
	}
	n = max(1, min(n, batchBytes/size))
	r.left -= int64(n)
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
func (r *rows) Close() {
	for _, c := range r.chunks {
		c.pages.close()
	}
	r.left, r.chunks = 0, nil
}
