package search

import (
	"maps"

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

func newChoices(replaced map[expr.ColumnID]expr.Expr) choices {
	return choices{replaced: replaced, lookups: map[lookupKey]plan.Node{}, secured: map[*logical.TableRef][]expr.Expr{}, moved: map[*expr.Subquery]*expr.Subquery{}}
}

// planning makes one plan.
type planning = func() (plan.Node, error)

// replanning makes a second plan of a query, free of the choices within the first.
type replanning = func(planning) (plan.Node, error)

// checkpoint is called before a query is planned that may be planned once more.
func (s *Search) checkpoint() replanning {
	before := maps.Clone(s.replaced)
	return func(other planning) (plan.Node, error) {
		defer func(now choices) { s.choices = now }(s.choices)
		s.choices = newChoices(before)
		return other()
	}
}
