package clause

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/keycodec"
)

// MatchComparison reports whether predicate c can serve as an index condition on key, the expression for index key k.
// It must have the form "key op value" or "value op key". The value must not reference own, the columns of the scanned
// table, and must have a type that the index can search for. It returns the operator, commuted if necessary so that the
// key is on the left, and the value.
func MatchComparison(c expr.Expr, key expr.Expr, own map[expr.ColumnID]bool,
	k *desc.IndexKey) (string, expr.Expr, bool) {
	call, ok := c.(*expr.Call)
	if !ok || len(call.Args) != 2 {
		return "", nil, false
	}
	op := estimate.Comparison(call)
	if op == "" {
		return "", nil, false
	}
	left, right := call.Args[0], call.Args[1]
	if !SameKey(left, key) {
		left, right = right, left
		op = estimate.Flip(op)
		if !SameKey(left, key) {
			return "", nil, false
		}
	}
	if !Searchable(right, key) || MentionsAny(right, own) || IsVolatile(right) ||
		!(CollationMatches(call, k) || op == "=" && k.Order() != k.Collation && !estimate.Nondeterministic(call)) {
		return "", nil, false
	}
	return op, right, true
}

// CollationMatches reports whether a comparison orders values in the same way as index key k does, given their types
// and collations, so that the index can evaluate it.
func CollationMatches(call *expr.Call, k *desc.IndexKey) bool {
	for _, arg := range call.Args {
		if t := arg.Type(); !keycodec.KeepsOrder(t) && !(call.Func.Equality && keycodec.KeepsEquality(t)) {
			return false
		}
	}
	c := call.InputCollation()
	if c != k.Collation && c != 0 && call.Args[0].Type().NestsJSONB() { // release 0.5 stored such keys in code point order
		return false
	}
	return k.Collation == 0 || c == 0 || c == k.Order() ||
		collate.Bytewise(uint32(c)) && collate.Bytewise(uint32(k.Order()))
}

// SameKey reports whether an expression is an index key, ignoring binary-compatible casts such as varchar to text.
func SameKey(e, key expr.Expr) bool {
	if c, ok := e.(*expr.Cast); ok && c.Method == expr.Relabel {
		if e = c.Arg; c.T == types.Text && e.Type() == types.Varchar && SameKey(e, key) { // text to varchar and back
			return true
		}
	}
	if c, ok := e.(*expr.Column); ok {
		k, ok := key.(*expr.Column)
		return ok && k.ID == c.ID
	}
	return expr.Equal(e, key)
}

// typeFamilies are sets of types whose values share one order, like PostgreSQL's operator families.
var typeFamilies = [][]*types.Type{
	{types.Text, types.Varchar, types.Name},
	{types.Int2, types.Int4, types.Int8},
	{types.Float4, types.Float8},
	{types.Date, types.Timestamp, types.Timestamptz},
}

// Searchable reports whether an index on key can be searched for a value of e's type.
func Searchable(e, key expr.Expr) bool {
	t, want := e.Type().Root(), key.Type().Root()
	return t == want || t.Form.Number() && want.Form.Number() || slices.ContainsFunc(typeFamilies,
		func(list []*types.Type) bool { return slices.Contains(list, t) && slices.Contains(list, want) })
}

// LossyTimeZone reports whether the search value e is a timestamptz while the index key is a timestamp or a date. Local
// times in a daylight saving gap sort differently from the instants that they convert to, so the index range is only
// approximate and the comparison must be rechecked.
func LossyTimeZone(e, key expr.Expr) bool {
	t, want := e.Type().Root(), key.Type().Root()
	return t == types.Timestamptz && (want == types.Timestamp || want == types.Date)
}

// MergeJoinable reports whether the operands of an equality share a sort order: they have the same representation, or
// both are integers, or both are floats.
func MergeJoinable(a, b expr.Expr) bool {
	x, y := a.Type().Root(), b.Type().Root()
	switch x.OID {
	case types.OIDXid, types.OIDCid, types.OIDAclitem:
		return false // these have no order
	}
	width := func(t *types.Type) int {
		switch t {
		case types.Int2, types.Int4, types.Int8:
			return 1
		case types.Float4, types.Float8:
			return 2
		}
		return 0
	}
	return HashCompatible(a, b) || width(x) > 0 && width(x) == width(y)
}

// WithCollation returns e under the given collation.
func WithCollation(e expr.Expr, collation types.OID) expr.Expr {
	if !e.Type().Collatable() || e.Collation() == collation {
		return e
	}
	return &expr.Cast{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: collation}, Arg: e, Method: expr.Relabel,
		Form: expr.AsSQL}
}

// MatchEquiJoin reports whether c is an equi-join condition: an equality in which one operand references only the left
// columns and the other only the right ones. It returns the call, and the operands for the left and right side.
func MatchEquiJoin(c expr.Expr, left, right map[expr.ColumnID]bool) (*expr.Call, expr.Expr, expr.Expr, bool) {
	call, ok := c.(*expr.Call)
	if !ok || len(call.Args) != 2 || !estimate.Equality(call) || IsVolatile(c) {
		return nil, nil, nil, false
	}
	a, b := UnderCollation(call, call.Args[0]), UnderCollation(call, call.Args[1])
	switch {
	case MentionsOnly(a, left, right) && MentionsOnly(b, right, left):
		return call, a, b, true
	case MentionsOnly(a, right, left) && MentionsOnly(b, left, right):
		return call, b, a, true
	}
	return nil, nil, nil, false
}

// UnderCollation returns operand e with the collation of the comparison call attached, if that collation is
// nondeterministic (for example case-insensitive). The operand then hashes and compares correctly on its own.
func UnderCollation(call *expr.Call, e expr.Expr) expr.Expr {
	if c := call.InputCollation(); estimate.Nondeterministic(call) && e.Collation() != c {
		return &expr.Cast{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: c}, Arg: e, Method: expr.Relabel,
			Form: expr.AsSQL}
	}
	return e
}

// Widened casts two operands to a common type, if there is one that preserves their order.
func Widened(a, b expr.Expr) (expr.Expr, expr.Expr) {
	t := expr.Wider(a.Type().Root(), b.Type().Root())
	if t == nil {
		return a, b
	}
	return expr.Widened(a, t), expr.Widened(b, t)
}

// HashCompatible reports whether two values have the same representation, and so compare and hash alike.
func HashCompatible(a, b expr.Expr) bool {
	x, y := a.Type().Root(), b.Type().Root()
	return x.Phys == y.Phys && (x == y || binaryCompatible(a, b))
}

// binaryCompatible reports whether two different types compare by their common representation. text and varchar do, but
// bpchar and text do not.
func binaryCompatible(a, b expr.Expr) bool {
	x, y := a.Type().Root().Name, b.Type().Root().Name
	plain := func(n string) bool { return n == "text" || n == "varchar" || n == "name" }
	if plain(x) && plain(y) {
		return true
	}
	ids := func(n string) bool { return n == "oid" || len(n) > 3 && n[:3] == "reg" }
	return ids(x) && ids(y)
}

// SortColumn reports whether sorting by e is the same as sorting by a plain column. If so, it returns that column and
// the collation of the sort, and otherwise nil. It looks through binary-compatible casts between text types.
func SortColumn(e expr.Expr) (*expr.Column, types.OID) {
	collation := e.Collation()
	for {
		switch n := e.(type) {
		case *expr.Column:
			return n, collation
		case *expr.Cast:
			if n.Method != expr.Relabel || !n.T.Collatable() || !n.Arg.Type().Collatable() ||
				!SameOrder(n.T, n.Arg.Type()) {
				return nil, 0
			}
			e = n.Arg
		default:
			return nil, 0
		}
	}
}

// SameOrder reports whether two binary-compatible types sort their values alike.
func SameOrder(a, b *types.Type) bool {
	a, b = a.Root(), b.Root()
	return a.Form == b.Form && (a == types.BPChar) == (b == types.BPChar) && (a == types.Int4) == (b == types.Int4)
}
