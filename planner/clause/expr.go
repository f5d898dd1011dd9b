package clause

import (
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// MaxArrayProbes limits the index lookups that a scan makes for IN lists on several key columns, where each combination
// of list elements is one lookup.
const MaxArrayProbes = 1000

// ArrayLength returns the number of elements of an array, or more than MaxArrayProbes if that is not known.
func ArrayLength(e expr.Expr) int {
	switch n := e.(type) {
	case *expr.Array:
		return len(n.Elems)
	case *expr.Const:
		if n.Value.Null(0) {
			return 0
		}
		if _, dims, ok := array.Header(n.Value.Bytes(n.Value.Index(0))); ok {
			count := min(len(dims), 1)
			for _, d := range dims {
				count *= int(d.Length)
			}
			return count
		}
	}
	return MaxArrayProbes + 1
}

// TranslateKey rewrites a sort key over the output of a subquery or projection into one over its input. placeOf gives
// the output position of a column, or -1, and value the expression that computes that position. It returns nil if the
// key has no columns, if a column has no position or would change its type or collation, or if the result is volatile
// or has a subquery, and so must not be evaluated a second time.
func TranslateKey(key expr.Expr, placeOf func(expr.ColumnID) int, value func(pos int) expr.Expr) expr.Expr {
	some, all := false, true
	key = expr.RewriteDown(key, func(e expr.Expr) expr.Expr {
		c, ok := e.(*expr.Column)
		if !ok {
			return nil
		}
		if at := placeOf(c.ID); at >= 0 {
			v := value(at)
			some, all = true, all && v.Type() == c.T && v.Collation() == c.C
			return v
		}
		all = false
		return c
	})
	if !some || !all || expr.HasSubquery(key) || IsVolatile(key) {
		return nil
	}
	return key
}

// NeverTrue reports whether a predicate is the constant false or null.
func NeverTrue(e expr.Expr) bool {
	c, ok := e.(*expr.Const)
	return ok && c.T == types.BoolType && (c.Value.Null(0) || !vector.Of[bool](c.Value)[0])
}

// PlanColumn converts a column of a FROM item to an output column of a plan.
func PlanColumn(c logical.Col) plan.Column {
	return plan.Column{ID: c.ID, Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, Name: c.Name}
}

// MentionsOnly reports whether e references at least one column in side, and none in other.
func MentionsOnly(e expr.Expr, side, other map[expr.ColumnID]bool) bool {
	if c, ok := e.(*expr.Column); ok {
		return side[c.ID] && !other[c.ID]
	}
	return MentionsAny(e, side) && !MentionsAny(e, other)
}

// NewCall returns the call of a function. operator is the OID of its operator, or 0.
func NewCall(f *function.Func, operator types.OID, args ...expr.Expr) *expr.Call {
	return &expr.Call{Typing: expr.Of(f.Return), Func: f, Operator: operator, Args: args}
}

// NewOperatorCall returns the call of a binary operator.
func NewOperatorCall(functions *function.Registry, operator types.OID, a, b expr.Expr) expr.Expr {
	c := NewCall(functions.Operator(operator).Func, operator, a, b)
	c.Form = expr.AsOperator
	return c
}

// ComputableFrom reports whether an expression references only output columns of a node.
func ComputableFrom(node plan.Node, e expr.Expr) bool {
	return e != nil && !expr.Mentions(e, func(id expr.ColumnID) bool { return !plan.HasColumn(node, id) })
}

// InSet returns the membership test of a set.
func InSet(set map[expr.ColumnID]bool) func(expr.ColumnID) bool {
	return func(id expr.ColumnID) bool { return set[id] }
}

// IDSet converts a list of columns to a set.
func IDSet(ids []expr.ColumnID) map[expr.ColumnID]bool {
	set := make(map[expr.ColumnID]bool, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	return set
}

// ColumnByNumber returns a reference to the table column with a number, or nil.
func ColumnByNumber(cols []logical.Col, number int16) *expr.Column {
	for _, c := range cols {
		if c.Number == number {
			return &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: c.ID, Name: c.Name}
		}
	}
	return nil
}

// TypingOf returns the type, type modifier and collation of an expression.
func TypingOf(e expr.Expr) expr.Typing {
	return expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}
}

// ReturnsSet reports whether an expression calls a set-returning function.
func ReturnsSet(e expr.Expr) bool {
	return expr.Contains(e, func(e expr.Expr) bool {
		c, ok := e.(*expr.Call)
		return ok && c.Func.ReturnsSet
	})
}

// IsVolatile reports whether two evaluations for the same row may differ. It ignores uncorrelated subqueries, which run
// once for a statement.
func IsVolatile(e expr.Expr) bool { return !logical.EffectsPerRow(e).Repeatable() }

// ConstantOver reports whether an expression has the same value for all rows of a node, as an outer column does.
func ConstantOver(node plan.Node, e expr.Expr) bool {
	return !expr.Mentions(e, func(id expr.ColumnID) bool { return plan.HasColumn(node, id) }) && !expr.HasSubquery(e) &&
		!IsVolatile(e)
}

// MentionsAny reports whether an expression references a column of a set.
func MentionsAny(e expr.Expr, cols map[expr.ColumnID]bool) bool {
	return expr.Mentions(e, func(id expr.ColumnID) bool { return cols[id] })
}

// NullUnless returns CASE WHEN cond THEN e END.
func NullUnless(cond, e expr.Expr) expr.Expr {
	return &expr.Case{Typing: TypingOf(e), Whens: []expr.When{{Cond: cond, Result: e}},
		Else: &expr.Const{Typing: TypingOf(e), Value: vector.NullConst(e.Type())}}
}
