package connector

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"datapunk/ingest/record"
	pgformat "datapunk/types/format"
	"datapunk/types/jsonb"
)

// Bytea returns bytes in the input syntax of bytea.
func Bytea(b []byte) string { return `\x` + hex.EncodeToString(b) }

// Printable returns bytes as they are if they are valid text, and otherwise as Bytea does.
func Printable(b []byte) string {
	if pgformat.CheckText(b) != nil {
		return Bytea(b)
	}
	return string(b)
}

// Timestamp returns a time in the input syntax of timestamptz. The types timestamp and date read it as UTC.
func Timestamp(t time.Time) string {
	if t = t.UTC(); t.Year() < 1 {
		return fmt.Sprintf("%04d%s BC", 1-t.Year(), t.Format("-01-02T15:04:05.999999999Z"))
	}
	return t.Format(time.RFC3339Nano)
}

// Field converts a Go value: nil, a bool, number, string, []byte, time.Time or json.RawMessage, or a []any or map[string]any of those.
func Field(name string, value any) record.Field {
	f := record.Field{Name: name, Kind: record.JSON}
	switch v := value.(type) {
	case nil:
		f.Kind = record.Null
	case string:
		f.Kind, f.Text = record.String, v
	case []byte:
		f.Kind, f.Text = record.String, Bytea(v)
	case time.Time:
		f.Kind, f.Text = record.String, Timestamp(v)
	case int64:
		f.Text = strconv.FormatInt(v, 10)
	case float32:
		f.Kind, f.Text = formatFloat(float64(v), 32)
	case float64:
		f.Kind, f.Text = formatFloat(v, 64)
	case json.RawMessage:
		f.Text = string(v)
	case []any, map[string]any:
		f.Text = string(AppendJSON(nil, v))
	default:
		f.Text = fmt.Sprint(v)
	}
	return f
}

// formatFloat writes whole numbers exactly, so that integer columns can read them.
func formatFloat(f float64, bits int) (record.Kind, string) {
	switch {
	case math.IsNaN(f) || math.IsInf(f, 0):
		return record.String, string(pgformat.AppendFloat(nil, f, bits, 1))
	case f == math.Trunc(f) && math.Abs(f) < 1e19:
		return record.JSON, strconv.FormatFloat(f, 'f', 0, bits)
	}
	return record.JSON, strconv.FormatFloat(f, 'g', -1, bits)
}

// AppendJSON appends a value that Field accepts. Unlike encoding/json, it keeps NaN and does not replace invalid UTF-8.
func AppendJSON(dst []byte, value any) []byte {
	switch v := value.(type) {
	case nil:
		return append(dst, "null"...)
	case []any:
		dst = append(dst, '[')
		for i, element := range v {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = AppendJSON(dst, element)
		}
		return append(dst, ']')
	case map[string]any:
		dst = append(dst, '{')
		for i, key := range slices.Sorted(maps.Keys(v)) {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = AppendJSON(append(jsonb.AppendQuoted(dst, key), ':'), v[key])
		}
		return append(dst, '}')
	}
	f := Field("", value)
	if f.Kind == record.String {
		return jsonb.AppendQuoted(dst, f.Text)
	}
	return append(dst, f.Text...)
}

// AddHeader adds a message header to a JSON object. The values of a repeated header become an array.
func AddHeader(headers map[string]any, name string, value []byte) {
	var text any
	if name = Printable([]byte(name)); value != nil {
		text = Printable(value)
	}
	if list, ok := headers[name].([]any); ok {
		text = append(list, text)
	} else if first, ok := headers[name]; ok {
		text = []any{first, text}
	}
	headers[name] = text
}
