package parquet

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// WriteOptions are those of DuckDB and pg_parquet that make sense here.
func (Format) WriteOptions() []string {
	return []string{"compression", "compression_level", "row_group_size"}
}

const (
	// groupRows is how many rows a row group has, unless they take more than groupBytes.
	groupRows  = 122880
	groupBytes = 128 << 20
)

// createdBy tells these files from those of "Datapunk", whose text statistics may be wrong (see textBoundsHold).
const createdBy = "Datapunk writer 3"

// typesKey is where a file says which types of PostgreSQL columns have that are text to others: their OIDs by name, as JSON.
const typesKey = "datapunk.types"

const fileMagic = "PAR1"

// writer writes a file. A row group is kept in memory, encoded, until it is complete.
type writer struct {
	shredder
	encoder pageEncoder
	to      io.Writer
	offset  int64
	err     error // of the first write that failed
	parts   []*part
	columns []format.Column
	groups  []encodedStruct
	total   int64 // rows of these groups
	most    int   // rows of a group
	rows    int   // of the current one
}

// Write begins a file.
func (Format) Write(to io.Writer, columns []format.Column, r *format.Request) (format.Writer, error) {
	w := &writer{to: to, columns: columns, shredder: shredder{values: r.Neutral(), named: map[string]types.OID{}}}
	if err := w.configure(r.Options); err != nil {
		return nil, err
	}
	if len(columns) == 0 {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "a Parquet file needs a column")
	}
	root := element{name: "schema", children: len(columns)}
	w.schema = append(w.schema, root.encode(0))
	names := format.UniqueNames(format.Names(columns)) // readers find columns by name
	for i, c := range columns {
		c.Name = names[i]
		w.parts = append(w.parts, w.part(c, nil, 0, 0))
	}
	return w, w.emit([]byte(fileMagic))
}

func (w *writer) configure(options format.Options) error {
	e := &w.encoder
	e.codec = codecSnappy
	if name, ok := options["compression"]; ok {
		if e.codec, ok = codecs[name]; !ok {
			return pgerr.Newf(pgerr.InvalidParameterValue, "compression \"%s\" not recognized", name).WithHint("There are snappy, zstd, gzip, brotli, lz4_raw and uncompressed.")
		}
	}
	level, err := options.Int("compression_level", defaultLevel, -10)
	if err != nil {
		return err
	}
	if e.compress, err = newCompressor(e.codec, level); err != nil {
		return err
	}
	w.most, err = options.Int("row_group_size", groupRows, 1)
	return err
}

func (w *writer) emit(pieces ...[]byte) error {
	for _, b := range pieces {
		if w.err == nil {
			_, w.err = w.to.Write(b)
			w.offset += int64(len(b))
		}
	}
	return w.err
}

// Write writes rows.
func (w *writer) Write(b *vector.Batch) error {
	for from := 0; from < b.Rows() && w.err == nil; {
		n := min(b.Rows()-from, w.most-w.rows)
		for c := range w.parts {
			if err := w.addColumn(b, c, from, from+n); err != nil {
				w.err = pgerr.Of(err).WithWhere("column %s", w.columns[c].Name)
				return w.err
			}
		}
		from += n
		if w.rows += n; w.groupFull() {
			w.err = w.endGroup()
		}
	}
	return w.err
}

// addColumn adds a range of rows to one column. Pages end between rows.
func (w *writer) addColumn(b *vector.Batch, column, from, to int) error {
	p := w.parts[column]
	for k := from; k < to; k++ {
		err := p.put(b.Cols[column], b.Row(k), 0)
		for _, s := range w.sinks[p.first:p.end] {
			if err == nil && s.pageFull() {
				err = s.endPage(&w.encoder)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) groupFull() bool {
	size := 0
	for _, s := range w.sinks {
		size += s.buffered()
	}
	return w.rows >= w.most || size > groupBytes
}

// endGroup writes the current row group, and keeps its RowGroup for the footer.
func (w *writer) endGroup() error {
	var chunks []thriftFields
	start, uncompressed := w.offset, int64(0)
	for _, s := range w.sinks {
		chunk, err := s.endChunk(&w.encoder, w.offset)
		if err == nil {
			err = w.emit(s.pages...)
		}
		if err != nil {
			return err
		}
		chunks, uncompressed = append(chunks, chunk), uncompressed+s.uncompressed
		s.pendingChunk = pendingChunk{}
	}
	w.groups = append(w.groups, thriftFields{1: chunks, 2: uncompressed, 3: int64(w.rows), 5: start, 6: w.offset - start}.append(nil))
	w.total, w.rows = w.total+int64(w.rows), 0
	return nil
}

// Close writes the last row group and the footer.
func (w *writer) Close() error {
	if w.rows > 0 && w.err == nil {
		w.err = w.endGroup()
	}
	named, err := json.Marshal(w.named)
	if err != nil {
		return err
	}
	typeOrders := slices.Repeat([]thriftFields{{1: thriftFields{}}}, len(w.sinks))
	footer := thriftFields{1: int32(2), 2: w.schema, 3: w.total, 4: w.groups, 5: []thriftFields{{1: typesKey, 2: string(named)}},
		6: createdBy, 7: typeOrders}.append(nil)
	return w.emit(append(binary.LittleEndian.AppendUint32(footer, uint32(len(footer))), fileMagic...))
}
