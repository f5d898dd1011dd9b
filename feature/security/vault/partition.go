package vault

import (
	"fmt"
	"reflect"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/feature/internal/extsql"
	"datapunk/types/safesql"
)

// labelMove is a session's state. While it is active, labels pass between a partition and its root, and the values stay as they are.
type labelMove struct{ active bool }

func (*labelMove) Close() {}

func labelMoveOf(s ext.Session) *labelMove {
	return s.State(secret.Extension, func() ext.SessionState { return new(labelMove) }).(*labelMove)
}

// moveLabels gives a detached partition the labels of its former root, and takes equal ones from a table that is attached.
// It returns the catalog with those changes.
func moveLabels(s ext.Session, c *ext.DDLCommand) (catalog.Snapshot, error) {
	var statements []string
	for _, id := range c.Changed {
		before, t := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if id.Class != desc.ClassRelation || before == nil || t == nil || (before.Bound == nil) == (t.Bound == nil) || t.Kind == desc.ForeignTable {
			continue
		}
		if t.Bound == nil {
			statements = append(statements, labelDetached(s, c, partition.Root(c.Before, before), t)...)
		} else {
			statements = append(statements, unlabelAttached(c.After, t)...)
		}
	}
	if statements == nil {
		return c.After, nil
	}
	move := labelMoveOf(s)
	move.active = true
	defer func() { move.active = false }()
	if err := s.As(desc.Superuser, func() error { return extsql.Run(s, statements...) }); err != nil {
		return nil, err
	}
	return s.Catalog()
}

func labelStatement(c catalog.Snapshot, t *desc.Relation, column string, text safesql.SQL) string {
	return safesql.Format("SECURITY LABEL FOR %s ON COLUMN %s.%s IS %s", safesql.Ident(provider), ext.RelationName(c, t), safesql.Ident(column), text).String()
}

// labelDetached names the trigger unlike the root's, which the table gets in addition if it is attached again.
func labelDetached(s ext.Session, c *ext.DDLCommand, root, t *desc.Relation) (statements []string) {
	for _, r := range rulesOf(c.Before, root) {
		text, _ := label.Of(c.Before, provider, columnID(root, int(root.Number(r.column))-1))
		statements = append(statements, labelStatement(c.After, t, r.column, safesql.Literal(text)))
	}
	if statements == nil {
		return nil
	}
	return append(statements, triggerStatements(ext.QualifiedName(c.After, t), fmt.Sprintf("%s_%x", triggerName, randomBytes(s, 4)))...)
}

// unlabelAttached leaves labels that differ from the root's, for which the statement then fails.
func unlabelAttached(c catalog.Snapshot, t *desc.Relation) (statements []string) {
	root := partition.Root(c, t)
	for _, r := range rulesOf(c, t) {
		if !reflect.DeepEqual(r, ruleOf(c, root, int(root.Number(r.column))-1)) {
			return nil
		}
		statements = append(statements, labelStatement(c, t, r.column, safesql.Text("NULL")))
	}
	if statements != nil {
		for _, name := range sealTriggers(c, t) {
			statements = append(statements, safesql.Format("DROP TRIGGER %s ON %s", safesql.Ident(name), ext.RelationName(c, t)).String())
		}
	}
	return statements
}
