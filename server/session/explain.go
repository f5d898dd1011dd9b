package session

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/server/client"
	"datapunk/server/setting"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// explainOptions are those of EXPLAIN, with what they imply.
type explainOptions struct {
	explain.Options
	summary  bool
	settings bool
	markup   func(json string) string // of a format that is not text: what it makes of JSON
	column   *types.Type              // of the answer
}

func readExplain(sql string, options []*pg.Node) (explainOptions, error) {
	o := explainOptions{Options: explain.Options{Costs: true}, column: types.Text}
	timing, summary := (*bool)(nil), (*bool)(nil)
	var only string
	for _, n := range options {
		d := n.GetDefElem()
		text := strings.ToLower(parser.ConstText(d.Arg))
		on, wrong := parser.OptionOn(d)
		switch d.Defname {
		case "analyze":
			o.Analyze = on
		case "verbose":
			o.Verbose = on
		case "costs":
			o.Costs = on
		case "buffers": // there are none: the counters are 0, and not shown as text
			o.Buffers = on
		case "wal":
			if o.WAL = on; on {
				only = "WAL"
			}
		case "settings":
			o.settings = on
		case "timing":
			timing = &on
			if on {
				only = "TIMING"
			}
		case "summary":
			summary = &on
		case "format":
			switch {
			case d.Arg == nil:
				return o, pgerr.Newf(pgerr.SyntaxError, "%s requires a parameter", d.Defname)
			}
			switch text {
			case "text":
				o.markup, o.column = nil, types.Text
			case "json":
				o.markup, o.column = func(json string) string { return json }, types.JSON
			case "xml":
				o.markup, o.column = explain.XML, types.XML
			case "yaml":
				o.markup, o.column = explain.YAML, types.Text
			default:
				return o, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized value for EXPLAIN option \"format\": \"%s\"", parser.ConstText(d.Arg)).At(parser.Position(sql, int(d.Location)))
			}
		default:
			return o, pgerr.Newf(pgerr.SyntaxError, "unrecognized EXPLAIN option \"%s\"", d.Defname).At(parser.Position(sql, int(d.Location)))
		}
		if wrong != nil && d.Defname != "format" {
			return o, wrong
		}
	}
	if only != "" && !o.Analyze {
		return o, pgerr.Newf(pgerr.InvalidParameterValue, "EXPLAIN option %s requires ANALYZE", only)
	}
	o.Timing, o.summary = o.Analyze, o.Analyze
	if timing != nil {
		o.Timing = *timing
	}
	if summary != nil {
		o.summary = *summary
	}
	return o, nil
}

// explainColumn is the result column of EXPLAIN.
func explainColumn(sql string, n *pg.ExplainStmt) client.Column {
	c := client.Column{Name: "QUERY PLAN", Type: types.Text, Mod: -1}
	if o, err := readExplain(sql, n.Options); err == nil {
		c.Type = o.column
	}
	return c
}

// explaining is one EXPLAIN.
type explaining struct {
	s *Session
	explainOptions
	wrong    error // of the options; what is wrong with the statement itself is said first
	answer   client.Column
	measures *measures
	wrap     wrapping
	shares   map[string]*shareWatch // by their orders
	start    datetime.Timestamp     // of the planning
	// told is the answer so far: for each statement its lines of text, or one element of a list in JSON.
	told [][]string
}

// explain runs EXPLAIN.
func (s *Session) explain(ctx context.Context, sql string, n *pg.ExplainStmt) error {
	e := &explaining{s: s, answer: explainColumn(sql, n), start: s.engine.Now()}
	e.explainOptions, e.wrong = readExplain(sql, n.Options)
	if e.measures = (&measures{timing: e.Timing}); e.Analyze {
		e.measures.now, e.wrap = s.engine.Now, e.measures.wrap
	}
	sql, node, err := s.executed(ctx, sql, selectInto(n.Query))
	if err != nil {
		return err
	}
	switch made := node.GetCreateTableAsStmt(); {
	case made == nil:
		err = e.query(ctx, sql, node, e.Analyze)
	case e.Analyze && e.wrong == nil:
		err = e.createAs(ctx, sql, made)
	default:
		err = e.unmade(ctx, sql, made)
	}
	if err != nil {
		return err
	}
	return e.say()
}

// executed gives the statement that an EXECUTE names and binds its parameters. Any other statement it gives as it is.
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
	tag, err := e.s.createAs(ctx, sql, n, filling{e.wrap, func(x *execution) error {
		filled := *x.plan // the rows go to the table as they would to a client
		filled.Root, filled.Command, shown = x.plan.Root.Inputs()[0], logical.Select, true
		return e.show(x, &filled, true)
	}})
	switch {
	case err != nil || shown:
		return err
	case !n.Into.SkipData: // the table was there
		e.planless(tag)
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
		e.told = nil
		e.planless(createAsTag(n))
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

// query explains what names no other statement and makes no table.
func (e *explaining) query(ctx context.Context, sql string, node *pg.Node, runs bool) error {
	of, params := e.s.takeBound()
	if n := node.GetDeclareCursorStmt(); n != nil {
		node, of.cursor = n.Query, true
	}
	switch refresh := node.GetRefreshMatViewStmt() != nil; {
	case refresh && e.wrong != nil:
		return e.wrong
	case refresh:
		e.planless("Utility Statement", "Utility statements have no plan structure")
		return nil
	case !parser.IsQuery(node):
		return pgerr.Unsupported("EXPLAIN of this statement")
	}
	of.sql, of.explained, of.idle, of.wrap = sql, e, !runs, e.wrap
	x, err := e.s.prepareIn(ctx, of, node, params)
	if err != nil {
		return err
	}
	defer x.close()
	if e.wrong != nil {
		return e.wrong
	}
	var rules ruled
	if x.ruled != nil {
		rules, x.ruled = *x.ruled, nil // what comes after it is shown, not just run
	}
	if !rules.replaced {
		if err := e.show(x, x.plan, runs); err != nil {
			return err
		}
	}
	if err := e.follow(ctx, of, x.catalog, rules.after, x.env.Params); err != nil {
		return err
	}
	if e.told == nil && e.markup == nil {
		e.planless("", "Query rewrites to nothing")
	}
	return nil
}

// follow explains the queries that rules have added to a statement.
func (e *explaining) follow(ctx context.Context, of *Prepared, snapshot catalog.Snapshot, list []*logical.Query, params []*vector.Vector) error {
	if e.wrong != nil {
		return e.wrong
	}
	for _, q := range list {
		if q.Silent { // even with ANALYZE nobody is notified
			e.planless("Notify", "NOTIFY")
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

// show adds p to the answer, which is a query's plan or a part of it. The query runs first if it is to.
func (e *explaining) show(x *execution, p *plan.Plan, runs bool) error {
	s, o := e.s, e.explainOptions
	planning, running := float64(x.planned-e.start)/1000, 0.0
	if runs {
		defer func(around *explaining) { s.explained = around }(s.explained)
		s.explained = e
		if err := drain(x); err != nil {
			return err
		}
		x.root.Close()
		running = float64(s.engine.Now()-x.planned) / 1000
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	o.Kept = func(a *plan.Append) []types.OID { return s.unpruned(snapshot, a, x.env.Params) }
	o.Below = func(n *plan.FileScan) *explain.Node { return e.share(x.catalog, n.Rows) }
	tree := explain.Tree(p, s.inspect().Names(snapshot), o.Options, e.measures.actual())
	if o.markup != nil {
		e.told = append(e.told, []string{explainJSON(tree, o, s.steering(o), planning, running)})
	} else {
		e.told = append(e.told, explainText(tree, o, s.steering(o), planning, running))
	}
	e.start = s.engine.Now()
	return nil
}

// planless adds a statement without a plan to the answer: lines of text, or in another format what it is.
func (e *explaining) planless(what string, lines ...string) {
	if e.markup != nil {
		lines = []string{`  "` + what + `"`}
	}
	e.told = append(e.told, lines)
}

// lines are the rows of the answer. As text, an empty one stands between two statements.
func (e *explaining) lines() (lines []string) {
	switch {
	case e.markup != nil && e.told == nil:
		return []string{e.markup("[\n]")}
	case e.markup != nil:
		return []string{e.markup("[\n" + strings.Join(slices.Concat(e.told...), ",\n") + "\n]")}
	}
	for i, one := range e.told {
		if i > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, one...)
	}
	return lines
}

// say sends the answer.
func (e *explaining) say() error {
	lines := e.lines()
	if err := e.s.results.Columns([]client.Column{e.answer}); err != nil || len(lines) == 0 {
		return err
	}
	v := vector.New(e.answer.Type, len(lines))
	for i, l := range lines {
		v.SetString(i, l)
	}
	return e.s.results.Batch(&vector.Batch{N: len(lines), Cols: []*vector.Vector{v}})
}

// steering lists the settings that PostgreSQL shows with plans and that are not at their
// defaults, if they are asked for.
func (s *Session) steering(o explainOptions) [][2]string {
	if !o.settings {
		return nil
	}
	var out [][2]string
	all := setting.All()
	for i := range all {
		d := &all[i]
		switch d.Name {
		case "work_mem", "hash_mem_multiplier", "temp_buffers", "search_path", "effective_io_concurrency", "max_parallel_workers", "max_parallel_workers_per_gather":
		default:
			if !tunesQueries(d.Name) {
				continue
			}
		}
		if s.Setting(d.Name) != d.Default {
			out = append(out, [2]string{d.Name, s.show(d)})
		}
	}
	return out
}

// tunesQueries tells the planner's settings.
func tunesQueries(name string) bool {
	return strings.HasPrefix(setting.Describe(name).Category, "Query Tuning")
}

// explainText is the answer in the format text. Times are in ms.
func explainText(tree *explain.Node, o explainOptions, settings [][2]string, planning, running float64) []string {
	lines := explain.Text(tree, o.Options)
	if len(settings) > 0 {
		text := make([]string, len(settings))
		for i, x := range settings {
			text[i] = x[0] + " = '" + x[1] + "'"
		}
		lines = append(lines, "Settings: "+strings.Join(text, ", "))
	}
	if o.summary {
		lines = append(lines, fmt.Sprintf("Planning Time: %.3f ms", planning))
	}
	if o.summary && o.Analyze {
		lines = append(lines, fmt.Sprintf("Execution Time: %.3f ms", running))
	}
	return lines
}

// explainJSON is the same as an element of a list in JSON.
func explainJSON(tree *explain.Node, o explainOptions, settings [][2]string, planning, running float64) string {
	var b strings.Builder
	b.WriteString("  {\n    \"Plan\": ")
	b.WriteString(string(explain.JSON(tree, o.Options)))
	number := func(name string, value float64) {
		b.WriteString(",\n    \"" + name + "\": " + string(explain.Decimal(value, 3)))
	}
	if o.settings {
		b.WriteString(",\n    \"Settings\": {")
		for i, x := range settings {
			text, _ := json.Marshal(x[1])
			b.WriteString(strings.Repeat(",", min(i, 1)) + "\n      \"" + x[0] + "\": " + string(text))
		}
		b.WriteString("\n    }")
	}
	if o.Buffers {
		b.WriteString(",\n    \"Planning\": {")
		for i, name := range explain.BufferCounters {
			b.WriteString(strings.Repeat(",", min(i, 1)) + "\n      \"" + name + "\": 0")
		}
		b.WriteString("\n    }")
	}
	if o.summary {
		number("Planning Time", planning)
	}
	if o.Analyze {
		b.WriteString(",\n    \"Triggers\": [\n    ]")
	}
	if o.summary && o.Analyze {
		number("Execution Time", running)
	}
	b.WriteString("\n  }")
	return b.String()
}
