package decode

import (
	"fmt"

	"datapunk/ingest/format"
	"datapunk/ingest/format/tolerate"
	"datapunk/internal/sliceutil"
	"datapunk/types/vector"
)

// Cursor is a position in the records of a file. Its methods fail by Must.
type Cursor interface {
	// Advance moves to the next record and returns its number in the file, or 0 at the end.
	Advance() int64
	// Value stores a field of the record. After a failure the cursor can still advance.
	Value(field int, out *vector.Vector, row int)
	Close()
}

// Table implements format.Table for a format that is read record by record.
type Table struct {
	File      *format.File
	Request   *format.Request
	Estimate  float64 // of the rows
	PartCount int
	// Cursor starts a part, of which some fields are needed. It fails by Must.
	Cursor func(part int, fields []int) Cursor

	columns []format.Column
	fields  []int // by column
}

// Choose sets the table's columns from the fields of the file: the requested ones, or else all.
func (t *Table) Choose(fields []format.Column) error {
	if len(fields) > format.MaxColumns {
		return t.File.TooWide()
	}
	names := format.UniqueNames(format.Names(fields))
	add := func(as format.Column, i int) {
		c := fields[i]
		c.Name = as.Name
		t.columns, t.fields = append(t.columns, c), append(t.fields, i)
	}
	if t.Request.Columns != nil {
		return t.Request.Resolve(t.File, names, t.Request.Columns, add)
	}
	for i, name := range names {
		add(format.Column{Name: name}, i)
	}
	return nil
}

// Columns implements format.Table.
func (t *Table) Columns() []format.Column { return t.columns }

// Rows implements format.Table.
func (t *Table) Rows() float64 { return t.Estimate }

// Parts implements format.Table.
func (t *Table) Parts() int { return t.PartCount }

// Close implements format.Table.
func (t *Table) Close() error { return t.File.Close() }

// Read implements format.Table.
func (t *Table) Read(part int, columns []int, _ []format.Condition) (format.Rows, error) {
	r := &rows{t: t, columns: columns}
	r.fields = sliceutil.Map(columns, func(c int) int { return t.fields[c] })
	if err := Catch(func() { r.Cursor = t.Cursor(part, r.fields) }); err != nil {
		return nil, t.File.Wrap(err)
	}
	return r, nil
}

type rows struct {
	Cursor
	t               *Table
	columns, fields []int
	first, record   int64 // the numbers of the batch's first record and of the current one
	place           int   // the index in columns that is being read, or -1
	held            error // it follows the last batch
}

const batchBytes = 16 << 20

// Next implements format.Rows. A batch ends before a bad record, so its records are consecutive.
func (r *rows) Next(out []*vector.Vector, max int) (n int, err error) {
	for {
		if err := r.settle(); err != nil {
			return 0, err
		}
		if r.held = Catch(func() { r.fill(out, &n, max) }); r.held != nil {
			tolerate.Discard(out, n)
		}
		if n > 0 || r.held == nil {
			return n, nil
		}
	}
}

func (r *rows) fill(out []*vector.Vector, n *int, max int) {
	for size := 0; *n < max && size < batchBytes; *n++ {
		r.place = -1
		if r.record = r.Advance(); r.record == 0 {
			return
		}
		r.first, size = r.record-int64(*n), 0
		for place, field := range r.fields {
			r.place = place
			r.Value(field, out[place], *n)
			size += out[place].HeapBytes()
		}
	}
}

// settle rejects the record that has failed, or returns its error.
func (r *rows) settle() error {
	switch {
	case r.held == nil:
		return r.t.Request.Interrupt()
	case r.place < 0:
		return r.t.File.Wrap(r.held)
	}
	bad := format.Rejected{Origin: format.Origin{Source: r.t.File.Name, Line: r.record}, Column: r.t.columns[r.columns[r.place]].Name}
	err := r.t.File.Wrap(fmt.Errorf("row %d: column \"%s\": %w", r.record, bad.Column, r.held))
	if err := tolerate.Reject(r.t.Request, bad, err); err != nil {
		return err
	}
	r.held = nil
	return r.t.Request.Interrupt()
}

// Origins implements format.Traced.
func (r *rows) Origins() func(int) format.Origin {
	name, first := r.t.File.Name, r.first
	return func(row int) format.Origin { return format.Origin{Source: name, Line: first + int64(row)} }
}
