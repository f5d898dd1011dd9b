package system

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// maintenance has the maintenance functions of GIN and BRIN indexes. Those of BRIN find nothing to do: a scan makes the
// summaries that a segment lacks.
func maintenance(t function.Table) {
	t["gin_clean_pending_list"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (int64, bool, error) {
		if err := isIndex(c, args[0], i, "gin", "GIN"); err != nil || c.Env.Storage == nil {
			return 0, true, err
		}
		pages, err := c.Env.Storage.CleanPendingList(oid(args[0], i))
		return pages, true, err
	})
	t["brin_summarize_new_values"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (int32, bool, error) {
		return 0, true, isIndex(c, args[0], i, "brin", "BRIN")
	})
	t["brin_summarize_range"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (int32, bool, error) {
		return 0, true, isRange(c, args, i)
	})
	t["brin_desummarize_range"] = void(isRange)
}

func isRange(c *function.Call, args []*vector.Vector, i int) error {
	const most = 1<<32 - 1
	if block := loop.At[int64](args[1], i); block < 0 || block > most {
		return pgerr.Newf(pgerr.NumericValueOutOfRange, "block number out of range: %d", block)
	}
	return isIndex(c, args[0], i, "brin", "BRIN")
}

// isIndex returns an error unless a relation is an index of the given access method.
func isIndex(c *function.Call, index *vector.Vector, i int, method, title string) error {
	name, found := "", ""
	err := c.Env.Runner.Query("SELECT relname::text, coalesce(amname::text, '') FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_am a ON a.oid = relam AND relkind IN ('i', 'I') WHERE c.oid = $1",
		[]*vector.Vector{oidParam(oid(index, i))}, func(row []*vector.Vector, k int) error {
			name, found = row[0].String(k), row[1].String(k)
			return nil
		})
	switch {
	case err != nil:
		return err
	case found == "":
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index", name)
	case found != method:
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a %s index", name, title)
	}
	return nil
}
