package metrics

import (
	"strings"

	"datapunk/ext"
)

// viewSet returns the set of a statistics view, whose columns have the names of the labels and metrics. With a rank it is Ranked
// and PerDatabase.
func viewSet(view, labels, counters, gauges, times, rank string) ext.MetricSet {
	set := ext.MetricSet{Name: view, Labels: strings.Fields(labels), Ranked: rank != "", PerDatabase: rank != ""}
	columns := strings.Fields(labels)
	for kind, names := range []string{gauge: gauges, counter: counters, maxGauge: times} {
		for _, name := range strings.Fields(names) {
			set.Metrics = append(set.Metrics, ext.MetricKind(kind).Named(name, "The column "+name+" of "+view+"."))
			if ext.MetricKind(kind) == maxGauge {
				name = "coalesce(" + name + ", 'epoch')"
			}
			columns = append(columns, name)
		}
	}
	if set.Ranked {
		columns = append(columns, rank)
	}
	if set.Query = "SELECT " + strings.Join(columns, ", ") + " FROM " + view; set.Ranked {
		set.Query += " WHERE NOT starts_with(schemaname, 'pg_temp_')"
	}
	return set
}

const currentLSN = `(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END)`

// postgresSets have the names and labels of postgres_exporter.
var postgresSets = []ext.MetricSet{
	viewSet("pg_stat_database", "datid datname", `xact_commit xact_rollback blks_read blks_hit tup_returned tup_fetched tup_inserted
		tup_updated tup_deleted conflicts temp_files temp_bytes deadlocks checksum_failures blk_read_time blk_write_time session_time
		active_time idle_in_transaction_time sessions sessions_abandoned sessions_fatal sessions_killed`,
		"numbackends checksum_last_failure", "stats_reset", ""),
	viewSet("pg_stat_database_conflicts", "datid datname",
		"confl_tablespace confl_lock confl_snapshot confl_bufferpin confl_deadlock", "", "", ""),
	viewSet("pg_stat_user_tables", "schemaname relname", `seq_scan seq_tup_read idx_scan idx_tup_fetch n_tup_ins n_tup_upd n_tup_del
		n_tup_hot_upd vacuum_count autovacuum_count analyze_count autoanalyze_count`, "n_live_tup n_dead_tup n_mod_since_analyze",
		"last_vacuum last_autovacuum last_analyze last_autoanalyze",
		"n_live_tup + seq_tup_read + coalesce(idx_tup_fetch, 0) + n_tup_ins + n_tup_upd + n_tup_del"),
	viewSet("pg_statio_user_tables", "schemaname relname", "heap_blks_read heap_blks_hit idx_blks_read idx_blks_hit", "", "",
		"heap_blks_read + heap_blks_hit"),
	viewSet("pg_stat_user_indexes", "schemaname relname indexrelname", "idx_scan idx_tup_read idx_tup_fetch", "", "", "idx_scan"),
	viewSet("pg_stat_wal", "", "wal_records wal_bytes wal_sync", "", "", ""),

	{Name: "pg_static", Labels: []string{"version", "short_version"}, Metrics: []ext.Metric{gauge.Named("", "The version, in labels.")},
		Query: `SELECT version(), split_part(current_setting('server_version'), ' ', 1) || '.0', 1`},
	{Name: "pg_postmaster", Metrics: []ext.Metric{gauge.Named("start_time_seconds", "When the node started.")},
		Query: `SELECT pg_postmaster_start_time()`},
	{Name: "pg_database", Labels: []string{"datname"}, Metrics: []ext.Metric{
		gauge.Named("size_bytes", "Size on disk."),
		maxGauge.Named("connection_limit", "The most sessions, or -1.")},
		Query: `SELECT datname, pg_database_size(oid), datconnlimit FROM pg_database`},
	{Name: "pg_stat_activity", Labels: []string{"datname", "state"}, Metrics: []ext.Metric{
		gauge.Named("count", "Sessions in this state."),
		maxGauge.Named("max_tx_duration", "Age of their oldest transaction in seconds.")},
		Query: `SELECT d.datname, s, count(pid), greatest(now() - min(xact_start), '0') FROM pg_database d
			CROSS JOIN unnest('{active, idle, idle in transaction, idle in transaction (aborted), fastpath function call, disabled}'::text[]) s
			LEFT JOIN pg_stat_activity ON datid = d.oid AND state = s AND pid <> pg_backend_pid() AND backend_type <> 'walsender'
				AND pid IN (SELECT pg_stat_get_backend_idset()) GROUP BY 1, 2`},
	{Name: "pg_locks", Labels: []string{"datname", "mode"}, Metrics: []ext.Metric{gauge.Named("count", "Locks held or awaited.")},
		Query: `SELECT datname, m || 'lock', count(mode) FROM pg_database d CROSS JOIN unnest('{accessshare, rowshare, rowexclusive,
				shareupdateexclusive, share, sharerowexclusive, exclusive, accessexclusive, siread}'::text[]) m
			LEFT JOIN pg_locks ON database = d.oid AND lower(mode) = m || 'lock' AND pid IS DISTINCT FROM pg_backend_pid()
				AND (pid IS NULL OR pid IN (SELECT pg_stat_get_backend_idset())) GROUP BY 1, 2`},
	{Name: "pg_stat_archiver", Metrics: []ext.Metric{
		counter.Named("archived_count", "Archived files."),
		counter.Named("failed_count", "Failed attempts."),
		maxGauge.Named("last_archive_age", "Seconds since the last archived file.")},
		Query: `SELECT archived_count, failed_count, now() - last_archived_time FROM pg_stat_archiver`},
	{Name: "pg_stat_bgwriter", Metrics: []ext.Metric{
		counter.Named("checkpoints_timed_total", "Automatic memtable flushes."),
		counter.Named("checkpoints_req_total", "Requested memtable flushes."),
		counter.Named("checkpoint_write_time_total", "Milliseconds that flushes wrote."),
		counter.Named("checkpoint_sync_time_total", "Milliseconds that flushes synced."),
		counter.Named("buffers_checkpoint_total", "Blocks of 8 kB that flushes wrote."),
		counter.Named("buffers_clean_total", noBuffers),
		counter.Named("maxwritten_clean_total", noBuffers),
		counter.Named("buffers_backend_total", noBuffers),
		counter.Named("buffers_backend_fsync_total", noBuffers),
		counter.Named("buffers_alloc_total", noBuffers),
		counter.Named("stats_reset_total", "When these counters were reset.")},
		Query: `SELECT pg_stat_get_checkpointer_num_timed(), pg_stat_get_checkpointer_num_requested(), pg_stat_get_checkpointer_write_time(),
			pg_stat_get_checkpointer_sync_time(), pg_stat_get_checkpointer_buffers_written(), buffers_clean, maxwritten_clean, 0, 0,
			buffers_alloc, stats_reset FROM pg_stat_bgwriter`},
	{Name: "pg_replication", Metrics: []ext.Metric{
		gauge.Named("is_replica", "Whether the node is a follower."),
		maxGauge.Named("lag_seconds", "Age of the last replayed commit while later ones are waiting.")},
		Query: `SELECT pg_is_in_recovery(), greatest(CASE WHEN pg_is_in_recovery() AND pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()
			THEN now() - pg_last_xact_replay_timestamp() END, '0')`},
	{Name: "pg_stat_replication", Labels: []string{"application_name", "client_addr", "state", "slot_name"}, Metrics: []ext.Metric{
		gauge.Named("pg_current_wal_lsn_bytes", "The position of this node."),
		maxGauge.Named("pg_wal_lsn_diff", "Bytes that the receiver has not replayed.")},
		Query: `SELECT application_name, host(client_addr), state, slot_name, ` + currentLSN + ` - '0/0'::pg_lsn,
			max(` + currentLSN + ` - replay_lsn) FROM pg_stat_replication LEFT JOIN pg_replication_slots ON active_pid = pid GROUP BY 1, 2, 3, 4`},
	{Name: "pg_replication_slots", Labels: []string{"slot_name", "database"}, Ranked: true, Metrics: []ext.Metric{
		gauge.Named("active", "Whether the slot is being read."),
		maxGauge.Named("pg_wal_lsn_diff", "Bytes that the slot retains.")},
		Query: `SELECT slot_name, database, active, bytes, bytes FROM pg_replication_slots, pg_wal_lsn_diff(` + currentLSN + `, restart_lsn) bytes`},
}

const noBuffers = "Always 0, since there are no shared buffers."
