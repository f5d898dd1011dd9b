package system

import (
	"strings"

	"datapunk/catalog/access"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// accessMethods adds the index property functions, such as pg_indexam_has_property (PostgreSQL manual, 9.26).
func accessMethods(t function.Table) {
	t["pg_indexam_has_property"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (bool, bool, error) {
		m, err := indexMethod(c, oid(args[0], i))
		if m == nil {
			return false, false, err
		}
		has, known := map[string]bool{"can_order": m.Ordered, "can_unique": m.Unique, "can_multi_col": m.Several, "can_exclude": m.Excludes,
			"can_include": m.Include}[strings.ToLower(args[1].String(i))]
		return has, known, nil
	})
	phases := []string{"initializing", "scanning table", "sorting live tuples", "sorting dead tuples", "loading tuples in tree"}
	t["pg_indexam_progress_phasename"] = maybe(func(_ *function.Call, args []*vector.Vector, i int) (string, bool, error) {
		const btree = 403
		n := loop.At[int64](args[1], i)
		if loop.At[int64](args[0], i) != btree || n < 1 || int(n) > len(phases) {
			return "", false, nil
		}
		return phases[n-1], true, nil
	})
	method := func(c *function.Call, index *vector.Vector, i int) (*access.Method, error) { // nil if the relation is not an index
		am, _, err := lookup(c, "SELECT relam::int8 FROM pg_catalog.pg_class WHERE oid = $1 AND relkind IN ('i', 'I')", oidParam(oid(index, i)))
		if err != nil {
			return nil, err
		}
		return indexMethod(c, types.OID(am))
	}
	t["pg_index_has_property"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (bool, bool, error) {
		m, err := method(c, args[0], i)
		if m == nil || err != nil {
			return false, false, err
		}
		has, known := map[string]bool{"clusterable": m.Clusters, "index_scan": m.Scans, "bitmap_scan": true,
			"backward_scan": m.Backward}[strings.ToLower(args[1].String(i))]
		return has, known, nil
	})
	t["pg_index_column_has_property"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (bool, bool, error) {
		m, err := method(c, args[0], i)
		if m == nil || err != nil {
			return false, false, err
		}
		column := int64(loop.At[int32](args[1], i))
		var keys, all, option int64
		err = c.Env.Runner.Query("SELECT indnkeyatts::int8, indnatts::int8 FROM pg_catalog.pg_index WHERE indexrelid = $1",
			[]*vector.Vector{oidParam(oid(args[0], i))}, func(row []*vector.Vector, k int) error {
				keys, all = loop.At[int64](row[0], k), loop.At[int64](row[1], k)
				return nil
			})
		if err != nil || column < 1 || column > all {
			return false, false, err
		}
		key := column <= keys
		if key {
			if option, _, err = lookup(c, "SELECT indoption["+number(column-1)+"]::int8 FROM pg_catalog.pg_index WHERE indexrelid = $1", oidParam(oid(args[0], i))); err != nil {
				return false, false, err
			}
		}
		ordered := m.Ordered
		switch strings.ToLower(args[2].String(i)) {
		case "asc":
			return ordered && option&1 == 0, key, nil
		case "desc":
			return ordered && option&1 != 0, key, nil
		case "nulls_first":
			return ordered && option&2 != 0, key, nil
		case "nulls_last":
			return ordered && option&2 == 0, key, nil
		case "orderable":
			return key && ordered, true, nil
		case "distance_orderable":
			return false, true, nil
		case "returnable":
			return m.Returns, true, nil
		case "search_array":
			return key && ordered, key, nil
		case "search_nulls":
			return key && m.Nulls, key, nil
		}
		return false, false, nil
	})
	t["amvalidate"] = function.Row(func(_ *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		loop.Put(out, i, true)
		return nil
	})
}

// indexMethod returns nil if there is none with the OID.
func indexMethod(c *function.Call, am types.OID) (m *access.Method, err error) {
	if am < types.FirstUser {
		return access.Numbered(am), nil
	}
	err = c.Env.Runner.Query("SELECT amname FROM pg_catalog.pg_am WHERE oid = $1 AND amtype = 'i'", []*vector.Vector{oidParam(am)},
		func(row []*vector.Vector, k int) error {
			m = access.Methods[row[0].String(k)]
			return nil
		})
	return m, err
}
