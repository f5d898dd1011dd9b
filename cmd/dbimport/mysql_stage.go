//go:build !no_connect

package dbimport

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/ingest/record"
	"datapunk/ingest/record/changelog"
	"datapunk/internal/pgerr"
)

// stage collects changes in a temporary table of the target, from which datapunk.apply_changes applies them.
type stage struct {
	target     *session
	converters map[mysqllex.Name]*converter
	tables     map[mysqllex.Name]*record.Table
	// targets and descriptions are the function's arguments, in JSON.
	targets, descriptions string
	bytes                 int // staged so far
}

const stageTable = "pg_temp.datapunk_changes"

func newStage(target *session, f *followed) (*stage, error) {
	s := &stage{target: target, converters: f.converters, tables: map[mysqllex.Name]*record.Table{}}
	var tables []*record.Table
	var names []string
	for i, t := range f.tables {
		translated := f.converters[t.Name].table
		table := t.Record(i, func(column string) string { return translated.Column(column).Unquoted })
		if slices.ContainsFunc(t.Key, func(column string) bool { return translated.Column(column).Generated != "" }) {
			table.Key = nil // records lack generated columns
		}
		s.tables[t.Name], tables, names = table, append(tables, table), append(names, translated.Name)
	}
	targets, _ := json.Marshal(names)
	s.targets, s.descriptions = string(targets), changelog.EncodeTables(tables)
	return s, target.exec("CREATE TABLE IF NOT EXISTS " + stageTable + " (id bigint PRIMARY KEY, changes bytea)")
}

func (s *stage) add(changes []binlog.Change) error {
	if len(changes) == 0 {
		return nil
	}
	records := make([]record.Record, len(changes))
	for i, change := range changes {
		c := s.converters[change.Table.Name]
		before, beforeError := c.fields(change.Before)
		after, afterError := c.fields(change.After)
		if err := cmp.Or(beforeError, afterError, s.target.exec(c.relax...)); err != nil {
			return err
		}
		table := s.tables[change.Table.Name]
		r := record.Record{Op: record.Update, Table: table, Old: before, Fields: after, Unchecked: change.Unchecked}
		switch {
		case before == nil && after == nil:
			r.Op = record.Truncate
		case after == nil:
			r.Op, r.Old, r.Fields = record.Delete, nil, before
		case table.Replays:
			r.Op = record.Upsert
		case before == nil:
			r.Op = record.Insert
		}
		records[i], c.relax = r, nil
	}
	chunk := changelog.Encode(records)
	s.bytes += len(chunk)
	const text, binary = 0, 1
	return s.target.conn.ExecParams(s.target.ctx, "INSERT INTO "+stageTable+" VALUES ($1, $2)", [][]byte{fmt.Append(nil, s.bytes), chunk},
		nil, []int16{text, binary}, nil).Read().Err
}

func (s *stage) apply() error {
	if s.bytes == 0 {
		return nil
	}
	s.bytes = 0
	_, err := s.target.query(`SELECT datapunk.apply_changes(staged => $1, targets => ARRAY(SELECT json_array_elements_text($2)::regclass),
		tables => $3)`, stageTable, s.targets, s.descriptions)
	if hasCode(err, pgerr.CheckViolation) || hasCode(err, pgerr.ForeignKeyViolation) || hasCode(err, pgerr.UniqueViolation) {
		return fmt.Errorf("the target rejects a row that the source accepted; drop the constraint and run the command again: %w", err)
	} else if err != nil {
		return err
	}
	return s.target.exec("TRUNCATE " + stageTable)
}

// fields returns the stored columns of a row, or nil for no row.
func (c *converter) fields(row binlog.Row) ([]record.Field, error) {
	if row == nil {
		return nil, nil
	} else if len(row) != len(c.columns) {
		return nil, fmt.Errorf("the definition of %s changed", c.table.Source)
	}
	fields := make([]record.Field, len(c.stored))
	for n, i := range c.stored {
		text, err := c.convert(c.columns[i], row[i])
		if fields[n].Name = c.columns[i].Unquoted; err != nil {
			return nil, err
		} else if text != nil {
			fields[n].Kind, fields[n].Text = record.Input, string(text)
		}
	}
	return fields, nil
}
