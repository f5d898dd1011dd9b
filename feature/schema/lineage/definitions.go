package lineage

import (
	"context"
	"fmt"
	"maps"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/routine"
	"datapunk/sql/stmt"
	"datapunk/types"
)

// definitions binds views, routines and statements to derive their lineage. It works in a dry run with the caller's role and search
// path, so it takes no locks and calls no user's code.
type definitions struct {
	session    ext.Session
	catalog    catalog.Snapshot
	visible    visible.To
	run        dryrun.Session
	names      *bind.Binder // for the names of types
	registry   *function.Registry
	routines   map[types.OID]*analysis
	triggers   map[types.OID][]*desc.TriggerDef // by function
	members    map[desc.ID]bool                 // of extensions
	problems   []string
	integrated []integration
}

// analysis is the lineage of a definition.
type analysis struct {
	flows flows
	uses  map[node]bool
}

func newAnalysis() *analysis { return &analysis{flows{}, map[node]bool{}} }

// include adds the writes and uses of a statement.
func (a *analysis) include(t *tracer) {
	for to, from := range t.writes {
		a.flows.add(to, from, identity)
	}
	maps.Copy(a.uses, t.uses)
}

// deliver records that a result becomes the columns and rows of a dataset.
func (a *analysis) deliver(r *result, dataset node) {
	a.flows.add(dataset, r.rows, identity)
	for i, column := range r.columns {
		dataset.Column = int16(i + 1)
		a.flows.add(dataset, column, identity)
	}
}

// withDefinitions calls fn with the definitions of the session's database.
func withDefinitions[T any](s ext.Session, fn func(*definitions) (T, error)) (result T, err error) {
	d := &definitions{session: s, routines: map[types.OID]*analysis{}, triggers: map[types.OID][]*desc.TriggerDef{}, members: map[desc.ID]bool{}}
	if d.catalog, err = s.Catalog(); err != nil {
		return result, err
	}
	if d.run, err = dryrun.Open(s); err != nil {
		return result, err
	}
	defer d.run.Close()
	b, err := d.run.Binder("")
	if err != nil {
		return result, err
	}
	d.names, d.registry, d.visible = b, b.Functions, visible.To{Catalog: d.catalog, Role: s.User().OID}
	for o := range d.catalog.All(desc.ClassTrigger) {
		if t := o.(*desc.TriggerDef); t.Parent == 0 {
			d.triggers[t.Function] = append(d.triggers[t.Function], t)
		}
	}
	for o := range d.catalog.All(desc.ClassExtension) {
		for _, member := range o.(*desc.Extension).Members {
			d.members[member] = true
		}
	}
	if result, err = fn(d); s.Context().Err() != nil {
		return result, context.Cause(s.Context())
	}
	d.warnOfProblems()
	return result, err
}

// incomplete notes that the lineage of an object is missing, in whole or in part.
func (d *definitions) incomplete(object string, err error) {
	d.problems = append(d.problems, object+": "+pgerr.Of(err).Message)
}

func (d *definitions) warnOfProblems() {
	const listed = 10
	if n := len(d.problems); n > 0 {
		d.session.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Message: fmt.Sprintf("definitions that could not be analyzed in full: %d", n),
			Detail: strings.Join(d.problems[:min(n, listed)], "\n")})
	}
}

// view returns the flows into a view or materialized view.
func (d *definitions) view(r *desc.Relation) (flows, error) {
	b, err := d.run.Binder("")
	if err != nil {
		return nil, err
	}
	b.Unchecked() // edges are filtered afterwards
	q, err := b.View(r)
	if err != nil {
		return nil, err
	}
	out, err := newTracer(d.catalog).statement(q)
	if err != nil {
		return nil, err
	}
	a := newAnalysis()
	a.deliver(out, columnNode(d.catalog, r, 0))
	return a.flows, nil
}

// generated returns the flows into a table's generated columns.
func (d *definitions) generated(r *desc.Relation) (flows, error) {
	f := flows{}
	for i := range r.Columns {
		if c := &r.Columns[i]; !c.Generated || c.Dropped {
			continue
		}
		b, err := d.run.Binder("")
		if err != nil {
			return nil, err
		}
		b.Unchecked()
		var row []logical.Col
		d.eachColumn(r, func(n node, c *desc.Column) {
			row = append(row, logical.Col{ID: b.NewColumn(), Name: c.Name, Type: d.catalog.Type(c.Type), Mod: c.Mod, Collation: c.Collation, Number: n.Column, Of: r.OID})
		})
		e, err := b.Stored(r.Columns[i].Default, row)
		if err != nil {
			return nil, err
		}
		s := scope{newTracer(d.catalog), &logical.Query{}, sources{}}
		s.relation(r, row)
		f.add(columnNode(d.catalog, r, int16(i+1)), s.value(e), identity)
	}
	return f, nil
}

// script adds the lineage of the statements of a text, and returns the result of the last, or nil. prepare may adjust their binders
// and tracers.
func (d *definitions) script(a *analysis, sql string, prepare func(*bind.Options, *tracer)) (last *result, err error) {
	sql, list, err := d.run.Parse(sql)
	for i := 0; err == nil && i < len(list); i++ {
		last, err = d.statement(a, sql, list[i].Node, prepare)
	}
	return last, err
}

// statement adds the lineage of one statement, and returns its result if it has one.
func (d *definitions) statement(a *analysis, sql string, n *pg.Node, prepare func(*bind.Options, *tracer)) (*result, error) {
	b, err := d.run.Binder(sql)
	if err != nil {
		return nil, err
	}
	t, options := newTracer(d.catalog), b.Options
	if options.Infer = true; prepare != nil {
		prepare(&options, t)
	}
	b = bind.New(sql, options)
	if view := n.GetViewStmt(); view != nil {
		n = view.Query
	} else if n = stmt.SelectInto(n); stmt.InnerQuery(n) != nil {
		n = stmt.InnerQuery(n)
	}
	if !parser.IsQuery(n) {
		return nil, d.utility(a, b, n)
	}
	q, err := b.Query(n)
	if err != nil {
		return nil, err
	}
	out, err := t.statement(q)
	a.include(t)
	return out, err
}

// utility adds what the commands that are common in jobs use.
func (d *definitions) utility(a *analysis, b *bind.Binder, n *pg.Node) error {
	var names []*pg.RangeVar
	switch n := n.Node.(type) {
	case *pg.Node_CallStmt:
		if builtin, err := b.BuiltinProcedure(n.CallStmt); builtin != nil || err != nil {
			return err
		}
		call, err := b.CallStatement(n.CallStmt)
		if err == nil {
			a.uses[node{Class: routineClass, OID: call.Func.OID}] = true
		}
		return err
	case *pg.Node_DoStmt:
		for _, arg := range n.DoStmt.Args {
			if body := arg.GetDefElem(); body.Defname == "as" {
				return d.plpgsql(a, &function.Func{Source: body.Arg.GetString_().GetSval(), Kind: function.Procedure, Language: routine.PLpgSQL,
					Return: types.VoidType, Volatility: function.Volatile}, nil)
			}
		}
	case *pg.Node_RefreshMatViewStmt:
		names = append(names, n.RefreshMatViewStmt.Relation)
	case *pg.Node_TruncateStmt:
		for _, r := range n.TruncateStmt.Relations {
			names = append(names, r.GetRangeVar())
		}
	case *pg.Node_VacuumStmt:
		for _, r := range n.VacuumStmt.Rels {
			names = append(names, r.GetVacuumRelation().Relation)
		}
	}
	for _, name := range names {
		r, err := b.Named(name)
		if err != nil {
			return err
		}
		a.uses[columnNode(d.catalog, r, 0)] = true
	}
	return nil
}
