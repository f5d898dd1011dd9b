package system

import (
	"strings"

	"datapunk/sql/function"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// senders lists the types' binary output functions (PostgreSQL manual, 38.13).
const senders = `anyarray_send anycompatiblearray_send array_send bit_send boolsend box_send bpcharsend byteasend
cash_send charsend cidr_send cidsend circle_send date_send enum_send float4send float8send inet_send
int2send int2vectorsend int4send int8send interval_send json_send jsonb_send jsonpath_send line_send lseg_send
macaddr8_send macaddr_send multirange_send namesend numeric_send oidsend oidvectorsend path_send pg_lsn_send
pg_node_tree_send pg_snapshot_send point_send poly_send range_send record_send regclasssend regcollationsend regnamespacesend
regoperatorsend regopersend regproceduresend regprocsend regrolesend regtypesend textsend tidsend
time_send timestamp_send timestamptz_send timetz_send unknownsend uuid_send varbit_send varcharsend
void_send xid8send xml_send xidsend`

func send(t function.Table) {
	impl := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		b, err := format.AppendBinary(nil, c.Env.Format, args[0], i)
		if err == nil {
			out.SetBytes(i, b)
		}
		return err
	})
	for _, name := range strings.Fields(senders) {
		t[name] = impl
	}
}
