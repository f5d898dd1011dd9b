//go:build !no_connect

package dbimport

import (
	"cmp"
	"encoding/json"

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

func (m *mysqlImport) storeFilter() error {
	filters, err := m.storedFilters()
	if _, stale := filters[m.database]; err != nil || !stale && !m.filter.active() {
		return err
	}
	if err := m.target.exec("LOCK " + m.stateTable() + " IN SHARE UPDATE EXCLUSIVE MODE"); err != nil {
		return err
	}
	if filters, err = m.storedFilters(); err != nil { // another import may have committed meanwhile
		return err
	}
	filters[m.database] = m.filter
	text, err := json.Marshal(filters)
	return cmp.Or(err, m.target.exec("COMMENT ON TABLE "+m.stateTable()+" IS "+format.QuoteLiteral(string(text))))
}
