package system

import (
	"strings"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// readers lists the type input functions (PostgreSQL manual, 38.13). Those in the second list take a type modifier as their
// third argument.
const (
	readers = `aclitemin boolin box_in byteain cash_in charin cidin cidr_in circle_in date_in float4in float8in
inet_in int2in int2vectorin int4in int8in json_in jsonb_in jsonpath_in line_in lseg_in macaddr8_in
macaddr_in namein oidin oidvectorin path_in pg_lsn_in pg_snapshot_in point_in poly_in regclassin regcollationin
regnamespacein regoperatorin regoperin regprocedurein regprocin regrolein regtypein textin tidin tsqueryin tsvectorin uuid_in
xid8in xidin`
	modifiedReaders = `bit_in bpcharin interval_in numeric_in time_in timestamp_in timestamptz_in timetz_in varbit_in varcharin`
)

// printers are the functions that give a value's text.
const printers = `aclitemout array_out bit_out boolout box_out bpcharout byteaout cash_out charout cidout cidr_out
circle_out cstring_out date_out enum_out float4out float8out inet_out int2out int2vectorout int4out int8out
interval_out json_out jsonb_out jsonpath_out line_out lseg_out macaddr8_out macaddr_out nameout numeric_out
oidout oidvectorout path_out pg_lsn_out pg_snapshot_out point_out poly_out record_out regclassout regcollationout
regnamespaceout regoperatorout regoperout regprocedureout regprocout regroleout regtypeout textout tidout
time_out timestamp_out timestamptz_out timetz_out tsqueryout tsvectorout unknownout uuid_out varbit_out varcharout xid8out xidout`

func cstrings(t function.Table) {
	read := func(mod func(args []*vector.Vector, i int) int32) function.Impl {
		return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			return format.ParseText(c.Env.Format, c.Return, mod(args, i), args[0].String(i), out, i)
		})
	}
	plain := read(func([]*vector.Vector, int) int32 { return -1 })
	for _, name := range strings.Fields(readers) {
		t[name] = plain
	}
	modified := read(func(args []*vector.Vector, i int) int32 { return loop.At[int32](args[2], i) })
	for _, name := range strings.Fields(modifiedReaders) {
		t[name] = modified
	}
	t["cstring_in"] = function.Map1(func(s string) string { return s })
	print := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		if args[0].Type == types.Unknown || args[0].Type.Name == "cstring" {
			out.SetString(i, args[0].String(i))
			return nil
		}
		text, err := format.Text(nil, c.Env.Format, args[0], i)
		out.SetBytes(i, text)
		return err
	})
	for _, name := range strings.Fields(printers) {
		t[name] = print
	}
}
