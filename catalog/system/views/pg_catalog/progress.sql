-- How far long statements are (the manual's section 28.4).

CREATE VIEW pg_stat_progress_copy AS
SELECT p.pid, p.datid, d.datname, p.relid, (ARRAY['COPY FROM', 'COPY TO'])[p.param5] AS command, (ARRAY['FILE', 'PROGRAM', 'PIPE'])[p.param6] AS type,
       p.param1 AS bytes_processed, p.param2 AS bytes_total, p.param3 AS tuples_processed, p.param4 AS tuples_excluded
FROM pg_stat_get_progress_info('COPY') p LEFT JOIN pg_database d ON d.oid = p.datid;

CREATE VIEW pg_stat_progress_create_index AS
SELECT p.pid, p.datid, d.datname, p.relid, p.param7::oid AS index_relid,
       (ARRAY['CREATE INDEX', 'CREATE INDEX CONCURRENTLY', 'REINDEX', 'REINDEX CONCURRENTLY'])[p.param1] AS command,
       'building index: ' || pg_indexam_progress_phasename(403, p.param11) AS phase, p.param4 AS lockers_total, p.param5 AS lockers_done,
       p.param6 AS current_locker_pid, p.param16 AS blocks_total, p.param17 AS blocks_done, p.param12 AS tuples_total, p.param13 AS tuples_done,
       p.param14 AS partitions_total, p.param15 AS partitions_done
FROM pg_stat_get_progress_info('CREATE INDEX') p LEFT JOIN pg_database d ON d.oid = p.datid;

CREATE VIEW pg_stat_progress_vacuum AS
SELECT p.pid, p.datid, d.datname, p.relid, (ARRAY['scanning heap', 'vacuuming indexes'])[p.param1] AS phase, p.param2 AS heap_blks_total,
       p.param3 AS heap_blks_scanned, p.param4 AS heap_blks_vacuumed, p.param5 AS index_vacuum_count, p.param6 AS max_dead_tuples, p.param7 AS num_dead_tuples
FROM pg_stat_get_progress_info('VACUUM') p LEFT JOIN pg_database d ON d.oid = p.datid;

CREATE VIEW pg_stat_progress_analyze AS
SELECT p.pid, p.datid, d.datname, p.relid, CASE p.param1 WHEN 1 THEN 'acquiring sample rows' WHEN 3 THEN 'computing statistics' END AS phase,
       p.param2 AS sample_blks_total, p.param3 AS sample_blks_scanned, p.param4 AS ext_stats_total, p.param5 AS ext_stats_computed,
       p.param6 AS child_tables_total, p.param7 AS child_tables_done, p.param8::oid AS current_child_table_relid
FROM pg_stat_get_progress_info('ANALYZE') p LEFT JOIN pg_database d ON d.oid = p.datid;

CREATE VIEW pg_stat_progress_cluster AS
SELECT p.pid, p.datid, d.datname, p.relid, (ARRAY['CLUSTER', 'VACUUM FULL'])[p.param1] AS command,
       CASE p.param2 WHEN 1 THEN 'seq scanning heap' WHEN 6 THEN 'rebuilding index' END AS phase, p.param3::oid AS cluster_index_relid,
       p.param4 AS heap_tuples_scanned, p.param5 AS heap_tuples_written, p.param6 AS heap_blks_total, p.param7 AS heap_blks_scanned,
       p.param8 AS index_rebuild_count
FROM pg_stat_get_progress_info('CLUSTER') p LEFT JOIN pg_database d ON d.oid = p.datid;
