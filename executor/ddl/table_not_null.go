package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// This file treats NOT NULL on a table's column as a constraint (compat.TableNotNullConstraints). Earlier levels only set a flag.
// Such a constraint is recorded, with the attributes that it appears to have, before it is changed here (see desc.NotNullDef).

// namesNotNulls reports whether the session's level has NOT NULL constraints.
func (x editor) namesNotNulls() bool { return x.levelHas(compat.TableNotNullConstraints) }

// notNullOn returns the constraint on a column, or nil.
func (x editor) notNullOn(r *desc.Relation, column string) *desc.NotNull {
	return notNullOn(r, column, x.Writer.Snapshot().Relation)
}

func notNullOn(r *desc.Relation, column string, relation func(types.OID) *desc.Relation) *desc.NotNull {
	for _, k := range r.NotNulls(relation) {
		if r.Columns[k.Column-1].Name == column {
			return &k
		}
	}
	return nil
}

// namedNotNull returns the constraint of a name, or nil. Earlier levels find only recorded ones.
func (x editor) namedNotNull(r *desc.Relation, name string) *desc.NotNull {
	for _, k := range r.NotNulls(x.Writer.Snapshot().Relation) {
		if k.Name == name && (k.OID != 0 || x.namesNotNulls()) {
			return &k
		}
	}
	return nil
}

// putNotNull records a constraint of a table.
func (x editor) putNotNull(table types.OID, k *desc.NotNull) (err error) {
	if k.OID == 0 {
		if k.OID, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	return x.changeRelation(table, func(r *desc.Relation) {
		c := &r.Columns[k.Column-1]
		c.NotNull, c.NotNullName, c.NotNullDef = !k.NotValid, k.Name, k.NotNullDef
	})
}

// recordNotNulls records all constraints of a table, so that they keep their names when its parents change.
func (x editor) recordNotNulls(table types.OID) error {
	if !x.namesNotNulls() {
		return nil
	}
	for _, k := range x.Writer.Snapshot().Relation(table).NotNulls(x.Writer.Snapshot().Relation) {
		if k.OID == 0 {
			if err := x.putNotNull(table, &k); err != nil {
				return err
			}
		}
	}
	return nil
}

// recordedID returns an object's ID, after recording it if it is a NOT NULL constraint with a derived OID.
func (x editor) recordedID(id desc.ID) (desc.ID, error) {
	if id.Class != desc.ClassConstraint || x.Writer.Snapshot().OwningRelation(id.OID) != nil {
		return id, nil
	}
	r, k := system.FindNotNull(x.Writer.Snapshot(), id.OID)
	if r == nil {
		return id, nil
	}
	if r.OID < desc.FirstUser {
		return id, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", r.Name)
	}
	if err := x.lock(r.OID, kv.ShareUpdateExclusive); err != nil {
		return id, err
	}
	if x.Writer.Snapshot().Relation(r.OID) != r {
		return id, ErrChanged
	}
	k.OID = 0
	err := x.putNotNull(r.OID, &k)
	return desc.ID{Class: id.Class, OID: k.OID}, err
}

// recordedNotNull records the NOT NULL constraint on a column, and returns its ID.
func (x editor) recordedNotNull(column desc.ID) (desc.ID, error) {
	r := x.Writer.Snapshot().Relation(column.OID)
	if err := x.lock(r.OID, kv.ShareUpdateExclusive); err != nil {
		return column, err
	}
	if x.Writer.Snapshot().Relation(r.OID) != r {
		return column, ErrChanged
	}
	k := x.notNullOn(r, r.Columns[column.Sub-1].Name)
	err := x.putNotNull(r.OID, k)
	return desc.ID{Class: desc.ClassConstraint, OID: k.OID}, err
}

func errConstraintExists(name string, r *desc.Relation) error {
	return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for relation \"%s\" already exists", name, r.Name)
}

// nameNewNotNulls gives names and OIDs to the constraints of the columns from the position first on. r is not yet stored.
func (x constraintDDL) nameNewNotNulls(r *desc.Relation, first int) (err error) {
	if !x.namesNotNulls() || !r.IsTable() {
		return nil
	}
	// Given names are claimed first. Inherited and chosen ones avoid them.
	for _, given := range []bool{true, false} {
		for i := first; i < len(r.Columns); i++ {
			c := &r.Columns[i]
			if !c.NotNull || given != (c.NotNullName != "" && !c.NotNullDef.Foreign) || c.NotNullDef.OID != 0 {
				continue
			}
			if taken := hasConstraint(r, c.NotNullName); taken && given {
				return errConstraintExists(c.NotNullName, r)
			} else if taken || c.NotNullName == "" {
				c.NotNullName = desc.ChooseName(r.Name, c.Name, "not_null", x.constraintTaken(r))
			}
			if c.NotNullDef.OID, err = x.Writer.NewOID(x.Context); err != nil {
				return err
			}
		}
	}
	return nil
}

// alterNotNull runs an action of ALTER TABLE if it concerns a NOT NULL constraint, and reports whether it did.
func (x alterDDL) alterNotNull(r *desc.Relation, a logical.Action, only bool) (done bool, err error) {
	switch a := a.(type) {
	case *logical.SetNotNull:
		if !x.namesNotNulls() {
			return false, nil
		}
		column := r.Columns[a.Column-1].Name
		if a.NotNull {
			return true, x.addNotNull(r, column, *a, only, false)
		}
		k := x.notNullOn(r, column)
		if k == nil {
			return true, nil
		}
		if k.Inherited > 0 && r.Bound != nil {
			return true, pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" is marked NOT NULL in parent table", column)
		}
		return true, x.dropNotNull(r, k, only, false)
	case *logical.DropConstraint:
		if k := x.namedNotNull(r, a.Name); k != nil {
			return true, x.dropNotNull(r, k, only, false)
		}
	case *logical.ValidateConstraint:
		if k := x.namedNotNull(r, a.Name); k != nil {
			return true, x.validateNotNull(r, k, only)
		}
	case *logical.SetInheritable:
		return true, x.setInheritable(r, a, only)
	}
	return false, nil
}

// inChildren locks each child of a table, checks that the user owns it, and calls fn.
func (x alterDDL) inChildren(r *desc.Relation, mode kv.Mode, fn func(child *desc.Relation) error) error {
	for _, oid := range r.Children {
		if err := x.lock(oid, mode); err != nil {
			return err
		}
		if child := x.Writer.Snapshot().Relation(oid); child != nil {
			if err := x.checkRelationOwner(child); err != nil {
				return err
			}
			if err := fn(child); err != nil {
				return err
			}
		}
	}
	return nil
}

// addNotNull adds a constraint to a table and its descendants. below is true if the table inherits it.
func (x alterDDL) addNotNull(r *desc.Relation, column string, a logical.SetNotNull, only, below bool) error {
	if k := x.notNullOn(r, column); k != nil {
		return x.mergeNotNull(r, k, a, only, below)
	}
	if only && len(r.Children) > 0 && !a.NoInherit {
		if a.NoInherit = !a.Declared && r.Partition == nil; !a.NoInherit {
			return pgerr.New(pgerr.InvalidTableDefinition, "constraint must be added to child tables too").WithHint("Do not specify the ONLY keyword.")
		}
	}
	if a.Name == "" {
		a.Name = desc.ChooseName(r.Name, column, "not_null", x.constraints().constraintTaken(r))
	} else if hasConstraint(r, a.Name) || x.namedNotNull(r, a.Name) != nil {
		return errConstraintExists(a.Name, r)
	}
	n, _ := r.Column(column)
	if !a.NotValid {
		if err := x.checkNoNulls(r, n); err != nil {
			return err
		}
	}
	k := &desc.NotNull{NotNullDef: desc.NotNullDef{NotValid: a.NotValid, NoInherit: a.NoInherit, Foreign: below}, Name: a.Name, Column: n}
	if !a.NoInherit {
		// The children come first, so that they do not yet count this table among those that they inherit from.
		if err := x.inChildren(r, kv.AccessExclusive, func(child *desc.Relation) error { return x.addNotNull(child, column, a, false, true) }); err != nil {
			return err
		}
	}
	return x.putNotNull(r.OID, k)
}

// mergeNotNull is addNotNull for a column that has the constraint k.
func (x alterDDL) mergeNotNull(r *desc.Relation, k *desc.NotNull, a logical.SetNotNull, only, below bool) error {
	const status = "cannot change NO INHERIT status of NOT NULL constraint \"%s\" on relation \"%s\""
	switch {
	case !a.Declared && k.NoInherit && !only:
		return pgerr.Newf(pgerr.FeatureNotSupported, status, k.Name, r.Name)
	case a.Declared && k.NoInherit != a.NoInherit:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, status, k.Name, r.Name).
			WithHint("You might need to make the existing constraint inheritable using ALTER TABLE ... ALTER CONSTRAINT ... INHERIT.")
	case a.Declared && k.NotValid && !a.NotValid:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "incompatible NOT VALID constraint \"%s\" on relation \"%s\"", k.Name, r.Name).
			WithHint("You might need to validate it using ALTER TABLE ... VALIDATE CONSTRAINT.")
	case a.Declared && !below && a.Name != "" && a.Name != k.Name:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot create not-null constraint \"%s\" on column \"%s\" of table \"%s\"",
			a.Name, r.Columns[k.Column-1].Name, r.Name).WithDetail("A not-null constraint named \"%s\" already exists for this column.", k.Name)
	}
	// Unlike in PostgreSQL, a child is validated too: plans for its parent rely on the absence of nulls.
	validate := k.NotValid && !a.NotValid && (below || !k.Foreign)
	k.Foreign = k.Foreign && below
	if err := x.putNotNull(r.OID, k); err != nil || !validate {
		return err
	}
	return x.validateNotNull(x.Writer.Snapshot().Relation(r.OID), k, only)
}

// setInheritable runs ALTER CONSTRAINT … [NO] INHERIT. With NO INHERIT the children keep their constraints as their own.
func (x alterDDL) setInheritable(r *desc.Relation, a *logical.SetInheritable, only bool) error {
	k := x.namedNotNull(r, a.Name)
	switch {
	case only && r.Partition != nil:
		return pgerr.New(pgerr.InvalidTableDefinition, "constraint must be altered in child tables too").WithHint("Do not specify the ONLY keyword.")
	case k == nil && hasConstraint(r, a.Name):
		return pgerr.Newf(pgerr.WrongObjectType, "constraint \"%s\" of relation \"%s\" is not a not-null constraint", a.Name, r.Name)
	case k == nil:
		return noConstraint(a.Name, r)
	case a.NoInherit && r.Partition != nil:
		return pgerr.Newf(pgerr.FeatureNotSupported, "not-null constraint \"%s\" on partitioned table \"%s\" cannot be NO INHERIT", a.Name, r.Name)
	case a.NoInherit && k.Inherited > 0:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot alter inherited constraint \"%s\" on relation \"%s\"", a.Name, r.Name)
	case a.NoInherit == k.NoInherit:
		return nil
	}
	column := r.Columns[k.Column-1].Name
	err := x.inChildren(r, kv.AccessExclusive, func(child *desc.Relation) error {
		if own := x.notNullOn(child, column); a.NoInherit && own != nil {
			own.Foreign = false
			return x.putNotNull(child.OID, own)
		}
		return x.addNotNull(child, column, logical.SetNotNull{NotNull: true, Name: k.Name}, false, true)
	})
	if err != nil {
		return err
	}
	k.NoInherit = a.NoInherit
	return x.putNotNull(r.OID, k)
}

// validateNotNull validates a constraint in a table and its descendants.
func (x alterDDL) validateNotNull(r *desc.Relation, k *desc.NotNull, only bool) error {
	if !k.NotValid {
		return nil
	}
	if !k.NoInherit {
		if only && len(r.Children) > 0 {
			return pgerr.New(pgerr.InvalidTableDefinition, "constraint must be validated on child tables too")
		}
		err := x.inChildren(r, kv.ShareUpdateExclusive, func(child *desc.Relation) error {
			return x.validateNotNull(child, cmp.Or(x.notNullOn(child, r.Columns[k.Column-1].Name), &desc.NotNull{}), false)
		})
		if err != nil {
			return err
		}
	}
	if err := x.checkNoNulls(r, k.Column); err != nil {
		return err
	}
	k.NotValid = false
	return x.putNotNull(r.OID, k)
}

// dropNotNull drops a constraint from a table, and from the descendants that only inherit it from there.
func (x alterDDL) dropNotNull(r *desc.Relation, k *desc.NotNull, only, below bool) error {
	c := &r.Columns[k.Column-1]
	if k.Inherited > 0 && !below {
		return pgerr.Newf(pgerr.InvalidTableDefinition, "cannot drop inherited constraint \"%s\" of relation \"%s\"", k.Name, r.Name)
	}
	if !k.NoInherit {
		childless := r.Clone() // else the first child without the constraint would make it NO INHERIT for the others
		childless.Children = nil
		relation := func(oid types.OID) *desc.Relation {
			if oid == r.OID {
				return childless
			}
			return x.Writer.Snapshot().Relation(oid)
		}
		err := x.inChildren(r, kv.AccessExclusive, func(child *desc.Relation) error {
			switch own := notNullOn(child, c.Name, relation); {
			case own == nil:
				return nil
			case own.Foreign && own.Inherited == 1 && !only:
				return x.dropNotNull(child, own, false, true)
			default:
				own.Foreign = own.Foreign && own.Inherited > 1
				return x.putNotNull(child.OID, own)
			}
		})
		if err != nil {
			return err
		}
	}
	if err := x.setNotNull(r, &logical.SetNotNull{Column: k.Column}); err != nil || c.Identity == 0 {
		return err
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" is an identity column", c.Name, r.Name)
}

// forgetNotNull reports that a column's recorded constraint is being dropped, and deletes its comment.
func (x alterDDL) forgetNotNull(c *desc.Column) error {
	if c.NotNullDef.OID == 0 {
		return nil
	}
	if x.namesNotNulls() {
		if err := x.drops().reportDroppedPart(desc.ClassConstraint, c.NotNullDef.OID); err != nil {
			return err
		}
	}
	return x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: c.NotNullDef.OID})
}

// renameNotNull renames a constraint in a table and its descendants. One that has another name there keeps it.
func (x alterDDL) renameNotNull(r *desc.Relation, k *desc.NotNull, u *logical.Rename, below bool) error {
	if !k.NoInherit {
		if u.Only && len(r.Children) > 0 {
			return pgerr.Newf(pgerr.InvalidTableDefinition, "inherited constraint \"%s\" must be renamed in child tables too", u.Old)
		}
		err := x.inChildren(r, kv.AccessExclusive, func(child *desc.Relation) error {
			if own := x.notNullOn(child, r.Columns[k.Column-1].Name); own != nil && own.Name == u.Old {
				return x.renameNotNull(child, own, u, true)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	switch {
	case k.Inherited > 0 && !below:
		return pgerr.Newf(pgerr.InvalidTableDefinition, "cannot rename inherited constraint \"%s\"", u.Old)
	case hasConstraint(r, u.New) || x.namedNotNull(r, u.New) != nil:
		return errConstraintExists(u.New, r)
	}
	k.Name = u.New
	return x.putNotNull(r.OID, k)
}

// keyNotNulls gives the columns of a new primary key their constraints, or checks those that they have.
func (x alterDDL) keyNotNulls(table types.OID, key *logical.Constraint) error {
	for _, column := range key.Columns {
		r := x.Writer.Snapshot().Relation(table)
		n, c := r.Column(column)
		if n == 0 || !x.namesNotNulls() && c.NotNullDef.OID == 0 {
			continue
		}
		if k := x.notNullOn(r, column); k != nil {
			if err := checkKeyNotNull(r, k); err != nil {
				return err
			}
			continue
		}
		if key.Only {
			err := x.inChildren(r, kv.AccessExclusive, func(child *desc.Relation) error {
				if k := x.notNullOn(child, column); k != nil {
					return checkKeyNotNull(child, k)
				}
				return pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" of table \"%s\" is not marked NOT NULL", column, child.Name)
			})
			if err != nil {
				return err
			}
		}
		if err := x.addNotNull(r, column, logical.SetNotNull{Declared: true}, false, false); err != nil {
			return err
		}
	}
	return nil
}

func checkKeyNotNull(r *desc.Relation, k *desc.NotNull) error {
	mark, hint := "NO INHERIT", "make the existing constraint inheritable using ALTER TABLE ... ALTER CONSTRAINT ... INHERIT"
	if !k.NoInherit {
		if !k.NotValid {
			return nil
		}
		mark, hint = "NOT VALID", "validate it using ALTER TABLE ... VALIDATE CONSTRAINT"
	}
	column := r.Columns[k.Column-1].Name
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot create primary key on column \"%s\"", column).
		WithDetail("The constraint \"%s\" on column \"%s\" of table \"%s\", marked %s, is incompatible with a primary key.", k.Name, column, r.Name, mark).
		WithHint("You might need to %s.", hint)
}

// inheritNotNull checks that the column have of r, which is becoming a child, matches the constraint on its parent's column p.
// before has the constraints of r.
func (x inheritanceDDL) inheritNotNull(r *desc.Relation, have, p *desc.Column, before []desc.NotNull, partition bool) error {
	const conflict = "constraint \"%s\" conflicts with %s constraint on child table \"%s\""
	switch {
	case !p.BequeathsNotNull():
	case !have.RejectsNull() && x.namesNotNulls():
		return pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" in child table \"%s\" must be marked NOT NULL", p.Name, r.Name)
	case !have.RejectsNull():
		return pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" in child table must be marked NOT NULL", p.Name)
	case have.NotNullDef.NoInherit:
		return pgerr.Newf(pgerr.InvalidObjectDefinition, conflict, have.NotNullName, "non-inherited", r.Name)
	case have.NotNullDef.NotValid && p.NotNull:
		return pgerr.Newf(pgerr.InvalidObjectDefinition, conflict, have.NotNullName, "NOT VALID", r.Name)
	case have.NotNullDef.OID != 0:
		have.NotNullDef.Foreign = partition || slices.ContainsFunc(before, func(k desc.NotNull) bool { return k.OID == have.NotNullDef.OID && k.Foreign })
	}
	return nil
}
