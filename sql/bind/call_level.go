package bind

import (
	"strings"

	"datapunk/catalog/token"
	"datapunk/internal/compat"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Some immutable functions have another kernel at later compatibility levels (function.Revision). Sessions of all levels maintain the
// same rows and indexes, so a definition keeps the kernels with which it was created (decision 002).

// kernelLevel returns the compatibility level that selects the kernels for the text being bound.
func (b *Binder) kernelLevel() compat.Level {
	inBody := b.Routine != nil || b.Variables != nil
	switch f := b.Origin.Routine; {
	case b.inferring || b.stored && len(b.views) == 0: // a stored text marks its revised calls
		return compat.PG15
	case f != nil && (inBody || f.Level != compat.PG15 || f.Volatility == function.Immutable):
		return f.Level
	case b.fixedLevel != nil:
		return *b.fixedLevel
	}
	return b.Catalog.Level()
}

// dependsOnLevel reports whether a call may have another result at another level.
func dependsOnLevel(call *expr.Call) bool {
	if f := call.Func; f == nil || f.RevisedIn == 0 && (f.Impl == nil || f.Impl.Revision == nil) {
		return false
	}
	for _, arg := range call.Args { // an unaffected call must match the expression indexes of every level
		c, ok := arg.(*expr.Const)
		if ok && c.T == types.Jsonpath && (c.Value.Null(0) || !strings.Contains(strings.ToLower(c.Value.String(0)), "datetime")) {
			return false
		}
		if ok && c.T == types.Regconfig && !strings.Contains(call.Func.Name, "headline") && isSimpleConfig(c) {
			return false
		}
	}
	return true
}

// isSimpleConfig reports whether a constant is the text search configuration simple, which has no stemmer.
func isSimpleConfig(c *expr.Const) bool {
	const simple = 3748
	return !c.Value.Null(0) && vector.Of[int64](c.Value)[0] == simple
}

// revise gives a call the kernel of its level.
func (b *Binder) revise(call *expr.Call) {
	if call.Func.RevisedIn != 0 || !dependsOnLevel(call) {
		return
	}
	b.needs.level = true
	call.Func = call.Func.Variant(b.kernelLevel().Major())
}

// storedRevision binds a stored call that is marked as revised. ok is false if n is something else.
func (b *Binder) storedRevision(s *scope, name string, n *pg.FuncCall) (e expr.Expr, ok bool, err error) {
	major, ok := token.Revised.Read(name)
	if !ok {
		return nil, false, nil
	}
	e, err = b.expr(s, n.Args[0])
	if call, isCall := e.(*expr.Call); isCall && !b.inferring {
		call.Func = call.Func.Variant(int(major))
	}
	return e, true, err
}

// levelOf returns a level at which e's calls have their kernels, or nil if any level will do.
func levelOf(e expr.Expr) (level *compat.Level) {
	expr.Walk(e, func(e expr.Expr) bool {
		if call, ok := e.(*expr.Call); ok && dependsOnLevel(call) {
			if level == nil {
				level = new(compat.PG15)
			}
			for level.Major() < call.Func.RevisedIn {
				*level++
			}
		}
		return true
	})
	return level
}

// FixedLevel returns desc.ViewDef.FixedLevel for the query that has been bound.
func (b *Binder) FixedLevel() *compat.Level {
	if !b.needs.level {
		return nil
	}
	return new(b.kernelLevel())
}
