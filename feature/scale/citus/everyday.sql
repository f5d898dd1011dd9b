-- Calls whose effect always holds here. They check their arguments and succeed, so that a migration goes on.

CREATE OR REPLACE FUNCTION truncate_local_data_after_distributing_table(table_name regclass) RETURNS void LANGUAGE sql STRICT AS $$
  SELECT citus_internal.require(EXISTS (SELECT FROM citus_internal.distributed_tables() WHERE relation = $1), format('table %s is not distributed', $1)) $$;
CREATE OR REPLACE FUNCTION replicate_reference_tables() RETURNS void LANGUAGE sql AS '';
CREATE FUNCTION replicate_reference_tables(shard_transfer_mode text) RETURNS void LANGUAGE sql AS 'SELECT citus_internal.check_mode($1)';
CREATE OR REPLACE FUNCTION citus_add_local_table_to_metadata(table_name regclass, cascade_via_foreign_keys bool = false) RETURNS void LANGUAGE sql STRICT AS $$
  SELECT citus_internal.require(NOT EXISTS (SELECT FROM citus_internal.distributed_tables() WHERE relation = $1), format('table %s is already distributed', $1)) $$;
CREATE OR REPLACE FUNCTION citus_set_coordinator_host(host text, port int = NULL) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  RAISE NOTICE 'every node is a coordinator, and announces its own address';
END $$;
CREATE OR REPLACE FUNCTION create_distributed_function(function_name regprocedure, distribution_arg_name text = NULL, colocate_with text = NULL) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF distribution_arg_name IS NOT NULL THEN
    PERFORM citus_internal.require(distribution_arg_name = ANY (proargnames || ARRAY(SELECT '$' || generate_series(1, pronargs))),
      format('%s has no argument %s', function_name, distribution_arg_name)) FROM pg_proc WHERE oid = function_name;
    RAISE NOTICE 'every node has %, and runs the calls of its own sessions', function_name;
  END IF;
END $$;
CREATE OR REPLACE FUNCTION citus_set_default_rebalance_strategy(name text) RETURNS void LANGUAGE sql STRICT AS
  'SELECT citus_internal.check_rebalance($1::name, NULL, NULL, NULL)';
CREATE OR REPLACE FUNCTION update_distributed_table_colocation(table_name regclass, colocate_with text) RETURNS void STRICT
  BEGIN ATOMIC SELECT alter_distributed_table(table_name, colocate_with => colocate_with); END;

-- Online distribution

CREATE OR REPLACE FUNCTION create_distributed_table_concurrently(table_name regclass, distribution_column text, distribution_type text = 'hash',
  colocate_with text = 'default', shard_count int = NULL) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;

-- Metadata

CREATE FUNCTION citus_version() RETURNS text STABLE RETURN 'Citus 12.1.0 interface on ' || version();
CREATE FUNCTION citus_is_coordinator() RETURNS bool STABLE RETURN true;
CREATE FUNCTION master_get_active_worker_nodes(OUT node_name text, OUT node_port bigint) RETURNS SETOF record
  BEGIN ATOMIC SELECT * FROM citus_get_active_worker_nodes(); END;
CREATE VIEW pg_dist_shard_placement AS
  SELECT shardid, shardstate, shardlength, nodename, nodeport, placementid FROM pg_dist_placement JOIN pg_dist_node USING (groupid);

-- Activity. A PID is unique in the cluster, and has the node that the session began on in its high bits.

CREATE FUNCTION citus_backend_gpid() RETURNS bigint STABLE RETURN pg_backend_pid();
CREATE VIEW citus_stat_activity AS SELECT pid AS global_pid, (pid >> 22) + 1 AS nodeid, false AS is_worker_query, * FROM pg_stat_activity;
CREATE VIEW citus_dist_stat_activity AS SELECT * FROM citus_stat_activity WHERE backend_type = 'client backend';
CREATE VIEW citus_locks AS SELECT pid AS global_pid, (pid >> 22) + 1 AS nodeid, relation::regclass::text AS relation_name, * FROM pg_locks;
CREATE VIEW citus_lock_waits AS
  WITH activity AS MATERIALIZED (SELECT * FROM citus_stat_activity),
    waits AS MATERIALIZED (SELECT pid, unnest(pg_blocking_pids(pid)) AS blocker FROM pg_locks WHERE NOT granted)
  SELECT DISTINCT w.global_pid AS waiting_gpid, b.global_pid AS blocking_gpid, w.query AS blocked_statement,
    b.query AS current_statement_in_blocking_process, w.nodeid AS waiting_nodeid, b.nodeid AS blocking_nodeid
  FROM waits JOIN activity w USING (pid) JOIN activity b ON b.pid = blocker;

-- Time partitions

CREATE VIEW time_partitions AS
  SELECT partrelid::regclass AS parent_table, attname AS partition_column, c.oid::regclass AS partition,
    btrim(bounds[1], '''') AS from_value, btrim(bounds[2], '''') AS to_value, amname AS access_method
  FROM pg_partitioned_table JOIN pg_attribute ON attrelid = partrelid AND attnum = partattrs[0]
  JOIN pg_inherits ON inhparent = partrelid JOIN pg_class c ON c.oid = inhrelid LEFT JOIN pg_am a ON a.oid = relam,
  regexp_match(pg_get_expr(relpartbound, c.oid), '^FOR VALUES FROM [(](.*)[)] TO [(](.*)[)]$') bounds
  WHERE partstrat = 'r' AND partnatts = 1;

CREATE VIEW citus_internal.partition_bounds AS
  SELECT parent_table, partition, replace(from_value, 'MINVALUE', '-infinity') AS low, replace(to_value, 'MAXVALUE', 'infinity') AS high
  FROM time_partitions WHERE from_value IS NOT NULL;
CREATE FUNCTION citus_internal.time_ranges(regclass) RETURNS TABLE (relation regclass, bounds tstzrange) LANGUAGE sql AS
  'SELECT partition, tstzrange(low::timestamptz, high::timestamptz) FROM citus_internal.partition_bounds WHERE parent_table = $1';

CREATE FUNCTION citus_internal.time_type(relation regclass) RETURNS regtype LANGUAGE plpgsql AS $$
DECLARE result regtype := atttypid FROM pg_partitioned_table JOIN pg_attribute ON attrelid = partrelid AND attnum = partattrs[0]
  WHERE partrelid = relation AND partstrat = 'r' AND partnatts = 1;
BEGIN
  PERFORM citus_internal.require(result = ANY ('{date,timestamp,timestamptz}'::regtype[]),
    format('%s is not partitioned by range on one date or timestamp column', relation));
  RETURN result;
END $$;

-- New partitions line up with the first existing one, or else with the calendar.
CREATE FUNCTION create_time_partitions(table_name regclass, partition_interval interval, end_at timestamptz, start_from timestamptz = now()) RETURNS bool
LANGUAGE plpgsql STRICT AS $$
DECLARE
  key_type regtype := citus_internal.time_type(table_name);
  existing tstzrange[] := ARRAY(SELECT bounds FROM citus_internal.time_ranges(table_name));
  unit text; pattern text; suffix text; low timestamptz; high timestamptz;
  created bool := false;
BEGIN
  PERFORM citus_internal.require(start_from < end_at AND isfinite(start_from) AND isfinite(end_at), 'start_from must be before end_at, and both must be finite');
  PERFORM citus_internal.require(partition_interval >= '1 second', 'partition_interval must be at least one second');
  PERFORM citus_internal.require(key_type <> 'date'::regtype OR date_trunc('day', partition_interval) = partition_interval,
    'the partition_interval of a date column must be whole days');
  SELECT u, p INTO unit, pattern FROM (VALUES (1, partition_interval = '3 months', 'quarter', 'YYYY"q"Q'), (2, partition_interval = '1 week', 'week', 'IYYY"w"IW'),
    (3, extract(year FROM partition_interval) > 0, 'year', 'YYYY'), (4, extract(month FROM partition_interval) > 0, 'month', 'YYYY_MM'),
    (5, partition_interval >= '1 day', 'day', 'YYYY_MM_DD'), (6, partition_interval >= '1 hour', 'hour', 'YYYY_MM_DD_HH24MI'),
    (7, partition_interval >= '1 minute', 'minute', 'YYYY_MM_DD_HH24MI'), (8, true, 'second', 'YYYY_MM_DD_HH24MISS')) v (n, fits, u, p) WHERE fits ORDER BY n LIMIT 1;
  low := coalesce(min(lower(r)), date_trunc(unit, start_from)) FROM unnest(existing) r WHERE isfinite(lower(r));
  WHILE low > start_from LOOP low := low - partition_interval; END LOOP;
  WHILE low < end_at LOOP
    high := low + partition_interval;
    IF high > start_from AND tstzrange(low, high) <> ALL (existing) THEN
      suffix := '_p' || to_char(low, pattern);
      EXECUTE (SELECT format('CREATE TABLE %s.%I PARTITION OF %s FOR VALUES FROM (%L) TO (%L)', relnamespace::regnamespace,
        left(relname, 63 - length(suffix)) || suffix, table_name, low, high) FROM pg_class WHERE oid = table_name);
      created := true;
    END IF;
    low := high;
  END LOOP;
  RETURN created;
END $$;

CREATE PROCEDURE drop_old_time_partitions(table_name regclass, older_than timestamptz) LANGUAGE plpgsql AS $$
DECLARE old regclass;
BEGIN
  PERFORM citus_internal.time_type(table_name);
  FOREACH old IN ARRAY ARRAY(SELECT relation FROM citus_internal.time_ranges(table_name) WHERE upper(bounds) <= older_than ORDER BY bounds) LOOP
    RAISE NOTICE 'dropping %', old;
    EXECUTE format('DROP TABLE %s', old);
  END LOOP;
END $$;

CREATE PROCEDURE alter_old_partitions_set_access_method(parent_table_name regclass, older_than timestamptz, new_access_method name) LANGUAGE plpgsql AS $$
DECLARE old regclass;
BEGIN
  PERFORM citus_internal.time_type(parent_table_name);
  FOREACH old IN ARRAY ARRAY(SELECT relation FROM citus_internal.time_ranges(parent_table_name) WHERE upper(bounds) <= older_than ORDER BY bounds) LOOP
    EXECUTE format('ALTER TABLE %s SET ACCESS METHOD %I', old, new_access_method);
  END LOOP;
END $$;

GRANT SELECT ON pg_dist_shard_placement, citus_stat_activity, citus_dist_stat_activity, citus_locks, citus_lock_waits, time_partitions,
  citus_internal.partition_bounds TO PUBLIC;
