package timescaledb

import (
	"math"

	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// watermark is the kernel of watermark(view, newest stored bucket, type of the result). A real-time query computes the buckets from
// there on. While an aggregate follows every commit, its newest bucket is still being filled, and is computed too. The same holds
// if its refreshes read only the stored part of a real-time source, which may end within that bucket.
func watermark(call *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	s, err := ext.SessionOf(call.Env)
	if err != nil {
		return err
	}
	view, c, err := aggregateByOID(s, types.OID(ext.RowOf(call.Env.Format, args[:1], i).Int(0)))
	if err != nil {
		return err
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return err
	}
	if args[1].Type != a.grid.t || out.Type != a.grid.t && out.Type != types.UUID {
		return invalid("the buckets of \"%s\" have type %s", view.Name, a.grid.t.Name)
	}
	key := int64(math.MinInt64)
	if !args[1].Null(i) {
		key = partition.Integer(args[1], i)
		last := a.end(key)
		if a.grid.finite(key) && last != math.MaxInt64 && (view.Windowed() && !view.FollowsCommits() || a.dropped().Intersect(partition.Ranges{{First: key, Last: last}}) != nil) {
			key = last + 1
		} else if !a.grid.separates(key) {
			key = a.start(key)
		}
	}
	if a.grid.t == types.Date {
		key = max(key, math.MinInt32)
	} else if !isTime(a.grid.t) {
		key = max(key, a.grid.least)
	}
	partition.SetInteger(out, i, key)
	return nil
}
