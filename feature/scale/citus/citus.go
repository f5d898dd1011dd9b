// Package citus provides distributed tables under the names of Citus' SQL interface.
//
// Storage parameters describe a table's distribution (executor/distribution), so the extension has no tables of its own.
package citus

import (
	"embed"
	"strconv"

	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv/shard/placement"
	"datapunk/sql/function"
)

const shardCountSetting = "citus.shard_count"

//go:embed *.control citus--*.sql
var files embed.FS

// everydayMigration adds the views of activity and the functions for time partitions.
const everydayMigration = `-- APPLY DEFINITIONS
GRANT SELECT ON pg_dist_shard_placement, citus_stat_activity, citus_dist_stat_activity, citus_locks, citus_lock_waits, time_partitions,
  citus_internal.partition_bounds TO PUBLIC;`

// earlyBuildsMigration completes the installations of builds before releases 0.3 and 0.4. The earliest lack the internal schema.
// It leaves the privileges of all others alone.
const earlyBuildsMigration = `DO $$
BEGIN
  IF pg_catalog.set_config('citus_migration.new_schema', (pg_catalog.to_regnamespace('citus_internal') IS NULL)::text, true)::bool THEN
    CREATE SCHEMA citus_internal;
    GRANT USAGE ON SCHEMA citus_internal TO PUBLIC;
  END IF;
END $$;
-- APPLY DEFINITIONS
DO $$
BEGIN
  IF pg_catalog.current_setting('citus_migration.new_schema')::bool THEN
    REVOKE ALL ON FUNCTION citus_internal.planned_moves, citus_internal.rebalance FROM PUBLIC;
    GRANT EXECUTE ON FUNCTION citus_internal.planned_moves TO pg_read_all_stats;
    GRANT SELECT ON citus_internal.shards, pg_dist_partition, pg_dist_shard, pg_dist_placement, pg_dist_node, pg_dist_colocation, citus_tables, citus_shards TO PUBLIC;
  END IF;
END $$;`

func init() {
	ext.Register(ext.Extension{Name: distribution.Extension, Files: files, Migrations: []string{everydayMigration, earlyBuildsMigration}, ScriptIsCurrent: true,
		Symbol: symbol, DDL: afterDDL, Settings: []ext.Setting{
			{Name: shardCountSetting, Kind: "integer", Default: strconv.Itoa(distribution.DefaultShards), Min: 1, Max: placement.Buckets,
				About: "Sets the number of shards of a new distributed table."},
		}})
}

func symbol(name string) *function.Impl {
	var impl function.Impl
	switch name {
	case "create_distributed_table":
		impl = void(createDistributed)
	case "create_distributed_table_concurrently":
		impl = void(createDistributedConcurrently)
	case "create_reference_table":
		impl = void(createReference)
	case "undistribute_table":
		impl = void(undistribute)
	case "alter_distributed_table":
		impl = void(alterDistributed)
	case "distributed_tables":
		impl = ext.SetFunction(tableRows)
	case "groups":
		impl = ext.SetFunction(groupRows)
	case "bucket_of":
		impl = ext.Function(bucketOf)
	case "planned_moves":
		impl = ext.SetFunction(plannedMoves)
	case "rebalance":
		impl = void(rebalanceNow)
	default:
		return nil
	}
	return &impl
}

func void(run func(ext.Session, ext.Row) error) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, run(s, args) })
}

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}
