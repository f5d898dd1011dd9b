// Package timescaledb provides TimescaleDB's SQL interface.
//
// A hypertable is a table with automatic range partitions (catalog/partition). A continuous aggregate is a materialized view that is
// refreshed bucket by bucket from an invalidation log (decision 074). Storage parameters describe all of them.
package timescaledb

import (
	"embed"
	"fmt"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
)

const extension, internalSchema = "timescaledb", "_timescaledb_functions"

//go:embed *.control *.sql
var files embed.FS

//go:embed migration/1.sql
var firstMigration string

//go:embed migration/2.sql
var secondMigration string

//go:embed migration/3.sql
var thirdMigration string

//go:embed migration/4.sql
var fourthMigration string

// Applications such as Zabbix read it to learn whether compression is available.
var license = ext.Setting{Name: "timescaledb.license", Kind: "string", Default: "timescale", Context: "internal",
	About: "Names the edition of TimescaleDB whose functions are available. It says nothing about Datapunk's license."}

func init() {
	bind.RegisterGroupRewrite(gapfillSymbol, rewriteGapfill)
	ext.Register(ext.Extension{Name: extension, Files: files, Kinds: objectKinds, Symbol: symbol, Expand: withOverloads, Jobs: listJobs, DDL: afterDDL, Metrics: []ext.MetricSet{metrics},
		Migrations:      []string{firstMigration, secondMigration, thirdMigration, fourthMigration},
		ScriptIsCurrent: true, RequiredMigrations: 3,
		Settings: []ext.Setting{license, maxRestoreSize, restoring, followDeletions, defaultInterval}, CheckSetting: checkSetting, Health: health, Start: newJobSlots, Utility: utilityHook})
}

func symbol(name string) *function.Impl {
	var impl function.Impl
	switch name {
	case "ts_bucket":
		impl = function.Impl{Eval: timeBucket, CanRaise: true, Foldable: true, Monotonic: true}
	case gapfillSymbol, "ts_locf", "ts_interpolate":
		impl = function.Row(misplaced)
	case "ts_gapfill_series":
		impl.Set = gapfillSeries
	case "ts_locf_window":
		impl.Window = func(*function.Call) (function.Windower, error) { return &locf{}, nil }
	case "ts_interpolate_window":
		impl.Window = func(c *function.Call) (function.Windower, error) { return &interpolator{call: c}, nil }
	case "ts_first":
		impl.Eval, impl.Agg, impl.Bookend = ext.Uncallable.Eval, newBookend(-1), -1
	case "ts_last":
		impl.Eval, impl.Agg, impl.Bookend = ext.Uncallable.Eval, newBookend(1), 1
	case "ts_histogram":
		impl.Eval, impl.Agg = ext.Uncallable.Eval, func(c *function.Call) (function.Aggregator, error) { return &histogram{call: c}, nil }
	case "ts_final":
		impl = ext.Uncallable
	case "ts_create_hypertable":
		impl = whenMigrated(func(s ext.Session, a ext.Row) (any, error) {
			o := hypertableOptions{column: a.Text(1), width: a.Text(2), index: a.Bool(3), ifNotExists: a.Bool(4), migrate: a.Bool(5)}
			if len(a) > 6 {
				o.hashColumn, o.hashCount = a.Text(6), a.Int(7)
			}
			if len(a) > 8 {
				o.schema, o.prefix = a.Text(8), a.Text(9)
			}
			return createHypertable(s, a.Text(0), o)
		})
	case "ts_set_chunk_interval":
		impl = whenMigrated(func(s ext.Session, a ext.Row) (any, error) { return nil, setChunkInterval(s, a.Text(0), a.Text(1)) })
	case "ts_chunk_ranges":
		impl = ext.SetFunction(chunkRanges)
	case "ts_show_chunks":
		impl.Set = withCutoffs(showChunks)
	case "ts_drop_chunks":
		impl.Set = withCutoffs(dropChunks)
	case "ts_drop_chunk":
		impl = ext.Function(dropChunk)
	case "ts_lock_to_attach":
		impl = ext.Function(lockToAttach)
	case "ts_has_new_defaults": // for callers from release 0.5
		impl = ext.Function(func(ext.Session, ext.Row) (any, error) { return true, nil })
	case "ts_check_job":
		impl = ext.Function(checkJob)
	case "ts_job_runs":
		impl = ext.SetFunction(jobRuns)
	case "ts_reload_jobs":
		impl = ext.Trigger(jobChanged)
	case "ts_job_status":
		impl = ext.SetFunction(jobStatus)
	case "ts_run_job":
		impl = whenMigrated(runJobNow)
	case "ts_refresh":
		impl = function.Row(refreshAggregate)
	case "ts_refresh_view":
		impl = whenMigrated(refreshView)
	case "ts_begin_refresh_policy":
		impl = whenMigrated(beginRefreshPolicy)
	case "ts_run_refresh_policy":
		impl = whenMigrated(runRefreshPolicy)
	case "ts_watermark":
		impl = function.Row(watermark)
	case "ts_buckets_edited":
		impl = ext.Function(bucketsEdited)
	case "ts_follow":
		impl = ext.Function(followNow)
	case "ts_dump_state":
		impl = ext.Function(dumpState)
	case "ts_divert_buckets":
		impl = ext.Trigger(divertBuckets)
	case "ts_import_state":
		impl = ext.Function(importState)
	case "ts_cutoff":
		impl = ext.Function(cutoffText)
	case "ts_set_compressed":
		impl = whenMigrated(compressChunk)
	case "ts_layout_columns":
		impl = ext.SetFunction(layoutColumns)
	default:
		return nil
	}
	impl.Concurrent = impl.Foldable || impl.Agg != nil
	return &impl
}

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

func notice(s ext.Session, format string, args ...any) {
	s.Notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: fmt.Sprintf(format, args...)})
}

func warn(s ext.Session, warning *pgerr.Error) {
	warning.Severity = "WARNING"
	s.Notice(warning)
}

// whenMigrated is ext.Function for a routine that needs the required migrations. Queries and dumps work without them.
func whenMigrated(fn func(ext.Session, ext.Row) (any, error)) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		if _, err := ext.Installed(s, extension); err != nil {
			return nil, err
		}
		return fn(s, args)
	})
}

// run runs statements as the current role.
func run(s ext.Session, statements ...string) error {
	for _, sql := range statements {
		if _, err := s.Run(ext.Query{SQL: sql}); err != nil {
			return err
		}
	}
	return nil
}

// runAs runs a statement as a role whose privileges the current one has, and keeps the search path for that role's functions.
func runAs(s ext.Session, role types.OID, sql string) error {
	setPath := safesql.Format("SELECT set_config('search_path', %s, true)", safesql.Literal(s.Setting("search_path"))).String()
	return s.As(role, func() error { return run(s, setPath, sql) })
}

// withOverloads appends the declarations that differ only in their types to the script.
func withOverloads(script string) string {
	declare := func(signature, result, symbol, attributes string) {
		script += fmt.Sprintf("CREATE FUNCTION @extschema@.%s RETURNS %s AS 'MODULE_PATHNAME', '%s' LANGUAGE C PARALLEL SAFE %s;\n", signature, result, symbol, attributes)
	}
	for i, t := range []string{"int2", "int4", "int8", "date", "timestamp", "timestamptz", "uuid"} {
		width, result := "interval", t
		if i < 3 {
			width = t
		} else if t == "uuid" {
			result = "timestamptz"
		}
		head := "(bucket_width " + width + ", ts " + t
		declare("time_bucket"+head+")", result, "ts_bucket", "IMMUTABLE STRICT")
		declare("time_bucket"+head+`, "offset" `+width+")", result, "ts_bucket", "IMMUTABLE STRICT")
		if width != t {
			declare("time_bucket"+head+", origin "+result+")", result, "ts_bucket", "IMMUTABLE STRICT")
		}
		if result == "timestamptz" {
			declare("time_bucket"+head+`, timezone text, origin timestamptz = NULL, "offset" interval = NULL)`, result, "ts_bucket", "IMMUTABLE")
		}
		bounds := ", start " + t + " = NULL, finish " + t + " = NULL)"
		if t != "uuid" {
			declare("time_bucket_gapfill"+head+bounds, t, gapfillSymbol, "STABLE")
		}
		if t == "timestamptz" {
			declare("time_bucket_gapfill"+head+", timezone text"+bounds, t, gapfillSymbol, "STABLE")
		}
	}
	for _, t := range []string{"int2", "int4", "int8", "float4", "float8"} {
		declare("interpolate(value "+t+", prev record = NULL, next record = NULL)", t, "ts_interpolate", "STABLE")
	}
	return script
}
