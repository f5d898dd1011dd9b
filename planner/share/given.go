package share

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// Given gives the share with parameters in the place of the subqueries in its conditions that have one value for all rows, and these.
// They need not run on each node then, and may be shared themselves. The statement has so many parameters already.
func (s *Split) Given(params int) (share *logical.Query, subqueries []expr.Expr) {
	g := &giving{params: params}
	return g.query(s.Share), g.subqueries
}

// giving makes a query anew. What is not changed is shared.
type giving struct {
	params     int
	subqueries []expr.Expr
}

func (g *giving) query(q *logical.Query) *logical.Query {
	out := *q
	out.Where, out.Having, out.From = g.condition(q.Where), g.condition(q.Having), slices.Clone(q.From)
	for i, f := range out.From {
		out.From[i] = g.item(f)
	}
	return &out
}

func (g *giving) item(item logical.FromItem) logical.FromItem {
	switch f := item.(type) {
	case *logical.Join:
		j := *f
		j.Left, j.Right, j.On = g.item(f.Left), g.item(f.Right), g.condition(f.On)
		return &j
	case *logical.SubqueryRef:
		s := *f
		s.Query = g.query(f.Query)
		return &s
	}
	return item
}

func (g *giving) condition(cond expr.Expr) expr.Expr {
	return expr.RewriteDown(cond, func(e expr.Expr) expr.Expr {
		sub, ok := e.(*expr.Subquery)
		if !ok || sub.Kind != expr.Scalar || len(sub.Outer) > 0 || sub.T.Collatable() || sub.T.Root() != sub.T { // a parameter has no collation, and no domain is checked again
			return nil
		}
		g.subqueries = append(g.subqueries, sub)
		return &expr.Param{Typing: expr.Of(sub.T), N: g.params + len(g.subqueries)}
	})
}
