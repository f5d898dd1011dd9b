package anon

import (
	"fmt"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/mask"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// Static masking overwrites columns with their masks.

func checkStatic(s ext.Session) error {
	if s.Setting(staticSetting) != "on" {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "static masking is disabled by %s", staticSetting)
	}
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	return privilege.CheckUnmasked(c, s.User().OID, "anonymize tables")
}

// anonymizeTable takes a table and optionally a column. It reports whether there was a rule.
func anonymizeTable(s ext.Session, args ext.Row) (any, error) {
	table, c, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if table.Kind != desc.Table || table.OID < desc.FirstUser {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a user's table", table.Name)
	}
	column := ""
	if len(args) > 1 {
		column = args.Text(1)
		if number, _ := table.Column(column); number <= 0 {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", column, table.Name)
		}
	}
	return anonymize(s, c, []*desc.Relation{table}, column)
}

func anonymizeDatabase(s ext.Session, _ ext.Row) (any, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	members := map[desc.ID]bool{}
	for o := range c.All(desc.ClassExtension) {
		for _, id := range o.(*desc.Extension).Members {
			members[id] = true
		}
	}
	var tables []*desc.Relation
	for o := range c.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.OID >= desc.FirstUser && r.Kind == desc.Table && r.Persistence != desc.Temp && !members[r.ID()] {
			tables = append(tables, r)
		}
	}
	return anonymize(s, c, tables, "")
}

// anonymize updates tables and their descendants, each once and as its owner, whose code the rules are.
func anonymize(s ext.Session, c catalog.Snapshot, tables []*desc.Relation, column string) (found bool, err error) {
	if err := checkStatic(s); err != nil {
		return false, err
	}
	if _, err := s.Run(ext.Query{SQL: "SET CONSTRAINTS ALL DEFERRED"}); err != nil { // both sides of a foreign key may have masks
		return false, err
	}
	policy, done := mask.Policy{Catalog: c, ByDefault: s.Setting(mask.ByDefaultSetting) == "on"}, map[desc.ID]bool{}
	for i := 0; i < len(tables); i++ {
		table := tables[i]
		if done[table.ID()] {
			continue
		}
		done[table.ID()] = true
		for _, child := range table.Children {
			tables = append(tables, c.Relation(child))
		}
		list, err := assignments(s, table, policy.Of(table), column)
		if err == nil && len(list) > 0 {
			found, err = true, update(s, c, table, list)
		}
		if err != nil {
			return false, err
		}
	}
	return found, nil
}

func update(s ext.Session, c catalog.Snapshot, table *desc.Relation, assignments []string) error {
	if err := privilege.Relation(table).Owned(c, s.User().OID); err != nil {
		return err
	}
	if privilege.Secured(c, table.Owner, table, false) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "row-level security would keep rows of table \"%s\" from being anonymized", table.Name)
	}
	run := func() error {
		_, err := s.Run(ext.Query{SQL: "UPDATE ONLY " + ext.QualifiedName(c, table) + " AS anon_target SET " + strings.Join(assignments, ", ")})
		return err
	}
	if s.User().OID == table.Owner { // a security-restricted operation could not defer constraints
		return run()
	}
	return s.As(table.Owner, run)
}

// assignments returns the SET clauses for one column, or with "" for all.
func assignments(s ext.Session, table *desc.Relation, rules mask.Rules, column string) (list []string, _ error) {
	for i := range table.Columns {
		c, name := &table.Columns[i], ext.QuoteName(table.Columns[i].Name)
		rule, found := rules[int16(i+1)]
		if !found || c.Generated || column != "" && c.Name != column {
			continue
		}
		if rule.Imposed || rule.Origin == mask.Materialized && !derived.IsCopy(table) { // a migration computes it again
			continue
		}
		if rule.Origin == mask.ByDefault || rule.Origin == mask.Materialized {
			list = append(list, name+" = DEFAULT")
			continue
		}
		if rule.Table.Owner != table.Owner && rule.Origin == mask.Labelled {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "table \"%s\" has a rule of table \"%s\", which has another owner", table.Name, rule.Table.Name)
		}
		typeName, err := s.System(`SELECT format_type($1::oid, $2::int)`, c.Type, c.Mod)
		if err != nil {
			return nil, err
		}
		row := "anon_target.*"
		if rule.Origin == mask.Tagged {
			row = "anon_target." + name + " AS " + mask.Placeholder
		}
		list = append(list, fmt.Sprintf("%s = (SELECT %s::%s FROM (SELECT %s) AS %s WHERE anon_target.tableoid <> 0)", // correlated, so run per row
			name, parenthesize(safesql.Unchecked(rule.Expression).String()), safesql.Unchecked(typeName[0].Text(0)).String(), row, ext.QuoteName(rule.Table.Name)))
	}
	return list, nil
}
