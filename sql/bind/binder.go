// Package bind performs semantic analysis. It turns a parse tree into a logical.Query: it resolves names to descriptors and
// columns, resolves operators and calls to functions, and types every expression by PostgreSQL's rules (manual, chapter 10).
// Later stages never see the parse tree. sql/bind/ddl binds DDL.
//
// Invariants:
//
//	B1  The binder reads the catalog through one snapshot and changes nothing.
//	B2  Every ColumnID is unique within a statement.
//	B3  Every user error has a SQLSTATE, and a position if the parse tree provides one.
//	B4  Binding a stored definition runs no user code.
//	B5  Statements are bound under stack.Interruptible. Each step of a loop over users' input polls, mostly by binding or
//	    walking an expression, reading a qualified name (Names) or allocating a column.
package bind

import (
	"cmp"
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

// Options has the session state and the modes under which a statement is bound.
type Options struct {
	Catalog   catalog.Snapshot
	Functions *function.Registry
	Format    *format.Context
	// SearchPath lists the schemas searched for names, in order, pg_catalog and
	// the temporary schema included.
	SearchPath []types.OID
	// NamesCatalog reports whether search_path names pg_catalog explicitly. It may be nil.
	NamesCatalog func() bool
	// TempSchema is the session's temporary schema, 0 if it has none yet.
	TempSchema types.OID
	// TempFirst reports whether search_path begins with pg_temp, so that unqualified new objects are temporary. nil means
	// false.
	TempFirst func() bool
	// User is the role whose privileges are checked. SessionUser is the role before any SET ROLE.
	User, SessionUser types.OID
	// Database is the name of the current database, the only one that may qualify a schema name.
	Database string
	// Params are the declared types of $1, $2 …; nil entries are inferred.
	Params []*types.Type
	// Infer allows parameters beyond Params.
	Infer bool
	// Interrupt returns an error if the statement was cancelled. It may be nil.
	Interrupt func() error
	// Positions, if not nil, is shared by the binders of all statements in a text, so that each need not count characters from
	// its start.
	Positions *parser.Positions
	// Backslashes is set if standard_conforming_strings is off, which affects the parsing of function bodies.
	Backslashes bool
	// NullEquals is set if transform_null_equals is on.
	NullEquals bool
	// KeepCasts disables the reading of an INSERT's literals as the types of their columns.
	KeepCasts bool
	// KeepCalls disables the inlining of SQL functions, where that is only an optimization.
	KeepCalls bool
	// KeepCTEs disables the inlining of WITH queries that have several readers, unless they are NOT MATERIALIZED.
	KeepCTEs bool
	// CheckSetting returns an error for an unknown setting, or one that the user may not change.
	CheckSetting func(name string, value *string) (string, error)
	// CheckParameter returns an error for an invalid setting name, and CheckLargeObject for a large object that does not exist.
	// The catalog knows neither.
	CheckParameter   func(name string) error
	CheckLargeObject func(types.OID) error
	// Settings is for utility statements, whose results are not cached. It may be nil.
	Settings setting.Source
	// Notice sends a notice to the client.
	Notice func(*pgerr.Error)
	// Routine is the function whose body contains the statement, or nil.
	Routine *Routine
	// Variables has the procedural language's variables that are in scope, or is nil.
	Variables Variables
	// Transitions has the functions that return the rows of a trigger's transition tables, by table name.
	Transitions map[string]*function.Func
	// VersionsOf, if not 0, is the table whose privileges, row policies and masks apply to those rows.
	VersionsOf types.OID
	// Fills is a relation, possibly a materialized view, that the statement may write without privileges. Expands is a
	// materialized view whose references are replaced by its query.
	Fills, Expands types.OID
	// Window, if not nil, restricts the source rows of the continuous aggregate that Expands names.
	Window *TimeWindow
	// StoredBuckets makes a real-time aggregate read only its stored rows, since only their changes are captured.
	StoredBuckets bool
	// Replica is set if session_replication_role is replica, which decides which rules fire.
	Replica bool
	// Applying is set if the statement applies a publisher's change, and so may assign any value to an identity column.
	Applying bool
	// RowSecurityOff is set if row_security is off. A statement to which policies would apply then fails.
	RowSecurityOff bool
	// Unforced exempts table owners even from forced row security, as the queries of foreign keys need.
	Unforced bool
	// Masking supplies the column masks. It may be nil.
	Masking interface {
		MaskPolicy(catalog.Snapshot) mask.Policy
	}
	// Extension is the extension whose script contains the statement, or "".
	Extension string
	// Internal marks an internal statement. In it, pg_catalog's operators stand for those of the operands' operator classes.
	Internal bool
	// Origin says who wrote the statement.
	Origin Origin
	// Inline enables the inlining of SQL functions. It is for statements that will run, not for those that are stored or
	// printed.
	Inline bool
	// DefinitionOnly says that the result is printed or stored, and bound again before it runs. It may then have constructs that
	// cannot be executed, so that whatever an earlier release stored can be dumped.
	DefinitionOnly bool
	// Files resolves the table functions that read files. It is nil if there are none.
	Files Files
	// DeferExecuteChecks defers the EXECUTE checks of functions to the code that evaluates the expressions (MayRun).
	DeferExecuteChecks bool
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

	// records has the fields of each column of type record, if they are known.
	records map[expr.ColumnID][]logical.Col
	// expressions counts the bound expressions, so that cancellation is checked at intervals.
	expressions int
	// expanded is where reporter.expansion points, also in forks.
	expanded expansionSize
	// views is the stack of views whose queries are being bound. If outline is set, views that are read contribute only their
	// columns, and are not expanded.
	views   []types.OID
	outline bool
	// definitions has the definition of each WITH query.
	definitions map[*logical.CTE]*definition
	through     map[*desc.Relation]*through // by shape
	// rule is set while a rule's statement is bound to be stored or printed. asIs, which is then set too, leaves the target
	// views of writes unexpanded.
	rule, asIs bool
	passed     []types.OID // the views whose rules have already been applied, while a write is rewritten through nested views
	// acts is set while a rule's action is bound. Its only outer names are OLD and NEW.
	acts   bool
	copied bool // the statement's rows are the source of COPY TO
	// keepUnknown is nonzero while an operand of a set operation is bound, whose untyped literals get their type from the other
	// operand.
	keepUnknown int
	tried       *pg.FuncCall         // the call in FROM of a user-defined function, or of one that reads files
	hiveKeys    []string             // the columns that file functions have taken from key=value folders without being asked to
	Creating    *logical.CreateTable // the table whose constraints are bound, or nil
	policing    []types.OID          // tables whose policies are being bound
	// WantsTemporary is set if the statement creates an object in the session's temporary schema, which does not exist yet.
	WantsTemporary bool
	// Itself reports whether a regclass literal names the table that is being created, and if so assigns the table's OID.
	Itself func(t *logical.CreateTable, text string) (bool, error)
	// inlineBuiltins also inlines the built-in functions that PostgreSQL defines in SQL, and that have kernels here.
	inlineBuiltins bool
	// inferring is set while an ON CONFLICT target is bound, which must match the stored expressions of an index of any level.
	inferring bool
	// fixedLevel replaces the session's level in kernelLevel, or is nil.
	fixedLevel *compat.Level
	// titles has the column name of each scalar subquery, which becomes the default name of the enclosing target.
	titles map[*pg.SubLink]string
}

// relationColumn is a column of a table or view, by number.
type relationColumn struct {
	rel    *desc.Relation
	number int16
	need   *logical.Need // the privilege check of its table reference; nil if reading it needs no privilege
}

// New returns a Binder for a SQL text.
func New(sql string, options Options) *Binder {
	b := &Binder{Options: options, records: map[expr.ColumnID][]logical.Col{}}
	b.reporter = reporter{sql: sql, expansion: &b.expanded}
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
			// As in PostgreSQL, a parameter whose type no use determines is an error, unless it was declared unknown and becomes text.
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
	if err = cmp.Or(b.expansion.err, err); err != nil {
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

// StoredQuery is like Query for a query in stored form.
func (b *Binder) StoredQuery(node *pg.Node) (*logical.Query, error) {
	b.stored = true
	return b.Query(node)
}

// NewColumn allocates a ColumnID that the statement does not use yet, for callers that rewrite it.
func (ct *columnTable) NewColumn() expr.ColumnID { return ct.newColumn(nil) }

// QueryAsWritten is like Query for a statement that will be stored or printed. The result stays as it was written.
func (b *Binder) QueryAsWritten(node *pg.Node) (*logical.Query, error) {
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

// change binds INSERT, UPDATE or DELETE without applying rules.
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

// newColumn allocates a ColumnID that belongs to q.
func (ct *columnTable) newColumn(q *query) expr.ColumnID {
	stack.Poll()
	ct.expand(nodeBytes)
	ct.nextID++
	ct.home.set(ct.nextID, q)
	return ct.nextID
}

// At sets the position of an error from a byte offset in the statement.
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
	// clause is the clause being bound, for error messages.
	clause      Clause
	aggregates  bool // an aggregate of this query level was found
	outer       map[expr.ColumnID]bool
	inWindow    bool
	keepUnknown bool
	windows     []namedWindow
	through     *through      // the view that the statement writes to
	need        *logical.Need // the privilege check on the statement's target
	sets        []int32       // the locations of set-returning function calls
	volatile    bool
	versions    [2]*source // old and new of RETURNING, once referenced
	// sorted has the parse nodes of the items of out.OrderBy.
	sorted []*pg.Node
}

// outward returns the outer-level aggregate of q that its subqueries reference as column id.
func (q *query) outward(id expr.ColumnID) expr.Expr {
	for i := range q.out.Outward {
		if q.out.Outward[i].ID == id {
			return q.out.Outward[i].Aggregate
		}
	}
	return nil
}

// note records that a column was added to a query's outer references.
type note struct {
	q  *query
	id expr.ColumnID
}

// Clause identifies the part of a statement that contains an expression, for errors about what is allowed there.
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

// clauseNames has the names of the clauses in PostgreSQL's error messages.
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

// withoutSubqueries has the clauses that allow no subquery, with their names in that error message.
var withoutSubqueries = map[Clause]string{InCheck: "check constraint", inDefault: "DEFAULT expression", inColumnDef: "DEFAULT expression",
	InIndexExpr: "index expression", InIndexPredicate: "index predicate", InGenerated: "column generation expression", inExecuteParam: "EXECUTE parameter",
	inTriggerWhen: "trigger WHEN condition", inPartitionBound: "partition bound", InPartitionKey: "partition key expression", inCall: "CALL argument",
	inCopyWhere: "COPY FROM WHERE condition", InStatistics: "statistics expression", InTransform: "transform expression", inMask: "masking rule"}

func (b *Binder) newQuery(parent *scope) *query {
	b.expand(queryBytes)
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}}
	if parent != nil {
		q.parent, q.depth = parent.q, parent.q.depth+1
	}
	return q
}

// checkInterrupt returns an error if the statement was cancelled, or has outgrown the stack or the memory. It is called for each
// query, and at intervals for expressions.
func (rp *reporter) checkInterrupt() error {
	stack.Poll()
	if rp.Interrupt != nil {
		if err := rp.Interrupt(); err != nil {
			return err
		}
	}
	return cmp.Or(stack.Check(), rp.expansion.check())
}

// open creates the query and scope of a statement, with the names of its WITH clause.
func (b *Binder) open(parent *scope, with *pg.WithClause) (*scope, error) {
	if err := b.checkInterrupt(); err != nil {
		return nil, err
	}
	s := &scope{parent: parent, q: b.newQuery(parent)}
	if parent != nil {
		s.ctes = parent.ctes
	}
	return s, b.with(s, with)
}

// Names returns the strings in a list of String nodes.
func Names(list []*pg.Node) []string {
	stack.Poll()
	out := make([]string, len(list))
	for i, n := range list {
		if s := n.GetString_(); s != nil {
			out[i] = s.Sval
		}
	}
	return out
}
