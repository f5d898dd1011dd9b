package deparse

import (
	"maps"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// RuleRows are the columns of OLD and NEW, which the conditions and statements of a rule name.
type RuleRows struct {
	Relation *desc.Relation
	Old, New []logical.Col
}

// printer makes a printer that knows the rows.
func (r *RuleRows) printer(names Names, pretty bool) *printer {
	p := newPrinter(names, pretty)
	p.nameRow("old", r.Relation, r.Old)
	p.nameRow("new", r.Relation, r.New)
	return p
}

// nameRow names the columns of OLD or NEW.
func (p *printer) nameRow(name string, rel *desc.Relation, cols []logical.Col) {
	p.used[name] = true
	p.noteSource(rel, cols)
	for _, c := range cols {
		p.bareNames[c.ID] = p.targetColumn(rel, c)
		p.columns[c.ID] = p.ident(name) + "." + p.ident(p.bareNames[c.ID])
	}
}

// targetColumn returns the name of a column of OLD, NEW or a statement's target table, whose alias cannot have a column list.
func (p *printer) targetColumn(rel *desc.Relation, c logical.Col) string {
	switch {
	case c.Number <= 0:
		return c.Name
	case p.stored():
		return token.ColumnName(c.Number)
	}
	return rel.Columns[c.Number-1].Name
}

// StoredRule prints a rule's condition, which may be nil, and its actions in stored form, and returns their dependencies.
func StoredRule(cond expr.Expr, actions []*logical.Query, rows *RuleRows) (string, []string, []desc.Need, error) {
	var needs []desc.Need
	each := func(do func(p *printer)) (string, error) {
		p := rows.printer(nil, false)
		p.needs = needs
		do(p)
		for _, id := range desc.MentionedParts(p.out.String()) {
			p.need(id)
		}
		needs = p.needs
		return p.out.String(), p.err
	}
	text, err := "", error(nil)
	if cond != nil {
		if text, err = each(func(p *printer) { p.expr(cond, false) }); err != nil {
			return "", nil, nil, err
		}
	}
	var list []string
	for _, q := range actions {
		one, err := each(func(p *printer) { p.statement(q) })
		if err != nil {
			return "", nil, nil, err
		}
		list = append(list, one)
	}
	return text, list, needs, nil
}

// ShowRuleCondition prints the condition of a rule that has these statements.
func ShowRuleCondition(cond expr.Expr, actions []*logical.Query, rows *RuleRows, names Names, pretty bool) (string, error) {
	p := rows.printer(names, pretty)
	p.indent, p.level = true, step
	if len(actions) > 0 { // the actions' names are reserved, as in PostgreSQL
		p.name(actions[0])
	}
	p.expr(cond, false)
	return p.out.String(), p.err
}

// ShowAction prints a statement of a rule.
func ShowAction(q *logical.Query, rows *RuleRows, names Names, pretty bool) (string, error) {
	p := rows.printer(names, pretty)
	p.indent = true
	p.statement(q)
	return p.out.String(), p.err
}

// statement prints a query, or INSERT, UPDATE or DELETE.
func (p *printer) statement(q *logical.Query) {
	if q.Change == nil {
		p.query(q, nil, true)
		return
	}
	c := q.Change
	p.beside = true
	p.name(q)
	p.with(q)
	if p.indent {
		p.level += step
		p.write(" ")
	}
	switch q.Command {
	case logical.Insert:
		p.write("INSERT INTO ")
		p.changed(c.Table)
		p.inserted(c)
	case logical.Update:
		p.write("UPDATE ")
		p.changed(c.Table)
		p.write("SET ")
		set := make([]logical.Assign, len(c.Columns))
		for i, n := range c.Columns {
			set[i] = logical.Assign{Column: n, Expr: c.Values[i], Path: c.Paths[i]}
		}
		p.set(c.Table, set)
		p.fromList(" FROM ", q.From[1:])
	case logical.Delete:
		p.write("DELETE FROM ")
		p.changed(c.Table)
		p.trim()
		p.fromList(" USING ", q.From[1:])
	default:
		p.merge(q)
	}
	if q.Where != nil {
		p.keyword(" WHERE ", -step, step, 1)
		p.expr(q.Where, false)
	}
	if len(c.Returning) > 0 {
		p.keyword(" RETURNING", -step, step, 1)
		var aliases []string
		for i, version := range c.Versions {
			if version != nil && version.Alias != "" {
				aliases = append(aliases, strings.ToUpper(logical.VersionNames[i])+" AS "+p.ident(version.Alias))
			}
		}
		if aliases != nil {
			p.write(" WITH (", strings.Join(aliases, ", "), ")")
		}
		p.targets(&logical.Query{Targets: c.Returning}, nil, true)
	}
}

// name gives the tables of a statement their names.
func (p *printer) name(q *logical.Query) {
	p.nameFrom(q)
	if q.Change != nil {
		p.nameTarget(q)
	}
}

// nameTarget gives the columns of the table that a statement changes their names, before and after it.
func (p *printer) nameTarget(q *logical.Query) {
	t := q.Change.Table
	alias := ""
	if q.Command == logical.Merge {
		alias = p.alias[q.From[0].(*logical.Join).Left]
		if id := q.Change.Action; id != 0 {
			p.columns[id] = "MERGE_ACTION()"
		}
	} else if len(q.From) > 0 {
		alias = p.alias[q.From[0]]
	} else {
		alias = p.unique(p.storedAlias(t.Alias, t.Aliased))
	}
	p.alias[t] = alias
	for i, version := range q.Change.Versions {
		if version != nil {
			p.nameRow(q.Change.VersionName(i), t.Relation, version.Cols)
		}
	}
	p.noteSource(t.Relation, t.Cols)
	p.noteSource(t.Relation, q.Change.NewRow)
	for _, list := range [][]logical.Col{t.Cols, q.Change.NewRow} {
		for _, c := range list {
			p.bareNames[c.ID] = p.targetColumn(t.Relation, c)
			p.columns[c.ID] = p.ident(alias) + "." + p.ident(p.bareNames[c.ID])
		}
	}
}

// changed prints the table that a statement changes, and a space.
func (p *printer) changed(t *logical.TableRef) {
	p.need(t.Relation.ID())
	if t.Only {
		p.write("ONLY ")
	}
	if p.stored() {
		p.write(token.RelationText(t.Relation.OID, t.Relation.Level), " AS ", p.ident(p.alias[t]), " ")
		return
	}
	p.write(p.names.Relation(t.Relation), " ")
	if t.Aliased || p.alias[t] != t.Relation.Name {
		p.write("AS ", p.ident(p.alias[t]), " ")
	}
}

// changedColumn is the name of a column that gets a value.
func (p *printer) changedColumn(t *logical.TableRef, n int16) string {
	p.need(desc.ID{Class: desc.ClassRelation, OID: t.Relation.OID, Sub: n})
	return p.ident(p.targetColumn(t.Relation, logical.Col{Number: n}))
}

// changedPart prints the target of an assignment: a column with its subscripts and fields.
func (p *printer) changedPart(t *logical.TableRef, a logical.Assign) {
	p.write(p.changedColumn(t, a.Column))
	for _, s := range a.Path {
		if s.Row == nil {
			p.subscripts(&expr.Subscript{Lower: s.Lower, Upper: s.Upper, Slice: s.Slice})
			continue
		}
		p.write(".", p.fieldName(s.Row, s.Field))
	}
}

// set prints the assignments of SET.
func (p *printer) set(t *logical.TableRef, list []logical.Assign) {
	for i := 0; i < len(list); i++ {
		if i > 0 {
			p.write(", ")
		}
		row := severalOf(list[i].Expr)
		if row == nil {
			p.changedPart(t, list[i])
			p.write(" = ")
			p.given(list[i].Expr)
			continue
		}
		p.write("(")
		p.changedPart(t, list[i])
		for i+1 < len(list) && severalOf(list[i+1].Expr) == row {
			i++
			p.write(", ")
			p.changedPart(t, list[i])
		}
		p.write(") = ")
		p.subquery(row)
	}
}

// severalOf returns the subquery of SET (a, b) = (SELECT …) if e is one of its columns.
func severalOf(e expr.Expr) *expr.Subquery {
	for {
		switch n := e.(type) {
		case *expr.Field:
			if s, ok := n.Arg.(*expr.Subquery); ok && s.Kind == expr.MultiColumn {
				return s
			}
			return nil
		case *expr.Cast:
			if n.Form != expr.Implied {
				return nil
			}
			e = n.Arg
		case *expr.Call:
			if n.Form != expr.Implied {
				return nil
			}
			e = n.Args[0]
		default:
			return nil
		}
	}
}

// inserted prints the column list and the source of INSERT.
func (p *printer) inserted(c *logical.Change) {
	for i, a := range c.Given {
		p.write(map[bool]string{true: "(", false: ", "}[i == 0])
		p.changedPart(c.Table, a)
	}
	if len(c.Given) > 0 {
		p.write(") ")
	}
	if c.Overriding != "" {
		p.write("OVERRIDING ", c.Overriding, " VALUE ")
	}
	switch {
	case c.Source == nil:
		p.write("DEFAULT VALUES")
	case len(c.Source.Rows) > 1:
		p.write("VALUES ")
		p.rows(c.Source.Rows)
	case len(c.Source.Rows) == 1:
		p.keyword("VALUES (", -step, step, 2)
		for i, e := range c.Source.Rows[0] {
			if i > 0 {
				p.write(", ")
			}
			p.given(e)
		}
		p.write(")")
	default:
		p.nested(c.Source, nil, false)
	}
	if c.Conflict != nil {
		p.conflict(c)
	}
}

// conflict prints ON CONFLICT.
func (p *printer) conflict(change *logical.Change) {
	c := change.Conflict
	p.write(" ON CONFLICT")
	switch {
	case c.Constraint != "":
		p.write(" ON CONSTRAINT ", p.ident(c.Constraint))
		for _, u := range change.Table.Relation.Uniques {
			if u.Name == c.Constraint {
				p.need(desc.ID{Class: desc.ClassConstraint, OID: u.OID})
			}
		}
	case len(c.Keys) > 0:
		named := maps.Clone(p.columns)
		for _, col := range change.Table.Cols {
			p.columns[col.ID] = p.ident(p.bareNames[col.ID])
		}
		p.write("(")
		for i, k := range c.Keys {
			if i > 0 {
				p.write(", ")
			}
			_, column := k.Expr.(*expr.Column)
			call, _ := k.Expr.(*expr.Call)
			paren := !column && (call == nil || call.Form != 0 || call.Operator != 0)
			if paren {
				p.write("(")
			}
			p.expr(k.Expr, false)
			if paren {
				p.write(")")
			}
			if k.Collation != 0 {
				p.write(" COLLATE ", p.collation(k.Collation))
			}
			if k.Class != "" {
				p.write(" ", p.ident(k.Class))
			}
		}
		p.write(")")
		if c.Given != nil {
			p.keyword(" WHERE ", -step, step, 1)
			p.expr(c.Given, false)
		}
		p.columns = named
	}
	if !c.Update {
		p.write(" DO NOTHING")
		return
	}
	p.write(" DO UPDATE SET ")
	for _, col := range c.Excluded.Cols {
		p.bareNames[col.ID] = p.targetColumn(c.Excluded.Relation, col)
		p.columns[col.ID] = p.ident("excluded") + "." + p.ident(p.bareNames[col.ID])
	}
	p.set(change.Table, c.Set)
	if c.Where != nil {
		p.keyword(" WHERE ", -step, step, 1)
		p.expr(c.Where, false)
	}
}
