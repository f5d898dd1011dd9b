package timescaledb

import (
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/token"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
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
}

// isAggregate also accepts the continuous aggregates that have no bucket column, such as those of earlier releases.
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
		if a != nil && countReads(c, view, a.source.OID, map[types.OID]int{}) > 1 {
			a, reason = nil, "It reads its source again in a subquery, through a view or by the name of a chunk."
		}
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
	if len(q.Windows) > 0 || q.Limit != nil || q.Offset != nil || q.On != nil || q.Sets != nil || q.SetOp != nil {
		return nil, "Its query has a window function, LIMIT, OFFSET, DISTINCT ON, grouping sets or a set operation."
	}
	a, preserved, hypertables := &aggregate{}, []*logical.TableRef(nil), 0
	var visit func(item logical.FromItem, nullable bool)
	visit = func(item logical.FromItem, nullable bool) {
		switch item := item.(type) {
		case *logical.Join:
			visit(item.Left, nullable || item.Kind == logical.Right || item.Kind == logical.Full)
			visit(item.Right, nullable || item.Kind == logical.Left || item.Kind == logical.Full)
		case *logical.TableRef:
			if timeColumn(c, item.Relation) != 0 {
				if hypertables++; !nullable && (!item.Only || item.Relation.Kind == desc.MatView) {
					preserved = append(preserved, item)
				}
			}
		}
	}
	for _, item := range q.From {
		visit(item, false)
	}
	if hypertables != 1 || len(preserved) != 1 {
		return nil, "Its FROM must name exactly one hypertable or continuous aggregate, and not on the nullable side of a join."
	}
	a.source = preserved[0].Relation
	a.time = timeColumn(c, a.source)
	isTime := func(e expr.Expr) bool {
		column, ok := e.(*expr.Column)
		return ok && slices.ContainsFunc(preserved[0].Cols, func(c logical.Col) bool { return c.ID == column.ID && c.Number == a.time })
	}
	for i, t := range q.Targets {
		if t.Junk || !slices.ContainsFunc(q.GroupBy, func(key expr.Expr) bool { return expr.Equal(key, t.Expr) }) {
			continue
		}
		if call, ok := t.Expr.(*expr.Call); ok && a.bucket == 0 && call.Func.Source == "ts_bucket" && isTime(call.Args[1]) {
			if a.grid, ok = constantGrid(s, call); ok {
				a.bucket = int16(i + 1)
				continue
			}
		}
		a.groups = append(a.groups, int16(i+1))
	}
	if a.bucket == 0 {
		return nil, "It must select and group by time_bucket of the time column, with constant other arguments."
	}
	return a, ""
}

// countReads returns 0, 1 or 2 for how often the query of a view names a source or its chunks, including through plain views.
func countReads(c catalog.Snapshot, view *desc.Relation, source types.OID, known map[types.OID]int) (n int) {
	if count, found := known[view.OID]; found {
		return count
	}
	known[view.OID] = 0 // views can form a cycle
	for t := range token.All(view.View.Query) {
		switch r := c.Relation(t.Number); {
		case t.Kind != token.Relation || r == nil:
		case partition.Descends(c, r, source):
			n++
		case r.Kind == desc.ViewKind:
			n += countReads(c, r, source, known)
		}
	}
	known[view.OID] = min(n, 2)
	return min(n, 2)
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
	if call, ok := e.(*expr.Call); ok {
		return call.Func.Own() && call.Func.Volatility == function.Immutable && !slices.ContainsFunc(call.Args, func(e expr.Expr) bool { return !isConstant(e) })
	}
	_, ok := e.(*expr.Const)
	return ok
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
func (a *aggregate) dropped() partition.Ranges {
	ranges, _ := partition.ParseRanges(partition.Parameter(a.view.Options, desc.DroppedRangesParameter))
	return ranges
}

const maxDroppedRanges = 256

// addDropped extends the parameter that dropped reads.
func (a *aggregate) addDropped(s ext.Session, times partition.Range) error {
	x, err := engine.SessionOf(s).DDL()
	if err != nil {
		return err
	}
	return x.UpdateParameter(a.view.OID, desc.DroppedRangesParameter, func(value string) string {
		ranges, _ := partition.ParseRanges(value)
		return ranges.Union(times).Coarsen(maxDroppedRanges).String()
	})
}

// forgetDropped shrinks it by a statement, which a legal hold can refuse.
func (a *aggregate) forgetDropped(s ext.Session, c catalog.Snapshot, times partition.Ranges) error {
	if a.dropped().Intersect(times) == nil {
		return nil
	}
	return s.As(a.view.Owner, func() error {
		if rest := a.dropped().Minus(times); rest != nil {
			return setParameters(s, c, a.view, desc.DroppedRangesParameter+"="+rest.Coarsen(maxDroppedRanges).String())
		}
		return run(s, safesql.Format("ALTER TABLE %s RESET (datapunk.dropped_ranges)", ext.RelationName(c, a.view)).String())
	})
}

// watermark is the kernel of watermark(view, newest stored bucket, type of the result). A real-time query computes the buckets from
// there on. While an aggregate follows every commit, its newest bucket is still being filled, and is computed too. The same holds
// over a real-time source, whose own watermark may lie within that bucket.
func watermark(call *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	s, err := ext.SessionOf(call.Env)
	if err != nil {
		return err
	}
	view, c, err := aggregateByOID(s, types.OID(ext.RowOf(call.Env.Format, args[:1], i).Int(0)))
	if err != nil {
		return err
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return err
	}
	if args[1].Type != a.grid.t || out.Type != a.grid.t && out.Type != types.UUID {
		return invalid("the buckets of \"%s\" have type %s", view.Name, a.grid.t.Name)
	}
	key := a.grid.least
	switch {
	case !args[1].Null(i):
		key = partition.Integer(args[1], i)
		last := a.end(key)
		if a.grid.finite(key) && last != math.MaxInt64 && (view.Windowed() && !a.source.RealTime() || a.dropped().Intersect(partition.Ranges{{First: key, Last: last}}) != nil) {
			key = last + 1
		} else if !a.grid.separates(key) {
			key = a.start(key)
		}
	case a.grid.t == types.Date:
		key = math.MinInt32
	case isTime(a.grid.t):
		key = math.MinInt64
	}
	partition.SetInteger(out, i, key)
	return nil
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
