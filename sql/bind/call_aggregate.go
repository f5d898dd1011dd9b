package bind

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/sortlabel"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// matchHypothetical coerces the hypothetical row to the types of the sorted arguments.
func (b *Binder) matchHypothetical(direct, sorted []expr.Expr, n *pg.FuncCall) error {
	if len(direct) != len(sorted) {
		name := Names(n.Funcname)
		text := b.callText(name, typesOf(append(direct[:len(direct):len(direct)], sorted...)), make([]string, len(direct)+len(sorted)))
		return b.Errorf(n.Location, pgerr.UndefinedFunction, "function %s does not exist", text).
			WithHint("To use the hypothetical-set aggregate %s, the number of hypothetical direct arguments (here %d) must match the number of ordering columns (here %d).", strings.Join(name, "."), len(direct), len(sorted))
	}
	for i := range sorted {
		at := Location(n.Args[i])
		t, err := b.commonType([]expr.Expr{sorted[i], direct[i]}, "WITHIN GROUP", []int32{-1, at})
		if err == nil {
			direct[i], err = b.convert(direct[i], t, -1, types.Implicit, at)
		}
		if err == nil {
			sorted[i], err = b.convert(sorted[i], t, -1, types.Implicit, n.Location)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// aggregateCall builds an aggregate call. noted is the number of outer references recorded before its arguments were bound.
func (b *Binder) aggregateCall(s *scope, n *pg.FuncCall, fn *function.Func, args []expr.Expr, typing expr.Typing, within []expr.Order, variadic bool, noted int) (expr.Expr, error) {
	q := s.q
	name := fn.Name
	switch {
	case len(args) == 0 && !n.AggStar:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "%s(*) must be used to call a parameterless aggregate function", name)
	case n.AggDistinct && n.AggWithinGroup:
		return nil, b.Errorf(n.Location, pgerr.FeatureNotSupported, "cannot use DISTINCT with WITHIN GROUP")
	case fn.Agg.Kind != 'n' && !n.AggWithinGroup:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "WITHIN GROUP is required for ordered-set aggregate %s", name)
	case fn.Agg.Kind == 'n' && n.AggWithinGroup:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "%s is not an ordered-set aggregate, so it cannot have WITHIN GROUP", name)
	}

	agg := &expr.Aggregate{Typing: typing, Func: fn, Args: args, Star: n.AggStar, Distinct: n.AggDistinct, Variadic: variadic,
		Form: aggregateForm(n), Position: n.Location + 1}
	if fn.Agg.Kind == 'h' {
		if err := b.matchHypothetical(args[:len(n.Args)], args[len(n.Args):], n); err != nil {
			return nil, err
		}
	}
	if fn.Agg.Kind != 'n' {
		agg.Direct, agg.Args = args[:len(n.Args)], args[len(n.Args):]
		for _, a := range agg.Direct {
			at := int32(-1)
			expr.Walk(a, func(e expr.Expr) bool {
				if inner, ok := e.(*expr.Aggregate); ok {
					at = inner.Position - 1
				}
				return at < 0
			})
			if at >= 0 {
				return nil, b.Errorf(at, pgerr.GroupingError, "aggregate function calls cannot be nested")
			}
		}
		agg.Order = within
		for i := range agg.Order {
			agg.Order[i].Expr = agg.Args[i]
			less, equal, err := b.ordering(agg.Args[i].Type(), agg.Order[i].Desc, n.Location)
			if err != nil {
				return nil, err
			}
			agg.Order[i].Less, agg.Order[i].Equal = less, equal
		}
	} else if len(n.AggOrder) > 0 {
		order, err := b.orderList(s, n.AggOrder, inOrder)
		if err != nil {
			return nil, err
		}
		agg.Order = order
		if n.AggDistinct {
			for k, o := range order {
				found := false
				labeled := sortlabel.Source(o.Expr)
				if labeled != nil && o.Using != 0 {
					return nil, errSortByClass("with DISTINCT")
				} else if labeled != nil {
					o.Expr = labeled
				} else if o.Using != 0 {
					o.Expr = o.Expr.(*expr.Cast).Arg // see byBytes
				}
				for _, a := range args {
					if expr.Equal(o.Expr, a) || expr.Equal(o.Expr, expr.StripImplicitCasts(a)) {
						if found, order[k].Expr = true, a; o.Using != 0 {
							order[k].Expr = byBytes(a)
						} else if labeled != nil {
							order[k].Expr = b.orderOf(a.Type(), 0).Label(a)
						}
						break
					}
				}
				if !found {
					return nil, b.Errorf(Location(n.AggOrder[k].GetSortBy().Node), pgerr.InvalidColumnReference, "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list")
				}
			}
		}
	}
	if n.AggFilter != nil {
		var err error
		if agg.Filter, err = b.filter(s, n); err != nil {
			return nil, err
		}
	}
	if n.AggDistinct {
		for i, a := range agg.Args {
			if a.Type() == types.Unknown { // a literal for a parameter of any type is compared as text
				var err error
				if a, err = b.ResolveUnknown(a); err != nil {
					return nil, err
				}
				agg.Args[i] = a
			}
			if _, _, err := b.ordering(a.Type(), false, n.Location); err != nil && b.ownComparison(a.Type()) == 0 {
				return nil, b.Errorf(n.Location, pgerr.UndefinedFunction, "could not identify an equality operator for type %s", b.FormatType(a.Type()))
			}
			if err := b.decided(a, n.Location); err != nil {
				return nil, err
			}
		}
		if err := b.labelDistinctAggregate(agg); err != nil {
			return nil, err
		}
	}
	c, err := b.combine(args, n.Location)
	if err != nil {
		return nil, err
	}
	if c != 0 {
		agg.C = c
	}
	// The aggregate belongs to the innermost query whose columns it mentions.
	owner := q
	if columns := b.queriesOf(append(append([]expr.Expr(nil), agg.Args...), agg.Filter), q.depth); len(columns) > 0 {
		owner = slices.MaxFunc(columns, func(a, c *query) int { return a.depth - c.depth })
	}
	for i := range agg.Direct {
		if slices.ContainsFunc(b.queriesOf(agg.Direct[i:i+1], q.depth), func(of *query) bool { return of.depth > owner.depth }) {
			return nil, b.Errorf(Location(n.Args[i]), pgerr.GroupingError, "outer-level aggregate cannot contain a lower-level variable in its direct arguments")
		}
	}
	var nested *expr.Aggregate
	found := func(e expr.Expr) {
		if inner, ok := e.(*expr.Aggregate); ok && (nested == nil || inner.Position < nested.Position) {
			nested = inner
		}
	}
	columns := map[expr.ColumnID]bool{}
	for _, a := range append(agg.Args[:len(agg.Args):len(agg.Args)], agg.Filter) {
		expr.Columns(a, columns) // those of its subqueries too
		expr.Walk(a, func(e expr.Expr) bool {
			if owner == q {
				found(e)
			}
			return true
		})
	}
	for id := range columns {
		found(owner.outward(id))
	}
	if nested != nil {
		return nil, b.Errorf(nested.Position-1, pgerr.GroupingError, "aggregate function calls cannot be nested")
	}
	for _, a := range agg.Args {
		w := false
		expr.Walk(a, func(e expr.Expr) bool {
			if _, ok := e.(*expr.Window); ok {
				w = true
			}
			return true
		})
		if w {
			return nil, b.Errorf(n.Location, pgerr.GroupingError, "aggregate function calls cannot contain window function calls")
		}
		if hasSet(a) {
			return nil, b.Errorf(q.sets[len(q.sets)-1], pgerr.FeatureNotSupported, "aggregate function calls cannot contain set-returning function calls").
				WithHint("You might be able to move the set-returning function into a LATERAL FROM item.")
		}
	}
	if err := b.checkAggregate(owner, n.Location, "aggregate functions"); err != nil {
		return nil, err
	}
	owner.aggregates = true
	if owner != q {
		return b.outward(s, owner, agg, agg.Func.Name, noted), nil
	}
	return agg, nil
}

// outward turns an aggregate that belongs to a query enclosing s into a column of that query. Only that query needs the columns
// of the aggregate's arguments.
func (ct *columnTable) outward(s *scope, owner *query, agg expr.Expr, name string, noted int) expr.Expr {
	kept := ct.noted[:noted]
	for _, n := range ct.noted[noted:] {
		if n.q.depth > owner.depth {
			delete(n.q.outer, n.id)
			delete(ct.outerAt, n.id)
		} else {
			kept = append(kept, n)
		}
	}
	ct.noted = kept
	var id expr.ColumnID
	for _, o := range owner.out.Outward {
		if expr.Equal(o.Aggregate, agg) {
			id = o.ID
		}
	}
	if id == 0 {
		id = ct.newColumn(owner)
		owner.out.Outward = append(owner.out.Outward, logical.Outward{ID: id, Aggregate: agg})
	}
	c := &expr.Column{Typing: expr.Typing{T: agg.Type(), M: agg.Mod(), C: agg.Collation()}, ID: id, Name: name}
	ct.noteOuter(c, s)
	return c
}

// checkAggregate refuses an aggregate in a clause that allows none.
func (b *Binder) checkAggregate(q *query, location int32, what string) error {
	switch q.clause {
	case inTargets, inHaving, inOrder, inDistinct, inWindowPartition, inWindowOrder, inWindowFrame:
		return nil
	case inFrom:
		return b.Errorf(location, pgerr.GroupingError, "%s are not allowed in FROM clause of their own query level", what)
	}
	return b.Errorf(location, pgerr.GroupingError, "%s are not allowed in %s", what, clauseNames[q.clause])
}

// queriesOf lists the queries, none deeper than depth, whose columns the expressions mention.
func (ct *columnTable) queriesOf(list []expr.Expr, depth int) []*query {
	var out []*query
	for _, e := range list {
		set := map[expr.ColumnID]bool{}
		expr.Columns(e, set)
		for id := range set {
			if q := ct.home.of(id); q != nil && q.depth <= depth {
				out = append(out, q)
			}
		}
	}
	return out
}
