package timescaledb

import (
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// aggregate is a materialized view each of whose rows depends only on the source rows of one time bucket.
type aggregate struct {
	view   *desc.Relation
	source *desc.Relation // a hypertable or another aggregate
	// bucket and groups are column numbers of the view, and time is one of the source.
	bucket, time int16
	groups       []int16
	grid         grid
	// hidden means that the query does not select its bucket, which is then stored in a shadow column after the others.
	hidden bool
}

// isAggregate also accepts the incremental views that stand in for one (see aggregate_convert.go).
func isAggregate(r *desc.Relation) bool {
	return r.Kind == desc.MatView && (r.KeepsDropped() || r.BucketColumn() > 0)
}

func maintainer(s ext.Session) engine.Maintainer { return engine.SessionOf(s).Maintainer() }

type aggregateKey types.OID

// aggregateOf analyzes the query of a view. It fails with 0A000 if that cannot be computed bucket by bucket.
func aggregateOf(s ext.Session, c catalog.Snapshot, view *desc.Relation) (*aggregate, error) {
	result := c.Memo(aggregateKey(view.OID), func() any {
		q, err := maintainer(s).ViewQuery(c, view)
		if err != nil {
			return err
		}
		a, reason := analyze(s, c, q)
		if a == nil {
			return pgerr.Unsupported("refreshing \"%s\" bucket by bucket", view.Name).WithDetail("%s", reason)
		}
		a.view = view
		return a
	})
	if err, failed := result.(*pgerr.Error); failed {
		return nil, new(*err)
	} else if err, failed := result.(error); failed {
		return nil, err
	}
	return result.(*aggregate), nil
}

func analyze(s ext.Session, c catalog.Snapshot, q *logical.Query) (_ *aggregate, reason string) {
	if q.Limit != nil || q.Offset != nil || q.On != nil || q.Sets != nil || q.SetOp != nil {
		return nil, "Its query has LIMIT, OFFSET, DISTINCT ON, grouping sets or a set operation."
	}
	a, sources := &aggregate{}, []*logical.TableRef(nil)
	var visit func(item logical.FromItem)
	visit = func(item logical.FromItem) {
		switch item := item.(type) {
		case *logical.Join:
			visit(item.Left)
			visit(item.Right)
		case *logical.TableRef:
			if timeColumn(c, item.Relation) != 0 {
				sources = append(sources, item)
			}
		}
	}
	for _, item := range q.From {
		visit(item)
	}
	if len(sources) != 1 || sources[0].Only && sources[0].Relation.Kind != desc.MatView {
		return nil, "Its FROM must name exactly one hypertable or continuous aggregate, and a hypertable without ONLY."
	}
	a.source = sources[0].Relation
	a.time = timeColumn(c, a.source)
	isTime := func(e expr.Expr) bool {
		column, ok := e.(*expr.Column)
		return ok && slices.ContainsFunc(sources[0].Cols, func(c logical.Col) bool { return c.ID == column.ID && c.Number == a.time })
	}
	var bucket expr.Expr
	isBucket := func(e expr.Expr) (ok bool) {
		if call, is := e.(*expr.Call); is && bucket == nil && call.Func.Source == "ts_bucket" && isTime(call.Args[1]) {
			if a.grid, ok = constantGrid(s, call); ok {
				bucket = e
			}
		}
		return ok
	}
	targets := bind.VisibleTargets(q)
	for i, t := range targets {
		if !containsExpr(q.GroupBy, t.Expr) {
			continue
		} else if isBucket(t.Expr) {
			a.bucket = int16(i + 1)
		} else {
			a.groups = append(a.groups, int16(i+1))
		}
	}
	calls := slices.DeleteFunc(slices.Clone(q.GroupBy), func(e expr.Expr) bool {
		call, ok := e.(*expr.Call)
		return !ok || call.Func.Source != "ts_bucket"
	})
	if len(calls) == 1 && !q.Distinct && isBucket(calls[0]) {
		a.bucket, a.hidden = int16(len(targets)+1), true
	}
	if bucket == nil {
		return nil, "It must group by time_bucket of the time column, with constant other arguments."
	} else if slices.ContainsFunc(q.Windows, func(w logical.WindowSpec) bool { return !containsExpr(w.Partition, bucket) }) {
		return nil, "Its window functions must be partitioned by the bucket."
	}
	return a, ""
}

func containsExpr(list []expr.Expr, e expr.Expr) bool {
	return slices.ContainsFunc(list, func(other expr.Expr) bool { return expr.Equal(other, e) })
}

// timeColumn returns the number of the column by which a hypertable or an aggregate is divided, or 0.
func timeColumn(c catalog.Snapshot, r *desc.Relation) int16 {
	if !partition.Automatic(r) {
		return r.BucketColumn()
	}
	if n := r.Partition.Keys[0].Column; r.Columns[n-1].NotNull || partition.Of(c, r).Default == 0 {
		return n
	}
	return 0
}

// isConstant accepts only built-in functions, which may run as any role.
func isConstant(e expr.Expr) bool {
	constant := !expr.Calls(e, func(f *function.Func) bool { return !f.IsBuiltin() || f.Volatility != function.Immutable })
	expr.Walk(e, func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.Const, *expr.Call, *expr.Case, *expr.CaseValue, *expr.Coalesce, *expr.MinMax, *expr.NullIf, *expr.And, *expr.Or, *expr.Not, *expr.IsNull:
		case *expr.Cast:
			constant = constant && e.Method == expr.Relabel
		default:
			constant = false
		}
		return constant
	})
	return constant
}

func constantGrid(s ext.Session, call *expr.Call) (g grid, ok bool) {
	var values []*vector.Vector
	for _, arg := range slices.Concat(call.Args[:1], call.Args[2:]) {
		if !isConstant(arg) {
			return g, false
		}
		compiled, err := eval.Compile(arg, nil, &eval.Env{Env: s.Env()})
		if err != nil {
			return g, false
		}
		v, err := compiled.Value()
		if err != nil || v.Null(0) && len(values) < 2 {
			return g, false
		}
		values = append(values, v)
	}
	g, err := newGrid(call.Type(), values[0], values[1:], 0)
	return g, err == nil
}

// aggregatesOver returns the aggregates with a bucket column whose source is a relation or one of its ancestors.
func aggregatesOver(s ext.Session, c catalog.Snapshot, r *desc.Relation) (list []*aggregate) {
	for _, view := range derived.AllCopies(c) {
		if view.BucketColumn() == 0 {
			continue
		}
		// One that no longer fits reports that when it is refreshed.
		if a, err := aggregateOf(s, c, view); err == nil && partition.Descends(c, r, a.source.OID) {
			list = append(list, a)
		}
	}
	return list
}

// start returns the first time of the bucket of a key. Near the ends of the type, it and end widen the bucket to be open.
// They treat buckets that interleave at a change of the clock as one.
func (a *aggregate) start(key int64) int64 {
	start, err := a.grid.bucket(min(key, a.grid.greatest))
	for err == nil && (start > key && a.grid.zone != nil || !a.grid.separates(start)) {
		before := start - 1
		start, err = a.grid.bucket(before)
		start = min(start, before)
	}
	if err != nil || key <= a.grid.least || start <= a.grid.least {
		return math.MinInt64
	}
	return start
}

// end returns the last time of the bucket of a key.
func (a *aggregate) end(key int64) int64 {
	next, err := a.grid.bucket(min(max(key, a.grid.least), a.grid.greatest))
	if err == nil {
		next, err = a.grid.after(next)
	}
	for err == nil && next != math.MaxInt64 && (next <= key || !a.grid.separates(next)) {
		next, err = a.grid.after(next)
	}
	if err != nil || next > a.grid.greatest || next == math.MaxInt64 {
		return math.MaxInt64
	}
	return next - 1
}

// outward returns the buckets that overlap some ranges.
func (a *aggregate) outward(ranges partition.Ranges) (buckets partition.Ranges) {
	for _, r := range ranges {
		buckets = append(buckets, partition.Range{First: a.start(r.First), Last: a.end(r.Last)})
	}
	return buckets.Union()
}

// inward returns the buckets that lie entirely within a range.
func (a *aggregate) inward(r partition.Range) partition.Ranges {
	var outside partition.Ranges
	if r.First > a.grid.least {
		outside = append(outside, partition.Range{First: math.MinInt64, Last: r.First - 1})
	}
	if r.Last < a.grid.greatest {
		outside = append(outside, partition.Range{First: r.Last + 1, Last: math.MaxInt64})
	}
	return partition.Ranges{partition.AllKeys}.Minus(a.outward(outside))
}

// dropped returns the times whose source rows were dropped while the view had their buckets.
func (a *aggregate) dropped() partition.Ranges { return droppedOf(a.view) }

func droppedOf(view *desc.Relation) partition.Ranges {
	ranges, _ := partition.ParseRanges(partition.Parameter(view.Options, desc.DroppedRangesParameter))
	return ranges
}

const maxDroppedRanges = 256

// addDropped extends the parameter that dropped reads by the buckets of some times.
func (a *aggregate) addDropped(s ext.Session, times ...partition.Range) error {
	if len(times) == 0 {
		return nil
	}
	x, err := engine.SessionOf(s).DDL()
	if err != nil {
		return err
	}
	return x.UpdateParameter(a.view.OID, desc.DroppedRangesParameter, func(value string) string {
		ranges, _ := partition.ParseRanges(value)
		return ranges.Union(a.outward(times)...).Coarsen(maxDroppedRanges).String()
	})
}

// forgetDropped shrinks it by a statement, which a legal hold can refuse.
func (a *aggregate) forgetDropped(s ext.Session, times partition.Ranges) error {
	if a.dropped().Intersect(times) == nil {
		return nil
	}
	c, err := s.Catalog() // an earlier call may have changed the parameter
	if err != nil {
		return err
	}
	return s.As(a.view.Owner, func() error {
		if rest := droppedOf(c.Relation(a.view.OID)).Minus(times); rest != nil {
			return setParameters(s, c, a.view, desc.DroppedRangesParameter+"="+rest.Coarsen(maxDroppedRanges).String())
		}
		return run(s, safesql.Format("ALTER TABLE %s RESET (datapunk.dropped_ranges)", ext.RelationName(c, a.view)).String())
	})
}

// rawTimes returns the times for which the hypertable at the bottom of an aggregate has chunks.
func (a *aggregate) rawTimes(s ext.Session, c catalog.Snapshot) (times partition.Ranges) {
	table := c.Relation(a.source.OID)
	if !partition.Automatic(table) {
		if lower, err := aggregateOf(s, c, table); err == nil {
			return lower.outward(lower.rawTimes(s, c))
		}
		return allTimes
	}
	for _, oid := range partition.Of(c, table).Ranges() {
		times = append(times, partition.RangeOf(keyType(table), c.Relation(oid).Bound))
	}
	return times.Union()
}

// aggregateByOID returns a continuous aggregate as the latest catalog has it.
func aggregateByOID(s ext.Session, oid types.OID) (*desc.Relation, catalog.Snapshot, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, nil, err
	}
	view := c.Relation(oid)
	if view == nil {
		return nil, nil, pgerr.Newf(pgerr.UndefinedTable, "relation with OID %d does not exist", oid)
	} else if !isAggregate(view) && view.Maintenance() == desc.Manual {
		return nil, nil, invalid("relation \"%s\" is not a continuous aggregate", view.Name)
	}
	return view, c, nil
}
