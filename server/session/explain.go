package session

import (
	"context"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/server/cluster/distsql"
	"datapunk/server/command/explaincmd"
	"datapunk/server/pgwire/client"
	"datapunk/server/runtime/partitions"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// explaining is the state of one EXPLAIN statement.
type explaining struct {
	s *Session
	explaincmd.Output
	optionsErr error // an error in the options; errors in the statement itself take precedence
	answer     client.Column
	measures   *explaincmd.Instrumentation
	wrap       wrapping
	fragments  distsql.Explain
	start      datetime.Timestamp // of the planning
}

// explain runs EXPLAIN.
func (s *Session) explain(ctx context.Context, sql string, n *pg.ExplainStmt) error {
	e := &explaining{s: s, answer: explaincmd.Column(sql, n), start: s.engine.Now()}
	e.Options, e.optionsErr = explaincmd.ParseOptions(sql, n.Options)
	if e.ApplyLevel(s.format.Level); e.Buffers || e.WAL {
		e.Meter = s.meter()
	}
	e.StartPlanning()
	e.fragments.Options = e.Options.Options
	if e.measures = (&explaincmd.Instrumentation{Timing: e.Timing, Meter: e.Meter}); e.Analyze {
		e.measures.Now, e.wrap = s.engine.Now, e.measures.Wrap
	}
	sql, node, err := s.executed(ctx, sql, stmt.SelectInto(n.Query))
	if err != nil {
		return err
	}
	switch made := node.GetCreateTableAsStmt(); {
	case made == nil:
		err = e.query(ctx, sql, node, e.Analyze)
	case e.Analyze && e.optionsErr == nil:
		_, err = s.withDDLHooks(ctx, sql, node, func() (string, error) { return "", e.createAs(ctx, sql, made) })
	default:
		err = e.unmade(ctx, sql, made)
	}
	if err != nil {
		return err
	}
	return e.Send(s.results, e.answer)
}

// executed resolves an EXECUTE to its prepared statement, and binds the parameters. It returns any other statement unchanged.
func (s *Session) executed(ctx context.Context, sql string, node *pg.Node) (string, *pg.Node, error) {
	n := node.GetExecuteStmt()
	if n == nil {
		return sql, node, nil
	}
	p, values, err := s.executing(ctx, sql, n)
	if err != nil {
		return "", nil, err
	}
	s.bound = &Portal{prepared: p, params: values}
	return p.sql, p.statement.Node, nil
}

// createAs runs CREATE TABLE AS, and shows the plan of its query.
func (e *explaining) createAs(ctx context.Context, sql string, n *pg.CreateTableAsStmt) error {
	shown, around := false, e.s.bound
	tag, err := e.s.createAs(ctx, sql, n, filling{wrap: e.wrap, run: func(x *execution) error {
		filled := *x.plan // show only the query's plan, as if its rows went to a client
		filled.Root, filled.Command, shown = x.plan.Root.Inputs()[0], logical.Select, true
		return e.show(x, &filled, true)
	}})
	switch {
	case err != nil || shown:
		return err
	case !n.Into.SkipData: // the table already existed
		e.AddUtility(tag)
		return nil
	}
	e.s.bound = around
	return e.unfilled(ctx, sql, n)
}

// unmade explains a CREATE TABLE AS that does not run. One that would be skipped has no plan.
func (e *explaining) unmade(ctx context.Context, sql string, n *pg.CreateTableAsStmt) error {
	if err := e.unfilled(ctx, sql, n); err != nil || !n.IfNotExists {
		return err
	}
	snapshot, err := e.s.snapshot()
	if err != nil {
		return err
	}
	if ddlbind.New(e.s.binder(sql, snapshot, nil, false)).RelationExists(n.Into.Rel) {
		skipped := pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists, skipping", n.Into.Rel.Relname)
		skipped.Severity = "NOTICE"
		e.s.notice(skipped)
		e.Reset()
		e.AddUtility(stmt.CreateAsTag(n))
	}
	return nil
}

// unfilled shows the plan of the query of a CREATE TABLE AS, which does not run.
func (e *explaining) unfilled(ctx context.Context, sql string, n *pg.CreateTableAsStmt) error {
	sql, node, err := e.s.executed(ctx, sql, n.Query)
	if err != nil {
		return err
	}
	return e.query(ctx, sql, node, false)
}

// query explains any statement other than EXECUTE and CREATE TABLE AS.
func (e *explaining) query(ctx context.Context, sql string, node *pg.Node, runs bool) error {
	of, params := e.s.takeBound()
	if n := node.GetDeclareCursorStmt(); n != nil {
		node, of.cursor = n.Query, true
	}
	switch refresh := node.GetRefreshMatViewStmt() != nil; {
	case refresh && e.optionsErr != nil:
		return e.optionsErr
	case refresh:
		e.AddUtility("Utility Statement", "Utility statements have no plan structure")
		return nil
	case !parser.IsQuery(node):
		return pgerr.Unsupported("EXPLAIN of this statement")
	}
	of.sql, of.ownText, of.explained, of.idle, of.wrap = sql, sql, e, !runs, e.wrap
	if of.anyValues = e.Generic; e.Generic && len(params) == 0 && of.variables == nil {
		if _, err := e.s.analyzeQuery(of, node, nil); err != nil {
			return err
		}
		for _, t := range of.Params {
			params = append(params, vector.NullConst(t))
		}
	}
	x, err := e.s.prepareIn(ctx, of, node, params)
	if err != nil {
		return err
	}
	defer x.close()
	if e.optionsErr != nil {
		return e.optionsErr
	}
	var rules ruleActions
	if x.ruled != nil {
		rules, x.ruled = *x.ruled, nil // the rules' actions must be explained, not just run
	}
	if !rules.replaced {
		if err := e.show(x, x.plan, runs); err != nil {
			return err
		}
	}
	if err := e.follow(ctx, of, x.catalog, rules.after, x.env.Params); err != nil {
		return err
	}
	e.EndRewrite()
	return nil
}

// follow explains the queries that rules have added to a statement.
func (e *explaining) follow(ctx context.Context, of *Prepared, snapshot catalog.Snapshot, list []*logical.Query, params []*vector.Vector) error {
	if e.optionsErr != nil {
		return e.optionsErr
	}
	for _, q := range list {
		if q.Silent { // even with ANALYZE nobody is notified
			e.AddUtility("Notify", "NOTIFY")
			continue
		}
		x, err := e.s.planAs(ctx, of, snapshot, q, params, nil)
		if err != nil {
			return err
		}
		err = e.show(x, x.plan, !of.idle)
		x.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// show adds p, which is a query's plan or a part of it, to the output. If runs is set, it runs the query first.
func (e *explaining) show(x *execution, p *plan.Plan, runs bool) error {
	e.EndPlanning()
	if err := x.startAudit(!runs); err != nil {
		return err
	}
	s, o := e.s, e.Options
	planning, running := float64(x.planned-e.start)/1000, 0.0
	if runs {
		defer func(around *distsql.Explain) { s.explained = around }(s.explained)
		s.explained = &e.fragments
		if _, err := x.fetch(0, e.Receiver(x.env.Format, len(x.columns), s.engine.Now)); err != nil {
			return err
		}
		if !x.result.access.Hit() {
			x.root.Close()
		}
		if err := s.checks.EndStatement(); err != nil {
			return err
		}
		e.Triggers, running = x.triggers, float64(s.engine.Now()-x.planned)/1000
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	if !o.Generic {
		e.ResultCache = x.cacheStatus()
		o.Kept = func(a *plan.Append) []types.OID {
			return partitions.Unpruned(&s.envs.partitions, snapshot, a, x.env.Params)
		}
	}
	o.Below = func(n *plan.FileScan) *explain.Node {
		return s.distsql().ExplainFragment(&e.fragments, x.catalog, n.Rows)
	}
	tree := explain.Tree(p, s.inspect().Names(snapshot), o.Options, e.measures.Actual())
	if shipment, ok := x.root.(*distsql.Shipment); ok {
		shipment.Annotate(tree, time.Duration(running*float64(time.Millisecond)))
	}
	var settings [][2]string
	if o.Settings {
		settings = s.vars.ForExplain()
	}
	e.AddPlan(tree, settings, planning, running)
	e.StartPlanning()
	e.start = s.engine.Now()
	return nil
}
