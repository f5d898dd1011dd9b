package pgaudit

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Query implements ext.Auditor.
func (c *config) Query(s ext.AuditSession, q *ext.AuditedQuery) (func(int64) error, error) {
	list := c.queryRecords(q)
	if list == nil {
		return nil, nil
	}
	text := redactStatement("", q.Text, c.backslashes)
	var parameters []string
	if c.parameters {
		parameters = redactParameters(q.Text, q.Parameters())
	}
	if !c.rows {
		return nil, c.emit(s, list, text, parameters, 0)
	}
	for i := range list { // the query may end under another role
		list[i].User = s.User().Name
	}
	return func(rows int64) error { return c.emit(s, list, text, parameters, rows) }, nil
}

var (
	commands    = map[logical.Command]string{logical.Insert: "INSERT", logical.Update: "UPDATE", logical.Delete: "DELETE", logical.Merge: "MERGE"}
	objectTypes = map[desc.RelKind]string{desc.Table: "TABLE", desc.SequenceKind: "SEQUENCE", desc.ViewKind: "VIEW", desc.MatView: "MATERIALIZED VIEW",
		desc.ForeignTable: "FOREIGN TABLE"}
)

// queryRecords returns the records that the settings want of a query.
func (c *config) queryRecords(q *ext.AuditedQuery) (list []record) {
	var used class // by the relations that count
	found, write := false, ""
	for _, need := range inOrder(q) {
		r := q.Catalog.At(need.Level).Relation(need.Relation)
		if r == nil {
			continue
		}
		if found = true; r.Schema == types.PgCatalog && !c.catalog {
			continue
		}
		k, command := useOf(q, need)
		if used |= k; k == classWrite && write == "" {
			write = command
		}
		add := func(auditType string) *record {
			list = append(list, record{Type: auditType, Class: classNames[k], Command: command, ObjectType: objectTypes[r.Kind],
				Object: qualified(q.Catalog, r.Schema, r.Name)})
			return &list[len(list)-1]
		}
		if c.role != "" && c.watchesUse(q, r, need) {
			add(typeObject)
		}
		for _, source := range c.watchedSources(q, r, need) {
			added := add(typeObject)
			added.ObjectType, added.Object = objectTypes[source.Kind], qualified(q.Catalog, source.Schema, source.Name)
		}
		if c.relation && c.classes&k != 0 {
			add(typeSession)
		}
		if c.history && !q.Explained && need.Privilege&desc.Select != 0 && r.OID >= desc.FirstUser {
			add(typeAccess).Columns = columnsRead(r, need)
		}
	}
	if found && (c.relation || used == 0) {
		return list
	}
	// One record stands for the statement. If its own class is not audited, that of a part takes its place.
	whole := record{Type: typeSession, Class: "READ", Command: "SELECT"}
	writing := commands[q.Command] != "" && write != ""
	switch {
	case write != "" && c.classes&classWrite != 0 && (writing || c.classes&classRead == 0):
		if whole.Class, whole.Command = "WRITE", write; writing {
			whole.Command = commands[q.Command]
		}
	case c.classes&classRead == 0 || writing && used&classRead == 0:
		return list
	}
	return slices.Insert(list, 0, whole)
}

// inOrder returns a query's relations: its target, those that it names, and those within views and subqueries.
func inOrder(q *ext.AuditedQuery) []*logical.Need {
	var target *logical.Need // it is bound after those of WITH
	for _, n := range q.Needs {
		if _, command := useOf(q, n); !n.Inner && command == commands[q.Command] {
			target = n
		}
	}
	rank := func(n *logical.Need) int {
		if n == target {
			return 0
		} else if n.Inner || n.View {
			return 2
		}
		return 1
	}
	needs := slices.DeleteFunc(slices.Clone(q.Needs), func(n *logical.Need) bool { return n.Function != 0 || n.Privilege == 0 })
	slices.SortStableFunc(needs, func(a, b *logical.Need) int { return rank(a) - rank(b) })
	return needs
}

// useOf returns what a query does with a relation. SELECT FOR UPDATE needs the UPDATE privilege, but reads.
func useOf(q *ext.AuditedQuery, n *logical.Need) (class, string) {
	switch {
	case n.Privilege&desc.Insert != 0:
		return classWrite, "INSERT"
	case n.Privilege&desc.Update != 0 && q.Changes:
		return classWrite, "UPDATE"
	case n.Privilege&desc.Delete != 0:
		return classWrite, "DELETE"
	}
	return classRead, "SELECT"
}

// granted reports whether a role has any of some privileges by a grant to itself or to a role that it inherits, but not to PUBLIC.
func granted(snapshot catalog.Snapshot, role types.OID, grants []desc.Grant, wanted desc.Privilege) bool {
	return slices.ContainsFunc(grants, func(g desc.Grant) bool {
		return g.Privileges&wanted != 0 && g.Grantee != 0 && (g.Grantee == role || privilege.Inherits(snapshot, role, g.Grantee))
	})
}

// watches reports whether the audit role has a privilege that a query uses.
func (c *config) watches(snapshot catalog.Snapshot, n *logical.Need) bool {
	auditor, _ := snapshot.Find(desc.Lookup{Class: desc.ClassRole, Name: c.role}).(*desc.Role)
	r := snapshot.At(n.Level).Relation(n.Relation)
	if auditor == nil || r == nil {
		return false
	}
	role := auditor.OID
	used := n.Privilege & (desc.Select | desc.Insert | desc.Update | desc.Delete)
	if granted(snapshot, role, r.Grants, used) {
		return true
	}
	for _, c := range n.Columns {
		if c.Column != 0 {
			if used &^= c.Privilege; granted(snapshot, role, r.ColumnGrants(c.Column), c.Privilege) {
				return true
			}
		}
	}
	for _, c := range n.Columns {
		if c.Column == 0 {
			used |= c.Privilege
		}
	}
	for column := range r.Numbers() { // a privilege that is used on the whole row, or on no column in particular
		if used != 0 && granted(snapshot, role, r.ColumnGrants(column), used) {
			return true
		}
	}
	return false
}

// columnsRead returns the names of the columns that a query reads, in the relation's order.
func columnsRead(r *desc.Relation, n *logical.Need) (names []string) {
	read := map[int16]bool{}
	for _, c := range n.Columns {
		read[c.Column] = c.Privilege&desc.Select != 0
	}
	for column := range r.Numbers() {
		if read[column] || column > 0 && read[0] {
			names = append(names, r.ColumnName(column))
		}
	}
	return names
}
