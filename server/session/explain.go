package session

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/planner/explain"
	"datapunk/planner/plan"
	"datapunk/server/client"
	"datapunk/server/setting"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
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
		text := strings.ToLower(constText(d.Arg))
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
				return o, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized value for EXPLAIN option \"format\": \"%s\"", constText(d.Arg)).At(parser.Position(sql, int(d.Location)))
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

// explain runs EXPLAIN.
func (s *Session) explain(ctx context.Context, sql string, n *pg.ExplainStmt) error {
	o, wrong := readExplain(sql, n.Options)
	node, text := selectInto(n.Query), sql
	m := &measures{timing: o.Timing}
	var wrap wrapping
	if o.Analyze {
		m.now, wrap = s.engine.Now, m.wrap
	}
	start, runs, cursor := s.engine.Now(), o.Analyze, false
	execute := func() error { // the statement that EXECUTE names takes its place
		e := node.GetExecuteStmt()
		if e == nil {
			return nil
		}
		p, values, err := s.executing(ctx, text, e)
		if err == nil {
			node, text, s.bound = p.statement.Node, p.sql, &Portal{prepared: &Prepared{Params: p.Params}, params: values}
		}
		return err
	}
	if err := execute(); err != nil {
		return err
	}
	if q := node.GetCreateTableAsStmt(); q != nil {
		if o.Analyze && wrong == nil {
			shown, around := false, s.bound
			_, err := s.createAs(ctx, text, q, filling{wrap, func(x *execution) error {
				filled := *x.plan // the rows go to the table as they would to a client
				filled.Root, filled.Command, shown = x.plan.Root.Inputs()[0], logical.Select, true
				return s.showPlan(x, &filled, explainColumn(sql, n), o, m, start, true)
			}})
			if err != nil || shown {
				return err
			}
			if !q.Into.SkipData { // the table was there
				return s.results.Columns([]client.Column{explainColumn(sql, n)})
			}
			s.bound, runs = around, false
		}
		node = q.Query
		if err := execute(); err != nil {
			return err
		}
	}
	of, params := s.takeBound()
	if q := node.GetDeclareCursorStmt(); q != nil {
		node, cursor = q.Query, true
	}
	say := func(line string) error {
		v := vector.New(types.Text, 1)
		v.SetString(0, line)
		if err := s.results.Columns([]client.Column{explainColumn(sql, n)}); err != nil {
			return err
		}
		return s.results.Batch(&vector.Batch{N: 1, Cols: []*vector.Vector{v}})
	}
	if node.GetRefreshMatViewStmt() != nil {
		if wrong != nil {
			return wrong
		}
		return say("Utility statements have no plan structure")
	}
	if !parser.IsQuery(node) {
		return pgerr.Unsupported("EXPLAIN of this statement")
	}
	of.sql, of.explained, of.idle, of.cursor, of.wrap = text, true, !runs, cursor, wrap
	x, err := s.prepareIn(ctx, of, node, params)
	if err != nil {
		return err
	}
	defer x.close()
	if wrong != nil { // of a statement that is right by itself
		return wrong
	}
	if writes(x.plan.Command) && constant(x.plan.Root) {
		return say("Query rewrites to nothing")
	}
	return s.showPlan(x, x.plan, explainColumn(sql, n), o, m, start, runs)
}

// showPlan answers with p, which is a query's plan or a part of it. Planning has begun at start. The query runs first if it is to.
func (s *Session) showPlan(x *execution, p *plan.Plan, column client.Column, o explainOptions, m *measures, start datetime.Timestamp, runs bool) error {
	planning, running := x.planned-start, datetime.Timestamp(0)
	if runs {
		if err := drain(x); err != nil {
			return err
		}
		x.root.Close()
		running = s.engine.Now() - x.planned
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	o.Kept = func(a *plan.Append) []types.OID { return s.unpruned(snapshot, a, x.env.Params) }
	tree := explain.Tree(p, shown{s, snapshot}, o.Options, m.actual())
	var lines []string
	if o.markup != nil {
		lines = []string{o.markup(explainJSON(tree, o, s.steering(o), float64(planning)/1000, float64(running)/1000))}
	} else {
		lines = explain.Text(tree, o.Options)
		if list := s.steering(o); len(list) > 0 {
			text := make([]string, len(list))
			for i, x := range list {
				text[i] = x[0] + " = '" + x[1] + "'"
			}
			lines = append(lines, "Settings: "+strings.Join(text, ", "))
		}
		if o.summary {
			lines = append(lines, fmt.Sprintf("Planning Time: %.3f ms", float64(planning)/1000))
		}
		if o.summary && o.Analyze {
			lines = append(lines, fmt.Sprintf("Execution Time: %.3f ms", float64(running)/1000))
		}
	}
	if err := s.results.Columns([]client.Column{column}); err != nil {
		return err
	}
	v := vector.New(column.Type, len(lines))
	for i, l := range lines {
		v.SetString(i, l)
	}
	return s.results.Batch(&vector.Batch{N: len(lines), Cols: []*vector.Vector{v}})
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
			if !strings.HasPrefix(setting.Describe(d.Name).Category, "Query Tuning") {
				continue
			}
		}
		if s.Setting(d.Name) != d.Default {
			out = append(out, [2]string{d.Name, s.show(d)})
		}
	}
	return out
}

func explainJSON(tree *explain.Node, o explainOptions, settings [][2]string, planning, running float64) string {
	var b strings.Builder
	b.WriteString("[\n  {\n    \"Plan\": ")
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
	b.WriteString("\n  }\n]")
	return b.String()
}
