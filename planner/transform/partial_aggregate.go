package transform

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// aggregateSplitter splits aggregates into a partial step below the join and a final step above it. Sums of floats are
// not split, since their last digits depend on the order of addition.
type aggregateSplitter struct {
	*Transformer
	own      map[expr.ColumnID]bool // the columns of the tables that are aggregated first
	nullable bool                   // these tables are the nullable side of a left join
	ref      *logical.SubqueryRef   // the partial aggregation
	failed   bool
}

// split rewrites an expression to run above the join: each aggregate in it is replaced by one that combines partial
// results, such as a sum of counts for count(*). It sets p.failed if an aggregate cannot be split.
func (p *aggregateSplitter) split(e expr.Expr) expr.Expr {
	return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
		a, ok := e.(*expr.Aggregate)
		if !ok {
			return nil
		}
		second := p.final(p.subqueries.Substitute(a).(*expr.Aggregate))
		if second == nil {
			p.failed = true
			return a
		}
		return second
	})
}

// final adds the partial step of aggregate a to the subquery below the join, and returns the expression that computes
// a's result from it above the join. It returns nil if a cannot be split.
func (p *aggregateSplitter) final(a *expr.Aggregate) expr.Expr {
	if a.Func.OID >= desc.FirstUser || len(a.Direct) > 0 {
		return nil
	}
	early := !a.Distinct && len(a.Order) == 0 && p.canPrecedeJoin(a)
	if !early && !a.Distinct && len(a.Order) == 0 && !p.nullable {
		if pivoted := p.finalPivot(a); pivoted != nil {
			return pivoted
		}
	}
	switch name := a.Func.Name; {
	case name == "min" || name == "max" || name == "bool_and" || name == "bool_or" || name == "every":
		if !early {
			return a // duplicates do not affect it
		}
		return &expr.Aggregate{Typing: a.Typing, Func: a.Func, Args: []expr.Expr{p.partial(a)}}
	case name == "count" && a.Distinct:
		return a
	case !early:
		return nil
	case name == "count":
		return p.finalCount(a)
	case a.T != types.Int8 && a.T != types.NumericType:
		return nil
	case name == "sum":
		return p.castTo(a.T, p.sum(p.partial(a)))
	case name == "avg":
		sum, count := *a, *a
		sum.Func, count.Func = p.builtin("sum", a.Func.Args[0]), p.Opts.Env.Functions.Func(countValues)
		sum.Typing, count.Typing = expr.Of(sum.Func.Return), expr.Of(types.Int8)
		divide := p.Opts.Env.Functions.FindOperator("/", types.NumericType, types.NumericType)
		return &expr.Call{Typing: a.Typing, Func: divide.Func, Operator: divide.OID, Form: expr.AsOperator,
			Args: []expr.Expr{p.sum(p.partial(&sum)), p.sum(p.partial(&count))}}
	}
	return nil
}

// finalPivot splits a sum or count whose CASE or FILTER condition depends on other tables, as in a pivot table. The
// partial step aggregates all rows unconditionally, and the returned final step applies the condition to the groups. It
// returns nil for other aggregates.
//
//	sum(CASE WHEN day.name = 'Sunday' THEN sale.amount END)
//	sum(CASE WHEN day.name = 'Sunday' THEN sums.amount END)
func (p *aggregateSplitter) finalPivot(a *expr.Aggregate) expr.Expr {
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
		if !p.canPrecedeJoin(&part) {
			return nil
		}
		return p.partial(&part)
	}
	var each expr.Expr
	if choice, ok := onlyCase(a.Args); ok {
		picked := &expr.Case{Typing: a.Typing, Arg: choice.Arg, Else: first(choice.Else)}
		picked.Whens = sliceutil.Map(choice.Whens, func(w expr.When) expr.When { return expr.When{Cond: w.Cond, Result: first(w.Result)} })
		if picked.Else == nil || slices.ContainsFunc(picked.Whens, func(w expr.When) bool { return w.Result == nil }) {
			return nil
		}
		each = picked
	} else if each = first(a.Args...); each == nil {
		return nil
	}
	sum := p.sum(each).(*expr.Aggregate)
	if sum.Filter = a.Filter; a.Func.Name == "sum" {
		return p.castTo(a.T, sum)
	}
	return &expr.Coalesce{Typing: a.Typing,
		Args: []expr.Expr{p.castTo(types.Int8, sum), expr.NewConst(types.Int8, int64(0))}}
}

func onlyCase(args []expr.Expr) (choice *expr.Case, ok bool) {
	if len(args) == 1 {
		choice, ok = args[0].(*expr.Case)
	}
	return choice, ok
}

// countValues is the OID of count(x).
const countValues types.OID = 2147

// canPrecedeJoin reports whether an aggregate can be computed below the join. It must reference only the tables that
// are aggregated first. There it also sees rows that the join would drop, so it must not be able to fail. Below a left
// join it misses the null-extended rows, so it must ignore nulls, or be count(*), which finalCount corrects.
func (p *aggregateSplitter) canPrecedeJoin(a *expr.Aggregate) bool {
	mentioned := map[expr.ColumnID]bool{}
	expr.Columns(a, mentioned)
	for id := range mentioned {
		if !p.own[id] {
			return false
		}
	}
	return !rewrite.MayFail(a) && (!p.nullable || a.Star && a.Filter == nil ||
		len(a.Args) == 1 && rewrite.IsStrictIn(a.Args[0], clause.InSet(p.own)))
}

// partial adds an aggregate to the subquery that aggregates before the join, unless it is there already. It returns the
// column by which the outer query reads the result.
func (p *aggregateSplitter) partial(a *expr.Aggregate) *expr.Column {
	q := p.ref.Query
	at := slices.IndexFunc(q.Targets, func(t logical.Target) bool { return expr.Equal(t.Expr, a) })
	if at < 0 {
		at, q.Targets = len(q.Targets), append(q.Targets, logical.Target{ID: p.NewColumn(), Name: a.Func.Name, Expr: a})
		p.ref.Cols = append(p.ref.Cols,
			logical.Col{ID: p.NewColumn(), Name: a.Func.Name, Type: a.T, Mod: a.M, Collation: a.C})
	}
	return &expr.Column{Typing: a.Typing, ID: p.ref.Cols[at].ID, Name: a.Func.Name}
}

// finalCount returns the final step of a count: the sum of the partial counts. For count(*) over a left join, a row
// without a match has a null partial count, and counts as one.
func (p *aggregateSplitter) finalCount(a *expr.Aggregate) expr.Expr {
	or := func(e expr.Expr, n int64) expr.Expr {
		return &expr.Coalesce{Typing: a.Typing, Args: []expr.Expr{e, expr.NewConst(types.Int8, n)}}
	}
	var each expr.Expr = p.partial(a)
	if p.nullable && a.Star {
		each = or(each, 1)
	}
	return or(p.castTo(types.Int8, p.sum(each)), 0)
}

// sum returns the numeric sum of bigints or numerics.
func (p *aggregateSplitter) sum(e expr.Expr) expr.Expr {
	return &expr.Aggregate{Typing: expr.Of(types.NumericType), Func: p.builtin("sum", e.Type()), Args: []expr.Expr{e}}
}

// castTo converts e, a numeric sum of partial results, back to t, the result type of the original aggregate. That is
// bigint, or else numeric, which needs no cast.
func (p *aggregateSplitter) castTo(t *types.Type, e expr.Expr) expr.Expr {
	if t != types.Int8 {
		return e
	}
	return &expr.Call{Typing: expr.Of(t), Func: p.builtin("int8", types.NumericType), Args: []expr.Expr{e},
		Form: expr.AsCast}
}

// builtin returns the built-in function with a name and one argument type.
func (p *aggregateSplitter) builtin(name string, arg *types.Type) *function.Func {
	list := p.Opts.Env.Functions.Named(name)
	return list[slices.IndexFunc(list,
		func(f *function.Func) bool { return f.OID < desc.FirstUser && len(f.Args) == 1 && f.Args[0] == arg })]
}
