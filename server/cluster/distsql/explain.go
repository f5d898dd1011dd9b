package distsql

import (
	"cmp"
	"encoding/json"

	"datapunk/catalog"
	"datapunk/internal/maputil"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/command/explaincmd"
	"datapunk/server/runtime/partitions"
	"datapunk/sql/expr"
	"datapunk/sql/introspect"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// EXPLAIN shows the plan of the leader's own fragment below the node that reads all fragments. The other nodes plan for themselves.

// trace is what that fragment did. Its methods do nothing for nil.
type trace struct {
	measures explaincmd.Instrumentation
	plan     *plan.Plan // nil until it has run
	params   []*vector.Vector
}

// trace registers a trace for a request. It returns nil if e is nil.
func (e *Explain) trace(key string, now func() datetime.Timestamp) *trace {
	if e == nil {
		return nil
	}
	maputil.Put(&e.traces, key, &trace{measures: explaincmd.Instrumentation{Now: now, Timing: e.Options.Timing}})
	return e.traces[key]
}

func (w *trace) wrapper() Wrapper {
	if w == nil {
		return nil
	}
	return w.measures.Wrap
}

func (w *trace) ran(p *plan.Plan, params []*vector.Vector) {
	if w != nil {
		w.plan, w.params = p, params
	}
}

// ExplainFragment returns the plan of the leader's fragment, or nil if rows is not a call of Function.
func (co Coordinator) ExplainFragment(e *Explain, snapshot catalog.Snapshot, rows *expr.FileRows) *explain.Node {
	if rows.Function != Function {
		return nil
	}
	env, text := co.env, rows.Args[0].(*expr.Const).Value.Bytes(0)
	w := e.traces[string(text)]
	if w == nil || w.plan == nil {
		if w = co.planOnly(snapshot, text, rows.Args[1:]); w == nil {
			return nil
		}
	}
	o := e.Options
	o.Kept = func(a *plan.Append) []types.OID { return partitions.Unpruned(env.Partitions, snapshot, a, w.params) }
	tree := explain.Tree(w.plan, introspect.New(env.Env).Names(snapshot), o, w.measures.Actual())
	tree.Label, tree.Relation = "Share 1", "SubPlan"
	return tree
}

// planOnly plans a fragment that has not run, or returns nil. The values of its subqueries are not known.
func (co Coordinator) planOnly(snapshot catalog.Snapshot, text []byte, subqueries []expr.Expr) *trace {
	var o request
	if json.Unmarshal(text, &o) != nil {
		return nil
	}
	o.Query = cmp.Or(o.Given, o.Query)
	q, params, err := co.bindRequest(snapshot, o.withNulls(subqueries))
	if err != nil {
		return nil
	}
	if len(subqueries) > 0 {
		params = nil
	}
	p, err := search.New(snapshot, co.env.Statistics(snapshot), co.env.PlanOptions(snapshot, params, false)).Plan(q)
	if err != nil {
		return nil
	}
	return &trace{plan: p, params: params}
}

// Explain collects the leader's own fragments for one EXPLAIN.
type Explain struct {
	Options explain.Options
	traces  map[string]*trace // by request
}
