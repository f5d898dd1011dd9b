package session

import (
	"cmp"
	"encoding/json"

	"datapunk/catalog"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// EXPLAIN shows the plan of the leader's own share below the node that reads all shares. The other nodes plan for themselves.

// shareWatch is what that share did. Its methods do nothing for nil.
type shareWatch struct {
	measures measures
	plan     *plan.Plan // nil until it has run
	params   []*vector.Vector
}

// watch gives one for an order, or nil if nothing is explained.
func (e *explaining) watch(order string) *shareWatch {
	if e == nil {
		return nil
	}
	if e.shares == nil {
		e.shares = map[string]*shareWatch{}
	}
	e.shares[order] = &shareWatch{measures: measures{now: e.s.engine.Now, timing: e.Timing}}
	return e.shares[order]
}

func (w *shareWatch) wrapping() wrapping {
	if w == nil {
		return nil
	}
	return w.measures.wrap
}

func (w *shareWatch) ran(x *execution) {
	if w != nil {
		w.plan, w.params = x.plan, x.env.Params
	}
}

// share is the tree of the first share of some rows, or nil if they are those of files.
func (e *explaining) share(snapshot catalog.Snapshot, rows *expr.FileRows) *explain.Node {
	if rows.Function != sharesFunction {
		return nil
	}
	s, text := e.s, rows.Args[0].(*expr.Const).Value.Bytes(0)
	w := e.shares[string(text)]
	if w == nil || w.plan == nil {
		if w = e.unrun(snapshot, text, rows.Args[1:]); w == nil {
			return nil
		}
	}
	o := e.Options
	o.Kept = func(a *plan.Append) []types.OID { return s.unpruned(snapshot, a, w.params) }
	tree := explain.Tree(w.plan, s.inspect().Names(snapshot), o, w.measures.actual())
	tree.Label, tree.Relation = "Share 1", "SubPlan"
	return tree
}

// unrun plans a share that has not run, or gives nil. The values of its subqueries are not known.
func (e *explaining) unrun(snapshot catalog.Snapshot, text []byte, subqueries []expr.Expr) *shareWatch {
	var o order
	if json.Unmarshal(text, &o) != nil {
		return nil
	}
	o.Query = cmp.Or(o.Given, o.Query)
	q, params, err := e.s.readOrder(snapshot, o.unknown(subqueries))
	if err != nil {
		return nil
	}
	if len(subqueries) > 0 {
		params = nil
	}
	p, err := e.s.planner(snapshot, params, false).Plan(q)
	if err != nil {
		return nil
	}
	return &shareWatch{plan: p, params: params}
}
