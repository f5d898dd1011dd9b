package copydata

import (
	"encoding/binary"
	"strings"

	"datapunk/executor/utility"
	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Sink takes the bytes of a COPY TO.
type Sink interface {
	CopyData([]byte) error
	CopyDone() error
}

// Writer encodes rows in one of PostgreSQL's formats, and passes each to a sink separately.
type Writer struct {
	out     Sink
	layout  *utility.CopyFormat
	values  *format.Context
	columns int
	line    []byte // pending bytes that are sent with the next row
	text    []byte
	plain   []bool // by column of the current batch; see isPlain
}

// NewWriter begins with the header, if the format has one.
func NewWriter(out Sink, layout *utility.CopyFormat, values *format.Context, columns []string) (*Writer, error) {
	w := &Writer{out: out, layout: layout, values: values, columns: len(columns)}
	switch {
	case layout.Binary:
		w.line = utility.AppendBinaryHeader(nil)
	case layout.Header:
		var line []byte
		for i, name := range columns {
			if i > 0 {
				line = append(line, layout.Delimiter)
			}
			line = layout.AppendField(line, []byte(name), -1, len(columns) == 1)
		}
		return w, out.CopyData(append(line, '\n'))
	}
	return w, nil
}

// Write writes rows.
func (w *Writer) Write(b *vector.Batch) (err error) {
	w.plain = w.plain[:0]
	for i, v := range b.Cols[:w.columns] {
		w.plain = append(w.plain, w.isPlain(i, v.Type))
	}
	for k := range b.Rows() {
		if w.layout.Binary {
			err = w.binary(b.Cols[:w.columns], b.Row(k))
		} else {
			err = w.fields(b.Cols[:w.columns], b.Row(k))
		}
		if err != nil {
			return err
		}
		if err := w.out.CopyData(w.line); err != nil {
			return err
		}
		w.line = w.line[:0]
	}
	return nil
}

// Finish ends the data.
func (w *Writer) Finish() error {
	if w.layout.Binary {
		if err := w.out.CopyData(utility.AppendBinaryEnd(w.line)); err != nil {
			return err
		}
	}
	return w.out.CopyDone()
}

// isPlain reports whether no value of a column can need quotes or escapes.
func (w *Writer) isPlain(column int, t *types.Type) bool {
	f := w.layout
	if !strings.ContainsRune(",\t|;", rune(f.Delimiter)) ||
		f.CSV && (f.Quote != '"' || f.Null != "" && f.Null != `\N` || f.ForceAll || f.ForceQuote[column]) {
		return false
	}
	switch t {
	case types.BoolType, types.Int2, types.Int4, types.Int8, types.Float4, types.Float8, types.Date, types.Timestamp, types.UUID, types.NumericType:
		return true
	}
	return false
}

// fields makes the line of a row as text or CSV.
func (w *Writer) fields(cols []*vector.Vector, row int) (err error) {
	f := w.layout
	for i, v := range cols {
		if i > 0 {
			w.line = append(w.line, f.Delimiter)
		}
		if v.Null(row) {
			w.line = append(w.line, f.Null...)
			continue
		}
		var text []byte
		switch {
		case w.plain[i]:
			w.line = format.AppendText(w.line, w.values, v, row)
			continue
		case v.Type == types.Text || v.Type == types.Varchar:
			text = v.Bytes(row)
		default:
			if w.text, err = format.Text(w.text[:0], w.values, v, row); err != nil {
				return err
			}
			text = w.text
		}
		if w.line, err = budget.Grow(w.line, escaped(f, text)); err != nil {
			return err
		}
		w.line = f.AppendField(w.line, text, i, len(cols) == 1)
	}
	w.line = append(w.line, '\n')
	return nil
}

// binary encodes a row in binary format: the number of fields, and then each with its length.
func (w *Writer) binary(cols []*vector.Vector, row int) (err error) {
	w.line = binary.BigEndian.AppendUint16(w.line, uint16(len(cols)))
	for _, v := range cols {
		w.line = append(w.line, 0xff, 0xff, 0xff, 0xff) // the length of a null
		if v.Null(row) {
			continue
		}
		at := len(w.line)
		if w.line, err = format.AppendBinary(w.line, w.values, v, row); err != nil {
			return err
		}
		binary.BigEndian.PutUint32(w.line[at-4:], uint32(len(w.line)-at))
	}
	return nil
}

// escaped returns the maximum size of a text after escaping.
func escaped(f *utility.CopyFormat, text []byte) int {
	if len(text) < budget.Large {
		return 2*len(text) + 2
	}
	n := len(text) + 2
	for _, c := range text {
		if c < ' ' || c == '\\' || c == f.Delimiter || c == f.Quote || c == f.Escape {
			n++
		}
	}
	return n
}
