package privilege

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// Object is an object for privilege checks: its name in errors, its owner and its ACL.
type Object struct {
	Class  byte   // a letter of Defaults
	Word   string // table, schema …
	Name   string
	Owner  types.OID
	Grants []desc.Grant // nil: the default of the class
	// relation is 0 for other objects.
	relation types.OID
}

// words has PostgreSQL's name for each kind of relation.
var words = map[desc.RelKind]string{desc.Table: "table", desc.Index: "index", desc.SequenceKind: "sequence", desc.ViewKind: "view",
	desc.MatView: "materialized view", desc.CompositeRel: "type", desc.ForeignTable: "foreign table"}

// Relation is a table, view, sequence …
func Relation(r *desc.Relation) Object {
	if r.Kind == desc.SequenceKind {
		return Object{'s', words[r.Kind], r.Name, r.Owner, r.Grants, r.OID}
	}
	return Object{'r', words[r.Kind], r.Name, r.Owner, r.Grants, r.OID}
}

// Schema is a schema.
func Schema(s *desc.Schema) Object { return Object{'n', "schema", s.Name, s.Owner, s.Grants, 0} }

// Database is a database.
func Database(d *desc.Database) Object { return Object{'d', "database", d.Name, d.Owner, d.Grants, 0} }

// Plain is a foreign-data wrapper, a server or a tablespace.
func Plain(o desc.PlainObject) Object {
	p := o.Common()
	switch o.ID().Class {
	case desc.ClassForeignServer:
		return Object{'S', "foreign server", p.Name, p.Owner, p.Grants, 0}
	case desc.ClassTablespace:
		return Object{'t', "tablespace", p.Name, p.Owner, p.Grants, 0}
	}
	return Object{'F', "foreign-data wrapper", p.Name, p.Owner, p.Grants, 0}
}

// Parameter is a setting.
func Parameter(s catalog.Snapshot, name string) Object {
	o := Object{'p', "parameter", name, desc.Superuser, nil, 0}
	if p, ok := s.Find(desc.Lookup{Class: desc.ClassParameter, Name: strings.ToLower(name)}).(*desc.Parameter); ok {
		o.Grants = p.Grants
	}
	return o
}

// Held returns a role's privileges on the object, and those of them that it may grant.
func (o Object) Held(s catalog.Snapshot, role types.OID) (held, grantable desc.Privilege) {
	held, grantable = HeldOn(s, role, o.Owner, o.Class, o.Grants, o.relation)
	if o.relation != 0 && o.Class == 'r' && held&RowPrivileges != RowPrivileges {
		held |= ByTag(s, role, o.relation, 0)
	}
	return held, grantable
}

// Allows refuses a role that has none of some privileges.
func (o Object) Allows(s catalog.Snapshot, role types.OID, any desc.Privilege) error {
	if held, _ := o.Held(s, role); held&any != 0 {
		return nil
	}
	return o.Denied()
}

// Denied returns the "permission denied" error for the object.
func (o Object) Denied() error {
	return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for %s %s", o.Word, o.Name)
}

// Owned refuses a role that has not the owner's rights.
func (o Object) Owned(s catalog.Snapshot, role types.OID) error {
	if Inherits(s, role, o.Owner) {
		return nil
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of %s %s", o.Word, o.Name)
}

// Reads reports whether a role may read a column of a relation or, for column 0, the whole relation.
func Reads(s catalog.Snapshot, role types.OID, r *desc.Relation, column int16) bool {
	if held, _ := Relation(r).Held(s, role); held&desc.Select != 0 {
		return true
	}
	return column != 0 && HasColumn(s, role, r, column)&desc.Select != 0
}

// HasColumn returns a role's column-level privileges on a column.
func HasColumn(s catalog.Snapshot, role types.OID, r *desc.Relation, column int16) desc.Privilege {
	held := ByTag(s, role, r.OID, column) &^ desc.Delete
	if grants := r.ColumnGrants(column); grants != nil {
		granted, _ := Held(s, role, r.Owner, 'c', grants)
		held |= granted &^ withheld(s, role, r.OID)
	}
	return held
}

// ReadsAll reports whether a role may read all columns and rows of a table. It is false for any masked role.
func ReadsAll(s catalog.Snapshot, role types.OID, r *desc.Relation) bool {
	return Reads(s, role, r, 0) && !Secured(s, role, r, false) && !Masked(s, role)
}

// CheckPasswordOption checks that only a superuser creates or changes a subscription that needs no password.
func CheckPasswordOption(s catalog.Snapshot, role types.OID, subscription *desc.Subscription) error {
	if subscription.PasswordRequired || Superuser(s, role) {
		return nil
	}
	return pgerr.New(pgerr.InsufficientPrivilege, "password_required=false is superuser-only").
		WithHint("Subscriptions with the password_required option set to false may only be created or modified by the superuser.")
}
