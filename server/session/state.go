package session

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/server/runtime/systable"
	"datapunk/server/session/cursor"
	"datapunk/types"
)

// state implements function.State, for views such as pg_stat_activity.
type state struct{ s *Session }

// List returns the rows of a set-returning function.
func (x state) List(source string, arg any) ([][]any, error) {
	switch source {
	case "pg_cursor":
		var list [][]any
		for _, name := range slices.Sorted(maps.Keys(x.s.portals)) {
			if name == "" {
				continue
			}
			q, row := x.s.portals[name], []any{name, "", false, false, false, int64(x.s.env.StatementTime)}
			row[1] = q.prepared.sql
			if c := q.cursor; c != nil {
				row[2], row[3], row[4], row[5] = c.Held(), c.Options&cursor.Binary != 0, c.GoesBack(), int64(c.Made)
			}
			list = append(list, row)
		}
		return list, nil
	case "pg_prepared_statement":
		var list [][]any
		for _, name := range slices.Sorted(maps.Keys(x.s.statements)) {
			if p := x.s.statements[name]; name != "" {
				params := make([]types.OID, len(p.Params))
				for i, t := range p.Params {
					params[i] = t.OID
				}
				generic := min(p.reruns, p.runs)
				if len(p.Params) == 0 {
					generic = p.runs
				}
				list = append(list, []any{name, p.sql, int64(p.made), params, p.fromSQL, generic, p.runs - generic})
			}
		}
		return list, nil
	case "pg_prepared_statement_results":
		return x.resultTypes(), nil
	}
	e := x.s.engine
	others := systable.Functions{Stats: &x.s.stats, Node: &e.stats, Notify: &x.s.notify, Configuration: e.Configuration, Backups: e.Backups}
	return others.List(&x.s.envs.systable, source, arg)
}

// resultTypes returns the name and result_types of each prepared statement.
func (x state) resultTypes() (rows [][]any) {
	for _, name := range slices.Sorted(maps.Keys(x.s.statements)) {
		row := []any{name, nil}
		if columns := x.s.statements[name].Columns; columns != nil {
			oids := make([]types.OID, len(columns))
			for i, c := range columns {
				oids[i] = c.Type.OID
			}
			row[1] = oids
		}
		rows = append(rows, row)
	}
	return rows
}

// readsCatalogs returns the system catalogs that the session's running statements read. They take no locks on them, since
// catalogs cannot be altered, but pg_locks must show such locks as PostgreSQL's does.
func (s *Session) readsCatalogs() []types.OID {
	var list []types.OID
	for _, e := range s.active {
		for _, u := range e.plan.Uses {
			if u.Relation < desc.FirstUser && !slices.Contains(list, u.Relation) {
				list = append(list, u.Relation)
			}
		}
	}
	return list
}

func (x state) Counter(name string, object types.OID) (int64, bool) {
	return x.s.stats.Counter(name, object)
}
func (x state) ClearStatsSnapshot()              { x.s.stats.ClearSnapshot() }
func (x state) ResetCounters(relation types.OID) { x.s.stats.ResetCounters(relation) }
func (x state) ResetCalls(function types.OID)    { x.s.stats.ResetCalls(function) }
func (x state) ResetServer(target string) error  { return x.s.stats.ResetServer(target) }
