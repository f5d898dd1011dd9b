package simulate

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/ext"
	"datapunk/ext/engine/whatif"
	"datapunk/internal/pgerr"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/session/sqlerror"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

type whatIf struct {
	ext.Session
	env *Env
}

// WhatIf returns the whatif.Session of a session.
func WhatIf(env *Env) whatif.Session { return whatIf{env.ExtensionSession, env} }

func (x whatIf) TableStatistics(c catalog.Snapshot) stat.Source { return x.env.Statistics(c) }

func (x whatIf) IndexClauses(c catalog.Snapshot, index *desc.Relation) (string, error) {
	return introspect.New(x.env.Env).Names(c).IndexClauses(index)
}

func (x whatIf) BindIndexes(c catalog.Snapshot, sql string) ([]*logical.CreateIndex, error) {
	list, err := parser.Parse(sql)
	if err != nil {
		return nil, sqlerror.Within(err, sql)
	}
	indexes := make([]*logical.CreateIndex, len(list))
	for i := range list {
		if n := list[i].Node.GetIndexStmt(); n != nil {
			if indexes[i], err = ddlbind.New(x.env.Binder(sql, c)).HypotheticalIndex(n); err != nil {
				return nil, sqlerror.Within(err, sql)
			}
		}
	}
	return indexes, nil
}

func (x whatIf) BindAs(role types.OID, searchPath string, c catalog.Snapshot, sql string) (*logical.Query, error) {
	list, err := parser.Parse(sql)
	if err != nil {
		return nil, err
	}
	if len(list) != 1 || !parser.IsQuery(list[0].Node) {
		return nil, pgerr.New(pgerr.SyntaxError, "expected one query")
	}
	defer withoutUserCode(x.env, role)()
	reset, err := x.env.Settings.Override("search_path=" + searchPath)
	if err != nil {
		return nil, err
	}
	defer reset()
	inferring := x.env.InferringBinder(sql, c, nil)
	if _, err := inferring.Query(list[0].Node); err != nil {
		return nil, err
	}
	params, err := inferring.ParamTypes()
	if err != nil {
		return nil, err
	}
	return x.env.ParamBinder(sql, c, params).Query(list[0].Node)
}

func (x whatIf) PlanAs(role types.OID, c catalog.Snapshot, q *logical.Query, params []*vector.Vector) (*plan.Plan, error) {
	real, custom := c, false
	if assumed, ok := c.(*whatif.Catalog); ok {
		real, custom = assumed.Snapshot, assumed.NeedsValues()
	}
	defer withoutUserCode(x.env, role)()
	if err := introspect.New(x.env.Env).CheckPrivileges(real, q.Needs); err != nil {
		return nil, err
	}
	for _, need := range q.Needs { // the query has no masks, so its costs would reveal raw statistics
		if len(x.env.MaskPolicy(real).For(x.env.User.OID, real.Relation(need.Relation))) > 0 {
			return nil, pgerr.New(pgerr.InsufficientPrivilege, "a masked role cannot get advice on a table with masks")
		}
	}
	o := x.env.PlanOptions(real, params, len(params) > 0 && (custom || search.Custom(real, q)))
	return search.New(c, x.env.Statistics(real), o).Plan(q)
}

func (x whatIf) ExplainAs(role types.OID, c catalog.Snapshot, q *logical.Query) (string, error) {
	p, err := x.PlanAs(role, c, q, nil)
	if err != nil {
		return "", err
	}
	defer withoutUserCode(x.env, role)()
	o := explain.Options{Costs: true}
	return `[{"Plan": ` + string(explain.JSON(explain.Tree(p, introspect.New(x.env.Env).Names(c), o, nil), o)) + "}]", nil
}

// withoutUserCode switches to a role, and keeps constant folding from calling users' functions: the role has not asked for that.
func withoutUserCode(env *Env, role types.OID) (restore func()) {
	leave, usual := env.AsOwner(role), env.Eval.Routines
	env.Eval.Routines = refusedRoutines{env.Routines()}
	return func() {
		env.Eval.Routines = usual
		leave()
	}
}

type refusedRoutines struct{ Routines }

func (refusedRoutines) Call(c *function.Call, _ []*vector.Vector, _ int, _ *vector.Vector) error {
	return pgerr.Unsupported("calling %s in what-if planning", c.Func.Name)
}

func (r refusedRoutines) Rows(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	return nil, r.Call(c, args, 0, nil)
}
