package session

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/server/cursor"
	"datapunk/server/setting"
	"datapunk/server/stats"
	"datapunk/server/twophase"
	"datapunk/sql/introspect"
	"datapunk/types"
)

// state is what the session and its server hold, as the views behind pg_stat_activity
// and their kin show it (function.State).
type state struct{ s *Session }

// unixEpoch is 1970-01-01 in µs since 2000-01-01.
const unixEpoch = -946684800000000

// List gives the rows of a set-returning function.
func (x state) List(source string, arg any) ([][]any, error) {
	switch source {
	case "pg_event_trigger_ddl_commands", "pg_event_trigger_dropped_objects", "pg_event_trigger_table_rewrite_oid", "pg_event_trigger_table_rewrite_reason":
		return x.s.events.Rows(source)
	case "pg_relation_is_publishable":
		snapshot, err := x.s.snapshot()
		if err != nil {
			return nil, err
		}
		if r := snapshot.Relation(types.OID(arg.(int64))); r != nil {
			return [][]any{{system.Publishable(r)}}, nil
		}
		return nil, nil
	case "pg_get_publication_tables":
		return x.s.replication.PublicationTables(arg)
	case "pg_stat_get_activity":
		return x.s.stats.Activity(arg), nil
	case "pg_stat_get_progress_info":
		return x.s.stats.Progress(arg.(string))
	case "pg_stat_get_backend_idset":
		var list [][]any
		for _, b := range x.s.engine.Backends() {
			list = append(list, []any{b.PID})
		}
		return list, nil
	case "pg_lock_status":
		return x.s.stats.Locks()
	case "pg_partition_tree", "pg_partition_ancestors":
		snapshot, err := x.s.snapshot()
		if err != nil || arg == nil {
			return nil, err
		}
		oid := types.OID(arg.(int64))
		if source == "pg_partition_tree" {
			return introspect.PartitionTree(snapshot, oid), nil
		}
		var list [][]any
		for _, oid := range introspect.PartitionAncestors(snapshot, oid) {
			list = append(list, []any{oid})
		}
		return list, nil
	case "pg_cursor":
		var list [][]any
		for _, name := range slices.Sorted(maps.Keys(x.s.portals)) {
			if name == "" {
				continue
			}
			q, row := x.s.portals[name], []any{name, "", false, false, false, int64(x.s.stmtTime)}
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
	case "pg_get_replication_slot_times":
		return x.s.replication.SlotTimes(), nil
	case "pg_stat_get_io":
		return x.s.engine.stats.IORows(), nil
	case "pg_get_wait_events":
		return stats.WaitEvents(x.s.format.Level), nil
	case "pg_prepared_xact":
		return twophase.Rows(x.s.engine.DB)
	case "pg_stat_get_wal":
		return [][]any{x.s.engine.stats.WALRow()}, nil
	case "pg_stat_get_archiver":
		return [][]any{x.s.engine.archiverRow()}, nil
	case "pg_stat_get_slru": // there are no such caches
		var list [][]any
		for _, name := range []string{"CommitTs", "MultiXactMember", "MultiXactOffset", "Notify", "Serial", "Subtrans", "Xact", "other"} {
			list = append(list, []any{name, 0, 0, 0, 0, 0, 0, 0, x.s.engine.stats.ResetTime("slru")})
		}
		return list, nil
	case "pg_listening_channels":
		var list [][]any
		for _, name := range x.s.notify.Channels() {
			list = append(list, []any{name})
		}
		return list, nil
	case "show_all_settings":
		return x.s.vars.Rows(), nil
	case "show_all_file_settings":
		return x.s.engine.Configuration.FileSettings(), nil
	case "pg_auth_file_sources":
		return x.s.vars.AuthFileSources(arg.(string))
	case "pg_hba_file_rules":
		return x.s.vars.HBARules()
	case "pg_ident_file_mappings":
		return x.s.vars.IdentMappings()
	case "pg_available_extensions", "pg_available_extension_versions":
		return x.s.scripts.Available(source), nil
	case "pg_extension_update_paths":
		return x.s.scripts.UpdatePaths(arg.(string))
	case "pg_get_catalog_foreign_keys":
		return system.ForeignKeys(), nil
	case "pg_tablespace_databases":
		return x.databases(types.OID(arg.(int64)))
	case "pg_settings_get_flags":
		d := setting.Find(arg.(string))
		if d == nil {
			return nil, nil
		}
		return [][]any{{setting.Flags(d.Name)}}, nil
	case "pg_config":
		return [][]any{{"VERSION", "PostgreSQL " + x.s.format.Level.Version() + " (Datapunk " + setting.Product + ")"}}, nil
	case "current_query":
		return [][]any{{x.s.backend.Status().Query}}, nil
	}
	return nil, nil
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

// databases lists the databases in a tablespace.
func (x state) databases(tablespace types.OID) ([][]any, error) {
	snapshot, err := x.s.snapshot()
	if err != nil {
		return nil, err
	}
	warn := func(format string, args ...any) {
		e := pgerr.Newf(pgerr.Warning, format, args...)
		e.Severity = "WARNING"
		x.s.notice(e)
	}
	var list [][]any
	switch tablespace {
	case desc.DefaultSpace:
		for d := range snapshot.All(desc.ClassDatabase) {
			list = append(list, []any{d.ID().OID})
		}
	case desc.GlobalSpace:
		warn("global tablespace never has databases")
	default:
		if snapshot.Get(desc.ClassTablespace, tablespace) == nil {
			warn("%d is not a tablespace OID", tablespace)
		}
		for d := range snapshot.All(desc.ClassDatabase) {
			latest, err := x.s.engine.Catalog.Latest(d.ID().OID)
			if err != nil {
				return nil, err
			}
			for o := range latest.All(desc.ClassRelation) {
				if o.(*desc.Relation).Space == tablespace || d.(*desc.Database).Space == tablespace {
					list = append(list, []any{d.ID().OID})
					break
				}
			}
		}
	}
	return list, nil
}

// readsCatalogs lists the catalogs that the session's statements under way read. Nobody can alter one, so that they take no
// locks on them, but who looks for locks of this database finds those of his own statement in PostgreSQL.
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
func (x state) ForgetFigures()                   { x.s.stats.ClearSnapshot() }
func (x state) ResetCounters(relation types.OID) { x.s.stats.ResetCounters(relation) }
func (x state) ResetCalls(function types.OID)    { x.s.stats.ResetCalls(function) }
func (x state) ResetServer(target string) error  { return x.s.stats.ResetServer(target) }
