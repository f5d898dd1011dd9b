// Package function describes functions and operators, and defines the interfaces that their implementations use. A Func has the
// pg_proc attributes, its Impl has the vectorized implementation (the kernel), and a Registry finds functions by OID or name.
//
// The built-in functions, operators and aggregates are loaded from facts/proc.tsv, operator.tsv and aggregate.tsv, which hold
// pg_proc, pg_operator and pg_aggregate of PostgreSQL 15. The system catalogs show the same data. Their kernels are in the
// Tables of sql/builtin, keyed by pg_proc.prosrc. Aggregates, window functions and functions that PostgreSQL writes in SQL are
// keyed by signature, such as sum(int4). New joins the two into a Registry. A function without a kernel can be bound, but
// planning it fails with 0A000.
//
// Functions reach the session only through Env.
package function

import (
	"errors"
	"strconv"

	"datapunk/internal/budget"
	"datapunk/internal/compat"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Volatility is pg_proc.provolatile.
type Volatility byte

// The volatilities.
const (
	Immutable Volatility = 'i'
	Stable    Volatility = 's'
	Volatile  Volatility = 'v'
)

// Kind is pg_proc.prokind.
type Kind byte

// The kinds of function.
const (
	Scalar    Kind = 'f'
	Aggregate Kind = 'a'
	Window    Kind = 'w'
	Procedure Kind = 'p'
)

// Func describes one function; see pg_proc in the PostgreSQL manual (53.39). It
// is not changed after it is published.
type Func struct {
	OID        types.OID
	Name       string
	Schema     types.OID
	Owner      types.OID
	Language   types.OID
	Kind       Kind
	Args       []*types.Type // input arguments
	Return     *types.Type
	ReturnsSet bool
	Variadic   *types.Type // element type of a VARIADIC last argument, or nil
	AllArgs    []*types.Type
	Modes      string   // one of i o b v t for each of AllArgs, or ""
	ArgNames   []string // for each of AllArgs (or Args), or nil
	Defaults   []string // SQL of the last len(Defaults) arguments' defaults
	Strict     bool
	Leakproof  bool
	Volatility Volatility
	Parallel   byte
	Since      uint8 // the PostgreSQL version that added it, if later than 15
	Cost       float32
	Rows       float32
	Support    types.OID
	Source     string // pg_proc.prosrc
	Library    string // pg_proc.probin: of a function of LANGUAGE C
	Impl       *Impl  // nil if the function is not implemented
	// Equality is set for a hashable = operator, possibly between two types, and Inequality for the corresponding <>.
	Equality, Inequality bool
	Bytewise             bool // it compares text bytewise, like ~<~
	Agg                  *AggFacts
	SQLBody              bool
	// Body has the stored queries of a SQL-standard function body. Expression is set if that body is a single RETURN.
	Body       []string
	Expression bool
	// Returns is set if the last statement of BEGIN ATOMIC is written as RETURN.
	Returns bool
	Definer bool     // SECURITY DEFINER
	Config  []string // SET name=value while it runs
	// Level is desc.Function.Level.
	Level compat.Level
	// RevisedIn is the major version whose kernel a Variant has, or 0 for that of PostgreSQL 15.
	RevisedIn int
	next      *Func // the variant with the next revision
	// Classes is nil unless WithClasses has made the function.
	Classes Classes
	// Internal marks a function of one argument that no catalog has. A call is printed as its argument.
	Internal bool
}

// HasBody reports whether a function was created in SQL or a procedural language, so that it may run queries.
func (f *Func) HasBody() bool {
	const internalLanguage = 12
	return f.OID >= types.FirstUser && f.Library == "" && f.Language != internalLanguage
}

// HasSideEffects reports whether f may have side effects, or observe those of other calls. Some volatile functions, such as random, do
// neither: they only return a new value each time.
func (f *Func) HasSideEffects() bool {
	if f.Volatility != Volatile {
		return false
	}
	switch f.Source {
	case "drandom", "gen_random_uuid", "clock_timestamp", "timeofday", "pg_random_uuid", "uuid_generate_v4", "uuid_generate_v1", "uuid_generate_v1mc",
		"uuidv7", "uuidv7_interval", "int4random", "int8random", "numeric_random", "drandom_normal", "array_sample", "array_shuffle":
		return false
	}
	return true
}

// Input returns the index among all parameters of the i-th input parameter.
func (f *Func) Input(i int) int {
	for place, m := range f.Modes {
		if m == 'o' || m == 't' {
			continue
		}
		if i == 0 {
			return place
		}
		i--
	}
	return i
}

// Results returns the output parameters: OUT, INOUT and TABLE.
func (f *Func) Results() []types.Field {
	var out []types.Field
	for i, m := range f.Modes {
		if m == 'o' || m == 'b' || m == 't' {
			r := types.Field{Type: f.AllArgs[i], Mod: -1}
			if i < len(f.ArgNames) {
				r.Name = f.ArgNames[i]
			}
			if r.Name == "" {
				r.Name = "column" + strconv.Itoa(len(out)+1)
			}
			out = append(out, r)
		}
	}
	return out
}

// Impl is the implementation of a function. Exactly one of Eval, Set, Agg and Window is set, except that an extension's
// transition function may have Agg besides Eval. Agg then implements the aggregates that use that function.
type Impl struct {
	Eval     Kernel
	CanRaise bool // Eval may return an error for some arguments
	RowWise  bool // Eval calls a function for each row, which takes longer than looking up its result
	// Whole is an optional scalar fast path of Eval for two integers. It represents true as 1. Where Eval would fail, it
	// returns ok = false. The caller must check that the result fits its type.
	Whole       func(a, b int64) (result int64, ok bool)
	Set         SetKernel
	Agg         NewAggregator
	Window      NewWindower
	NoLookahead bool // Window needs neither the rows after the frame nor the size of the partition
	// AppendSet is an optional fast path of Set for one result column. It writes the whole set for a row of arguments, none of which is
	// null, to out from row at on. It returns ok = false, and writes nothing, if it cannot or if there are more than room rows.
	AppendSet func(args []*vector.Vector, row int, out *vector.Vector, at, room int) (n int, ok bool, err error)
	// Bookend is 1 if Agg returns its first argument from a row with the greatest second one that is not null, and -1 for the least.
	Bookend int8
	// Monotonic says that, called with two arguments, it never returns less for a greater second one, and null only for null.
	Monotonic bool
	// Expand lets the binder replace a call in FROM by a subquery, which is then planned with the statement. It returns the text of
	// a SELECT in which $1, $2 and so on stand for the arguments, or "" to have Set called.
	Expand func(*Expansion) (sql string, err error)
	// Fire is the kernel of a trigger function.
	Fire TriggerKernel
	// Sample implements a TABLESAMPLE method. It returns the number of rows to take for an argument.
	Sample func(argument int64) (rows int64, err error)
	// Revision replaces this kernel at later compatibility levels, or is nil.
	Revision *Revision
	// Within has cheaper kernels for a call that is the only argument of a built-in function, by the name of that function. They may
	// return any value for which it has the same result.
	Within map[string]*Impl
	// Nondeterministic replaces this kernel under a nondeterministic collation, or is nil.
	Nondeterministic *Impl
	// Exact names the operation, for the error message, if the function examines individual characters and so does not support
	// nondeterministic collations.
	Exact string
	// Collated names the operation, for the error message, if the function needs a determinate collation.
	Collated string
	// Compares declares that an extension's function compares two values in the order of their types.Form. It is =, <>, <, <=,
	// >, >=, or cmp for a three-way comparison. Indexes, joins and sorts rely on it.
	Compares string
	// Near marks a spatial predicate, which is true only if the extents of its first two arguments meet, or lie within the distance
	// that a third argument of type float8 gives. GiST indexes serve it (types/extent). Near tests the extents alone, for estimates.
	Near func(a, b string, within float64) bool
	// Foldable lets the planner evaluate an immutable function of an extension on constants.
	Foldable bool
	// Concurrent lets parallel workers run an extension's function, or the aggregates of its transition function. It must not use the session.
	Concurrent bool
	// Speculative says that Eval accepts any bits as arguments and has no effects, and that it is several times faster for all rows of
	// a batch than for selected ones. It may then be given rows that are null or not selected.
	Speculative bool
}

// Table maps keys to kernels. A key is pg_proc.prosrc, or a signature such as "sum(int4)" for aggregates, window functions and
// SQL-language functions. A variadic function receives its trailing arguments as one array, unless it takes "any".
type Table map[string]Impl

// Call is one call site at run time. Kernels may keep what they prepared (a
// compiled pattern, say) in State; a call site is used by one goroutine.
type Call struct {
	Func      *Func
	Args      []*types.Type // as called, polymorphism resolved
	Return    *types.Type
	Mod       int32 // typmod asked of the result, -1 none
	Collation types.OID
	// Variadic is set if the last argument was passed as an array with VARIADIC.
	Variadic bool
	// Implied is set if the call is not written in the statement. It then needs no privilege of its own.
	Implied bool
	// Order is how WITHIN GROUP sorts the aggregated arguments; nil means ascending.
	Order []Order
	// Moving is set if the aggregate runs over a window frame whose start moves.
	Moving bool
	// Columns are those of a record result, from a column definition list.
	Columns []types.Field
	// Classes is nil unless Func has Classes. Kernels use it through Comparer.
	Classes kernel.Classes
	Env     *Env
	State   any
	// Taken is the memory that the kernel has reserved. It is released when the kernel returns.
	Taken budget.Claim
	// Watched is set if the caller prefers to repeat a slow call in another goroutine, where it can abandon it on cancellation.
	// See ErrAside.
	Watched bool
}

// ErrAside is returned by Call.Reserve to the caller of a Watched call if the current value will take long to compute.
var ErrAside = errors.New("the call is to be made aside")

// asideBytes is the size from which a result counts as slow. Filling that much memory takes about ten milliseconds.
const asideBytes = 32 << 20

// Reserve reserves n bytes for a potentially large result. If it fails, the kernel must return its error.
func (c *Call) Reserve(n int64) error {
	if c.Watched && n >= asideBytes {
		return ErrAside
	}
	t, err := budget.NewClaim(n)
	c.Taken += t
	return err
}

// Order is the direction of one sort key.
type Order struct{ Desc, NullsFirst bool }

// Kernel evaluates a function for the rows in sel, and writes them to out, which is flat and large enough. For a strict
// function, rows with a null argument are already null in out, and are not in sel. An error is a *vector.RowError, and the rows
// before the failing one are complete.
type Kernel func(c *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error

// SetKernel starts a set-returning call for one row of arguments (constants).
type SetKernel func(c *Call, args []*vector.Vector) (Rows, error)

// Rows produces a set. Next fills at most max rows of out from row 0 (one
// vector, or one for each column of a composite result) and returns how many; 0
// is the end.
type Rows interface {
	Next(out []*vector.Vector, max int) (int, error)
}

// TriggerKernel implements a trigger function. It returns the row to write, or nil to skip it. An AFTER trigger's result is
// ignored.
type TriggerKernel func(env *Env, f *Firing) (row []*vector.Vector, err error)

// Firing describes one call of a row-level or statement-level trigger.
type Firing struct {
	Trigger  string
	Table    string
	Relation types.OID // of Table
	Args     []string  // the arguments in CREATE TRIGGER
	Event    string    // INSERT, UPDATE, DELETE or TRUNCATE
	Before   bool
	ForRow   bool
	Columns  []string // of its table, "" for dropped ones
	Set      []int    // indexes of the columns that an UPDATE assigns
	// Old and New are the row's versions. One that does not exist is nil.
	Old, New []*vector.Vector
}

// NewAggregator makes the state of one aggregate for any number of groups.
type NewAggregator func(c *Call) (Aggregator, error)

// Aggregator accumulates groups, numbered from 0.
type Aggregator interface {
	// Grow makes room for groups 0 to n-1; new ones are empty.
	Grow(n int)
	// Add adds rows sel of args; row sel[k] belongs to group groups[k]. Rows come
	// in the order in which SQL says they are to be aggregated.
	Add(groups []int32, args []*vector.Vector, sel []int32) error
	// Merge adds the state of other's group from to this aggregator's group to.
	Merge(other Aggregator, from, to int) error
	// Result writes groups first to first+n-1 to rows 0 to n-1 of out.
	Result(first, n int, out *vector.Vector) error
	// Size estimates the bytes held.
	Size() int
}

// Orderless is an Aggregator that can report that its result depends neither on the order of its input nor on how partial
// states are merged. It can then run in parallel.
type Orderless interface {
	Aggregator
	Orderless() bool
}

// Collector is an Aggregator whose state grows with each row. Merge into an empty group must copy a state exactly.
type Collector interface {
	// Collected estimates the total size of the results of all groups.
	Collected() int
}

// Associative is an Aggregator that may say that Merge is exact, provided that the rows of the merged group come after the others.
type Associative interface{ Associative() bool }

// Extreme is the Aggregator of min or max for a type whose equal values may look different.
type Extreme interface {
	Associative
	// Margin is the least order by which a later value replaces an earlier one: 0 if the last of equal values is kept, else 1.
	Margin() int
}

// Storable is an Orderless aggregator whose partial state can be stored as a row of values, and merged later. Incremental views
// keep such states on disk, so their meaning must not change between releases.
type Storable interface {
	Aggregator
	// StateTypes returns the columns of a state, or nil if this aggregate has none.
	StateTypes() []*types.Type
	// SaveState writes the state of a group to row 0 of new vectors.
	SaveState(group int, out []*vector.Vector)
	// MergeState adds the state in row 0 to a group.
	MergeState(group int, state []*vector.Vector) error
}

// ConcurrentResults is an Aggregator whose Result several goroutines may call at once, for different groups. It shares no state with
// other aggregators.
type ConcurrentResults interface{ ConcurrentResults() }

// Prefetcher is an Aggregator that can have the states of some groups loaded into the processor's cache, before Add or Merge uses them.
type Prefetcher interface{ Prefetch(groups []int32) }

// ErrStartAgain is returned by Retractor.Remove if it cannot remove a row.
var ErrStartAgain = errors.New("function: the aggregate is to start again")

// Retractor is an Aggregator with an inverse transition, for moving window frames. After ErrStartAgain the caller must
// aggregate the frame again with a new one.
type Retractor interface {
	Aggregator
	Remove(group int32, args []*vector.Vector, row int32) error
}

// Expecter is an ordered-set Aggregator that selects rows by their position in the sorted input, and so needs the row count in
// advance.
type Expecter interface {
	Aggregator
	// Expect announces the number of non-null rows that a group will receive.
	Expect(group int32, rows int64)
	// Empty passes the direct arguments of a group without rows, so that they are validated.
	Empty(group int32, direct []*vector.Vector) error
}

// Picker is an Expecter of one argument that needs only the values at some ranks. It may be given these in place of all rows.
type Picker interface {
	Expecter
	// Ranks returns the 0-based ranks that a group needs, in ascending order. It is called after Expect.
	Ranks(group int32, direct []*vector.Vector) ([]int64, error)
	// Pick passes the values at those ranks, in the first rows of a vector.
	Pick(group int32, values *vector.Vector)
}

// NewWindower makes the state of one window function call.
type NewWindower func(c *Call) (Windower, error)

// Windower computes one window function over one partition at a time.
type Windower interface {
	// Partition begins a partition.
	Partition(p Partition) error
	// Row writes the result for f's row to row at of out. It is called for every row, in order.
	Row(f *Frame, out *vector.Vector, at int) error
}

// Partition gives access to the rows of a window partition, of which only some may be in memory.
type Partition interface {
	Len() int
	// Args returns vectors that hold the arguments of a row at index place. They are valid until the next call.
	Args(row int) (args []*vector.Vector, place int, err error)
}

// Frame describes the current row, its peer group and its window frame, as row numbers in the partition. Ends are exclusive.
type Frame struct {
	Row           int
	Group         int // number of its peer group
	Peer, PeerEnd int // the rows of that group
	Start, End    int
	// Parts are the ranges of the frame that remain after EXCLUDE.
	Parts [][2]int
}
