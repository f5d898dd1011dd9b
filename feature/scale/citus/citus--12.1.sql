-- All routines run with the privileges of their caller. What Citus calls a node is a Raft group, at the address of its leader.
CREATE SCHEMA citus_internal;
GRANT USAGE ON SCHEMA citus_internal TO PUBLIC;

-- BEGIN DEFINITIONS

CREATE FUNCTION citus_internal.distributed_tables(OUT relation regclass, OUT column_name text, OUT colocation bigint, OUT shards int)
  RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION citus_internal.groups(OUT id int, OUT host text, OUT port int, OUT active bool)
  RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION citus_internal.bucket_of(regclass, text) RETURNS int AS 'MODULE_PATHNAME' LANGUAGE C STABLE;
CREATE FUNCTION citus_internal.planned_moves(regclass, float8, OUT colocation bigint, OUT bucket int, OUT source int, OUT target int)
  RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION citus_internal.rebalance(regclass, float8) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;

CREATE FUNCTION citus_internal.refuse(used bool, feature text, instead text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF used THEN RAISE feature_not_supported USING MESSAGE = feature || ' is not supported', HINT = instead; END IF;
END $$;
CREATE FUNCTION citus_internal.require(holds bool, complaint text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF holds IS NOT TRUE THEN RAISE invalid_parameter_value USING MESSAGE = complaint; END IF;
END $$;

-- Tables

CREATE FUNCTION create_distributed_table(table_name regclass, distribution_column text, distribution_type text = 'hash',
  colocate_with text = 'default', shard_count int = NULL) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION create_reference_table(table_name regclass) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION undistribute_table(table_name regclass, cascade_via_foreign_keys bool = false) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION alter_distributed_table(table_name regclass, distribution_column text = NULL, shard_count int = NULL,
  colocate_with text = NULL, cascade_to_colocated bool = NULL) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;

CREATE FUNCTION citus_internal.with_partitions(relation regclass) RETURNS SETOF regclass LANGUAGE sql AS $$
  SELECT citus_internal.require(EXISTS (SELECT FROM citus_internal.distributed_tables() t WHERE t.relation = $1), format('table %s is not distributed', $1));
  SELECT $1 UNION SELECT relid FROM pg_partition_tree($1) $$;
CREATE FUNCTION citus_relation_size(logicalrelid regclass) RETURNS bigint STRICT
  RETURN (SELECT sum(pg_relation_size(t)) FROM citus_internal.with_partitions(logicalrelid) t);
CREATE FUNCTION citus_table_size(logicalrelid regclass) RETURNS bigint STRICT
  RETURN (SELECT sum(pg_table_size(t)) FROM citus_internal.with_partitions(logicalrelid) t);
CREATE FUNCTION citus_total_relation_size(logicalrelid regclass) RETURNS bigint STRICT
  RETURN (SELECT sum(pg_total_relation_size(t)) FROM citus_internal.with_partitions(logicalrelid) t);

-- Metadata. The 1,024 buckets are shown as equal ranges of 32-bit hash values.

CREATE VIEW citus_internal.shards AS
  SELECT s.table_name, s.shard_id, s.colocation, s.first_bucket, s.last_bucket, s.group_id, s.bytes
  FROM pg_datapunk.shards s JOIN citus_internal.distributed_tables() t ON t.relation = s.table_name
  UNION ALL
  SELECT relation, relation::oid::bigint * 1024, 0, NULL, NULL, 0, pg_total_relation_size(relation)
  FROM citus_internal.distributed_tables() WHERE column_name IS NULL;

CREATE VIEW pg_dist_partition AS
  SELECT relation AS logicalrelid, (CASE WHEN column_name IS NULL THEN 'n' ELSE 'h' END)::"char" AS partmethod, column_name AS partkey,
    colocation AS colocationid, (CASE WHEN column_name IS NULL THEN 't' ELSE 's' END)::"char" AS repmodel, false AS autoconverted
  FROM citus_internal.distributed_tables();
CREATE FUNCTION column_to_column_name(table_name regclass, column_var_text text) RETURNS text STABLE STRICT
  RETURN (SELECT attname::text FROM pg_attribute WHERE attrelid = table_name AND attname = column_var_text);

CREATE VIEW pg_dist_shard AS
  SELECT table_name AS logicalrelid, shard_id AS shardid, 't'::"char" AS shardstorage,
    ((first_bucket - 512) * 4194304::bigint)::text AS shardminvalue, ((last_bucket - 511) * 4194304::bigint - 1)::text AS shardmaxvalue
  FROM citus_internal.shards;

CREATE VIEW pg_dist_placement AS
  SELECT shard_id AS placementid, shard_id AS shardid, 1 AS shardstate, 0::bigint AS shardlength, group_id AS groupid FROM citus_internal.shards;

CREATE VIEW pg_dist_node AS
  SELECT id AS nodeid, id AS groupid, host AS nodename, port AS nodeport, 'default' AS noderack, true AS hasmetadata, active AS isactive,
    'primary' AS noderole, 'default'::name AS nodecluster, true AS metadatasynced, id > 0 OR count(*) OVER () = 1 AS shouldhaveshards
  FROM citus_internal.groups();
CREATE FUNCTION citus_get_active_worker_nodes(OUT node_name text, OUT node_port bigint) RETURNS SETOF record LANGUAGE sql AS
  'SELECT DISTINCT host, port FROM citus_internal.groups() WHERE active AND id > 0';

CREATE VIEW pg_dist_colocation AS
  SELECT DISTINCT ON (colocation) colocation AS colocationid, shards AS shardcount, CASE colocation WHEN 0 THEN -1 ELSE 1 END AS replicationfactor,
    coalesce(atttypid, 0) AS distributioncolumntype, coalesce(attcollation, 0) AS distributioncolumncollation
  FROM citus_internal.distributed_tables() LEFT JOIN pg_attribute ON attrelid = relation AND attname = column_name ORDER BY colocation, relation;

CREATE VIEW citus_tables AS
  SELECT relation AS table_name, CASE WHEN column_name IS NULL THEN 'reference' ELSE 'distributed' END AS citus_table_type,
    coalesce(column_name, '<none>') AS distribution_column, colocation AS colocation_id, pg_size_pretty(pg_total_relation_size(relation)) AS table_size,
    shards::bigint AS shard_count, pg_get_userbyid(relowner) AS table_owner, amname AS access_method
  FROM citus_internal.distributed_tables() JOIN pg_class c ON c.oid = relation LEFT JOIN pg_am a ON a.oid = relam ORDER BY relation::text;

CREATE VIEW citus_shards AS
  SELECT table_name, shard_id AS shardid, table_name || '_' || shard_id AS shard_name,
    CASE colocation WHEN 0 THEN 'reference' ELSE 'distributed' END AS citus_table_type, colocation AS colocation_id,
    host AS nodename, port AS nodeport, bytes AS shard_size
  FROM citus_internal.shards LEFT JOIN citus_internal.groups() ON id = group_id;

CREATE FUNCTION get_shard_id_for_distribution_column(table_name regclass, distribution_value anycompatible = NULL::text) RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE bucket int := citus_internal.bucket_of(table_name, distribution_value::text);
BEGIN
  RETURN (SELECT shard_id FROM citus_internal.shards s WHERE s.table_name = $1 AND (bucket BETWEEN first_bucket AND last_bucket) IS NOT FALSE);
END $$;

-- Moves and splits

CREATE FUNCTION citus_internal.check_mode(mode text) RETURNS void LANGUAGE sql AS $$
  SELECT citus_internal.require($1 IN ('auto', 'force_logical', 'block_writes'), 'shard_transfer_mode must be auto, force_logical or block_writes') $$;

CREATE FUNCTION citus_internal.find_shard(id bigint, OUT relation regclass, OUT low int, OUT high int, OUT source int) LANGUAGE plpgsql AS $$
BEGIN
  SELECT table_name, first_bucket, last_bucket, group_id INTO relation, low, high, source FROM pg_datapunk.shards WHERE shard_id = id;
  PERFORM citus_internal.require(FOUND, format('no hash-distributed table has shard %s', id));
END $$;

CREATE FUNCTION citus_move_shard_placement(shard_id bigint, source_node_id int, target_node_id int, shard_transfer_mode text = 'auto') RETURNS void
LANGUAGE plpgsql STRICT AS $$
DECLARE shard record := citus_internal.find_shard(shard_id);
BEGIN
  PERFORM citus_internal.check_mode(shard_transfer_mode);
  PERFORM citus_internal.require(shard.source = source_node_id, format('shard %s is on node %s', shard_id, shard.source));
  PERFORM pg_datapunk.move_shard(shard.relation, shard.low, target_node_id);
END $$;

CREATE FUNCTION citus_move_shard_placement(shard_id bigint, source_node_name text, source_node_port int, target_node_name text, target_node_port int,
  shard_transfer_mode text = 'auto') RETURNS void LANGUAGE plpgsql STRICT AS $$
DECLARE
  source int := (citus_internal.find_shard(shard_id)).source;
  target int := min(id) FROM citus_internal.groups() WHERE (host, port) = (target_node_name, target_node_port) AND id NOT IN (0, source);
BEGIN
  PERFORM citus_internal.require((host, port) = (source_node_name, source_node_port), format('shard %s is on %s:%s', shard_id, host, port))
  FROM citus_internal.groups() WHERE id = source;
  PERFORM citus_internal.require(target IS NOT NULL, format('%s:%s leads no other data group', target_node_name, target_node_port));
  PERFORM citus_move_shard_placement(shard_id, source, target, shard_transfer_mode);
END $$;

-- A split point is the last hash value of a new shard. It is rounded up to the end of its bucket.
CREATE FUNCTION citus_split_shard_by_split_points(shard_id bigint, split_points text[], node_ids int[], shard_transfer_mode text = 'auto') RETURNS void
LANGUAGE plpgsql STRICT AS $$
DECLARE
  shard record := citus_internal.find_shard(shard_id);
  starts int[] := shard.low || ARRAY(SELECT (point::int >> 22) + 513 FROM unnest(split_points) point);
BEGIN
  PERFORM citus_internal.check_mode(shard_transfer_mode);
  PERFORM citus_internal.require(cardinality(node_ids) = cardinality(starts), 'there must be one more node than split points');
  PERFORM citus_internal.require(node_ids <@ ARRAY(SELECT id FROM citus_internal.groups()), 'node_ids must be in pg_dist_node');
  PERFORM citus_internal.require(starts[i] > starts[i - 1] AND starts[i] <= shard.high, 'split points must ascend, in different buckets of the shard before its last')
  FROM generate_series(2, cardinality(starts)) i;
  PERFORM pg_datapunk.split_shard(shard.relation, bucket) FROM unnest(starts[2:]) bucket;
  PERFORM pg_datapunk.move_shard(shard.relation, bucket, node) FROM unnest(starts, node_ids) part (bucket, node);
END $$;

CREATE FUNCTION isolate_tenant_to_new_shard(table_name regclass, tenant_id anycompatible, cascade_option text = '', shard_transfer_mode text = 'auto')
RETURNS bigint LANGUAGE plpgsql STRICT AS $$
DECLARE bucket int := citus_internal.bucket_of(table_name, tenant_id::text);
BEGIN
  PERFORM citus_internal.check_mode(shard_transfer_mode);
  PERFORM citus_internal.require(upper(cascade_option) = 'CASCADE' OR count(*) = 1, format('%s has co-located tables, so cascade_option must be CASCADE', table_name))
  FROM pg_dist_partition a JOIN pg_dist_partition b USING (colocationid) WHERE a.logicalrelid = table_name;
  PERFORM pg_datapunk.split_shard(table_name, b) FROM generate_series(bucket, least(bucket + 1, 1023)) b;
  RETURN get_shard_id_for_distribution_column(table_name, tenant_id);
END $$;

-- Rebalancing

CREATE FUNCTION citus_internal.check_rebalance(strategy name, drain_only bool, max_moves int, excluded bigint[]) RETURNS void LANGUAGE sql AS $$
  SELECT citus_internal.refuse(strategy <> 'by_disk_size', 'rebalance strategy ' || strategy, 'Shards are balanced by size and load.'),
    citus_internal.refuse(drain_only, 'drain_only', 'Call datapunk.remove_node.'),
    citus_internal.refuse(max_moves < 1000000 OR excluded <> '{}', 'limiting the moves of a rebalance', 'Call citus_move_shard_placement.') $$;

CREATE FUNCTION citus_rebalance_start(rebalance_strategy name = NULL, drain_only bool = false, shard_transfer_mode text = 'auto') RETURNS bigint LANGUAGE sql AS $$
  SELECT citus_internal.check_rebalance(rebalance_strategy, drain_only, NULL, NULL), citus_internal.check_mode(shard_transfer_mode);
  SELECT pg_datapunk.rebalance_start() $$;
CREATE FUNCTION citus_rebalance_wait() RETURNS void LANGUAGE sql AS 'SELECT pg_datapunk.rebalance_wait()';
CREATE FUNCTION citus_rebalance_stop() RETURNS void LANGUAGE sql AS 'SELECT pg_datapunk.rebalance_stop()';
CREATE FUNCTION citus_rebalance_status()
RETURNS TABLE (job_id bigint, state text, job_type name, description text, started_at timestamptz, finished_at timestamptz, details jsonb) LANGUAGE sql AS $$
  SELECT job_id, state, 'rebalance'::name, 'Rebalance groups and shards', started_at, finished_at, jsonb_strip_nulls(jsonb_build_object(
    'action', action, 'error', error, 'task_state_counts', jsonb_build_object('done', steps_done, 'runnable', steps_planned - steps_done)))
  FROM pg_datapunk.rebalance_status $$;

CREATE FUNCTION rebalance_table_shards(relation regclass = NULL, threshold float4 = NULL, max_shard_moves int = 1000000, excluded_shard_list bigint[] = '{}',
  shard_transfer_mode text = 'auto', drain_only bool = false, rebalance_strategy name = NULL) RETURNS void LANGUAGE sql AS $$
  SELECT citus_internal.check_rebalance(rebalance_strategy, drain_only, max_shard_moves, excluded_shard_list), citus_internal.check_mode(shard_transfer_mode);
  SELECT citus_internal.rebalance(relation, threshold) $$;

CREATE FUNCTION get_rebalance_table_shards_plan(relation regclass = NULL, threshold float4 = NULL, max_shard_moves int = 1000000,
  excluded_shard_list bigint[] = '{}', drain_only bool = false, rebalance_strategy name = NULL)
RETURNS TABLE (table_name regclass, shardid bigint, shard_size bigint, sourcename text, sourceport int, targetname text, targetport int) LANGUAGE sql AS $$
  SELECT citus_internal.check_rebalance(rebalance_strategy, drain_only, max_shard_moves, excluded_shard_list);
  SELECT s.table_name, s.shard_id, s.bytes, a.host, a.port, b.host, b.port
  FROM citus_internal.planned_moves(relation, threshold) m
  JOIN citus_internal.shards s ON s.colocation = m.colocation AND m.bucket BETWEEN s.first_bucket AND s.last_bucket
  LEFT JOIN citus_internal.groups() a ON a.id = m.source LEFT JOIN citus_internal.groups() b ON b.id = m.target $$;

-- Calls whose effect always holds here. They check their arguments and succeed, so that a migration goes on.

CREATE FUNCTION truncate_local_data_after_distributing_table(table_name regclass) RETURNS void LANGUAGE sql STRICT AS $$
  SELECT citus_internal.require(EXISTS (SELECT FROM citus_internal.distributed_tables() WHERE relation = $1), format('table %s is not distributed', $1)) $$;
CREATE FUNCTION replicate_reference_tables() RETURNS void LANGUAGE sql AS '';
CREATE FUNCTION replicate_reference_tables(shard_transfer_mode text) RETURNS void LANGUAGE sql AS 'SELECT citus_internal.check_mode($1)';
CREATE FUNCTION citus_add_local_table_to_metadata(table_name regclass, cascade_via_foreign_keys bool = false) RETURNS void LANGUAGE sql STRICT AS $$
  SELECT citus_internal.require(NOT EXISTS (SELECT FROM citus_internal.distributed_tables() WHERE relation = $1), format('table %s is already distributed', $1)) $$;
CREATE FUNCTION citus_set_coordinator_host(host text, port int = NULL) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  RAISE NOTICE 'every node is a coordinator, and announces its own address';
END $$;
CREATE FUNCTION create_distributed_function(function_name regprocedure, distribution_arg_name text = NULL, colocate_with text = NULL) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF distribution_arg_name IS NOT NULL THEN
    PERFORM citus_internal.require(distribution_arg_name = ANY (proargnames || ARRAY(SELECT '$' || generate_series(1, pronargs))),
      format('%s has no argument %s', function_name, distribution_arg_name)) FROM pg_proc WHERE oid = function_name;
    RAISE NOTICE 'every node has %, and runs the calls of its own sessions', function_name;
  END IF;
END $$;
CREATE FUNCTION citus_set_default_rebalance_strategy(name text) RETURNS void LANGUAGE sql STRICT AS
  'SELECT citus_internal.check_rebalance($1::name, NULL, NULL, NULL)';
CREATE FUNCTION update_distributed_table_colocation(table_name regclass, colocate_with text) RETURNS void STRICT
  BEGIN ATOMIC SELECT alter_distributed_table(table_name, colocate_with => colocate_with); END;

-- Online distribution

CREATE FUNCTION create_distributed_table_concurrently(table_name regclass, distribution_column text, distribution_type text = 'hash',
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

-- Functions that have no meaning here

DO $$
DECLARE f record;
BEGIN
  FOR f IN SELECT unnest(signatures) AS signature, instead FROM (VALUES
    (ARRAY['citus_add_node(nodename text, nodeport int)', 'master_add_node(nodename text, nodeport int)', 'citus_add_inactive_node(nodename text, nodeport int)',
      'citus_activate_node(nodename text, nodeport int)', 'citus_add_secondary_node(nodename text, nodeport int, primaryname text, primaryport int)'],
      'Start the node with datapunk start --join.'),
    (ARRAY['citus_remove_node(nodename text, nodeport int)', 'citus_disable_node(nodename text, nodeport int)', 'citus_drain_node(nodename text, nodeport int)',
      'citus_set_node_property(nodename text, nodeport int, property text, value bool)'], 'Call datapunk.remove_node.'),
    (ARRAY['citus_update_node(node_id int, new_node_name text, new_node_port int)'],
      'Leave it out: nodes announce their own addresses.'),
    (ARRAY['run_command_on_workers(command text, parallel bool = true)', 'run_command_on_all_nodes(command text, parallel bool = true)',
      'run_command_on_shards(table_name regclass, command text, parallel bool = true)', 'run_command_on_placements(table_name regclass, command text, parallel bool = true)'],
      'Run the command once: all nodes share the catalog, and shards are not tables.'),
    (ARRAY['citus_schema_distribute(schemaname regnamespace)', 'citus_schema_undistribute(schemaname regnamespace)'],
      'Use a database for each tenant, and datapunk.move_database.'),
    (ARRAY['citus_copy_shard_placement(shard_id bigint, source_node_name text, source_node_port int, target_node_name text, target_node_port int)'],
      'Leave it out: Raft replicates each shard.'),
    (ARRAY['get_rebalance_progress()'], 'Call citus_rebalance_status.'),
    (ARRAY['citus_create_restore_point(name text)'], 'Take a backup, which is consistent over all groups.')
  ) v (signatures, instead) LOOP
    EXECUTE format('CREATE FUNCTION %s RETURNS void LANGUAGE sql AS %L', f.signature,
      format('SELECT citus_internal.refuse(true, %L, %L)', split_part(f.signature, '(', 1), f.instead));
  END LOOP;
END $$;

-- END DEFINITIONS

REVOKE ALL ON FUNCTION citus_internal.planned_moves, citus_internal.rebalance FROM PUBLIC;
GRANT EXECUTE ON FUNCTION citus_internal.planned_moves TO pg_read_all_stats;
GRANT SELECT ON citus_internal.shards, pg_dist_partition, pg_dist_shard, pg_dist_placement, pg_dist_node, pg_dist_colocation, citus_tables, citus_shards TO PUBLIC;
GRANT SELECT ON pg_dist_shard_placement, citus_stat_activity, citus_dist_stat_activity, citus_locks, citus_lock_waits, time_partitions,
  citus_internal.partition_bounds TO PUBLIC;
