package system

import (
	"strconv"
	"strings"

	"datapunk/types"
)

// The system catalogs show expressions in stored form, for pg_get_expr to print. A prefix marks one whose columns are not those
// of the relation passed to pg_get_expr, or that is not a stored expression.

// ExpressionKind is the prefix of such an expression.
type ExpressionKind string

// The kinds; an expression without a word is one over its relation's columns.
const (
	OfRelation ExpressionKind = ""
	BoundOf    ExpressionKind = "@bound"  // of a partition: the number is all there is
	CheckOf    ExpressionKind = "@domain" // a check of a domain
	WhenOf     ExpressionKind = "@when"   // a trigger's condition, over the columns of OLD and NEW
	AsShown    ExpressionKind = "@shown"  // printed already
)

// Marked prefixes an expression with its kind and the OID of its object.
func Marked(kind ExpressionKind, of types.OID, text string) any {
	if text == "" && kind != BoundOf {
		return nil
	}
	return string(kind) + " " + strconv.FormatUint(uint64(of), 10) + " " + text
}

// ReadExpression takes the word off an expression of a catalog.
func ReadExpression(text string) (kind ExpressionKind, of types.OID, rest string) {
	if strings.HasPrefix(text, "({VAR ") { // see withVarNodes
		_, text, _ = strings.Cut(text, "}) ")
	}
	parts := strings.SplitN(text, " ", 3)
	if len(parts) < 3 {
		return OfRelation, 0, text
	}
	switch kind = ExpressionKind(parts[0]); kind {
	case BoundOf, CheckOf, WhenOf, AsShown:
		number, _ := strconv.ParseUint(parts[1], 10, 32)
		return kind, types.OID(number), parts[2]
	}
	return OfRelation, 0, text
}
