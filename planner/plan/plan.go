// Package plan defines the physical plan: a tree of operator descriptions that the planner builds and the executor
// instantiates. Plans are cached and shared between sessions, but never stored or sent to other nodes.
//
// Expressions reference columns by ColumnID, and the executor maps these to positions in a batch (Layout). Subqueries
// that remain in expressions have their own trees in Plan.Subplans, and materialized WITH queries in Plan.CTEs.
//
// Invariants:
//
//	L1  A node has no run-time state; any number of executions may share it.
//	L2  A node's expressions reference only the output columns of its inputs, and parameters: columns of an
//	    enclosing query or of the outer side of a nested loop.
//	L3  Output lists the columns in the order in which batches carry them.
package plan

import (
	"math"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/cost"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/prune"
	"datapunk/types"
	"datapunk/types/vector"
)

// Node is one operator.
type Node interface {
	// Output returns the columns that the node produces.
	Output() []Column
	// Estimate returns the node's estimated cardinality and cost.
	Estimate() *Estimate
	// Inputs returns the node's children.
	Inputs() []Node
	// Divisible reports whether parallel workers may each produce a part of the node's rows, for the consumer to
	// gather.
	Divisible() bool
	// Pace returns a pointer to the node's batching mode, through which the planner can also set it.
	Pace() *Pace
}

// Pace is a node's batching mode. Nodes normally process rows in batches. They are slowed to one row at a time where a
// function with side effects could otherwise observe a different order of evaluation than in PostgreSQL.
type Pace uint8

// The batching modes.
const (
	InBatches  Pace = iota
	OneRowOut       // computes rows in batches, but returns them one at a time
	RowAtATime      // computes no row before it is requested
)

// Column is one column of a node's output.
type Column struct {
	ID expr.ColumnID
	expr.Typing
	Name string
}

// Estimate holds the planner's estimates for a node: its cardinality, its cost up to the first row (Startup) and for
// all rows (Total), both in microseconds, and its row width in bytes.
type Estimate struct {
	Rows    float64
	Startup float64
	Total   float64
	Width   int
	// CallCost is the extra cost of expensive calls at and below the node, such as those on text. Total does not include it. It
	// only decides whether parallel workers pay off.
	CallCost float64
}

// Base holds the fields that all nodes have.
type Base struct {
	Out []Column
	Est Estimate
	// Parallel reports whether parallel workers may each produce a part of the node's rows (see Node.Divisible).
	Parallel bool
	pace     Pace
}

// Pace implements Node.
func (b *Base) Pace() *Pace { return &b.pace }

// Output implements Node.
func (b *Base) Output() []Column { return b.Out }

// Estimate implements Node.
func (b *Base) Estimate() *Estimate { return &b.Est }

// Divisible implements Node.
func (b *Base) Divisible() bool { return b.Parallel }

// Inputs implements Node for leaf nodes, which have no children.
func (b *Base) Inputs() []Node { return nil }

// Unary is a node with one input.
type Unary struct {
	Base
	Input Node
}

// Output returns the scan's columns, except the trailing ones that only its own filter reads (see Scan.Hidden).
func (s *Scan) Output() []Column { return s.Out[:len(s.Out)-s.Hidden] }

// Inputs returns the source of row keys for a bitmap scan, and otherwise nil.
func (s *Scan) Inputs() []Node {
	if s.Bitmap == nil {
		return nil
	}
	return []Node{s.Bitmap}
}

// Inputs returns the nodes whose row keys are combined.
func (k *BitmapOp) Inputs() []Node { return k.List }

// Inputs returns the two alternative plans of a nearest-neighbour search: the one that is restricted to a search
// radius, and the unrestricted fallback.
func (n *Nearest) Inputs() []Node { return []Node{n.Within, n.Fallback} }

// Inputs returns the one input.
func (u *Unary) Inputs() []Node { return []Node{u.Input} }

func (u *Unary) only() Node { return u.Input }

// InputSlot returns the address of the input, so that the planner can replace it.
func (u *Unary) InputSlot() *Node { return &u.Input }

// Comparison is a predicate that compares a column of a table with a parameter.
type Comparison struct {
	Call   *expr.Call
	Table  types.OID
	Number int16         // of the column in the table
	ID     expr.ColumnID // of the column in Call
}

// Plan is the physical plan of a statement.
type Plan struct {
	Root       Node
	Command    logical.Command
	Subplans   map[*expr.Subquery]*Subplan
	CTEs       []*CTE           // materialized WITH queries, in order
	Targets    []logical.Target // visible columns of the result
	Uses       []logical.Use    // relations that were locked during name resolution
	Parts      []logical.Use    // their partitions, which must be locked before the plan runs
	Choices    []*Append        // Appends whose partitions are locked only after run-time pruning
	Needs      []*logical.Need
	Locks      *RowLock // the first row lock of the statement, or nil
	Overwrites []Overwrite
	Routes     bool // written rows are routed to partitions
	Fixed      bool // a custom plan, valid only for the parameter values that it was made for
	// Weighed has the key n if the value of parameter $n influenced the choice of plan. If it did so only through the
	// selectivity of comparisons with columns, Compared lists these.
	Weighed  map[int]bool
	Compared map[int][]Comparison
	// LimitFallbacks has the alternatives to index walks under a LIMIT, by the root of the walk.
	LimitFallbacks map[Node]*LimitFallback
	// Handed is the cost of passing one row from a parallel worker to the operator that gathers the rows. The executor
	// deducts it from a node's cost when it decides whether workers pay off.
	Handed float64
	// Still reports that the plan calls no user-defined function, and so cannot write through one while parallel
	// workers are reading. The workers may then share the transaction's view of the data.
	Still bool
	// Scope declares which shards the statement may read, which determines how its snapshot is taken. It holds a
	// shard.Scope. The session sets it, and only in a database that has data placed on shards.
	Scope uint8
	// Asked holds the execution settings that the statement's hints request, such as the number of parallel workers. It
	// is nil if the statement has no hints.
	Asked *Asked
	// Observers are notified of each execution of the plan. Extensions add them through planner hooks.
	Observers []Observer
	// StoredRecords omits type modifiers from anonymous records, because incrementally maintained views match their
	// stored rows byte by byte. See eval.Env.StoredRecords.
	StoredRecords bool
}

// Changes reports whether the statement modifies rows, directly or in a WITH query.
func (p *Plan) Changes() bool {
	return p.Command != logical.Select && p.Command != logical.Values ||
		slices.ContainsFunc(p.CTEs, func(c *CTE) bool { return c.Changes })
}

// Asked holds the execution settings that a statement's hints request. They override the session's settings whenever
// the plan runs.
type Asked struct {
	Workers map[uint32]Workers // by the storage ID of a table
	Gather  int64              // the number of workers for scans of other tables
	Setup   float64            // the cost above which parallel execution pays off
	Rows    bool               // read row storage even if the table also has columnar storage
}

// Workers is what the pg_hint_plan hint Parallel requests for the scans of one table: at most Most parallel workers.
// With Hard, they are used however small the table is.
type Workers struct {
	Most int64
	Hard bool
}

// Trees returns the roots of the main plan, the CTEs and the subplans.
func (p *Plan) Trees() []Node {
	list := []Node{p.Root}
	for _, c := range p.CTEs {
		list = append(list, c.Root)
	}
	for _, s := range p.Subplans {
		list = append(list, s.Root)
		if s.Set == nil {
			continue
		}
		if list = append(list, s.Set.Root); s.Set.None != nil {
			list = append(list, s.Set.None)
		}
	}
	return list
}

// Cost returns the total cost of the root, plus that of the CTEs and uncorrelated subplans, which the root's estimate
// omits.
func (p *Plan) Cost() float64 {
	cost := p.Root.Estimate().Total
	for _, c := range p.CTEs {
		cost += c.Root.Estimate().Total
	}
	for sub, s := range p.Subplans {
		if len(sub.Outer) == 0 {
			cost += s.Root.Estimate().Total
		}
	}
	return cost
}

// RuntimeFilter identifies a runtime filter: the set of values that the build side of a hash join has for one join key,
// which lets scans on the probe side drop rows that cannot match. Key is the index of that key in Join.RightKeys.
type RuntimeFilter struct{ Key int }

// TopNCutoff links a top-N sort (ORDER BY with LIMIT) to the scan below it. Once the sort holds N rows, the scan can
// skip the rows that would sort after all of them. Position is the index of the first sort key in the scan's output.
type TopNCutoff struct {
	Position         int
	Desc, NullsFirst bool
}

// ColumnFilter makes a scan drop the rows whose output column at Position is not among the join keys of a hash join
// above it (see RuntimeFilter).
type ColumnFilter struct {
	Filter   *RuntimeFilter
	Position int
}

// Subplan is the plan of a subquery that remains in an expression.
type Subplan struct {
	Root  Node
	Outer []expr.ColumnID // the outer columns that are parameters of each run
	Set   *Set            // or nil
}

// Set is a hashed subplan: the decorrelated form of a subquery in = ANY, <> ALL or EXISTS, or of a scalar aggregate
// subquery. Instead of running the subquery for each outer row, the executor runs Root once, builds a hash table from
// its rows, and looks each outer row up in that.
type Set struct {
	Root  Node
	Left  []expr.Expr // the lookup keys over the outer row, one for each key column of Root
	After int         // how often the ordinary subplan runs before the hash table is built
	// Values is set for a scalar aggregate subquery. The last column of Root is then the subquery's result, and the
	// columns before it are the lookup keys.
	Values bool
	// None computes the result of a scalar aggregate subquery for keys that are not in the hash table: the aggregate
	// over no rows, such as 0 for count. If None is nil, the ordinary subplan runs for those keys.
	None Node
}

// CTE is a materialized WITH query. It normally runs once. It runs again for each outer row if it is correlated
// (Outer), and for each iteration of the enclosing recursive queries whose work tables it reads (Rounds).
type CTE struct {
	Name    string
	Effects logical.Effects
	Root    Node
	Outer   []expr.ColumnID // the outer columns that are parameters of each run
	Rounds  []*RecursiveUnion
	Changes bool // it modifies data, and runs to completion even if it is not read
}

// PushedComparison is a predicate of the form "column operator value" that is pushed down to a foreign data wrapper or
// a file reader. The value does not depend on the row that is read.
type PushedComparison struct {
	Column int
	Op     string
	Value  expr.Expr
	Cond   expr.Expr // the whole comparison
}

// ImpliedValue is a column that has the same value in all rows of a partial index, such as state in an index with WHERE
// state = 'new'. An index-only scan can return it although the index does not store it.
type ImpliedValue struct {
	Number int16
	Value  *vector.Vector
}

// ResidualFilter returns the scan's predicates that are not index conditions, for EXPLAIN.
func (s *Scan) ResidualFilter() []expr.Expr {
	if s.Bitmap != nil || s.SearchKeys != nil || s.Index != nil && s.Index.Index.Method == "hash" ||
		slices.ContainsFunc(s.Ranges, func(r Range) bool { return r.SearchKeys != nil }) {
		return slices.DeleteFunc(slices.Clone(s.Filter), func(e expr.Expr) bool { return slices.Contains(s.IndexConds, e) })
	}
	var out []expr.Expr
	for _, c := range s.EntryFilter {
		if !slices.ContainsFunc(s.IndexConds, func(e expr.Expr) bool { return expr.Equal(e, c) }) {
			out = append(out, c)
		}
	}
	return append(out, s.Filter...)
}

type (
	// Result returns one row of expressions.
	Result struct {
		Base
		Exprs []expr.Expr
	}

	// Values returns rows of expressions.
	Values struct {
		Base
		Rows [][]expr.Expr
		Tail *vector.Batch // further rows, or nil
	}

	// Scan reads a table, sequentially or through an index.
	Scan struct {
		Base
		Table   *desc.Relation
		Alias   string
		Ref     *logical.TableRef // the table reference that is scanned
		Parent  *logical.TableRef // the parent that the query names, if Table is a partition or an inheritance child
		Numbers []int16           // the column number of each output; negative for system columns
		Index   *desc.Relation    // nil for a sequential scan
		Range
		// Ranges, if set, replace Range. There is one for each arm of an OR.
		Ranges []Range
		// KeyExprs has, for each key of Index, its expression, or nil if the key is a plain column. The whole slice is
		// nil unless Index is an expression index.
		KeyExprs  []expr.Expr
		Reverse   bool
		IndexOnly bool
		// Implied are the columns that an index-only scan returns as constants, because the predicate of its partial
		// index allows them only one value.
		Implied []ImpliedValue
		// PrimaryKey are the columns of the primary key, by which the rows are stored. It is nil if they are stored by row
		// number.
		PrimaryKey []desc.IndexKey
		// DefaultCollation is that of the database, under which a key must have the jsonb of its arrays and rows to order them.
		DefaultCollation types.OID
		// EntryFilter are the predicates that can be tested on an index entry alone, which saves fetching the rows that
		// fail. Filter are the predicates that are tested on the rows.
		EntryFilter []expr.Expr
		Filter      []expr.Expr
		// IndexConds are the predicates that EXPLAIN shows as "Index Cond": those that the ranges enforce, and the
		// simple comparisons of EntryFilter. One that a GiST index answers with false positives is also in Filter, to
		// be rechecked.
		IndexConds []expr.Expr
		// Ranking is set for the scan of a ranked index, such as HNSW or BM25. It is the ORDER BY expression, a
		// distance or score like v <=> $1, in whose order the index returns rows. The search value ($1) is also in
		// SearchKeys.
		Ranking expr.Expr
		// Predicates are all conditions that the scan's rows satisfy, whether a range or a filter enforces them. The
		// planner keeps them to build equivalent scans, for example through another index.
		Predicates []expr.Expr
		// Bitmap, if set, makes this a bitmap heap scan. It is a bitmap index scan or BitmapOp that returns the keys of
		// the rows to fetch. Filter then has all predicates.
		Bitmap Node
		// KeysOnly makes this a bitmap index scan, which returns only row keys and fetches no rows.
		KeysOnly bool
		// Unique reports that at most one row matches Keys.
		Unique bool
		// DistinctPrefix, if not 0, makes this a skip scan for DISTINCT: the scan needs to return only one row for each
		// distinct value of the first DistinctPrefix index columns, and may seek past the others.
		DistinctPrefix int
		// FirstPerGroup, if set, lets the scan omit any row that passes the filters but is not the first of its group to
		// do so. An index scan then has a DistinctPrefix.
		FirstPerGroup *GroupOrder
		// Monotonic says that the order of an index column counts as that of a monotonic function of it.
		Monotonic bool
		// Fallback, if set, lets the inner index scan of a nested loop switch strategy when it does far more work than
		// estimated. It is a sequential scan of all rows that pass Filter, with the index key as its last column. Once
		// the number of lookups and index entries read exceeds FallbackAfter, the scan may run Fallback once and answer
		// further lookups from memory.
		Fallback      *Scan
		FallbackAfter float64
		// Spool, if set, lets a correlated scan answer its runs from a hash table.
		Spool *Spool
		// Work is set in both plans of a LimitFallback.
		Work WorkCosts
		// Cutoff, if not nil, lets the scan skip the rows that a top-N sort above it would discard.
		Cutoff *TopNCutoff
		// Summaries are the BRIN indexes by which a sequential scan may skip blocks of column segments.
		Summaries []*desc.Relation
		// MinMaxOnly reports that the query computes only min and max of the scan's columns. The scan may then return
		// any rows that have the same minima and maxima, and so can answer from zone maps.
		MinMaxOnly bool
		// RuntimeFilters drop the rows that cannot find a match in the hash joins above the scan.
		RuntimeFilters []ColumnFilter
		// TIDRange, TIDs and TIDTables let a sequential scan find rows by ctid and skip the others; using them is
		// optional. TIDRange is the range of ctids that Filter allows. TIDs supplies the ctids on the build side of a
		// hash join above, and TIDTables the tableoid of each, if the join compares that too.
		TIDRange        *Range
		TIDs, TIDTables *RuntimeFilter
		// MaxRows, if not 0, is the number of rows after which the scan fails with op.ErrTooManyRows.
		MaxRows int
		// Cursor, if set, restricts the scan to the current row of that cursor (WHERE CURRENT OF). CursorExpr computes
		// the name if it is in a variable.
		Cursor     string
		CursorExpr expr.Expr
		// RowMark makes the scan output a row mark as its last column: the row's storage key, as a bytea, by which the
		// nodes above lock, update or delete the row.
		RowMark bool
		// Deferred lists the columns of an UPDATE's or DELETE's target table that no expression reads, and that are
		// only carried along as part of the old row. The scan returns an empty placeholder for a large value in such a
		// column, and the modifying operator fetches the real value if it needs it.
		Deferred []int16
		// Hidden is the number of columns at the end of Out that are read only to evaluate Filter. Output omits them.
		Hidden int
		// Paths are the jsonb lookups, such as doc ->> 'name', that the scan returns as columns. In Numbers, Paths[i]
		// has the pseudo column number FirstPath+i.
		Paths []Path
	}

	// GroupOrder divides a scan's rows into groups, and orders those of each group. Its keys are columns of the scan.
	GroupOrder struct{ Groups, Order []SortKey }

	// BitmapOp is BitmapOr, or BitmapAnd if All is set. It returns the union or intersection of its inputs' row keys,
	// in key order. The inputs are bitmap index scans or other BitmapOps.
	BitmapOp struct {
		Base
		All  bool
		List []Node
	}

	// Source returns rows that the caller supplies, such as those of COPY.
	Source struct {
		Base
		Rows Rows
	}

	// SystemScan reads a system catalog. It reads all rows, unless Columns names the key columns of a lookup. These
	// must then equal the values in Keys or, for a single column, any element of the array In. Filter has all
	// predicates, including those that the lookup enforces.
	SystemScan struct {
		Base
		Table   *desc.Relation
		Alias   string
		Numbers []int16
		Columns []int16
		Keys    []expr.Expr
		In      expr.Expr
		Filter  []expr.Expr
	}

	// FunctionScan returns the rows of function calls in FROM.
	FunctionScan struct {
		Base
		Calls      []logical.FunctionCall
		Alias      string
		Ordinality bool
		Filter     []expr.Expr
	}

	// FileScan reads rows from external files. Positions has, for each output column, its index among the files'
	// columns.
	FileScan struct {
		Base
		Rows      *expr.FileRows
		Alias     string
		Positions []int
		Filter    []expr.Expr
		// Pushed are the simple comparisons that are passed to the file reader, which may use them to skip rows. They
		// identify columns by their index among the files' columns.
		Pushed []PushedComparison
	}

	// CTEScan reads a materialized WITH query.
	CTEScan struct {
		Base
		CTE   *CTE
		Alias string
	}

	// WorkTable reads the rows of the previous iteration of a RecursiveUnion.
	WorkTable struct {
		Base
		Union *RecursiveUnion
		Alias string
	}

	// Filter keeps the rows for which all predicates are true, tested in order.
	Filter struct {
		Unary
		Conds   []expr.Expr
		OneTime bool // a one-time filter: no predicate references the rows, and if one fails the input does not run
	}

	// Project computes expressions, one for each output column.
	Project struct {
		Unary
		Exprs []expr.Expr
		// PartialDistinct reports that a node above removes duplicate rows, so that each parallel worker may already
		// drop the duplicates among its own rows.
		PartialDistinct bool
		// Sets reports that some of Exprs call set-returning functions (ProjectSet).
		Sets bool
	}

	// Limit applies OFFSET and LIMIT.
	Limit struct {
		Unary
		Count, Offset expr.Expr // bigint, or nil
		// Ties is set for FETCH FIRST … WITH TIES. Rows that equal the last row in these sort keys are returned too.
		Ties []SortKey
		// Fallback, if set, may replace the index walk that supplies the rows.
		Fallback *LimitFallback
	}

	// Nearest is a k-nearest-neighbour search by growing radius. Within is the query restricted to the rows inside a
	// search radius, which it receives in the parameter columns Radius and BoxRadius. It is rerun with a larger radius
	// until it returns Count rows. Fallback, the unrestricted query, runs instead if that would take too long.
	Nearest struct {
		Base
		Within, Fallback  Node
		Count             expr.Expr     // bigint
		Radius, BoxRadius expr.ColumnID // BoxRadius is the radius from which a bounding box of the circle is built
		MaxDistance       float64       // the largest possible distance, or 0 if there is none
		// Unbounded reports that Within and Fallback have no LIMIT, and that Count is only an estimate of the rows
		// needed, as below FOR UPDATE, which may skip rows. If the consumer reads past the rows inside one radius, the
		// search continues with the remaining rows of a larger one.
		Unbounded bool
	}

	// Memoize caches the rows of its input by the values of outer columns. Without keys it acts as Materialize.
	Memoize struct {
		Unary
		Keys []expr.Expr // the outer columns; none if the input is loop-invariant
		// FirstRowOnly reports that the consumer reads only the first row for each key, as EXISTS does, so that the
		// cache need not hold more.
		FirstRowOnly bool
	}

	// Sort orders its input. With Top it is a top-N sort.
	Sort struct {
		Unary
		Keys []SortKey
		Top  expr.Expr // a bigint that references no column, or nil
		Skip expr.Expr // OFFSET, added to Top
		// Presorted is the number of leading keys by which the input is sorted already. If it is not 0, this is an
		// incremental sort.
		Presorted  int
		Cutoff     *TopNCutoff // or nil
		GroupLimit *GroupLimit // or nil
		// ParallelFilter lets each parallel worker apply GroupLimit to its own part of the input, so that fewer rows
		// reach the sort.
		ParallelFilter bool
	}

	// GroupLimit lets a sort discard rows when its consumer reads only the first few of each group, as for DISTINCT ON
	// or rank() <= 3. Rows that agree in the first Keys sort keys form a group. The sort must keep the first Rows rows
	// of each group, and those that tie with the last of them.
	GroupLimit struct{ Keys, Rows int }

	// Sample is TABLESAMPLE of a scan.
	Sample struct {
		Unary
		System bool                            // SYSTEM: sample whole blocks
		Row    expr.ColumnID                   // ctid
		Method string                          // the name of an extension's method, or empty
		Rows   func(size int64) (int64, error) // how many rows an extension's method samples
		Size   expr.Expr                       // the percentage, or the number of rows for an extension's method
		Seed   expr.Expr                       // double precision, or nil
	}

	// Unique drops adjacent duplicates of an input sorted by Keys.
	Unique struct {
		Unary
		Keys []expr.ColumnID
	}

	// Aggregate groups and aggregates.
	Aggregate struct {
		Unary
		Keys []expr.Expr // grouping expressions; the first output columns
		Sets [][]int     // grouping sets, nil for one set of all
		// Sorted are the positions in Keys of the grouping keys by which the input is sorted. Whenever the value of one
		// of them changes, the groups seen so far are complete and can be returned.
		Sorted []int
		Calls  []*expr.Aggregate
		// Grouping has an entry for each call of GROUPING(…), which lists the positions in Keys of the call's
		// arguments.
		Grouping  [][]int
		Dependent []expr.Expr // functionally dependent columns, taken from any row of the group
		// ParallelPartial says that parallel workers may compute partial aggregates.
		ParallelPartial bool
		// ParallelSpill reports that, if the hash table spills to disk, parallel workers may aggregate the spilled
		// partitions.
		ParallelSpill bool
		// KeyPrefix, if not 0, reports that the grouping keys are the first KeyPrefix columns of the scanned table's
		// primary key. Each group is then contiguous in the table, so that a parallel worker can compute whole groups.
		KeyPrefix int
		// Reproducible makes float aggregates without ORDER BY use exact summation, so that their result does not
		// depend on the order of the rows or on the number of parallel workers.
		Reproducible bool
		// InputOrder overrides Reproducible: floats are added in the order in which they arrive. It is set if this node
		// replaces a window aggregate, whose rounding it must match.
		InputOrder bool
	}

	// Window computes the functions of one window over a sorted input.
	Window struct {
		Unary
		Partition []expr.Expr
		Order     []expr.Order
		Frame     logical.Frame
		Calls     []*expr.Window
		// Drained reports that the consumer is known to read all rows, so that the node may read its whole input first
		// and compute in parallel without wasting work.
		Drained bool
	}

	// Join is a hash join, a merge join or a nested loop. A hash join builds on Right and probes with Left.
	Join struct {
		Base
		Method      JoinMethod
		Kind        logical.JoinKind
		Left, Right Node
		// LeftKeys and RightKeys are the keys of a hash or merge join: rows match if LeftKeys[i] = RightKeys[i] for all
		// i.
		LeftKeys, RightKeys []expr.Expr
		// ParallelProbe says that parallel workers may probe for a right semi-join or right anti-join, which returns no probe
		// rows.
		ParallelProbe bool
		// ParallelBuild says that workers may read the right side of a hash join and compute its keys.
		ParallelBuild bool
		// ReuseHashTable reports that the hash join runs repeatedly, for example in a correlated subquery, while its
		// right side returns the same rows each time. The hash table is then built only once.
		ReuseHashTable bool
		Equals         []*expr.Call
		// NullsEqual makes a hash join treat null keys as equal, as GROUP BY does. The calls in Equals then only
		// describe the operands, and have no function.
		NullsEqual bool
		// Desc reports, for each key of a merge join, whether both inputs are sorted by it in descending order. Nulls
		// may come first or last, since they never match.
		Desc []bool
		// On has the remaining join conditions. A hash join may search by some of them, and then needs no LeftKeys.
		On     []expr.Expr
		Search JoinSearch
		// EqualColumns are pairs of a left and a right column that are equal in all result rows of a nested loop, so that an
		// order by one is an order by the other.
		EqualColumns [][2]*expr.Column
		// Params are the left columns that the right side of a nested loop references.
		Params []expr.ColumnID
		// Volatile makes a nested loop run its right side for each left row even without Params. It is set for a LATERAL
		// item whose runs may differ, since rewrites can remove its references to the left side.
		Volatile bool
		// Filters are the runtime filters that a hash join passes to scans on its probe side.
		Filters []*RuntimeFilter
	}

	// AsOf is an as-of join, which pairs each left row with the nearest right row in time, such as a trade with the
	// latest quote for its stock. The last key is the time, and the other keys must be equal. The match is the latest
	// right row at or before the left row's time, or with After the earliest at or after it. Both inputs must be sorted
	// by their keys in ascending order. A null key matches nothing.
	AsOf struct {
		Base
		Kind                logical.JoinKind // Inner or Left
		Left, Right         Node
		LeftKeys, RightKeys []expr.Expr
		Compares            []*expr.Call // the conditions from which the keys come
		After               bool
		Strict              bool        // the last keys must differ
		On                  []expr.Expr // tested on the chosen right row; if they fail, the left row has no match
	}

	// Append concatenates its inputs, or merges them in order.
	Append struct {
		Base
		List []Node
		// Family reports that the inputs read the tables of one inheritance tree or partitioned table. They then all
		// output the same column IDs, unlike the branches of a UNION ALL.
		Family bool
		// Order, if set, is the sort order of each input and of the result, over the columns of Out. The inputs are
		// merged (Merge Append), unless Apart reports that they cover consecutive key ranges, as range partitions do,
		// and can simply be concatenated.
		Order []SortKey
		Apart bool
		// Leaves has the OID of the table that each input reads, if Family is set. Prune, if not nil, selects the
		// inputs to run from values that are known only at execution (run-time partition pruning).
		Leaves []types.OID
		Prune  *prune.Filter
		Mode   uint8 // the lock mode for the partitions (kv.Mode)
	}

	// SetOp is UNION, INTERSECT or EXCEPT by hashing.
	SetOp struct {
		Base
		Kind        logical.SetKind
		All         bool
		Left, Right Node
		// ParallelProbe reports that parallel workers may each take a part of the right side, and look its rows up in
		// the hash table of the left side.
		ParallelProbe bool
	}

	// Distinct drops duplicates by hashing.
	Distinct struct {
		Unary
		// Drained reports that the input is large and that the consumer will read all rows, so that nothing is lost by
		// reading the whole input first. ParallelPartial reports that parallel workers may then each deduplicate a part
		// of the input, as in a partial aggregation.
		Drained, ParallelPartial bool
	}

	// RecursiveUnion returns the rows of Left, and then reruns Right over the previous iteration's rows until there are
	// no new ones.
	RecursiveUnion struct {
		Base
		All         bool
		Left, Right Node
	}

	// LockRows implements FOR UPDATE and the other locking clauses. It finds the rows to lock by the row marks in its
	// input: extra columns that hold each row's storage key (see Scan.RowMark).
	LockRows struct {
		Unary
		Locks []RowLock
	}

	// Insert adds rows.
	Insert struct {
		Unary
		Change  *logical.Change
		Indexes []IndexExprs
		// Returning is the RETURNING list, which is evaluated for each inserted row.
		Returning []expr.Expr
	}

	// Update updates a table row for each input row. The input column Mark holds the row's storage key (its row mark).
	Update struct {
		Unary
		Change    *logical.Change
		Mark      expr.ColumnID
		Old       []Column // the old row's columns as the input carries them
		Indexes   []IndexExprs
		Returning []expr.Expr
		Recheck   *Recheck
	}

	// Delete deletes a table row for each input row. The input column Mark holds the row's storage key (its row mark).
	Delete struct {
		Unary
		Change    *logical.Change
		Mark      expr.ColumnID
		Old       []Column
		Indexes   []IndexExprs
		Returning []expr.Expr
		Recheck   *Recheck
	}

	// InsteadOf passes its rows to the INSTEAD OF triggers of a view, or modifies a system catalog.
	InsteadOf struct {
		Unary
		Command   logical.Command
		Change    *logical.Change
		Old       []expr.Expr // the view's columns, for UPDATE and DELETE
		Returning []expr.Expr
	}

	// Merge implements MERGE: it applies the first matching WHEN clause to each input row. The input column Mark holds
	// the storage key of the matched target row, if there is one.
	Merge struct {
		Unary
		Change  *logical.Change
		Mark    expr.ColumnID
		Old     []Column
		Indexes []IndexExprs
		Recheck *Recheck
		// Rejoin tests whether a concurrently updated target row still satisfies the join condition. It is set only if
		// there is a WHEN NOT MATCHED BY SOURCE clause, which may apply to a row that no longer does. Recheck then
		// omits the join condition.
		Rejoin    *Recheck
		Returning []expr.Expr
	}
)

// Rows supplies the rows of a Source node. Next returns a batch of at most max rows, or nil at the end.
type Rows interface {
	Next(max int) (*vector.Batch, error)
}

// SortKey is one key of a sort.
type SortKey struct {
	Expr       expr.Expr
	Desc       bool
	NullsFirst bool
}

// RowLock locks the rows of one table.
type RowLock struct {
	Table    *desc.Relation
	Mark     expr.ColumnID
	Strength uint8
	Wait     uint8
	Alias    string
	Recheck  *Recheck
}

// IndexExprs are the expressions of one index, over the columns of the new row
// (INSERT, UPDATE) or the old one (DELETE).
type IndexExprs struct {
	Index     types.OID
	Keys      []expr.Expr // nil for plain columns
	Predicate expr.Expr   // or nil
}

// Recheck describes how a row is tested again if it was updated while the statement waited for its lock, like
// PostgreSQL's EvalPlanQual. The other relations keep the rows that were joined.
type Recheck struct {
	Outer   []OuterSide // the outer joins that depend on the row, innermost first
	Conds   []expr.Expr // over the joined row
	Columns []Column    // the table's columns, which are read again by Numbers
	Numbers []int16
}

// OuterSide describes the nullable side of an outer join for a Recheck. If the updated row no longer satisfies the join
// condition On, the side's Columns are set to null.
type OuterSide struct {
	On      []expr.Expr
	Columns []expr.ColumnID
}

// JoinMethod is a join algorithm.
type JoinMethod uint8

// The join methods.
const (
	HashJoin JoinMethod = iota
	NestLoop
	MergeJoin
)

// Inputs returns both sides.
func (j *Join) Inputs() []Node { return []Node{j.Left, j.Right} }

// Inputs returns both sides.
func (j *AsOf) Inputs() []Node { return []Node{j.Left, j.Right} }

// Inputs returns List.
func (a *Append) Inputs() []Node { return a.List }

// Inputs returns both sides.
func (s *SetOp) Inputs() []Node { return []Node{s.Left, s.Right} }

// Inputs returns the non-recursive and the recursive term.
func (r *RecursiveUnion) Inputs() []Node { return []Node{r.Left, r.Right} }

// Walk calls fn on every node of a tree, parents first.
func Walk(n Node, fn func(Node)) {
	if n == nil {
		return
	}
	fn(n)
	switch n := n.(type) { // avoid the slice that Inputs allocates
	case *Join:
		Walk(n.Left, fn)
		Walk(n.Right, fn)
	case interface{ only() Node }:
		Walk(n.only(), fn)
	default:
		for _, i := range n.Inputs() {
			Walk(i, fn)
		}
	}
}

// Work returns the estimated run time: the total cost, minus the penalties (cost.Disabled) that were added for using a
// plan type that a setting or hint disables.
func (e *Estimate) Work() float64 { return math.Mod(e.Total, cost.Disabled) }

// SharedWork is the cost that parallel workers would share.
func (e *Estimate) SharedWork() float64 { return e.Work() + e.CallCost }

// Columns returns the input columns that the join can output: those of both sides, or of only one for a semi-join or an
// anti-join.
func (j *Join) Columns() []Column {
	switch j.Kind {
	case logical.Semi, logical.Anti:
		return j.Left.Output()
	case logical.RightSemi, logical.RightAnti:
		return j.Right.Output()
	}
	return slices.Concat(j.Left.Output(), j.Right.Output())
}

// OutputPositions returns the positions in Columns of the join's outputs. A hash join may omit some columns.
func (j *Join) OutputPositions() []int {
	places := make([]int, 0, len(j.Out))
	for i, c := range j.Columns() {
		if len(places) < len(j.Out) && j.Out[len(places)].ID == c.ID {
			places = append(places, i)
		}
	}
	return places
}

// Layout maps column IDs to their positions in a list.
func Layout(cols []Column) map[expr.ColumnID]int {
	m := make(map[expr.ColumnID]int, len(cols))
	for i, c := range cols {
		m[c.ID] = i
	}
	return m
}

// Grouping returns an Aggregate node that is equivalent to d: it groups by all columns, and returns the same rows in
// the same order.
func (d *Distinct) Grouping() *Aggregate {
	a := &Aggregate{Unary: d.Unary, ParallelPartial: d.ParallelPartial, ParallelSpill: true}
	for i, c := range d.Out { // use the output's collation, not that of a UNION's first branch
		a.Keys = append(a.Keys, &expr.Column{Typing: c.Typing, ID: d.Input.Output()[i].ID})
	}
	return a
}

// Overwrite names a table whose existing rows a plan may update or delete, as opposed to only inserting new ones.
type Overwrite struct {
	Table   *desc.Relation
	Only    bool            // inheritance children are not affected
	Command logical.Command // Update or Delete
	Upsert  bool            // by ON CONFLICT
}

// UnaryNode is implemented by the nodes that embed Unary.
type UnaryNode interface{ InputSlot() *Node }

var _ UnaryNode = (*Unary)(nil)
