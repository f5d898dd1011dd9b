package deparse

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/safesql"
)

// nameFrom gives every FROM item of a query an alias that no enclosing query uses, and decides how each column is printed.
func (p *printer) nameFrom(q *logical.Query) {
	for _, f := range q.From {
		p.nameItem(f)
	}
	if !p.stored() && !p.loose {
		p.nameColumns(q.From)
	}
}

// unique finds a name that is free: x, x_1, x_2 …
func (p *printer) unique(name string) string {
	if name == "" {
		return ""
	}
	free := name
	for i := 1; p.used[free]; i++ {
		free = name + "_" + strconv.Itoa(i)
	}
	p.used[free] = true
	return free
}

// nameItem assigns the alias of a FROM item, and the names of its columns.
func (p *printer) nameItem(f logical.FromItem) {
	switch n := f.(type) {
	case *logical.TableRef:
		p.noteSource(n.Relation, n.Cols)
		p.nameCols(f, p.storedAlias(n.Alias, n.Aliased), n.Cols)
	case *logical.SubqueryRef:
		if n.View == nil {
			alias := n.Alias
			if alias == "" && !p.stored() && !p.loose {
				alias = "unnamed_subquery"
			}
			p.nameCols(f, alias, n.Cols)
			return
		}
		p.noteSource(n.View, n.Cols)
		p.nameCols(f, p.storedAlias(n.Alias, n.Aliased), n.Cols)
	case *logical.CTERef:
		p.nameCols(f, n.Alias, n.Cols)
	case *logical.FunctionRef:
		at := 0
		for i := range n.Calls { // rows of a relation depend on its columns
			if t := n.Calls[i].Expr.Type().BaseType(); t.Rel >= desc.FirstUser {
				for k, number := range n.Calls[i].Numbers() {
					p.sources[n.Cols[at+k].ID] = desc.ID{Class: desc.ClassRelation, OID: t.Rel, Sub: number}
				}
			}
			at += n.Calls[i].Columns
		}
		alias := n.Alias
		if name, _ := expr.TableFunction(n.Calls[0].Expr); name != "" {
			alias = p.storedAlias(alias, n.Aliased)
		}
		p.nameCols(f, alias, n.Cols)
	case *logical.ValuesRef:
		p.nameCols(f, n.Alias, n.Cols)
	case *logical.Join:
		p.nameItem(n.Left)
		p.nameItem(n.Right)
		p.nameJoin(n)
	}
}

// nameJoin is nameItem for a join. In stored form a join's alias hides nothing, and a merged column is qualified by the alias
// after USING, which every such join has there.
func (p *printer) nameJoin(n *logical.Join) {
	switch {
	case !p.stored() && n.Alias != "":
		p.nameCols(n, n.Alias, n.Cols)
	case n.Alias != "":
		p.alias[n] = token.JoinAlias(n.Alias)
	}
	of := ""
	if p.stored() {
		p.joins++
		p.usingAlias[n] = token.UsingAlias(p.joins, p.usingOperators(n), n.UsingAlias)
		of = p.ident(p.usingAlias[n]) + "."
	}
	for i, m := range n.Merged {
		if _, plain := m.Expr.(*expr.Column); plain {
			continue
		}
		if p.merged[m.Expr], p.bareMerged[m.Expr] = of+p.ident(n.Using[i]), n.Using[i]; !p.stored() && n.Alias != "" {
			p.merged[m.Expr] = p.ident(p.alias[n]) + "." + p.ident(n.Cols[i].Name)
		}
	}
}

// storedAlias marks the name of a relation that the query gave none: it prints as the
// relation is called by then.
func (p *printer) storedAlias(alias string, aliased bool) string {
	if p.stored() && !aliased {
		return token.Unnamed(alias)
	}
	return alias
}

func (p *printer) noteSource(rel *desc.Relation, cols []logical.Col) {
	for _, c := range cols {
		if c.Number > 0 {
			p.sources[c.ID] = desc.ID{Class: desc.ClassRelation, OID: rel.OID, Sub: c.Number}
		}
	}
}

// needColumns notes the columns of an expression that is not printed.
func (p *printer) needColumns(e expr.Expr) {
	expr.Mentions(e, func(column expr.ColumnID) bool {
		if id, ok := p.sources[column]; ok {
			p.need(id)
		}
		return false
	})
}

func (p *printer) nameCols(f logical.FromItem, alias string, cols []logical.Col) {
	alias = p.unique(alias)
	p.alias[f] = alias
	named := map[string]int{}
	for _, c := range cols {
		if !c.Hidden {
			named[c.Name]++
		}
	}
	for i, c := range cols {
		p.bareNames[c.ID] = c.Name
		p.columns[c.ID] = p.ident(c.Name)
		if p.stored() && named[c.Name] > 1 && alias != "" {
			p.columns[c.ID] = safesql.Ident(token.DuplicateColumn(i)).String()
		}
		if alias != "" {
			p.columns[c.ID] = p.ident(alias) + "." + p.columns[c.ID]
		}
	}
}

func (p *printer) from(q *logical.Query) { p.fromList(" FROM ", q.From) }

func (p *printer) fromList(word string, items []logical.FromItem) {
	for i, f := range items {
		if i == 0 {
			p.keyword(word, -step, step, 2)
			p.fromItem(f)
			continue
		}
		p.write(", ")
		text := p.apart(func() { p.fromItem(f) })
		if p.indent && (len(text) == 0 || text[0] != '\n') {
			p.keyword("", -step, step, itemStep)
		}
		p.write(text)
	}
}

// colNames prints a list of column names.
func (p *printer) colNames(cols []logical.Col) {
	var list []string
	for _, c := range cols {
		if !c.Hidden {
			list = append(list, c.Name)
		}
	}
	p.nameList(list)
}

func (p *printer) nameList(list []string) {
	p.write("(")
	for i, name := range list {
		if i > 0 {
			p.write(", ")
		}
		p.write(p.ident(name))
	}
	p.write(")")
}

// itemNames prints the names of the columns of an item.
func (p *printer) itemNames(f logical.FromItem, cols []logical.Col) {
	if s := p.shapes[f]; s != nil {
		p.nameList(s.names)
		return
	}
	p.colNames(cols)
}

func (p *printer) fromItem(f logical.FromItem) {
	alias := p.ident(p.alias[f])
	switch n := f.(type) {
	case *logical.TableRef:
		if n.Only {
			p.write("ONLY ")
		}
		p.relation(f, n.Relation, n.Cols, n.Aliased)
		if t := n.Sample; t != nil {
			method := p.ident(map[bool]string{true: "system", false: "bernoulli"}[t.System])
			if t.Method != nil {
				method = p.function(t.Method, token.Call)
			}
			p.write(" TABLESAMPLE ", method, " (")
			p.expr(t.Size, false)
			p.write(")")
			if t.Seed != nil {
				p.write(" REPEATABLE (")
				p.expr(t.Seed, false)
				p.write(")")
			}
		}
	case *logical.SubqueryRef:
		if n.View != nil && !p.opened {
			p.relation(f, n.View, n.Cols, n.Aliased)
			return
		}
		if n.Lateral {
			p.write("LATERAL ")
		}
		p.write("(")
		p.nested(n.Query, nil, true)
		p.write(")")
		if p.alias[f] != "" {
			p.write(" ", alias)
			if p.listed(f, n.ColAlias || renamed(n)) {
				p.itemNames(f, n.Cols)
			}
		}
	case *logical.CTERef:
		p.write(p.ident(n.CTE.Name))
		renamed := false
		for i, c := range n.Cols {
			renamed = renamed || i < len(n.CTE.Cols) && c.Name != n.CTE.Cols[i].Name
		}
		renamed = p.listed(f, renamed)
		if p.alias[f] != n.CTE.Name || renamed {
			p.write(" ", alias)
		}
		if renamed {
			p.itemNames(f, n.Cols)
		}
	case *logical.FunctionRef:
		p.functionRef(n, alias)
	case *logical.ValuesRef:
		p.write("( VALUES ")
		p.rows(n.Rows)
		p.write(") ", alias)
		p.itemNames(f, n.Cols)
	case *logical.Join:
		within := p.behind[n]
		if within != nil {
			within.swap(p)
		}
		p.join(n)
		if within != nil {
			within.swap(p)
		}
		if n.Alias != "" {
			p.write(" ", alias)
			p.joinNames(n)
		}
	}
}

// joinNames prints the column names in a join's alias. In stored form each includes its source position.
func (p *printer) joinNames(n *logical.Join) {
	if !p.stored() {
		if p.listed(n, true) {
			p.itemNames(n, n.Cols)
		}
		return
	}
	var list []string
	for _, c := range n.Cols {
		if c.Aliased {
			item, at := n.Place(c.ID)
			list = append(list, safesql.Ident(token.Place{Item: item, Number: at}.Alias(c.Name)).String())
		}
	}
	if list != nil {
		p.write("(", strings.Join(list, ", "), ")")
	}
}

// renamed reports whether a subquery's column aliases differ from its targets.
func renamed(n *logical.SubqueryRef) bool {
	i := 0
	for _, t := range n.Query.Targets {
		if t.Junk {
			continue
		}
		if i < len(n.Cols) && n.Cols[i].Name != t.Name {
			return true
		}
		i++
	}
	return false
}

// listed reports whether the names of an item's columns follow its alias; known says so for the forms that keep the names
// which the query knew.
func (p *printer) listed(f logical.FromItem, known bool) bool {
	if s := p.shapes[f]; s != nil {
		return s.listed
	}
	return known
}

// relation prints a table or view by name. In stored form its alias lists the
// columns by number.
func (p *printer) relation(f logical.FromItem, rel *desc.Relation, cols []logical.Col, aliased bool) {
	alias := p.ident(p.alias[f])
	if p.stored() {
		p.need(rel.ID())
		p.write(token.RelationText(rel.OID, rel.Level), " ", alias)
		var list []string
		for _, c := range cols {
			if c.Number > 0 {
				list = append(list, safesql.Ident(token.ColumnAlias(c.Number, c.Name, c.Aliased)).String())
			}
		}
		if list != nil {
			p.write("(", strings.Join(list, ", "), ")")
		}
		return
	}
	p.write(p.names.Relation(rel))
	listed := p.listed(f, slices.ContainsFunc(cols, func(c logical.Col) bool { return c.Aliased }))
	if aliased || listed || p.alias[f] != rel.Name {
		p.write(" ", alias)
	}
	if listed {
		p.itemNames(f, cols)
	}
}

func notUnnest(c logical.FunctionCall) bool {
	call, ok := c.Expr.(*expr.Call)
	return !ok || call.Func.Name != "unnest" || !call.Func.IsBuiltin() || len(call.Args) != 1 || c.Defined
}

// numberedNames lists the columns of functions in stored form, by position. WITH ORDINALITY counts as the column of an extra
// call after the last.
func (p *printer) numberedNames(n *logical.FunctionRef) {
	at := 0
	put := func(call int, number int16) {
		if at > 0 {
			p.write(", ")
		} else {
			p.write("(")
		}
		p.write(safesql.Ident(token.Place{Item: call, Number: number}.Alias(n.Cols[at].Name)).String())
		at++
	}
	for i := range n.Calls {
		for _, number := range n.Calls[i].Numbers() {
			put(i, number)
		}
	}
	if n.Ordinality {
		put(len(n.Calls), 1)
	}
	if at > 0 {
		p.write(")")
	}
}

func (p *printer) functionRef(n *logical.FunctionRef, alias string) {
	if name, columns := expr.TableFunction(n.Calls[0].Expr); name != "" {
		p.tableFunctionRef(n, columns, alias)
		return
	}
	if x, ok := n.Calls[0].Expr.(*expr.FileRows); ok && len(n.Calls) == 1 && !n.Ordinality {
		p.fileRef(n, x, alias)
		return
	}
	if n.Lateral {
		p.write("LATERAL ")
	}
	_, files := n.Calls[0].Expr.(*expr.FileRows)
	several := n.RowsFrom || len(n.Calls) > 1 || files
	unnests := len(n.Calls) > 1 && !p.stored() && !slices.ContainsFunc(n.Calls, notUnnest)
	switch {
	case unnests: // as PostgreSQL prints several of them, however they were written
		p.write("UNNEST(")
	case several:
		p.write("ROWS FROM(")
	}
	at := 0
	for i, c := range n.Calls {
		if i > 0 {
			p.write(", ")
		}
		if unnests {
			p.expr(c.Expr.(*expr.Call).Args[0], true)
			continue
		}
		p.called(c.Expr)
		if x, ok := c.Expr.(*expr.FileRows); ok {
			p.write(" AS ")
			p.fields(x.Columns)
		} else if c.Defined && several {
			p.write(" AS ")
			p.definitions(n.Cols[at : at+c.Columns])
		}
		at += c.Columns
	}
	if several {
		p.write(")")
	}
	if n.Ordinality {
		p.write(" WITH ORDINALITY")
	}
	p.write(" ", alias)
	switch {
	case len(n.Calls) == 1 && n.Calls[0].Defined && !n.RowsFrom:
		p.definitions(n.Cols)
	case p.stored():
		p.numberedNames(n)
	default:
		p.itemNames(n, n.Cols)
	}
}

// called prints an expression as a function of FROM, where the grammar takes nothing that does not look like a call.
func (p *printer) called(e expr.Expr) {
	call := false
	switch n := e.(type) {
	case *expr.Call:
		call = n.Operator == 0 && (p.stored() || n.Form != expr.AsCast && n.Form != expr.Implied)
	case *expr.Coalesce, *expr.MinMax, *expr.NullIf, *expr.FileRows:
		call = true
	case *expr.JSON:
		call = n.Op != expr.IsJSON
	}
	if call {
		p.expr(e, true)
		return
	}
	p.write("CAST(")
	p.expr(e, false)
	p.write(" AS ", p.typeName(e.Type(), e.Mod()), ")")
}

// definitions prints a column definition list.
func (p *printer) definitions(cols []logical.Col) {
	p.write("(")
	for i, c := range cols {
		if i > 0 {
			p.write(", ")
		}
		p.write(p.ident(c.Name), " ", p.typeName(c.Type, c.Mod))
		if c.Collation != 0 && types.ShownCollation(c.Collation) != types.ShownCollation(c.Type.Collation) {
			p.write(" COLLATE ", p.collation(c.Collation))
		}
	}
	p.write(")")
}

func (p *printer) join(n *logical.Join) {
	if n.Right == nil { // the planner does without it
		p.fromItem(n.Left)
		return
	}
	paren := !p.pretty || n.Alias != ""
	if paren {
		p.write("(")
	}
	p.fromItem(n.Left)
	word := [...]string{logical.Inner: " JOIN ", logical.Left: " LEFT JOIN ", logical.Right: " RIGHT JOIN ", logical.Full: " FULL JOIN ", logical.Anti: " ANTI JOIN "}[n.Kind]
	if n.Cross || n.Kind == logical.Inner && n.On == nil {
		word = " CROSS JOIN "
	}
	p.keyword(word, -step, step, joinStep)
	right, nested := n.Right.(*logical.Join)
	nested = nested && p.pretty && right.Alias == ""
	if nested {
		p.write("(")
	}
	p.fromItem(n.Right)
	if nested {
		p.write(")")
	}
	switch {
	case len(n.Using) > 0:
		p.write(" USING ")
		using := n.Using
		if s := p.shapes[n]; s != nil {
			using = s.using
		}
		p.nameList(using)
		p.needColumns(n.On)
		if p.stored() {
			p.write(" AS ", p.ident(p.usingAlias[n]))
		} else if n.UsingAlias != "" {
			p.write(" AS ", p.ident(n.UsingAlias))
		}
	case n.On != nil:
		p.write(" ON ")
		p.open()
		p.expr(n.On, false)
		p.close()
	case n.Kind != logical.Inner:
		p.write(" ON TRUE")
	}
	if paren {
		p.write(")")
	}
}
