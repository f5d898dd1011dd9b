CREATE VIEW pg_stat_all_tables AS
SELECT *, pg_stat_get_lastscan(relid) AS last_seq_scan, pg_stat_get_tuples_newpage_updated(relid) AS n_tup_newpage_upd,
       (SELECT max(pg_stat_get_lastscan(i.indexrelid)) FROM pg_index i WHERE i.indrelid = relid) AS last_idx_scan
FROM previous;

CREATE VIEW pg_stat_xact_all_tables AS
SELECT *, pg_stat_get_xact_tuples_newpage_updated(relid) AS n_tup_newpage_upd FROM previous;

CREATE VIEW pg_stat_all_indexes AS
SELECT *, pg_stat_get_lastscan(indexrelid) AS last_idx_scan FROM previous;

CREATE VIEW pg_stat_database_conflicts AS
SELECT *, pg_stat_get_db_conflict_logicalslot(datid) AS confl_active_logicalslot FROM previous;

CREATE VIEW pg_stat_gssapi AS
SELECT *, false AS credentials_delegated FROM previous;

CREATE VIEW pg_stat_bgwriter AS
SELECT * FROM previous;

CREATE VIEW pg_stat_checkpointer AS
SELECT pg_stat_get_bgwriter_timed_checkpoints() AS num_timed, pg_stat_get_bgwriter_requested_checkpoints() AS num_requested,
       pg_stat_get_checkpointer_restartpoints_timed() AS restartpoints_timed,
       pg_stat_get_checkpointer_restartpoints_requested() AS restartpoints_req,
       pg_stat_get_checkpointer_restartpoints_performed() AS restartpoints_done,
       pg_stat_get_checkpoint_write_time() AS write_time, pg_stat_get_checkpoint_sync_time() AS sync_time,
       pg_stat_get_bgwriter_buf_written_checkpoints() AS buffers_written, pg_stat_get_checkpointer_stat_reset_time() AS stats_reset;

CREATE VIEW pg_stat_io AS
SELECT *, 8192 AS op_bytes FROM pg_stat_get_io();

CREATE VIEW pg_wait_events AS
SELECT * FROM pg_get_wait_events();

-- ANALYZE collects no range histograms. No cast can name anyarray, so the nulls take their type from another column.
CREATE VIEW pg_stats AS
SELECT *, CASE WHEN false THEN histogram_bounds END AS range_length_histogram, NULL AS range_empty_frac,
       CASE WHEN false THEN histogram_bounds END AS range_bounds_histogram
FROM previous;

CREATE VIEW pg_stat_progress_copy AS
SELECT previous.*, p.param7 AS tuples_skipped FROM previous JOIN pg_stat_get_progress_info('COPY') p USING (pid);

CREATE VIEW pg_stat_progress_vacuum AS
SELECT previous.*, p.param6 AS max_dead_tuple_bytes, p.param7 AS dead_tuple_bytes, p.param8 AS num_dead_item_ids,
       p.param9 AS indexes_total, p.param10 AS indexes_processed
FROM previous JOIN pg_stat_get_progress_info('VACUUM') p USING (pid);
