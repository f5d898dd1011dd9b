package goal

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/maputil"
	"datapunk/planner/clause"
	"datapunk/planner/ordering"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// Goal is the order in which a query wants the rows of its FROM clause, and how many of them it will read.
type Goal struct {
	Keys []plan.SortKey // empty if any order will do
	Rows float64        // the row goal: how many rows are read, or 0 for all
	// fraction is the fraction of the rows that is wanted early (cursor_tuple_fraction), or 0.
	fraction float64
	// Groups reports that Keys come from GROUP BY or DISTINCT and not from ORDER BY. Rows then counts groups instead of
	// input rows. An input that lacks the order is also costed differently: it needs hash aggregation, not a sort.
	Groups     bool
	distinctOn int // if not 0, Rows counts the distinct values of this many leading keys (DISTINCT ON)
	// Incremental reports that a plan which is ordered by only the leading Keys is useful too, because an incremental
	// sort can cheaply complete the order.
	Incremental bool
	presorted   map[plan.Node]int         // cache of PresortedKeys
	Classes     []clause.EquivalenceClass // equivalence classes of the current join
	// replaced is the number of column substitutions from subquery pull-up that have been applied to Keys.
	// Tracker.Resolve uses it to notice new ones.
	replaced int
	Ranking  Ranking
	From     []logical.FromItem
	where    expr.Expr // or nil
}

// SortsOneRelation reports whether the query reads a single FROM item, and can test its whole WHERE clause while
// reading it. Sort keys may then be computed early, since no later step discards rows for which they might fail.
func (o *Goal) SortsOneRelation() bool {
	return len(o.From) == 1 && (o.where == nil || !expr.HasSubquery(o.where) && !clause.IsVolatile(o.where))
}

// SortsWholeScan reports whether the query computes its sort keys for every row that the scan of its only table
// returns. Computing them right above that scan then cannot raise an error that the query would have avoided.
func (o *Goal) SortsWholeScan() bool {
	if !o.SortsOneRelation() {
		return false
	}
	t, ok := o.From[0].(*logical.TableRef)
	return ok && len(t.Secure) == 0
}

// UnknownLimit is the fraction of the rows that a LIMIT of unknown value is assumed to take, as in PostgreSQL.
const UnknownLimit = 0.1

// Derive returns the goal for planning a query's FROM clause: the sort order that its window, GROUP BY, DISTINCT or
// ORDER BY could use, and how many rows it will read. It returns nil if no order is useful and all rows are read.
func (gt *Tracker) Derive(q *logical.Query) *Goal {
	if len(q.From) == 0 || q.SetReturning && !clause.SortsFromRows(q) {
		return nil
	}
	o := &Goal{Rows: gt.estimator.RowGoal(q), fraction: q.Soon.Share, From: q.From, where: q.Where}
	if o.distinctOn = len(q.On); o.distinctOn > 0 &&
		(o.distinctOn > len(q.OrderBy) || q.Grouped || len(q.Windows) > 0) {
		o.Rows = 0
	}
	switch {
	case len(q.Windows) > 0:
		if q.Grouped {
			return nil
		}
		for _, p := range q.Windows[0].Partition {
			o.Keys = append(o.Keys, plan.SortKey{Expr: p})
		}
		for _, k := range q.Windows[0].Order {
			o.Keys = append(o.Keys, plan.SortKey{Expr: k.Expr, Desc: k.Desc, NullsFirst: k.NullsFirst})
		}
		var asked []plan.SortKey
		for _, k := range q.OrderBy {
			asked = append(asked, plan.SortKey{Expr: q.Targets[k.Target].Expr, Desc: k.Desc, NullsFirst: k.NullsFirst})
		}
		if len(asked) == 1 && len(q.Windows[0].Partition) == 0 && !asked[0].Desc {
			if w, ok := asked[0].Expr.(*expr.Window); ok && rewrite.IsRanking(w) {
				asked = nil
			}
		}
		if len(q.Windows[0].Partition) == 0 && !windowStreams(q) || len(q.Windows) > 1 || q.Distinct ||
			!ordering.HasPrefix(o.Keys, asked, true) {
			o.Rows = 0 // a window reads its whole partition, which here is the whole input
		}
	case q.Grouped:
		if o.Groups = true; len(q.GroupBy) == 0 || q.Sets != nil {
			return nil
		}
		o.orderByGroups(q, q.GroupBy)
	case q.Distinct:
		o.Groups = true
		var list []expr.Expr
		for _, t := range q.Targets {
			if !rewrite.Contains(list, t.Expr) {
				list = append(list, t.Expr)
			}
		}
		o.orderByGroups(q, list)
		o.Incremental = len(o.Keys) > 1 && o.Rows > 0 && len(q.OrderBy) > 0 && !gt.Opts.NoIncrementalSort
	default:
		for _, k := range q.OrderBy {
			o.Keys = append(o.Keys, plan.SortKey{Expr: q.Targets[k.Target].Expr, Desc: k.Desc,
				NullsFirst: k.NullsFirst})
		}
		if _, written := q.Limit.(*expr.Const); o.Rows == 0 && q.Limit != nil && !written && o.distinctOn == 0 {
			o.fraction = UnknownLimit
		}
		if len(o.Keys) == 0 && o.Rows == 0 && o.fraction == 0 {
			return nil
		}
		o.Incremental = len(o.Keys) > 1 && o.Rows > 0 && !gt.Opts.NoIncrementalSort
	}
	o.Ranking = gt.rankingOf(q, o)
	if (len(o.Keys) == 0 && o.Groups) || slices.ContainsFunc(o.Keys, func(k plan.SortKey) bool {
		return clause.IsVolatile(k.Expr) || expr.HasSubquery(k.Expr) && !o.ranksBySubquery(k.Expr)
	}) {
		return nil
	}
	return o
}

// orderByGroups sets the keys to the grouping expressions: first those in ORDER BY, in its order, and then the others.
func (o *Goal) orderByGroups(q *logical.Query, groups []expr.Expr) {
	rest := slices.Clone(groups)
	for i, k := range q.OrderBy {
		e := q.Targets[k.Target].Expr
		at := slices.IndexFunc(rest, func(g expr.Expr) bool { return expr.Equal(g, e) })
		if at < 0 {
			if !slices.ContainsFunc(groups, func(g expr.Expr) bool { return expr.Equal(g, e) }) {
				o.Rows = 0 // all groups are needed before they can be sorted
				if i == 0 {
					break
				}
			}
			continue
		}
		o.Keys = append(o.Keys, plan.SortKey{Expr: e, Desc: k.Desc, NullsFirst: k.NullsFirst})
		rest = slices.Delete(rest, at, at+1)
	}
	last := plan.SortKey{} // a backward index scan reverses all its columns
	if len(o.Keys) > 0 {
		last = o.Keys[len(o.Keys)-1]
	}
	for _, e := range rest {
		o.Keys = append(o.Keys, plan.SortKey{Expr: e, Desc: last.Desc, NullsFirst: last.NullsFirst})
	}
}

// Satisfies reports whether a node has the goal's order, or a prefix of it that an incremental sort can complete.
func (gt *Tracker) Satisfies(node plan.Node) bool {
	if gt.Current == nil {
		return false
	}
	gt.Resolve()
	if gt.Current.Incremental {
		return gt.PresortedKeys(node) > 0
	}
	return ordering.Satisfies(node, gt.Current.KeysFor(node), true)
}

// KeysFor returns the goal's sort keys in terms of a node's columns. A key column that the node does not output is
// replaced by one that a join condition makes equal to it, if there is one. With a.x = b.x, a scan of b that is sorted
// by b.x thus satisfies ORDER BY a.x.
func (o *Goal) KeysFor(node plan.Node) []plan.SortKey {
	if len(o.Classes) == 0 {
		return o.Keys
	}
	keys := o.Keys
	for i, k := range o.Keys {
		c, ok := k.Expr.(*expr.Column)
		if !ok || clause.ComputableFrom(node, c) {
			continue
		}
		for _, class := range o.Classes {
			if !slices.ContainsFunc(class.Columns, func(e *expr.Column) bool { return e.ID == c.ID }) {
				continue
			}
			if at := slices.IndexFunc(class.Columns,
				func(e *expr.Column) bool { return clause.ComputableFrom(node, e) }); at >= 0 {
				if &keys[0] == &o.Keys[0] {
					keys = slices.Clone(keys)
				}
				keys[i].Expr = class.Columns[at]
			}
			break
		}
	}
	return keys
}

// PresortedKeys returns the number of leading goal keys by which a node's rows are ordered.
func (gt *Tracker) PresortedKeys(node plan.Node) int {
	o := gt.Current
	n, known := o.presorted[node]
	if known {
		return n
	}
	keys := o.KeysFor(node)
	for n = len(keys); n > 0 && !ordering.Satisfies(node, keys[:n], true); {
		n--
	}
	maputil.Put(&o.presorted, node, n)
	return n
}

// Resolve brings the goal's sort keys up to date with subquery pull-up. A key that references a column of a subquery
// that has since been merged into the query is replaced by the expression that defines that column.
func (gt *Tracker) Resolve() {
	o := gt.Current
	if len(gt.subqueries.Substitutions) == o.replaced {
		return
	}
	o.replaced, o.presorted = len(gt.subqueries.Substitutions), nil
	for i := range o.Keys {
		o.Keys[i].Expr = gt.subqueries.Substitute(o.Keys[i].Expr)
	}
}

// Limited reports whether the query being planned needs only its first rows, for example because of a LIMIT.
func (gt *Tracker) Limited() bool { return gt.Current != nil && gt.Current.Rows > 0 }

// FromColumns returns all columns of the query's FROM clause, including those of subqueries that may be pulled up. The
// search value of a nearest-neighbour index scan must not depend on them, since it has to be the same for all rows.
func (o *Goal) FromColumns() map[expr.ColumnID]bool {
	all := map[expr.ColumnID]bool{}
	var add func(items ...logical.FromItem)
	add = func(items ...logical.FromItem) {
		for _, item := range items {
			clause.AddItemColumns(item, all)
			switch f := item.(type) {
			case *logical.Join:
				add(f.Left, f.Right)
			case *logical.SubqueryRef: // it may be pulled up
				add(f.Query.From...)
			case *logical.CTERef:
				if f.CTE.Inlined() {
					add(f.CTE.Query.From...)
				}
			}
		}
	}
	add(o.From...)
	return all
}

// ranksBySubquery reports whether e, a sort key that contains a subquery, might still be served by a ranked index such
// as HNSW, as in ORDER BY v <=> (SELECT …). It must be the first key, and a call of an extension's operator.
func (o *Goal) ranksBySubquery(e expr.Expr) bool {
	call, ok := e.(*expr.Call)
	return ok && o.Ranking.Allowed && e == o.Keys[0].Expr && call.Operator >= desc.FirstUser
}

// windowStreams reports whether a query has one window whose functions read no row after the current row's peers, so
// that it returns rows before it has read all its input.
func windowStreams(q *logical.Query) bool {
	if len(q.Windows) != 1 || len(q.Windows[0].Order) == 0 {
		return false
	}
	if end := q.Windows[0].Frame.End; end != logical.CurrentRow && end != logical.Preceding {
		return false
	}
	ok := true
	for _, t := range q.Targets {
		expr.Walk(t.Expr, func(e expr.Expr) bool {
			if w, is := e.(*expr.Window); is {
				impl := w.Func.Impl
				ok = ok && impl != nil && (impl.Agg != nil || impl.NoLookahead)
			}
			return ok
		})
	}
	return ok
}
