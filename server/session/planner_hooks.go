package session

import (
	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/planner/cost"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/auth/login"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
)

// search plans a query through the planner hooks.
func (s *Session) search(of *Prepared, snapshot catalog.Snapshot, query *logical.Query, o search.Options) (*plan.Plan, error) {
	hooks := s.current().hooks.Planners
	if len(hooks) == 0 {
		return search.New(snapshot, s.statistics(snapshot), o).Plan(query)
	}
	planner, session := s.standardPlanner(o), &planningSession{s.extensions(), o, of.statement}
	for _, hook := range hooks {
		next := planner
		planner = func(p ext.Planning) (*plan.Plan, error) { return hook.Plan(session, p, next) }
	}
	return planner(ext.Planning{Text: of.text(), Query: query, Catalog: snapshot, Hints: o.Hints, Explained: of.explained != nil,
		ExplainOnly: of.idle, Nested: s.calls.Inside(), Client: s.kind == login.ClientBackend && !s.newest && !s.unforced,
		ByRole: (s.kind == login.ClientBackend || s.kind == login.BackgroundWorker) && !of.internal})
}

func (s *Session) standardPlanner(given search.Options) ext.Planner {
	return func(p ext.Planning) (*plan.Plan, error) {
		o := given
		o.Hints, o.RowFactor, o.LeafName = p.Hints, p.RowFactor, p.LeafName
		made, err := search.New(p.Catalog, s.statistics(p.Catalog), o).Plan(p.Query)
		if err == nil && given.Hints == nil {
			made.Asked = nil // only a user's hints steer the execution
		}
		return made, err
	}
}

// planningSession is the ext.Session of planner hooks.
type planningSession struct {
	*extensions
	options   search.Options
	statement *parser.Statement
}

// Parsed returns the statement that is being planned, or nil if only its text is known.
func (x *planningSession) Parsed() *parser.Statement { return x.statement }

// DefaultCosts reports whether the settings that scale costs have their default values.
func (x *planningSession) DefaultCosts() bool { return *x.options.Costs == *cost.New(cost.Defaults) }

// PlanWithDefaults plans without hints, with the default costs, and with the methods enabled that would otherwise be penalized.
func (x *planningSession) PlanWithDefaults(p ext.Planning) (*plan.Plan, error) {
	o := x.options
	o.NoSeqScan, o.NoSort, o.NoNestLoop, o.NoHashJoin, o.NoMergeJoin = false, false, false, false, false
	o.Costs, o.Rewritten, p.Hints = nil, nil, nil
	return x.s.standardPlanner(o)(p)
}

// text returns the statement without others that were sent with it, or "" if that is unknown.
func (p *Prepared) text() string {
	if p.statement != nil && p.statement.Text != "" {
		return p.statement.Text
	}
	return p.ownText
}
