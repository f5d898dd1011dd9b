// Package eval is the vectorized expression evaluator.
//
// Compile turns an expression into a tree of steps. Each step owns a result vector, and processes all selected rows of a batch
// at once. Steps are stateful, so an Eval belongs to one operator of one execution.
//
// Invariants:
//
//	E1  Only selected rows are computed. The other rows of a result are unspecified.
//	E2  An error belongs to a row (vector.RowError), and the result is valid for the selected rows before it.
//	    AND, OR, CASE and COALESCE evaluate an operand only for the rows that need it, so they raise no error
//	    that row-at-a-time evaluation would not.
//	E3  An expression that calls a volatile function is evaluated row by row, and its operands from left to right.
//	E4  An uncorrelated subquery has one value in an execution, however many compiled expressions contain it.
//	E5  No intermediate result exceeds the limit of Env.Batches by much more than one value (chunk.go).
package eval

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/simd"
	"datapunk/internal/threshold"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/readonly"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// Layout maps each ColumnID to its column in a batch.
type Layout map[expr.ColumnID]int

// Env is the environment of an expression, apart from the batch.
type Env struct {
	*function.Env
	// Params are the values of $1, $2 …, as constant vectors.
	Params []*vector.Vector
	// Arrays has the decoded form of array parameters, and nil for the others. Subscripts of such a parameter read it there.
	Arrays []*array.Array
	// Outer holds the columns of outer rows, as constant vectors.
	Outer map[expr.ColumnID]*vector.Vector
	// Epoch changes whenever Outer does, and Execution with Params and the snapshot.
	Epoch, Execution uint64
	// Fetches counts how often the session has asked the plan for rows.
	Fetches uint64
	// Subplan opens the plan of a subquery.
	Subplan func(*expr.Subquery) (Subplan, error)
	// InitPlans is nil unless the statement has subqueries.
	InitPlans InitPlans
	// StoredRecords omits type modifiers from anonymous records. Incremental views match their stored rows by bytes.
	StoredRecords bool
	// Batches accounts for the results of steps and operators, and limits their size. It may be nil.
	Batches *vector.Allocator
}

// uses is Uses for an Env that may be nil.
func (e *Env) uses(id optimization.ID) bool { return e == nil || e.Uses(id) }

// Subplan runs a subquery's plan again and again.
type Subplan interface {
	// Columns are the output columns.
	Columns() []expr.ColumnID
	// Run runs the plan with the Env's Outer values and gives each batch to fn,
	// which returns false to stop.
	Run(fn func(*vector.Batch) (bool, error)) error
	// Set is another way to answer the subquery, nil if there is none.
	Set() Set
	// Beside returns a copy of the subplan for another goroutine, once its set is built. The copy is never run.
	Beside() Subplan
}

// Set is a hashed subplan: a table of a subquery's values, which answers it without a run for each row.
type Set interface {
	// Left returns the expressions whose values are looked up for each row.
	Left() []expr.Expr
	// After returns the number of runs that cost as much as building the set.
	After() int
	// Make makes the set, unless that was done before. Find does so too.
	Make() error
	// Spilled reports whether Make has written the set to a temporary file, which only one goroutine can read.
	Spilled() bool
	// Find looks up each row's keys. The result is negative for keys that are not in the set.
	Find(keys []*vector.Vector, n int, sel []int32) ([]int32, error)
	// Values are the answers by the numbers that Find gives; nil if being there is all.
	Values() *vector.Vector
	// None returns the subplan that yields the value for keys that are not in the set. If it is nil, any run yields that.
	None() (Subplan, error)
	// Nulls reports whether the set contains a null, and Empty whether it has no rows.
	Nulls() bool
	Empty() bool
}

// PartialMatcher is a Set of rows with several columns that can compare them with nulls on either side.
type PartialMatcher interface {
	// PartialMatches takes rows whose keys are not in the set. It returns those that equal one of its rows in all columns where
	// neither is null and, in order, those for which it cannot decide.
	PartialMatches(keys []*vector.Vector, n int, sel []int32) (matched, unknown []int32, err error)
}

// Eval computes one expression.
type Eval struct {
	root     step
	env      *Env
	scalar   scalar // root, once First was called
	volatile bool
	acts     bool // it calls functions that have or observe side effects
	output
	subqueries []*subquery
	chunk      int // rows that are evaluated at once; 0 means all
	fit        int // see Fit; 0 unless the expression makes strings
}

// step is a node of a compiled expression.
type step interface {
	// eval returns a vector with the selected rows' values. With an error that is
	// a *vector.RowError, rows before the error's are good.
	eval(b *vector.Batch, sel []int32) (*vector.Vector, error)
}

// Compile prepares an expression for batches of a layout.
func Compile(e expr.Expr, layout Layout, env *Env) (*Eval, error) {
	return (&compiler{layout: layout, env: env}).whole(e)
}

// CompileRow compiles expressions that are each evaluated once for each row. Nil entries stay nil.
func CompileRow(list []expr.Expr, layout Layout, env *Env) ([]*Eval, error) {
	out, shared := make([]*Eval, len(list)), map[*expr.Subquery]*assigned{}
	for i, e := range list {
		if e == nil {
			continue
		}
		var err error
		if out[i], err = (&compiler{layout: layout, env: env, assigned: shared}).whole(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (c *compiler) whole(e expr.Expr) (*Eval, error) {
	root, err := c.compile(e)
	if err != nil {
		return nil, err
	}
	out := &Eval{root: root, env: c.env, subqueries: c.subqueries}
	if c.env != nil {
		out.allocateFrom(c.env.Batches)
	}
	if Volatile(e) {
		out.volatile, out.acts = !alone(e), expr.Calls(e, (*function.Func).HasSideEffects)
	}
	if c.makesStrings && len(c.subqueries) > 0 { // a step that stops early has its operands evaluated again
		out.volatile = out.volatile || logical.EffectsOf(e) != 0 || slices.ContainsFunc(c.subqueries, func(s *subquery) bool { return s.n.Assigned })
	}
	if makesStrings(e) {
		out.fit = 1
	}
	return out, nil
}

// InTurn reports whether several of the expressions call functions that may observe each other's effects, such as nextval and
// currval. They must then be evaluated row by row.
func InTurn(list []*Eval) bool {
	n := 0
	for _, e := range list {
		if e != nil && e.acts {
			n++
		}
	}
	return n > 1
}

// Volatile reports whether an expression calls a volatile function.
func Volatile(e expr.Expr) bool {
	return expr.Calls(e, func(f *function.Func) bool { return f.Volatility == function.Volatile })
}

// alone reports whether e is a single call of a built-in volatile function, such as nextval in a column default. Its kernel
// processes the rows in order itself.
func alone(e expr.Expr) bool {
	if c, ok := e.(*expr.Cast); ok {
		e = c.Arg
	}
	call, ok := e.(*expr.Call)
	return ok && call.Func.OID < desc.FirstUser && !slices.ContainsFunc(call.Args, func(a expr.Expr) bool { return Volatile(a) || expr.HasSubquery(a) })
}

// Value computes an expression without columns to a constant vector, which the
// caller may keep until the next run.
func (e *Eval) Value() (*vector.Vector, error) {
	v, err := e.root.eval(&oneRow, oneSel)
	if err != nil {
		return nil, vector.WithoutRow(err)
	}
	if v.Const {
		return v, nil
	}
	return vector.NewConst(v, 0), nil
}

var (
	oneRow = vector.Batch{N: 1}
	oneSel = []int32{0}
)

// Filter narrows sel to the rows for which all conditions are true, in order, into
// buffer. An error is at the first row that raised one; the rows before it are
// filtered.
func Filter(conds []*Eval, b *vector.Batch, sel []int32, buffer []int32) ([]int32, error) {
	var failed *vector.RowError
	for len(conds) > 0 && len(sel) > 0 {
		if len(sel) >= threshold.MinFusedRows && cap(buffer) >= len(sel) && conds[0].env.uses(optimization.FusedCalls) {
			var done int
			if sel, done = between(conds, b, sel, buffer); done > 0 {
				conds = conds[done:]
				continue
			}
		}
		v, err := conds[0].Run(b, sel)
		conds = conds[1:]
		if err != nil {
			e, ok := err.(*vector.RowError)
			if !ok {
				return nil, err
			}
			failed = e
			sel = before(sel, e.Row)
		}
		sel = whereTrue(v, sel, buffer[:0])
	}
	if failed != nil {
		return sel, failed
	}
	return sel, nil
}

// whereTrue appends the rows of sel whose value is true to out (which may share
// sel's memory).
func whereTrue(v *vector.Vector, sel []int32, out []int32) []int32 {
	if len(sel) == 0 {
		return out
	}
	values, mask := vector.Of[bool](v), v.Mask()
	if !v.Const && cap(out) >= len(sel) {
		// This is branch-free, since a branch would be mispredicted half of the time. out may alias sel, since it never gets
		// ahead of it.
		ones, n := vector.Of[uint8](v), 0
		if out = out[:len(sel)]; vector.IsSequence(sel) {
			done, selected := simd.SelectTrue(out, values[:len(sel)])
			sel, n = sel[done:], selected
		}
		for _, i := range sel {
			out[n] = i
			n += int(ones[i] & 1)
		}
		if len(v.Nulls) > 0 {
			return v.Nulls.Without(out[:n], out)
		}
		return out[:n]
	}
	if len(v.Nulls) == 0 {
		for _, i := range sel {
			if values[int(i)&mask] {
				out = append(out, i)
			}
		}
		return out
	}
	for _, i := range sel {
		if k := int(i) & mask; values[k] && !v.Nulls.Get(k) {
			out = append(out, i)
		}
	}
	return out
}

// before cuts sel at a row.
func before(sel []int32, row int) []int32 {
	for k, i := range sel {
		if int(i) >= row {
			return sel[:k]
		}
	}
	return sel
}

// upTo evaluates s over the selected rows. If a row fails, it removes that row and the later ones from the selection, and sets
// failed. Any previous failure was at a later row, which was already removed. The returned error belongs to no row.
func upTo(s step, b *vector.Batch, sel *[]int32, failed **vector.RowError) (*vector.Vector, error) {
	v, err := s.eval(b, *sel)
	if err == nil {
		return v, nil
	}
	row, ok := err.(*vector.RowError)
	if !ok {
		return nil, err
	}
	*failed, *sel = row, before(*sel, row.Row)
	return v, nil
}

// result joins a vector and an error of rows, if any.
func result(v *vector.Vector, failed *vector.RowError) (*vector.Vector, error) {
	if failed != nil {
		return v, failed
	}
	return v, nil
}

// rowsFor returns the capacity that a result vector needs.
func rowsFor(b *vector.Batch, sel []int32) int {
	n := b.N
	if len(sel) > 0 {
		n = max(n, int(sel[len(sel)-1])+1)
	}
	return max(n, 1)
}

type compiler struct {
	layout Layout
	env    *Env
	value  *caseValue // the nearest CaseValue
	// assigned are the subqueries of SET (a, b) = (SELECT …), for CompileRow.
	assigned   map[*expr.Subquery]*assigned
	subqueries []*subquery              // all that were compiled
	rows       map[*expr.Subquery]*held // the results of those that enclosing comparisons have run
	// makesStrings is set once a step has been compiled that may return errBatchFull.
	makesStrings bool
}

func (c *compiler) compileAll(list []expr.Expr) ([]step, error) {
	out := make([]step, len(list))
	for i, e := range list {
		if e == nil {
			continue
		}
		var err error
		if out[i], err = c.compile(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (c *compiler) compile(e expr.Expr) (step, error) {
	c.makesStrings = c.makesStrings || makesStrings(e)
	s, err := c.step(e)
	if o, ok := s.(producer); ok && err == nil && c.env != nil {
		o.allocateFrom(c.env.Batches)
	}
	if err != nil || !c.env.uses(optimization.ConstantCaching) {
		return s, err
	}
	switch s := s.(type) {
	case *call:
		if s.fn.Volatility == function.Immutable && len(s.args) > 0 && fixed(s.args) {
			trusted := s.fn.OID < desc.FirstUser || s.fn.Impl != nil && s.fn.Impl.Foldable
			return &frozen{step: s, t: e.Type(), env: c.env, expires: !trusted || slices.ContainsFunc(s.args, expires)}, nil
		}
	case *arrayOf:
		if fixed(s.args) {
			return &frozen{step: s, t: e.Type(), env: c.env, expires: slices.ContainsFunc(s.args, expires)}, nil
		}
	}
	return s, nil
}

func (c *compiler) step(e expr.Expr) (step, error) {
	if sub := comparedSubquery(e); sub != nil && c.rows[sub] == nil {
		return c.rowSubquery(e, sub)
	}
	switch n := e.(type) {
	case *expr.Const:
		return &constant{n.Value}, nil
	case *expr.Column:
		if place, ok := c.layout[n.ID]; ok {
			return &column{place}, nil
		}
		return &outer{c.env, n.ID, n.Name}, nil
	case *expr.Param:
		return &param{c.env, n.N}, nil
	case *expr.Call:
		return c.call(n)
	case *expr.Cast:
		return c.cast(n)
	case *expr.And:
		args, err := c.compileAll(n.Args)
		return &logic{args: args, or: false}, err
	case *expr.Or:
		args, err := c.compileAll(n.Args)
		return &logic{args: args, or: true}, err
	case *expr.Not:
		arg, err := c.compile(n.Arg)
		return &not{arg: arg}, err
	case *expr.IsNull:
		arg, err := c.compile(n.Arg)
		return &isNull{arg: arg, not: n.Not, row: n.Row, env: c.env}, err
	case *expr.BoolTest:
		arg, err := c.compile(n.Arg)
		return &boolTest{arg: arg, want: n.Want, not: n.Not}, err
	case *expr.Case:
		return c.caseExpr(n)
	case *expr.CaseValue:
		if c.value == nil {
			return nil, pgerr.Internal("case value outside of CASE")
		}
		return c.value, nil
	case *expr.Coalesce:
		args, err := c.compileAll(n.Args)
		return &coalesce{args: args, t: n.T}, err
	case *expr.MinMax:
		args, err := c.compileAll(n.Args)
		return newMinMax(n, c.env.Env, args), err
	case *expr.NullIf:
		return c.nullIf(n)
	case *expr.Distinct:
		return c.distinct(n)
	case *expr.AnyAll:
		return c.anyAll(n)
	case *expr.Array:
		args, err := c.compileAll(n.Elems)
		return &arrayOf{args: args, t: n.T, nested: n.Nested}, err
	case *expr.Subscript:
		return c.subscript(n)
	case *expr.Row:
		args, err := c.compileAll(n.Fields)
		r := newRow(n, args, c.env)
		if err != nil || n.Of == nil {
			return r, err
		}
		of, err := c.compile(n.Of)
		r.args, r.of = append(args, of), true
		return r, err
	case *expr.Field:
		arg, err := c.compile(n.Arg)
		return &field{arg: arg, index: n.Index, t: n.T, env: c.env}, err
	case *expr.RowCompare:
		return c.rowCompare(n)
	case *expr.JSON:
		return c.json(n)
	case *expr.XML:
		return c.xml(n)
	case *expr.Subquery:
		if row := c.rows[n]; row != nil {
			return row, nil
		}
		return c.subquery(n)
	}
	return nil, pgerr.Internal("cannot evaluate %T", e)
}

type constant struct{ v *vector.Vector }

func (s *constant) eval(*vector.Batch, []int32) (*vector.Vector, error) { return s.v, nil }

// frozen is a step that depends only on constants. It is evaluated once, when the first row needs it.
type frozen struct {
	step
	t   *types.Type
	v   *vector.Vector
	env *Env
	// expires limits v to one execution. A user's immutable function may read a table, and unprepared statements reuse plans too.
	expires   bool
	execution uint64
}

func expires(s step) bool {
	f, ok := s.(*frozen)
	return ok && f.expires
}

// value returns nil if the step has to be computed.
func (s *frozen) value() *vector.Vector {
	if s.expires && s.execution != s.env.Execution {
		return nil
	}
	return s.v
}

// fixed reports whether the steps keep their values throughout an execution.
func fixed(args []step) bool {
	for _, a := range args {
		switch a.(type) {
		case *constant, *frozen:
		default:
			return false
		}
	}
	return true
}

func (s *frozen) eval(_ *vector.Batch, sel []int32) (*vector.Vector, error) {
	if v := s.value(); v != nil {
		return v, nil
	}
	if len(sel) == 0 {
		return vector.NullConst(s.t), nil
	}
	v, err := s.step.eval(&oneRow, oneSel)
	if err != nil {
		if e, ok := err.(*vector.RowError); ok {
			err = &vector.RowError{Row: int(sel[0]), Err: e.Err}
		}
		return v, err
	}
	s.v, s.execution = vector.NewConst(v, 0), s.env.Execution
	return s.v, nil
}

type column struct{ place int }

func (s *column) eval(b *vector.Batch, _ []int32) (*vector.Vector, error) {
	return b.Cols[s.place], nil
}

type outer struct {
	env  *Env
	id   expr.ColumnID
	name string
}

func (s *outer) eval(*vector.Batch, []int32) (*vector.Vector, error) {
	if v := s.env.Outer[s.id]; v != nil {
		return v, nil
	}
	return nil, pgerr.Internal("column %s (%d) is not at hand", s.name, s.id)
}

type param struct {
	env *Env
	n   int
}

func (s *param) eval(*vector.Batch, []int32) (*vector.Vector, error) {
	if s.n > len(s.env.Params) {
		return nil, pgerr.Newf(pgerr.UndefinedParameter, "there is no parameter $%d", s.n)
	}
	return s.env.Params[s.n-1], nil
}

// call is a function call.
type call struct {
	fn   *function.Func
	run  function.Call
	args []step
	vals []*vector.Vector
	output
	sel       []int32
	env       *Env
	stable    bool // constant arguments give a constant result
	expensive bool // a row may take long
	step      int  // the number of rows to process at once, if they may be slow
	makes     bool // values of any length
	width     int  // average bytes of the last results
	coded     *byCode
}

func (c *compiler) call(n *expr.Call) (step, error) {
	args, err := c.compileAll(n.Args)
	if err != nil {
		return nil, err
	}
	if len(args) == 1 && n.Func.IsBuiltin() && c.env.uses(optimization.FusedCalls) {
		if inner, ok := args[0].(*call); ok && inner.fn.Impl.Within[n.Func.Name] != nil {
			fused := *inner.fn
			fused.Impl, inner.fn = inner.fn.Impl.Within[n.Func.Name], &fused
		}
	}
	return c.callOn(n, args...)
}

// callOn compiles a call whose arguments are already compiled. A caller that also needs an argument's value passes it as a held
// step, so that it is evaluated only once however deeply such expressions nest.
func (c *compiler) callOn(n *expr.Call, args ...step) (step, error) {
	if n.Func == expr.Masked {
		return &masked{args[0], args[1]}, nil
	}
	if n.Func.Impl == nil || n.Func.Impl.Eval == nil {
		if n.Func.ReturnsSet {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "set-valued function called in context that cannot accept a set")
		}
		return nil, pgerr.Unsupported("function %s", n.Func.Name)
	}
	s := &call{fn: readonly.Guard(n.Func.ForCollation(n.InputCollation()), c.env.Env), args: args, vals: make([]*vector.Vector, len(args)), env: c.env, stable: n.Func.Volatility != function.Volatile}
	s.run = function.Call{Func: n.Func, Return: n.T, Mod: n.M, Collation: n.InputCollation(), Variadic: n.Variadic, Implied: n.Form == expr.Implied, Columns: n.Columns, Env: c.env.Env}
	if s.expensive, s.makes = long(n.T), n.T.Phys == types.Bytes; n.Func.Classes != nil {
		s.useClasses()
	}
	for _, a := range n.Args {
		s.run.Args = append(s.run.Args, a.Type())
		s.expensive = s.expensive || long(a.Type())
	}
	return s, nil
}

func (s *call) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	constant := s.stable
	for i, a := range s.args {
		v, err := upTo(a, b, &sel, &failed)
		if err != nil {
			return nil, err
		}
		s.vals[i] = v
		constant = constant && v != nil && v.Const
	}
	if len(sel) == 0 {
		s.out.Init(s.run.Return, rowsFor(b, sel))
		return result(&s.out, failed)
	}
	n := rowsFor(b, sel)
	if constant {
		sel, n = oneSel, 1
	} else if (s.expensive || s.fn.Impl.RowWise) && len(sel) > 1 && pure(s.fn) && s.env.uses(optimization.DictionaryEvaluation) {
		done, err := once(&s.coded, s.period(), s.vals, sel, n, &s.out, func(sel []int32) error {
			_, err := s.rows(b, sel, n, false, nil)
			return err
		})
		if err != nil {
			return nil, err
		}
		if done {
			return result(&s.out, failed)
		}
	}
	return s.rows(b, sel, n, constant, failed)
}

// rows calls the function for the selected rows, whose arguments are already evaluated. failed is the error of a later row.
func (s *call) rows(b *vector.Batch, sel []int32, n int, constant bool, failed *vector.RowError) (*vector.Vector, error) {
	s.out.Init(s.run.Return, n)
	all := s.speculates(sel, n)
	if s.fn.Strict {
		nulls := false
		for _, v := range s.vals {
			if len(v.Nulls) == 0 {
				continue
			}
			if v.Const {
				if v.Nulls.Get(0) {
					for _, i := range sel {
						s.out.SetNull(int(i))
					}
					s.out.Const = constant
					return result(&s.out, failed)
				}
				continue
			}
			if v.Nulls.Any() {
				s.out.Nulls.Or(v.Nulls)
				nulls = true
			}
		}
		if nulls && !all {
			s.sel = s.out.Nulls.Without(sel, s.sel)
			sel = s.sel
		}
	}
	if s.fn.Strict && !all { // as function.Kernel promises
		vector.AssumeSelection(sel, vector.NotNull, s.vals...)
	} else {
		vector.AssumeSelection(sel, 0, s.vals...)
	}
	if all {
		sel = vector.Sequence(nil, n)
	}
	if err := s.compute(sel); err != nil {
		e, ok := err.(*vector.RowError)
		if !ok {
			return nil, err
		}
		if constant {
			e = &vector.RowError{Row: firstRow(b), Err: e.Err}
		}
		return &s.out, e
	}
	s.out.Const = constant
	return result(&s.out, failed)
}

// speculates reports whether computing all n rows is faster than computing the selected ones.
func (s *call) speculates(sel []int32, n int) bool {
	const speedup = 6
	if !s.fn.Impl.Speculative || len(sel) < threshold.MinFusedRows || speedup*len(sel) < n || n > vector.Size ||
		!s.env.uses(optimization.SpeculativeEvaluation) {
		return false
	}
	a, b := s.vals[0], s.vals[len(s.vals)-1]
	return !a.Const && a.Cap() >= n && (b.Const || b.Phys() == a.Phys() && b.Cap() >= n) && len(s.vals) <= 2
}

// long reports whether a type's values can be of any length.
func long(t *types.Type) bool { return t.Phys == types.Bytes || t.Phys == types.Numeric }

// compute runs the kernel. Where rows may take long it gets no more at once than take some
// milliseconds, and the statement can be stopped in between.
func (s *call) compute(sel []int32) error {
	if !s.expensive || len(sel) < 2 || s.env.Env == nil || s.env.Clock == nil || remote(s.fn) {
		return s.apply(sel)
	}
	const short, much = 1000, 10000 // µs
	s.step = max(s.step, 1)
	most, batches := len(sel), s.out.Allocator()
	if s.makes {
		most = batches.Rows(most, s.width)
	}
	for _, v := range s.vals {
		if s.makes && v != nil && v.Const { // each result may be that long, and memory is reserved for each step
			most = batches.Rows(most, v.HeapBytes())
		}
	}
	for at := s.env.Clock.Now(); ; {
		n, had := min(s.step, len(sel), most), s.out.HeapBytes()
		if err := s.apply(sel[:n]); err != nil {
			return err
		}
		s.width = (s.out.HeapBytes() - had) / n
		if sel = sel[n:]; len(sel) == 0 {
			return nil
		}
		if err := full(&s.out, sel[0]); err != nil {
			return err
		}
		most = batches.Rows(most, s.width)
		now := s.env.Clock.Now()
		switch took := now - at; {
		case took < short:
			s.step = min(2*s.step, vector.Size)
		case took > much:
			s.step = max(1, int(int64(s.step)*much/took))
		}
		if now-at >= short {
			if err := s.env.Interrupt(); err != nil {
				return err
			}
		}
		at = now
	}
}

// grows is the memory that a function may need for each byte of an argument: it builds a value, which the result vector copies.
const grows = 2

// apply calls the kernel for some rows, after checking that there is memory for its results.
func (s *call) apply(sel []int32) (err error) {
	size := 0
	if s.expensive {
		for _, v := range s.vals {
			if v != nil {
				size += weight(v, sel)
			}
		}
	}
	if size >= budget.Large && len(sel) > 1 && s.hasLong(sel) { // each call may be abandoned
		for k := 0; k < len(sel) && err == nil; k++ {
			if err = cmp.Or(s.env.Interrupt(), full(&s.out, sel[k])); err == nil {
				err = s.apply(sel[k : k+1])
			}
		}
		return err
	}
	if s.makes && size >= budget.Large {
		if err := s.run.Reserve(int64(size) * grows); err != nil {
			return err
		}
	}
	switch {
	case s.parts(sel, size):
		err = s.aside(sel[0])
	case s.makes && s.fn.Volatility == function.Immutable && s.env.leaves() && leavable(s.fn, s.vals):
		err = s.watched(sel)
	default:
		err = s.fn.Impl.Eval(&s.run, s.vals, sel, &s.out)
	}
	s.run.Taken.Release()
	if err == nil && s.makes && s.out.HeapBytes() > budget.Longest {
		for _, i := range sel {
			if err := budget.CheckValue(s.out.Len(int(i))); err != nil && !s.out.Null(int(i)) {
				return &vector.RowError{Row: int(i), Err: err}
			}
		}
	}
	return err
}

// weight returns an estimate, erring high, of the bytes in some rows of a vector.
func weight(v *vector.Vector, sel []int32) int {
	size := v.HeapBytes()
	if v.Phys() == types.Bytes && size+v.LentBytes() >= budget.Large {
		if size = 0; v.Const {
			sel = oneSel
		}
		views := vector.Of[vector.View](v)
		for _, i := range sel {
			size += int(views[i].Len)
		}
	}
	return size
}

// hasLong reports whether one of the rows has a long argument of its own.
func (s *call) hasLong(sel []int32) bool {
	for _, v := range s.vals {
		if v != nil && !v.Const && slices.ContainsFunc(sel, func(i int32) bool { return function.IsLong(v, int(i)) }) {
			return true
		}
	}
	return false
}

// firstRow returns the first selected row, to which the error of a constant is attributed.
func firstRow(b *vector.Batch) int {
	if len(b.Sel) > 0 {
		return int(b.Sel[0])
	}
	return 0
}

// remote reports whether a function is an extension's stable kernel whose cost is that of a network round trip. It gets whole
// batches, so that rows can share a request, and has to watch for cancellation itself.
func remote(f *function.Func) bool {
	const roundTripCost = 100_000
	return f.Cost >= roundTripCost && f.Library != "" && f.Volatility == function.Stable
}
