//go:build !no_connect

package dbimport

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqlschema"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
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

// storedTable is an element of the state's column "tables".
type storedTable struct {
	mysqllex.Name
	State string
}

func storedTables(r binlog.Request) string {
	list := sliceutil.Map(r.Tables, func(name mysqllex.Name) storedTable { return storedTable{name, r.States[name]} })
	return textutil.JSON(list)
}

func (m *mysqlImport) startFollowing(source *binlog.Conn, names []mysqllex.Name) error {
	request := binlog.Request{Tables: names, Consumer: m.runID}
	position, tables, err := source.Snapshot(m.ctx, request)
	if err := cmp.Or(err, checkCascades(tables, names)); err != nil {
		return err
	}
	request.States = binlog.States(tables)
	hashes, err := definitionHashes(source, tables)
	err = cmp.Or(err, m.createSchema(mysqlschema.Quote(m.schema)), m.createStateTable())
	if objects, _ := json.Marshal(hashes); err == nil {
		_, err = m.state("INSERT INTO %s (run, database, position, tables, objects) VALUES ($1, $2, $3, $4, $5) RETURNING run",
			m.database, position.String(), storedTables(request), string(objects))
	}
	return err
}

// checkCascades refuses to follow a table without one whose changes cascade to it, since the log omits cascaded changes.
func checkCascades(tables []*binlog.Table, followed []mysqllex.Name) error {
	for _, t := range tables {
		for _, parent := range t.Parents {
			if !slices.ContainsFunc(followed, func(name mysqllex.Name) bool { return strings.EqualFold(name.String(), parent.Table.String()) }) {
				return fmt.Errorf("table %s cannot be followed without %s, whose changes cascade to it but are not logged", t.Table, parent.Table.Table)
			}
		}
	}
	return nil
}

// createStateTable also extends that of an earlier version. A needless ALTER TABLE would block other imports during the copy.
func (m *mysqlImport) createStateTable() error {
	found, err := m.target.value("SELECT 1 FROM pg_attribute WHERE attrelid = to_regclass($1) AND attname = 'objects'", m.stateTable())
	if err != nil || found != "" {
		return err
	}
	return m.target.exec("CREATE TABLE IF NOT EXISTS "+m.stateTable()+" (run text, database text PRIMARY KEY, position text, tables json)",
		"ALTER TABLE "+m.stateTable()+" ADD objects json")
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
	newTables  bool   // the source may have some
	report     report // on values; that on the schema was printed by the initial copy
}

func (m *mysqlImport) recall(source *binlog.Conn) (*followed, error) {
	row, err := m.state("SELECT position, tables FROM %s WHERE run = $1 FOR UPDATE") // waits for a commit whose connection was lost
	if err != nil {
		return nil, err
	}
	f := &followed{request: binlog.Request{Consumer: m.runID, States: map[mysqllex.Name]string{}}, converters: map[mysqllex.Name]*converter{}}
	var stored []storedTable
	f.request.From, err = binlog.ParsePosition(row[0])
	if err := cmp.Or(err, json.Unmarshal([]byte(row[1]), &stored)); err != nil {
		return nil, err
	}
	for _, t := range stored {
		f.request.Tables, f.request.States[t.Name] = append(f.request.Tables, t.Name), t.State
	}
	translation := mysqlschema.New(translationReport{&f.report, new(Import)})
	if f.tables, err = m.describe(source, f.request.Tables, translation); err != nil {
		return nil, err
	}
	for i, t := range translation.Tables {
		generated, err := m.target.query("SELECT attname FROM pg_attribute WHERE attrelid = $1::regclass AND attgenerated <> ''", t.Name)
		if err != nil {
			return nil, err
		}
		for _, c := range t.Columns { // the initial copy has decided which expressions to keep
			if c.Generated = ""; slices.Contains(slices.Concat(generated...), c.Unquoted) {
				c.Generated = "DEFAULT"
			}
		}
		f.converters[f.tables[i].Name] = newConverter(t, t.Columns)
	}
	f.report = report{}
	return f, nil
}

// applyLog applies changes up to a position, or without end if that is zero.
func (m *mysqlImport) applyLog(until binlog.Position) error {
	var f *followed
	if err := m.withSource(func(source *binlog.Conn) (err error) { f, err = m.recall(source); return err }); err != nil {
		return err
	}
	f.request.Until, f.newTables = until, true
	reader, err := binlog.Open(m.ctx, m.config, f.request)
	if err != nil {
		return err
	}
	defer reader.Close()
	s, err := newStage(m.target, f)
	for b := (binlog.Batch{}); err == nil && !b.End; {
		if b, err = m.applyBatches(reader, s, f); err != nil {
			break
		}
		m.showStatus("at %s:%d, lag %d bytes", b.Position.File, b.Position.Offset, b.Lag)
		if m.printNew(f.report.changed); f.newTables {
			f.newTables, err = false, m.withSource(func(source *binlog.Conn) error { return m.reportNewTables(source, f) })
		}
	}
	return err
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

// The limits of a chunk of changes, and of a backlog that is applied at once. A table without a key is scanned once for each backlog.
const chunkRows, backlogBytes = 2000, 32 << 20

// applyBatches commits whole transactions of the source together with the position after them, and returns the last batch.
func (m *mysqlImport) applyBatches(reader *binlog.Reader, s *stage, f *followed) (b binlog.Batch, err error) {
	if b, err = reader.Next(m.ctx, chunkRows); err == nil {
		err = m.target.exec("BEGIN")
	}
	if err == nil {
		_, err = m.state("SELECT run FROM %s WHERE run = $1 FOR UPDATE")
	}
	for err == nil {
		if err = m.stageBatch(b, s, f); err != nil || !b.Partial && (b.Lag == 0 || b.End || s.bytes == 0 || s.bytes >= backlogBytes) {
			break
		}
		next, readError := reader.Next(m.ctx, chunkRows)
		if readError != nil && !b.Partial { // the reader repeats it after this commit
			break
		}
		b, err = next, readError
	}
	if err == nil {
		err = s.apply()
	}
	if err == nil {
		_, err = m.state("UPDATE %s SET position = $2 WHERE run = $1 RETURNING run", b.Position.String())
	}
	if err != nil {
		return b, err
	}
	return b, m.target.exec("COMMIT")
}

func (m *mysqlImport) stageBatch(b binlog.Batch, s *stage, f *followed) error {
	if f.newTables = f.newTables || b.Created; b.States != nil {
		maps.Copy(f.request.States, b.States)
		if _, err := m.state("UPDATE %s SET tables = $2 WHERE run = $1 RETURNING run", storedTables(f.request)); err != nil {
			return err
		}
	}
	return s.add(b.Changes)
}

func (m *mysqlImport) cutOver(source *binlog.Conn) error {
	head, err := source.Head(nil)
	if err == nil {
		err = m.applyLog(head)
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
	if err := cmp.Or(m.reportNewTables(source, f), m.reportRedefined(source, f), m.forget()); err != nil {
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
	return m.verifyConverted(c)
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
