// Package payload reads the body of a request: JSON, CSV, a form, or the raw value of a function's argument.
package payload

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/schema"
	"datapunk/ingest/format/bom"
)

// maxKeys is the most columns that a table has.
const maxKeys = 1600

// Payload is the rows to write, or the arguments of a call.
type Payload struct {
	// Raw is the body, and Type the schema.Function.BodyType that can take it.
	Raw  []byte
	Type string
	// Rows is a JSON array of Count objects, the first of which is First. It is empty if the body is not of that shape.
	Rows, First string
	Count       int
	// Keys counts the objects that have each key.
	Keys map[string]int
	// Form has the values of a form or a query string.
	Form url.Values
}

// Invalid returns the error for a bad body.
func Invalid(format string, args ...any) *api.Error {
	return api.Errorf(http.StatusBadRequest, "PGRST102", format, args...)
}

// Memory estimates the bytes that it takes to read a body and to pass it to a statement.
func Memory(contentType string, body []byte) int {
	const copies = 3
	size := len(body)
	if size > 0 && strings.Contains(strings.ToLower(contentType), "csv") { // as JSON, each row repeats the header
		header := bytes.IndexAny(bytes.TrimLeft(body, " \t\r\n\x00,;|"), "\r\n") + 1
		lines := max(bytes.Count(body, []byte{'\n'}), bytes.Count(body, []byte{'\r'}))
		size = min(size+lines*header, MaxExpanded)
	}
	return copies * size
}

// Read reads the rows for a table, or if that is nil the arguments for a function.
func Read(contentType string, body []byte, table *schema.Table) (*Payload, error) {
	name, parameters, _ := mime.ParseMediaType(cmp.Or(contentType, "application/json")) // a malformed one has no name
	switch name {
	case "application/json":
		if len(body) == 0 && table == nil {
			body = []byte("{}")
		}
		return fromJSON(bytes.TrimSpace(bom.Decode(body)))
	case "text/csv":
		return fromCSV(body, parameters["charset"], table)
	case "application/x-www-form-urlencoded":
		form, err := url.ParseQuery(string(body))
		if err != nil {
			return nil, Invalid("Invalid form: %v", err)
		}
		return FromForm(form)
	}
	if raw := map[string]string{"text/plain": "text", "text/xml": "xml", "application/octet-stream": "bytea"}[name]; raw != "" && table == nil {
		return &Payload{Raw: body, Type: raw}, nil
	}
	return nil, Invalid("Content-Type not acceptable: %s", contentType)
}

// FromForm returns one row, with the last value of each name.
func FromForm(form url.Values) (*Payload, error) {
	p, row := &Payload{Count: 1, Keys: map[string]int{}, Form: form}, map[string]string{}
	for name, values := range form {
		if p.Keys[name], row[name] = 1, values[len(values)-1]; !utf8.ValidString(row[name]) {
			return nil, Invalid("The value of %q is not valid UTF-8", name)
		}
	}
	text, err := json.Marshal(row)
	p.First, p.Rows = string(text), "["+string(text)+"]"
	return p, err
}

func fromJSON(body []byte) (*Payload, error) {
	if !json.Valid(body) {
		return nil, Invalid("Empty or invalid json")
	}
	p := fromRows(body)
	p.Raw, p.Type = body, "json"
	return p, nil
}

// fromRows finds the objects in valid JSON.
func fromRows(body []byte) *Payload {
	p := &Payload{Rows: string(body), First: "{}", Keys: map[string]int{}}
	decoder, start := json.NewDecoder(bytes.NewReader(body)), 0
	if body[0] == '[' {
		_, _ = decoder.Token() // the text is valid
		start = 1
	} else {
		p.Rows = "[" + p.Rows + "]"
	}
	for row := map[string]skipped{}; decoder.More(); clear(row) {
		if decoder.Decode(&row) != nil || row == nil || len(row) > maxKeys || len(p.Keys) > maxKeys {
			return &Payload{}
		}
		if p.Count++; p.Count == 1 {
			p.First = string(body[start:decoder.InputOffset()])
		}
		for key := range row {
			p.Keys[key]++
		}
	}
	return p
}

// skipped is a JSON value that is not kept.
type skipped struct{}

func (*skipped) UnmarshalJSON([]byte) error { return nil }

// Names returns the given columns, or else the keys, in order and each once.
func (p *Payload) Names(columns []string) []string {
	if columns != nil {
		return slices.Compact(slices.Sorted(slices.Values(columns)))
	}
	return slices.Sorted(maps.Keys(p.Keys))
}

// CheckRows fails unless the body consists of objects, which without a list of columns need the same keys.
func (p *Payload) CheckRows(columns []string) error {
	if p.Rows == "" {
		return Invalid("The body must be an object or an array of objects, with at most %d keys", maxKeys)
	}
	for _, n := range p.Keys {
		if n != p.Count && columns == nil {
			return Invalid("All object keys must match")
		}
	}
	return nil
}
