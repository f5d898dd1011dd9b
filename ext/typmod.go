package ext

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
)

// Typmods adds the functions of a type with modifiers behind a prefix: typmod_in, typmod_out, and enforce_typmod for its cast to itself.
func Typmods(t function.Table, prefix string, form *types.Form) {
	t[prefix+"typmod_in"] = function.Map1E(func(list []byte) (int32, error) {
		a, err := array.Decode(list, types.Cstring)
		if err != nil {
			return 0, err
		}
		args := make([]string, a.N)
		for i := range args {
			if a.Elems.Null(i) {
				return 0, pgerr.New(pgerr.NullValueNotAllowed, "typmod array must not contain nulls")
			}
			args[i] = a.Elems.String(i)
		}
		return form.ReadMod(args)
	})
	t[prefix+"typmod_out"] = function.Map1(func(mod int32) []byte { return form.AppendMod(nil, mod) })
	t[prefix+"enforce_typmod"] = function.Map3E(func(value string, mod int32, _ bool) (string, error) { return form.Fit(value, mod) })
}
