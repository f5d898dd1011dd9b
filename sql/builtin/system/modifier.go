package system

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// modifiers adds the type modifier I/O functions (pg_type.typmodin and typmodout).
func modifiers(t function.Table) {
	for _, of := range []struct {
		name string
		t    *types.Type
		word string // the first word of the type's name
	}{{"bpchar", types.BPChar, "character"}, {"varchar", types.Varchar, "character varying"}, {"numeric", types.NumericType, "numeric"},
		{"bit", types.Bit, "bit"}, {"varbit", types.Varbit, "bit varying"}, {"interval", types.IntervalType, "interval"},
		{"time", types.Time, "time"}, {"timetz", types.Timetz, "time"}, {"timestamp", types.Timestamp, "timestamp"}, {"timestamptz", types.Timestamptz, "timestamp"}} {
		t[of.name+"typmodin"] = function.Map1E(func(list []byte) (int32, error) {
			a, err := array.Decode(list, types.Cstring)
			if err != nil {
				return 0, err
			}
			if len(a.Dims) != 1 {
				return 0, pgerr.New(pgerr.ArraySubscriptError, "typmod array must be one-dimensional")
			}
			args := make([]string, a.N)
			for i := range args {
				if a.Elems.Null(i) {
					return 0, pgerr.New(pgerr.NullValueNotAllowed, "typmod array must not contain nulls")
				}
				args[i] = a.Elems.String(i)
			}
			return format.ParseMod(of.t, args)
		})
		t[of.name+"typmodout"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			mod := vector.Of[int32](args[0])[args[0].Index(i)]
			_, shown, _ := strings.Cut(format.TypeName(of.t, mod), of.word)
			out.SetString(i, shown)
			return nil
		})
	}
}
