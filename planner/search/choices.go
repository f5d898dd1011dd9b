package search

import (
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// choices are which subqueries were pulled up, and all that was worked out on that ground. They bind what is planned later.
type choices struct {
	replaced map[expr.ColumnID]expr.Expr           // columns of pulled-up subqueries
	lookups  map[lookupKey]plan.Node               // inner, kept
	rights   map[*logical.Query]rightSide          // unjoined, kept
	kinds    map[[2]expr.ColumnID]logical.JoinKind // strictest, kept
	secured  map[*logical.TableRef][]expr.Expr     // guarded, kept
	moved    map[*expr.Subquery]*expr.Subquery     // those whose outer columns were replaced
	joins    map[*logical.Join]unnesting           // see unnested
}

func newChoices() choices {
	return choices{lookups: map[lookupKey]plan.Node{}, secured: map[*logical.TableRef][]expr.Expr{}, moved: map[*expr.Subquery]*expr.Subquery{}}
}

// contained makes the plan of a query with choices of its own, and forgets them. Nothing outside names the columns that they are
// about, and the same query may be planned again under other conditions, or as a part of the one around it.
func (s *Search) contained(q *logical.Query, planned func() (plan.Node, error)) (plan.Node, error) {
	around := s.choices
	s.choices = newChoices()
	s.inherit(around.replaced, q.Outer...)
	node, err := planned()
	s.choices = around
	return node, err
}

// inherit takes over what columns of the queries around stand for, and what the columns in that do.
func (s *Search) inherit(around map[expr.ColumnID]expr.Expr, columns ...expr.ColumnID) {
	for _, id := range columns {
		value := around[id]
		if value == nil || s.replaced[id] != nil {
			continue
		}
		s.substitute(id, value)
		expr.Walk(value, func(e expr.Expr) bool {
			switch n := e.(type) {
			case *expr.Column:
				s.inherit(around, n.ID)
			case *expr.Subquery:
				s.inherit(around, n.Outer...)
				s.inherit(around, n.Query.(*logical.Query).Outer...)
			}
			return true
		})
	}
}
