package deparse

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
)

// nested prints a subquery, whose aliases must differ from those of the enclosing queries.
func (p *printer) nested(q *logical.Query, columns []string, named bool) {
	defer func(outer *unqualifiedView) { p.unqualified = outer }(p.unqualified)
	p.unqualified = nil
	used, level, windows, beside := maps.Clone(p.used), p.level, p.windows, p.beside
	if q.Change != nil {
		p.statement(q)
	} else {
		p.query(q, columns, named)
	}
	p.used, p.level, p.windows, p.beside = used, level, windows, beside
}

// query prints a query. columns renames its output. If named is set, an output without a name of its own gets the alias
// "?column?".
func (p *printer) query(q *logical.Query, columns []string, named bool) {
	if q.Command != logical.Select && q.Command != logical.Values {
		p.fail("data-modifying statements")
		return
	}
	beside := p.beside
	p.beside = beside || len(q.From) > 0 || q.SetOp != nil
	defer func() { p.beside = beside }()
	p.nameFrom(q)
	for _, o := range q.Outward {
		p.outward[o.ID] = o.Aggregate
	}
	side := p.side
	p.side = false
	p.with(q)
	p.side = side
	if q.SetOp != nil {
		p.setOp(q, columns, named)
	} else {
		p.selectOnly(q, columns, named)
	}
	p.orderBy(q)
	if q.Offset != nil {
		p.keyword(" OFFSET ", -step, step, 0)
		p.expr(q.Offset, false)
	}
	if q.Limit != nil {
		if q.WithTies {
			p.keyword(" FETCH FIRST ", -step, step, 0)
			p.write("(")
			p.expr(q.Limit, false)
			p.write(") ROWS WITH TIES")
		} else {
			p.keyword(" LIMIT ", -step, step, 0)
			if expr.IsNullConst(q.Limit) {
				p.write("ALL")
			} else {
				p.expr(q.Limit, false)
			}
		}
	} else if q.LimitAll {
		p.keyword(" LIMIT ALL", -step, step, 0)
	}
	p.locking(q)
}

func (p *printer) with(q *logical.Query) {
	if len(q.CTEs) == 0 {
		return
	}
	if p.indent {
		p.level += step
		p.write(" ")
	}
	p.write("WITH ")
	for _, c := range q.CTEs {
		if c.Recursive {
			p.write("RECURSIVE ")
			break
		}
	}
	for i, c := range q.CTEs {
		if i > 0 {
			p.write(", ")
		}
		p.ctes[c] = c.Name
		p.write(p.ident(c.Name))
		query, cols := c.Query, c.Cols
		if t := c.Trail; t != nil {
			written, op := *c.Query, *c.Query.SetOp
			op.Left, op.Right = t.Left, t.Right
			written.SetOp, written.Targets = &op, c.Query.Targets[:t.Own]
			query, cols = &written, c.Cols[:t.Own]
		}
		if c.ColAlias {
			p.colNames(cols)
		}
		p.write(" AS ", map[int8]string{1: "MATERIALIZED ", -1: "NOT MATERIALIZED "}[c.Materialized], "(")
		if p.indent {
			p.keyword("", 0, 0, 0)
		}
		p.nested(query, nil, true)
		if p.indent {
			p.keyword("", 0, 0, 0)
		}
		p.write(")")
		p.trail(c.Trail)
	}
	if p.indent {
		p.level -= step
		p.keyword("", 0, 0, 0)
	} else {
		p.write(" ")
	}
}

// trail prints SEARCH and CYCLE.
func (p *printer) trail(t *logical.SearchCycleColumns) {
	if t == nil {
		return
	}
	quoted := func(list []string) string {
		return textutil.Commas(list, p.ident)
	}
	if s := t.Search; s != nil {
		p.write(" SEARCH ", map[bool]string{false: "DEPTH", true: "BREADTH"}[s.Breadth], " FIRST BY ", quoted(s.By), " SET ", p.ident(s.Set))
	}
	if c := t.Cycle; c != nil {
		p.write(" CYCLE ", quoted(c.By), " SET ", p.ident(c.Mark))
		if !expr.Equal(c.Value, expr.NewConst(types.BoolType, true)) || !expr.Equal(c.Default, expr.NewConst(types.BoolType, false)) {
			p.write(" TO ")
			p.mark(c.Value)
			p.write(" DEFAULT ")
			p.mark(c.Default)
		}
		p.write(" USING ", p.ident(c.Path))
	}
}

// mark prints a constant of CYCLE, where the grammar takes no cast.
func (p *printer) mark(e expr.Expr) {
	if c, ok := e.(*expr.Const); ok && p.stored() && !c.Value.Null(0) {
		p.write(token.Type.Text(c.T.OID), " ", Literal(string(format.AppendText(nil, storedFormat, c.Value, 0))))
		return
	}
	p.expr(e, false)
}

func (p *printer) selectOnly(q *logical.Query, columns []string, named bool) {
	if p.indent {
		p.level += step
		p.write(" ")
	}
	if q.Rows != nil {
		p.values(q, columns)
		return
	}
	p.windows = q.Windows
	p.write("SELECT")
	if q.Distinct || len(q.On) > 0 {
		p.write(" DISTINCT")
		if len(q.On) > 0 && !q.OnAll {
			p.write(" ON (")
			on := sliceutil.Map(q.On, func(e expr.Expr) expr.Expr { return ofTarget(q, e) })
			p.keys(on)
			p.write(")")
		}
	}
	p.targets(q, columns, named)
	p.from(q)
	if q.Where != nil {
		p.keyword(" WHERE ", -step, step, 1)
		p.expr(q.Where, false)
	}
	p.groupBy(q)
	if q.Having != nil {
		p.keyword(" HAVING ", -step, step, 0)
		p.expr(q.Having, false)
	}
	p.windowClause(q)
}

// ofTarget is the expression of the output column that e names, or e itself.
func ofTarget(q *logical.Query, e expr.Expr) expr.Expr {
	if c, ok := e.(*expr.Column); ok {
		for _, t := range q.Targets {
			if t.ID == c.ID {
				return t.Expr
			}
		}
	}
	return e
}

// values prints VALUES, in a SELECT where its columns have other names.
func (p *printer) values(q *logical.Query, columns []string) {
	renamed := false
	for i, name := range columns {
		renamed = renamed || name != "column"+number(i+1)
	}
	if !renamed {
		p.write("VALUES ")
		p.rows(q.AllRows())
		return
	}
	p.write("SELECT ")
	for i, name := range columns {
		if i > 0 {
			p.write(", ")
			p.keyword("", -step, step, itemStep)
		}
		p.writeIf(p.unqualified == nil, `"*VALUES*".`)
		p.write(p.ident("column"+number(i+1)), " AS ", p.ident(name))
	}
	p.keyword(" FROM ", -step, step, 2)
	p.write("(VALUES ")
	p.rows(q.AllRows())
	p.write(`) "*VALUES*"`)
}

func (p *printer) rows(rows [][]expr.Expr) {
	for i, r := range rows {
		if i > 0 {
			p.write(", ")
		}
		p.write("(")
		for k, e := range r {
			if k > 0 {
				p.write(",")
			}
			p.given(e)
		}
		p.write(")")
	}
}

// given prints a value in VALUES, which may be DEFAULT in an INSERT.
func (p *printer) given(e expr.Expr) {
	if _, is := e.(*expr.Default); is {
		p.write("DEFAULT")
		return
	}
	p.alone(e, false)
}

func (p *printer) targets(q *logical.Query, columns []string, named bool) {
	side := p.side
	p.side = false
	sep, several, n := " ", false, 0
	for _, t := range q.Targets {
		if t.Junk {
			continue
		}
		n++
		p.write(sep)
		sep = ", "
		text := p.apart(func() { p.target(t, n, columns, named, side) })
		multiline := false
		if p.indent {
			lead := len(text) > 0 && text[0] == '\n'
			if lead {
				p.trim()
			} else if n > 1 {
				p.keyword("", -step, step, itemStep)
			}
			for i := 1; i < len(text); i++ {
				multiline = multiline || text[i] == '\n'
			}
		}
		several = several || multiline
		p.write(text)
	}
}

// target prints an output column. side says that a set operation determines its type.
func (p *printer) target(t logical.Target, n int, columns []string, named, side bool) {
	name := t.Name
	if n <= len(columns) {
		name = columns[n-1]
	}
	e := t.Expr
	for c, ok := e.(*expr.Call); ok && c.Func != nil && c.Func.Internal; c, ok = e.(*expr.Call) {
		e = c.Args[0]
	}
	if side {
		e = p.withoutImplied(e)
	}
	p.alone(e, true)
	shown := ""
	if merged, ok := p.bareMerged[e]; ok && !p.stored() {
		shown = merged
	} else if c, ok := e.(*expr.Column); ok && !p.stored() && (p.outward[c.ID] == nil || p.loose) {
		shown = p.bare(c)
	} else if !named && !p.stored() {
		shown = "?column?"
	}
	if name != shown && !(p.loose && name == "") {
		p.write(" AS ", p.ident(name))
	}
}

// withoutImplied takes the implied casts off an expression.
func (p *printer) withoutImplied(e expr.Expr) expr.Expr {
	for {
		if _, merged := p.merged[e]; merged || expr.ImplicitCastArg(e) == nil {
			return e
		}
		e = expr.ImplicitCastArg(e)
	}
}

// bare is a column's name as printed, without its table.
func (p *printer) bare(c *expr.Column) string {
	if name, ok := p.bareNames[c.ID]; ok {
		return name
	}
	return c.Name
}

// key prints an expression of ORDER BY or GROUP BY: a call in parentheses, so that it
// cannot be taken for a column's name or number.
func (p *printer) key(e expr.Expr) {
	paren := p.pretty
	switch n := e.(type) {
	case *expr.Column:
		if p.needsPrefix(n) {
			p.write(p.columns[n.ID])
			return
		}
		paren = false
	case *expr.JSON:
		paren = paren || !p.stored() && n.Op > expr.JSONValue && n.Op != expr.IsJSON
	case *expr.Row:
		paren = paren && p.whole(n) == ""
	case *expr.Const:
		p.constant(n, false)
		if !p.stored() {
			p.write("::", p.names.Type(n.T, n.M)) // else it is a column's number
		}
		return
	case *expr.Call:
		if n.Func != nil && n.Func.Internal {
			p.key(n.Args[0])
			return
		}
		paren = paren || n.Operator == 0 && n.Form != expr.AsKeyword
	case *expr.Aggregate, *expr.Window:
		paren = true
	}
	if _, merged := p.merged[e]; merged {
		paren = false
	}
	if paren {
		p.write("(")
	}
	p.expr(e, true)
	if paren {
		p.write(")")
	}
}

func (p *printer) keys(list []expr.Expr) {
	for i, e := range list {
		if i > 0 {
			p.write(", ")
		}
		p.key(e)
	}
}

func (p *printer) groupBy(q *logical.Query) {
	if len(q.GroupBy) == 0 && len(q.Sets) == 0 {
		return
	}
	for _, key := range q.Keys {
		p.need(desc.ID{Class: desc.ClassConstraint, OID: key})
	}
	if v := p.unqualified; v != nil {
		v.grouping = true
		defer func() { v.grouping = false }()
	}
	p.keyword(" GROUP BY ", -step, step, 1)
	if q.Sets == nil {
		p.keys(q.GroupBy)
		return
	}
	if q.GroupDistinct {
		p.write("DISTINCT ")
	}
	for i := range q.Groups {
		if i > 0 {
			p.write(", ")
		}
		p.groupItem(q, &q.Groups[i], true)
	}
}

// groupItem prints an item of GROUP BY. A single key needs parentheses only within GROUPING SETS.
func (p *printer) groupItem(q *logical.Query, g *logical.GroupItem, single bool) {
	if g.Kind == logical.GroupKeys {
		single = single && len(g.Keys) == 1
		if !single {
			p.write("(")
		}
		list := sliceutil.Map(g.Keys, func(k int) expr.Expr { return q.GroupBy[k] })
		p.keys(list)
		if !single {
			p.write(")")
		}
		return
	}
	p.write([...]string{logical.Rollup: "ROLLUP(", logical.Cube: "CUBE(", logical.GroupingSets: "GROUPING SETS ("}[g.Kind])
	for i := range g.Parts {
		if i > 0 {
			p.write(", ")
		}
		p.groupItem(q, &g.Parts[i], g.Kind != logical.GroupingSets)
	}
	p.write(")")
}

func (p *printer) windowClause(q *logical.Query) {
	first := true
	for _, w := range q.Windows {
		if w.Name == "" {
			continue
		}
		if first {
			p.keyword(" WINDOW ", -step, step, 1)
		} else {
			p.write(", ")
		}
		first = false
		p.write(p.ident(w.Name), " AS ")
		p.windowSpec(w)
	}
}

func (p *printer) orderBy(q *logical.Query) {
	if len(q.OrderBy) == 0 {
		return
	}
	if q.Rows != nil { // the query around has the same columns by other names
		around := p.columns
		defer func() { p.columns = around }()
		p.columns = maps.Clone(around)
		for _, t := range q.Targets {
			if c, ok := t.Expr.(*expr.Column); ok && !t.Junk {
				p.columns[c.ID] = `"*VALUES*".` + p.ident(t.Name)
				if p.unqualified != nil {
					p.bareNames[c.ID] = t.Name
				}
			}
		}
	}
	p.keyword(" ORDER BY ", -step, step, 1)
	for i, s := range q.OrderBy {
		if i > 0 {
			p.write(", ")
		}
		t := q.Targets[s.Target]
		if q.SetOp != nil || p.stored() && !t.Junk {
			place := 0
			for _, x := range q.Targets[:s.Target+1] {
				if !x.Junk {
					place++
				}
			}
			p.write(number(place))
		} else {
			p.sortKey(t.Expr, s.Using)
		}
		p.direction(s.Desc, s.NullsFirst, s.Using)
	}
}

// locking prints a clause for each item, as PostgreSQL does.
func (p *printer) locking(q *logical.Query) {
	for _, l := range q.Locks {
		items := p.lockedItems(q.From, &l)
		if len(items) == 0 || slices.Contains(items, `""`) { // only a clause for all reaches an item without a name
			items = []string{""}
		}
		for _, item := range items {
			p.keyword(map[uint8]string{uint8(kv.KeyShare): " FOR KEY SHARE", uint8(kv.Share): " FOR SHARE",
				uint8(kv.NoKeyExclusive): " FOR NO KEY UPDATE", uint8(kv.Exclusive): " FOR UPDATE"}[l.Strength], -step, step, 0)
			if item != "" {
				p.write(" OF ", item)
			}
			switch kv.WaitPolicy(l.Wait) {
			case kv.NoWait:
				p.write(" NOWAIT")
			case kv.Skip:
				p.write(" SKIP LOCKED")
			}
		}
	}
}

// lockedItems returns the names of the FROM items that a clause locks, or that contain what it locks.
func (p *printer) lockedItems(from []logical.FromItem, l *logical.Locking) (list []string) {
	for _, f := range from {
		switch n := f.(type) {
		case *logical.Join:
			list = append(list, p.lockedItems([]logical.FromItem{n.Left, n.Right}, l)...)
		case *logical.TableRef:
			if slices.Contains(l.Tables, n) {
				list = append(list, p.ident(p.alias[f]))
			}
		case *logical.SubqueryRef:
			if slices.Contains(l.Views, n) || len(p.lockedItems(n.Query.From, l)) > 0 {
				list = append(list, p.ident(p.alias[f]))
			}
		}
	}
	return list
}

// setWords are the set operations' names.
var setWords = [...]string{logical.Union: "UNION ", logical.Intersect: "INTERSECT ", logical.Except: "EXCEPT "}

func (p *printer) setOp(q *logical.Query, columns []string, named bool) {
	op := q.SetOp
	left := written(op.Left)
	inner := left.SetOp != nil && !wrapped(left) && (left.SetOp.Kind != op.Kind || left.SetOp.All != op.All)
	indent := 0
	if inner {
		p.write("(")
		indent = step
		p.keyword("", indent, 0, 0)
	}
	p.branch(left, columns, named)
	switch {
	case inner:
		p.keyword(") ", -indent, 0, 0)
	case p.indent:
		p.keyword("", -indent, 0, 0)
	default:
		p.write(" ")
	}
	p.write(setWords[op.Kind])
	if op.All {
		p.write("ALL ")
	}
	right := written(op.Right)
	inner, indent = right.SetOp != nil && !wrapped(right), 0
	if inner {
		p.write("(")
		indent = step
	}
	p.keyword("", indent, 0, 0)
	p.branch(right, columns, false)
	if p.indent {
		p.level -= indent
	}
	if inner {
		p.keyword(")", 0, 0, 0)
	}
}

// written is a side of a set operation without the query that the binder puts around it to give its columns their types.
func written(q *logical.Query) *logical.Query {
	if q.SetOp != nil || len(q.From) != 1 || q.Where != nil || q.Grouped || wrapped(q) {
		return q
	}
	if s, ok := q.From[0].(*logical.SubqueryRef); ok && s.Alias == "*SELECT*" && s.View == nil {
		return s.Query
	}
	return q
}

// wrapped reports whether an operand of a set operation has its own WITH, ORDER BY, LIMIT or locking clause.
func wrapped(q *logical.Query) bool {
	return len(q.CTEs) > 0 || len(q.OrderBy) > 0 || q.Limit != nil || q.LimitAll || q.Offset != nil || len(q.Locks) > 0
}

// branch prints one operand of a set operation. A nested set operation continues at the same level.
func (p *printer) branch(q *logical.Query, columns []string, named bool) {
	p.side = !p.stored() && !p.loose
	switch {
	case wrapped(q):
		p.write("(")
		p.nested(q, columns, named)
		p.write(")")
	case q.SetOp != nil:
		p.nameFrom(q)
		p.setOp(q, columns, named)
	default:
		p.nested(q, columns, named)
	}
}
