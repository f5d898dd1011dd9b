// Package expr defines typed scalar expressions, in which the binder has resolved every name, type, cast and function.
//
// Expressions are immutable and have no run-time state; sql/eval compiles them. A column is identified by a ColumnID that is
// unique within a statement, so an expression stays valid wherever the planner moves it. A subquery holds an opaque reference
// to a logical.Query.
package expr

import (
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// ColumnID names a column within one statement; 0 is none.
type ColumnID int32

// Expr is a node of an expression tree.
type Expr interface {
	Type() *types.Type
	Mod() int32           // typmod, -1 none
	Collation() types.OID // 0 if the type has none
	base() *Typing
}

// Typing is the type of a node; every node embeds it.
type Typing struct {
	T *types.Type
	M int32
	C types.OID
}

// Of makes a Typing without typmod and with the type's own collation.
func Of(t *types.Type) Typing { return Typing{T: t, M: -1, C: t.Collation} }

// Type is the type of the value.
func (t *Typing) Type() *types.Type { return t.T }

// Mod is the typmod, -1 if none.
func (t *Typing) Mod() int32 { return t.M }

// Collation is the collation, 0 if the type has none.
func (t *Typing) Collation() types.OID { return t.C }

func (t *Typing) base() *Typing { return t }

// SetCollation changes the collation of a node in place.
func SetCollation(e Expr, collation types.OID) { e.base().C = collation }

type (
	// Const is a literal: a constant vector of one value, perhaps null.
	Const struct {
		Typing
		Value *vector.Vector
		// Position is the byte offset plus 1 of an untyped string literal, for errors. It is 0 if unknown.
		Position int32
	}

	// Column is the value of a column of an input, or of an outer query.
	Column struct {
		Typing
		ID       ColumnID
		Name     string
		Position int32 // byte offset in the statement plus 1, for errors; 0 unknown
	}

	// Param is $N of a prepared statement.
	Param struct {
		Typing
		N int // from 1
	}

	// Call calls a function.
	Call struct {
		Typing
		Func     *function.Func
		Args     []Expr
		Operator types.OID // pg_operator, if written as an operator
		Variadic bool      // the last argument is an array given with VARIADIC
		Defaults int       // the number of trailing arguments that were omitted
		Named    *Notation // if arguments were given by name, else nil
		Form     Form      // how it was written, for printing
		Keyword  string    // of AsKeyword: CURRENT_DATE, LOCALTIME(3) …
		// Columns are those of a column definition list, in FROM.
		Columns  []types.Field
		Position int // in the statement, for errors; 0 unknown
	}

	// Cast converts without a function: by relabelling, by text I/O, or
	// element by element.
	Cast struct {
		Typing
		Arg      Expr
		Method   CastMethod
		Elem     Expr // ByElement: the cast of CaseValue to the element type
		Explicit bool
		Form     Form
	}

	// And is true if every argument is; conjuncts run in order.
	And struct {
		Typing
		Args []Expr
	}

	// Or is true if any argument is.
	Or struct {
		Typing
		Args []Expr
	}

	// Not negates.
	Not struct {
		Typing
		Arg Expr
	}

	// IsNull is IS [NOT] NULL; of a row with Row, true if all fields are.
	IsNull struct {
		Typing
		Arg Expr
		Not bool
		Row bool
	}

	// BoolTest is IS [NOT] TRUE, FALSE or UNKNOWN.
	BoolTest struct {
		Typing
		Arg  Expr
		Want TruthValue
		Not  bool
	}

	// Case is a CASE expression. In the simple form, Arg is the operand, which the condition of each When references as a
	// CaseValue.
	Case struct {
		Typing
		Arg   Expr
		Whens []When
		Else  Expr // never nil
	}

	// CaseValue stands for the operand of the nearest Case, or the element of the
	// nearest ByElement cast.
	CaseValue struct{ Typing }

	// Coalesce is its first argument that is not null.
	Coalesce struct {
		Typing
		Args []Expr
	}

	// MinMax is GREATEST or LEAST; Less compares two values.
	MinMax struct {
		Typing
		Args     []Expr
		Greatest bool
		Less     *function.Func
	}

	// NullIf is A unless Equal(A, B).
	NullIf struct {
		Typing
		Call *Call // the equality
	}

	// Distinct is IS [NOT] DISTINCT FROM by an equality.
	Distinct struct {
		Typing
		Call *Call
		Not  bool
	}

	// AnyAll is Left op ANY (Array) or ALL.
	AnyAll struct {
		Typing
		Call *Call // op(Left, CaseValue of the element)
		All  bool
		// Array is the second operand.
		Array Expr
	}

	// Array is ARRAY[…]; Nested arrays make it multidimensional.
	Array struct {
		Typing
		Elems  []Expr
		Nested bool
	}

	// Subscript is a[i], a[i:j] and so on; with slices, Upper is the end.
	Subscript struct {
		Typing
		Arg          Expr
		Lower, Upper []Expr // an index is in Upper; nil entries are open ends
		Slice        bool
		Assign       Expr // UPDATE … SET a[i] = Assign
	}

	// Row is ROW(…).
	Row struct {
		Typing
		Fields []Expr
		Names  []string
		Form   Form
		// Whole is set for a whole-row reference: the fields are all the columns of one named FROM item.
		Whole bool
		Item  string // the name of that item
		// Of, if set, is null where an outer join has no match. The value is then NULL rather than a row of nulls.
		Of Expr
	}

	// Field is (row).field.
	Field struct {
		Typing
		Arg   Expr
		Index int // from 0
		Name  string
	}

	// RowCompare compares two rows by btree order; Op is < <= >= or >.
	RowCompare struct {
		Typing
		Op    string
		Calls []*Call // op of each pair
		// Equals has the equality of each pair, without arguments, so that each operand occurs once in the tree. See Equal.
		Equals []*Call
	}

	// Subquery is a query in an expression.
	Subquery struct {
		Typing
		Kind  SubqueryKind
		Query any // *logical.Query
		// Tests are the comparisons of Any and All. Each references an outer operand, and an output of the subquery as a
		// Column.
		Tests []Expr
		Op    string
		// Outer lists the columns of outer queries that Query mentions.
		Outer []ColumnID
		// Assigned marks the subquery of SET (a, b) = (SELECT …). It is evaluated once for a row, and each column reads its
		// field.
		Assigned bool
	}

	// Aggregate is an aggregate call; it occurs in target lists, HAVING and ORDER BY
	// of a grouped query, until planning.
	Aggregate struct {
		Typing
		Func     *function.Func
		Direct   []Expr // of an ordered-set aggregate
		Args     []Expr
		Star     bool
		Distinct bool
		Order    []Order
		Filter   Expr // or nil
		Variadic bool
		// DistinctByOrder makes DISTINCT compare the keys of Order instead of the arguments.
		DistinctByOrder bool
		// Form is AsSQL for JSON_ARRAYAGG and JSON_OBJECTAGG, or Implied if the JSON_SERIALIZE above stands for their RETURNING clause.
		Form     Form
		Position int32
	}

	// Window is a window function call.
	Window struct {
		Typing
		Func   *function.Func
		Args   []Expr
		Star   bool
		Filter Expr
		Spec   int  // index into the query's windows
		Form   Form // as in Aggregate
	}

	// Grouping is GROUPING(…): bit i is 1 where argument i is not grouped by.
	Grouping struct {
		Typing
		Args     []Expr
		Position int32 // of the first argument, for errors; 0 unknown
	}

	// XML is a SQL/XML construct, such as XMLELEMENT or IS DOCUMENT.
	XML struct {
		Typing
		Op XMLOp
		// Name is the name of the element or processing instruction. Names are those of the leading Args: attributes, or the
		// elements of XMLFOREST. All have been converted from SQL identifiers to XML names.
		Name  string
		Names []string
		// Args of XMLROOT are the value and its version, null without one.
		Args []Expr
		// Document is set for DOCUMENT, and clear for CONTENT, in XMLPARSE and XMLSERIALIZE.
		Document   bool
		Preserve   bool // XMLPARSE with PRESERVE WHITESPACE, which makes no difference
		Standalone Standalone
		// As is the target type of XMLSERIALIZE, to which the text is cast.
		As     *types.Type
		AsMod  int32
		Indent bool // XMLSERIALIZE … INDENT
	}

	// XMLTable is XMLTABLE, in FROM.
	XMLTable struct {
		Typing
		Document, Path Expr
		// Prefixes are the namespace prefixes for the URIs in Spaces. "" is the DEFAULT namespace.
		Prefixes []string
		Spaces   []Expr
		Columns  []XMLColumn
	}

	// FileRows is a table function in FROM that reads files, such as read_csv('x.csv', header => true).
	FileRows struct {
		Typing
		Function string
		// Args are the files, a text or an array of them, and then the values of Options.
		Args    []Expr
		Options []string
		// Spare is the number of trailing Args that are optional for the reader. If one fails to evaluate, it gets none of
		// them.
		Spare int
		// Columns are the files' columns, under the names that they have there. Found is set if they were inferred from the
		// files at bind time, rather than declared in the query.
		Columns []types.Field
		Found   bool
		Rows    float64 // estimated row count at bind time, or 0
		// Distinct has the estimated number of distinct values in each of Columns, or 0. It may be nil.
		Distinct []float64
	}

	// Default stands for a column's default, in VALUES of an INSERT.
	Default struct{ Typing }

	// CurrentOf is WHERE CURRENT OF cursor.
	CurrentOf struct {
		Typing
		Cursor string
		Named  Expr // the variable that has the name, or nil
	}
)

// Sides returns the fields of the two rows.
func (r *RowCompare) Sides() (left, right []Expr) {
	for _, c := range r.Calls {
		left, right = append(left, c.Args[0]), append(right, c.Args[1])
	}
	return left, right
}

// Equal returns the test for equality of pair i.
func (r *RowCompare) Equal(i int) *Call {
	c := *r.Equals[i]
	c.Args = r.Calls[i].Args
	return &c
}

// XMLColumn is one column of XMLTABLE.
type XMLColumn struct {
	Name       string
	Type       *types.Type
	Mod        int32
	Path       Expr // nil: its name
	Default    Expr // or nil
	NotNull    bool
	Ordinality bool // FOR ORDINALITY
}

// XMLOp identifies a SQL/XML construct.
type XMLOp uint8

// The forms.
const (
	XMLConcat XMLOp = iota
	XMLElement
	XMLForest
	XMLParse
	XMLPI
	XMLRoot
	XMLSerialize
	IsDocument
)

// Standalone is the STANDALONE option of XMLROOT.
type Standalone uint8

// The options, with the parser's numbering.
const (
	StandaloneYes Standalone = iota
	StandaloneNo
	StandaloneNoValue
	StandaloneOmitted // the value keeps its declaration
)

// When is one branch of a Case.
type When struct{ Cond, Result Expr }

// Order is one key of an ORDER BY.
type Order struct {
	Expr       Expr
	Desc       bool
	NullsFirst bool
	Less       types.OID // pg_operator of the ordering, < or >
	Equal      types.OID
	Using      types.OID // see logical.Sort
	Implied    bool      // it was not written; such keys come last
}

// Form is how a node was written, so that it can be printed back.
type Form uint8

// The forms.
const (
	AsCall     Form = iota
	AsOperator      // an operator between or before its operands
	AsCast          // an explicit cast
	Implied         // an implicit cast, not printed
	AsSQL           // special syntax: EXTRACT(… FROM …), SUBSTRING(… FROM …)
	AsKeyword       // a keyword without parentheses, such as CURRENT_DATE
)

// CastMethod says how a Cast converts.
type CastMethod uint8

// The methods.
const (
	Relabel   CastMethod = iota // same bytes, other type
	ByIO                        // print as text, read as the target
	ByElement                   // array to array, by Elem
	ToDomain                    // check a domain's constraints
	Widen                       // to the type that Wider returned
)

// TruthValue is what a BoolTest looks for.
type TruthValue uint8

// The truth values.
const (
	True TruthValue = iota
	False
	Unknown
)

// SubqueryKind says how an expression uses a subquery.
type SubqueryKind uint8

// The kinds of subquery.
const (
	Exists SubqueryKind = iota
	Scalar
	Any
	All
	ArrayOf
	MultiColumn // UPDATE … SET (a, b) = (SELECT …): a record
)

// InputCollation returns the collation under which a call compares. Pattern operators such as ~<~ compare bytes, whatever the collation
// of their arguments.
func (c *Call) InputCollation() types.OID {
	if c.Func != nil && c.Func.Bytewise {
		return types.CCollation
	}
	if c.C != 0 {
		return c.C
	}
	for _, a := range c.Args {
		if under := a.Collation(); under != 0 {
			return under
		}
	}
	return 0
}

// Bool returns the Typing of a boolean.
func Bool() Typing { return Of(types.BoolType) }

// IsTrue reports whether e is the constant true.
func IsTrue(e Expr) bool {
	c, ok := e.(*Const)
	return ok && c.T == types.BoolType && !c.Value.Null(0) && vector.Of[bool](c.Value)[0]
}

// NullConst makes a null constant.
func NullConst(t *types.Type) *Const {
	return &Const{Typing: Of(t), Value: vector.NullConst(t)}
}

// NewConst makes a constant of a Go value of the type's layout.
func NewConst[T any](t *types.Type, value T) *Const {
	return &Const{Typing: Of(t), Value: vector.Value(t, value)}
}

// IsNullConst reports whether e is a null constant.
func IsNullConst(e Expr) bool {
	c, ok := e.(*Const)
	return ok && c.Value.Null(0)
}

// Conjuncts splits a condition at its ANDs; nil has none.
func Conjuncts(e Expr) []Expr {
	switch e := e.(type) {
	case nil:
		return nil
	case *And:
		var list []Expr
		for _, a := range e.Args {
			list = append(list, Conjuncts(a)...)
		}
		return list
	}
	return []Expr{e}
}

// Conjoin is the opposite of Conjuncts.
func Conjoin(list []Expr) Expr {
	switch len(list) {
	case 0:
		return nil
	case 1:
		return list[0]
	}
	return &And{Typing: Bool(), Args: list}
}

// Notation is how a call with named arguments was written, for printing.
type Notation struct {
	Places     []int // indexes into Call.Args, in the order written; the other arguments were omitted
	Positional int   // the number of leading arguments without a name
}
