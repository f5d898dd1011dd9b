package system

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// elsewhere adds the functions that only the system may call. Calling one from SQL is an error.
func elsewhere(t function.Table) {
	refuse := func(code pgerr.Code, text string) function.Impl {
		return void(func(*function.Call, []*vector.Vector, int) error { return pgerr.New(code, text) })
	}
	t["suppress_redundant_updates_trigger"] = refuse(pgerr.ERIETriggerProtocolViolated, "suppress_redundant_updates_trigger: must be called as trigger")
	t["pg_extension_config_dump"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		out.Nulls.Clear(i)
		return c.Env.State.DumpTable(types.OID(vector.Of[int64](args[0])[args[0].Index(i)]), args[1].String(i))
	})
}
