package connector

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
	"datapunk/types/jsonb"
)

// PayloadOptions returns the table options that Decoder and Rows read, with further formats that the wrapper converts to JSON.
func PayloadOptions(formats ...string) Checks {
	return Checks{"format": OneOf(append([]string{"json", "csv", "text", "bytes"}, formats...)...), "on_error": OnError,
		"delimiter": func(value string) error {
			if len(value) != 1 || strings.ContainsAny(value, "\"\r\n") {
				return errors.New("must be a one-byte character other than a quote or newline")
			}
			return nil
		}}
}

// ColumnOptions returns the column options that Decoder reads, given the names of a source's metadata.
func ColumnOptions(metadata ...string) Checks {
	return Checks{"metadata": OneOf(append(metadata, "value")...), "field": nil}
}

// Decoder converts messages to the records of a table.
type Decoder struct {
	format    string
	delimiter byte
	plain     []fdw.Column // read from the payload by name or position
	derived   []derivedColumn
	consumed  []string // members of a JSON payload that derived columns read or hide, and that therefore are not new columns
	whole     bool     // a column has the whole payload, so no member is new
}

// derivedColumn has a message's metadata or a nested field.
type derivedColumn struct {
	fdw.Column
	metadata, field string
}

// NewDecoder checks that a table's columns suit its format.
func NewDecoder(t *fdw.Table) (*Decoder, error) {
	delimiter := Text(t.Options, "delimiter")
	d := &Decoder{format: cmp.Or(Text(t.Options, "format"), "json"), delimiter: cmp.Or(delimiter, ",")[0]}
	if delimiter != "" && d.format != "csv" {
		return nil, Invalid("option \"delimiter\" needs format csv")
	}
	for _, c := range t.Columns {
		switch metadata, field := Text(c.Options, "metadata"), Text(c.Options, "field"); {
		case c.Generated:
		case field != "" && (metadata != "" || d.unstructured() || d.format == "csv"):
			return nil, Invalid("option \"field\" of column \"%s\" cannot be combined with \"metadata\" or formats csv, text and bytes", c.Name)
		case metadata+field == "":
			d.plain = append(d.plain, c)
		default:
			d.derived, d.consumed = append(d.derived, derivedColumn{c, metadata, field}), append(d.consumed, c.Name)
			if d.whole = d.whole || metadata == "value"; field != "" {
				d.consumed = append(d.consumed, field, strings.Split(field, ".")[0])
			}
		}
	}
	if d.unstructured() && len(d.plain) > 1 {
		return nil, Invalid("a table of format %s can have only one column that is not metadata", d.format)
	}
	return d, nil
}

func (d *Decoder) unstructured() bool { return d.format == "text" || d.format == "bytes" }

// Decode converts a message. A nil payload has no fields. metadata returns a value that Field accepts.
func (d *Decoder) Decode(source string, line int64, payload []byte, metadata func(name string) any) record.Record {
	r := d.decode(source, line, payload, metadata)
	if r.Err == nil || d.format == "csv" || d.whole {
		return r
	}
	lenient := d.decode(source, line, EscapeJSON(payload), metadata)
	if lenient.Err != nil {
		return r
	}
	Unescape(&lenient)
	lenient.Text = r.Text
	return lenient
}

func (d *Decoder) decode(source string, line int64, payload []byte, metadata func(name string) any) record.Record {
	r := record.Record{Fields: make([]record.Field, 0, len(d.plain)+len(d.derived))}
	r.Source, r.Line, r.Text = source, line, Printable(payload)
	switch {
	case payload == nil || len(d.plain) == 0 && (d.whole || d.unstructured()):
	case d.unstructured():
		r.Fields = append(r.Fields, BytesField(d.plain[0], payload))
	case d.format == "csv":
		r.Fields, r.Err = d.splitCSV(r.Fields, string(payload))
	default:
		object := r.Text
		if object != string(payload) { // it is not valid text
			object = string(payload)
		}
		if r.Fields, r.Err = record.FromJSONText(r.Fields, object); d.derived != nil {
			r.Fields = slices.DeleteFunc(r.Fields, d.redundant)
		}
	}
	var document []byte
	for _, c := range d.derived {
		switch {
		case c.metadata == "value":
			r.Fields = append(r.Fields, BytesField(c.Column, payload))
		case c.metadata != "":
			value := metadata(c.metadata)
			if b, ok := value.([]byte); ok {
				r.Fields = append(r.Fields, BytesField(c.Column, b))
			} else {
				r.Fields = append(r.Fields, Field(c.Name, value))
			}
		case payload != nil && r.Err == nil:
			if document == nil {
				var err error
				if document, err = jsonb.Parse(r.Text); err != nil {
					r.Err = pgerr.Of(err)
					continue
				}
			}
			r.Fields = c.appendNested(r.Fields, document)
		}
	}
	return r
}

func (d *Decoder) redundant(f record.Field) bool {
	return (d.whole || slices.Contains(d.consumed, f.Name)) &&
		!slices.ContainsFunc(d.plain, func(c fdw.Column) bool { return strings.EqualFold(c.Name, f.Name) })
}

// appendNested appends the column's field if the document has it. A member whose name contains dots takes precedence over a path.
func (c derivedColumn) appendNested(fields []record.Field, document []byte) []record.Field {
	value, found := jsonb.At(document, []string{c.field})
	if !found {
		value, found = jsonb.At(document, strings.Split(c.field, "."))
	}
	switch {
	case !found:
		return fields
	case jsonb.KindOf(value) == jsonb.Null:
		return append(fields, Field(c.Name, nil))
	case jsonb.KindOf(value) == jsonb.String:
		return append(fields, Field(c.Name, jsonb.Text(value)))
	}
	return append(fields, record.Field{Name: c.Name, Kind: record.JSON, Text: string(jsonb.AppendText(nil, value))})
}

// BytesField gives a bytea column the bytes themselves, and any other column their text.
func BytesField(c fdw.Column, b []byte) record.Field {
	switch {
	case b == nil:
		return Field(c.Name, nil)
	case c.Type.BaseType() == types.Bytea:
		return Field(c.Name, b)
	}
	return record.Field{Name: c.Name, Kind: record.Input, Text: string(b)}
}

// splitCSV reads one line by the rules of COPY: an empty value is null unless it is quoted.
func (d *Decoder) splitCSV(fields []record.Field, line string) ([]record.Field, *pgerr.Error) {
	line = strings.TrimRight(line, "\r\n") + string(d.delimiter)
	var value []byte
	quoted, kind := false, record.Null
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '"' && quoted && line[i+1] == '"':
			value, i = append(value, c), i+1
		case c == '"':
			quoted, kind = !quoted, record.Input
		case quoted || c != d.delimiter && c != '\n':
			value, kind = append(value, c), record.Input
		case c == '\n':
			return nil, pgerr.New(pgerr.BadCopyFileFormat, "unquoted newline found in data")
		case len(fields) == len(d.plain):
			return nil, pgerr.New(pgerr.BadCopyFileFormat, "extra data after last expected column")
		default:
			fields = append(fields, record.Field{Name: d.plain[len(fields)].Name, Kind: kind, Text: string(value)})
			value, kind = value[:0], record.Null
		}
	}
	if quoted {
		return nil, pgerr.New(pgerr.BadCopyFileFormat, "unterminated CSV quoted field")
	}
	if len(fields) < len(d.plain) {
		return nil, pgerr.Newf(pgerr.BadCopyFileFormat, "missing data for column \"%s\"", d.plain[len(fields)].Name)
	}
	return fields, nil
}
