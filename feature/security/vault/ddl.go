package vault

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types/format"
	"datapunk/types/safesql"
)

// triggerName sorts late, so that other BEFORE triggers see and set plaintext.
const triggerName = "zz_vault_seal"

// afterDDL applies changed labels, and keeps other DDL from invalidating them.
func afterDDL(s ext.Session, c *ext.DDLCommand) error {
	if c.After.Find(desc.Lookup{Class: desc.ClassExtension, Name: secret.Extension}) == nil || labelMoveOf(s).active {
		return nil
	}
	moved, err := moveLabels(s, c)
	if err != nil {
		return err
	}
	c = new(*c)
	c.After = moved
	if c.Tag == "SECURITY LABEL" {
		for _, snapshot := range []catalog.Snapshot{c.After, c.Before} {
			for on := range label.All(snapshot, provider) {
				if slices.Contains(c.Changed, desc.CommentID(on)) {
					return relabel(s, c, c.After.Relation(on.OID), int(on.Sub)-1)
				}
			}
		}
	}
	checked := map[*desc.Relation]bool{}
	for _, id := range c.Changed {
		if trigger, ok := c.After.Get(id.Class, id.OID).(*desc.TriggerDef); ok {
			id = desc.ID{Class: desc.ClassRelation, OID: trigger.Table}
		}
		t := c.After.Relation(id.OID)
		if id.Class != desc.ClassRelation || t == nil {
			continue
		}
		for _, r := range []*desc.Relation{t, partition.Root(c.After, t)} {
			if !checked[r] {
				checked[r] = true
				if err := cmp.Or(validateRules(c, r), refuseRewrite(c, r)); err != nil {
					return err
				}
			}
		}
		if names := sealTriggers(c.After, t); c.Tag == "CREATE TRIGGER" && len(names) > 1 {
			return dropTriggers(s, c.After, t, sealTriggers(c.Before, c.Before.Relation(t.OID)))
		}
	}
	return sealAttached(s, c)
}

// sealAttached encrypts the rows of a table that has become a partition.
func sealAttached(s ext.Session, c *ext.DDLCommand) error {
	for _, id := range c.Changed {
		before, t := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if id.Class != desc.ClassRelation || before == nil || t == nil || before.Bound != nil || t.Bound == nil || t.Kind == desc.ForeignTable {
			continue
		}
		for _, r := range rulesOf(c.After, partition.Root(c.After, t)) {
			if err := convertAsOwner(s, c.After, t, nil, r); err != nil {
				return err
			}
			if !restoring(s) {
				if err := checkCopies(s, c.Before, before, r.column); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// refuseRewrite refuses DDL that replaces the values of a rule's columns, since it fires no trigger.
func refuseRewrite(c *ext.DDLCommand, t *desc.Relation) error {
	if c.Tag != "ALTER TABLE" || rulesOf(c.After, t) == nil {
		return nil
	}
	statements, err := parser.Parse(c.Text)
	for _, statement := range statements {
		alter := statement.Node.GetAlterTableStmt()
		for _, node := range alter.GetCmds() {
			command := node.GetAlterTableCmd()
			name, kind := command.GetName(), command.GetSubtype()
			uses := func(r *rule) bool {
				return name == r.column || name == r.keyColumn || slices.Contains(r.associated, name)
			}
			if (kind == pg.AlterTableType_AT_AlterColumnType || kind == pg.AlterTableType_AT_DropColumn) &&
				alter.GetRelation().GetRelname() == t.Name && slices.ContainsFunc(rulesOf(c.After, t), uses) {
				return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot rewrite column \"%s\" because encrypted values depend on it", name).
					WithHint("Change or remove the security label first.")
			}
		}
	}
	return err
}

func validateRules(c *ext.DDLCommand, t *desc.Relation) error {
	for _, r := range rulesOf(c.After, t) {
		if err := r.validate(c.Before, c.After, t); err != nil {
			return err
		}
	}
	return nil
}

// restoring reports whether the label probably comes from a dump, which has the trigger, the view and the keys further on.
// The column is encrypted in either case.
func restoring(s ext.Session) bool { return s.Setting("check_function_bodies") == "off" }

// relabel brings a table's trigger, rows and view in line with the label of a column.
func relabel(s ext.Session, c *ext.DDLCommand, t *desc.Relation, column int) error {
	before, after := ruleOf(c.Before, t, column), ruleOf(c.After, t, column)
	if err := validateRules(c, t); err != nil {
		return err
	}
	if after != nil && after.key != "" && !restoring(s) {
		if _, err := grantedKey(s, after.key, t.Owner); err != nil {
			return err
		}
	}
	err := s.As(t.Owner, func() error {
		if err := extsql.Run(s, safesql.Format("LOCK %s", ext.RelationName(c.After, t)).String()); err != nil {
			return err
		}
		if err := syncTrigger(s, c.After, t); err != nil {
			return err
		}
		if restoring(s) {
			return nil
		}
		return syncView(s, c.After, t)
	})
	if err != nil {
		return err
	}
	if before == nil && after != nil && !restoring(s) {
		if err := convertAsOwner(s, c.After, t, nil, after); err != nil {
			return err
		}
		return checkCopies(s, c.After, t, after.column)
	}
	if reflect.DeepEqual(before, after) {
		before = nil // only plaintext that has got past the trigger is left to encrypt
	}
	return convertAsOwner(s, c.After, t, before, after)
}

func sealTriggers(c catalog.Snapshot, t *desc.Relation) (names []string) {
	for _, oid := range t.Triggers {
		if d := c.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); d.Parent == 0 && strings.HasPrefix(d.Name, triggerName) {
			names = append(names, d.Name)
		}
	}
	return names
}

func dropTriggers(s ext.Session, c catalog.Snapshot, t *desc.Relation, names []string) error {
	for _, name := range names {
		if err := extsql.Run(s, safesql.Format("DROP TRIGGER %s ON %s", safesql.Ident(name), ext.RelationName(c, t)).String()); err != nil {
			return err
		}
	}
	return nil
}

// syncTrigger creates or drops the trigger. During a restore it takes a random name, and afterDDL drops it when the dumped one arrives.
func syncTrigger(s ext.Session, c catalog.Snapshot, t *desc.Relation) error {
	present, table, name := sealTriggers(c, t), ext.QualifiedName(c, t), triggerName
	switch {
	case rulesOf(c, t) == nil:
		return dropTriggers(s, c, t, present)
	case present != nil:
		name = ext.QuoteName(present[0])
	case restoring(s):
		name += fmt.Sprintf("_%x", randomBytes(s, 4))
	}
	return extsql.Run(s, triggerStatements(table, name)...)
}

func triggerStatements(table, name string) []string {
	return []string{"CREATE OR REPLACE TRIGGER " + name + " BEFORE INSERT OR UPDATE ON " + table + " FOR EACH ROW EXECUTE FUNCTION vault.seal_row()",
		"ALTER TABLE " + table + " ENABLE ALWAYS TRIGGER " + name}
}

// syncView creates or drops decrypted_TABLE. It is public, since it applies the reader's privileges, row policies and keys.
func syncView(s ext.Session, c catalog.Snapshot, t *desc.Relation) error {
	name := format.ClipName("decrypted_" + t.Name)
	view := ext.QuoteName(c.Schema(t.Schema).Name) + "." + ext.QuoteName(name)
	var columns []string
	for i, column := range t.Columns {
		if !column.Dropped {
			columns = append(columns, ext.QuoteName(column.Name))
		}
		if r := ruleOf(c, t, i); r != nil {
			columns = append(columns, r.decryption()+" AS "+ext.QuoteName("decrypted_"+column.Name))
		}
	}
	definition := "VIEW " + view + " WITH (security_invoker = true) AS SELECT " + strings.Join(columns, ", ") + " FROM " + ext.QualifiedName(c, t)
	wanted := rulesOf(c, t) != nil
	if old := c.RelationNamed(t.Schema, name); old != nil {
		ours, err := s.System(`SELECT true FROM pg_rewrite r JOIN pg_depend d ON d.objid = r.oid
			WHERE ev_class = $1::oid AND refobjid = $2::oid AND pg_get_viewdef(ev_class) LIKE '%vault.decrypt(%' LIMIT 1`, old.OID, t.OID)
		if err != nil {
			return err
		}
		if ours != nil {
			if wanted && s.Try(func() error { return extsql.Run(s, "CREATE OR REPLACE "+definition) }) == nil {
				return nil
			}
			if err := extsql.Run(s, "DROP VIEW "+view); err != nil {
				return err
			}
		}
	}
	if !wanted {
		return nil
	}
	return extsql.Run(s, "CREATE "+definition, "GRANT SELECT ON "+view+" TO PUBLIC")
}
