package systable

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/server/backup"
	"datapunk/server/command/admin"
	"datapunk/server/command/notify"
	"datapunk/server/monitor/stats"
	"datapunk/server/session/twophase"
	"datapunk/server/settings/guc"
	"datapunk/sql/introspect"
	"datapunk/types"
	"datapunk/types/datetime"
	"slices"
)

// Functions has the sources of the system functions that return rows.
type Functions struct {
	Stats         *stats.Reader
	Node          *stats.Node
	Notify        *notify.Backend
	Configuration *guc.Configuration
	Backups       *admin.Backups // nil in offline tools
}

// List returns the rows of a set-returning function.
func (x Functions) List(env *Env, source string, arg any) ([][]any, error) {
	switch source {
	case "pg_event_trigger_ddl_commands", "pg_event_trigger_dropped_objects", "pg_event_trigger_table_rewrite_oid", "pg_event_trigger_table_rewrite_reason":
		return env.Events.Rows(source)
	case "pg_relation_is_publishable":
		snapshot, err := env.Catalog()
		if err != nil {
			return nil, err
		}
		if r := snapshot.Relation(types.OID(arg.(int64))); r != nil {
			return [][]any{{system.Publishable(r)}}, nil
		}
		return nil, nil
	case "pg_get_publication_tables":
		return env.Replication.PublicationTables(arg)
	case "pg_stat_get_activity":
		return x.Stats.Activity(arg), nil
	case "pg_stat_get_progress_info":
		return x.Stats.Progress(arg.(string))
	case "pg_stat_get_backend_idset":
		return sliceutil.Map(env.Backends(), func(b *stats.Backend) []any { return []any{b.PID} }), nil
	case "pg_lock_status":
		return x.Stats.Locks()
	case "pg_partition_tree", "pg_partition_ancestors":
		snapshot, err := env.Catalog()
		if err != nil || arg == nil {
			return nil, err
		}
		oid := types.OID(arg.(int64))
		if source == "pg_partition_tree" {
			return introspect.PartitionTree(snapshot, oid), nil
		}
		return sliceutil.Map(introspect.PartitionAncestors(snapshot, oid), func(oid types.OID) []any { return []any{oid} }), nil
	case "pg_get_replication_slot_times":
		return env.Replication.SlotTimes(), nil
	case "pg_stat_get_io":
		return x.Node.IORows(), nil
	case "pg_get_wait_events":
		return stats.WaitEvents(env.Format().Level), nil
	case "pg_prepared_xact":
		return twophase.Rows(env.DB)
	case "pg_stat_get_wal":
		return [][]any{x.Node.WALRow()}, nil
	case "pg_stat_get_archiver":
		return [][]any{x.archiverRow()}, nil
	case "pg_stat_get_slru": // there are no such caches
		var list [][]any
		for _, name := range []string{"CommitTs", "MultiXactMember", "MultiXactOffset", "Notify", "Serial", "Subtrans", "Xact", "other"} {
			list = append(list, []any{name, 0, 0, 0, 0, 0, 0, 0, x.Node.ResetTime("slru")})
		}
		return list, nil
	case "pg_listening_channels":
		return sliceutil.Map(x.Notify.Channels(), func(name string) []any { return []any{name} }), nil
	case "show_all_settings":
		return env.Settings.Rows(), nil
	case "show_all_file_settings":
		return x.Configuration.FileSettings(), nil
	case "pg_auth_file_sources":
		return env.Settings.AuthFileSources(arg.(string))
	case "pg_hba_file_rules":
		return env.Settings.HBARules()
	case "pg_ident_file_mappings":
		return env.Settings.IdentMappings()
	case "pg_available_extensions", "pg_available_extension_versions":
		return env.Scripts.Available(source), nil
	case "pg_extension_update_paths":
		return env.Scripts.UpdatePaths(arg.(string))
	case "pg_get_catalog_foreign_keys":
		return system.ForeignKeys(), nil
	case "pg_tablespace_databases":
		return databases(env, types.OID(arg.(int64)))
	case "pg_settings_get_flags":
		d := setting.Find(arg.(string))
		if d == nil {
			return nil, nil
		}
		return [][]any{{setting.Flags(d.Name)}}, nil
	case "pg_config":
		return [][]any{{"VERSION", "PostgreSQL " + env.Format().Level.Version() + " (Datapunk " + setting.Product + ")"}}, nil
	case "current_query":
		return [][]any{{env.Backend.Status().Query}}, nil
	}
	return nil, nil
}

// databases lists the databases in a tablespace.
func databases(env *Env, tablespace types.OID) ([][]any, error) {
	snapshot, err := env.Catalog()
	if err != nil {
		return nil, err
	}
	var list [][]any
	switch tablespace {
	case desc.DefaultSpace:
		for d := range snapshot.All(desc.ClassDatabase) {
			list = append(list, []any{d.ID().OID})
		}
	case desc.GlobalSpace:
		env.Warn("global tablespace never has databases")
	default:
		if snapshot.Get(desc.ClassTablespace, tablespace) == nil {
			env.Warn("%d is not a tablespace OID", tablespace)
		}
		uses := func(d *desc.Database, m *store.Summary) bool {
			return d.Space == tablespace || slices.Contains(m.Tablespaces, tablespace)
		}
		for _, d := range env.Catalogs.Databases(uses) {
			latest, err := env.Catalogs.Latest(d.OID)
			if err != nil {
				return nil, err
			}
			for o := range latest.All(desc.ClassRelation) {
				if o.(*desc.Relation).Space == tablespace || d.Space == tablespace {
					list = append(list, []any{d.OID})
					break
				}
			}
		}
	}
	return list, nil
}

// archiverRow is pg_stat_get_archiver.
func (x Functions) archiverRow() []any {
	var c backup.Counts
	if x.Backups != nil {
		c = x.Backups.Counts()
	}
	row := []any{c.Archived, nil, nil, c.Failed, nil, nil, x.Node.ResetTime("archiver")}
	if c.Archived > 0 {
		row[1], row[2] = c.LastArchived, int64(datetime.TimestampOf(c.ArchivedAt))
	}
	if c.Failed > 0 {
		row[4], row[5] = c.LastFailed, int64(datetime.TimestampOf(c.FailedAt))
	}
	return row
}
