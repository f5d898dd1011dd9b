package bind

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

// StorePolicy binds the USING and WITH CHECK expressions of a policy to stored form, and recomputes its dependencies.
func (b *Binder) StorePolicy(rel *desc.Relation, p *desc.Policy, using, check *pg.Node) error {
	p.Depends = nil
	b.viewDepth++ // errors have no position, as in PostgreSQL
	defer func() { b.viewDepth-- }()
	for _, x := range []struct {
		text *string
		node *pg.Node
	}{{&p.Using, using}, {&p.Check, check}} {
		if x.node == nil && *x.text == "" {
			continue
		}
		q := b.newQuery(nil)
		t, err := b.tableRef(q, rel, nil)
		if err != nil {
			return err
		}
		var e expr.Expr
		if x.node == nil {
			e, err = b.policyCondition(q, rel, t.Cols, *x.text)
		} else {
			q.clause = inPolicy
			if e, err = b.expr(&scope{q: q, items: []*source{b.newTableSource(nil, t, true)}}, x.node); err == nil {
				e, err = b.toBool(e, "POLICY", Location(x.node))
			}
		}
		if err != nil {
			return err
		}
		text, _, needs, err := b.storedRule(e, nil, &deparse.RuleRows{Relation: rel, New: t.Cols})
		if err != nil {
			return err
		}
		*x.text = text
		p.Depends = sliceutil.AppendUnique(p.Depends, needs...)
	}
	return nil
}

// PolicyText binds a policy's expression over a table's row, for printing.
func (b *Binder) PolicyText(rel *desc.Relation, text string) (expr.Expr, *logical.TableRef, error) {
	q := b.newQuery(nil)
	t, err := b.tableRef(q, rel, nil)
	if err != nil {
		return nil, nil, err
	}
	e, err := b.policyCondition(q, rel, t.Cols, text)
	return e, t, err
}

// policyCondition binds a policy's stored expression over the columns of a row. The user needs no privileges on those columns,
// but does on anything else that it reads.
func (b *Binder) policyCondition(q *query, rel *desc.Relation, cols []logical.Col, text string) (expr.Expr, error) {
	if slices.Contains(b.policing, rel.OID) {
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "infinite recursion detected in policy for relation \"%s\"", rel.Name)
	}
	node, err := parser.StoredExpr(text)
	if err != nil {
		return nil, err
	}
	inner := b.fork()
	inner.stored, inner.sql, inner.ofRelation = true, text, byColumn[relationColumn]{}
	inner.viewDepth++
	inner.params, inner.Infer, inner.Routine, inner.Variables = nil, false, nil, nil
	inner.policing = append(slices.Clip(b.policing), rel.OID)
	row := &source{name: "new", item: &logical.SubqueryRef{View: rel, Row: b.Catalog.Type(rel.RowType)}, named: true, reach: true}
	for _, c := range cols {
		if c.Number > 0 {
			c.Name = token.ColumnName(c.Number)
		}
		row.cols = append(row.cols, c)
	}
	clause := q.clause
	q.clause = inPolicy
	e, err := inner.expr(&scope{q: q, items: []*source{row}, noOuter: true}, node)
	q.clause = clause
	b.nextID, b.useList = inner.nextID, inner.useList
	if err != nil {
		return nil, err
	}
	return expr.Rewrite(e, func(e expr.Expr) expr.Expr { // by its own name, for EXPLAIN
		if c, ok := e.(*expr.Column); ok {
			if i := slices.IndexFunc(cols, func(col logical.Col) bool { return col.ID == c.ID }); i >= 0 {
				return &expr.Column{Typing: c.Typing, ID: c.ID, Name: cols[i].Name}
			}
		}
		return e
	}), nil
}

// policies returns a table's policies for a command and the current user. At least one permissive policy must hold, and all
// restrictive ones.
func (b *Binder) policies(rel *desc.Relation, command byte) (permissive, restrictive []*desc.Policy) {
	for i := range rel.Policies {
		p := &rel.Policies[i]
		switch {
		case p.Command != '*' && p.Command != command:
		case !slices.ContainsFunc(p.Roles, func(role types.OID) bool { return role == 0 || privilege.Inherits(b.Catalog, b.User, role) }):
		case p.Restrictive:
			restrictive = append(restrictive, p)
		default:
			permissive = append(permissive, p)
		}
	}
	slices.SortFunc(restrictive, func(a, b *desc.Policy) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(permissive, func(a, b *desc.Policy) int { return cmp.Compare(b.Name, a.Name) })
	return permissive, restrictive
}

// secured reports whether a table's policies apply to the user. If they do and row_security is off, it fails.
func (b *Binder) secured(rel *desc.Relation, writes bool) (bool, error) {
	if !privilege.Secured(b.Catalog, b.User, rel, b.Unforced) && !(writes && privilege.SecuredInternal(b.Catalog, b.User, rel)) {
		return false, nil
	}
	if b.RowSecurityOff {
		e := pgerr.Newf(pgerr.InsufficientPrivilege, "query would be affected by row-level security policy for table \"%s\"", rel.Name)
		if privilege.Inherits(b.Catalog, b.User, rel.Owner) {
			e.WithHint("To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.")
		}
		return false, e
	}
	return true, nil
}

// guards returns the conditions that the policies for a command impose on a row: first the permissive ones combined, and then
// each restrictive one. using selects their USING expressions instead of the checks for new rows.
func (b *Binder) guards(q *query, rel *desc.Relation, cols []logical.Col, of logical.GuardedRow, command byte, using bool) ([]logical.Guard, error) {
	permissive, restrictive := b.policies(rel, command)
	bind := func(p *desc.Policy) (expr.Expr, error) {
		text := p.Check
		if using || text == "" {
			text = p.Using
		}
		if text == "" {
			return nil, nil
		}
		return b.policyCondition(q, rel, cols, text)
	}
	var any []expr.Expr
	since := len(b.needs.list)
	for _, p := range permissive {
		e, err := bind(p)
		if err != nil {
			return nil, err
		}
		if e != nil {
			any = append(any, e)
		}
	}
	// If one policy admits every row, the others never run, and the user needs no privileges on what they read.
	if at := slices.IndexFunc(any, expr.IsTrue); at >= 0 {
		any = any[at : at+1]
		for _, n := range b.needs.list[since:] {
			n.Privilege = 0
		}
	}
	switch len(any) {
	case 0:
		return []logical.Guard{{Of: of, Expr: expr.NewConst(types.BoolType, false)}}, nil
	case 1:
	default:
		any[0] = &expr.Or{Typing: expr.Bool(), Args: slices.Clone(any)}
	}
	list := []logical.Guard{{Of: of, Expr: any[0]}}
	for _, p := range restrictive {
		e, err := bind(p)
		if err != nil {
			return nil, err
		}
		if e != nil {
			list = append(list, logical.Guard{Of: of, Policy: p.Name, Expr: e})
		}
	}
	return list, nil
}

// secure filters out the rows of a table that the policies of any of the given commands hide from the user.
func (b *Binder) secure(q *query, t *logical.TableRef, commands string) error {
	if !b.Inline || !t.Relation.Secured {
		return nil
	}
	if holds, err := b.secured(t.Relation, commands != "r"); !holds || err != nil {
		return err
	}
	t.Reader = b.User
	for _, command := range []byte(commands) {
		list, err := b.guards(q, t.Relation, t.Cols, logical.TargetRow, command, true)
		if err != nil {
			return err
		}
		for _, g := range append(list[1:len(list):len(list)], list[0]) {
			t.Secure = append(t.Secure, g.Expr)
		}
	}
	return nil
}

// secureLocked hides the rows of a table that its reader may not lock.
func (b *Binder) secureLocked(t *logical.TableRef) (err error) {
	if t.Reader == 0 {
		return nil
	}
	b.as(t.Reader, func() {
		seen := t.Secure
		t.Secure = nil
		err = b.secure(b.home.of(t.Cols[0].ID), t, "w")
		t.Secure = append(t.Secure, seen...)
	})
	return err
}

// guard adds the target table's policies to a change: which rows it may affect, and which new rows it may write. If the
// statement reads the table, rows must also be visible before and after the change.
func (b *Binder) guard(q *query, change *logical.Change) (err error) {
	if !b.Inline || !change.Table.Relation.Secured {
		return nil
	}
	as, reads := b.User, q.need.Privilege&desc.Select != 0
	if v := q.through; v != nil {
		as = v.levels[len(v.levels)-1].as
	}
	b.as(as, func() {
		holds := false
		if holds, err = b.secured(change.Table.Relation, true); holds && err == nil {
			err = b.guardChange(q, change, reads)
		}
	})
	return err
}

func (b *Binder) guardChange(q *query, change *logical.Change, reads bool) error {
	t, rel := change.Table, change.Table.Relation
	seen := ""
	if reads {
		seen = "r"
	}
	var err error
	ask := func(list *[]logical.Guard, cols []logical.Col, of logical.GuardedRow, command byte, using bool) {
		for _, c := range []struct {
			command byte
			using   bool
		}{{command, using}, {'r', true}} {
			if err != nil || c.command == 'r' && (!reads || of == logical.TargetRow) {
				return
			}
			var more []logical.Guard
			more, err = b.guards(q, rel, cols, of, c.command, c.using)
			*list = append(*list, more...)
		}
	}
	t.Secure = nil
	switch q.out.Command {
	case logical.Delete:
		return b.secure(q, t, "d"+seen)
	case logical.Update:
		ask(&change.Updated, change.NewRow, logical.FreshRow, 'w', false)
		if err == nil {
			err = b.secure(q, t, "w"+seen)
		}
	case logical.Insert:
		ask(&change.Inserted, change.NewRow, logical.FreshRow, 'a', false)
		if c := change.Conflict; c != nil && c.Update {
			ask(&c.Guards, t.Cols, logical.ConflictRow, 'w', true)
			ask(&change.Updated, change.NewRow, logical.FreshRow, 'w', false)
		}
	case logical.Merge:
		var any []logical.Guard // the privileges on what the policies read are needed for any action
		for _, command := range []byte("wd") {
			ask(&any, t.Cols, logical.TargetRow, command, true)
		}
		for i := range change.Whens {
			switch w := &change.Whens[i]; w.Command {
			case logical.Update:
				ask(&w.Guards, t.Cols, logical.TargetRow, 'w', true)
			case logical.Delete:
				ask(&w.Guards, t.Cols, logical.TargetRow, 'd', true)
			}
		}
		ask(&change.Updated, change.NewRow, logical.FreshRow, 'w', false)
		if reads = reads && len(change.Returning) > 0; err == nil { // only RETURNING reads an inserted row
			ask(&change.Inserted, change.NewRow, logical.FreshRow, 'a', false)
		}
		if err == nil {
			err = b.secure(q, t, seen)
		}
	}
	return err
}
