package iceberg

import (
	"cmp"
	"compress/flate"
	"io"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// The Avro schemas have the required fields of "Manifests" and "Manifest Lists" in the specification. Readers find them by field-id.

const manifestSchema = `{"type": "record", "name": "manifest_entry", "fields": [
	{"name": "status", "type": "int", "field-id": 0},
	{"name": "snapshot_id", "type": ["null", "long"], "field-id": 1},
	{"name": "sequence_number", "type": ["null", "long"], "field-id": 3},
	{"name": "file_sequence_number", "type": ["null", "long"], "field-id": 4},
	{"name": "data_file", "field-id": 2, "type": {"type": "record", "name": "r2", "fields": [
		{"name": "content", "type": "int", "field-id": 134},
		{"name": "file_path", "type": "string", "field-id": 100},
		{"name": "file_format", "type": "string", "field-id": 101},
		{"name": "partition", "type": {"type": "record", "name": "r102", "fields": []}, "field-id": 102},
		{"name": "record_count", "type": "long", "field-id": 103},
		{"name": "file_size_in_bytes", "type": "long", "field-id": 104}]}}]}`

const manifestListSchema = `{"type": "record", "name": "manifest_file", "fields": [
	{"name": "manifest_path", "type": "string", "field-id": 500},
	{"name": "manifest_length", "type": "long", "field-id": 501},
	{"name": "partition_spec_id", "type": "int", "field-id": 502},
	{"name": "content", "type": "int", "field-id": 517},
	{"name": "sequence_number", "type": "long", "field-id": 515},
	{"name": "min_sequence_number", "type": "long", "field-id": 516},
	{"name": "added_snapshot_id", "type": "long", "field-id": 503},
	{"name": "added_files_count", "type": "int", "field-id": 504},
	{"name": "existing_files_count", "type": "int", "field-id": 505},
	{"name": "deleted_files_count", "type": "int", "field-id": 506},
	{"name": "added_rows_count", "type": "long", "field-id": 512},
	{"name": "existing_rows_count", "type": "long", "field-id": 513},
	{"name": "deleted_rows_count", "type": "long", "field-id": 514}]}`

type record = map[string]any

func manifestEntry(s snapshot, f *file) record {
	const added, data = 1, 0
	return record{"status": added, "snapshot_id": s.ID, "sequence_number": s.SequenceNumber, "file_sequence_number": s.SequenceNumber,
		"data_file": record{"content": data, "file_path": f.name, "file_format": "PARQUET", "partition": record{}, "record_count": f.rows, "file_size_in_bytes": f.size}}
}

func manifestListEntry(s snapshot, manifest *file, files int, rows int64) record {
	return record{"manifest_path": manifest.name, "manifest_length": manifest.size, "partition_spec_id": 0, "content": 0,
		"sequence_number": s.SequenceNumber, "min_sequence_number": s.SequenceNumber, "added_snapshot_id": s.ID,
		"added_files_count": files, "existing_files_count": 0, "deleted_files_count": 0, "added_rows_count": rows, "existing_rows_count": 0, "deleted_rows_count": 0}
}

// writeAvro writes an object container file. It names a codec, because PyIceberg cannot read a file without one.
func writeAvro(to io.Writer, schema string, header map[string]string, records ...record) error {
	parsed, err := avro.Parse(schema)
	if err != nil {
		return err
	}
	metadata := map[string][]byte{"format-version": []byte("2")}
	for key, value := range header {
		metadata[key] = []byte(value)
	}
	w, err := ocf.NewWriter(to, parsed, ocf.WithSchema(schema), ocf.WithMetadata(metadata), ocf.WithCodec(ocf.DeflateCodec(flate.DefaultCompression)))
	if err != nil {
		return err
	}
	for _, r := range records {
		err = cmp.Or(err, w.Encode(r))
	}
	return cmp.Or(err, w.Close())
}
