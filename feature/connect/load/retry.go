package load

import (
	"cmp"
	"encoding/json"
	"strings"

	"datapunk/executor/copyio"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types/jsonb"
)

// Retry loads the target's rows in o.Errors again: all of them, unless runID selects a run or id a row. Rows that fail again remain, with their new
// error. transformOf returns the current transform of a pipeline.
func Retry(s ext.Session, o Options, runID, id any, transformOf func(pipeline string) (string, error)) (loaded, rejected int64, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return 0, 0, err
	}
	table := ext.QualifiedName(snapshot, o.Errors)
	var after, last int64
	_, err = s.Run(ext.Query{SQL: "SELECT pg_catalog.max(id) FROM " + table, Each: func(r ext.Row) error { last = r.Int(0); return nil }})
	o.Tolerant, o.NewColumns = true, Quarantine
	l := New(s, o)
	for err == nil {
		var page []storedError
		_, err = s.Run(ext.Query{SQL: `WITH taken AS (DELETE FROM ` + table + ` WHERE id IN (SELECT id FROM ` + table + `
				WHERE id > $1 AND id <= $2 AND target = $3 AND ($4::bigint IS NULL OR run_id = $4::bigint) AND ($5::bigint IS NULL OR id = $5::bigint)
					AND operation IN ('insert', 'upsert') AND sqlstate <> '01000' ORDER BY id LIMIT 256) RETURNING *)
			SELECT id, run_id, pipeline, source, line_no, raw, fields, layout, sqlstate, msg FROM taken ORDER BY id`,
			Args: []any{after, last, ext.QualifiedName(snapshot, o.Target), runID, id},
			Each: func(r ext.Row) error {
				var e storedError
				err := r.Scan(&e.id, &e.run, &e.pipeline, &e.source, &e.line, &e.raw, &e.fields, &e.layout, &e.code, &e.message)
				page = append(page, e)
				return err
			}})
		if len(page) == 0 {
			break
		}
		for i := 0; i < len(page) && err == nil; i++ {
			retry := func() error { return l.retry(page[i], transformOf) }
			if after = page[i].id; o.AsPipeline == nil {
				err = retry()
			} else {
				err = o.AsPipeline(page[i].pipeline, retry)
			}
		}
	}
	return l.Rows, l.Rejected, cmp.Or(err, l.Balance())
}

// storedError is a row of an error table.
type storedError struct {
	id, run, line       int64
	pipeline, source    string
	raw, fields, layout string
	code                pgerr.Code
	message             string
}

// retry loads one row of the error table.
func (l *Loader) retry(row storedError, transformOf func(string) (string, error)) (err error) {
	var stored layout
	if row.layout != "" && json.Unmarshal([]byte(row.layout), &stored) != nil || stored.Types != nil && len(stored.Types) != len(stored.Columns) {
		return pgerr.Newf(pgerr.DataException, "row %d of the error table has an invalid layout", row.id)
	}
	if row.pipeline != "" || stored.TimeZone == "" { // a pipeline has its own
		return l.reload(row, stored, transformOf)
	}
	settings := []string{"timezone=" + stored.TimeZone, "datestyle=" + stored.DateStyle}
	return engine.SessionOf(l.s).WithSettings(settings, func() error { return l.reload(row, stored, transformOf) })
}

func (l *Loader) reload(row storedError, stored layout, transformOf func(string) (string, error)) (err error) {
	transform := ""
	if l.RunID, l.Pipeline = row.run, row.pipeline; stored.Types != nil {
		if transform, err = transformOf(l.Pipeline); err != nil {
			return err
		}
	}
	if transform != l.Transform {
		l.Transform, l.batcher = transform, nil
		clear(l.statements)
	}
	var declared []format.Column
	for i, name := range stored.Types {
		t, mod, err := l.s.Env().Names.ParseType(name)
		if err != nil {
			return err
		}
		declared = append(declared, format.Column{Name: stored.Columns[i], Type: t, Mod: mod})
	}
	raw, fields, message := row.raw, row.fields, row.message
	if stored.Sealed {
		if err := l.unseal(&raw, &fields, &message); err != nil {
			return err
		}
	}
	r := record.Record{Origin: format.Origin{Source: row.source, Line: row.line, Text: raw}}
	previous := pgerr.New(row.code, message)
	r.Fields, r.Err = l.readFailure(stored, declared, r.Text, fields, previous)
	if fields == "" {
		if err := l.respellRaw(stored.Line, declared, &r); err != nil {
			return err
		}
	}
	if l.retried = (&retried{layout: stored}); fields != "" {
		if l.retried.fields, err = jsonb.Parse(fields); err != nil {
			return err
		}
	}
	return l.Records(declared, []record.Record{r})
}

// retried is what a row keeps if it fails again.
type retried struct {
	layout layout
	fields []byte // jsonb, or nil
}

// readFailure returns the values of a failed row: from fields if there are any, and otherwise from raw.
func (l *Loader) readFailure(stored layout, declared []format.Column, raw, fields string, previous *pgerr.Error) (list []record.Field, e *pgerr.Error) {
	switch {
	case stored.Escaped && strings.Contains(cmp.Or(fields, raw), escapeMark):
		return nil, previous
	case fields != "":
		list, e = record.FromJSON(nil, []byte(fields))
		for i := range list {
			if list[i].Kind == record.String {
				list[i].Kind = record.Input
			}
		}
		return list, e
	case stored.Line != nil && stored.Line.CSV != nil:
		list, e = l.splitLine(stored.Line, declared, raw)
		return stored.Line.withPath(list), e
	case stored.Dialect == nil:
		if list, e = record.FromJSON(nil, []byte(raw)); e != nil {
			return nil, previous
		}
		return stored.Line.withPath(list), nil
	}
	values, err := copyio.SplitLine(raw, stored.Columns, stored.Dialect)
	if err != nil {
		return nil, pgerr.Of(err)
	}
	for i, v := range values {
		f := record.Field{Name: stored.Columns[i], Text: v.String(), Kind: record.Input}
		if v.Null {
			f.Kind = record.Null
		}
		list = append(list, f)
	}
	return list, nil
}
