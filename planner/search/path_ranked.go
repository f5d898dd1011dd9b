package search

import (
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// ranking is the part of an ordering that concerns ranked indexes. They leave out rows that have no distance or score, so they serve
// only a query's own ORDER BY, never a join or a grouping.
type ranking struct {
	allowed bool
	// bounded: the query reads no more rows than its LIMIT says, which an approximate order requires.
	bounded bool
	// Of the paths that were offered:
	operatorCost float64
	approximate  bool
}

func (s *Search) rankingOf(q *logical.Query, o *ordering) (r ranking) {
	if len(o.keys) == 0 || o.keys[0].Desc || o.keys[0].NullsFirst || o.groups || o.on > 0 || s.opts.NoIndexScan ||
		len(q.Windows) > 0 && (o.top == 0 || len(q.Windows[0].Partition) > 0) || s.catalog.Count(desc.ClassAccessMethod) == 0 {
		return r
	}
	return ranking{allowed: true, bounded: q.Limit != nil && !q.WithTies && len(q.Locks) == 0 && !q.SetReturning}
}

// rankedPath returns a scan of a ranked index that gives the rows of scan in the wanted order, or nil.
func (s *Search) rankedPath(scan *plan.Scan) *plan.Scan {
	r := &s.wanted.ranking
	if !r.allowed || scan.Ref == nil {
		return nil
	}
	s.resolve()
	order, own := s.wanted.keys[0].Expr, s.ownColumns(scan.Ref)
	var best *plan.Scan
	for _, oid := range s.indexesOf(scan.Table) {
		index := s.catalog.Relation(oid)
		if !s.usable(index) {
			continue
		}
		method := access.Ranked(index.Index.Method)
		if method == nil || method.Approximate && !r.bounded && !s.opts.NoSeqScan {
			continue
		}
		key, err := s.keyExpr(scan.Ref, index.Index.Keys[0])
		if err != nil {
			continue
		}
		strategy, value := s.member(order, key, index.Index.Keys[0].OpClass, system.OrderingIn)
		if strategy == 0 || !s.serves(index, value) || volatile(value) || mentionsAny(value, own) || mentionsAny(value, s.wanted.columns()) || s.subplans(value) != nil {
			continue
		}
		known, _, fits, err := s.implied(index, scan.Ref, scan.Given)
		if err != nil || !fits {
			continue
		}
		n := &plan.Scan{Table: scan.Table, Alias: scan.Alias, Ref: scan.Ref, Of: scan.Of, Numbers: scan.Numbers, Given: scan.Given, Index: index, Ranking: order}
		n.Out, n.Sought = scan.Out, []plan.Sought{{Strategy: strategy, Value: value}}
		n.Filter = slices.DeleteFunc(slices.Clone(scan.Given), func(e expr.Expr) bool { return slices.Contains(known, e) })
		rows := s.selected(s.rows(scan.Table), known)
		n.Est = plan.Estimate{Rows: scan.Est.Rows, Startup: method.StartupCost}
		n.Est.Total = n.Est.Startup + rows*(method.RowCost+s.cost.FetchFar) + s.subqueryCost(rows, n.Filter)
		if len(s.allowed(s.scanHint(scan.Ref), []*plan.Scan{n}, false)) > 0 && (best == nil || n.Est.Total < best.Est.Total) {
			best, r.operatorCost, r.approximate = n, method.OperatorCost, r.approximate || method.Approximate
		}
	}
	if best != nil && s.opts.NoSeqScan && !scan.Bounded() && scan.Ranges == nil && scan.Found == nil {
		r.operatorCost += best.Est.Total // a whole scan by the primary key is a sequential scan too
	}
	return best
}

// hasRankedPath reports whether a node is a scan with a rankedPath.
func (s *Search) hasRankedPath(node plan.Node) bool {
	scan, ok := node.(*plan.Scan)
	return ok && s.rankedPath(scan) != nil
}

// rankedBy reports whether the outermost input of some joins is a ranked scan by a key, whose operand may come from an outer query.
func rankedBy(node plan.Node, key expr.Expr) bool {
	switch n := node.(type) {
	case *plan.Scan:
		return n.Ranking != nil && expr.Equal(key, n.Ranking)
	case *plan.Join:
		return rankedBy(n.Left, key)
	case *plan.Filter:
		return rankedBy(n.Input, key)
	case *plan.Append:
		return len(n.List) > 0 && rankedBy(n.List[0], key)
	}
	return false
}

// mayHoldOperand reports whether a CTE should be pulled up even if it has no FROM, since a ranked scan needs its operand first:
//
//	WITH q AS (SELECT $1::vector AS v) SELECT … FROM t, q ORDER BY t.v <-> q.v
func (s *Search) mayHoldOperand(q *logical.Query) bool {
	return s.wanted != nil && s.wanted.ranking.allowed && s.nullable == 0 && s.plain(q)
}

// columns returns those of the query's FROM clause. An operand that depends on one has no single value.
func (o *ordering) columns() map[expr.ColumnID]bool {
	all := map[expr.ColumnID]bool{}
	var add func(items ...logical.FromItem)
	add = func(items ...logical.FromItem) {
		for _, item := range items {
			itemColumns(item, all)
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
	add(o.from...)
	return all
}

// rerank sorts the first rows of a FROM clause that come in approximate order. They have passed all filters and joins, so that the
// query's LIMIT is filled.
func (s *Search) rerank(q *logical.Query, o *ordering, node plan.Node) (plan.Node, error) {
	if o == nil || !o.ranking.approximate || !sorted(node, o.keys[:1], true) {
		return node, nil
	}
	est := *node.Estimate()
	if o.ranking.bounded {
		var thresholds []expr.Expr
		node, thresholds = s.liftThresholds(node, o.keys[0].Expr)
		count, err := s.expression(s.candidates(q))
		if err != nil {
			return nil, err
		}
		if n, ok := s.count(count); ok && n < est.Rows {
			est.Total, est.Rows = est.Startup+(est.Total-est.Startup)*n/est.Rows, n
		}
		limit := &plan.Limit{Unary: plan.Unary{Base: plan.Base{Out: node.Output(), Est: est}, Input: node}, Count: count}
		if len(o.keys) > 1 || len(q.Windows) > 0 { // further keys and window frames need all rows at the last distance
			limit.Ties = o.keys[:1:1]
		}
		if node = limit; thresholds != nil {
			node = &plan.Filter{Unary: plan.Unary{Base: plan.Base{Out: node.Output(), Est: est}, Input: node}, Conds: thresholds}
		}
	}
	est.Total += s.sortCost(est.Rows, 0)
	est.Startup = est.Total
	return &plan.Sort{Unary: plan.Unary{Base: plan.Base{Out: node.Output(), Est: est}, Input: node}, Keys: o.keys[:1:1]}, nil
}

// candidates returns how many rows are reranked: 1.5 * (LIMIT + OFFSET) + 4.
func (s *Search) candidates(q *logical.Query) expr.Expr {
	const add, multiply, divide, least types.OID = 463, 465, 466, 1237
	number := func(n int64) expr.Expr {
		return &expr.Const{Typing: expr.Of(types.Int8), Value: vector.Value(types.Int8, n)}
	}
	call := func(f types.OID, a, b expr.Expr) expr.Expr { return called(s.opts.Env.Functions.Func(f), 0, a, b) }
	rows := call(least, q.Limit, number(1<<60))
	if q.Offset != nil {
		rows = call(add, rows, call(least, q.Offset, number(1<<60)))
	}
	return s.fold(call(add, call(divide, call(multiply, rows, number(3)), number(2)), number(4)))
}

// ranksBySubquery reports whether a ranked index might serve an operator with a subquery as an operand.
func (o *ordering) ranksBySubquery(e expr.Expr) bool {
	call, ok := e.(*expr.Call)
	return ok && o.ranking.allowed && e == o.keys[0].Expr && call.Operator >= desc.FirstUser
}
