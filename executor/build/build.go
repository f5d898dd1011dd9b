// Package build turns a plan into a tree of operators, bottom-up, with one case for each kind of node. It places a
// flow.Gather above each node that may run in parallel, and provides the run-time state of subplans and CTEs. Building
// reads no rows.
package build

import (
	"cmp"

	"datapunk/executor/agg"
	"datapunk/executor/dml"
	"datapunk/executor/flow"
	"datapunk/executor/join"
	"datapunk/executor/op"
	"datapunk/executor/scan"
	"datapunk/executor/setop"
	"datapunk/executor/sort"
	"datapunk/executor/window"
	"datapunk/internal/budget"
	"datapunk/internal/invariant"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Catalog is the access to the system catalog that building operators requires.
type Catalog = dml.Catalog

// Builder builds the operator tree of a plan, and holds the state of its CTEs and recursive unions.
type Builder struct {
	Env     *op.Env
	Catalog Catalog
	System  scan.Provider
	plan    *plan.Plan
	ctes    map[*plan.CTE]*cte
	unions  map[*plan.RecursiveUnion]*flow.Recursion
	// Wrap, if set, is called with each operator built, and its result is used in the operator's place. EXPLAIN ANALYZE
	// uses it to add instrumentation.
	Wrap func(plan.Node, op.Operator) op.Operator

	lastFunction *scan.Function // the function scan built last, which an INSERT may read from

	byKey plan.Node // the main plan if readsByKey holds, or nil

	work *op.WorkBudget // what scans charge, or nil
	walk plan.Node      // the walk of the plan.LimitFallback that is being built

	grown budget.Growth // by subplans
}

// New returns a Builder for a plan. It also sets env.Subplan, through which expressions build their subqueries.
func New(env *op.Env, catalog Catalog, system scan.Provider, p *plan.Plan) *Builder {
	b := &Builder{Env: env, Catalog: catalog, System: system, plan: p, ctes: map[*plan.CTE]*cte{}, unions: map[*plan.RecursiveUnion]*flow.Recursion{}}
	env.Subplan, env.Still = b.subplan, p.Still
	if len(p.Subplans) > 0 {
		env.InitPlans = eval.InitPlans{}
	}
	return b
}

// Root builds the whole plan.
func (b *Builder) Root() (op.Operator, error) {
	for _, c := range b.plan.CTEs {
		b.ctes[c] = &cte{b: b, node: c}
	}
	if b.readsByKey() {
		b.byKey = b.plan.Root
	}
	return b.Build(b.plan.Root)
}

// readsByKey reports whether the main plan only computes single rows, and finds each by a unique key. Its scans can then be
// lookups, and no part of it needs workers. Wrappers, such as those of EXPLAIN ANALYZE and cursors, get the general operators.
func (b *Builder) readsByKey() bool {
	single := b.Wrap == nil && len(b.plan.CTEs)+len(b.plan.LimitFallbacks) == 0 && b.Env.Uses(optimization.KeyLookup)
	if single {
		plan.Walk(b.plan.Root, func(n plan.Node) {
			switch n := n.(type) {
			case *plan.Result, *plan.Filter, *plan.Limit, *plan.LockRows, *plan.Insert, *plan.Update, *plan.Delete:
			case *plan.Scan:
				single = single && scan.IsLookup(n)
			case *plan.Project:
				single = single && !n.Sets && !n.PartialDistinct
			case *plan.Join:
				single = single && n.Method == plan.NestLoop
			default:
				single = false
			}
		})
	}
	return single
}

// inByKey reports whether a node belongs to a main plan for which readsByKey holds, and not to one of its subplans.
func (b *Builder) inByKey(n plan.Node) (found bool) {
	plan.Walk(b.byKey, func(part plan.Node) { found = found || part == n })
	return found
}

// Build makes the operator of a node.
func (b *Builder) Build(n plan.Node) (op.Operator, error) {
	if invariant.Enabled {
		if err := plan.Check(n); err != nil {
			return nil, err
		}
	}
	if f := b.plan.LimitFallbacks[n]; f != nil && n != b.walk {
		return b.adaptiveLimit(f)
	}
	o, err := b.build(n)
	if err == nil && b.Wrap != nil {
		o = b.Wrap(n, o)
	}
	if err == nil && *n.Pace() != plan.InBatches {
		return &flow.RowAtATime{Operator: o, Ahead: *n.Pace() == plan.OneRowOut}, nil
	}
	if in, ok := o.(op.Splittable); ok && err == nil && n.Divisible() && !b.inByKey(n) {
		est := n.Estimate()
		g := flow.NewGather(b.Env, in, est.SharedWork()-est.Rows*b.plan.Handed)
		j, _ := n.(*plan.Join)
		o, g.HasTrailingRows = g, j != nil && (j.Kind == logical.Right || j.Kind == logical.Full)
	}
	return o, err
}

func (b *Builder) build(n plan.Node) (op.Operator, error) {
	var in, right op.Operator
	var err error
	switch n := n.(type) {
	case *plan.RecursiveUnion:
		return b.recursion(n)
	case *plan.BitmapOp:
		list, err := b.all(n.List)
		return scan.NewRowKeys(b.Env, n, list), err
	case *plan.Append:
		if n.Prune != nil || len(n.Leaves) > threshold.MaxEagerPartitions {
			chosen := flow.NewPrunedAppend(b.Env, n, b.Catalog, b.Build)
			if n.Order != nil && !n.Apart {
				return &prunedMergeAppend{env: b.Env, node: n, pruned: chosen}, nil
			}
			return chosen, nil
		}
		list, err := b.all(n.List)
		if err != nil {
			return nil, err
		}
		if n.Order != nil && !n.Apart {
			return sort.NewMergeAppend(b.Env, n, list)
		}
		return flow.NewAppend(b.Env, n, list), nil
	}
	if inputs := n.Inputs(); len(inputs) > 0 {
		if in, err = b.Build(inputs[0]); err != nil {
			return nil, err
		}
		if j, ok := n.(*plan.Join); ok && b.Wrap == nil && b.Env.Uses(optimization.BatchedSets) { // a wrapper needs the right side's operator
			if set := j.BatchedSet(); set != nil {
				return flow.NewBatchedLateral(b.Env, j, set, in)
			}
		}
		if len(inputs) > 1 {
			if right, err = b.Build(inputs[1]); err != nil {
				return nil, err
			}
		}
	}
	switch n := n.(type) {
	case *plan.Result:
		return scan.NewResult(b.Env, n), nil
	case *plan.Values:
		return scan.NewValues(b.Env, n), nil
	case *plan.Scan:
		if b.inByKey(n) {
			if l, err := scan.NewLookup(b.Env, n, b.Catalog); l != nil || err != nil {
				return l, err
			}
		}
		t, err := scan.NewTable(b.Env, n, b.Catalog, in)
		if err != nil {
			return nil, err
		}
		if t.ChargeTo(b.work); n.Spool == nil {
			return t, nil
		}
		s := scan.NewSpool(b.Env, n, b.Catalog, t)
		s.NewSorter = b.spoolSorter
		return s, nil
	case *plan.Source:
		return scan.NewSource(n), nil
	case *plan.SystemScan:
		return scan.NewSystem(b.Env, n, b.System)
	case *plan.FunctionScan:
		b.lastFunction, err = scan.NewFunction(b.Env, n)
		return b.lastFunction, err
	case *plan.ForeignScan:
		if r := cmp.Or(n.Remote, n.Fallback); r != nil {
			return b.remote(r, n.Out)
		}
		return scan.NewForeign(b.Env, n, b.Catalog)
	case *plan.FileScan:
		return scan.NewFile(b.Env, n)
	case *plan.CTEScan:
		return b.cteScan(n)
	case *plan.WorkTable:
		return scan.NewKept(b.unions[n.Union]), nil
	case *plan.Filter:
		if n.OneTime {
			return flow.NewOneTimeFilter(b.Env, n, in)
		}
		return flow.NewFilter(b.Env, n, in)
	case *plan.Project:
		return b.project(n, in)
	case *plan.Limit:
		return flow.NewLimit(b.Env, n, in)
	case *plan.Memoize:
		return flow.NewMemoize(b.Env, n, in), nil
	case *plan.Nearest:
		return flow.NewNearest(b.Env, n, in, right)
	case *plan.Sort:
		return sort.New(b.Env, n, in)
	case *plan.Sample:
		if n.Rows != nil {
			return flow.NewFixedSizeSample(b.Env, n, in)
		}
		return flow.NewSample(b.Env, n, in)
	case *plan.Unique:
		return flow.NewUnique(n, in), nil
	case *plan.Aggregate:
		return agg.New(b.Env, n, in)
	case *plan.Window:
		return window.New(b.Env, n, in)
	case *plan.Join:
		switch n.Method {
		case plan.HashJoin:
			return join.NewHash(b.Env, n, in, right)
		case plan.MergeJoin:
			return join.NewMerge(b.Env, n, in, right)
		}
		return join.NewNested(b.Env, n, in, right, b.innerFactory(n))
	case *plan.AsOf:
		return join.NewAsOf(b.Env, n, in, right)
	case *plan.SetOp:
		return setop.NewSetOp(b.Env, n, in, right), nil
	case *plan.Distinct:
		if n.ParallelPartial {
			return agg.New(b.Env, n.Grouping(), in)
		}
		return setop.NewDistinct(b.Env, n, in), nil
	case *plan.LockRows:
		return flow.NewLockRows(b.Env, n, in, b.Catalog)
	case *plan.Insert:
		return b.insert(n, in)
	case *plan.Update:
		return dml.NewUpdate(b.Env, b.plan, n, in, b.Catalog)
	case *plan.Delete:
		return dml.NewDelete(b.Env, b.plan, n, in, b.Catalog)
	case *plan.InsteadOf:
		return dml.NewInstead(b.Env, n, in, b.Catalog)
	case *plan.Merge:
		return dml.NewMerge(b.Env, b.plan, n, in, b.Catalog)
	}
	return nil, pgerr.Internal("no operator for %T", n)
}

func (b *Builder) project(n *plan.Project, in op.Operator) (_ op.Operator, err error) {
	var p *flow.Project
	if !n.Sets {
		p, err = flow.NewProject(b.Env, n, in)
	} else if call := n.BatchedSet(); call != nil && b.Env.Uses(optimization.BatchedSets) {
		p, err = flow.NewBatchedProjectSet(b.Env, n, call, in)
	} else {
		return flow.NewProjectSet(b.Env, n, in)
	}
	if err != nil || !n.PartialDistinct {
		return p, err
	}
	return setop.NewPartialDistinct(p, n.Out), nil
}

func (b *Builder) all(nodes []plan.Node) (list []op.Operator, err error) {
	for _, n := range nodes {
		in, err := b.Build(n)
		if err != nil {
			return nil, err
		}
		list = append(list, in)
	}
	return list, nil
}

// innerFactory returns a function that builds a nested loop's right side for a worker, or nil if the join is serial.
func (b *Builder) innerFactory(n *plan.Join) func(*op.Env) (op.Operator, error) {
	if !n.Parallel {
		return nil
	}
	return func(env *op.Env) (op.Operator, error) {
		beside := *b
		beside.Env, beside.work = env, b.work.Shared()
		return beside.Build(n.Right)
	}
}

func (b *Builder) recursion(n *plan.RecursiveUnion) (op.Operator, error) {
	var seen flow.Seen
	if !n.All {
		seen = setop.NewUnion(b.Env, n.Out)
	}
	r := flow.NewRecursion(b.Env, n, seen)
	b.unions[n] = r
	left, err := b.Build(n.Left)
	if err != nil {
		return nil, err
	}
	right, err := b.Build(n.Right)
	if err != nil {
		return nil, err
	}
	r.Terms(left, right)
	return r, nil
}

// spoolSorter implements scan.Spool.NewSorter.
func (b *Builder) spoolSorter(columns []*types.Type) scan.Sorter {
	key, n := sort.NewKey(types.Int8, 0, false, false), len(columns)
	s := sort.NewSorter(b.Env.Space, columns, []sort.Key{key, key}, []int{n - 2, n - 1}, -1)
	s.Interrupt = b.Env.Interrupt
	return s
}
