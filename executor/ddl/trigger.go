package ddl

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
)

// triggerDDL creates, renames, enables and drops triggers, with their clones on partitions.
type triggerDDL struct{ authorizer }

// createTrigger runs CREATE [OR REPLACE] TRIGGER. A row-level trigger is cloned to the table's partitions.
func (x triggerDDL) createTrigger(u *logical.CreateTrigger) error {
	t := u.Trigger.Clone()
	if err := x.lock(t.Table, kv.ShareRowExclusive); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	r := snapshot.Relation(t.Table)
	if r == nil {
		return ErrChanged
	}
	if r.Partition != nil && t.Type&desc.ForRow != 0 {
		for _, part := range r.InheritanceTree(snapshot)[1:] {
			if err := privilege.Relation(part).Allows(snapshot, x.User, desc.Trigger); err != nil {
				return err
			}
		}
	}
	if old, ok := snapshot.Find(t.Lookup()).(*desc.TriggerDef); ok {
		switch {
		case !u.Replace:
			return pgerr.Newf(pgerr.DuplicateObject, "trigger \"%s\" for relation \"%s\" already exists", t.Name, r.Name)
		case old.Parent != 0:
			return pgerr.Newf(pgerr.DuplicateObject, "trigger \"%s\" for relation \"%s\" is an internal or a child trigger", t.Name, r.Name)
		case old.Constraint != 0:
			return pgerr.Newf(pgerr.DuplicateObject, "trigger \"%s\" for relation \"%s\" is a constraint trigger", t.Name, r.Name)
		}
		t.OID = old.OID
		if err := x.Writer.Put(x.Context, t); err != nil {
			return err
		}
		return x.eachClone(old, kv.ShareRowExclusive, func(p *desc.TriggerDef) error {
			made := x.remapTrigger(t, snapshot.Relation(p.Table))
			made.OID, made.Parent = p.OID, p.Parent
			return x.Writer.Put(x.Context, made)
		})
	}
	return x.addTrigger(t, u.Replace)
}

// addTrigger stores a trigger, adds it to its table's list in name order, and clones it to the partitions.
func (x triggerDDL) addTrigger(t *desc.TriggerDef, replace bool) error {
	var err error
	if t.Constraint != 0 {
		if t.Constraint, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	if t.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, t); err != nil {
		return err
	}
	if err := x.changeRelation(t.Table, func(r *desc.Relation) {
		r.Triggers = append(r.Triggers, t.OID)
		x.sortTriggers(r)
	}); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(t.Table)
	if r.Partition == nil || t.Type&desc.ForRow == 0 {
		return nil
	}
	for _, child := range r.Children {
		if err := x.lock(child, kv.ShareRowExclusive); err != nil {
			return err
		}
		if err := x.cloneTrigger(t, child, replace); err != nil {
			return err
		}
	}
	return nil
}

func (x triggerDDL) sortTriggers(r *desc.Relation) {
	name := func(oid types.OID) string {
		return x.Writer.Snapshot().Get(desc.ClassTrigger, oid).(*desc.TriggerDef).Name
	}
	slices.SortFunc(r.Triggers, func(a, b types.OID) int { return cmp.Compare(name(a), name(b)) })
}

// cloneTrigger adds a clone of a row-level trigger to a partition. With replace, it replaces the partition's own
// trigger of that name.
func (x triggerDDL) cloneTrigger(t *desc.TriggerDef, child types.OID, replace bool) error {
	if t.Type&desc.ForRow == 0 {
		return nil
	}
	r := x.Writer.Snapshot().Relation(child)
	made := x.remapTrigger(t, r)
	if old, ok := x.Writer.Snapshot().Find(made.Lookup()).(*desc.TriggerDef); ok && replace && old.Parent == 0 && old.Constraint == 0 {
		if err := x.dropTrigger(old); err != nil {
			return err
		}
	} else if ok {
		return pgerr.Newf(pgerr.DuplicateObject, "trigger \"%s\" for relation \"%s\" already exists", t.Name, r.Name)
	}
	return x.addTrigger(made, replace)
}

// remapTrigger returns a clone of a trigger with the column numbers of partition r.
func (x triggerDDL) remapTrigger(t *desc.TriggerDef, r *desc.Relation) *desc.TriggerDef {
	numbers := ddlbind.MapColumns(x.Writer.Snapshot().Relation(t.Table), r)
	c := t.Clone()
	c.Table, c.Parent = r.OID, t.OID
	for i, n := range c.Columns {
		c.Columns[i] = numbers[n]
	}
	c.Depends = slices.DeleteFunc(c.Depends, func(n desc.Need) bool { return n.Kind == desc.Follows })
	for i := range c.Depends {
		c.Depends[i].On = desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: numbers[c.Depends[i].On.Sub]}
	}
	numbers[desc.TableColumn] = desc.TableColumn
	for n, to := range maps.Clone(numbers) {
		numbers[n+desc.OldColumn] = to + desc.OldColumn
	}
	c.When = ddlbind.RemapExpr(c.When, numbers)
	for _, wholeRow := range []int16{0, desc.OldColumn} {
		c.When = token.ConvertRow(c.When, wholeRow, x.Writer.Snapshot().Relation(t.Table).RowType)
	}
	return c
}

// eachClone calls fn for the clones of a trigger at all levels, after locking their tables in mode.
func (x triggerDDL) eachClone(t *desc.TriggerDef, mode kv.Mode, fn func(*desc.TriggerDef) error) error {
	for _, id := range x.Writer.Snapshot().Dependents(t.ID()) {
		p, ok := x.Writer.Snapshot().Get(id.Class, id.OID).(*desc.TriggerDef)
		if !ok || p.Parent != t.OID {
			continue
		}
		if err := x.lock(p.Table, mode); err != nil {
			return err
		}
		if p, ok = x.object(id).(*desc.TriggerDef); !ok {
			continue
		}
		if err := fn(p); err != nil {
			return err
		}
		if err := x.eachClone(p, mode, fn); err != nil {
			return err
		}
	}
	return nil
}

// checkTransitionTriggers rejects a table with row-level triggers that use transition tables as a partition or
// inheritance child.
func (x triggerDDL) checkTransitionTriggers(r *desc.Relation, as string) error {
	for _, oid := range r.Triggers {
		if t := x.Writer.Snapshot().Get(desc.ClassTrigger, oid).(*desc.TriggerDef); t.Type&desc.ForRow != 0 && (t.OldTable != "" || t.NewTable != "") {
			e := pgerr.Newf(pgerr.FeatureNotSupported, "trigger \"%s\" prevents table \"%s\" from becoming %s", t.Name, r.Name, as)
			if as == "a partition" {
				e.WithDetail("ROW triggers with transition tables are not supported on partitions.")
			} else {
				e.WithDetail("ROW triggers with transition tables are not supported in inheritance hierarchies.")
			}
			return e
		}
	}
	return nil
}

// dropClonedTriggers drops the triggers that a partition has cloned from its parent.
func (x triggerDDL) dropClonedTriggers(r *desc.Relation) error {
	for _, oid := range slices.Clone(r.Triggers) {
		if t := x.Writer.Snapshot().Get(desc.ClassTrigger, oid).(*desc.TriggerDef); t.Parent != 0 {
			if err := x.dropTrigger(t); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropTrigger drops a trigger and its clones.
func (x triggerDDL) dropTrigger(t *desc.TriggerDef) error {
	drop := func(t *desc.TriggerDef) error { return x.drops().removeObject(t.ID()) }
	if err := x.eachClone(t, kv.AccessExclusive, drop); err != nil {
		return err
	}
	return drop(t)
}

// unlistTrigger removes a trigger from its table's descriptor.
func (x triggerDDL) unlistTrigger(t *desc.TriggerDef) error {
	if x.Writer.Snapshot().Relation(t.Table) == nil {
		return nil
	}
	return x.changeRelation(t.Table, func(r *desc.Relation) { r.Triggers = without(r.Triggers, t.OID) })
}

// mayDropTrigger checks that the user owns a trigger's table, and that the trigger is not a clone.
func (d *dropSet) mayDropTrigger(t *desc.TriggerDef) error {
	x := d.x
	if err := x.lock(t.Table, kv.AccessExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(t.Table)
	if err := x.checkOwnerForDrop(r); err != nil {
		return err
	}
	if t.Parent != 0 {
		return d.requiredError(t.ID(), desc.ID{Class: desc.ClassTrigger, OID: t.Parent})
	}
	return nil
}

func (x triggerDDL) renameTrigger(u *logical.Rename) error {
	t, ok := x.Writer.Snapshot().Get(desc.ClassTrigger, u.Object.OID).(*desc.TriggerDef)
	if !ok {
		return ErrChanged
	}
	if err := x.lock(t.Table, kv.AccessExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(t.Table)
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	if t.Parent != 0 {
		parent := x.Writer.Snapshot().Get(desc.ClassTrigger, t.Parent).(*desc.TriggerDef)
		return pgerr.Newf(pgerr.InternalError, "cannot rename trigger \"%s\" on table \"%s\"", t.Name, r.Name).
			WithHint("Rename the trigger on the partitioned table \"%s\" instead.", x.Writer.Snapshot().Relation(parent.Table).Name)
	}
	rename := func(t *desc.TriggerDef) error {
		c := t.Clone()
		c.Name = u.New
		if x.Writer.Snapshot().Find(c.Lookup()) != nil {
			return pgerr.Newf(pgerr.DuplicateObject, "trigger \"%s\" for relation \"%s\" already exists", u.New, x.Writer.Snapshot().Relation(t.Table).Name)
		}
		if err := x.Writer.Put(x.Context, c); err != nil {
			return err
		}
		return x.changeRelation(t.Table, x.sortTriggers)
	}
	if err := rename(t); err != nil {
		return err
	}
	return x.eachClone(t, kv.AccessExclusive, rename)
}

// enableTriggers runs ENABLE or DISABLE TRIGGER.
func (x triggerDDL) enableTriggers(r *desc.Relation, a *logical.EnableTriggers) error {
	if a.Name == "" && !a.User {
		if !x.currentRole().Superuser {
			for _, from := range r.References {
				for _, f := range x.Writer.Snapshot().Relation(from).ForeignKeys {
					if f.Target == r.OID && !f.NotEnforced {
						return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"RI_ConstraintTrigger_a_%d\" is a system trigger", system.TriggerOID(f.OID, 0))
					}
				}
			}
			for _, f := range r.ForeignKeys {
				if f.NotEnforced {
					continue
				}
				return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"RI_ConstraintTrigger_c_%d\" is a system trigger", system.TriggerOID(f.OID, 2))
			}
		}
		if err := x.enableKeys(r, a); err != nil {
			return err
		}
	}
	set := func(t *desc.TriggerDef) error {
		c := t.Clone()
		c.Enable(a.Enabled)
		return x.Writer.Put(x.Context, c)
	}
	for _, oid := range r.Triggers {
		t := x.Writer.Snapshot().Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
		if a.Name != "" && t.Name != a.Name {
			continue
		}
		if err := set(t); err != nil {
			return err
		}
		if !a.Only {
			if err := x.eachClone(t, kv.ShareRowExclusive, set); err != nil {
				return err
			}
		}
	}
	return nil
}

// enableKeys enables or disables the internal triggers of a table and its partitions: those of foreign and deferrable keys.
func (x triggerDDL) enableKeys(r *desc.Relation, a *logical.EnableTriggers) error {
	hasTriggers := len(r.ForeignKeys)+len(r.References) > 0 || slices.ContainsFunc(r.Uniques, func(u desc.Unique) bool { return u.Deferrable })
	if disabled := a.Enabled == 'D' && hasTriggers; disabled != r.NoTriggers || r.KeyTriggers != nil {
		if err := x.changeRelation(r.OID, func(r *desc.Relation) { r.NoTriggers, r.KeyTriggers = disabled, nil }); err != nil {
			return err
		}
	}
	if a.Only || r.Partition == nil {
		return nil
	}
	for _, oid := range r.Children {
		if err := x.lock(oid, kv.ShareRowExclusive); err != nil {
			return err
		}
		if err := x.enableKeys(x.Writer.Snapshot().Relation(oid), a); err != nil {
			return err
		}
	}
	return nil
}
