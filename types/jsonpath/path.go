// Package jsonpath implements the SQL/JSON path language (PostgreSQL manual, 9.16.2): it parses and prints paths, and evaluates
// them on jsonb values.
//
//	lex     text → tokens
//	parse   tokens → nodes
//	text    nodes → text, as the type prints itself
//	run     nodes and a jsonb → items; truth for conditions, moment for dates and times
//
// A jsonpath value is stored as its validated input text, because PostgreSQL's output for a path is not always valid input.
//
// Invariants: the depth of paths and documents is limited (54001), so neither overflows the stack. A parsed Path is immutable,
// and safe for concurrent use.
package jsonpath

import (
	"datapunk/internal/regex"
	"datapunk/types/jsonb"
	"datapunk/types/numeric"
)

// Path is a parsed path.
type Path struct {
	strict bool
	first  *node
}

// kind is the operation of a node.
type kind uint8

const (
	nullValue kind = iota
	boolValue
	numberValue
	stringValue
	variable
	root    // $
	current // @
	last
	and
	or
	not
	isUnknown
	exists
	startsWith
	likeRegex
	equal
	notEqual
	less
	lessEqual
	greater
	greaterEqual
	add
	subtract
	multiply
	divide
	modulo
	plus
	minus
	member     // .key
	anyMember  // .*
	anyElement // [*]
	elements   // [0, 2 to last]
	anyLevel   // .**{1 to 2}
	filter
	method // .size()
	datetimeMethod
)

// node is a step of a path, or an operator; next is the accessor after it.
type node struct {
	kind         kind
	text         string // a string, a key, a name, a pattern
	number       numeric.Decimal
	truth        bool
	value        []byte // of a literal
	left, right  *node  // operands; left is a filter's condition and datetime's template
	ranges       []span
	args         []string // the integer arguments of a method
	from, to     uint32   // of anyLevel
	flags        string   // of like_regex
	pattern      *regex.Regexp
	patternFlags regex.Flags
	next         *node
}

// span is one subscript; to is nil for a single one.
type span struct{ from, to *node }

// deepest is the last level.
const deepest = 1<<32 - 1

// literal makes the value of a literal.
func (n *node) literal() []byte {
	switch n.kind {
	case boolValue:
		return jsonb.Bool(n.truth)
	case numberValue:
		return jsonb.NewNumber(n.number)
	case stringValue:
		return jsonb.NewString(n.text)
	}
	return jsonb.NullValue
}

var operators = [...]string{and: "&&", or: "||", equal: "==", notEqual: "!=", less: "<", lessEqual: "<=", greater: ">", greaterEqual: ">=",
	add: "+", subtract: "-", multiply: "*", divide: "/", modulo: "%", plus: "+", minus: "-", startsWith: "starts with"}

// maxDepth bounds nodes within and after each other, as the stack does in PostgreSQL.
const maxDepth = 10000
