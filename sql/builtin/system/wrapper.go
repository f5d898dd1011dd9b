package system

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// connecting has the connection options that postgresql_fdw_validator accepts for a foreign server and for a user mapping.
var connecting = map[types.OID][]string{
	1417: {"authtype", "service", "connect_timeout", "dbname", "host", "hostaddr", "port", "tty", "options", "requiressl", "sslmode", "gsslib"},
	1418: {"user", "password"},
}

func wrapper(t function.Table) {
	t["postgresql_fdw_validator"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		options, _, err := array.Texts(args[0], args[0].Index(i))
		if err != nil {
			return err
		}
		valid := connecting[types.OID(vector.Of[int64](args[1])[args[1].Index(i)])]
		for _, o := range options {
			if o == nil {
				return pgerr.New(pgerr.NullValueNotAllowed, "null array element not allowed in this context")
			}
			if name, _, _ := strings.Cut(*o, "="); !slices.Contains(valid, name) {
				e := pgerr.Newf(pgerr.SyntaxError, "invalid option \"%s\"", name)
				if valid == nil {
					return e.WithHint("There are no valid options in this context.")
				}
				return e.WithHint("Valid options in this context are: %s", strings.Join(valid, ", "))
			}
		}
		vector.Of[bool](out)[i] = true
		return nil
	})
}
