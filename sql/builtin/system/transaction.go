package system

import (
	"math"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// firstNormal is the first transaction number that is not special.
const firstNormal = 3

func transactions(t function.Table) {
	t["pg_current_xact_id"] = function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		id := c.Env.Activity.XID(true)
		if ctx := c.Env.Context; id == 0 && ctx != nil && ctx.Err() != nil { // while it waited for the meta leader
			return ctx.Err()
		} else if id == 0 && c.Env.Activity.IsFollower() {
			return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute pg_current_xact_id() during recovery")
		}
		loop.Put(out, i, int64(id))
		return nil
	})
	t["pg_current_xact_id_if_assigned"] = maybe(func(c *function.Call, _ []*vector.Vector, _ int) (int64, bool, error) {
		id := c.Env.Activity.XID(false)
		return int64(id), id != 0, nil
	})
	t["pg_xact_status"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (string, bool, error) {
		id := uint64(loop.At[int64](args[0], i))
		if id != 0 && id < firstNormal {
			return "committed", true, nil
		}
		status, err := c.Env.Activity.TransactionStatus(id)
		return status, status != "", err
	})
	t["xid_age"] = function.Map1C(func(c *function.Call, id int64) (int32, error) {
		if id < firstNormal {
			return math.MaxInt32, nil
		}
		now := c.Env.Activity.XID(false)
		if now == 0 {
			now = c.Env.Activity.NextXID()
		}
		return int32(uint32(now) - uint32(id)), nil
	})
	t["mxid_age"] = function.Map1(func(id int64) int32 {
		if id == 0 {
			return math.MaxInt32
		}
		return 0
	})
}
