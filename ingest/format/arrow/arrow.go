// Package arrow reads and writes Apache Arrow's IPC format: as a file (Feather), or as a stream for a pipe. arrow-go writes it. The
// reader decodes it itself, for the reasons of decision 028.
package arrow

import (
	"io"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
)

// Format is Arrow.
type Format struct{}

// Options is format.Format's.
func (Format) Options() []string { return nil }

// WriteOptions is format.Written's.
func (Format) WriteOptions() []string { return []string{"compression", "stream"} }

// A record batch is written when it has so many rows, or bytes of long values.
const (
	batchRows  = 1 << 16
	batchBytes = 16 << 20
)

type writer struct {
	to interface {
		Write(arrow.RecordBatch) error
		Close() error
	}
	schema  *arrow.Schema
	columns []column
	types   []*types.Type
	values  *pgformat.Context
	rows    *vector.Batch // that wait
}

// Write begins a file.
func (Format) Write(to io.Writer, columns []format.Column, r *format.Request) (format.Writer, error) {
	stream, err := r.Options.Bool("stream", false)
	if err != nil {
		return nil, err
	}
	w := &writer{values: r.Neutral()}
	var fields []arrow.Field
	for _, c := range columns {
		col := columnOf(c)
		w.columns, w.types = append(w.columns, col), append(w.types, c.Type)
		fields = append(fields, arrow.Field{Name: c.Name, Type: col.kind, Nullable: true})
	}
	w.schema, w.rows = arrow.NewSchema(fields, nil), vector.NewBatch(w.types, 1)
	options := []ipc.Option{ipc.WithSchema(w.schema)}
	switch name, given := r.Options["compression"]; {
	case name == "lz4":
		options = append(options, ipc.WithLZ4())
	case name == "zstd":
		options = append(options, ipc.WithZstd())
	case given && name != "uncompressed" && name != "none":
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "compression \"%s\" not recognized", name).WithHint("There are lz4, zstd and uncompressed.")
	}
	if stream {
		w.to = ipc.NewWriter(to, options...)
		return w, nil
	}
	w.to, err = ipc.NewFileWriter(to, options...)
	return w, err
}

// Write takes rows.
func (w *writer) Write(b *vector.Batch) error {
	if w.rows.AppendRows(b.Cols, b.Selection(nil)); w.rows.N < batchRows && w.rows.HeapBytes() < batchBytes {
		return nil
	}
	return w.flush()
}

func (w *writer) flush() error {
	n := w.rows.N
	if n == 0 {
		return nil
	}
	arrays := make([]arrow.Array, len(w.columns))
	for i, c := range w.columns {
		var err error
		if arrays[i], err = c.array(w.rows.Cols[i], n, w.values); err != nil {
			return err
		}
	}
	err := w.to.Write(array.NewRecordBatch(w.schema, arrays, int64(n)))
	for _, v := range w.rows.Cols {
		v.Init(v.Type, n)
	}
	w.rows.N = 0
	return err
}

// Close writes the rows that wait, and the end of the file.
func (w *writer) Close() error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.to.Close()
}
