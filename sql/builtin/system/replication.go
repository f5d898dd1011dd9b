package system

import (
	"strings"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// The functions for the change stream, slots, origins and subscriptions. The session implements them (function.Replication).
const (
	replicationRows = `pg_current_wal_lsn pg_current_wal_insert_lsn pg_current_wal_flush_lsn pg_switch_wal pg_walfile_name pg_walfile_name_offset
		pg_promote pg_last_wal_receive_lsn pg_last_wal_replay_lsn pg_last_xact_replay_timestamp
		pg_control_system pg_control_checkpoint pg_control_init pg_control_recovery pg_get_wal_replay_pause_state
		pg_is_wal_replay_paused pg_wal_replay_pause pg_wal_replay_resume pg_get_replica_identity_index
		pg_logical_emit_message_text pg_logical_emit_message_bytea
		pg_create_logical_replication_slot pg_create_physical_replication_slot pg_drop_replication_slot pg_replication_slot_advance
		pg_copy_logical_replication_slot_a pg_copy_logical_replication_slot_b pg_copy_logical_replication_slot_c
		pg_stat_get_replication_slot pg_stat_reset_replication_slot pg_stat_get_subscription_stats pg_stat_reset_subscription_stats
		pg_replication_origin_create pg_replication_origin_drop pg_replication_origin_oid pg_replication_origin_advance pg_replication_origin_progress
		pg_replication_origin_session_setup pg_replication_origin_session_reset pg_replication_origin_session_is_setup
		pg_replication_origin_session_progress pg_replication_origin_xact_setup pg_replication_origin_xact_reset`
	replicationSets = `pg_get_replication_slots pg_stat_get_wal_senders pg_stat_get_subscription pg_show_replication_origin_status
		pg_logical_slot_get_changes pg_logical_slot_get_binary_changes pg_logical_slot_peek_changes pg_logical_slot_peek_binary_changes`
)

func replication(t function.Table) {
	for _, source := range strings.Fields(replicationSets) {
		t[source] = function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
			list, err := replicate(c, source, args, 0)
			return rows(c, list), err
		}}
	}
	for _, source := range strings.Fields(replicationRows) {
		t[source] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			list, err := replicate(c, source, args, i)
			if err == nil && c.Return != types.VoidType {
				putRow(c, out, i, list[0])
			}
			return err
		})
	}
	t["pg_create_logical_replication_slot(name,name,bool,bool,bool)"] = t["pg_create_logical_replication_slot"]
	t["pg_logical_emit_message(bool,text,text,bool)"] = t["pg_logical_emit_message_text"]
	t["pg_logical_emit_message(bool,text,bytea,bool)"] = t["pg_logical_emit_message_bytea"]
	t["pg_get_publication_tables(_text)"] = function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		list, err := replicate(c, "pg_get_publication_tables", args, 0)
		return rows(c, list), err
	}}
}

// replicate calls the session with the arguments of row i.
func replicate(c *function.Call, source string, args []*vector.Vector, i int) ([][]any, error) {
	values := make([]any, len(args))
	for k, v := range args {
		switch {
		case v.Null(i):
		case v.Type.IsArray():
			texts, _, err := array.Texts(v, i)
			if values[k] = texts; err != nil {
				return nil, err
			}
		case v.Phys() == types.Bool:
			values[k] = loop.At[bool](v, i)
		case v.Phys() == types.Bytes:
			values[k] = strings.Clone(v.String(i))
		case v.Phys() == types.Int32:
			values[k] = int64(loop.At[int32](v, i))
		default:
			values[k] = loop.At[int64](v, i)
		}
	}
	return c.Env.Replication.Call(source, values)
}

// putRow writes a function's result: a single value, or a record of its OUT parameters.
func putRow(c *function.Call, out *vector.Vector, i int, row []any) {
	var cols []*vector.Vector
	for k, m := range c.Func.Modes {
		if m == 'o' {
			v := vector.New(c.Func.AllArgs[k], 1)
			put(v, 0, row[len(cols)])
			cols = append(cols, v)
		}
	}
	if cols == nil {
		put(out, i, row[0])
	} else {
		out.SetBytes(i, record.Append(nil, cols, 0))
	}
}
