package system

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

func settings(t function.Table) {
	t["show_config_by_name"] = function.Map1C(func(c *function.Call, name string) (string, error) {
		v, _, err := c.Env.Settings.Get(name, false)
		return v, err
	})
	t["show_config_by_name_missing_ok"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (string, bool, error) {
		return c.Env.Settings.Get(args[0].String(i), loop.At[bool](args[1], i))
	})
	t["set_config_by_name"] = maybe(setConfig)
	t["pg_settings_get_flags"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		list, err := c.Env.State.List("pg_settings_get_flags", args[0].String(i))
		if len(list) == 0 {
			out.SetNull(i)
			return err
		}
		put(out, i, list[0][0])
		return err
	})
}

// setConfig implements set_config(name, value, local). A null value means DEFAULT.
func setConfig(c *function.Call, args []*vector.Vector, i int) (string, bool, error) {
	if args[0].Null(i) {
		return "", false, pgerr.New(pgerr.NullValueNotAllowed, "SET requires parameter name")
	}
	// The session keeps them, and a value's text lives only as long as its vector.
	name, value, local := strings.Clone(args[0].String(i)), "", false
	if !args[1].Null(i) {
		value = strings.Clone(args[1].String(i))
	}
	if !args[2].Null(i) {
		local = loop.At[bool](args[2], i)
	}
	var err error
	if session, ok := c.Env.Settings.(interface{ SetDefault(string, bool) error }); ok && args[1].Null(i) {
		err = session.SetDefault(name, local)
	} else {
		err = c.Env.Settings.Set(name, value, local)
	}
	if err != nil {
		return "", false, err
	}
	v, _, err := c.Env.Settings.Get(name, true)
	return v, true, err
}
