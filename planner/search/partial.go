package search

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// partials computes aggregates in two steps: over the rows of tables that are grouped first (eager.go), and then over these
// groups. Sums of floats are not, since their last digits depend on the order.
type partials struct {
	*Search
	own      map[expr.ColumnID]bool // the columns of these tables
	optional bool                   // a left join adds them, and may find no group
	ref      *logical.SubqueryRef   // the first grouping, which gets the first steps
	failed   bool
}

// split puts the second steps in the place of an expression's aggregates.
func (p *partials) split(e expr.Expr) expr.Expr {
	return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
		a, ok := e.(*expr.Aggregate)
		if !ok {
			return nil
		}
		second := p.second(p.replace(a).(*expr.Aggregate))
		if second == nil {
			p.failed = true
			return a
		}
		return second
	})
}

// second is what gives an aggregate's value of the groups, or nil.
func (p *partials) second(a *expr.Aggregate) expr.Expr {
	if a.Func.OID >= desc.FirstUser || len(a.Direct) > 0 {
		return nil
	}
	early := !a.Distinct && len(a.Order) == 0 && p.early(a)
	if !early && !a.Distinct && len(a.Order) == 0 && !p.optional {
		if pivoted := p.pivoted(a); pivoted != nil {
			return pivoted
		}
	}
	switch name := a.Func.Name; {
	case name == "min" || name == "max" || name == "bool_and" || name == "bool_or" || name == "every":
		if !early {
			return a // it does not care how often a value comes
		}
		return &expr.Aggregate{Typing: a.Typing, Func: a.Func, Args: []expr.Expr{p.first(a)}}
	case name == "count" && a.Distinct:
		return a
	case !early:
		return nil
	case name == "count":
		return p.count(a)
	case a.T != types.Int8 && a.T != types.NumericType:
		return nil
	case name == "sum":
		return p.as(a.T, p.sum(p.first(a)))
	case name == "avg":
		sum, count := *a, *a
		sum.Func, count.Func = p.function("sum", a.Func.Args[0]), p.opts.Env.Functions.Func(countValues)
		sum.Typing, count.Typing = expr.Of(sum.Func.Return), expr.Of(types.Int8)
		divide := p.opts.Env.Functions.FindOperator("/", types.NumericType, types.NumericType)
		return &expr.Call{Typing: a.Typing, Func: divide.Func, Operator: divide.OID, Form: expr.AsOperator, Args: []expr.Expr{p.sum(p.first(&sum)), p.sum(p.first(&count))}}
	}
	return nil
}

// pivoted is second for a sum or a count of the rows that other tables pick, as those of one column of a pivot table are picked. The
// first step takes all rows, and the second picks among the groups. It is nil for other aggregates.
//
//	sum(CASE WHEN day.name = 'Sunday' THEN sale.amount END)
//	sum(CASE WHEN day.name = 'Sunday' THEN sums.amount END)
func (p *partials) pivoted(a *expr.Aggregate) expr.Expr {
	if name := a.Func.Name; name != "count" && (name != "sum" || a.T != types.Int8 && a.T != types.NumericType) {
		return nil
	}
	all := *a
	all.Filter = nil
	first := func(args ...expr.Expr) expr.Expr {
		part := all
		if part.Args = args; len(args) == 1 && expr.IsNullConst(args[0]) {
			return expr.NullConst(a.T)
		}
		if !p.early(&part) {
			return nil
		}
		return p.first(&part)
	}
	var each expr.Expr
	if choice, ok := onlyCase(a.Args); ok {
		picked := &expr.Case{Typing: a.Typing, Arg: choice.Arg, Else: first(choice.Else)}
		for _, w := range choice.Whens {
			picked.Whens = append(picked.Whens, expr.When{Cond: w.Cond, Result: first(w.Result)})
		}
		if picked.Else == nil || slices.ContainsFunc(picked.Whens, func(w expr.When) bool { return w.Result == nil }) {
			return nil
		}
		each = picked
	} else if each = first(a.Args...); each == nil {
		return nil
	}
	sum := p.sum(each).(*expr.Aggregate)
	if sum.Filter = a.Filter; a.Func.Name == "sum" {
		return p.as(a.T, sum)
	}
	return &expr.Coalesce{Typing: a.Typing, Args: []expr.Expr{p.as(types.Int8, sum), expr.NewConst(types.Int8, int64(0))}}
}

func onlyCase(args []expr.Expr) (choice *expr.Case, ok bool) {
	if len(args) == 1 {
		choice, ok = args[0].(*expr.Case)
	}
	return choice, ok
}

// countValues is count(x) in pg_proc.
const countValues types.OID = 2147

// early tells whether an aggregate can be computed before the join. It sees rows then that the join would drop, and must not fail
// for them; it does not see the rows of nulls that a left join makes, and must not care for them.
func (p *partials) early(a *expr.Aggregate) bool {
	mentioned := map[expr.ColumnID]bool{}
	expr.Columns(a, mentioned)
	for id := range mentioned {
		if !p.own[id] {
			return false
		}
	}
	return !rewrite.MayFail(a) && (!p.optional || a.Star && a.Filter == nil || len(a.Args) == 1 && rewrite.NullWith(a.Args[0], among(p.own)))
}

// first adds an aggregate to the first grouping, and gives its column.
func (p *partials) first(a *expr.Aggregate) *expr.Column {
	q := p.ref.Query
	at := slices.IndexFunc(q.Targets, func(t logical.Target) bool { return expr.Equal(t.Expr, a) })
	if at < 0 {
		at, q.Targets = len(q.Targets), append(q.Targets, logical.Target{ID: p.newID(), Name: a.Func.Name, Expr: a})
		p.ref.Cols = append(p.ref.Cols, logical.Col{ID: p.newID(), Name: a.Func.Name, Type: a.T, Mod: a.M, Collation: a.C})
	}
	return &expr.Column{Typing: a.Typing, ID: p.ref.Cols[at].ID, Name: a.Func.Name}
}

// count adds counts up. A row for which a left join has found no group counts as one.
func (p *partials) count(a *expr.Aggregate) expr.Expr {
	or := func(e expr.Expr, n int64) expr.Expr {
		return &expr.Coalesce{Typing: a.Typing, Args: []expr.Expr{e, expr.NewConst(types.Int8, n)}}
	}
	var each expr.Expr = p.first(a)
	if p.optional && a.Star {
		each = or(each, 1)
	}
	return or(p.as(types.Int8, p.sum(each)), 0)
}

// sum is the sum of bigints or numerics, a numeric.
func (p *partials) sum(e expr.Expr) expr.Expr {
	return &expr.Aggregate{Typing: expr.Of(types.NumericType), Func: p.function("sum", e.Type()), Args: []expr.Expr{e}}
}

// as gives a numeric as a bigint, or as it is.
func (p *partials) as(t *types.Type, e expr.Expr) expr.Expr {
	if t != types.Int8 {
		return e
	}
	return &expr.Call{Typing: expr.Of(t), Func: p.function("int8", types.NumericType), Args: []expr.Expr{e}, Form: expr.AsCast}
}

// function is one of the server's own with one argument.
func (p *partials) function(name string, arg *types.Type) *function.Func {
	list := p.opts.Env.Functions.Named(name)
	return list[slices.IndexFunc(list, func(f *function.Func) bool { return f.OID < desc.FirstUser && len(f.Args) == 1 && f.Args[0] == arg })]
}
