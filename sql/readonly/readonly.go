// Package readonly decides which routines a read-only session may call (decision 112).
package readonly

import (
	_ "embed"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Setting is the start-up parameter that makes a session read-only.
const Setting = "datapunk.read_only"

// Refusal is the error for what a read-only session may not do. action begins with a verb.
func Refusal(action string) error {
	return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot %s in a read-only session", action).
		WithDetail("The session was opened with %s=on.", Setting)
}

// On reports whether env belongs to a read-only session. It may be nil.
func On(env *function.Env) bool {
	return env != nil && env.Settings != nil && env.Settings.Setting(Setting) == "on"
}

//go:embed harmless.txt
var harmlessList string

// Harmless returns the volatile native functions that have no effect outside their session, by Key.
var Harmless = sync.OnceValue(func() map[string]bool {
	keys := map[string]bool{}
	for line := range strings.Lines(harmlessList) {
		if library, names, ok := strings.Cut(line, ":"); ok && line[0] != '#' {
			for name := range strings.FieldsSeq(names) {
				keys[library+"."+name] = true
			}
		}
	}
	return keys
})

// Key names a native function by its library, or by its schema if it is built in.
func Key(f *function.Func) string {
	switch {
	case f.Schema == catalog.BuiltinSchema:
		return "pg_datapunk." + f.Name
	case f.Library == "":
		return "pg_catalog." + f.Name
	}
	return strings.TrimPrefix(f.Library, "$libdir/") + "." + f.Name
}

const languageC = 13

// hasKernel is false for a function with a body, which may be called because the same rules apply within it.
func hasKernel(f *function.Func) bool { return !f.HasBody() || f.Language == languageC }

// declaredHarmless judges a native function by its declaration.
func declaredHarmless(f *function.Func) bool {
	return f.Volatility != function.Volatile || Harmless()[Key(f)]
}

// Allows reports whether a read-only session may call a function.
func Allows(f *function.Func) bool {
	return !hasKernel(f) || declaredHarmless(f) && (f.OID < types.FirstUser || kernelHarmless(f))
}

// Guard returns f, or a copy that fails when it is called if the session may not call it. So EXPLAIN works, and so does a
// branch of CASE that is not taken.
func Guard(f *function.Func, env *function.Env) *function.Func {
	if f.OID < types.FirstUser && f.Volatility != function.Volatile || !hasKernel(f) || !On(env) || Allows(f) {
		return f
	}
	refused, action := *f, "execute "+f.Name+"()"
	refused.Impl = &function.Impl{CanRaise: true,
		Eval: func(_ *function.Call, _ []*vector.Vector, sel []int32, _ *vector.Vector) error {
			if len(sel) == 0 {
				return nil
			}
			return &vector.RowError{Row: int(sel[0]), Err: Refusal(action)}
		},
		Set: func(*function.Call, []*vector.Vector) (function.Rows, error) { return nil, Refusal(action) }}
	return &refused
}
