package rest

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/sqlgen"
	"datapunk/feature/app/rest/syntax"
)

// encoder makes a body of a statement's rows.
type encoder struct {
	statement                   *sqlgen.Statement
	output                      sqlgen.Output
	scalar, stripNulls, discard bool
	limit                       int
	memory                      api.Memory
	suffix                      string

	body        []byte
	rows, total int64
	err         error
}

func newEncoder(o *operation, s *sqlgen.Statement, limit int) *encoder {
	q := &o.query
	e := &encoder{statement: s, output: q.Output, scalar: q.Table == nil, discard: o.HTTP.Method == "HEAD", limit: limit, memory: o.Memory}
	switch {
	case q.Output == sqlgen.Text:
		header := make(ext.Row, len(s.Keys))
		for i, key := range s.Keys {
			header[i] = key
		}
		e.addRecord(header)
	case q.Output == sqlgen.GeoJSON:
		e.write(`{"type":"FeatureCollection","features":[`)
		e.suffix = "]}"
	case q.Output == sqlgen.JSON && !o.media.singular && (q.Function == nil || q.Function.Set):
		e.write("[")
		e.suffix = "]"
	}
	e.stripNulls = q.StripNulls
	return e
}

func (e *encoder) write(text string) {
	if len(e.body)+len(text) > e.limit {
		e.err = responseTooLarge()
	}
	if e.reserve(len(text)) {
		e.body = append(e.body, text...)
	}
}

// reserve makes room for n bytes and the suffix.
func (e *encoder) reserve(n int) bool {
	if e.err == nil {
		e.body, e.err = e.memory.Grow(e.body, n+len(e.suffix))
	}
	return e.err == nil
}

func (e *encoder) add(row ext.Row) error {
	if last := len(row) - 1; e.statement.Total {
		if row[last] != nil {
			e.total = row.Int(last)
			return nil
		}
		row = row[:last]
	}
	if e.rows++; e.output == sqlgen.Handled {
		e.rows = row.Int(1)
	}
	if e.discard {
		return nil
	}
	switch e.output {
	case sqlgen.JSON, sqlgen.GeoJSON:
		e.addJSON(row)
	case sqlgen.Text:
		e.write("\n")
		e.addRecord(row)
	case sqlgen.Location:
		e.addFilters(row)
	default:
		if data, ok := row[0].([]byte); ok {
			e.write(string(data))
		} else if row[0] != nil {
			e.write(fmt.Sprint(row[0]))
		}
	}
	return e.err
}

func (e *encoder) addJSON(row ext.Row) {
	if e.rows > 1 {
		e.write(",")
	}
	switch keys := e.statement.Keys; {
	case e.output == sqlgen.GeoJSON:
		e.write(`{"type":"Feature","geometry":` + cmp.Or(row.Text(0), "null") + `,"properties":`)
		e.addObject(keys[1:], row[1:])
		e.write("}")
	case e.scalar:
		e.write(cmp.Or(row.Text(0), "null"))
	default:
		e.addObject(keys, row)
	}
}

func (e *encoder) addObject(keys []string, row ext.Row) {
	e.write("{")
	separator := ""
	for i, key := range keys {
		if value := cmp.Or(row.Text(i), "null"); !e.stripNulls || value != "null" {
			if e.write(separator); e.reserve(len(`\u0000`)*len(key) + len(`"":`)) {
				e.body = append(api.AppendJSONString(e.body, key), ':')
			}
			e.write(value)
			separator = ","
		}
	}
	e.write("}")
}

// addRecord writes CSV. An empty string is quoted, and a null is not.
func (e *encoder) addRecord(row ext.Row) {
	for i := range row {
		if i > 0 {
			e.write(",")
		}
		text := row.Text(i)
		if row[i] == "" || strings.ContainsAny(text, "\",() \t\r\n") {
			text = `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
		}
		e.write(text)
	}
}

// addFilters writes the query string that finds a row.
func (e *encoder) addFilters(row ext.Row) {
	filters := url.Values{}
	for i, key := range e.statement.Keys {
		key = syntax.FilterName(key)
		if filters.Set(key, "eq."+row.Text(i)); row[i] == nil {
			filters.Set(key, "is.null")
		}
	}
	e.write(strings.ReplaceAll(filters.Encode(), "+", "%20"))
}

func (e *encoder) finish() []byte {
	switch {
	case e.discard:
		return nil
	case e.output == sqlgen.JSON && len(e.body) == 0:
		return []byte("null")
	}
	return append(e.body, e.suffix...)
}
