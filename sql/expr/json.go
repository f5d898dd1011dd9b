package expr

import (
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
)

// JSONOp identifies a SQL/JSON construct.
type JSONOp uint8

// The constructs. The first three are the query functions.
const (
	JSONExists JSONOp = iota
	JSONQuery
	JSONValue
	JSONObject
	JSONArray
	JSONParse
	JSONScalar
	JSONSerialize
	IsJSON
)

// String returns the construct's name in SQL.
func (op JSONOp) String() string {
	return [...]string{"JSON_EXISTS", "JSON_QUERY", "JSON_VALUE", "JSON_OBJECT", "JSON_ARRAY", "JSON", "JSON_SCALAR", "JSON_SERIALIZE",
		"IS JSON"}[op]
}

// JSONBehavior is the action of an ON EMPTY or ON ERROR clause, as written in SQL.
type JSONBehavior string

// The behaviors.
const (
	JSONNull        JSONBehavior = "NULL"
	JSONError       JSONBehavior = "ERROR"
	JSONTrue        JSONBehavior = "TRUE"
	JSONFalse       JSONBehavior = "FALSE"
	JSONUnknown     JSONBehavior = "UNKNOWN"
	JSONEmptyArray  JSONBehavior = "EMPTY ARRAY"
	JSONEmptyObject JSONBehavior = "EMPTY OBJECT"
	JSONDefault     JSONBehavior = "DEFAULT"
)

// JSONWrapper says when JSON_QUERY wraps its result in an array.
type JSONWrapper uint8

// The wrappers.
const (
	NoWrapper JSONWrapper = iota
	ConditionalWrapper
	UnconditionalWrapper
)

// JSONOptions are the clauses of a construct that hold no expression.
type JSONOptions struct {
	OnEmpty, OnError JSONBehavior
	Wrapper          JSONWrapper
	OmitQuotes       bool
	AbsentOnNull     bool
	UniqueKeys       bool
	ItemType         string // of IS JSON: OBJECT, ARRAY, SCALAR, or empty for any
	Column           string // the name of the JSON_TABLE column, if it is one
}

// JSON is a SQL/JSON query function, constructor or predicate.
type JSON struct {
	Typing
	JSONOptions
	Op JSONOp
	// Args of a query function are the document, the path and the PASSING values; those of JSON_OBJECT alternate keys and values.
	Args      []Expr
	Formatted []bool   // for each of Args, whether it has FORMAT JSON
	Names     []string // of the PASSING values
	Defaults  [2]Expr  // of ON EMPTY and ON ERROR, or nil
	Stable    bool     // the result depends on settings
	// Constrained is set if the result is a domain with constraints. JSON_VALUE then converts a boolean or datetime from
	// its JSON text, and not from its SQL text.
	Constrained bool
}

// JSONTable is JSON_TABLE.
type JSONTable struct {
	Typing
	Input   *JSON   // the document, PASSING and ON ERROR
	Columns []*JSON // query functions with a null document; FOR ORDINALITY has no Args
	Root    JSONRowPath
}

// JSONRowPath is the row pattern of JSON_TABLE or a NESTED PATH. Its own columns are Columns[First:End].
type JSONRowPath struct {
	Path, Name string
	First, End int
	Nested     []JSONRowPath
}

// Stand-ins that describe SQL/JSON to code that asks about the volatility or leakproofness of an expression.
var immutableJSON, stableJSON = jsonFunc(function.Immutable), jsonFunc(function.Stable)

func jsonFunc(v function.Volatility) *function.Func {
	return &function.Func{Name: "SQL/JSON", Volatility: v, Parallel: 's', Cost: 1, Impl: &function.Impl{CanRaise: true}}
}

// UsesSession reports whether a conversion may look up names or call user-defined functions, as a domain's constraints do.
func (n *JSON) UsesSession() bool {
	uses := func(e Expr) bool {
		return types.Builtin(e.Type().OID) == nil || e.Type() != types.Jsonpath && !function.SelfContained(e.Type())
	}
	return uses(n) || slices.ContainsFunc(n.Args, uses)
}

func (n *JSON) standIn() *function.Func {
	if n.Stable {
		return stableJSON
	}
	return immutableJSON
}

func (n *JSON) equal(o *JSON) bool {
	return n.Op == o.Op && n.JSONOptions == o.JSONOptions && slices.Equal(n.Formatted, o.Formatted) && slices.Equal(n.Names, o.Names) &&
		equalLists(n.Args, o.Args) && equalLists(n.Defaults[:], o.Defaults[:])
}

func (n *JSON) mapOperands(fn func(Expr) Expr) *JSON {
	args, changed := mapList(n.Args, fn)
	defaults, also := mapList(n.Defaults[:], fn)
	if !changed && !also {
		return n
	}
	c := *n
	c.Args, c.Defaults = args, [2]Expr(defaults)
	return &c
}

func (n *JSONTable) mapOperands(fn func(Expr) Expr) *JSONTable {
	c := &JSONTable{Typing: n.Typing, Input: n.Input.mapOperands(fn), Root: n.Root}
	c.Columns = sliceutil.Map(n.Columns, func(column *JSON) *JSON { return column.mapOperands(fn) })
	if c.Input == n.Input && slices.Equal(c.Columns, n.Columns) {
		return n
	}
	return c
}

// TableFunction returns the default alias and the column names of XMLTABLE or JSON_TABLE. The name is empty for other nodes.
func TableFunction(e Expr) (name string, columns []string) {
	switch n := e.(type) {
	case *XMLTable:
		name = "xmltable"
		for _, c := range n.Columns {
			columns = append(columns, c.Name)
		}
	case *JSONTable:
		name = "json_table"
		for _, c := range n.Columns {
			columns = append(columns, c.Column)
		}
	}
	return name, columns
}
