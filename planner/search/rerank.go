package search

import (
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/goal"
	"datapunk/planner/ordering"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// liftThresholds moves upper bounds on the distance out of a ranked (nearest-neighbour) index scan, to be tested above
// its LIMIT:
//
//	SELECT … WHERE 1 - (v <=> $1) > 0.9 ORDER BY v <=> $1 LIMIT 10
//
// Once a row fails such a condition all later ones do, and the scan would read the whole index in search of more.
func (s *Search) liftThresholds(node plan.Node, order expr.Expr) (_ plan.Node, lifted []expr.Expr) {
	scan := outermostScan(node)
	ranking, ok := order.(*expr.Call)
	if scan == nil || scan.Ranking == nil || !ok || s.Barriers || policyMentions(scan, order) {
		return node, nil
	}
	own := s.goal.Current.FromColumns()
	for id := range s.TableColumnSet(scan.Ref) {
		own[id] = true
	}
	for _, cond := range scan.Filter {
		distance := boundedCall(cond, own)
		if distance == nil || distance.Func.OID != ranking.Func.OID || clause.IsVolatile(cond) {
			continue
		}
		if rest, ok := s.residual(cond, distance, ranking, own); ok {
			if without := replaceFilter(node, cond, rest); without != nil {
				node, lifted = without, append(lifted, cond)
			}
		}
	}
	return node, lifted
}

// policyMentions reports whether a row-level security policy references a column of the ordering expression. Such a
// policy might be a distance threshold, and must still run before the query's conditions.
func policyMentions(scan *plan.Scan, order expr.Expr) bool {
	columns := map[expr.ColumnID]bool{}
	expr.Columns(order, columns)
	for ref := scan.Ref; ref != nil; ref = ref.Of {
		if slices.ContainsFunc(ref.Secure, func(e expr.Expr) bool { return clause.MentionsAny(e, columns) }) {
			return true
		}
	}
	return false
}

func outermostScan(node plan.Node) *plan.Scan {
	for len(node.Inputs()) > 0 {
		node = node.Inputs()[0]
	}
	scan, _ := node.(*plan.Scan)
	return scan
}

// boundedCall returns the call of an extension's function, such as a distance, on whose result cond puts an upper
// bound. It looks through simple arithmetic: 1 - (v <=> $1) > 0.9 bounds v <=> $1. It returns nil if there is none. own
// are the columns that vary from row to row.
func boundedCall(cond expr.Expr, own map[expr.ColumnID]bool) *expr.Call {
	call, ok := cond.(*expr.Call)
	if !ok || !call.Func.IsBuiltin() {
		return nil
	}
	side := varyingSide(call, own)
	direction := map[string]int{"<": 1, "<=": 1, ">": -1, ">=": -1}[estimate.Comparison(call)] * (1 - 2*side)
	for side >= 0 && direction != 0 {
		if call, ok = call.Args[side].(*expr.Call); !ok {
			break
		}
		if !call.Func.IsBuiltin() && direction > 0 {
			return call
		}
		side = varyingSide(call, own)
		direction *= slope(call, side)
	}
	return nil
}

// varyingSide returns the position of the call's only argument that references the columns in own. It returns -1 if
// there are none or several.
func varyingSide(call *expr.Call, own map[expr.ColumnID]bool) int {
	varies := func(e expr.Expr) bool { return clause.MentionsAny(e, own) }
	side := slices.IndexFunc(call.Args, varies)
	if slices.ContainsFunc(call.Args[side+1:], varies) {
		return -1
	}
	return side
}

// slope returns 1 if the result of a floating-point operation increases with its argument at position side, -1 if it
// decreases, and 0 if that is not known.
func slope(call *expr.Call, side int) int {
	switch name := call.Func.Source; {
	case side < 0 || !call.Func.IsBuiltin():
	case name == "float8pl", name == "dtof":
		return 1
	case name == "float8um":
		return -1
	case name == "float8mi":
		return 1 - 2*side
	case name == "float8mul", name == "float8div" && side == 0:
		if c, ok := call.Args[1-side].(*expr.Const); ok && !c.Value.Null(0) {
			if vector.Of[float64](c.Value)[0] < 0 {
				return -1
			}
			return 1
		}
	}
	return 0
}

// residual returns the predicates that must stay in a nearest-neighbour scan when the distance threshold cond is moved
// above the LIMIT. None are needed if the threshold and ORDER BY (ranking) use the same distance. But drivers often
// send the search vector twice, as different parameters, so the scan then keeps "the vectors are equal OR cond". ok is
// false if the threshold cannot be moved.
func (s *Search) residual(cond expr.Expr, distance, ranking *expr.Call,
	own map[expr.ColumnID]bool) (rest []expr.Expr, ok bool) {
	const byteaEqual types.OID = 1955
	side := varyingSide(ranking, own)
	if side < 0 || varyingSide(distance, own) != side || !expr.Equal(distance.Args[side], ranking.Args[side]) {
		return nil, false
	}
	a, b := distance.Args[1-side], ranking.Args[1-side]
	if expr.Equal(a, b) {
		return nil, true
	}
	stored := func(e expr.Expr) expr.Expr {
		return &expr.Cast{Typing: expr.Of(types.Bytea), Arg: e, Method: expr.Relabel}
	}
	same := clause.NewOperatorCall(s.Opts.Env.Functions, byteaEqual, stored(a), stored(b))
	return []expr.Expr{&expr.Or{Typing: expr.Of(types.BoolType), Args: []expr.Expr{same, cond}}},
		a.Type().Phys == types.Bytes
}

// replaceFilter returns a copy of a plan in whose nearest-neighbour scans the filter cond is replaced by the predicates
// in rest. It returns nil unless every scan that drives the plan has cond as a filter.
func replaceFilter(node plan.Node, cond expr.Expr, rest []expr.Expr) plan.Node {
	var inputs []*plan.Node
	switch n := node.(type) {
	case *plan.Scan:
		at := slices.IndexFunc(n.Filter, func(e expr.Expr) bool { return e == cond || expr.Equal(e, cond) })
		if at < 0 {
			return nil
		}
		if n.Ranking != nil {
			n = new(*n)
			n.Filter = slices.Concat(n.Filter[:at], rest, n.Filter[at+1:])
		}
		return n
	case *plan.Join:
		n = new(*n)
		node, inputs = n, append(inputs, &n.Left)
	case *plan.Filter:
		n = new(*n)
		node, inputs = n, append(inputs, &n.Input)
	case *plan.Sort: // of a small partition
		n = new(*n)
		node, inputs = n, append(inputs, &n.Input)
	case *plan.Append:
		n = new(*n)
		node, n.List = n, slices.Clone(n.List)
		for i := range n.List {
			inputs = append(inputs, &n.List[i])
		}
	default:
		return nil
	}
	for _, input := range inputs {
		if *input = replaceFilter(*input, cond, rest); *input == nil {
			return nil
		}
	}
	return node
}

// rerank corrects the order of an approximate nearest-neighbour scan, such as one of an HNSW index. It reads somewhat
// more rows than the LIMIT needs, and sorts them by their exact distance. These candidates are counted above all
// filters and joins, so that enough remain. Plans without such a scan are returned unchanged.
func (s *Search) rerank(q *logical.Query, o *goal.Goal, node plan.Node) (plan.Node, error) {
	if o == nil || !o.Ranking.Approximate || !ordering.Satisfies(node, o.Keys[:1], true) {
		return node, nil
	}
	est := *node.Estimate()
	if o.Ranking.Bounded {
		var thresholds []expr.Expr
		node, thresholds = s.liftThresholds(node, o.Keys[0].Expr)
		count, err := s.prepareExpr(s.rerankCount(q))
		if err != nil {
			return nil, err
		}
		if n, ok := s.estimator.CountValue(count); ok && n < est.Rows {
			est.Total, est.Rows = est.Startup+(est.Total-est.Startup)*n/est.Rows, n
		}
		limit := &plan.Limit{Unary: plan.Unary{Base: plan.Base{Out: node.Output(), Est: est}, Input: node},
			Count: count}
		if len(o.Keys) > 1 || len(q.Windows) > 0 { // further keys and window frames need all rows at the last distance
			limit.Ties = o.Keys[:1:1]
		}
		if node = limit; thresholds != nil {
			node = &plan.Filter{Unary: plan.Unary{Base: plan.Base{Out: node.Output(), Est: est}, Input: node},
				Conds: thresholds}
		}
	}
	est.Total += s.estimator.SortCost(est.Rows, 0)
	est.Startup = est.Total
	return &plan.Sort{Unary: plan.Unary{Base: plan.Base{Out: node.Output(), Est: est}, Input: node},
		Keys: o.Keys[:1:1]}, nil
}

// rerankCount returns an expression for the number of candidates that rerank reads from an approximate index: 1.5 *
// (LIMIT + OFFSET) + 4.
func (s *Search) rerankCount(q *logical.Query) expr.Expr {
	const add, multiply, divide, least types.OID = 463, 465, 466, 1237
	number := func(n int64) expr.Expr {
		return &expr.Const{Typing: expr.Of(types.Int8), Value: vector.Value(types.Int8, n)}
	}
	call := func(f types.OID, a, b expr.Expr) expr.Expr {
		return clause.NewCall(s.Opts.Env.Functions.Func(f), 0, a, b)
	}
	rows := call(least, q.Limit, number(1<<60))
	if q.Offset != nil {
		rows = call(add, rows, call(least, q.Offset, number(1<<60)))
	}
	return s.Fold(call(add, call(divide, call(multiply, rows, number(3)), number(2)), number(4)))
}
