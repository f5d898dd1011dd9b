// Package function says what a function is and which ones there are.
//
// The facts of PostgreSQL's own functions, operators and aggregates are data:
// facts/proc.tsv, operator.tsv and aggregate.tsv hold pg_proc, pg_operator and
// pg_aggregate of PostgreSQL 15, which pg_catalog shows too. What a function
// does is a Kernel in one of the tables of sql/builtin, keyed by the
// function's pg_proc.prosrc (by signature, such as sum(int4), for aggregates,
// window functions and those that PostgreSQL writes in SQL); server/node puts facts and kernels together in a Registry. A function
// without a kernel is known by name and refused with 0A000 when it is planned.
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
	Impl       *Impl  // nil: known by name only
	// Equality says that the function is an = of values that can be hashed, perhaps of two types, Inequality that it
	// is the <> of such ones.
	Equality, Inequality bool
	Bytewise             bool // it orders texts by their bytes: ~<~ and its kin
	Agg                  *AggFacts
	SQLBody              bool
	// Body are the stored queries of a user's function whose body is in SQL's own syntax;
	// Expression: it is RETURN and an expression.
	Body       []string
	Expression bool
	// Returns: the last statement of BEGIN ATOMIC is written as RETURN.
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

// Acts tells a function that may do something, or see what others did. Some volatile ones do neither: they give something new each
// time, whatever else is called.
func (f *Func) Acts() bool {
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

// Input is the place of an input parameter among all.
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

// Results are the parameters that are results: OUT, INOUT and TABLE.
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

// Impl is what a function does: exactly one of the first four kinds. An extension's transition function may have Agg besides Eval,
// which then implements the aggregates that name it.
type Impl struct {
	Eval     Kernel
	CanRaise bool // Eval may return an error for some arguments
	// Whole is Eval for two single whole numbers, where it is that simple; true is 1. It gives up, with ok false, before an error. The
	// caller sees to it that the result fits its type.
	Whole  func(a, b int64) (result int64, ok bool)
	Set    SetKernel
	Agg    NewAggregator
	Window NewWindower
	Behind bool // Window looks at no row behind the frame, nor at how many there are
	// Bookend is 1 if Agg returns its first argument from a row with the greatest second one that is not null, and -1 for the least.
	Bookend int8
	// Monotonic says that, called with two arguments, it never returns less for a greater second one, and null only for null.
	Monotonic bool
	// Expand lets the binder replace a call in FROM by a subquery, which is then planned with the statement. It returns the text of
	// a SELECT in which $1, $2 and so on stand for the arguments, or "" to have Set called.
	Expand func(*Expansion) (sql string, err error)
	// Fire is what it does as a trigger.
	Fire TriggerKernel
	// Sample is what it does as a method of TABLESAMPLE: it says how many rows are taken for an argument.
	Sample func(argument int64) (rows int64, err error)
	// Revision replaces this kernel at later compatibility levels, or is nil.
	Revision *Revision
	// Within has cheaper kernels for a call that is the only argument of a built-in function, by the name of that function. They may
	// return any value for which it has the same result.
	Within map[string]*Impl
	// Nondeterministic replaces this kernel under a nondeterministic collation, or is nil.
	Nondeterministic *Impl
	// Exact is what the function does, if it asks which characters a text has: that cannot be said under a nondeterministic
	// collation.
	Exact string
	// Collated is what the function does, if it cannot do that with texts that have no collation.
	Collated string
	// Compares says that a function of an extension compares two values as their types.Form does, and how: =, <>, <, <=, >, >=, or
	// cmp, which gives a number. Indexes, joins and sorts count on it.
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

// Table is kernels by pg_proc.prosrc, or by signature such as "sum(int4)" for
// aggregates, window functions and SQL-language functions. A variadic function's
// trailing arguments come as one array, unless it takes "any".
type Table map[string]Impl

// Call is one call site at run time. Kernels may keep what they prepared (a
// compiled pattern, say) in State; a call site is used by one goroutine.
type Call struct {
	Func      *Func
	Args      []*types.Type // as called, polymorphism resolved
	Return    *types.Type
	Mod       int32 // typmod asked of the result, -1 none
	Collation types.OID
	// Variadic: the last argument was given as an array with VARIADIC.
	Variadic bool
	// Implied: the statement does not say the call, so that it asks no privilege of its own.
	Implied bool
	// Order is how WITHIN GROUP sorts the aggregated arguments; nil means ascending.
	Order []Order
	// Moving: the aggregate is one over window frames whose start moves.
	Moving bool
	// Columns are those of a record result, from a column definition list.
	Columns []types.Field
	// Classes is nil unless Func has Classes. Kernels use it through Comparer.
	Classes kernel.Classes
	Env     *Env
	State   any
	// Taken is the memory that the kernel has asked for, until it returns.
	Taken budget.Claim
	// Watched: the caller would rather make the call once more, aside, than wait for something very long. See ErrAside.
	Watched bool
}

// ErrAside is how Room tells the caller of a Watched call that the value at hand takes long to make.
var ErrAside = errors.New("the call is to be made aside")

// asideBytes take some ten milliseconds to fill.
const asideBytes = 32 << 20

// Room asks for memory for what a kernel is about to make, if that may be large; an error is to be returned.
func (c *Call) Room(n int64) error {
	if c.Watched && n >= asideBytes {
		return ErrAside
	}
	t, err := budget.NewClaim(n)
	c.Taken += t
	return err
}

// Order is the direction of one sort key.
type Order struct{ Desc, NullsFirst bool }

// Kernel computes rows sel of out, which is flat, has room, and has the
// arguments' null bits set already if the function is strict (sel then has no
// such rows). An error at a row is a *vector.RowError, rows before it being done.
type Kernel func(c *Call, args []*vector.Vector, sel []int32, out *vector.Vector) error

// SetKernel starts a set-returning call for one row of arguments (constants).
type SetKernel func(c *Call, args []*vector.Vector) (Rows, error)

// Rows produces a set. Next fills at most max rows of out from row 0 (one
// vector, or one for each column of a composite result) and returns how many; 0
// is the end.
type Rows interface {
	Next(out []*vector.Vector, max int) (int, error)
}

// TriggerKernel is the function of a trigger. It gives the row that is to be written, or nil for none; behind the change that does
// not matter.
type TriggerKernel func(env *Env, f *Firing) (row []*vector.Vector, err error)

// Firing is a trigger at work, for one row or a whole statement.
type Firing struct {
	Trigger  string
	Table    string
	Relation types.OID // of Table
	Args     []string  // that CREATE TRIGGER gives it
	Event    string    // INSERT, UPDATE, DELETE or TRUNCATE
	Before   bool
	ForRow   bool
	Columns  []string // of its table, "" for dropped ones
	Set      []int    // places of those that an UPDATE sets
	// Old and New are the row, nil where there is none.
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
	// Merge adds another aggregator's group from to group to.
	Merge(other Aggregator, from, to int) error
	// Result writes groups first to first+n-1 to rows 0 to n-1 of out.
	Result(first, n int, out *vector.Vector) error
	// Size estimates the bytes held.
	Size() int
}

// Orderless is an Aggregator that may say that its result does not depend on the order in which its rows come, nor on
// how they are merged: then several goroutines may each aggregate some of them.
type Orderless interface {
	Aggregator
	Orderless() bool
}

// Collector is an Aggregator whose state grows with each row. Merge into an empty group must copy a state exactly.
type Collector interface {
	// Collected returns about how long the results of all groups would be.
	Collected() int
}

// Associative is an Aggregator that may say that Merge is exact, provided that the rows of the merged group come after the others.
type Associative interface{ Associative() bool }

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

// ErrStartAgain says that a row could not be taken out.
var ErrStartAgain = errors.New("function: the aggregate is to start again")

// Retractor is an Aggregator that can take rows out again, for moving window
// frames. After ErrStartAgain there must be a new one.
type Retractor interface {
	Aggregator
	Remove(group int32, args []*vector.Vector, row int32) error
}

// Expecter is an Aggregator of sorted rows that picks some of them, and so is told first
// how many there are.
type Expecter interface {
	Aggregator
	// Expect says how many rows without a null a group is going to get.
	Expect(group int32, rows int64)
	// Empty gives the direct arguments of a group without any rows, to be checked.
	Empty(group int32, direct []*vector.Vector) error
}

// Picker is an Expecter of one argument that needs only the values at some ranks. It may be given these in place of all rows.
type Picker interface {
	Expecter
	// Ranks are those that a group needs, rising, from 0 on. It comes after Expect.
	Ranks(group int32, direct []*vector.Vector) ([]int64, error)
	// Pick gives their values, in the first rows of a vector.
	Pick(group int32, values *vector.Vector)
}

// NewWindower makes the state of one window function call.
type NewWindower func(c *Call) (Windower, error)

// Windower computes one window function over one partition at a time.
type Windower interface {
	// Partition begins a partition.
	Partition(p Partition) error
	// Row writes the value of f's row to out at; all rows come, in order.
	Row(f *Frame, out *vector.Vector, at int) error
}

// Partition is the rows of a partition, of which only a few may be in memory.
type Partition interface {
	Len() int
	// Args are vectors with the arguments of a row, which is at place there; they live
	// until the next call.
	Args(row int) (args []*vector.Vector, place int, err error)
}

// Frame is what a window function may see from one row: numbers of rows in the
// partition, an end being that of the row after the last.
type Frame struct {
	Row           int
	Group         int // number of its peer group
	Peer, PeerEnd int // of that group
	Start, End    int
	// Parts are the rows of the frame without those that EXCLUDE leaves out.
	Parts [][2]int
}
