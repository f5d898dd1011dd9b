// Package bind gives a parse tree its meaning: names become descriptors and
// column numbers, operators and calls become functions, and every expression gets
// a type, by PostgreSQL's rules (manual, chapter 10). The result is a
// logical.Query; no syntax tree goes further. DDL is bound by sql/bind/ddl.
//
// Invariants:
//
//	B1  The binder reads the catalog through one snapshot and changes nothing.
//	B2  Every ColumnID is unique within a statement.
//	B3  Every error of the user's has a SQLSTATE and, where the parse tree gives
//	    one, a position.
//	B4  Binding a stored definition runs no user code.
package bind

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/stack"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/mask"
)

// Options is what the binder may know of the session.
type Options struct {
	Catalog   catalog.Snapshot
	Functions *function.Registry
	Format    *format.Context
	// SearchPath lists the schemas searched for names, in order, pg_catalog and
	// the temporary schema included.
	SearchPath []types.OID
	// NamesCatalog tells whether pg_catalog is there because the setting names it. It may be nil.
	NamesCatalog func() bool
	// TempSchema is the session's temporary schema, 0 if it has none yet.
	TempSchema types.OID
	// TempFirst tells whether search_path begins with pg_temp, so that what is made without a schema is temporary; nil is no.
	TempFirst func() bool
	// User is whose privileges count, SessionUser who he was before SET ROLE.
	User, SessionUser types.OID
	// Database is the current one, whose name alone may stand before a schema's.
	Database string
	// Params are the declared types of $1, $2 …; nil entries are inferred.
	Params []*types.Type
	// Infer allows parameters beyond Params.
	Infer bool
	// Cursor finds an open cursor's table for WHERE CURRENT OF.
	Cursor func(name string) (types.OID, error)
	// Interrupt gives an error if the statement is to stop; nil if nobody can stop it.
	Interrupt func() error
	// Positions, if not nil, is shared by the binders of the statements of a text, so that none counts from its start.
	Positions *parser.Positions
	// Backslashes says that standard_conforming_strings is off, which matters to the bodies of functions.
	Backslashes bool
	// NullEquals says that transform_null_equals is on.
	NullEquals bool
	// KeepCasts disables the reading of an INSERT's literals as the types of their columns.
	KeepCasts bool
	// KeepCalls disables the inlining of SQL functions, where that is only an optimization.
	KeepCalls bool
	// KeepCTEs disables the inlining of WITH queries that have several readers, unless they are NOT MATERIALIZED.
	KeepCTEs bool
	// CheckSetting refuses a setting that there is not or that the user may not change.
	CheckSetting func(name string, value *string) (string, error)
	// CheckParameter refuses a name that no setting can have, CheckLargeObject an OID that is none's: what the catalog does not know.
	CheckParameter   func(name string) error
	CheckLargeObject func(types.OID) error
	// Settings is for utility statements, whose results are not cached. It may be nil.
	Settings setting.Source
	// Notice passes a notice on.
	Notice func(*pgerr.Error)
	// Routine is the function in whose body the statement stands, or nil.
	Routine *Routine
	// Variables are those that a procedural language has around the statement, or nil.
	Variables Variables
	// Transitions are functions that give the rows of a trigger's transition tables, by name.
	Transitions map[string]*function.Func
	// VersionsOf, if not 0, is the table whose privileges, row policies and masks apply to those rows.
	VersionsOf types.OID
	// Fills is the relation that the statement may write to without privileges, a materialized
	// view too; Expands is a materialized view whose query is to stand for it.
	Fills, Expands types.OID
	// Window, if not nil, restricts the source rows of the continuous aggregate that Expands names.
	Window *TimeWindow
	// StoredBuckets makes real-time aggregates stand for their stored rows, whose changes are the ones that are captured.
	StoredBuckets bool
	// Replica: session_replication_role is replica, which decides which rules hold.
	Replica bool
	// Applying: the statement repeats a publisher's change, which may give any value to an identity column.
	Applying bool
	// Unsecured: row_security is off, and a statement fails that policies would keep from rows.
	Unsecured bool
	// Unforced: policies hold for no owner of a table, as in the statements of foreign keys.
	Unforced bool
	// Masking supplies the column masks. It may be nil.
	Masking interface {
		MaskPolicy(catalog.Snapshot) mask.Policy
	}
	// Extension is the one whose script the statement is of, "" for none.
	Extension string
	// Own: the statement is the server's own; pg_catalog's operators stand for those of the types'
	// operator classes.
	Own bool
	// Origin says who wrote the statement.
	Origin Origin
	// Inline puts the bodies of SQL functions in place of their calls, for a statement that is
	// to run and not to be kept or shown.
	Inline bool
	// DefinitionOnly says that the result is printed or stored, and bound again before it runs. It may then have constructs that
	// cannot be executed, so that whatever an earlier release stored can be dumped.
	DefinitionOnly bool
	// Files knows the functions of FROM that read files; nil: there are none.
	Files Files
	// AskLater leaves it to who runs the expressions to ask for the right to call their functions (MayRun).
	AskLater bool
}

// Binder binds one statement. It translates queries, clauses and expressions, which call each other recursively. The
// jobs that need no such recursion belong to its components (components.go). A Binder must be made by New, and must not
// be copied.
type Binder struct {
	Options
	reporter
	namespace
	accessTracker
	columnTable
	collator
	overloadResolver
	coercer
	classCache

	// records are the columns of columns of type record, where they are known.
	records map[expr.ColumnID][]logical.Col
	// expressions counts those that were bound, for goesOn.
	expressions int
	// views are those whose queries are being bound, each within the one before it. outline: those that are read stand for
	// their columns alone.
	views   []types.OID
	outline bool
	// definitions are those of the WITH queries, of which copying ones are being bound anew, each within the one before it.
	definitions map[*logical.CTE]*definition
	copying     int
	through     map[*desc.Relation]*through // by shape
	// rule: a statement of a rule is bound to be kept or shown. asIs: views that are written to stand
	// for themselves, as they do then too.
	rule, asIs bool
	passed     []types.OID // views whose rules have been applied to the statement on a view over them
	// acts: a statement of a rule is bound. Above it there are OLD and NEW, and nothing else.
	acts   bool
	copied bool // COPY sends what the statement returns
	// keepUnknown: the query is a side of a set operation, whose literals get
	// their type from the other side.
	keepUnknown int
	tried       *pg.FuncCall         // in FROM, of a user's function or of one that reads files
	hiveKeys    []string             // the columns that file functions have taken from key=value folders without being asked to
	Creating    *logical.CreateTable // the table whose constraints are bound, or nil
	policing    []types.OID          // tables whose policies are being bound
	// WantsTemporary: something is to be made in the session's temporary schema, which is not there yet.
	WantsTemporary bool
	// Itself gives a table that is being made its OID if the text of a regclass names it, and tells whether it does.
	Itself func(t *logical.CreateTable, text string) (bool, error)
	// inlineBuiltins: those of PostgreSQL's functions whose body is SQL, which we have computed.
	inlineBuiltins bool
	// inferring: an ON CONFLICT target is bound, which must equal the stored expressions of an index of any level.
	inferring bool
	// fixedLevel replaces the session's level in kernelLevel, or is nil.
	fixedLevel *compat.Level
	// titles are the names of the columns of scalar subqueries, by which their own columns are called.
	titles map[*pg.SubLink]string
}

// relationColumn is a column of a table or view, by number.
type relationColumn struct {
	rel    *desc.Relation
	number int16
	need   *logical.Need // of the mention that it belongs to; nil: nobody needs privileges to read it
}

// New makes a binder for a text.
func New(sql string, options Options) *Binder {
	b := &Binder{Options: options, records: map[expr.ColumnID][]logical.Col{}}
	b.reporter = reporter{sql: sql}
	b.accessTracker = accessTracker{caller: options.User, uses: map[types.OID]int{}, needs: &needs{}}
	b.columnTable = columnTable{home: byColumn[*query]{}, outerAt: map[expr.ColumnID]int32{},
		ofRelation: byColumn[relationColumn]{}}
	b.coercer = coercer{params: append([]*types.Type(nil), options.Params...)}
	b.link()
	return b
}

// Unchecked binds the statement with a superuser's privileges. No function is inlined then, since its body would get them too.
func (b *Binder) Unchecked() { b.User, b.caller, b.Inline = desc.Superuser, desc.Superuser, false }

// ParamTypes returns the parameters' types after binding.
func (co *coercer) ParamTypes() ([]*types.Type, error) {
	for i, t := range co.params {
		if t == nil || t == types.Unknown {
			// As PostgreSQL: an undetermined parameter that is never used in a
			// typed place is an error, unless it was declared unknown and stays text.
			return nil, pgerr.Newf(pgerr.IndeterminateDatatype, "could not determine data type of parameter $%d", i+1)
		}
	}
	return co.params, nil
}

// Query binds a SELECT, VALUES, INSERT, UPDATE, DELETE or MERGE.
func (b *Binder) Query(node *pg.Node) (*logical.Query, error) {
	b.needs.query = true
	b.stored = b.stored || b.Routine != nil && b.Routine.Func.Body != nil
	q, err := stack.Interruptible(b.Interrupt, func() (*logical.Query, error) { return b.statementAtAnyLevel(node) })
	if err != nil {
		return nil, err
	}
	if b.Routine != nil && b.Routine.Last {
		if q, err = b.returned(q); err != nil {
			return nil, err
		}
	}
	q.Uses, q.Needs = b.useList, b.needed()
	for _, also := range append(slices.Clone(q.Before), q.After...) {
		also.Uses, also.Needs = q.Uses, q.Needs
	}
	return q, nil
}

// StoredQuery is Query for one in stored form.
func (b *Binder) StoredQuery(node *pg.Node) (*logical.Query, error) {
	b.stored = true
	return b.Query(node)
}

// NewColumn allots a column that no query of the statement has, for who rewrites it.
func (ct *columnTable) NewColumn() expr.ColumnID { return ct.newColumn(nil) }

// Kept is Query for a statement that is to be kept or shown, and says what was written.
func (b *Binder) Kept(node *pg.Node) (*logical.Query, error) {
	b.rule, b.asIs = true, true
	return b.Query(node)
}

func (b *Binder) statement(node *pg.Node, parent *scope) (*logical.Query, error) {
	switch n := node.Node.(type) {
	case *pg.Node_SelectStmt:
		return b.selectStmt(n.SelectStmt, parent)
	case *pg.Node_InsertStmt, *pg.Node_UpdateStmt, *pg.Node_DeleteStmt:
		if q, err := b.rewritten(node, parent); q != nil || err != nil {
			return q, err
		}
		return b.change(node, parent)
	case *pg.Node_MergeStmt:
		return b.mergeStmt(n.MergeStmt, parent)
	}
	return nil, pgerr.Internal("not a query: %T", node.Node)
}

// change binds INSERT, UPDATE or DELETE as it is written.
func (b *Binder) change(node *pg.Node, parent *scope) (*logical.Query, error) {
	switch n := node.Node.(type) {
	case *pg.Node_InsertStmt:
		return b.insertStmt(n.InsertStmt, parent)
	case *pg.Node_UpdateStmt:
		return b.updateStmt(n.UpdateStmt, parent)
	case *pg.Node_DeleteStmt:
		return b.deleteStmt(n.DeleteStmt, parent)
	}
	return b.statement(node, parent)
}

// newColumn allots a column of a query.
func (ct *columnTable) newColumn(q *query) expr.ColumnID {
	ct.nextID++
	ct.home.set(ct.nextID, q)
	return ct.nextID
}

// At puts the position of a byte offset on an error.
func (rp *reporter) At(err error, location int32) error {
	if e, ok := err.(*pgerr.Error); ok && location >= 0 && !rp.stored && rp.viewDepth == 0 {
		e.At(rp.Position(location))
	}
	return err
}

// Position converts a byte offset to the character position that errors report.
func (rp *reporter) Position(location int32) int {
	if rp.Positions == nil {
		rp.Positions = &parser.Positions{}
	}
	return rp.Positions.Of(rp.sql, int(location))
}

// Errorf returns an error positioned at a byte offset of the statement.
func (rp *reporter) Errorf(location int32, code pgerr.Code, format string, args ...any) *pgerr.Error {
	e := pgerr.Newf(code, format, args...)
	rp.At(e, location)
	return e
}

// query is the state of one query while it is bound.
type query struct {
	parent *query
	depth  int
	out    *logical.Query
	// clause is what is being bound, as PostgreSQL names it in errors.
	clause      Clause
	aggregates  bool // an aggregate of this level was met
	outer       map[expr.ColumnID]bool
	inAgg       bool // within an aggregate's arguments
	inWindow    bool
	keepUnknown bool
	windows     []namedWindow
	through     *through      // the view that the change is written to
	need        *logical.Need // on what it names
	sets        []int32       // where set-returning functions were met
	volatile    bool
	versions    [2]*source // old and new of RETURNING, once referenced
	// sorted is how the items of out.OrderBy are written.
	sorted []*pg.Node
}

// outward finds the aggregate of the query that its subqueries see as a column.
func (q *query) outward(id expr.ColumnID) expr.Expr {
	for i := range q.out.Outward {
		if q.out.Outward[i].ID == id {
			return q.out.Outward[i].Aggregate
		}
	}
	return nil
}

// note says that a query's outer columns came to include one.
type note struct {
	q  *query
	id expr.ColumnID
}

// Clause is a place in a query, for errors about what may stand there.
type Clause uint8

const (
	inTargets Clause = iota
	InWhere
	inFrom
	inJoin
	inGroup
	inHaving
	inOrder
	inDistinct
	inLimit
	inOffset
	inValues
	inReturning
	inFilter
	inWindowPartition
	inWindowOrder
	inWindowFrame
	inInsertTarget
	inUpdateSource
	inFunctionFrom
	InCheck
	inDefault
	InIndexExpr
	InIndexPredicate
	InGenerated
	inExecuteParam
	inPolicy
	inColumnDef
	inCopyWhere
	inCall
	InPartitionKey
	inPartitionBound
	inMergeWhen
	inMergeInsert
	inTriggerWhen
	InStatistics
	InTransform // USING of ALTER … TYPE
	inMask
)

// names are PostgreSQL's words for the clauses.
var clauseNames = [...]string{
	inTargets: "SELECT", InWhere: "WHERE", inFrom: "FROM", inJoin: "JOIN conditions", inGroup: "GROUP BY",
	inHaving: "HAVING", inOrder: "ORDER BY", inDistinct: "DISTINCT ON", inLimit: "LIMIT", inOffset: "OFFSET",
	inValues: "VALUES", inReturning: "RETURNING", inFilter: "FILTER", inWindowPartition: "window PARTITION BY",
	inWindowOrder: "window ORDER BY", inWindowFrame: "window frame", inInsertTarget: "INSERT", inUpdateSource: "UPDATE",
	inFunctionFrom: "functions in FROM", InCheck: "check constraints", inDefault: "DEFAULT expressions",
	InIndexExpr: "index expressions", InIndexPredicate: "index predicates", InGenerated: "column generation expressions",
	inExecuteParam: "EXECUTE parameters", inPolicy: "policy expressions", inColumnDef: "DEFAULT expressions",
	inCopyWhere: "COPY FROM WHERE conditions", inCall: "CALL arguments", InPartitionKey: "partition key expressions", inPartitionBound: "partition bound",
	inMergeWhen: "MERGE WHEN conditions", inMergeInsert: "VALUES", inTriggerWhen: "trigger WHEN conditions",
	InStatistics: "statistics expressions", InTransform: "transform expressions", inMask: "masking rules",
}

// withoutSubqueries are the clauses that take none, as the error for one has them.
var withoutSubqueries = map[Clause]string{InCheck: "check constraint", inDefault: "DEFAULT expression", inColumnDef: "DEFAULT expression",
	InIndexExpr: "index expression", InIndexPredicate: "index predicate", InGenerated: "column generation expression", inExecuteParam: "EXECUTE parameter",
	inTriggerWhen: "trigger WHEN condition", inPartitionBound: "partition bound", InPartitionKey: "partition key expression", inCall: "CALL argument",
	inCopyWhere: "COPY FROM WHERE condition", InStatistics: "statistics expression", InTransform: "transform expression", inMask: "masking rule"}

func (b *Binder) newQuery(parent *scope) *query {
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}}
	if parent != nil {
		q.parent, q.depth = parent.q, parent.q.depth+1
	}
	return q
}

// goesOn gives an error if the statement has been cancelled, or the stack is used up. It is asked for each query, and now and then for an expression.
func (rp *reporter) goesOn() error {
	stack.Poll()
	if rp.Interrupt != nil {
		if err := rp.Interrupt(); err != nil {
			return err
		}
	}
	return stack.Check()
}

// open begins a statement: a query of its own with the names of its WITH clause.
func (b *Binder) open(parent *scope, with *pg.WithClause) (*scope, error) {
	if err := b.goesOn(); err != nil {
		return nil, err
	}
	s := &scope{parent: parent, q: b.newQuery(parent)}
	if parent != nil {
		s.ctes = parent.ctes
	}
	return s, b.with(s, with)
}

// Names returns the texts of a list of String nodes.
func Names(list []*pg.Node) []string {
	out := make([]string, len(list))
	for i, n := range list {
		if s := n.GetString_(); s != nil {
			out[i] = s.Sval
		}
	}
	return out
}
