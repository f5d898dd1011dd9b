package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/format"
)

// viewDDL creates and replaces views, and changes rules and policies.
type viewDDL struct{ authorizer }

// createView runs CREATE [OR REPLACE] VIEW. A replacement must begin with the columns of the existing view.
func (x viewDDL) createView(u *logical.CreateView) error {
	schema, err := x.creationSchema(u.Schema, u.Temp)
	if err != nil {
		return err
	}
	for _, n := range u.Needs {
		if n.On.Class == desc.ClassRelation && n.On.OID >= desc.FirstUser {
			if err := x.lock(n.On.OID, kv.AccessShare); err != nil {
				return err
			}
			if x.Writer.Snapshot().Relation(n.On.OID) == nil {
				return ErrChanged
			}
		}
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassRelation, Namespace: schema, Name: u.Name})
	if err != nil {
		return err
	}
	if taken {
		old := x.Writer.Snapshot().RelationNamed(schema, u.Name)
		if !u.Replace {
			return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", u.Name)
		}
		if err := x.checkExtensionMember(old.ID(), replaceOthers); err != nil {
			return err
		}
		return x.replaceView(old, u)
	}
	if err := x.claimRowTypeName(schema, u.Name); err != nil {
		return err
	}
	r := &desc.Relation{Name: u.Name, Schema: schema, Owner: x.User, Kind: desc.ViewKind, Persistence: desc.Permanent, Grants: x.grants().initialGrants(x.User, schema, 'r')}
	if u.Temp {
		r.Persistence = desc.Temp
	}
	if r.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if r.RowType, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if r.RowArray, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	view := &desc.ViewDef{Query: u.Query, Origins: u.Origins}
	if view.RuleOID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	r.View, r.Columns, r.Options, r.Depends = view, u.Columns, u.Options, u.Needs
	return x.Writer.Put(x.Context, r)
}

func (x viewDDL) replaceView(old *desc.Relation, u *logical.CreateView) error {
	if old.Kind != desc.ViewKind {
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a view", old.Name)
	}
	if err := x.lock(old.OID, kv.AccessExclusive); err != nil {
		return err
	}
	if err := x.checkRelationOwner(old); err != nil {
		return err
	}
	if len(u.Columns) < len(old.Columns) {
		return pgerr.New(pgerr.InvalidTableDefinition, "cannot drop columns from view")
	}
	if err := x.rebuilds().saveDependents(changedColumns(old, u.Columns)); err != nil {
		return err
	}
	for i := range old.Columns {
		a, b := &old.Columns[i], &u.Columns[i]
		if a.Name != b.Name {
			return pgerr.Newf(pgerr.InvalidTableDefinition, "cannot change name of view column \"%s\" to \"%s\"", a.Name, b.Name).
				WithHint("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.")
		}
		if x.rebuilds().dependents != nil {
			continue
		}
		if a.Type != b.Type || a.Mod != b.Mod {
			s := x.Writer.Snapshot()
			return pgerr.Newf(pgerr.InvalidTableDefinition, "cannot change data type of view column \"%s\" from %s to %s", a.Name,
				format.TypeName(s.Type(a.Type), a.Mod), format.TypeName(s.Type(b.Type), b.Mod))
		}
		if a.Collation != b.Collation {
			s := x.Writer.Snapshot()
			return pgerr.Newf(pgerr.InvalidTableDefinition, "cannot change collation of view column \"%s\" from \"%s\" to \"%s\"", a.Name, collationName(s, a.Collation), collationName(s, b.Collation))
		}
	}
	before := x.Writer.Snapshot()
	if err := x.rebuilds().retypeView(old, u.Columns); err != nil {
		return err
	}
	err := x.changeRelation(old.OID, func(r *desc.Relation) {
		columns := u.Columns
		for i := range r.Columns {
			columns[i].Default, columns[i].DefaultOID, columns[i].Grants = r.Columns[i].Default, r.Columns[i].DefaultOID, r.Columns[i].Grants
		}
		r.View.Query, r.View.Origins, r.Columns, r.Options, r.Depends = u.Query, u.Origins, columns, u.Options, u.Needs
	})
	if err != nil {
		return err
	}
	if err := x.indexes().recheckKeys(before, old); err != nil {
		return err
	}
	return x.rebuilds().rebuildDependents()
}

// selectRule runs CREATE RULE ... ON SELECT. It replaces a view's query, or converts an empty table to a view.
func (x viewDDL) selectRule(u *logical.SelectRule) error {
	if err := x.lock(u.Relation.OID, kv.AccessExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(u.Relation.OID)
	if r == nil || !slices.EqualFunc(r.Columns, u.Relation.Columns, func(a, b desc.Column) bool { return a.Name == b.Name && a.Type == b.Type && a.Dropped == b.Dropped }) {
		return ErrChanged
	}
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	if r.View != nil {
		if !u.Replace {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "\"%s\" is already a view", r.Name)
		}
		return x.changeRelation(r.OID, func(r *desc.Relation) { r.View.Query, r.View.Origins, r.Depends = u.Query, u.Origins, u.Needs })
	}
	if err := x.checkConvertibleToView(r); err != nil {
		return err
	}
	rule, err := x.Writer.NewOID(x.Context)
	if err != nil {
		return err
	}
	x.Txn.DropStorage(kv.StorageID(r.Storage))
	return x.changeRelation(r.OID, func(r *desc.Relation) {
		r.Kind, r.View, r.Depends = desc.ViewKind, &desc.ViewDef{Query: u.Query, Origins: u.Origins, RuleOID: rule}, u.Needs
		r.Storage, r.Since, r.Before, r.Options, r.Checks, r.Space, r.Method = 0, 0, nil, nil, nil, 0, 0
		r.ByInsertion, r.Reordered, r.OpaqueKeys = false, false, false
	})
}

// checkConvertibleToView checks that a table may become a view.
func (x viewDDL) checkConvertibleToView(r *desc.Relation) error {
	switch {
	case r.Partition != nil:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot convert partitioned table \"%s\" to a view", r.Name)
	case r.Bound != nil:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot convert partition \"%s\" to a view", r.Name)
	}
	empty, err := x.storage().isEmpty(r)
	if err != nil {
		return err
	}
	for _, c := range []struct {
		holds bool
		why   string
	}{
		{!empty, "it is not empty"},
		{len(r.Triggers)+len(r.ForeignKeys)+len(r.References) > 0, "it has triggers"},
		{len(r.Indexes) > 0, "it has indexes"},
		{len(r.Children) > 0, "it has child tables"},
		{len(r.Parents) > 0, "it has parent tables"},
		{r.Secured, "it has row security enabled"},
		{len(r.Policies) > 0, "it has row security policies"},
	} {
		if !c.holds {
			continue
		}
		e := pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "could not convert table \"%s\" to a view because %s", r.Name, c.why)
		if c.why == "it has triggers" {
			e = e.WithHint("In particular, the table cannot be involved in any foreign key relationships.")
		}
		return e
	}
	return nil
}

func collationName(s catalog.Snapshot, oid types.OID) string {
	if c, ok := s.Get(desc.ClassCollation, oid).(*desc.Collation); ok {
		return c.Name
	}
	return collate.Name(uint32(oid))
}
