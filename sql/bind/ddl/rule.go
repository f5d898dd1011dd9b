package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// ruleEvents are the codes of pg_rewrite.ev_type.
var ruleEvents = map[pg.CmdType]byte{pg.CmdType_CMD_SELECT: '1', pg.CmdType_CMD_UPDATE: '2', pg.CmdType_CMD_INSERT: '3', pg.CmdType_CMD_DELETE: '4'}

// createRule binds CREATE [OR REPLACE] RULE.
func (b *Binder) createRule(n *pg.RuleStmt) (logical.Utility, error) {
	rel, err := b.ruleTable(n.Relation)
	if err != nil {
		return nil, err
	}
	if n.Event == pg.CmdType_CMD_SELECT {
		return b.selectRule(rel, n)
	}
	rule := desc.Rule{Name: n.Rulename, Event: ruleEvents[n.Event], Instead: n.Instead}
	if err := b.StoreRule(rel, &rule, n); err != nil {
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

// selectRule binds an ON SELECT rule, which defines the query of a view and turns a table into a view.
func (b *Binder) selectRule(rel *desc.Relation, n *pg.RuleStmt) (logical.Utility, error) {
	if rel.View == nil {
		kind := "tables"
		if rel.Partition != nil {
			kind = "partitioned tables"
		}
		e := pgerr.Newf(pgerr.WrongObjectType, "relation \"%s\" cannot have ON SELECT rules", rel.Name)
		if err := b.rejectSince(compat.NoViewsByRule, e.WithDetail("This operation is not supported for %s.", kind)); err != nil {
			return nil, err
		}
	}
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
	if err := b.sameColumns(rel, bind.VisibleTargets(query)); err != nil {
		return nil, err
	}
	if n.Rulename != "_RETURN" && n.Rulename != "_RET"+rel.Name {
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "view rule for \"%s\" must be named \"%s\"", rel.Name, "_RETURN")
	}
	u := &logical.SelectRule{Relation: rel, Replace: n.Replace, Origins: origins(query)}
	u.Query, u.Needs, err = b.StoreQuery(query)
	return u, err
}

// sameColumns checks that a query returns the columns of a relation.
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
				WithDetail("SELECT target entry has type %s, but column has type %s.", b.FormatType(e.Type()), b.FormatType(has))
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

// ruleTable finds the relation of a statement about rules.
func (b *Binder) ruleTable(name *pg.RangeVar) (*desc.Relation, error) {
	rel, err := b.Named(name)
	if err != nil {
		return nil, err
	}
	if rel.OID < desc.FirstUser {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
	}
	if rel.Kind != desc.Table && rel.Kind != desc.ViewKind {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "relation \"%s\" cannot have rules", rel.Name).
			WithDetail("This operation is not supported for %s.", bind.RelKindPlurals[rel.Kind])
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
	rel, err := b.ruleTable(n.Relation)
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
	parts := bind.Names(n.Objects[0].GetList().GetItems())
	name := parts[len(parts)-1]
	c := &logical.ChangeParts{What: "DROP RULE"}
	if c.Missing = b.missingTable(parts[:len(parts)-1]); c.Missing != "" && n.MissingOk {
		return c, nil
	}
	rel, err := b.ruleTable(rangeVar(parts[:len(parts)-1]))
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
