package system

import (
	"encoding/json"
	"net/netip"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/network"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// rows gives prepared rows; a value is put as its column's layout wants it.
func rows(c *function.Call, list [][]any) function.Rows {
	var cols []*types.Type
	for i, m := range c.Func.Modes {
		if m == 'o' || m == 'b' || m == 't' {
			cols = append(cols, c.Func.AllArgs[i])
		}
	}
	if cols == nil {
		cols = []*types.Type{c.Return}
	}
	return &loop.Lines{Types: cols, Fill: func(out []*vector.Vector, max int) (int, error) {
		n := min(max, len(list))
		for k, row := range list[:n] {
			for i := range out {
				put(out[i], k, row[i])
			}
		}
		list = list[n:]
		return n, nil
	}}
}

// put writes a value: nil, bool, a number, a text, an address, or a list of texts or OIDs.
func put(v *vector.Vector, i int, value any) {
	switch x := value.(type) {
	case nil:
		v.SetNull(i)
	case bool:
		loop.Put(v, i, x)
	case string:
		v.SetString(i, x)
	case netip.Addr:
		v.SetBytes(i, network.FromIP(x).Form())
	case int:
		putNumber(v, i, int64(x))
	case int32:
		putNumber(v, i, int64(x))
	case int64:
		putNumber(v, i, x)
	case types.OID:
		putNumber(v, i, int64(x))
	case float64:
		loop.Put(v, i, x)
	case datetime.Interval:
		loop.Put(v, i, x)
	case numeric.Decimal:
		loop.Put(v, i, x)
	case []string:
		e := vector.New(v.Type.Elem, len(x))
		for k, s := range x {
			e.SetString(k, s)
		}
		v.SetBytes(i, array.FromVector(v.Type.Elem.OID, e, len(x)))
	case []*string:
		e := vector.New(v.Type.Elem, len(x))
		for k, s := range x {
			if s == nil {
				e.SetNull(k)
			} else {
				e.SetString(k, *s)
			}
		}
		v.SetBytes(i, array.FromVector(v.Type.Elem.OID, e, len(x)))
	case []bool:
		e := vector.New(v.Type.Elem, len(x))
		for k, b := range x {
			loop.Put(e, k, b)
		}
		v.SetBytes(i, array.FromVector(v.Type.Elem.OID, e, len(x)))
	case []int16:
		e := vector.New(v.Type.Elem, len(x))
		copy(vector.Of[int16](e), x)
		v.SetBytes(i, array.Append(nil, v.Type.Elem.OID, []array.Dim{{Length: int32(len(x))}}, e, vector.Sequence(nil, len(x))))
	case []types.OID:
		e := vector.New(v.Type.Elem, len(x))
		for k, n := range x {
			putNumber(e, k, int64(n))
		}
		v.SetBytes(i, array.FromVector(v.Type.Elem.OID, e, len(x)))
	}
}

func putNumber(v *vector.Vector, i int, n int64) {
	switch v.Phys() {
	case types.Int16:
		loop.Put(v, i, int16(n))
	case types.Int32:
		loop.Put(v, i, int32(n))
	case types.Int64:
		loop.Put(v, i, n)
	case types.Float64:
		loop.Put(v, i, float64(n))
	}
}

// listed names the set-returning functions whose rows the session supplies.
var listed = []string{"pg_partition_tree", "pg_partition_ancestors", "pg_stat_get_activity", "pg_lock_status", "pg_cursor", "pg_prepared_statement", "show_all_settings", "show_all_file_settings", "pg_hba_file_rules", "pg_ident_file_mappings",
	"pg_available_extensions", "pg_available_extension_versions", "pg_config", "pg_stat_get_backend_idset", "pg_stat_get_slru",
	"pg_listening_channels", "pg_prepared_xact", "pg_extension_update_paths", "pg_get_catalog_foreign_keys", "pg_tablespace_databases",
	"pg_event_trigger_ddl_commands", "pg_event_trigger_dropped_objects", "pg_get_publication_tables", "pg_stat_get_progress_info"}

// Listed returns the kernel of a set-returning function whose rows the session supplies.
func Listed(source string) function.Impl {
	return function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		var arg any
		if len(args) > 0 && !args[0].Null(0) {
			switch args[0].Phys() {
			case types.Bool:
				arg = loop.At[bool](args[0], 0)
			case types.Int64:
				arg = loop.At[int64](args[0], 0)
			case types.Bytes:
				arg = args[0].String(0)
			default:
				arg = int64(loop.At[int32](args[0], 0))
			}
		}
		list, err := c.Env.State.List(source, arg)
		if err != nil {
			return nil, err
		}
		return rows(c, list), nil
	}}
}

func states(t function.Table) {
	for _, source := range listed {
		t[source] = Listed(source)
	}
	for place, source := range []string{"pg_event_trigger_table_rewrite_oid", "pg_event_trigger_table_rewrite_reason"} {
		t[source] = function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
			list, err := c.Env.State.List(source, nil)
			if err == nil {
				put(out, i, list[0][place])
			}
			return err
		})
	}
	t["pg_relation_is_publishable"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (bool, bool, error) {
		list, err := c.Env.State.List("pg_relation_is_publishable", loop.At[int64](args[0], i))
		return len(list) > 0 && list[0][0].(bool), len(list) > 0, err
	})
	t["pg_stats_ext_mcvlist_items"] = function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		list, err := commonItems(c, args[0].Bytes(0))
		return rows(c, list), err
	}}
	t["pg_sequence_parameters"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		return c.Env.Runner.Query("SELECT ROW(seqstart, seqmin, seqmax, seqincrement, seqcycle, seqcache, seqtypid) FROM pg_catalog.pg_sequence WHERE seqrelid = $1",
			[]*vector.Vector{oidParam(oid(args[0], i))}, func(row []*vector.Vector, k int) error {
				out.Set(i, row[0], k)
				return nil
			})
	})
	t["pg_partition_root"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (int64, bool, error) {
		list, err := c.Env.State.List("pg_partition_ancestors", loop.At[int64](args[0], i))
		if err != nil || len(list) == 0 {
			return 0, false, err
		}
		return int64(list[len(list)-1][0].(types.OID)), true, nil
	})
	t["pg_sequence_last_value"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (int64, bool, error) {
		return c.Env.Sequences.State(types.OID(oid(args[0], i)))
	})
	t["current_query"] = maybe(func(c *function.Call, _ []*vector.Vector, _ int) (string, bool, error) {
		list, err := c.Env.State.List("current_query", nil)
		if err != nil || len(list) == 0 {
			return "", false, err
		}
		return list[0][0].(string), true, nil
	})
	// pg_stat_get_backend_* show a field of one session.
	for name, column := range map[string]int{"pid": 1, "dbid": 0, "userid": 2, "activity": 5, "wait_event_type": 6, "wait_event": 7,
		"xact_start": 8, "activity_start": 9, "start": 10, "client_addr": 12, "client_port": 14} {
		t["pg_stat_get_backend_"+name] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			list, err := c.Env.State.List("pg_stat_get_activity", int64(loop.At[int32](args[0], i)))
			if err != nil {
				return err
			}
			if len(list) == 0 {
				out.SetNull(i)
				return nil
			}
			put(out, i, list[0][column])
			return nil
		})
	}
}

// commonItems are the combinations of values in a pg_mcv_list, as texts.
func commonItems(c *function.Call, data []byte) ([][]any, error) {
	var common desc.CommonLists
	if err := json.Unmarshal(data, &common); err != nil {
		return nil, pgerr.New(pgerr.InvalidTextRepresentation, "cannot accept a value of type pg_mcv_list")
	}
	columns := make([]*array.Array, len(common.Values))
	for i, v := range common.Values {
		elem, _, _ := array.Header(v)
		a, err := array.Decode(v, c.Env.Names.TypeByOID(elem))
		if err != nil {
			return nil, err
		}
		columns[i] = a
	}
	var list [][]any
	for k := range common.Frequencies {
		texts, nulls := make([]*string, len(columns)), make([]bool, len(columns))
		for i, a := range columns {
			if nulls[i] = a.Elems.Null(k); !nulls[i] {
				texts[i] = new(string(format.AppendText(nil, c.Env.Format, a.Elems, k)))
			}
		}
		list = append(list, []any{k, texts, nulls, common.Frequencies[k], common.Base[k]})
	}
	return list, nil
}
