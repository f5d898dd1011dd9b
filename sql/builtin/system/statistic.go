package system

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// The pg_stat_get_* functions, by result type. A counter that is not maintained is 0, or null for a time, as in PostgreSQL with
// tracking off.
const (
	relationCounters = `numscans tuples_returned tuples_fetched tuples_inserted tuples_updated tuples_deleted tuples_hot_updated
		live_tuples dead_tuples mod_since_analyze ins_since_vacuum blocks_fetched blocks_hit vacuum_count autovacuum_count analyze_count
		autoanalyze_count xact_numscans xact_tuples_returned xact_tuples_fetched xact_tuples_inserted xact_tuples_updated
		xact_tuples_deleted xact_tuples_hot_updated xact_blocks_fetched xact_blocks_hit`
	databaseCounters = `db_xact_commit db_xact_rollback db_blocks_fetched db_blocks_hit db_tuples_returned db_tuples_fetched
		db_tuples_inserted db_tuples_updated db_tuples_deleted db_conflict_tablespace db_conflict_lock db_conflict_snapshot
		db_conflict_bufferpin db_conflict_startup_deadlock db_conflict_all db_temp_files db_temp_bytes db_deadlocks db_sessions
		db_sessions_abandoned db_sessions_fatal db_sessions_killed`
	serverCounters = `bgwriter_timed_checkpoints bgwriter_requested_checkpoints bgwriter_buf_written_checkpoints bgwriter_buf_written_clean
		bgwriter_maxwritten_clean buf_written_backend buf_fsync_backend buf_alloc`
	times = `last_vacuum_time last_autovacuum_time last_analyze_time last_autoanalyze_time db_checksum_last_failure db_stat_reset_time
		bgwriter_stat_reset_time snapshot_timestamp`
	// spans are durations, which are counted in µs and shown in ms.
	spans = `db_blk_read_time db_blk_write_time db_session_time db_active_time db_idle_in_transaction_time checkpoint_write_time checkpoint_sync_time`
)

// counted returns the object whose counter is requested. Server-wide counters have no argument.
func counted(args []*vector.Vector, i int) types.OID {
	if len(args) == 0 {
		return 0
	}
	return oid(args[0], i)
}

// counter returns the kernel of a count.
func counter(name string) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		n, _ := c.Env.State.Counter(name, counted(args, i))
		putNumber(out, i, n)
		return nil
	})
}

// spanCounter returns the kernel of a span of time.
func spanCounter(name string) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		n, _ := c.Env.State.Counter(name, counted(args, i))
		loop.Put(out, i, float64(n)/1000)
		return nil
	})
}

// timeCounter returns the kernel of a time, which is null until the event has occurred.
func timeCounter(name string) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		if at, ok := c.Env.State.Counter(name, counted(args, i)); ok {
			putNumber(out, i, at)
		} else {
			out.SetNull(i)
		}
		return nil
	})
}

func statistics(t function.Table) {
	for _, list := range []string{relationCounters, databaseCounters, serverCounters} {
		for _, name := range strings.Fields(list) {
			t["pg_stat_get_"+name] = counter(name)
		}
	}
	for _, name := range strings.Fields(spans) {
		t["pg_stat_get_"+name] = spanCounter(name)
	}
	t["pg_stat_get_db_numbackends"] = counter("db_numbackends")
	null := function.Row(func(_ *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		out.SetNull(i)
		return nil
	})
	for _, name := range strings.Fields(times) {
		t["pg_stat_get_"+name] = timeCounter(name)
	}
	newerStatistics(t)
	t["pg_stat_get_db_checksum_failures"] = null
	for _, kind := range []string{"function_", "xact_function_"} { // null for a function that was not called
		for _, what := range []string{"calls", "total_time", "self_time"} {
			t["pg_stat_get_"+kind+what] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
				n, ok := c.Env.State.Counter(kind+what, oid(args[0], i))
				switch {
				case !ok:
					out.SetNull(i)
				case what == "calls":
					putNumber(out, i, n)
				default:
					loop.Put(out, i, float64(n)/1000)
				}
				return nil
			})
		}
	}
	number, text, time := types.Int8, types.Text, types.Timestamptz
	for name, columns := range map[string][]*types.Type{
		"pg_stat_get_wal":      {number, number, types.NumericType, number, number, number, types.Float8, types.Float8, time},
		"pg_stat_get_archiver": {number, text, time, number, text, time, time},
	} {
		t[name] = Told(name, columns...)
	}
	t["pg_stat_have_stats"] = function.Map3C(func(c *function.Call, kind string, database, object int64) (bool, error) {
		here := types.OID(database) == c.Env.Names.DatabaseOID()
		switch kind {
		case "archiver", "bgwriter", "checkpointer", "io", "slru", "wal":
			return true, nil
		case "database":
			return here && object == 0, nil
		case "relation":
			_, found := c.Env.Names.Visible("relation", types.OID(object))
			return here && found, nil
		case "function":
			_, called := c.Env.State.Counter("function_calls", types.OID(object))
			return here && called, nil
		case "replslot", "subscription":
			return false, nil
		}
		return false, pgerr.Newf(pgerr.InvalidParameterValue, "invalid statistics kind: \"%s\"", kind)
	})
}

// Told returns the kernel of a function whose single row the session supplies.
func Told(name string, columns ...*types.Type) function.Impl {
	return function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		list, err := c.Env.State.List(name, nil)
		if err != nil {
			return err
		}
		cols := make([]*vector.Vector, len(columns))
		for k, column := range columns {
			cols[k] = vector.New(column, 1)
			put(cols[k], 0, list[0][k])
		}
		out.SetBytes(i, record.Append(nil, cols, 0))
		return nil
	})
}

// empty lists the set-returning functions for features that do not exist here. They return no rows.
const empty = `pg_stat_get_wal_receiver
	pg_get_shmem_allocations pg_get_backend_memory_contexts pg_stat_get_recovery_prefetch
	 pg_get_multixact_members pg_get_wal_resource_managers
	pg_ls_waldir pg_ls_archive_statusdir pg_ls_tmpdir_noargs pg_ls_logicalsnapdir pg_ls_logicalmapdir`

// absent are the functions that are null for the same reason.
const absent = `pg_last_committed_xact pg_xact_commit_timestamp`

func nothing(t function.Table) {
	for _, key := range strings.Fields(empty) {
		t[key] = function.Impl{Set: func(*function.Call, []*vector.Vector) (function.Rows, error) { return nil, nil }}
	}
	null := function.Row(func(_ *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		out.SetNull(i)
		return nil
	})
	for _, key := range strings.Fields(absent) {
		t[key] = null
	}
}
