// Package token encodes the references to objects in stored expressions and queries. The catalog stores those as SQL text,
// which sql/deparse writes and sql/bind reads. Each name is replaced by a token with an OID or column number, so the text stays
// valid when an object is renamed:
//
//	"@c3"                   column 3 of the relation, in an expression
//	"@c0"                   its whole row (wholerow.go)
//	"@r16384"               a relation; its alias lists the columns (alias.go)
//	"17"."@r1249"           a system relation in the shape of that compatibility level; otherwise it has that of 15
//	OPERATOR("@o96".=)      an operator; the token decides, not the sign
//	NULLIF(x, "@m96"(y))    the operator of syntax that has no sign, where it is not plain which one that is
//	"@t23", "@t1043"(7)     a type, and one with its modifier as a number
//	"@l950"                 a collation
//	"@w16385"(1, x, 2, y)   a row of a composite type, by the numbers of its columns
//	(x)."@a16384_2"         the field of a row that is column 2 of the relation
//	"@f1299"(…)             a call of a function
//	"@e25"(x, mod)          a cast without a function
//	"@u16"(call)            a call that computes as it does since PostgreSQL 16; otherwise it computes as in 15
//
// Data directories hold these texts, so no spelling may change.
package token

import (
	"strconv"

	"datapunk/internal/compat"
	"datapunk/types"
)

// Kind is a token's letter, which determines what its number refers to.
type Kind byte

const (
	Column    Kind = 'c'
	Attribute Kind = 'a'
	Relation  Kind = 'r'
	Operator  Kind = 'o'
	Type      Kind = 't'
	Collation Kind = 'l'
	Compared  Kind = 'm'
	Revised   Kind = 'u' // its number is a major version

	// These kinds name a function, and record how its call was written.
	Call        Kind = 'f'
	CastCall    Kind = 'x'
	ImpliedCall Kind = 'i'
	SyntaxCall  Kind = 'q' // as EXTRACT(… FROM …)

	// These name the type that a value becomes.
	Row             Kind = 'w'
	ImpliedRow      Kind = 'y'
	Cast            Kind = 'e'
	ImpliedCast     Kind = 'j'
	Relabel         Kind = 'b' // a user's cast that keeps the bytes
	ImpliedRelabel  Kind = 'k'
	TextCast        Kind = 'z' // a user's cast by way of text
	ImpliedTextCast Kind = 'v'
)

// Text returns the token as it appears in a stored text, with its quotes.
func (k Kind) Text(n types.OID) string {
	return `"` + k.prefix() + strconv.FormatUint(uint64(n), 10) + `"`
}

func (k Kind) prefix() string { return "@" + string(rune(k)) }

// Read returns the number of a token of this kind. The name is without quotes, as the parser gives it.
func (k Kind) Read(name string) (types.OID, bool) {
	if len(name) < 3 || name[0] != '@' || name[1] != byte(k) {
		return 0, false
	}
	n, err := strconv.ParseUint(name[2:], 10, 32)
	return types.OID(n), err == nil
}

// RelationText returns the token of a relation in the shape of a level.
func RelationText(relation types.OID, level compat.Level) string {
	if level == compat.PG15 {
		return Relation.Text(relation)
	}
	return `"` + level.String() + `".` + Relation.Text(relation)
}

// ColumnName is the token of a column, without quotes.
func ColumnName(number int16) string { return Column.prefix() + strconv.Itoa(int(number)) }

// ColumnText is the token of a column, with its quotes.
func ColumnText(number int16) string { return `"` + ColumnName(number) + `"` }

// AttributeName is the token of a column of a row value, without quotes.
func AttributeName(relation types.OID, number int16) string {
	return Attribute.prefix() + strconv.FormatUint(uint64(relation), 10) + "_" + strconv.Itoa(int(number))
}

// AttributeText is the token of a column of a row value, with its quotes.
func AttributeText(relation types.OID, number int16) string {
	return `"` + AttributeName(relation, number) + `"`
}

// RelationConstant is the stored form of a constant of type regclass.
func RelationConstant(relation types.OID) string {
	return castOpens + strconv.FormatUint(uint64(relation), 10) + castAs + Type.Text(regclass) + ")"
}

// A constant is stored as CAST('16385' AS "@t24").
const (
	castOpens = "CAST('"
	castAs    = "' AS "
	regclass  = types.OID(2205)
)
