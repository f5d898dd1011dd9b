package system

import (
	"strconv"
	"strings"

	"datapunk/types"
)

// Catalogs show expressions in stored form, for pg_get_expr to print. Where the columns of one are not those of the
// relation that pg_get_expr is told, or it is no stored expression, a word before it says so.

// ExpressionKind is what an expression of a catalog is.
type ExpressionKind string

// The kinds; an expression without a word is one over its relation's columns.
const (
	OfRelation ExpressionKind = ""
	BoundOf    ExpressionKind = "@bound"  // of a partition: the number is all there is
	CheckOf    ExpressionKind = "@domain" // a check of a domain
	WhenOf     ExpressionKind = "@when"   // a trigger's condition, over the columns of OLD and NEW
	AsShown    ExpressionKind = "@shown"  // printed already
)

// Marked puts the kind before an expression, and whose it is.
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
