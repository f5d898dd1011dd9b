package binlog

import (
	"slices"
	"strings"

	"datapunk/ingest/mysqllex"
)

// statement handles an event that has SQL text and ends at an offset.
func (r *Reader) statement(database, sql string, end uint32) error {
	s, t := mysqllex.Scan(sql), &r.transaction
	if s.Is(0, "SET") && s.Is(1, "STATEMENT") {
		s = s[s.Find("FOR")+1:]
	}
	switch savepoint := strings.ToLower(s.Value(len(s) - 1)); {
	case s.Is(0, "BEGIN"), s.Is(0, "XA") && s.Is(1, "START"):
		t.open = true
	case s.Is(0, "COMMIT"):
		r.commit()
	case s.Is(0, "SAVEPOINT"):
		if t.savepoints == nil {
			t.savepoints = map[string]int{}
		}
		t.savepoints[savepoint] = t.events
	case s.Is(0, "ROLLBACK") && s.Is(1, "TO"):
		t.undone = append(t.undone, [2]int{t.savepoints[savepoint], t.events})
	case s.Is(0, "ROLLBACK"):
		*t = transaction{}
	case s.Is(0, "TRUNCATE"):
		if table, _ := r.named(s[1:].Skip("TABLE"), database); table != nil && t.open {
			t.events, t.held = t.events+1, append(t.held, []Change{{Table: table}})
		} else if table != nil {
			r.ready = append(r.ready, Change{Table: table})
		}
	case s.Is(0, "INSERT", "REPLACE", "UPDATE", "DELETE", "SELECT", "WITH", "DO") && r.mayWrite(s, database):
		return lost("a change was logged as a statement; every session needs binlog_format = ROW").
			WithDetail("The statement ends at %s:%d.", r.position.File, end)
	case s.Is(0, "ALTER", "DROP", "RENAME", "CREATE") && !s.Is(1, "TEMPORARY"):
		if table, harmless := r.redefined(s, database); harmless {
			return r.describe()
		} else if table != nil {
			return lost("the definition of a followed table changed: %s of %s", strings.ToUpper(s.Value(0)), table.Name).
				WithDetail("The statement ends at %s:%d.", r.position.File, end)
		}
	}
	return nil
}

func (r *Reader) named(s mysqllex.Tokens, database string) (*Table, mysqllex.Tokens) {
	name, rest := s.Name(database)
	return r.tables[r.fold(name)], rest
}

// anyIn returns a followed table of a database, or nil.
func (r *Reader) anyIn(database string) *Table {
	database = r.fold(mysqllex.Name{Database: database}).Database
	for name, t := range r.tables {
		if name.Database == database {
			return t
		}
	}
	return nil
}

// mayWrite reports whether a statement uses a followed database, where a trigger or view could lead to any table.
func (r *Reader) mayWrite(s mysqllex.Tokens, database string) bool {
	for i := range s {
		if s.Is(i+1, ".") && r.anyIn(s.Value(i)) != nil {
			return true
		}
	}
	return r.anyIn(database) != nil
}

// redefined returns the followed table that DDL affects, if any, and whether its rows stay the same.
func (r *Reader) redefined(s mysqllex.Tokens, database string) (_ *Table, harmless bool) {
	kind, rest := s.Object()
	switch replaces := s.Is(2, "REPLACE"); {
	case kind == "database" && (s.Is(0, "DROP") || replaces):
		return r.anyIn(rest.Value(0)), false
	case kind == "index":
		t, _ := r.named(rest[rest.Find("ON")+1:], database)
		return t, t != nil
	case kind != "table", s.Is(0, "CREATE") && !replaces:
		return nil, false
	}
	if t, actions := r.named(rest, database); t != nil {
		return t, s.Is(0, "ALTER") && s.Find("IGNORE") < 0 && !slices.ContainsFunc(actions.List(), r.changesRows)
	}
	for i := range rest {
		if rest.Is(i, "TABLE") || s.Is(0, "DROP", "RENAME") && rest.Is(i, ",", "TO") { // TABLE is in EXCHANGE PARTITION
			if t, _ := r.named(rest[i+1:], database); t != nil {
				return t, false
			}
		}
	}
	return nil, false
}

// changesRows reports whether an action of ALTER TABLE may change values, or how they are logged.
func (r *Reader) changesRows(action mysqllex.Tokens) bool {
	switch {
	case action.Is(0, "ALGORITHM", "LOCK", "COMMENT", "AUTO_INCREMENT", "FORCE", "ENABLE", "DISABLE", "ALTER", "ROW_FORMAT"),
		action.Is(0, "ENGINE") && action.Find("InnoDB") > 0, action.Is(0, "ADD") && action.Is(1, "PARTITION"):
		return false
	case action.Is(0, "ADD", "DROP", "RENAME") && action.Is(1, "INDEX", "KEY", "UNIQUE", "FULLTEXT", "SPATIAL", "CHECK", "CONSTRAINT", "FOREIGN"):
		return action.Find("PRIMARY", "CASCADE", "NULL") >= 0
	case !action.Is(0, "ADD") || !r.request.NewColumns:
		return true
	}
	column := action[1:].Skip("COLUMN", "IF", "NOT", "EXISTS")
	if i := column.Find("DEFAULT"); i >= 0 && !column.Is(i+1, "NULL") {
		return true
	}
	return column.Is(0, "(") || column.Find("NOT", "AS", "PRIMARY", "AUTO_INCREMENT", "SERIAL", "REFERENCES", "FIRST", "AFTER") >= 0
}
