package featurestore

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

// Limits of a request.
const (
	maxRows   = 10_000
	maxValues = 1_000_000
)

// frame is a table as Feast's clients send it: values by column name.
type frame map[string][]json.RawMessage

// length returns the number of rows.
func (f frame) length() (n int, _ error) {
	for _, values := range f {
		if len(values) == 0 || len(values) > maxRows || n != 0 && len(values) != n {
			return 0, invalid("all columns must have the same number of values, between 1 and %d", maxRows)
		}
		n = len(values)
	}
	return n, nil
}

// recordset returns a call for FROM that yields some columns of a frame, and the value of its parameter $1.
func (v *view) recordset(f frame, columns []desc.Column) (call, argument string, _ error) {
	n, err := f.length()
	if err != nil {
		return "", "", err
	}
	var definitions []string
	for _, c := range columns {
		if f[c.Name] == nil {
			return "", "", invalid("feature view %q needs a value for %q", v.Name, c.Name)
		}
		t := baseType(v.catalog, c)
		if t.OID == types.OIDTimestamp && (c.Name == v.time.Name || c.Name == v.created) {
			t = types.Timestamptz // or the offset in a value would be ignored
		}
		definitions = append(definitions, fmt.Sprintf("%s %s.%s", ext.QuoteName(c.Name), ext.QuoteName(v.catalog.Schema(t.Schema).Name), ext.QuoteName(t.Name)))
	}
	rows := make([]map[string]json.RawMessage, n)
	for i := range rows {
		rows[i] = map[string]json.RawMessage{}
		for _, c := range columns {
			value := f[c.Name][i]
			if t := baseType(v.catalog, c).OID; t == types.OIDInt2 || t == types.OIDInt4 || t == types.OIDInt8 {
				value = bytes.TrimSuffix(value, []byte(".0")) // pandas turns integers into floats if one is missing
			}
			rows[i][c.Name] = value
		}
	}
	text, err := json.Marshal(rows)
	return "ROWS FROM (pg_catalog.jsonb_to_recordset($1::jsonb) AS (" + strings.Join(definitions, ", ") + "))", string(text), err
}

// series has one feature of all requested entities, in Feast's format.
type series struct {
	Values   []json.RawMessage `json:"values"`
	Statuses []string          `json:"statuses"`
	Times    []string          `json:"event_timestamps"`
}

func (s *series) add(value, status string, at time.Time) {
	if at.IsZero() {
		at = time.Unix(0, 0)
	}
	s.Values = append(s.Values, json.RawMessage(cmp.Or(value, "null")))
	s.Statuses = append(s.Statuses, status)
	s.Times = append(s.Times, at.UTC().Format(time.RFC3339Nano))
}

// querier runs a query with the reader's rights.
type querier func(sql string, args ...any) ([]ext.Row, error)

// lookup returns a row for each entity: whether it was found, its event time, and the features as JSON.
func (s selection) lookup(query querier, entities frame) ([]ext.Row, error) {
	call, argument, err := s.recordset(entities, s.entity)
	if err != nil {
		return nil, err
	}
	found, at := s.eventTime()+" IS NOT NULL", s.eventTime()
	if baseType(s.catalog, s.time).OID != types.OIDTimestamptz {
		at += "::timestamp AT TIME ZONE 'UTC'"
	}
	targets := []string{found, at}
	for _, column := range quoteAll("f.", s.columns) {
		targets = append(targets, "pg_catalog.to_json("+column+")")
	}
	return query(fmt.Sprintf("SELECT %s FROM %s WITH ORDINALITY s LEFT JOIN LATERAL %s f ON true ORDER BY s.ordinality",
		strings.Join(targets, ", "), call, s.newest(append(slices.Clone(s.columns), s.time.Name), found)), argument)
}

// online returns a series for each output.
func (r *request) online(query querier, entities frame, now time.Time) ([]series, error) {
	n, err := entities.length()
	if err != nil || n*len(r.outputs) > maxValues {
		return nil, cmp.Or[error](err, invalid("a request can return at most %d values", maxValues))
	}
	rows := make([][]ext.Row, len(r.selections))
	for i, s := range r.selections {
		if rows[i], err = s.lookup(query, entities); err != nil {
			return nil, err
		}
	}
	results := make([]series, len(r.outputs))
	for i, o := range r.outputs {
		ttl := r.selections[o.selection].ttl
		for _, row := range rows[o.selection] {
			switch at, _ := row[1].(time.Time); {
			case !row.Bool(0):
				results[i].add("", "NOT_FOUND", at)
			case ttl > 0 && now.Sub(at) > ttl:
				results[i].add("", "OUTSIDE_MAX_AGE", at)
			default:
				results[i].add(row.Text(2+o.column), "PRESENT", at)
			}
		}
	}
	return results, nil
}

func getOnlineFeatures(s ext.Session, args ext.Row) (any, error) {
	r, err := resolveArgument(s, args.Text(0), args.Bool(2))
	if err != nil {
		return nil, err
	}
	var entity map[string]json.RawMessage
	if json.Unmarshal([]byte(args.Text(1)), &entity) != nil {
		return nil, invalid("entity must be a JSON object")
	}
	entities := frame{}
	for name, value := range entity {
		entities[name] = []json.RawMessage{value}
	}
	results, err := r.online(func(sql string, args ...any) (rows []ext.Row, err error) {
		_, err = s.Run(ext.Query{SQL: sql, Args: args, Each: func(row ext.Row) error { rows = append(rows, row); return nil }})
		return rows, err
	}, entities, s.Host().Now())
	if err != nil {
		return nil, err
	}
	object := map[string]json.RawMessage{}
	for i, o := range r.outputs {
		object[o.name] = results[i].Values[0]
	}
	text, err := json.Marshal(object)
	return string(text), err
}
