package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// ruleEvents are the letters of pg_rewrite.ev_type.
var ruleEvents = map[pg.CmdType]byte{pg.CmdType_CMD_SELECT: '1', pg.CmdType_CMD_UPDATE: '2', pg.CmdType_CMD_INSERT: '3', pg.CmdType_CMD_DELETE: '4'}

// createRule binds CREATE [OR REPLACE] RULE.
func (b *Binder) createRule(n *pg.RuleStmt) (logical.Utility, error) {
	rel, err := b.ruled(n.Relation)
	if err != nil {
		return nil, err
	}
	if n.Event == pg.CmdType_CMD_SELECT {
		return b.selectRule(rel, n)
	}
	rule := desc.Rule{Name: n.Rulename, Event: ruleEvents[n.Event], Instead: n.Instead}
	if err := b.ruleText(rel, &rule, n); err != nil {
		return nil, err
	}
	if rule.Name == "_RETURN" {
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "non-view rule for \"%s\" must not be named \"%s\"", rel.Name, rule.Name)
	}
	return &logical.ChangeParts{What: "CREATE RULE", Bound: rel, Change: func(r *desc.Relation) error {
		i := ruleNamed(r, rule.Name)
		switch {
		case i < 0:
			r.Rules = append(r.Rules, rule)
			return nil
		case !n.Replace:
			return ruleExists(r, rule.Name)
		}
		rule.OID = r.Rules[i].OID
		r.Rules[i] = rule
		return nil
	}}, nil
}

// selectRule binds a rule on SELECT, which is the query of a view: a table becomes one by it.
func (b *Binder) selectRule(rel *desc.Relation, n *pg.RuleStmt) (logical.Utility, error) {
	switch {
	case len(n.Actions) > 1:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "multiple actions for rules on SELECT are not implemented")
	case !n.Instead || len(n.Actions) == 0 || n.Actions[0].GetSelectStmt() == nil:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "rules on SELECT must have action INSTEAD SELECT")
	}
	query, err := b.Query(n.Actions[0])
	if err != nil {
		return nil, err
	}
	switch {
	case slices.ContainsFunc(query.CTEs, func(c *logical.CTE) bool { return c.Changes }):
		return nil, pgerr.New(pgerr.FeatureNotSupported, "rules on SELECT must not contain data-modifying statements in WITH")
	case n.WhereClause != nil:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "event qualifications are not implemented for rules on SELECT")
	}
	if err := b.sameColumns(rel, visibleTargets(query)); err != nil {
		return nil, err
	}
	if n.Rulename != "_RETURN" && n.Rulename != "_RET"+rel.Name {
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "view rule for \"%s\" must be named \"%s\"", rel.Name, "_RETURN")
	}
	u := &logical.SelectRule{Relation: rel, Replace: n.Replace, Origins: origins(query)}
	u.Query, u.Needs, err = b.storedQuery(query)
	return u, err
}

// sameColumns checks that a query gives the columns that a relation has.
func (b *Binder) sameColumns(rel *desc.Relation, given []logical.Target) error {
	wrong := func(format string, args ...any) *pgerr.Error {
		return pgerr.Newf(pgerr.InvalidObjectDefinition, format, args...)
	}
	for i, t := range given {
		if i >= len(rel.Columns) {
			return wrong("SELECT rule's target list has too many entries")
		}
		c, e := &rel.Columns[i], t.Expr
		if c.Dropped {
			return pgerr.New(pgerr.FeatureNotSupported, "cannot convert relation containing dropped columns to view")
		}
		if c.Name != t.Name {
			return wrong("SELECT rule's target entry %d has different column name from column \"%s\"", i+1, c.Name).WithDetail("SELECT target entry is named \"%s\".", t.Name)
		}
		if has := b.Catalog.Type(c.Type); has != e.Type() {
			return wrong("SELECT rule's target entry %d has different type from column \"%s\"", i+1, c.Name).
				WithDetail("SELECT target entry has type %s, but column has type %s.", b.typeName(e.Type()), b.typeName(has))
		} else if c.Mod != e.Mod() && e.Mod() != -1 {
			return wrong("SELECT rule's target entry %d has different size from column \"%s\"", i+1, c.Name).
				WithDetail("SELECT target entry has type %s, but column has type %s.", format.TypeName(has, e.Mod()), format.TypeName(has, c.Mod))
		}
	}
	if len(given) < len(rel.Columns) {
		return wrong("SELECT rule's target list has too few entries")
	}
	return nil
}

// ruleRows are OLD and NEW as columns of their own, for a rule that is kept or shown.
func (b *Binder) ruleRows(rel *desc.Relation) (*scope, *deparse.RuleRows, error) {
	s := &scope{q: b.newQuery(nil)}
	rows := &deparse.RuleRows{Relation: rel}
	for _, r := range []struct {
		name string
		cols *[]logical.Col
	}{{"old", &rows.Old}, {"new", &rows.New}} {
		t, err := b.tableRef(s.q, rel, nil)
		if err != nil {
			return nil, nil, err
		}
		*r.cols = t.Cols
		s.items = append(s.items, &source{name: r.name, cols: t.Cols, item: t, named: true, reach: true})
	}
	return s, rows, nil
}

// ruleText binds the condition and the statements of a rule to stored form.
func (b *Binder) ruleText(rel *desc.Relation, rule *desc.Rule, n *pg.RuleStmt) error {
	b.rule, b.asIs = true, true
	s, rows, err := b.ruleRows(rel)
	if err != nil {
		return err
	}
	var cond expr.Expr
	if n.WhereClause != nil {
		seen := &scope{q: s.q}
		for i, without := range []byte{'3', '4'} { // INSERT has no OLD, and DELETE no NEW
			if rule.Event != without {
				row := *s.items[i]
				row.visible = true
				seen.items = append(seen.items, &row)
			}
		}
		if cond, err = b.where(seen, n.WhereClause); err != nil {
			return err
		}
	}
	var actions []*logical.Query
	for _, node := range n.Actions {
		if n := node.GetNotifyStmt(); n != nil {
			if cond != nil {
				return pgerr.New(pgerr.InvalidObjectDefinition, "rules with WHERE conditions can only have SELECT, INSERT, UPDATE, or DELETE actions")
			}
			rule.Actions = append(rule.Actions, desc.RuleAction{Notify: &desc.Notification{Channel: n.Conditionname, Payload: n.Payload}})
			continue
		}
		b.acts = true
		q, err := b.change(node, s)
		if err != nil {
			return err
		}
		if len(s.q.out.Outward) > 0 {
			return pgerr.Unsupported("aggregates over OLD and NEW in a rule")
		}
		old, fresh := named(q.Outer, rows.Old), named(q.Outer, rows.New)
		switch {
		case old && rule.Event == '3':
			return pgerr.New(pgerr.InvalidObjectDefinition, "ON INSERT rule cannot use OLD")
		case fresh && rule.Event == '4':
			return pgerr.New(pgerr.InvalidObjectDefinition, "ON DELETE rule cannot use NEW")
		}
		for _, c := range append(slices.Clone(q.CTEs), reading(q).CTEs...) {
			for i, cols := range [][]logical.Col{rows.Old, rows.New} {
				if named(c.Query.Outer, cols) {
					return pgerr.Newf(pgerr.FeatureNotSupported, "cannot refer to %s within WITH query", [2]string{"OLD", "NEW"}[i])
				}
			}
		}
		if reading(q).SetOp != nil && (old || fresh) {
			return pgerr.New(pgerr.FeatureNotSupported, "conditional UNION/INTERSECT/EXCEPT statements are not implemented")
		}
		rule.Actions = append(rule.Actions, desc.RuleAction{Rows: old || fresh && rule.Event == '2'})
		actions = append(actions, q)
	}
	if err := b.ruleReturning(rel, rule, cond != nil, actions); err != nil {
		return err
	}
	text, list, needs, err := b.storedRule(cond, actions, rows)
	if err != nil {
		return err
	}
	rule.Cond, rule.Depends = text, needs
	for i := range rule.Actions {
		if a := &rule.Actions[i]; a.Notify == nil {
			a.Query, list = list[0], list[1:]
		}
	}
	return nil
}

// named tells whether columns are among those that a query takes from around it.
func named(outer []expr.ColumnID, cols []logical.Col) bool {
	return slices.ContainsFunc(cols, func(c logical.Col) bool { return slices.Contains(outer, c.ID) })
}

// reading is the part of a statement that reads rows: itself, or what INSERT takes them from.
func reading(q *logical.Query) *logical.Query {
	if q.Command == logical.Insert && q.Change.Source != nil {
		return q.Change.Source
	}
	return q
}

// ruleReturning checks that at most one statement of a rule has RETURNING, which gives a row of the
// relation.
func (b *Binder) ruleReturning(rel *desc.Relation, rule *desc.Rule, conditional bool, actions []*logical.Query) error {
	returns := false
	for _, q := range actions {
		switch {
		case q.Change == nil || len(q.Change.Returning) == 0:
			continue
		case returns:
			return pgerr.New(pgerr.FeatureNotSupported, "cannot have multiple RETURNING lists in a rule")
		case conditional:
			return pgerr.New(pgerr.FeatureNotSupported, "RETURNING lists are not supported in conditional rules")
		case !rule.Instead:
			return pgerr.New(pgerr.FeatureNotSupported, "RETURNING lists are not supported in non-INSTEAD rules")
		}
		returns = true
		list := q.Change.Returning
		for i, t := range list {
			if i >= len(rel.Columns) {
				return pgerr.New(pgerr.InvalidObjectDefinition, "RETURNING list has too many entries")
			}
			c := &rel.Columns[i]
			if of := b.Catalog.Type(c.Type); of != t.Expr.Type() {
				return pgerr.Newf(pgerr.InvalidObjectDefinition, "RETURNING list's entry %d has different type from column \"%s\"", i+1, c.Name).
					WithDetail("RETURNING list entry has type %s, but column has type %s.", b.typeName(t.Expr.Type()), b.typeName(of))
			}
			if c.Mod != t.Expr.Mod() && c.Mod != -1 && t.Expr.Mod() != -1 {
				return pgerr.Newf(pgerr.InvalidObjectDefinition, "RETURNING list's entry %d has different size from column \"%s\"", i+1, c.Name).
					WithDetail("RETURNING list entry has type %s, but column has type %s.", b.typeNameMod(t.Expr.Type(), t.Expr.Mod()), b.typeNameMod(b.Catalog.Type(c.Type), c.Mod))
			}
		}
		if len(list) < len(rel.Columns) {
			return pgerr.New(pgerr.InvalidObjectDefinition, "RETURNING list has too few entries")
		}
	}
	return nil
}

// RuleText gives the condition, or nil, and the statements of a rule as they are to be shown; NOTIFY is nil among them.
func (b *Binder) RuleText(rel *desc.Relation, rule *desc.Rule) (expr.Expr, []*logical.Query, *deparse.RuleRows, error) {
	b.stored, b.rule, b.asIs, b.outline, b.acts = true, true, true, true, true
	s, rows, err := b.ruleRows(rel)
	if err != nil {
		return nil, nil, nil, err
	}
	var cond expr.Expr
	if rule.Cond != "" {
		node, err := parser.StoredExpr(rule.Cond)
		if err != nil {
			return nil, nil, nil, err
		}
		if cond, err = b.where(s, node); err != nil {
			return nil, nil, nil, err
		}
	}
	var actions []*logical.Query
	for _, a := range rule.Actions {
		if a.Notify != nil {
			actions = append(actions, nil)
			continue
		}
		node, err := parseStored(a.Query)
		if err != nil {
			return nil, nil, nil, err
		}
		q, err := b.change(node, s)
		if err != nil {
			return nil, nil, nil, err
		}
		actions = append(actions, q)
	}
	return cond, actions, rows, nil
}

// ruled finds the relation of a statement about rules.
func (b *Binder) ruled(name *pg.RangeVar) (*desc.Relation, error) {
	rel, err := b.Named(name)
	if err != nil {
		return nil, err
	}
	if rel.OID < desc.FirstUser {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
	}
	if rel.Kind != desc.Table && rel.Kind != desc.ViewKind {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "relation \"%s\" cannot have rules", rel.Name).
			WithDetail("This operation is not supported for %s.", plurals[rel.Kind])
	}
	return rel, nil
}

func ruleNamed(r *desc.Relation, name string) int {
	return slices.IndexFunc(r.Rules, func(x desc.Rule) bool { return x.Name == name })
}

func ruleExists(r *desc.Relation, name string) error {
	return pgerr.Newf(pgerr.DuplicateObject, "rule \"%s\" for relation \"%s\" already exists", name, r.Name)
}

func noRule(r *desc.Relation, name string) error {
	return pgerr.Newf(pgerr.UndefinedObject, "rule \"%s\" for relation \"%s\" does not exist", name, r.Name)
}

// renameRule binds ALTER RULE … RENAME.
func (b *Binder) renameRule(n *pg.RenameStmt) (logical.Utility, error) {
	rel, err := b.ruled(n.Relation)
	if err != nil {
		return nil, err
	}
	return &logical.ChangeParts{What: "ALTER RULE", Bound: rel, Change: func(r *desc.Relation) error {
		i := ruleNamed(r, n.Subname)
		switch {
		case r.View != nil && n.Subname == "_RETURN":
			return pgerr.New(pgerr.InvalidObjectDefinition, "renaming an ON SELECT rule is not allowed")
		case r.View != nil && n.Newname == "_RETURN" && i >= 0:
			return ruleExists(r, n.Newname)
		case i < 0:
			return noRule(r, n.Subname)
		case ruleNamed(r, n.Newname) >= 0:
			return ruleExists(r, n.Newname)
		}
		r.Rules[i].Name = n.Newname
		return nil
	}}, nil
}

// dropRule binds DROP RULE.
func (b *Binder) dropRule(n *pg.DropStmt) (logical.Utility, error) {
	parts := names(n.Objects[0].GetList().GetItems())
	name := parts[len(parts)-1]
	c := &logical.ChangeParts{What: "DROP RULE"}
	if c.Missing = b.missingOwner(parts[:len(parts)-1]); c.Missing != "" && n.MissingOk {
		return c, nil
	}
	rel, err := b.ruled(rangeOf(parts[:len(parts)-1]))
	if err != nil {
		return nil, err
	}
	c.Bound = rel
	switch {
	case name == "_RETURN" && rel.View != nil:
		return nil, pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop rule _RETURN on view %s because view %s requires it", rel.Name, rel.Name).
			WithHint("You can drop view %s instead.", rel.Name)
	case ruleNamed(rel, name) < 0 && n.MissingOk:
		c.Missing = "rule \"" + name + "\" for relation \"" + strings.Join(parts[:len(parts)-1], ".") + "\""
		return c, nil
	}
	c.Change = func(r *desc.Relation) error {
		i := ruleNamed(r, name)
		if i < 0 {
			return noRule(r, name)
		}
		r.Rules = slices.Delete(r.Rules, i, i+1)
		return nil
	}
	return c, nil
}

// switchRule binds ALTER TABLE … ENABLE and DISABLE RULE.
func (t *alteration) switchRule(c *pg.AlterTableCmd) (logical.Action, error) {
	if ruleNamed(t.rel, c.Name) < 0 {
		return nil, noRule(t.rel, c.Name)
	}
	return &logical.SwitchRule{Name: c.Name, Enabled: map[pg.AlterTableType]byte{pg.AlterTableType_AT_EnableRule: 'O', pg.AlterTableType_AT_DisableRule: 'D',
		pg.AlterTableType_AT_EnableReplicaRule: 'R', pg.AlterTableType_AT_EnableAlwaysRule: 'A'}[c.Subtype]}, nil
}
