package system

import (
	"slices"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// snapshots adds the snapshot functions. The older txid_* functions share their kernels.
func snapshots(t function.Table) {
	t["pg_current_snapshot"] = function.Map0C(func(c *function.Call) ([]byte, error) {
		s, err := c.Env.Routines.Snapshot()
		return format.AppendSnapshot(nil, s), err
	})
	t["pg_snapshot_xmin"] = function.Map1(func(b []byte) int64 { return int64(format.DecodeSnapshot(b).Min) })
	t["pg_snapshot_xmax"] = function.Map1(func(b []byte) int64 { return int64(format.DecodeSnapshot(b).Next) })
	t["pg_visible_in_snapshot"] = function.Map2(func(x int64, b []byte) bool {
		s := format.DecodeSnapshot(b)
		_, running := slices.BinarySearch(s.Running, uint64(x))
		return uint64(x) < s.Min || uint64(x) < s.Next && !running
	})
	t["pg_snapshot_xip"] = function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		rest := format.DecodeSnapshot(args[0].Bytes(0)).Running
		return &loop.Lines{Types: []*types.Type{c.Return}, Fill: func(cols []*vector.Vector, max int) (int, error) {
			n := min(max, len(rest))
			for i, x := range rest[:n] {
				loop.Put(cols[0], i, int64(x))
			}
			rest = rest[n:]
			return n, nil
		}}, nil
	}}
}
