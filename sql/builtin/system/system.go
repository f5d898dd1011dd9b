// Package system implements the functions that query or control the session and the server: sequences (PostgreSQL manual,
// 9.17), system information (9.26), administration and advisory locks (9.27), and those of 9.4 and 9.14 that depend on the
// environment.
//
// The kernels have no state, and use only function.Env. Where that has no suitable interface, they query the system catalogs
// through Env.Runner.
//
// Invariant: for an object that does not exist, a function returns null or raises PostgreSQL's error. It never invents a
// result.
package system

import (
	"net/netip"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/internal/version"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/network"
	"datapunk/types/vector"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	sessions(t)
	settings(t)
	administration(t)
	sequences(t)
	largeObjects(t)
	privileges(t)
	definitions(t)
	registers(t)
	uuids(t)
	inputChecks(t)
	t["currtid_byrelname"] = maybe(latest)
	descriptions(t)
	sizes(t)
	locks(t)
	transactions(t)
	snapshots(t)
	files(t)
	partitions(t)
	encodings(t)
	ascii(t)
	versions(t)
	elsewhere(t)
	wrapper(t)
	acls(t)
	values(t)
	routines(t)
	states(t)
	statistics(t)
	objects(t)
	accessMethods(t)
	maintenance(t)
	nothing(t)
	replication(t)
	information(t)
	send(t)
	cstrings(t)
	modifiers(t)
	return t
}

// value is a kernel without arguments.
func value[R any](f func(c *function.Call) R) function.Impl {
	return function.Map0C(func(c *function.Call) (R, error) { return f(c), nil })
}

// void is a kernel that has only an effect.
func void(f func(c *function.Call, args []*vector.Vector, i int) error) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, _ *vector.Vector) error { return f(c, args, i) })
}

// maybe is a kernel that may give null.
func maybe[R any](f func(c *function.Call, args []*vector.Vector, i int) (R, bool, error)) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		r, ok, err := f(c, args, i)
		switch {
		case err != nil:
			return err
		case !ok:
			out.SetNull(i)
		default:
			if s, text := any(r).(string); text {
				out.SetString(i, s)
			} else {
				loop.Put(out, i, r)
			}
		}
		return nil
	})
}

// oid is row i's object number.
func oid(v *vector.Vector, i int) types.OID { return types.OID(loop.At[int64](v, i)) }

// lookup runs a catalog query with one parameter, and returns its single number.
func lookup(c *function.Call, sql string, param *vector.Vector) (n int64, ok bool, err error) {
	err = c.Env.Runner.Query(sql, []*vector.Vector{param}, func(row []*vector.Vector, i int) error {
		if row[0].Null(i) {
			return nil
		}
		n, ok = loop.At[int64](row[0], i), true
		return nil
	})
	return n, ok, err
}

func textParam(s string) *vector.Vector     { return vector.Value(types.Text, s) }
func oidParam(oid types.OID) *vector.Vector { return vector.Value(types.Oid, int64(oid)) }

func sessions(t function.Table) {
	t["current_user"] = value(func(c *function.Call) string { return c.Env.Names.CurrentUser() })
	t["session_user"] = value(func(c *function.Call) string { return c.Env.Names.SessionUser() })
	t["system_user()"] = maybe(func(c *function.Call, _ []*vector.Vector, _ int) (string, bool, error) {
		name := c.Env.Names.SystemUser()
		return name, name != "", nil
	})
	t["current_database"] = value(func(c *function.Call) string { return c.Env.Names.Database() })
	t["current_schema"] = maybe(func(c *function.Call, _ []*vector.Vector, _ int) (string, bool, error) {
		if err := c.Env.Names.MakeCurrentSchema(c.Env.Context); err != nil {
			return "", false, err
		}
		for _, oid := range c.Env.Names.SearchPath(false) {
			if name, ok := c.Env.Names.SchemaName(oid); ok {
				return name, true, nil
			}
		}
		return "", false, nil
	})
	t["current_schemas"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		if err := c.Env.Names.MakeCurrentSchema(c.Env.Context); err != nil {
			return err
		}
		path := c.Env.Names.SearchPath(loop.At[bool](args[0], i))
		list := vector.New(types.Name, len(path))
		n := 0
		for _, oid := range path {
			if name, ok := c.Env.Names.SchemaName(oid); ok {
				list.SetString(n, name)
				n++
			}
		}
		out.SetBytes(i, array.FromVector(types.OIDName, list, n))
		return nil
	})
	t["pgsql_version"] = function.Map0C(func(c *function.Call) (string, error) {
		v := c.Env.Format.Level.Version()
		return "PostgreSQL " + v + " (Datapunk " + version.Number + ") on " + platform.Triple() + ", compiled by go, 64-bit", nil
	})
	t["pg_backend_pid"] = value(func(c *function.Call) int32 { return c.Env.Activity.PID() })
	t["pg_cancel_backend"] = function.Map1C(func(c *function.Call, pid int32) (bool, error) { return c.Env.Activity.Cancel(pid) })
	t["pg_terminate_backend"] = function.Map2C(func(c *function.Call, pid int32, timeout int64) (bool, error) {
		if timeout < 0 {
			return false, pgerr.New(pgerr.NumericValueOutOfRange, "\"timeout\" must not be negative")
		}
		if signaled, err := c.Env.Activity.Terminate(pid); !signaled || err != nil || timeout == 0 {
			return signaled, err
		}
		return c.Env.Activity.AwaitExit(pid, timeout)
	})
	t["pg_blocking_pids"] = function.Row(pids)
	t["pg_isolation_test_session_is_blocked"] = function.Row(blockedByAny)
	t["pg_safe_snapshot_blocking_pids"] = function.Row(func(_ *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		out.SetBytes(i, array.FromVector(types.OIDInt4, vector.New(types.Int4, 0), 0))
		return nil
	})
	t["pg_postmaster_start_time"] = value(func(c *function.Call) int64 { return c.Env.Activity.StartTime() })
	t["pg_conf_load_time"] = value(func(c *function.Call) int64 { return c.Env.Activity.ReloadTime() })
	t["pg_is_in_recovery"] = value(func(c *function.Call) bool { return c.Env.Activity.IsFollower() })
	t["pg_jit_available"] = value(func(*function.Call) bool { return false })
	t["pg_trigger_depth"] = value(func(c *function.Call) int32 { return c.Env.Routines.TriggerDepth() })
	t["pg_notification_queue_usage"] = value(func(c *function.Call) float64 { return c.Env.Activity.NotificationQueueUsage() })
	t["pg_reload_conf"] = value(func(c *function.Call) bool { return c.Env.Activity.Reload() })
	t["pg_my_temp_schema"] = value(func(c *function.Call) int64 { return tempSchema(c) })
	t["pg_is_other_temp_schema"] = function.Map1C(func(c *function.Call, schema int64) (bool, error) {
		name, ok := c.Env.Names.SchemaName(types.OID(schema))
		return ok && isTemp(name) && schema != tempSchema(c), nil
	})
	for name, end := range map[string]func(function.Activity) netip.AddrPort{
		"inet_client": function.Activity.ClientAddress, "inet_server": function.Activity.ServerAddress} {
		t[name+"_addr"] = maybe(func(c *function.Call, _ []*vector.Vector, _ int) (string, bool, error) {
			if a := end(c.Env.Activity); a.IsValid() {
				return string(network.FromIP(a.Addr()).Form()), true, nil
			}
			return "", false, nil
		})
		t[name+"_port"] = maybe(func(c *function.Call, _ []*vector.Vector, _ int) (int32, bool, error) {
			a := end(c.Env.Activity)
			return int32(a.Port()), a.IsValid(), nil
		})
	}
	t["pg_export_snapshot"] = maybe(func(c *function.Call, _ []*vector.Vector, _ int) (string, bool, error) {
		name, err := c.Env.Activity.Export()
		return name, err == nil, err
	})
	t["pg_notify"] = void(func(c *function.Call, args []*vector.Vector, i int) error {
		channel, payload := "", ""
		if !args[0].Null(i) {
			channel = args[0].String(i)
		}
		if !args[1].Null(i) {
			payload = args[1].String(i)
		}
		return c.Env.Activity.Notify(strings.Clone(channel), strings.Clone(payload)) // which keeps them
	})
	nothing := void(func(*function.Call, []*vector.Vector, int) error { return nil })
	t["pg_stat_force_next_flush"], t["pg_stat_reset_slru"] = nothing, resetShared("slru")
	t["pg_stat_clear_snapshot"] = void(func(c *function.Call, _ []*vector.Vector, _ int) error {
		c.Env.State.ClearStatsSnapshot()
		return nil
	})
	t["pg_stat_reset_shared"] = void(func(c *function.Call, args []*vector.Vector, i int) error {
		if args[0].Null(i) {
			return resetTargets(c, sharedTargets)
		}
		return c.Env.State.ResetServer(args[0].String(i))
	})
	t["pg_stat_reset"] = void(func(c *function.Call, _ []*vector.Vector, _ int) error {
		c.Env.State.ResetCounters(0)
		return nil
	})
	t["pg_stat_reset_single_table_counters"] = void(func(c *function.Call, args []*vector.Vector, i int) error {
		if relation := oid(args[0], i); relation != 0 {
			c.Env.State.ResetCounters(relation)
		}
		return nil
	})
	t["pg_stat_reset_single_function_counters"] = void(func(c *function.Call, args []*vector.Vector, i int) error {
		c.Env.State.ResetCalls(oid(args[0], i))
		return nil
	})
}

func isTemp(name string) bool { return len(name) > 8 && name[:8] == "pg_temp_" }

// tempSchema is the session's temporary schema, 0 if it has none.
func tempSchema(c *function.Call) int64 {
	for _, oid := range c.Env.Names.SearchPath(true) {
		if name, ok := c.Env.Names.SchemaName(oid); ok && isTemp(name) {
			return int64(oid)
		}
	}
	return 0
}

// blockedByAny reports whether a session waits for one of a list: PostgreSQL's isolation
// tester asks it.
func blockedByAny(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	list, err := array.Decode(args[1].Bytes(i), types.Int4)
	if err != nil {
		return err
	}
	blocked := false
	for _, pid := range c.Env.Activity.BlockedBy(loop.At[int32](args[0], i)) {
		blocked = blocked || slices.Contains(vector.Of[int32](list.Elems)[:list.N], pid)
	}
	vector.Of[bool](out)[i] = blocked
	return nil
}

func pids(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	list := c.Env.Activity.BlockedBy(loop.At[int32](args[0], i))
	v := vector.New(types.Int4, len(list))
	copy(vector.Of[int32](v), list)
	out.SetBytes(i, array.FromVector(types.OIDInt4, v, len(list)))
	return nil
}
