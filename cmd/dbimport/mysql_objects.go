//go:build !no_connect

package dbimport

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
)

// definitionQueries return the kind, name and definition of objects.
var definitionQueries = []string{
	`SELECT 'view', table_name, view_definition, check_option, security_type
		FROM information_schema.views WHERE table_schema = DATABASE()`,
	`SELECT 'trigger', trigger_name, action_timing, event_manipulation, event_object_table, action_statement
		FROM information_schema.triggers WHERE trigger_schema = DATABASE()`,
	`SELECT routine_type, routine_name, last_altered, routine_definition
		FROM information_schema.routines WHERE routine_schema = DATABASE()`,
	`SELECT 'event', event_name, last_altered, event_definition
		FROM information_schema.events WHERE event_schema = DATABASE()`,
	`SELECT table_type, table_name FROM information_schema.tables WHERE table_schema = DATABASE() AND table_type LIKE 'SEQUENCE'`,
}

// definitionHashes returns a hash for each object whose changes following does not repeat.
func definitionHashes(source *binlog.Conn, tables []*binlog.Table) (map[string]uint64, error) {
	hashes := map[string]uint64{}
	for _, t := range tables {
		_, rest := mysqllex.Scan(t.Definition).Object()
		items, _ := rest.From(1).Group() // the options have the next AUTO_INCREMENT value
		hashes["an index, default or constraint of "+t.Table] = xxhash.Sum64String(items.String())
	}
	for _, query := range definitionQueries {
		rows, err := source.Query(query)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			hashes[strings.ToLower(row[0])+" "+row[1]] = xxhash.Sum64String(strings.Join(row[2:], " "))
		}
	}
	return hashes, nil
}

const createdLater = "it was created after the initial copy"

// reportRedefined lists the objects that differ from those of the initial copy.
func (m *mysqlImport) reportRedefined(source *binlog.Conn, f *followed) error {
	row, err := m.state("SELECT to_json(s)->>'objects' FROM %s s WHERE run = $1")
	if err != nil || row[0] == "" { // an earlier version made the copy
		return err
	}
	var before map[string]uint64
	now, err := definitionHashes(source, f.tables)
	if err := cmp.Or(err, json.Unmarshal([]byte(row[0]), &before)); err != nil {
		return err
	}
	for object, hash := range now {
		if old, existed := before[object]; !existed {
			m.report.Omitted(object, createdLater)
		} else if old != hash {
			m.report.Omitted(object, "it was changed after the initial copy")
		}
		delete(before, object)
	}
	for object := range before {
		m.report.Changed(object, "the source has dropped it after the initial copy")
	}
	return nil
}

// reportNewTables lists the tables that are not followed. While following, it prints each at once.
func (m *mysqlImport) reportNewTables(source *binlog.Conn, f *followed) error {
	names, err := m.list(source, tableTypes...)
	for _, name := range names {
		object := "table " + name.Table
		if slices.Contains(f.request.Tables, name) || m.report.omitted[createdLater][object] {
			continue
		}
		if m.report.Omitted(object, createdLater); !m.cutover {
			m.printFindings("not imported", findings{createdLater: {object: true}})
		}
	}
	return err
}
