//go:build !no_connect

package dbimport

import (
	"cmp"
	"encoding/json"
	"fmt"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/types/format"
)

// selects applies the filter to a row of SHOW FULL TABLES.
func (m *mysqlImport) selects(name, kind string) bool {
	if kind == "VIEW" {
		return m.filter.wantsView(m.database, name)
	}
	return m.filter.wantsTable(m.database, name)
}

// storedFilters returns those of the followed databases, which are in the comment of the state table.
func (m *mysqlImport) storedFilters() (filters map[string]filter, _ error) {
	text, err := m.target.value("SELECT obj_description(to_regclass($1), 'pg_class')", m.stateTable())
	err = cmp.Or(err, json.Unmarshal([]byte(cmp.Or(text, "{}")), &filters))
	return filters, err
}

func (m *mysqlImport) resumeFilter() error {
	filters, err := m.storedFilters()
	return cmp.Or(err, m.filter.resume(filters[m.database]))
}

func (m *mysqlImport) storeFilter(source *binlog.Conn) error {
	filters, err := m.storedFilters()
	if _, stale := filters[m.database]; err != nil || !stale && !m.filter.active() {
		return err
	}
	if err := cmp.Or(m.checkCascades(source), m.target.exec("LOCK "+m.stateTable()+" IN SHARE UPDATE EXCLUSIVE MODE")); err != nil {
		return err
	}
	if filters, err = m.storedFilters(); err != nil { // another import may have committed meanwhile
		return err
	}
	filters[m.database] = m.filter
	text, err := json.Marshal(filters)
	return cmp.Or(err, m.target.exec("COMMENT ON TABLE "+m.stateTable()+" IS "+format.QuoteLiteral(string(text))))
}

// checkCascades refuses to follow a table without one whose changes cascade to it, since the log omits cascaded changes.
func (m *mysqlImport) checkCascades(source *binlog.Conn) error {
	names, err := m.list(source, tableTypes...)
	for _, name := range names {
		rows, err := source.Query("SHOW CREATE TABLE " + name.String()) // information_schema hides the rules from a user with only SELECT
		if err != nil {
			return err
		}
		_, rest := mysqllex.Scan(rows[0][1]).Object()
		items, _ := rest.From(1).Group()
		for _, item := range items.List() {
			at := item.Find("REFERENCES")
			parent, rules := item.From(at + 1).Name(m.database)
			if at >= 0 && rules.Find("CASCADE", "SET") >= 0 && !m.filter.wantsTable(parent.Database, parent.Table) {
				return fmt.Errorf("table %s cannot be followed without %s, whose changes cascade to it but are not logged", name.Table, parent.Table)
			}
		}
	}
	return err
}
