package json

import (
	"strings"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"
	"datapunk/types/vector"
)

// runner is the state of a call that runs paths.
func runner(c *function.Call) *jsonpath.Runner {
	if r, ok := c.State.(*jsonpath.Runner); ok {
		return r
	}
	r := &jsonpath.Runner{Float: func(s string) (float64, error) { return format.ParseFloat(s, 64, "double precision") }, Poll: c.Env.Interrupt,
		Ctype: c.Env.RegexKind(types.DefaultCollation)}
	if c.Env.Format != nil {
		r.Style, r.Notice = c.Env.Format.Datetime, c.Env.Format.Notice
	}
	c.State = r
	return r
}

// pathOptions parses the arguments after the path. The operators have none, and suppress errors.
func pathOptions(args []*vector.Vector, i int, zoned bool) jsonpath.Options {
	o := jsonpath.Options{Silent: true, Zoned: zoned}
	if len(args) > 2 {
		o.Vars, o.Silent = args[2].Bytes(i), vector.Of[bool](args[3])[args[3].Index(i)]
	}
	return o
}

// paths adds the functions that evaluate a jsonpath.
func paths(t function.Table) {
	for suffix, zoned := range map[string]bool{"": false, "_opr": false, "_tz": true} {
		t["jsonb_path_exists"+suffix] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			found, known, err := runner(c).Exists(args[1].String(i), args[0].Bytes(i), pathOptions(args, i, zoned))
			if !known {
				out.SetNull(i)
				return err
			}
			vector.Of[bool](out)[i] = found
			return nil
		})
		query := func(c *function.Call, args []*vector.Vector, i int) ([][]byte, error) {
			return runner(c).Query(args[1].String(i), args[0].Bytes(i), pathOptions(args, i, zoned))
		}
		t["jsonb_path_match"+suffix] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			found, err := query(c, args, i)
			if err != nil {
				return err
			}
			if len(found) == 1 {
				switch k := jsonb.KindOf(found[0]); k {
				case jsonb.True, jsonb.False:
					vector.Of[bool](out)[i] = k == jsonb.True
					return nil
				case jsonb.Null:
					out.SetNull(i)
					return nil
				}
			}
			if !pathOptions(args, i, zoned).Silent {
				return pgerr.New(pgerr.SingletonSqlJsonItemRequired, "single boolean result is expected")
			}
			out.SetNull(i)
			return nil
		})
		if suffix == "_opr" {
			continue
		}
		t["jsonb_path_query"+suffix] = function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
			found, err := query(c, args, 0)
			if err != nil {
				return nil, err
			}
			return loop.List([]*types.Type{types.JSONB}, len(found), func(cols []*vector.Vector, at, k int) { cols[0].SetBytes(at, found[k]) }), nil
		}}
		t["jsonb_path_query_array"+suffix] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			found, err := query(c, args, i)
			if err != nil {
				return err
			}
			out.SetBytes(i, jsonb.NewArray(found))
			return nil
		})
		t["jsonb_path_query_first"+suffix] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			found, err := query(c, args, i)
			if err != nil {
				return err
			}
			if len(found) == 0 {
				out.SetNull(i)
				return nil
			}
			out.SetBytes(i, found[0])
			return nil
		})
	}
	for key, impl := range t {
		if strings.HasPrefix(key, "jsonb_path_") {
			t.Revise(key, compat.JSONPathZoneNames, withZoneNames(impl))
		}
	}
}

// withZoneNames returns the variant of a kernel whose datetime() reads zone abbreviations.
func withZoneNames(impl function.Impl) function.Impl {
	revised := impl
	if impl.Set != nil {
		revised.Set = func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
			runner(c).ZoneNames = true
			return impl.Set(c, args)
		}
		return revised
	}
	revised.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		runner(c).ZoneNames = true
		return impl.Eval(c, args, sel, out)
	}
	return revised
}
