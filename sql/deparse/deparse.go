// Package deparse prints bound expressions and queries as SQL, in one of two forms.
//
// The stored form is what the catalog keeps for defaults, checks, index expressions and views. Every name in it is a token
// (catalog/token), so it survives renames. Operators are parenthesized and all casts are written, so sql/bind reads it back as
// the same tree. The shown form is for users: it has the current names and the layout of PostgreSQL's pg_get_viewdef and
// related functions.
package deparse

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
)

// Names gives the names of objects for the shown form.
type Names interface {
	// Relation is qualified where the search path does not find it.
	Relation(*desc.Relation) string
	Type(t *types.Type, mod int32) string
	// Function is qualified where the search path does not find it.
	Function(*function.Func) string
	// Collation is qualified where the search path does not find it.
	Collation(types.OID) string
	// Operator returns an operator's symbol.
	Operator(types.OID) string
	// Format returns the context for printing constants.
	Format() *format.Context
}

// DomainValue is the name of the column that stands for the value in a domain's checks.
const DomainValue = "VALUE"

// Stored prints an expression in stored form; column gives the number of a column.
func Stored(e expr.Expr, column func(expr.ColumnID) (int16, bool)) (string, error) {
	p := &printer{numbers: column, columns: map[expr.ColumnID]string{}}
	p.expr(e, true)
	return p.out.String(), p.err
}

// Meaning returns a canonical text for an expression, or "" if it has none. Two expressions of one query with equal texts are
// equivalent, even if their subqueries are different objects.
func Meaning(e expr.Expr) string {
	p := newPrinter(nil, false)
	p.free = true
	if p.expr(e, true); p.err != nil {
		return ""
	}
	return p.out.String()
}

// StoredQuery prints a query in stored form, and lists the relations and columns it
// needs.
func StoredQuery(q *logical.Query) (string, []desc.Need, error) {
	p := newPrinter(nil, false)
	p.statement(q)
	for _, id := range desc.MentionedParts(p.out.String()) {
		p.need(id)
	}
	return p.out.String(), p.needs, p.err
}

// Show prints expressions over one relation's columns, with commas between them; column names each column.
func Show(list []expr.Expr, column func(expr.ColumnID) string, names Names, layout function.Layout) (string, error) {
	p := newPrinter(names, layout&function.Pretty != 0)
	p.indent = layout&function.Lines != 0
	p.named = column
	for i, e := range list {
		if i > 0 {
			p.write(", ")
		}
		p.expr(e, false)
	}
	return p.out.String(), p.err
}

// ShowRows prints the condition of a trigger, over the columns of named rows: bare has each column's name, and
// columns that with the row's before it.
func ShowRows(e expr.Expr, columns, bare map[expr.ColumnID]string, names Names, pretty bool) (string, error) {
	p := newPrinter(names, pretty)
	p.indent, p.level = true, step
	p.columns, p.bareNames = columns, bare
	p.expr(e, false)
	return p.out.String(), p.err
}

// ShowPolicy prints a policy's expression. Its table's columns are qualified only within subqueries.
func ShowPolicy(e expr.Expr, t *logical.TableRef, names Names, pretty bool) (string, error) {
	p := newPrinter(names, pretty)
	p.indent, p.used[t.Alias] = true, true
	own := map[expr.ColumnID]string{}
	for _, c := range t.Cols {
		name := p.targetColumn(t.Relation, c)
		own[c.ID], p.bareNames[c.ID], p.columns[c.ID] = name, name, p.ident(t.Alias)+"."+p.ident(name)
	}
	p.named = func(id expr.ColumnID) string { return own[id] }
	p.expr(e, false)
	return p.out.String(), p.err
}

// ShowQuery prints a view's query; columns are the names of its output.
func ShowQuery(q *logical.Query, columns []string, names Names, pretty bool) (string, error) {
	p := newPrinter(names, pretty)
	p.indent = true
	if !p.has(compat.ViewColumnsUnqualified) {
		p.used["old"], p.used["new"] = true, true // the rule's own, as in PostgreSQL 15
	} else if singleSource(q) {
		p.unqualified = &unqualifiedView{query: q, columns: columns}
	}
	p.query(q, columns, true)
	return p.out.String(), p.err
}

// ShowBound prints a bound statement, for debugging the binder and the planner. If open is set, it expands views. Columns of
// enclosing queries are qualified by "outer".
func ShowBound(q *logical.Query, names Names, open bool) (string, error) {
	p := newPrinter(names, true)
	p.indent, p.loose, p.opened = true, true, open
	p.statement(q)
	return strings.TrimLeft(p.out.String(), " "), p.err
}

// Parameters describes the parameters of the function whose body contains a query.
type Parameters struct {
	Function string
	Names    []string // of $1, $2 …
}

// ShowBody prints a query of a function's body.
func ShowBody(q *logical.Query, of *Parameters, names Names) (string, error) {
	p := newPrinter(names, false)
	p.indent, p.level, p.parameters = true, 1, of
	p.side = true // the function gives the columns their types
	if q.Change != nil {
		p.statement(q)
	} else {
		p.query(q, nil, false)
	}
	return p.out.String(), p.err
}

// ShowReturn prints the expression of a function's body.
func ShowReturn(e expr.Expr, of *Parameters, names Names) (string, error) {
	p := newPrinter(names, false)
	p.parameters = of
	p.expr(e, false)
	return p.out.String(), p.err
}

// ShowPlanned prints an expression of a plan; columns has the text of each column, and
// subplan names a subquery that the plan runs apart.
func ShowPlanned(e expr.Expr, columns map[expr.ColumnID]string, subplan func(*expr.Subquery) string, names Names) string {
	p := newPrinter(names, false)
	p.columns, p.subplan = columns, subplan
	p.expr(e, true)
	return p.out.String()
}

// printer prints in stored form without names, else in shown form.
type printer struct {
	out    strings.Builder
	err    error
	names  Names // nil: stored form
	pretty bool  // leave out parentheses that precedence makes needless
	indent bool  // lay out in lines
	level  int   // indentation
	loose  bool  // a part of a query may be printed without those around it
	opened bool  // views are printed as their queries

	numbers    func(expr.ColumnID) (int16, bool) // of the one relation, in a stored expression
	named      func(expr.ColumnID) string        // likewise, in a shown one
	bareNames  map[expr.ColumnID]string          // each column without its table
	columns    map[expr.ColumnID]string          // how each column of the FROM items around prints
	merged     map[expr.Expr]string              // values of USING columns that are no plain column
	bareMerged map[expr.Expr]string              // each without the name before it
	usingAlias map[*logical.Join]string          // in stored form
	joins      int                               // that have one
	shapes     map[logical.FromItem]*shape       // how columns are named, in shown form
	behind     map[*logical.Join]*behind
	outward    map[expr.ColumnID]expr.Expr // of the queries around
	used       map[string]bool             // aliases of the queries around
	alias      map[logical.FromItem]string
	ctes       map[*logical.CTE]string
	windows    []logical.WindowSpec        // of the nearest query
	value      []expr.Expr                 // operands of the CASEs around
	free       bool                        // columns of the queries around print by their IDs
	side       bool                        // the next query is one side of a set operation, which gives its columns their types
	sources    map[expr.ColumnID]desc.ID   // the relation\'s column that a column is
	subplan    func(*expr.Subquery) string // of a plan's expressions, else nil
	needs      []desc.Need

	parameters *Parameters // of the function around, or nil
	beside     bool        // a FROM is around: parameters are qualified

	unqualified *unqualifiedView // nil where columns are qualified
}

func newPrinter(names Names, pretty bool) *printer {
	return &printer{names: names, pretty: pretty, bareNames: map[expr.ColumnID]string{}, sources: map[expr.ColumnID]desc.ID{}, columns: map[expr.ColumnID]string{}, merged: map[expr.Expr]string{}, bareMerged: map[expr.Expr]string{}, usingAlias: map[*logical.Join]string{}, shapes: map[logical.FromItem]*shape{}, behind: map[*logical.Join]*behind{},
		outward: map[expr.ColumnID]expr.Expr{}, used: map[string]bool{}, alias: map[logical.FromItem]string{}, ctes: map[*logical.CTE]string{}}
}

func (p *printer) stored() bool { return p.names == nil }

// ident spells a name. The stored form is the same under all settings.
func (p *printer) ident(name string) string {
	if p.stored() {
		return format.QuoteIdent(name)
	}
	return p.names.Format().Quoting().Ident(name)
}

func (p *printer) write(parts ...string) {
	for _, s := range parts {
		p.out.WriteString(s)
	}
}

func (p *printer) fail(what string, args ...any) {
	if p.err == nil {
		p.err = pgerr.Unsupported("storing "+what, args...)
	}
}

// need records a dependency of a stored query, without duplicates.
func (p *printer) need(on desc.ID) {
	if slices.ContainsFunc(p.needs, func(n desc.Need) bool { return n.On == on }) {
		return
	}
	p.needs = append(p.needs, desc.Need{On: on})
}

// Literal quotes a string, for standard_conforming_strings.
func Literal(s string) string {
	return "'" + strings.ReplaceAll(s, "'", "''") + "'"
}

// The indentations of a query's layout.
const (
	step      = 8
	joinStep  = 4
	itemStep  = 4
	levelsTop = 40
)

// keyword starts a clause, on a new line if the layout has lines.
func (p *printer) keyword(word string, before, after, plus int) {
	if !p.indent {
		p.write(word)
		return
	}
	p.level += before
	p.trim()
	n := max(p.level, 0)
	if p.level >= levelsTop {
		n = (levelsTop + (p.level-levelsTop)/(step/2)) % levelsTop
	}
	p.write("\n", strings.Repeat(" ", n+plus), word)
	p.level = max(p.level+after, 0)
}

// trim takes the spaces off the end.
func (p *printer) trim() {
	text := p.out.String()
	if cut := strings.TrimRight(text, " "); len(cut) < len(text) {
		p.out.Reset()
		p.out.WriteString(cut)
	}
}

// apart returns what fn prints, without adding it to the output.
func (p *printer) apart(fn func()) string {
	saved := p.out
	p.out = strings.Builder{}
	fn()
	text := p.out.String()
	p.out = saved
	return text
}
