package binlog

import (
	"strings"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/maputil"
)

// statement handles an event that has SQL text.
func (r *Reader) statement(database, sql string) error {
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
		maputil.Put(&t.savepoints, savepoint, t.events)
	case s.Is(0, "ROLLBACK") && s.Is(1, "TO"):
		t.undone = append(t.undone, [2]int{t.savepoints[savepoint], t.events})
	case s.Is(0, "ROLLBACK"):
		*t = transaction{}
	case s.Is(0, "TRUNCATE"):
		if table, _ := r.named(s[1:].Skip("TABLE"), database); table != nil && t.open {
			t.events, t.held = t.events+1, append(t.held, []Change{{Table: table.Table, Unchecked: true}})
		} else if table != nil {
			r.ready = append(r.ready, Change{Table: table.Table, Unchecked: true})
		}
	case s.Is(0, "INSERT", "REPLACE", "UPDATE", "DELETE", "SELECT", "WITH", "DO"), s.Is(0, "ANALYZE") && s.Find("TABLE", "TABLES") < 0:
		if table := r.mayWrite(s, database); table != nil {
			return table.drift("a change in its database was logged as a statement; every session needs binlog_format = ROW")
		}
	case s.Is(0, "ALTER", "DROP", "RENAME", "CREATE") && !s.From(1).Skip("OR", "REPLACE").Is(0, "TEMPORARY"):
		return r.define(s, database)
	}
	return nil
}

func (r *Reader) named(s mysqllex.Tokens, database string) (*followed, mysqllex.Tokens) {
	name, rest := s.Name(database)
	return r.tables[r.control.settings.fold(name)], rest
}

// anyIn returns the first followed table of a database, or nil.
func (r *Reader) anyIn(database string) *followed {
	fold := r.control.settings.fold
	for _, t := range r.ordered {
		if fold(t.Name).Database == fold(mysqllex.Name{Database: database}).Database {
			return t
		}
	}
	return nil
}

// mayWrite returns a followed table that a statement names, or else one in a database that it uses, since a trigger or view could lead there.
func (r *Reader) mayWrite(s mysqllex.Tokens, database string) *followed {
	indirect := r.anyIn(database)
	for i := range s {
		if t, _ := r.named(s[i:], database); t != nil {
			return t
		} else if indirect == nil && s.Is(i+1, ".") {
			indirect = r.anyIn(s.Value(i))
		}
	}
	return indirect
}

// define handles DDL.
func (r *Reader) define(s mysqllex.Tokens, database string) error {
	kind, rest := s.Object()
	r.created = r.created || kind == "table" && s.Find("CREATE", "RENAME") >= 0
	var affected *followed
	switch replaces := s.Is(2, "REPLACE"); {
	case kind == "database" && (s.Is(0, "DROP") || replaces):
		affected = r.anyIn(rest.Value(0))
	case kind == "index":
		verb := "ADD"
		if s.Is(0, "DROP") || replaces {
			verb = "DROP"
		}
		if t, _ := r.named(rest[rest.Find("ON")+1:], database); t != nil {
			return r.alter(t, mysqllex.Scan(verb+" INDEX "+mysqllex.Quote(rest.Value(0))).List())
		}
	case kind == "table" && (!s.Is(0, "CREATE") || replaces):
		if _, definition := rest.Name(database); replaces {
			rest = rest[:len(rest)-len(definition)]
		}
		if s.Is(0, "DROP", "RENAME") || replaces {
			return r.dropAll(rest, database, strings.ToUpper(s.Value(0)+" "+kind))
		}
		if name, actions := rest.Name(database); r.onAlter != nil {
			r.onAlter(name, alterActions(actions))
		}
		var actions mysqllex.Tokens
		if affected, actions = r.named(rest, database); affected != nil && s.Is(0, "ALTER") && s.Find("IGNORE") < 0 {
			return r.alter(affected, alterActions(actions))
		} else if affected != nil && s.Is(0, "ALTER") && s.Find("PARTITION") < 0 {
			return affected.migrated("its definition changed by ALTER IGNORE TABLE")
		}
		for i := 0; i < len(rest) && affected == nil; i++ {
			if rest.Is(i, "TABLE") { // as in EXCHANGE PARTITION
				affected, _ = r.named(rest[i+1:], database)
			}
		}
	}
	if affected == nil {
		return nil
	}
	return affected.drift("its definition changed by %s", strings.ToUpper(s.Value(0)+" "+kind))
}

// dropAll handles the tables that a statement drops, replaces or renames.
func (r *Reader) dropAll(names mysqllex.Tokens, database, statement string) error {
	for i := -1; i < len(names); i++ {
		if i >= 0 && !names.Is(i, ",", "TO") {
			continue
		}
		if f, _ := r.named(names[i+1:], database); f != nil {
			if err := r.drop(f, statement); err != nil {
				return err
			}
		}
	}
	return nil
}
