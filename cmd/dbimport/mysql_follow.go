//go:build !no_connect

package dbimport

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqlschema"
	"datapunk/internal/pgerr"
)

// stateTable has a row for each followed database. Only the run that the row names may apply changes.
func (m *mysqlImport) stateTable() string { return mysqlschema.Quote(m.schema) + ".datapunk_import" }

var errTakenOver = errors.New("another datapunk import has taken over")

// takeOver reports whether the target follows the database, and stops any other run that does so.
func (m *mysqlImport) takeOver() (bool, error) {
	found, err := m.target.value("SELECT to_regclass($1)", m.stateTable())
	if found != "" {
		found, err = m.target.value("UPDATE "+m.stateTable()+" SET run = $1 WHERE database = $2 RETURNING run", m.runID, m.database)
	}
	return found != "", err
}

// state runs a statement on this run's row, whose ID is $1, and returns its result.
func (m *mysqlImport) state(format string, args ...string) ([]string, error) {
	rows, err := m.target.query(fmt.Sprintf(format, m.stateTable()), append([]string{m.runID}, args...)...)
	if hasCode(err, pgerr.UndefinedTable) || err == nil && rows == nil {
		return nil, errTakenOver
	} else if err != nil {
		return nil, err
	}
	return rows[0], nil
}

func (m *mysqlImport) startFollowing(source *binlog.Conn, names []mysqllex.Name) error {
	position, err := source.Snapshot(m.ctx, binlog.Request{Tables: names, Consumer: m.runID})
	if err != nil {
		return err
	}
	err = cmp.Or(m.createSchema(mysqlschema.Quote(m.schema)),
		m.target.exec("CREATE TABLE IF NOT EXISTS "+m.stateTable()+" (run text, database text PRIMARY KEY, position text, tables json)"))
	if tables, _ := json.Marshal(names); err == nil {
		_, err = m.state("INSERT INTO %s VALUES ($1, $2, $3, $4) RETURNING run", m.database, position.String(), string(tables))
	}
	return err
}

func (m *mysqlImport) forget() error {
	row, err := m.state("DELETE FROM %s WHERE run = $1 RETURNING (SELECT count(*) FROM %[1]s WHERE run <> $1)")
	if err != nil || row[0] != "0" {
		return err
	}
	return m.target.exec("DROP TABLE " + m.stateTable())
}

// followed is the state of an earlier import.
type followed struct {
	request    binlog.Request
	tables     []*binlog.Table
	converters map[mysqllex.Name]*converter
	report     report // on values; that on the schema was printed by the initial copy
}

func (m *mysqlImport) recall(source *binlog.Conn) (*followed, error) {
	row, err := m.state("SELECT position, tables FROM %s WHERE run = $1 FOR UPDATE") // waits for a commit whose connection was lost
	if err != nil {
		return nil, err
	}
	f := &followed{request: binlog.Request{Consumer: m.runID}, converters: map[mysqllex.Name]*converter{}}
	f.request.From, err = binlog.ParsePosition(row[0])
	if err := cmp.Or(err, json.Unmarshal([]byte(row[1]), &f.request.Tables)); err != nil {
		return nil, err
	}
	translation := mysqlschema.New(&f.report)
	if f.tables, err = m.describe(source, f.request.Tables, translation); err != nil {
		return nil, err
	}
	for i, t := range translation.Tables {
		generates, err := m.target.value("SELECT 1 FROM pg_attribute WHERE attrelid = $1::regclass AND attgenerated <> ''", t.Name)
		if err != nil {
			return nil, err
		}
		for _, c := range t.Columns {
			if generates == "" { // see loader.create
				c.Generated = ""
			}
		}
		f.converters[f.tables[i].Name] = newConverter(t, t.Columns)
	}
	f.report = report{}
	return f, nil
}

// applyLog applies changes up to a position, or without end.
func (m *mysqlImport) applyLog(until *binlog.Position) error {
	var f *followed
	if err := m.withSource(func(source *binlog.Conn) (err error) { f, err = m.recall(source); return err }); err != nil {
		return err
	}
	reader, err := binlog.Open(m.ctx, m.config, f.request)
	if err != nil {
		return err
	}
	defer reader.Close()
	a := &applier{target: m.target, converters: f.converters, prepared: map[string]string{}}
	for at := f.request.From; until == nil || at.Before(*until); {
		batch, err := m.applyBatch(reader, a)
		if err != nil {
			return err
		}
		at = batch.Position
		m.showStatus("at %s:%d, lag %d bytes", at.File, at.Offset, batch.Lag)
		m.printNew(f.report.changed)
	}
	return nil
}

func (m *mysqlImport) printNew(changed findings) {
	for how, objects := range changed {
		for object := range objects {
			if !m.report.changed[how][object] {
				m.report.Changed(object, how)
				m.printFindings("changed", findings{how: {object: true}})
			}
		}
	}
}

// applyBatch commits whole transactions of the source together with the position after them.
func (m *mysqlImport) applyBatch(reader *binlog.Reader, a *applier) (b binlog.Batch, err error) {
	const batchRows = 2000
	if b, err = reader.Next(m.ctx, batchRows); err == nil {
		err = m.target.exec("BEGIN")
	}
	if err == nil {
		_, err = m.state("SELECT run FROM %s WHERE run = $1 FOR UPDATE")
	}
	for err == nil {
		if err = a.apply(b.Changes); err != nil || !b.Partial {
			break
		}
		b, err = reader.Next(m.ctx, batchRows)
	}
	if err == nil {
		_, err = m.state("UPDATE %s SET position = $2 WHERE run = $1 RETURNING run", b.Position.String())
	}
	if err != nil {
		return b, err
	}
	return b, m.target.exec("COMMIT")
}

func (m *mysqlImport) cutOver(source *binlog.Conn) error {
	head, err := source.Head(nil)
	if err == nil {
		err = m.applyLog(&head)
	}
	if err == nil {
		err = cmp.Or(source.Begin(), m.target.exec("BEGIN"))
	}
	if err != nil {
		return err
	}
	f, err := m.recall(source)
	for i := 0; err == nil && i < len(f.tables); i++ {
		c := f.converters[f.tables[i].Name]
		err = cmp.Or(m.compare(source, f.tables[i], c), m.target.exec(c.table.SetSequence()))
	}
	if err == nil {
		f.request.From = head
		err = m.checkQuiet(source, f.request)
	}
	if err != nil {
		return cutoverFailed(err)
	}
	names, err := m.list(source, tableTypes...)
	for _, name := range names {
		if !slices.Contains(f.request.Tables, name) {
			m.report.Omitted("table "+name.Table, "it was created after the initial copy")
		}
	}
	if err := cmp.Or(err, m.forget()); err != nil {
		return err
	}
	return m.commit(len(f.tables))
}

func (m *mysqlImport) compare(source *binlog.Conn, t *binlog.Table, c *converter) error {
	if m.noVerify {
		return nil
	}
	err := scan(source, t, func(row binlog.Row) (err error) {
		if err = c.encode(row); err == nil {
			_, err = c.sum.Write(c.line)
		}
		return err
	})
	if err != nil {
		return err
	}
	return m.verify(t.Table, c.query(), &c.sum)
}

// checkQuiet fails if the tables have changed since the request's position.
func (m *mysqlImport) checkQuiet(source *binlog.Conn, request binlog.Request) error {
	head, err := source.Head(nil)
	if err != nil {
		return err
	}
	reader, err := binlog.Open(m.ctx, m.config, request)
	if err != nil {
		return err
	}
	defer reader.Close()
	for b := (binlog.Batch{Position: request.From}); err == nil && b.Position.Before(head); {
		if b, err = reader.Next(m.ctx, 1); b.Changes != nil {
			return fmt.Errorf("the source's table %s is still being written", b.Changes[0].Table.Table)
		}
	}
	return err
}
