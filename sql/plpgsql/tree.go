// Package plpgsql parses the body of a PL/pgSQL function into a tree of statements (PostgreSQL manual, chapter 43). As in
// PostgreSQL, variable names are resolved during parsing. Embedded SQL is kept as text, with the variables in its scope, and is
// bound when it runs.
//
// The package has its own parser, because libpg_query's does not report the variables that SQL can see or positions in the
// text, and knows only built-in types.
//
// Invariant: a Function does not change after Parse returns it, except that its SQL is parsed on first use. It belongs to one
// session.
package plpgsql

import (
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
)

// Function is a function's text as a tree.
type Function struct {
	Data   []*Datum // variables, by number
	Body   *Block
	Found  int   // the variable FOUND
	Args   []int // the variables of the input parameters
	Params int   // the number of leading variables that are parameters
	// Result is the variable that OUT parameters make the result, -1 if there are none; a row
	// if there are several.
	Result int
	// New, Old and the others are the variables of a trigger function.
	Trigger *TriggerData
	// Event and Tag are the variables TG_EVENT and TG_TAG of an event trigger.
	Event, Tag int
	// Conflict says how to resolve a name that is both a variable and a column.
	Conflict Conflict
	// Strict makes the errors of INTO STRICT show the parameters.
	Strict bool
	// Exprs is the number of expressions, which are numbered from 0.
	Exprs int
}

// TriggerData are the variables that only trigger functions have.
type TriggerData struct {
	New, Old                                                     int
	Name, When, Level, Op, RelID, Relation, Table, Schema, Count int
	Arguments                                                    int
}

// Conflict is #variable_conflict.
type Conflict uint8

// The ways out of a conflict.
const (
	Refuse Conflict = iota
	UseVariable
	UseColumn
)

// Kind is the kind of a Datum.
type Kind uint8

// The kinds of variable.
const (
	Scalar Kind = iota // of any type but a composite one
	Record             // a row of a declared type, or of any type
	Row                // a list of others, as targets
	Field              // of a record
)

// Datum is a variable, or something else that can be assigned to.
type Datum struct {
	Kind      Kind
	Name      string
	Line      int
	Type      *types.Type // of a Record: Record for any
	Mod       int32
	Collation types.OID
	Constant  bool
	Assigned  bool // by some statement
	NotNull   bool
	Default   *Expr
	Cursor    *Cursor  // of a bound cursor
	Parts     []int    // of a Row
	Names     []string // of a Row's parts
	Record    int      // of a Field
	Moves     bool     // it takes the type of each value, as the operand of CASE does
}

// Cursor is the query of a bound cursor.
type Cursor struct {
	Query *Expr
	Args  []int // variables that take the arguments
	// Scroll is 's' with SCROLL, 'n' with NO SCROLL.
	Scroll byte
}

// Mode says how the text of an Expr is parsed.
type Mode uint8

// The modes.
const (
	Statement  Mode = iota
	Expression      // a select list and the clauses after it
	Assignment      // target := Expression
)

// Expr is SQL within a function.
type Expr struct {
	Number int
	Text   string
	Mode   Mode
	Scope  *Scope // the names that it sees
	// Target is the variable of an assignment, and otherwise -1. Path has the parsed field names and subscripts that follow it.
	Target int
	value  int // of an assignment: offset of the expression in Text

	parsed bool
	node   *pg.Node
	path   []*pg.Node
	err    error
}

// prefix makes a statement of an expression.
const prefix = "SELECT "

// Parse returns the statement that an Expr is, whose places are those in SQL's text. Path is an
// assignment's target: names, then subscripts and fields.
func (e *Expr) Parse() (node *pg.Node, path []*pg.Node, err error) {
	if !e.parsed {
		e.node, e.path, e.err = e.parse()
		e.parsed = true
	}
	return e.node, e.path, e.err
}

// SQL returns the text to which the parse tree's locations refer.
func (e *Expr) SQL() string {
	if e.Mode == Statement {
		return e.Text
	}
	return prefix + e.Text[e.value:]
}

// Place maps a position in SQL to one in Text. Both count characters from 1.
func (e *Expr) Place(position int) int {
	if e.Mode == Statement || position == 0 {
		return position
	}
	return max(position-len(prefix)+parser.Position(e.Text, e.value)-1, 1)
}

func (e *Expr) parse() (*pg.Node, []*pg.Node, error) {
	var path []*pg.Node
	if e.Mode == Assignment {
		list, err := parser.Parse(prefix + e.Text[:e.value-e.operator()])
		if err != nil {
			err := pgerr.Of(err)
			err.Position = 0
			return nil, nil, err
		}
		target := list[0].Node.GetSelectStmt().GetTargetList()[0].GetResTarget().GetVal()
		if i := target.GetAIndirection(); i != nil {
			path, target = i.Indirection, i.Arg
		}
		name := target.GetColumnRef().GetFields()
		if n := target.GetParamRef(); n != nil {
			name = []*pg.Node{{Node: &pg.Node_String_{String_: &pg.String{Sval: "$" + strconv.Itoa(int(n.Number))}}}}
		}
		path = append(append([]*pg.Node(nil), name...), path...)
	}
	list, err := parser.Parse(e.SQL())
	if err != nil {
		return nil, nil, err
	}
	if len(list) != 1 {
		return nil, nil, pgerr.Newf(pgerr.SyntaxError, "query \"%s\" returned %d statements", e.Text, len(list))
	}
	return list[0].Node, path, nil
}

// operator is the length of = or := before the value.
func (e *Expr) operator() int {
	if e.value > 1 && e.Text[e.value-2] == ':' {
		return 2
	}
	return 1
}

// Stmt is a statement.
type Stmt interface {
	// At is the line that it begins in, from 1.
	At() int
	// Word returns the statement's name in error messages.
	Word() string
}

// Line is the line of a statement; each embeds it.
type Line int

// At is the line.
func (l Line) At() int { return int(l) }

type (
	// Block is BEGIN … END with its declarations.
	Block struct {
		Line
		Label    string
		Declared []int // variables to be made again
		Body     []Stmt
		Handlers []Handler
		State    int // the variables SQLSTATE and SQLERRM of the handlers
		Message  int
	}

	// Assign is target := expression.
	Assign struct {
		Line
		Target int
		Expr   *Expr
	}

	// If is IF with its ELSIFs.
	If struct {
		Line
		Arms []Arm
		Else []Stmt
	}

	// Case is CASE; with Test its value is in the variable Value, which the conditions mention.
	Case struct {
		Line
		Test    *Expr
		Value   int
		Arms    []Arm
		HasElse bool
		Else    []Stmt
	}

	// Loop is LOOP, or WHILE with a condition.
	Loop struct {
		Line
		Label string
		While *Expr
		Body  []Stmt
	}

	// ForInteger is FOR i IN a..b.
	ForInteger struct {
		Line
		Label            string
		Var              int
		Lower, Upper, By *Expr
		Reverse          bool
		Body             []Stmt
	}

	// ForQuery is FOR over the rows of a query, or of EXECUTE if Dynamic.
	ForQuery struct {
		Line
		Label   string
		Var     int
		Query   *Expr
		Dynamic bool
		Using   []*Expr
		Body    []Stmt
	}

	// ForCursor is FOR over a bound cursor.
	ForCursor struct {
		Line
		Label  string
		Var    int
		Cursor int
		Args   *Expr
		Body   []Stmt
	}

	// ForEach is FOREACH over an array.
	ForEach struct {
		Line
		Label string
		Var   int
		Slice int
		Array *Expr
		Body  []Stmt
	}

	// Exit is EXIT, or CONTINUE.
	Exit struct {
		Line
		Continue bool
		Label    string
		When     *Expr
	}

	// Return is RETURN; Var is the variable that is returned, -1 if it is an expression.
	Return struct {
		Line
		Expr *Expr
		Var  int
	}

	// ReturnNext is RETURN NEXT.
	ReturnNext struct {
		Line
		Expr *Expr
		Var  int
	}

	// ReturnQuery is RETURN QUERY, with EXECUTE if Dynamic.
	ReturnQuery struct {
		Line
		Query   *Expr
		Dynamic bool
		Using   []*Expr
	}

	// Raise is RAISE. Without anything it raises the handled error again.
	Raise struct {
		Line
		Level     string // EXCEPTION, WARNING, NOTICE, INFO, LOG, DEBUG
		Condition string // name or SQLSTATE
		HasText   bool
		Message   string
		Params    []*Expr
		Options   []Option
	}

	// Assert is ASSERT.
	Assert struct {
		Line
		Cond, Message *Expr
	}

	// SQL is a statement of SQL; Into is the target, -1 for none.
	SQL struct {
		Line
		Query  *Expr
		Into   int
		Strict bool
	}

	// Perform is PERFORM.
	Perform struct {
		Line
		Query *Expr
	}

	// Call is CALL or DO.
	Call struct {
		Line
		Query *Expr
		Do    bool
	}

	// Execute is EXECUTE.
	Execute struct {
		Line
		Query  *Expr
		Into   int
		Strict bool
		Using  []*Expr
	}

	// Diagnostics is GET [STACKED] DIAGNOSTICS.
	Diagnostics struct {
		Line
		Stacked bool
		Items   []Item
	}

	// Open opens a cursor: a bound one with Args, or for a query.
	Open struct {
		Line
		Cursor  int
		Scroll  byte
		Args    *Expr
		Query   *Expr
		Dynamic bool
		Using   []*Expr
	}

	// Fetch is FETCH, or MOVE without a target.
	Fetch struct {
		Line
		Cursor    int
		Into      int
		Move      bool
		Direction pg.FetchDirection
		Count     int64
		Expr      *Expr // instead of Count
		Many      bool  // may give several rows
	}

	// Close is CLOSE.
	Close struct {
		Line
		Cursor int
	}

	// End is COMMIT or ROLLBACK.
	End struct {
		Line
		Rollback, Chain bool
	}
)

// Arm is a condition, with the statements that run if it is true.
type Arm struct {
	Line
	Cond *Expr
	Body []Stmt
}

// Handler is a WHEN clause of an exception block.
type Handler struct {
	Line
	Codes  []pgerr.Code // a code that ends in 000 matches its whole class
	Others bool
	Body   []Stmt
}

// Option is an option of RAISE … USING.
type Option struct {
	Name string
	Expr *Expr
}

// Item is an item of GET DIAGNOSTICS.
type Item struct {
	Name   string
	Target int
}

// Word implements Stmt.
func (*Block) Word() string      { return "statement block" }
func (*Assign) Word() string     { return "assignment" }
func (*If) Word() string         { return "IF" }
func (*Case) Word() string       { return "CASE" }
func (*ForInteger) Word() string { return "FOR with integer loop variable" }
func (*ForCursor) Word() string  { return "FOR over cursor" }
func (*ForEach) Word() string    { return "FOREACH over array" }
func (*Return) Word() string     { return "RETURN" }
func (*ReturnNext) Word() string { return "RETURN NEXT" }
func (*Raise) Word() string      { return "RAISE" }
func (*Assert) Word() string     { return "ASSERT" }
func (*SQL) Word() string        { return "SQL statement" }
func (*Perform) Word() string    { return "PERFORM" }
func (*Execute) Word() string    { return "EXECUTE" }
func (*Open) Word() string       { return "OPEN" }
func (*Close) Word() string      { return "CLOSE" }

// Word implements Stmt.
func (l *Loop) Word() string { return either(l.While != nil, "WHILE", "LOOP") }

// Word implements Stmt.
func (f *ForQuery) Word() string {
	return either(f.Dynamic, "FOR over EXECUTE statement", "FOR over SELECT rows")
}

// Word implements Stmt.
func (e *Exit) Word() string { return either(e.Continue, "CONTINUE", "EXIT") }

// Word implements Stmt.
func (r *ReturnQuery) Word() string { return "RETURN QUERY" }

// Word implements Stmt.
func (c *Call) Word() string { return either(c.Do, "DO", "CALL") }

// Word implements Stmt.
func (d *Diagnostics) Word() string {
	return either(d.Stacked, "GET STACKED DIAGNOSTICS", "GET DIAGNOSTICS")
}

// Word implements Stmt.
func (f *Fetch) Word() string { return either(f.Move, "MOVE", "FETCH") }

// Word implements Stmt.
func (e *End) Word() string { return either(e.Rollback, "ROLLBACK", "COMMIT") }

func either(first bool, a, b string) string {
	if first {
		return a
	}
	return b
}
