package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
)

// attach runs ATTACH PARTITION.
func (x inheritanceDDL) attach(parent *desc.Relation, a *logical.Attach) error {
	if err := x.lock(a.Table, kv.AccessExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(a.Table)
	wrong := func(format string, args ...any) *pgerr.Error {
		return pgerr.Newf(pgerr.WrongObjectType, format, args...)
	}
	switch {
	case r == nil:
		return ErrChanged
	case r.Bound != nil:
		return wrong("\"%s\" is already a partition", r.Name)
	case partition.AllowsGlobal(r):
		return pgerr.Unsupported("attaching a table with %s as a partition", partition.GlobalParameter)
	case r.OfType != 0:
		return wrong("cannot attach a typed table as partition")
	case len(r.Parents) > 0:
		return wrong("cannot attach inheritance child as partition")
	case len(r.Children) > 0 && r.Partition == nil:
		return wrong("cannot attach inheritance parent as partition")
	case slices.Contains(r.InheritanceTree(x.Writer.Snapshot()), parent):
		return pgerr.New(pgerr.DuplicateTable, "circular inheritance not allowed").WithDetail("\"%s\" is already a child of \"%s\".", parent.Name, r.Name)
	case r.Persistence == desc.Temp && parent.Persistence != desc.Temp:
		return wrong("cannot attach a temporary relation as partition of permanent relation \"%s\"", parent.Name)
	case r.Persistence != desc.Temp && parent.Persistence == desc.Temp:
		return wrong("cannot attach a permanent relation as partition of temporary relation \"%s\"", parent.Name)
	}
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	if r.Source != nil && x.objects().hasUniqueIndex(parent) {
		return wrong("cannot attach foreign table \"%s\" as partition of partitioned table \"%s\"", r.Name, parent.Name).WithDetail("Partitioned table \"%s\" contains unique indexes.", parent.Name)
	}
	for i := range r.Columns {
		if c := &r.Columns[i]; !c.Dropped {
			if err := x.alterations().checkAttachedIdentity(r, c); err != nil {
				return err
			}
			if n, _ := parent.Column(c.Name); n == 0 {
				return pgerr.Newf(pgerr.DatatypeMismatch, "table \"%s\" contains column \"%s\" not found in parent \"%s\"", r.Name, c.Name, parent.Name).
					WithDetail("The new partition may contain only the columns present in parent.")
			}
		}
	}
	if err := x.triggers().checkTransitionTriggers(r, "a partition"); err != nil {
		return err
	}
	bound, err := x.newBound(r, parent, a.Bound)
	if err != nil {
		return err
	}
	rest := partition.Of(x.Writer.Snapshot(), parent).Default
	if err := x.addChild(r, parent, bound); err != nil {
		return err
	}
	r = x.Writer.Snapshot().Relation(r.OID)
	withinBounds := func(leaf *desc.Relation) (bool, error) { return x.alterations().provesBounds(leaf, r) }
	if err := x.validatePartitionRows(r, withinBounds, func(leaf *desc.Relation) error {
		return x.tableError(leaf, pgerr.Newf(pgerr.CheckViolation, "partition constraint of relation \"%s\" is violated by some row", leaf.Name))
	}); err != nil {
		return err
	}
	if !bound.Default {
		if err := x.validateDefaultPartition(rest, r.OID); err != nil {
			return err
		}
	}
	if err := x.storage().distributeAttached(parent, r.OID); err != nil {
		return err
	}
	if err := x.cloneParentObjects(r.OID, false); err != nil {
		return err
	}
	for _, index := range parent.Indexes {
		if err := x.indexes().validateGlobal(index); err != nil {
			return err
		}
	}
	return nil
}

// addChild checks that r has the columns and CHECK constraints of parent, and makes it a child. bound is nil unless r
// becomes a partition.
func (x inheritanceDDL) addChild(r, parent *desc.Relation, bound *desc.PartitionBound) error {
	if err := x.recordNotNulls(r.OID); err != nil {
		return err
	}
	r = x.Writer.Snapshot().Relation(r.OID)
	notNulls := r.NotNulls(x.Writer.Snapshot().Relation)
	c, numbers := r.Clone(), ddlbind.MapColumns(parent, r)
	for i := range parent.Columns {
		p := &parent.Columns[i]
		if p.Dropped {
			continue
		}
		n := numbers[int16(i+1)]
		if n == 0 {
			return pgerr.Newf(pgerr.DatatypeMismatch, "child table is missing column \"%s\"", p.Name)
		}
		have := &c.Columns[n-1]
		if err := x.alterations().checkChildColumn(r, have, p); err != nil {
			return err
		}
		if err := x.inheritNotNull(r, have, p, notNulls, bound != nil); err != nil {
			return err
		}
		switch {
		case p.Generated && !have.Generated:
			return pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" in child table must be a generated column", p.Name)
		case have.Generated && !p.Generated:
			e := pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" in child table must not be a generated column", p.Name)
			if err := x.rejectSince(compat.GeneratedInheritance, e); err != nil {
				return err
			}
		}
		if err := ddlbind.CheckGenerationKind(p, have.Virtual); err != nil {
			pgerr.Of(err).Code = pgerr.DatatypeMismatch
			return err
		}
		have.Inherited++
		have.Foreign = have.Foreign || bound != nil
	}
	if err := x.checkInheritedVirtual(&desc.Relation{Name: r.Name, Columns: r.Columns, Parents: []types.OID{parent.OID}}); err != nil {
		return err
	}
	for i := range parent.Checks {
		k := &parent.Checks[i]
		if k.NoInherit {
			continue
		}
		at := slices.IndexFunc(c.Checks, func(o desc.Check) bool { return o.Name == k.Name })
		switch {
		case at < 0:
			return pgerr.Newf(pgerr.DatatypeMismatch, "child table is missing constraint \"%s\"", k.Name)
		case c.Checks[at].Expr != ddlbind.RemapExpr(k.Expr, numbers):
			return pgerr.Newf(pgerr.DatatypeMismatch, "child table \"%s\" has different definition for check constraint \"%s\"", r.Name, k.Name)
		case c.Checks[at].NoInherit:
			return pgerr.Newf(pgerr.InvalidObjectDefinition, "constraint \"%s\" conflicts with non-inherited constraint on child table \"%s\"", k.Name, r.Name)
		case c.Checks[at].NotEnforced && !k.NotEnforced:
			return pgerr.Newf(pgerr.InvalidObjectDefinition, "constraint \"%s\" conflicts with NOT ENFORCED constraint on child table \"%s\"", k.Name, r.Name)
		case c.Checks[at].NotValid && !k.NotValid:
			return pgerr.Newf(pgerr.InvalidObjectDefinition, "constraint \"%s\" conflicts with NOT VALID constraint on child table \"%s\"", k.Name, r.Name)
		}
		c.Checks[at].Inherited++
		c.Checks[at].Foreign = c.Checks[at].Foreign || bound != nil
	}
	c.Parents, c.Bound = append(c.Parents, parent.OID), bound
	if err := x.Writer.Put(x.Context, c); err != nil {
		return err
	}
	return x.linkChild(parent.OID, r.OID)
}

// removeChild unlinks a child from a parent. Its inherited columns, constraints and indexes become local.
func (x inheritanceDDL) removeChild(r, parent *desc.Relation) error {
	for _, f := range r.ForeignKeys {
		if f.Parent != 0 && !f.Guard { // the key becomes independent, which the referenced table's writers must see
			if err := x.lock(f.Target, kv.ShareRowExclusive); err != nil {
				return err
			}
		}
	}
	if err := x.recordNotNulls(r.OID); err != nil {
		return err
	}
	if err := x.foreignKeys().removeGuards(r.OID); err != nil {
		return err
	}
	r = x.Writer.Snapshot().Relation(r.OID)
	for _, oid := range r.Indexes {
		if err := x.changeRelation(oid, func(i *desc.Relation) { i.Index.Parent = 0 }); err != nil {
			return err
		}
	}
	if err := x.changeRelation(parent.OID, func(p *desc.Relation) { p.RemoveChild(r.OID) }); err != nil {
		return err
	}
	inherited := slices.DeleteFunc(slices.Clone(r.ForeignKeys), func(f desc.ForeignKey) bool { return f.Parent == 0 || f.Guard })
	err := x.changeRelation(r.OID, func(r *desc.Relation) {
		r.Parents, r.Bound = without(r.Parents, parent.OID), nil
		for i := range r.Columns {
			if n, _ := parent.Column(r.Columns[i].Name); n != 0 {
				if r.Columns[i].Inherited--; r.Columns[i].Inherited == 0 {
					r.Columns[i].Foreign = false
				}
			}
		}
		for i := range r.Checks {
			if r.Checks[i].Inherited > 0 && hasConstraint(parent, r.Checks[i].Name) {
				if r.Checks[i].Inherited--; r.Checks[i].Inherited == 0 {
					r.Checks[i].Foreign = false
				}
			}
		}
		for i := range r.Uniques {
			r.Uniques[i].Parent = 0
		}
		for i := range r.ForeignKeys {
			if !r.ForeignKeys[i].Guard {
				r.ForeignKeys[i].Parent = 0
			}
		}
	})
	if err != nil {
		return err
	}
	for _, f := range inherited {
		// The key is now independent, so it needs its own entries for the partitions of the table that it references
		// (see addGuards).
		if err := x.foreignKeys().addGuards(r.OID, f.OID); err != nil {
			return err
		}
	}
	return nil
}

// setParent runs INHERIT and NO INHERIT.
func (x inheritanceDDL) setParent(r *desc.Relation, a *logical.SetParent) error {
	if err := x.lock(a.Parent, kv.ShareUpdateExclusive); err != nil {
		// The parent's descriptor lists its children, so it changes too.
		return err
	}
	if !a.Leave { // lock the descendants, so that a concurrent INHERIT cannot create an inheritance cycle
		for _, heir := range r.InheritanceTree(x.Writer.Snapshot())[1:] {
			if err := x.lock(heir.OID, kv.AccessShare); err != nil {
				return err
			}
		}
	}
	parent := x.Writer.Snapshot().Relation(a.Parent)
	wrong := func(format string, args ...any) error {
		return pgerr.Newf(pgerr.WrongObjectType, format, args...)
	}
	switch {
	case parent == nil:
		return ErrChanged
	case r.Bound != nil:
		return wrong("cannot change inheritance of a partition")
	case r.Partition != nil:
		return wrong("cannot change inheritance of partitioned table")
	case a.Leave && !slices.Contains(r.Parents, parent.OID):
		return pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" is not a parent of relation \"%s\"", parent.Name, r.Name)
	case a.Leave:
		return x.removeChild(r, parent)
	case r.OfType != 0:
		return wrong("cannot change inheritance of typed table")
	}
	if err := x.checkRelationOwner(parent); err != nil {
		return err
	}
	switch {
	case parent.Partition != nil:
		return wrong("cannot inherit from partitioned table \"%s\"", parent.Name)
	case parent.Bound != nil:
		return wrong("cannot inherit from a partition")
	case parent.Persistence == desc.Temp && r.Persistence != desc.Temp:
		return wrong("cannot inherit from temporary relation \"%s\"", parent.Name)
	case slices.Contains(r.InheritanceTree(x.Writer.Snapshot()), parent):
		return pgerr.New(pgerr.DuplicateTable, "circular inheritance not allowed").WithDetail("\"%s\" is already a child of \"%s\".", parent.Name, r.Name)
	case slices.Contains(r.Parents, parent.OID):
		return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" would be inherited from more than once", parent.Name)
	}
	if err := x.triggers().checkTransitionTriggers(r, "an inheritance child"); err != nil {
		return err
	}
	return x.addChild(r, parent, nil)
}

// CompleteIndex creates the missing partitions of a partitioned index, which makes it valid.
func (x *Executor) CompleteIndex(index types.OID) error {
	j := x.authorizer()
	whole := x.Writer.Snapshot().Relation(index)
	for _, child := range x.Writer.Snapshot().Relation(whole.Index.Table).Children {
		err := j.lock(child, kv.ShareMode)
		if err != nil {
			return err
		}
		c := x.Writer.Snapshot()
		r := c.Relation(child)
		if at := slices.IndexFunc(r.Indexes, func(oid types.OID) bool { return c.Relation(oid).Index.Parent == index }); at < 0 {
			err = j.indexes().cloneIndex(whole, child, false, false)
		} else if r.Partition != nil && c.Relation(r.Indexes[at]).Index.Invalid {
			err = x.CompleteIndex(r.Indexes[at])
		}
		if err != nil {
			return err
		}
	}
	return j.indexes().validateIfComplete(index)
}
