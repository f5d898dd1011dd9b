// Package logical defines bound statements, the output of the binder: every name is resolved and every expression has a type. A
// Query is a SELECT or a data-modifying statement, and a Utility is DDL.
//
// Query corresponds to PostgreSQL's query tree rather than to relational algebra: it has a target list, FROM items, conditions
// and grouping. sql/deparse prints views from it, and the planner derives its algebra from it. A query is immutable once bound.
package logical

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Command is the kind of a query.
type Command uint8

// The commands.
const (
	Select Command = iota
	Insert
	Update
	Delete
	Merge
	Values // VALUES lists alone
)

// TupleFraction is the part of a result that is likely to be fetched (PostgreSQL's tuple fraction): a number of rows, or else a
// fraction. The zero value means all rows.
type TupleFraction struct{ Rows, Share float64 }

// Query is one SELECT, VALUES, INSERT, UPDATE, DELETE or MERGE.
type Query struct {
	Command Command
	Targets []Target // output columns, then hidden ones that ORDER BY needs (Junk)

	From    []FromItem // comma-separated; joins are items
	Where   expr.Expr
	GroupBy []expr.Expr // distinct grouping expressions
	Sets    [][]int     // grouping sets over GroupBy, nil for plain GROUP BY
	// Groups is how GROUP BY was written, for printing, if it has Sets.
	Groups        []GroupItem
	GroupDistinct bool
	Grouped       bool // has GROUP BY, HAVING or aggregates
	// Dependent lists the columns that are functionally dependent on a grouped primary key.
	Dependent []expr.Expr
	Keys      []types.OID // the constraints on which that relies
	Having    expr.Expr
	// Outward lists the aggregates of this query that are written in its subqueries, which reference each as an outer column.
	Outward  []Outward
	Windows  []WindowSpec
	Distinct bool
	On       []expr.Expr // DISTINCT ON
	OnAll    bool        // On stands for a plain DISTINCT, and has each output column or its sort label
	OrderBy  []Sort
	Limit    expr.Expr
	Offset   expr.Expr
	WithTies bool
	LimitAll bool // LIMIT ALL was written, which changes nothing
	Locks    []Locking

	SetOp *SetOp // of UNION, INTERSECT, EXCEPT; Targets then name its columns
	CTEs  []*CTE
	Rows  [][]expr.Expr // of VALUES
	// Tail has the constant rows that follow Rows in a very long VALUES, or is nil. Rows then has several too.
	Tail *vector.Batch

	Change *Change // of INSERT, UPDATE, DELETE, MERGE

	SetReturning bool // a target calls a set-returning function
	Aggregates   bool
	Volatile     bool    // its own text calls a volatile function; optimizations ask Effects
	effects      Effects // see CacheEffects
	Barred       bool    // its conditions must stay in order, because of a security barrier
	// Outer lists the columns of enclosing queries that this one mentions.
	Outer []expr.ColumnID
	// Ruled is the command that INSTEAD rules have replaced by this query, and which then does nothing. Select means none.
	// Before and After are the actions that rules add, in execution order. Each sees the effects of the earlier ones.
	Ruled         Command
	Before, After []*Query
	// Soon is the part of the result that is likely to be fetched. Only the planner sets and reads it, and no result depends on
	// it.
	Soon TupleFraction
	// Silent is set if the query's rows are discarded.
	Silent bool
	// Uses lists the relations the query reads or writes, views included, with
	// the lock each needs.
	Uses []Use
	// Needs are the privileges that the statement needs, checked whenever it runs.
	Needs []*Need
}

// RewrittenByRules reports whether rewrite rules have changed the statement.
func (q *Query) RewrittenByRules() bool { return q.Ruled != Select || len(q.Before)+len(q.After) > 0 }

// GroupItem is an item of GROUP BY, or of ROLLUP, CUBE and GROUPING SETS.
type GroupItem struct {
	Kind  GroupKind
	Keys  []int // for GroupKeys: indexes into GroupBy
	Parts []GroupItem
}

// GroupKind is the kind of a GroupItem.
type GroupKind uint8

// The kinds.
const (
	GroupKeys GroupKind = iota
	Rollup
	Cube
	GroupingSets
)

// Outward is an outer-level aggregate or GROUPING call, which subqueries reference as a column of its query.
type Outward struct {
	ID        expr.ColumnID
	Aggregate expr.Expr
}

// Use is one relation a query depends on.
type Use struct {
	Relation types.OID
	Mode     uint8 // kv.Mode
}

// Need is a privilege check that is made each time the query runs. It applies to the current user, or to the owner of the view
// that references the relation. Each reference to a relation has its own.
type Need struct {
	Relation  types.OID
	Level     compat.Level // of the shape by which Columns are numbered (desc.Relation.Level)
	Function  types.OID    // set instead of Relation for the EXECUTE privilege
	As        types.OID
	Privilege desc.Privilege
	// Columns lists the column privileges that suffice in place of the table's. If none is listed for a privilege, having it on
	// any column suffices.
	Columns []ColumnNeed
	// Inner is set if the reference is in a subquery or a view.
	Inner bool
	View  bool // the relation is a view that is read
}

// ColumnNeed is the privileges needed on one column.
type ColumnNeed struct {
	Column    int16
	Privilege desc.Privilege
}

// Target is one output column.
type Target struct {
	ID   expr.ColumnID // by which outer queries and ORDER BY name it
	Name string
	Expr expr.Expr
	Junk bool // not part of the result
	// Table and Column identify the source column, for RowDescription. They are 0 for a computed value.
	Table  types.OID
	Column int16
}

// Sort is a key of ORDER BY. Target is an index into the target list.
type Sort struct {
	Target     int
	Desc       bool
	NullsFirst bool
	Operator   types.OID // < or > of the type
	Using      types.OID // the USING operator, if its order differs from the type's; the target is then ordered by it
}

// WindowSpec is one window definition.
type WindowSpec struct {
	Name      string
	Ref       string // copied from this window
	Partition []expr.Expr
	Order     []expr.Order
	Frame     Frame
}

// Frame is a window frame.
type Frame struct {
	Mode       FrameMode
	Start, End Bound
	StartValue expr.Expr // offset, or nil
	EndValue   expr.Expr
	// StartInRange and EndInRange are the in_range support functions, for RANGE with an offset.
	StartInRange, EndInRange types.OID
	Exclude                  Exclusion
	Default                  bool // no frame was written
	Single                   bool // BETWEEN was not written: the frame ends at the current row
}

// FrameMode is ROWS, RANGE or GROUPS.
type FrameMode uint8

// The frame modes.
const (
	Range FrameMode = iota
	RowsMode
	Groups
)

// Bound is one end of a frame.
type Bound uint8

// The bounds.
const (
	UnboundedPreceding Bound = iota
	Preceding
	CurrentRow
	Following
	UnboundedFollowing
)

// Exclusion is EXCLUDE of a frame.
type Exclusion uint8

// The exclusions.
const (
	ExcludeNone Exclusion = iota
	ExcludeCurrent
	ExcludeGroup
	ExcludeTies
)

// Locking is a row-locking clause, such as FOR UPDATE.
type Locking struct {
	Strength uint8 // kv.Strength
	Wait     uint8 // kv.WaitPolicy
	Tables   []*TableRef
	// Views lists the locked views. In a query that is bound to be stored, their tables are not known.
	Views []*SubqueryRef
}

// FromItem is a source of rows: *TableRef, *SubqueryRef, *CTERef, *FunctionRef,
// *ValuesRef or *Join.
type FromItem interface{ fromItem() }

// Tables calls table for each base table under an item, and before those of a subquery or view, query for it.
func Tables(item FromItem, table func(*TableRef), query func(*SubqueryRef)) {
	switch f := item.(type) {
	case *TableRef:
		table(f)
	case *Join:
		Tables(f.Left, table, query)
		Tables(f.Right, table, query)
	case *SubqueryRef:
		query(f)
		for _, inner := range f.Query.From {
			Tables(inner, table, query)
		}
	}
}

// Col is an output column of a FROM item.
type Col struct {
	ID        expr.ColumnID
	Name      string
	Type      *types.Type
	Mod       int32
	Collation types.OID
	Number    int16 // in a table
	Hidden    bool  // not expanded by *: a system column, or one added to a function's row type later
	Shadow    bool  // a shadow column, which only its name refers to (desc.Column.Shadow)
	Aliased   bool  // the query named it: a column of a relation, or of an aliased join
	// Of is the table of a column that stored expressions are bound over, where tableoid means that table.
	Of types.OID
}

// ColumnsFor returns columns of a table as a stored expression needs them: a whole-row reference finds the table by Of.
func ColumnsFor(stored string, table *desc.Relation, cols []Col) []Col {
	if !token.HasWholeRow(stored) {
		return cols
	}
	cols = slices.Clone(cols)
	for i := range cols {
		cols[i].Of = table.OID
	}
	return cols
}

// TableRef is a base relation.
type TableRef struct {
	Relation *desc.Relation
	Alias    string
	Aliased  bool // an alias was written
	Cols     []Col
	Target   bool // the target of INSERT, UPDATE, DELETE or MERGE
	Only     bool
	Sample   *Sample   // or nil
	Of       *TableRef // for a child in an expanded inheritance tree: the reference to the parent
	// Secure has the row security conditions. No other condition may see the rows that they hide. Reader is the role to which
	// they apply, or 0 if there are none.
	Secure []expr.Expr
	Reader types.OID
	// User is the role whose privileges and user mapping apply: the current one, or the owner of a view.
	User types.OID
}

// Sample is TABLESAMPLE. It takes a fraction of the blocks or rows, or the number of rows that an extension's method returns.
type Sample struct {
	System bool
	Method *function.Func // of an extension, or nil
	Size   expr.Expr      // percent, as a real; for an extension's method a bigint
	Seed   expr.Expr      // double precision, of REPEATABLE, or nil
}

// SubqueryRef is a subquery in FROM, or a view.
type SubqueryRef struct {
	Query    *Query
	Alias    string
	Cols     []Col
	Lateral  bool
	View     *desc.Relation // or nil
	Row      *types.Type    // the row type, if the subquery replaces a function call
	Aliased  bool           // an alias was written
	ColAlias bool           // column aliases were written, and it is no view
	Barrier  bool           // security_barrier: outer conditions must not see the rows that it filters out
	Mark     Mark
}

// Mark is a column that is true in every row of a FROM item, and so is null where an outer join has no match. It is 0 if
// nothing needs it.
type Mark expr.ColumnID

// CTERef reads a WITH query.
type CTERef struct {
	CTE       *CTE
	Alias     string
	Cols      []Col
	Recursive bool // the reference within its own recursive term
	Mark      Mark
}

// CTE is one WITH query.
type CTE struct {
	Name         string
	Query        *Query
	Cols         []Col
	Recursive    bool // refers to itself
	Materialized int8 // 1 MATERIALIZED, -1 NOT MATERIALIZED
	References   int
	Changes      bool // INSERT, UPDATE, DELETE
	// Barrier marks an inlined join that PostgreSQL would materialize. A reader's condition that can fail must not see the rows that it removes.
	Barrier  bool
	ColAlias bool
	Trail    *SearchCycleColumns // of SEARCH and CYCLE, or nil
}

// Inlined reports whether the query is planned in place of its single reference. The binder makes a copy of a NOT MATERIALIZED
// query for each reference.
func (c *CTE) Inlined() bool {
	return !c.Recursive && !c.Changes && c.Materialized <= 0 && c.References == 1 && c.Query.Effects().Repeatable()
}

// SearchCycleColumns describes the columns that SEARCH and CYCLE append to a recursive query. The query's terms are rewritten to compute
// them.
type SearchCycleColumns struct {
	Own         int    // the number of columns before the appended ones
	Left, Right *Query // the terms as they were written
	Search      *Search
	Cycle       *Cycle
}

// Search is a SEARCH clause.
type Search struct {
	Breadth bool
	By      []string
	Set     string
}

// Cycle is a CYCLE clause.
type Cycle struct {
	By             []string
	Mark           string
	Value, Default expr.Expr
	Path           string
}

// FunctionRef is a function call in FROM, or several calls in ROWS FROM.
type FunctionRef struct {
	Calls      []FunctionCall
	Alias      string
	Aliased    bool
	Cols       []Col
	Ordinality bool
	Lateral    bool
	RowsFrom   bool
	Mark       Mark
}

// FunctionCall is one call of a FunctionRef, with the number of columns that it returns.
type FunctionCall struct {
	Expr    expr.Expr
	Columns int
	// Defined is set if the call has a column definition list.
	Defined bool
}

// Numbers returns a stable number for each column of the call, which survives adding and dropping columns. If the function
// returns a relation's row type, that is the relation's column number, and otherwise the 1-based position.
func (c *FunctionCall) Numbers() []int16 {
	list, t := make([]int16, c.Columns), c.Expr.Type().BaseType()
	for i := range list {
		if list[i] = int16(i + 1); t.Kind == types.Composite && len(t.Fields) == c.Columns && t.Fields[i].Number != 0 {
			list[i] = t.Fields[i].Number
		}
	}
	return list
}

// ValuesRef is VALUES in FROM.
type ValuesRef struct {
	Rows  [][]expr.Expr
	Alias string
	Cols  []Col
	Mark  Mark
}

// JoinKind is the kind of a join.
type JoinKind uint8

// The join kinds.
const (
	Inner JoinKind = iota
	Left
	Right
	Full
	Semi // planner only
	Anti // planner only
	// The right rows that have a match on the left, and those that have none; planner only.
	RightSemi
	RightAnti
)

// Join joins two items.
type Join struct {
	Kind        JoinKind
	Left, Right FromItem
	On          expr.Expr // USING and NATURAL included
	Using       []string
	Natural     bool
	Cross       bool
	Alias       string
	UsingAlias  string
	// Merged are the columns of USING, made from both sides; the rest follow.
	Merged []MergedCol
	Cols   []Col
}

// Place locates the source of a column below a join. It returns the FROM item's index in a left-to-right postorder traversal,
// and the column's number in that item.
func (j *Join) Place(id expr.ColumnID) (item int, number int16) {
	at := 0
	var visit func(f FromItem) bool
	visit = func(f FromItem) bool {
		var cols []Col
		switch t := f.(type) {
		case *Join:
			if visit(t.Left) || visit(t.Right) {
				return true
			}
			for i := range t.Merged {
				cols = append(cols, Col{ID: t.Merged[i].ID, Number: int16(i + 1)})
			}
		case *TableRef:
			cols = t.Cols
		case *SubqueryRef:
			cols = t.Cols
		case *CTERef:
			cols = t.Cols
		case *FunctionRef:
			cols = t.Cols
		case *ValuesRef:
			cols = t.Cols
		}
		for i := range cols {
			if cols[i].ID == id {
				if item, number = at, cols[i].Number; number == 0 {
					number = int16(i + 1)
				}
				return true
			}
		}
		at++
		return false
	}
	visit(j)
	return item, number
}

// MergedCol is one column of USING.
type MergedCol struct {
	ID   expr.ColumnID
	Expr expr.Expr // left, right, or COALESCE of both
}

func (*TableRef) fromItem()    {}
func (*SubqueryRef) fromItem() {}
func (*CTERef) fromItem()      {}
func (*FunctionRef) fromItem() {}
func (*ValuesRef) fromItem()   {}
func (*Join) fromItem()        {}

// SetKind is UNION, INTERSECT or EXCEPT.
type SetKind uint8

// The set operations.
const (
	Union SetKind = iota
	Intersect
	Except
)

// SetOp is one set operation; its sides are queries.
type SetOp struct {
	Kind        SetKind
	All         bool
	Left, Right *Query
	// Labels has the columns, by position, that it compares and sorts by an operator class.
	Labels map[int]Labeling
}

// Labeling converts values to and from a type that compares as their operator class does. See package sortlabel.
type Labeling interface {
	Attach(expr.Expr) expr.Expr
	Detach(expr.Expr, expr.Typing) expr.Expr
}

// Change has the parts of a query that are specific to INSERT, UPDATE, DELETE and MERGE.
type Change struct {
	Table   *TableRef
	Columns []int16     // assigned, in order of Values (INSERT: of the source's columns)
	Named   []int16     // all columns that any clause assigns; error messages may show their values
	Values  []expr.Expr // of UPDATE; nil for INSERT
	Paths   [][]Step    // for each of Values; see Assign.Path
	Source  *Query      // of INSERT: SELECT or VALUES
	// Given has the explicit or implied column list of INSERT with its values, before defaults are filled in. Overriding is
	// SYSTEM, USER or "".
	Given      []Assign
	Overriding string
	// Full has the value of every live column in an inserted row, including defaults. The expressions reference the targets of
	// Source.
	Full      []Assign
	Conflict  *Conflict
	Returning []Target
	Checks    []CheckExpr
	Generated []Assign // stored generated columns, over the new row
	// NewRow are the columns by which Checks, Generated and Returning see the
	// new row; OldRow of UPDATE and DELETE is Table.Cols.
	NewRow []Col
	// Whens are the clauses of MERGE, whose From is one join of the table and the source.
	Whens []When
	// HasSource is true for joined rows that include a source row. It is nil without WHEN NOT MATCHED BY SOURCE.
	HasSource expr.Expr
	// HasTarget is true for joined rows that include a row of the target view. It is nil for a table, and if all rows do.
	HasTarget expr.Expr
	// Versions are old and new of RETURNING, in the order of VersionNames. One that is not referenced is nil.
	Versions [2]*RowVersion
	// Action is the column by which Returning reads merge_action(), or 0.
	Action expr.ColumnID
	// Inserted and Updated are the row security checks for new rows. They reference NewRow.
	Inserted, Updated []Guard
}

// VersionNames are the names by which RETURNING refers to a row before and after the change.
var VersionNames = [2]string{"old", "new"}

// RowVersion is old or new in RETURNING. The executor supplies its columns, which are null if the row does not exist.
type RowVersion struct {
	Cols   []Col
	Exists expr.ColumnID // true or null
	Alias  string        // of RETURNING WITH, or ""
}

// VersionName returns the name by which RETURNING refers to Versions[which].
func (c *Change) VersionName(which int) string {
	return cmp.Or(c.Versions[which].Alias, VersionNames[which])
}

// Guard is a WITH CHECK condition, such as that of a row security policy. The statement fails if it is false or null for a row.
type Guard struct {
	Of     GuardedRow
	Policy string         // the restrictive policy; "" for all permissive ones combined
	View   *desc.Relation // set if the condition is a view's instead of a policy's
	Expr   expr.Expr
}

// GuardedRow says which row a Guard checks.
type GuardedRow uint8

// The rows.
const (
	FreshRow    GuardedRow = iota
	ConflictRow            // the existing row that ON CONFLICT found
	TargetRow              // the row that a clause of MERGE is about to change
)

// MatchKind selects the joined rows to which a clause of MERGE applies.
type MatchKind uint8

// The match kinds.
const (
	Matched MatchKind = iota
	NotMatchedByTarget
	NotMatchedBySource
)

// When is a WHEN clause of MERGE.
type When struct {
	Match   MatchKind
	Cond    expr.Expr // or nil
	Command Command   // Insert, Update, Delete, or Select for DO NOTHING
	Set     []Assign  // the assignments of UPDATE; for INSERT, as in Change.Full
	Guards  []Guard   // over the table's row
	// Overriding is as in Change, for INSERT.
	Overriding string
}

// Assign is an assignment to one column.
type Assign struct {
	Column int16
	Expr   expr.Expr
	// Path leads to the field or element of the column that Expr is assigned to. It is set only in statements that are bound to
	// be stored or printed. In others, Expr is the whole column with that part replaced.
	Path []Step
}

// Step is a step of Assign.Path: a field selection or subscripts.
type Step struct {
	Row          *types.Type // nil: subscripts
	Field        int
	Lower, Upper []expr.Expr
	Slice        bool
}

// CheckExpr is one CHECK constraint over the new row, or the condition of a view WITH
// CHECK OPTION.
type CheckExpr struct {
	Name string
	View *desc.Relation // or nil
	Expr expr.Expr
}

// Conflict is ON CONFLICT.
type Conflict struct {
	Update     bool        // DO UPDATE, else DO NOTHING
	Indexes    []types.OID // arbiters; empty: any
	Set        []Assign    // over Table.Cols and Excluded
	Where      expr.Expr
	Guards     []Guard // over Table.Cols
	Excluded   *TableRef
	Constraint string
	// Keys and Given are the conflict target and its WHERE clause, from which the arbiter indexes are inferred.
	Keys  []ConflictKey
	Given expr.Expr
	// Unmatched is set if no index matches the conflict target, so that the statement cannot run.
	Unmatched bool
	// Perhaps lists the partial indexes whose predicates Given implies only for some values of its parameters.
	Perhaps []PartialIndex
}

// PartialIndex is an index with its predicate, over Table.Cols.
type PartialIndex struct {
	Index     types.OID
	Predicate expr.Expr
}

// Err returns the reason why the clause cannot run, or nil. c may be nil.
func (c *Conflict) Err() error {
	if c == nil || !c.Unmatched {
		return nil
	}
	return pgerr.New(pgerr.InvalidColumnReference, "there is no unique or exclusion constraint matching the ON CONFLICT specification")
}

// ConflictKey is a column or expression of ON CONFLICT (…).
type ConflictKey struct {
	Expr      expr.Expr
	Collation types.OID // 0: any
	Class     string    // operator class; "" matches any
}

// ColumnExpr returns a reference to a column.
func ColumnExpr(c Col) *expr.Column {
	return &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: c.ID, Name: c.Name}
}

// AllRows returns the rows of VALUES, including those of Tail.
func (q *Query) AllRows() [][]expr.Expr {
	rows := slices.Clip(q.Rows)
	for i := 0; q.Tail != nil && i < q.Tail.N; i++ {
		row := make([]expr.Expr, len(q.Tail.Cols))
		for k, v := range q.Tail.Cols {
			row[k] = &expr.Const{Typing: expr.Of(v.Type), Value: vector.NewConst(v, i)}
		}
		rows = append(rows, row)
	}
	return rows
}
