package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// ruleRows returns OLD and NEW with new columns, for a rule that is stored or printed.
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

// StoreRule binds the condition and the statements of a rule to stored form.
func (b *Binder) StoreRule(rel *desc.Relation, rule *desc.Rule, n *pg.RuleStmt) error {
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

// named reports whether any of cols is among a query's outer references.
func named(outer []expr.ColumnID, cols []logical.Col) bool {
	return slices.ContainsFunc(cols, func(c logical.Col) bool { return slices.Contains(outer, c.ID) })
}

// reading returns the part of a statement that reads rows: the source of INSERT, or else the statement itself.
func reading(q *logical.Query) *logical.Query {
	if q.Command == logical.Insert && q.Change.Source != nil {
		return q.Change.Source
	}
	return q
}

// ruleReturning checks that at most one action of a rule has RETURNING, and that its list matches the relation's columns.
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
					WithDetail("RETURNING list entry has type %s, but column has type %s.", b.FormatType(t.Expr.Type()), b.FormatType(of))
			}
			if c.Mod != t.Expr.Mod() && c.Mod != -1 && t.Expr.Mod() != -1 {
				return pgerr.Newf(pgerr.InvalidObjectDefinition, "RETURNING list's entry %d has different size from column \"%s\"", i+1, c.Name).
					WithDetail("RETURNING list entry has type %s, but column has type %s.", b.FormatTypeMod(t.Expr.Type(), t.Expr.Mod()), b.FormatTypeMod(b.Catalog.Type(c.Type), c.Mod))
			}
		}
		if len(list) < len(rel.Columns) {
			return pgerr.New(pgerr.InvalidObjectDefinition, "RETURNING list has too few entries")
		}
	}
	return nil
}

// RuleText binds a rule's condition, which may be nil, and its actions for printing. A NOTIFY action is nil.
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
