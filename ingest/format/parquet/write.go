package parquet

import (
	"encoding/json"
	"io"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/arrow-go/v18/parquet/schema"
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

// createdBy tells these files from those of "Datapunk", whose text statistics may be wrong (see primeStatistics).
const createdBy = "Datapunk writer 2"

// typesKey is where a file says which types of PostgreSQL columns have that are text to others: their OIDs by name, as JSON.
const typesKey = "datapunk.types"

var codecs = map[string]compress.Compression{"snappy": compress.Codecs.Snappy, "zstd": compress.Codecs.Zstd, "gzip": compress.Codecs.Gzip,
	"brotli": compress.Codecs.Brotli, "lz4_raw": compress.Codecs.Lz4Raw, "uncompressed": compress.Codecs.Uncompressed, "none": compress.Codecs.Uncompressed}

// writer writes a file. A row group is kept in memory, encoded, until it is complete.
type writer struct {
	file    *file.Writer
	group   file.BufferedRowGroupWriter
	parts   []*part
	sinks   []*sink
	columns []format.Column
	request *format.Request
	most    int // rows of a group
	rows    int // of this one
}

// Write begins a file.
func (Format) Write(to io.Writer, columns []format.Column, r *format.Request) (_ format.Writer, err error) {
	defer caught(&err)
	w := &writer{columns: columns, request: r}
	codec := compress.Codecs.Snappy
	if name, ok := r.Options["compression"]; ok {
		if codec, ok = codecs[name]; !ok {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "compression \"%s\" not recognized", name).WithHint("There are snappy, zstd, gzip, brotli, lz4_raw and uncompressed.")
		}
	}
	properties := []parquet.WriterProperty{parquet.WithCompression(codec), parquet.WithCreatedBy(createdBy), parquet.WithVersion(parquet.V2_LATEST)}
	if _, ok := r.Options["compression_level"]; ok {
		level, err := r.Options.Int("compression_level", 0, -10)
		if err != nil {
			return nil, err
		}
		if codec == compress.Codecs.Gzip && (level < -3 || level > 9) {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "compression level %d is out of range for gzip", level).WithHint("Use 1 to 9.")
		}
		properties = append(properties, parquet.WithCompressionLevel(level))
	}
	if w.most, err = r.Options.Int("row_group_size", groupRows, 1); err != nil {
		return nil, err
	}
	properties = append(properties, parquet.WithMaxRowGroupLength(int64(w.most)))
	b := &shredder{values: r.Neutral(), named: map[string]types.OID{}}
	var fields schema.FieldList
	names := format.UniqueNames(format.Names(columns)) // readers find columns by name
	for i, c := range columns {
		c.Name = names[i]
		p, field, err := b.part(c, 0, 0)
		if err != nil {
			return nil, err
		}
		w.parts, fields = append(w.parts, p), append(fields, field)
	}
	if len(fields) == 0 {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "a Parquet file needs a column")
	}
	w.sinks = b.sinks
	root, err := schema.NewGroupNode("schema", parquet.Repetitions.Required, fields, -1)
	if err != nil {
		return nil, err
	}
	notes := metadata.NewKeyValueMetadata()
	if text, err := json.Marshal(b.named); err != nil {
		return nil, err
	} else if err := notes.Append(typesKey, string(text)); err != nil {
		return nil, err
	}
	w.file, err = file.NewParquetWriterWithError(to, root, file.WithWriterProps(parquet.NewWriterProperties(properties...)), file.WithWriteMetadata(notes))
	return w, err
}

// primeStatistics works around a bug in arrow-go. It copies a page's bounds into buffers that start as nil, and stay so for the empty
// string. It then takes nil for "no values", and leaves the whole page out of the chunk's minimum and maximum.
func primeStatistics(w *file.ByteArrayColumnChunkWriter) {
	if s, ok := w.PageStatistics().(*metadata.ByteArrayStatistics); ok && s.Min() == nil {
		s.SetMinMax([]byte{0}, []byte{0})
		s.Reset() // keeps the buffers
	}
}

// caught makes the library's panic an error.
func caught(err *error) {
	if fault := recover(); fault != nil {
		*err = pgerr.Newf(pgerr.InternalError, "could not write Parquet: %v", fault)
	}
}

// Write writes rows.
func (w *writer) Write(b *vector.Batch) (err error) {
	defer caught(&err)
	for from := 0; from < b.Rows(); {
		if w.group == nil || w.rows >= w.most || w.group.TotalBytesWritten() > groupBytes {
			if w.group, err = w.file.AppendBufferedRowGroupChecked(); err != nil {
				return err
			}
			w.rows = 0
		}
		n := min(b.Rows()-from, w.most-w.rows)
		for c, p := range w.parts {
			for k := from; k < from+n; k++ {
				if err := p.put(b.Cols[c], b.Row(k), 0); err != nil {
					return pgerr.Of(err).WithWhere("column %s", w.columns[c].Name)
				}
			}
		}
		for i, s := range w.sinks {
			to, err := w.group.Column(i)
			if err == nil {
				err = s.flush(to)
			}
			if err != nil {
				return err
			}
		}
		w.rows += n
		from += n
	}
	return nil
}

// Close writes the end of the file.
func (w *writer) Close() (err error) {
	defer caught(&err)
	return w.file.FlushWithFooter()
}
