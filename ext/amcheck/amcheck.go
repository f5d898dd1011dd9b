// Package amcheck is the extension amcheck: it compares indexes with their tables, and finds rows that cannot be read.
package amcheck

import (
	"embed"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/builtin/system"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "amcheck", Files: files, Functions: function.Table{
		"bt_index_check": index(false), "bt_index_parent_check": index(true), "gin_index_check": function.Row(ginIndex),
		"verify_heapam": {Set: table}}})
}

func relation(v *vector.Vector, i int) types.OID { return types.OID(loop.At[int64](v, i)) }

func index(locked bool) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, _ *vector.Vector) error {
		how := function.CheckIndex{Locked: locked}
		options := []*bool{&how.Rows, &how.Rows} // checkunique, the last, holds if each row has its own entry
		if locked {
			options = slices.Insert(options, 1, &how.Search)
		}
		for k, also := range options {
			if len(args) > k+1 {
				*also = *also || loop.At[bool](args[k+1], i)
			}
		}
		return c.Env.Storage.CheckIndex(relation(args[0], i), how)
	})
}

func ginIndex(c *function.Call, args []*vector.Vector, i int, _ *vector.Vector) error {
	return c.Env.Storage.CheckIndex(relation(args[0], i), function.CheckIndex{GIN: true})
}

// table looks at every row whatever it is told to skip, and at all of it: there is no map of pages that need no look, and no value
// is kept outside its row.
func table(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	for k, name := range []string{"relation", "on_error_stop", "check_toast", "skip"} {
		if args[k].Null(0) {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "%s cannot be null", name)
		}
	}
	if !slices.Contains([]string{"all-visible", "all-frozen", "none"}, strings.ToLower(args[3].String(0))) {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid skip option").
			WithHint(`Valid skip options are "all-visible", "all-frozen", and "none".`)
	}
	how := function.CheckTable{Stop: loop.At[bool](args[1], 0)}
	for k, limit := range []**int64{&how.First, &how.Last} {
		if v := args[4+k]; !v.Null(0) {
			*limit = new(loop.At[int64](v, 0))
		}
	}
	faults, err := c.Env.Storage.CheckTable(relation(args[0], 0), how)
	if err != nil {
		return nil, err
	}
	return system.Rows(c, faults), nil
}
