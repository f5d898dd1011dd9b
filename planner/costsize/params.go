package costsize

import (
	"math"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// inlineCurrentTime evaluates stable date and time expressions such as now() - interval '1 hour'. The result is for
// estimates only, since the plan may run later or in another time zone.
func (es *Estimator) inlineCurrentTime(conds []expr.Expr) []expr.Expr {
	if es.Opts.Env == nil {
		return conds
	}
	out, own := conds, false
	for i, c := range conds {
		now := expr.Rewrite(c, func(e expr.Expr) expr.Expr {
			if t := e.Type(); t != types.Date && t != types.Timestamp && t != types.Timestamptz {
				return e
			}
			switch n := e.(type) {
			case *expr.Call:
				if n.Func.Volatility != function.Volatile && !n.Func.ReturnsSet && n.Func.OID < desc.FirstUser {
					return rewrite.Evaluate(es.Opts.Env, e, n.Args)
				}
			case *expr.Cast:
				if n.Method == expr.ByIO && rewrite.StableText(n.Arg.Type()) {
					return rewrite.Evaluate(es.Opts.Env, e, []expr.Expr{n.Arg})
				}
			}
			return e
		})
		if now != c {
			if !own {
				out, own = slices.Clone(conds), true
			}
			out[i] = now
		}
	}
	return out
}

// InlineParams replaces parameters such as $1 by their current values, so that estimates can use the statistics. It
// records in Plan.Weighed the parameters whose values may thereby influence the choice of plan.
func (es *Estimator) InlineParams(conds []expr.Expr) []expr.Expr {
	valued := es.substituteParams(conds)
	es.weigh(conds, valued)
	return valued
}

func (es *Estimator) substituteParams(conds []expr.Expr) []expr.Expr {
	if es.Opts.Params == nil {
		return conds
	}
	valued := make([]expr.Expr, len(conds))
	for i, c := range conds {
		valued[i] = expr.Rewrite(c, func(e expr.Expr) expr.Expr {
			if p, ok := e.(*expr.Param); ok && p.N <= len(es.Opts.Params) {
				if v := es.Opts.Params[p.N-1]; v != nil && v.Type == p.T {
					return &expr.Const{Typing: p.Typing, Value: v}
				}
			}
			return e
		})
		if valued[i] != c {
			valued[i] = es.Fold(valued[i])
		}
	}
	return valued
}

// weigh records the parameters of those conditions that substituteParams has changed.
func (es *Estimator) weigh(conds, valued []expr.Expr) {
	for i, c := range conds {
		if valued[i] != c && !es.insensitiveToParam(c) && !es.comparesRadius(c) && !es.weighComparison(c) {
			es.DependsOn(c)
		}
	}
}

// maxComparisons bounds the comparisons that are recorded for one parameter.
const maxComparisons = 4

// weighComparison records a predicate that compares a column of a table with a parameter. It returns false for any other.
func (es *Estimator) weighComparison(e expr.Expr) bool {
	call, ok := e.(*expr.Call)
	if !ok || len(call.Args) != 2 || call.Func.OID >= desc.FirstUser || estimate.Comparison(call) == "" {
		return false
	}
	side, value := call.Args[0], call.Args[1]
	if _, first := side.(*expr.Param); first {
		side, value = value, side
	}
	if cast, ok := side.(*expr.Cast); ok && cast.Method == expr.Relabel {
		side = cast.Arg
	}
	column, ok := side.(*expr.Column)
	if !ok {
		return false
	}
	k := es.Columns[column.ID]
	table, ok := k.Of.(*logical.TableRef)
	if !ok || k.Number <= 0 {
		return false
	}
	if cast, ok := value.(*expr.Cast); ok && table.Relation.OID < desc.FirstUser { // to oid; catalogs have no statistics of values
		value = cast.Arg
	}
	param, ok := value.(*expr.Param)
	if !ok {
		return false
	}
	list, known := es.Result.Compared[param.N], es.Result.Weighed[param.N]
	if known && list == nil {
		return false
	}
	if slices.ContainsFunc(list, func(c plan.Comparison) bool {
		return c.ID == column.ID && c.Table == table.Relation.OID && c.Call.Func == call.Func
	}) {
		return true
	}
	es.setWeighed(param, append(list, plan.Comparison{Call: call, Table: table.Relation.OID, Number: k.Number, ID: column.ID}))
	return len(list) < maxComparisons
}

// DependsOn records that the plan was chosen for the current values of an expression's parameters.
func (es *Estimator) DependsOn(e expr.Expr) {
	expr.Walk(e, func(e expr.Expr) bool {
		if p, ok := e.(*expr.Param); ok {
			es.setWeighed(p, nil)
		}
		return true
	})
}

func (es *Estimator) setWeighed(p *expr.Param, list []plan.Comparison) {
	if es.Result.Weighed == nil {
		es.Result.Weighed, es.Result.Compared = map[int]bool{}, map[int][]plan.Comparison{}
	}
	es.Result.Weighed[p.N], es.Result.Compared[p.N] = true, list
}

// maxInsensitiveRows is a threshold for predicates of the form column = $1. If no value of the column has more rows
// than this, the same plan is assumed to suit all values of the parameter.
const maxInsensitiveRows = 100

// insensitiveToParam reports whether a predicate is column = $1 and selects few rows whatever the parameter's value,
// because even the column's most common value is rare. The value then does not affect the choice of plan.
func (es *Estimator) insensitiveToParam(e expr.Expr) bool {
	call, ok := e.(*expr.Call)
	if !ok || len(call.Args) != 2 || !estimate.Equality(call) {
		return false
	}
	c, ok := call.Args[0].(*expr.Column)
	value := call.Args[1]
	if !ok {
		c, ok = call.Args[1].(*expr.Column)
		value = call.Args[0]
	}
	if _, plain := value.(*expr.Param); !ok || !plain {
		return false
	}
	k, ok := es.Lookup(c.ID)
	if !ok || k.Unique || k.Stats == nil {
		return ok && k.Unique
	}
	most := k.Rows / math.Max(estimate.Distinct(k), 1)
	if len(k.Stats.Frequencies) > 0 {
		most = math.Max(most, k.Rows*k.Stats.Frequencies[0])
	}
	return most <= maxInsensitiveRows
}

// RowLimit returns LIMIT plus OFFSET, if both are literals and a float holds their sum exactly.
func (es *Estimator) RowLimit(q *logical.Query) (float64, bool) {
	n, ok := rewrite.IntLiteral(q.Limit)
	if ok && q.Offset != nil {
		skip, known := rewrite.IntLiteral(q.Offset)
		n, ok = n+skip, known
	}
	return n, ok && n < 1<<53
}

// comparesRadius reports whether a predicate is the "distance <= radius" that the planner adds for a nearest-neighbour
// search (plan.Nearest). Its estimate is the same for every search point, so a parameter in it does not affect the
// plan.
func (es *Estimator) comparesRadius(e expr.Expr) bool {
	call, ok := e.(*expr.Call)
	if !ok || len(call.Args) != 2 {
		return false
	}
	radius, ok := call.Args[1].(*expr.Column)
	return ok && es.Columns[radius.ID].Radius
}

// RowGoal estimates how many rows of a query will be read, including OFFSET. 0 means all.
func (es *Estimator) RowGoal(q *logical.Query) float64 {
	n, ok := es.CountValue(q.Limit)
	if !ok || q.Soon.Rows > 0 && q.Soon.Rows < n {
		n = q.Soon.Rows
	}
	if !ok && n == 0 {
		return 0
	}
	skip, _ := es.CountValue(q.Offset)
	return n + skip
}

// CountValue returns the value of a LIMIT or OFFSET, if it is known at plan time.
func (es *Estimator) CountValue(e expr.Expr) (float64, bool) {
	if e == nil {
		return 0, false
	}
	e = es.InlineParams([]expr.Expr{e})[0]
	if n, ok := rewrite.IntLiteral(e); ok {
		return n, true
	}
	return rewrite.IntLiteral(es.Fold(e))
}

// UpperBound matches a predicate that bounds an integer column from above by a constant, and returns the column and its
// largest allowed value. For n < 4 that is 3.
func (es *Estimator) UpperBound(c expr.Expr) (col *expr.Column, most int64, ok bool) {
	if es.Opts.Fixed {
		c = es.InlineParams([]expr.Expr{c})[0]
	}
	call, is := es.Fold(c).(*expr.Call)
	if !is || len(call.Args) != 2 {
		return nil, 0, false
	}
	operator, column, value := estimate.Operator(call), call.Args[0], call.Args[1]
	if _, first := column.(*expr.Const); first {
		operator, column, value = estimate.Flip(operator), value, column
	}
	col, is = column.(*expr.Column)
	limit, constant := value.(*expr.Const)
	if !is || !constant || limit.Value.Null(0) {
		return nil, 0, false
	}
	at := limit.Value.Index(0)
	switch limit.T {
	case types.Int8:
		most = vector.Of[int64](limit.Value)[at]
	case types.Int4:
		most = int64(vector.Of[int32](limit.Value)[at])
	default:
		return nil, 0, false
	}
	switch operator {
	case "<":
		most--
	case "<=", "=":
	default:
		return nil, 0, false
	}
	return col, most, true
}
