// Package arrow reads and writes Apache Arrow's IPC format: as a file (Feather), or as a stream for a pipe. Decisions 028 and 065
// explain why it does so without Arrow's library.
package arrow

import (
	"encoding/binary"
	"io"

	"datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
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
	to         io.Writer
	offset     int64
	stream     bool
	compressor *compressor
	schema     slots
	blocks     []int64 // for the footer: each batch's offset, metadata size and body size
	columns    []column
	types      []*types.Type
	values     *pgformat.Context
	rows       *vector.Batch // that wait
}

// Write begins a file.
func (Format) Write(to io.Writer, columns []format.Column, r *format.Request) (format.Writer, error) {
	stream, err := r.Options.Bool("stream", false)
	if err != nil {
		return nil, err
	}
	if !decode.LittleEndian {
		return nil, pgerr.Unsupported("big-endian Arrow")
	}
	w := &writer{to: to, stream: stream, values: r.Neutral()}
	if w.compressor, err = newCompressor(r.Options); err != nil {
		return nil, err
	}
	var fields []slots
	for _, c := range columns {
		col := columnOf(c)
		w.columns, w.types = append(w.columns, col), append(w.types, c.Type)
		fields = append(fields, slots{c.Name, true, col.kind, col.parameters, nil, []slots{}}) // nullable, no dictionary, no children
	}
	w.schema, w.rows = slots{1: fields}, vector.NewBatch(w.types, 1)
	return w, nil
}

// begin writes the schema, unless that has been done.
func (w *writer) begin() error {
	switch {
	case w.offset > 0:
		return nil
	case w.stream:
		return w.emit(encodeMessage(schemaMessage, w.schema, 0))
	}
	return w.emit([]byte(magic), padding(len(magic)), encodeMessage(schemaMessage, w.schema, 0))
}

func (w *writer) emit(pieces ...[]byte) error {
	for _, b := range pieces {
		if len(b) == 0 {
			continue
		}
		if _, err := w.to.Write(b); err != nil {
			return err
		}
		w.offset += int64(len(b))
	}
	return nil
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
		return w.begin()
	}
	var buffers [][]byte
	nodes := structs{words: 2}
	for i, c := range w.columns {
		list, nulls, err := c.array(w.rows.Cols[i], n, w.values)
		if err != nil {
			return err
		}
		buffers, nodes.data = append(buffers, list...), append(nodes.data, int64(n), int64(nulls))
	}
	err := w.writeBatch(n, nodes, buffers)
	for _, v := range w.rows.Cols {
		v.Init(v.Type, n)
	}
	w.rows.N = 0
	return err
}

// writeBatch writes a RecordBatch. nodes has the length and null count of each column.
func (w *writer) writeBatch(rows int, nodes structs, buffers [][]byte) error {
	if err := w.begin(); err != nil {
		return err
	}
	var body [][]byte
	ranges, size := structs{words: 2}, int64(0)
	for _, b := range buffers {
		b, err := w.compressor.compress(b)
		if err != nil {
			return err
		}
		pad := padding(len(b))
		body, ranges.data = append(body, b, pad), append(ranges.data, size, int64(len(b)))
		size += int64(len(b) + len(pad))
	}
	header := slots{int64(rows), nodes, ranges}
	if w.compressor != nil {
		header = append(header, slots{w.compressor.codec})
	}
	message := encodeMessage(batchMessage, header, size)
	w.blocks = append(w.blocks, w.offset, int64(len(message)), size)
	return w.emit(append([][]byte{message}, body...)...)
}

// Close writes the rows that wait, and the end of the file.
func (w *writer) Close() error {
	if err := w.flush(); err != nil {
		return err
	}
	if err := w.emit([]byte(endOfStream)); err != nil || w.stream {
		return err
	}
	footer := slots{metadataV5, w.schema, structs{words: 3}, structs{3, w.blocks}}.encode()
	return w.emit(footer, binary.LittleEndian.AppendUint32(nil, uint32(len(footer))), []byte(magic))
}
