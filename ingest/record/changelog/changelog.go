// Package changelog encodes changes for datapunk.apply_changes. A chunk is a version byte and records. A record is its operation, its
// table, whether it is unchecked, and two lists of fields; a field is its kind, name and text. Numbers and lengths are uvarints.
package changelog

import (
	"encoding/binary"
	"encoding/json"
	"slices"

	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

const version = 1

// EncodeTables returns descriptions of tables as JSON.
func EncodeTables(tables []*record.Table) string {
	return textutil.JSON(tables)
}

// DecodeTables reverses EncodeTables, and numbers the tables.
func DecodeTables(text string) (tables []*record.Table, err error) {
	if json.Unmarshal([]byte(text), &tables) != nil || slices.Contains(tables, nil) {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid descriptions of tables")
	}
	for i, t := range tables {
		t.Index = i
	}
	return tables, nil
}

// Encode returns a chunk. The records have tables, and fields of the kinds Null and Input.
func Encode(records []record.Record) []byte {
	chunk := []byte{version}
	for _, r := range records {
		chunk = append(binary.AppendUvarint(append(chunk, byte(r.Op)), uint64(r.Table.Index)), 0)
		if r.Unchecked {
			chunk[len(chunk)-1] = 1
		}
		chunk = appendFields(appendFields(chunk, r.Fields), r.Old)
	}
	return chunk
}

func appendFields(chunk []byte, fields []record.Field) []byte {
	chunk = binary.AppendUvarint(chunk, uint64(len(fields)))
	for _, f := range fields {
		chunk = append(binary.AppendUvarint(append(chunk, byte(f.Kind)), uint64(len(f.Name))), f.Name...)
		chunk = append(binary.AppendUvarint(chunk, uint64(len(f.Text))), f.Text...)
	}
	return chunk
}

// Decode passes the records of a chunk to each, in batches.
func Decode(chunk []byte, tables []*record.Table, each func([]record.Record) error) error {
	const batchSize, maxFields = 4096, 1600
	d := &decoder{rest: chunk}
	if d.number(version) != version {
		d.bad = true
	}
	for line := int64(1); len(d.rest) > 0 && !d.bad; {
		var batch []record.Record
		for ; len(d.rest) > 0 && len(batch) < batchSize && !d.bad; line++ {
			op, table := d.number(int(record.Truncate)), d.number(len(tables)-1)
			r := record.Record{Op: record.Op(op), Unchecked: d.number(1) == 1, Fields: d.fields(maxFields), Old: d.fields(maxFields)}
			if !d.bad {
				r.Table, r.Source, r.Line = tables[table], tables[table].Name, line
				batch = append(batch, r)
			}
		}
		if err := each(batch); err != nil {
			return err
		}
	}
	if d.bad {
		return pgerr.New(pgerr.InvalidBinaryRepresentation, "invalid chunk of changes")
	}
	return nil
}

type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) number(limit int) int {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 || limit < 0 || n > uint64(limit) {
		d.bad = true
		return 0
	}
	d.rest = d.rest[size:]
	return int(n)
}

func (d *decoder) text() (text string) {
	if n := d.number(len(d.rest)); n <= len(d.rest) {
		text, d.rest = string(d.rest[:n]), d.rest[n:]
	} else {
		d.bad = true
	}
	return text
}

func (d *decoder) fields(limit int) (fields []record.Field) {
	for range d.number(limit) {
		fields = append(fields, record.Field{Kind: record.Kind(d.number(int(record.Input))), Name: d.text(), Text: d.text()})
	}
	return fields
}
