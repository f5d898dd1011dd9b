package session

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/ext/engine/whatif"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

func (s *Session) usesInvisibleIndexes() bool { return s.Setting(whatif.UseInvisible) == "on" }

// assumedCatalog returns the catalog to plan with, which under EXPLAIN may have hypothetical indexes.
func (s *Session) assumedCatalog(of *Prepared, real catalog.Snapshot) (_ catalog.Snapshot, hypothetical bool) {
	if of.idle && of.explained != nil {
		if a, ok := s.extensions().states[whatif.StateName].(whatif.Assumptions); ok {
			if assumed := a.Apply(real); assumed != nil {
				return assumed, true
			}
		}
	}
	return real, false
}

// explainOnly returns an execution for a plan whose operators cannot be built.
func (s *Session) explainOnly(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) (*execution, error) {
	x, err := s.execute(ctx, snapshot, &plan.Plan{Root: &plan.Result{}}, params, nil)
	if err == nil {
		x.plan, x.planned, x.unreadable = p, s.engine.Now(), pgerr.Unsupported("executing a hypothetical plan")
	}
	return x, err
}

func (x extSession) TableStatistics(c catalog.Snapshot) stat.Source { return x.s.statistics(c) }

func (x extSession) IndexClauses(c catalog.Snapshot, index *desc.Relation) (string, error) {
	return x.s.inspect().Names(c).IndexClauses(index)
}

func (x extSession) BindIndexes(c catalog.Snapshot, sql string) ([]*logical.CreateIndex, error) {
	list, err := parser.Parse(sql)
	if err != nil {
		return nil, within(err, sql)
	}
	indexes := make([]*logical.CreateIndex, len(list))
	for i := range list {
		if n := list[i].Node.GetIndexStmt(); n != nil {
			if indexes[i], err = ddlbind.New(x.s.binder(sql, c, nil, false)).HypotheticalIndex(n); err != nil {
				return nil, within(err, sql)
			}
		}
	}
	return indexes, nil
}

func (x extSession) BindAs(role types.OID, searchPath string, c catalog.Snapshot, sql string) (*logical.Query, error) {
	list, err := parser.Parse(sql)
	if err != nil {
		return nil, err
	}
	if len(list) != 1 || !parser.IsQuery(list[0].Node) {
		return nil, pgerr.New(pgerr.SyntaxError, "expected one query")
	}
	defer x.s.withoutUserCode(role)()
	reset, err := x.s.vars.Override("search_path=" + searchPath)
	if err != nil {
		return nil, err
	}
	defer reset()
	inferring := x.s.binder(sql, c, nil, true)
	if _, err := inferring.Query(list[0].Node); err != nil {
		return nil, err
	}
	params, err := inferring.ParamTypes()
	if err != nil {
		return nil, err
	}
	return x.s.binder(sql, c, params, false).Query(list[0].Node)
}

func (x extSession) PlanAs(role types.OID, c catalog.Snapshot, q *logical.Query, params []*vector.Vector) (*plan.Plan, error) {
	real := c
	if assumed, ok := c.(*whatif.Catalog); ok {
		real = assumed.Snapshot
	}
	defer x.s.withoutUserCode(role)()
	if err := x.s.inspect().CheckPrivileges(real, q.Needs); err != nil {
		return nil, err
	}
	for _, need := range q.Needs { // the query has no masks, so its costs would reveal raw statistics
		if len(facade(x).MaskPolicy(real).For(x.s.user.OID, real.Relation(need.Relation))) > 0 {
			return nil, pgerr.New(pgerr.InsufficientPrivilege, "a masked role cannot get advice on a table with masks")
		}
	}
	o := x.s.planOptions(real, params, len(params) > 0 && search.Custom(real, q))
	return search.New(c, x.s.statistics(real), o).Plan(q)
}

// NodeContext is for work that outlives the statement.
func (x extSession) NodeContext() context.Context { return x.s.engine.Context }

// withoutUserCode switches to a role, and keeps constant folding from calling users' functions: the role has not asked for that.
func (s *Session) withoutUserCode(role types.OID) (restore func()) {
	leave, usual := s.forOwner(role), s.env.Routines
	s.env.Routines = refusedRoutines{&routines{s: s}}
	return func() {
		s.env.Routines = usual
		leave()
	}
}

type refusedRoutines struct{ *routines }

func (refusedRoutines) Call(c *function.Call, _ []*vector.Vector, _ int, _ *vector.Vector) error {
	return pgerr.Unsupported("calling %s in what-if planning", c.Func.Name)
}

func (r refusedRoutines) Rows(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	return nil, r.Call(c, args, 0, nil)
}
