package system

import (
	"slices"
	"strings"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// The typmods of sized types are by a header more than the size.
const sizeHeader = 4

// measure builds a helper function of information_schema.columns, which takes a type and its modifier. Some clients call these
// directly.
func measure(f func(typ types.OID, mod int32) (int32, bool)) function.Impl {
	return maybe(func(_ *function.Call, args []*vector.Vector, i int) (int32, bool, error) {
		n, ok := f(oid(args[0], i), loop.At[int32](args[1], i))
		return n, ok, nil
	})
}

func length(typ types.OID, mod int32) (int32, bool) {
	switch typ {
	case types.OIDBPChar, types.OIDVarchar:
		return mod - sizeHeader, mod != -1
	case types.OIDBit, types.OIDVarbit:
		return mod, mod != -1
	}
	return 0, false
}

// ofDomain takes a field of a column's type where that is a domain, or else one of the column.
func ofDomain(inType, inColumn string) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		find := func(oid types.OID) *types.Type { return c.Env.TypeByOID(oid) }
		field := func(arg int, name string) (*vector.Vector, error) {
			cols, err := record.Decode(args[arg].Bytes(i), find)
			if err != nil {
				return nil, err
			}
			return cols[slices.IndexFunc(c.Args[arg].Fields, func(f types.Field) bool { return f.Name == name })], nil
		}
		v, err := field(1, "typtype")
		switch {
		case err != nil:
			return err
		case loop.At[int16](v, 0) == int16(types.Domain):
			v, err = field(1, inType)
		default:
			v, err = field(0, inColumn)
		}
		if err == nil {
			out.Set(i, v, 0)
		}
		return err
	})
}

func information(t function.Table) {
	t["_pg_index_position(oid,int2)"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (at int32, ok bool, err error) {
		err = c.Env.Runner.Query("SELECT indkey FROM pg_catalog.pg_index WHERE indexrelid = $1", []*vector.Vector{oidParam(oid(args[0], i))},
			func(row []*vector.Vector, k int) error {
				keys, err := array.Decode(row[0].Bytes(k), types.Int2)
				if err != nil {
					return err
				}
				n := slices.Index(vector.Of[int16](keys.Elems)[:keys.N], loop.At[int16](args[1], i))
				at, ok = int32(n+1), n >= 0
				return nil
			})
		return at, ok, err
	})
	t["_pg_char_max_length(oid,int4)"] = measure(length)
	t["_pg_char_octet_length(oid,int4)"] = measure(func(typ types.OID, mod int32) (int32, bool) {
		const unlimited, widest = 1 << 30, 4
		switch typ {
		case types.OIDText, types.OIDBPChar, types.OIDVarchar:
			if mod == -1 {
				return unlimited, true
			}
			n, ok := length(typ, mod)
			return n * widest, ok
		}
		return 0, false
	})
	precisions := map[types.OID]int32{types.OIDInt2: 16, types.OIDInt4: 32, types.OIDInt8: 64, types.OIDFloat4: 24, types.OIDFloat8: 53}
	t["_pg_numeric_precision(oid,int4)"] = measure(func(typ types.OID, mod int32) (int32, bool) {
		if typ == types.OIDNumeric {
			return (mod - sizeHeader) >> 16 & 0xffff, mod != -1
		}
		n, ok := precisions[typ]
		return n, ok
	})
	t["_pg_numeric_precision_radix(oid,int4)"] = measure(func(typ types.OID, _ int32) (int32, bool) {
		if typ == types.OIDNumeric {
			return 10, true
		}
		_, ok := precisions[typ]
		return 2, ok
	})
	t["_pg_numeric_scale(oid,int4)"] = measure(func(typ types.OID, mod int32) (int32, bool) {
		switch typ {
		case types.OIDInt2, types.OIDInt4, types.OIDInt8:
			return 0, true
		case types.OIDNumeric:
			return (mod - sizeHeader) & 0xffff, mod != -1
		}
		return 0, false
	})
	t["_pg_datetime_precision(oid,int4)"] = measure(func(typ types.OID, mod int32) (int32, bool) {
		const full = 6
		switch typ {
		case types.OIDDate:
			return 0, true
		case types.OIDTime, types.OIDTimetz, types.OIDTimestamp, types.OIDTimestamptz:
			if mod < 0 {
				return full, true
			}
			return mod, true
		case types.OIDInterval:
			if mod < 0 || mod&0xffff == 0xffff {
				return full, true
			}
			return mod & 0xffff, true
		}
		return 0, false
	})
	t["_pg_truetypid(pg_attribute,pg_type)"] = ofDomain("typbasetype", "atttypid")
	t["_pg_truetypmod(pg_attribute,pg_type)"] = ofDomain("typtypmod", "atttypmod")
	t["_pg_interval_type(oid,int4)"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (string, bool, error) {
		if oid(args[0], i) != types.OIDInterval {
			return "", false, nil
		}
		_, fields, found := strings.Cut(typeName(c, types.OIDInterval, loop.At[int32](args[1], i), true), " ")
		return strings.ToUpper(fields), found, nil
	})
	t["_pg_expandarray(anyarray)"] = function.Impl{Set: func(_ *function.Call, args []*vector.Vector) (function.Rows, error) {
		elem := args[0].Type.Root().Elem
		a, err := array.Decode(args[0].Bytes(0), elem)
		if err != nil {
			return nil, err
		}
		next := 0
		return &loop.Lines{Types: []*types.Type{elem, types.Int4}, Fill: func(cols []*vector.Vector, max int) (int, error) {
			n := min(max, a.N-next)
			for k := range n {
				cols[0].Set(k, a.Elems, next)
				next++
				loop.Put(cols[1], k, int32(next))
			}
			return n, nil
		}}, nil
	}}
}
