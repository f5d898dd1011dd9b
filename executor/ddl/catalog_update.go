package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// catalogRowDDL translates UPDATE and DELETE on system catalogs into changes of descriptors.
type catalogRowDDL struct{ authorizer }

// catalogRow is a row of a system catalog that a superuser updates or deletes.
type catalogRow struct {
	table    *desc.Relation
	old, new []*vector.Vector
}

func (r *catalogRow) column(name string) int {
	return slices.IndexFunc(r.table.Columns, func(c desc.Column) bool { return c.Name == name })
}

// key returns the old value of a column that identifies the row: an OID or a column number.
func (r *catalogRow) key(name string) types.OID {
	v := r.old[r.column(name)]
	if v.Type == types.Int2 {
		return types.OID(vector.Of[int16](v)[v.Index(0)])
	}
	return types.OID(vector.Of[int64](v)[v.Index(0)])
}

// ChangeCatalog applies an update of a system catalog's row to the descriptors, or a deletion if new is nil.
func (x *Executor) ChangeCatalog(table *desc.Relation, old, new []*vector.Vector) error {
	j := x.authorizer()
	r := &catalogRow{table, old, new}
	if new == nil {
		return j.catalogRows().deleteLabel(r)
	}
	for i := range table.Columns {
		c := &table.Columns[i]
		if sameCell(old[i], new[i]) {
			continue
		}
		if c.NotNull && new[i].Null(0) {
			return pgerr.Newf(pgerr.NotNullViolation, "null value in column \"%s\" of relation \"%s\" violates not-null constraint", c.Name, table.Name)
		}
		done, err := j.catalogRows().changeCell(r, c.Name, new[i])
		if err != nil {
			return err
		}
		if !done {
			return pgerr.Newf(pgerr.FeatureNotSupported, "column \"%s\" of system catalog \"%s\" cannot be changed", c.Name, table.Name)
		}
	}
	return nil
}

func sameCell(a, b *vector.Vector) bool {
	if a.Null(0) || b.Null(0) {
		return a.Null(0) == b.Null(0)
	}
	return string(format.AppendText(nil, nil, a, 0)) == string(format.AppendText(nil, nil, b, 0))
}

func (x catalogRowDDL) changeCell(r *catalogRow, column string, v *vector.Vector) (bool, error) {
	truth := func() bool { return vector.Of[bool](v)[v.Index(0)] }
	letter := func(of string) (byte, bool) {
		c := format.AppendText(nil, nil, v, 0)
		if len(c) != 1 {
			return 0, false
		}
		return c[0], strings.IndexByte(of, c[0]) >= 0
	}
	switch r.table.Name + "." + column {
	case "pg_cast.castcontext":
		if context, ok := letter("eai"); ok {
			return x.changeCast(r, types.CastContext(context))
		}
	case "pg_constraint.convalidated":
		return x.setValid(r, truth())
	case "pg_constraint.condeferrable":
		return x.changeDeferral(r.key("oid"), func(deferrable, _ *bool) { *deferrable = truth() })
	case "pg_constraint.condeferred":
		return x.changeDeferral(r.key("oid"), func(_, deferred *bool) { *deferred = truth() })
	case "pg_trigger.tgdeferrable":
		return x.changeDeferral(r.key("tgconstraint"), func(deferrable, _ *bool) { *deferrable = truth() })
	case "pg_trigger.tginitdeferred":
		return x.changeDeferral(r.key("tgconstraint"), func(_, deferred *bool) { *deferred = truth() })
	case "pg_trigger.tgenabled":
		if enabled, ok := letter("ODRA"); ok {
			return x.setEnabled(r, enabled)
		}
	case "pg_extension.extrelocatable":
		if oid := r.key("oid"); oid != desc.PLpgSQL {
			return true, x.changeExtension(oid, func(e *desc.Extension) error { e.Settled = !truth(); return nil })
		}
	case "pg_extension.extversion":
		return true, x.changeExtension(r.key("oid"), func(e *desc.Extension) error { e.Version = v.String(0); return nil })
	case "pg_index.indisready":
		return true, x.changeIndex(r, func(i *desc.IndexDef) bool { i.Idle = !truth(); return !i.Unready })
	case "pg_index.indisvalid":
		return true, x.changeIndex(r, func(i *desc.IndexDef) bool { i.Unused = !truth(); return !i.Invalid })
	case "pg_class.reltuples":
		return x.overrideSize(r, func(s *desc.Said) { s.Rows = vector.Of[float32](v)[v.Index(0)] })
	case "pg_class.relpages":
		return x.overrideSize(r, func(s *desc.Said) { s.Pages = vector.Of[int32](v)[v.Index(0)] })
	case "pg_attribute.attstattarget":
		target := vector.Of[int32](v)[v.Index(0)]
		return x.changeColumn(r, func(c *desc.Column) bool {
			n := int16(min(target, 10000))
			if c.Statistics = &n; target < 0 {
				c.Statistics = nil
			}
			return true
		})
	case "pg_attribute.atttypmod": // applications update atttypmod to widen a column without ALTER TABLE
		return x.changeColumn(r, func(c *desc.Column) bool {
			c.Mod = vector.Of[int32](v)[v.Index(0)]
			return c.Type == types.OIDVarchar || c.Type == types.OIDNumeric
		})
	case "pg_attribute.attidentity":
		if kind, ok := letter("ad"); ok {
			return x.setAttributeIdentity(r, kind)
		}
	case "pg_depend.deptype":
		if kind, ok := letter("ai"); ok {
			return x.setSequenceDependency(r, kind == 'i')
		}
	case "pg_database.datistemplate":
		return true, x.changeDatabase(r, func(d *desc.Database) { d.Template = truth() })
	case "pg_database.datallowconn":
		return true, x.changeDatabase(r, func(d *desc.Database) { d.NoConnect = !truth() })
	case "pg_database.datconnlimit":
		return true, x.changeDatabase(r, func(d *desc.Database) {
			n := vector.Of[int32](v)[v.Index(0)]
			if d.ConnLimit = &n; n < 0 {
				d.ConnLimit = nil
			}
		})
	case "pg_enum.enumlabel":
		t, i := x.label(r)
		if t == nil {
			return true, nil
		}
		if slices.ContainsFunc(t.Labels, func(l types.Label) bool { return l.Name == v.String(0) }) {
			return true, pgerr.New(pgerr.UniqueViolation, "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"").
				WithDetail("Key (enumtypid, enumlabel)=(%d, %s) already exists.", t.OID, v.String(0))
		}
		t.Labels[i].Name = v.String(0)
		return true, x.Writer.Put(x.Context, t)
	}
	return false, nil
}

// changeCast sets the context of a cast. A built-in cast is overridden by a descriptor with its OID.
func (x catalogRowDDL) changeCast(r *catalogRow, context types.CastContext) (bool, error) {
	c := x.env.Bind("", x.Writer.Snapshot(), nil, false).Functions.Cast(r.key("castsource"), r.key("casttarget"))
	if c == nil || c.OID != r.key("oid") {
		return false, nil
	}
	now := &desc.Cast{OID: c.OID, Source: c.Source, Target: c.Target, Func: c.Func, Context: context, Method: c.Method}
	if own := types.FindCast(c.Source, c.Target); own != nil && own.Context == context {
		return true, x.Writer.Delete(x.Context, now.ID())
	}
	return true, x.Writer.Put(x.Context, now)
}

// setValid marks a CHECK constraint or foreign key as valid or not, without reading the rows.
func (x catalogRowDDL) setValid(r *catalogRow, valid bool) (done bool, err error) {
	oid := r.key("oid")
	if oid < desc.FirstUser {
		return false, nil
	}
	checks := func(list []desc.Check) {
		for i := range list {
			if list[i].OID == oid {
				list[i].NotValid, done = !valid || list[i].NotEnforced, true
			}
		}
	}
	if domain := r.key("contypid"); domain != 0 {
		err = x.userTypes().changeType(domain, func(t *desc.Type) error { checks(t.Domain.Checks); return nil })
		return done, err
	}
	err = x.changeRelation(r.key("conrelid"), func(t *desc.Relation) {
		checks(t.Checks)
		for i := range t.ForeignKeys {
			if f := &t.ForeignKeys[i]; f.OID == oid {
				f.NotValid, done = !valid || f.NotEnforced, true
			}
		}
	})
	return done, err
}

// changeDeferral changes the deferral flags of a foreign key or constraint trigger, which pg_constraint and pg_trigger
// both show.
func (x catalogRowDDL) changeDeferral(constraint types.OID, fn func(deferrable, deferred *bool)) (bool, error) {
	snapshot := x.Writer.Snapshot()
	if x.isForeignKey(constraint) {
		return true, x.changeRelation(snapshot.OwningRelation(constraint).OID, func(t *desc.Relation) {
			for i := range t.ForeignKeys {
				if f := &t.ForeignKeys[i]; f.OID == constraint {
					fn(&f.Deferrable, &f.Deferred)
				}
			}
		})
	}
	for o := range snapshot.All(desc.ClassTrigger) {
		if t := o.(*desc.TriggerDef); t.Constraint == constraint && constraint != 0 {
			return true, x.changeTrigger(t.OID, func(t *desc.TriggerDef) { fn(&t.Deferrable, &t.Deferred) })
		}
	}
	return false, nil
}

// isForeignKey reports whether a constraint is a foreign key.
func (x catalogRowDDL) isForeignKey(constraint types.OID) bool {
	t := x.Writer.Snapshot().OwningRelation(constraint)
	return t != nil && slices.ContainsFunc(t.ForeignKeys, func(f desc.ForeignKey) bool { return f.OID == constraint })
}

// setEnabled sets tgenabled of a user's trigger or of a foreign key's internal trigger.
func (x catalogRowDDL) setEnabled(r *catalogRow, enabled byte) (bool, error) {
	oid, key := r.key("oid"), r.key("tgconstraint")
	if x.Writer.Snapshot().Get(desc.ClassTrigger, oid) != nil {
		return true, x.changeTrigger(oid, func(t *desc.TriggerDef) { t.Enable(enabled) })
	}
	if !x.isForeignKey(key) {
		return false, nil
	}
	which := system.WhichTrigger(oid)
	return true, x.changeRelation(r.key("tgrelid"), func(t *desc.Relation) {
		t.KeyTriggers = slices.DeleteFunc(t.KeyTriggers, func(k desc.KeyTrigger) bool { return k.Key == key && k.Which == which })
		if t.KeyEnabled(key, which) != enabled {
			t.KeyTriggers = append(t.KeyTriggers, desc.KeyTrigger{Key: key, Which: which, Enabled: enabled})
		}
	})
}

// changeIndex applies fn to the index that a row of pg_index describes. If fn reports false, the index is still being
// built, and changeIndex returns an error instead.
func (x catalogRowDDL) changeIndex(r *catalogRow, fn func(*desc.IndexDef) bool) error {
	oid := r.key("indexrelid")
	index := x.Writer.Snapshot().Relation(oid)
	if index == nil {
		return nil
	}
	if oid < desc.FirstUser {
		return pgerr.Newf(pgerr.FeatureNotSupported, "index \"%s\" of a system catalog cannot be changed", index.Name)
	}
	if !fn(index.Clone().Index) {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "index \"%s\" is not complete", index.Name).WithHint("Use REINDEX INDEX.")
	}
	return x.changeRelation(oid, func(i *desc.Relation) { fn(i.Index) })
}

// overrideSize overrides the reltuples or relpages that the planner uses for a table. It reports false for an index.
func (x catalogRowDDL) overrideSize(r *catalogRow, fn func(*desc.Said)) (bool, error) {
	rel := x.Writer.Snapshot().Relation(r.key("oid"))
	if rel == nil {
		return true, nil
	}
	if !rel.HasRows() {
		return false, nil
	}
	now := desc.Statistics{Relation: rel.OID, Emptied: true}
	if old, ok := x.Writer.Snapshot().Get(desc.ClassStatistics, rel.OID).(*desc.Statistics); ok {
		now = *old
	}
	said := desc.Said{}
	if now.Said != nil {
		said = *now.Said
	} else {
		tuples, pages := r.old[r.column("reltuples")], r.old[r.column("relpages")]
		said.Rows, said.Pages = vector.Of[float32](tuples)[tuples.Index(0)], vector.Of[int32](pages)[pages.Index(0)]
	}
	fn(&said)
	said.Restored = false
	now.Said = &said
	return true, x.Writer.Put(x.Context, &now)
}

// changeColumn applies fn to the column that a row of pg_attribute describes. It reports false, and changes nothing, if
// that is not an ordinary column of a user's table, or if fn rejects the change by reporting false.
func (x catalogRowDDL) changeColumn(r *catalogRow, fn func(*desc.Column) bool) (bool, error) {
	oid, number := r.key("attrelid"), int(r.key("attnum"))
	rel := x.Writer.Snapshot().Relation(oid)
	if rel == nil {
		return true, nil
	}
	if oid < desc.FirstUser || number < 1 || number > len(rel.Columns) {
		return false, nil
	}
	column := rel.Columns[number-1]
	if !fn(&column) {
		return false, nil
	}
	return true, x.changeRelation(oid, func(t *desc.Relation) { t.Columns[number-1] = column })
}

func (x catalogRowDDL) changeDatabase(r *catalogRow, fn func(*desc.Database)) error {
	oid := r.key("oid")
	if x.Writer.Snapshot().Get(desc.ClassDatabase, oid) == nil {
		return nil
	}
	return x.databases().alterDatabase(&logical.AlterDatabase{Database: oid, Change: fn})
}

// label returns a copy of the enum type that a row of pg_enum belongs to, and the position of its label.
func (x catalogRowDDL) label(r *catalogRow) (*desc.Type, int) {
	t, _ := x.Writer.Snapshot().Get(desc.ClassType, r.key("enumtypid")).(*desc.Type)
	if t == nil {
		return nil, -1
	}
	i := slices.IndexFunc(t.Labels, func(l types.Label) bool { return l.OID == r.key("oid") })
	if i < 0 {
		return nil, -1
	}
	return t.Clone(), i
}

func (x catalogRowDDL) deleteLabel(r *catalogRow) error {
	t, i := x.label(r)
	if t == nil {
		return nil
	}
	t.Gone = append(slices.Clip(t.Gone), t.Labels[i].Position)
	t.Labels = slices.Delete(t.Labels, i, i+1)
	return x.Writer.Put(x.Context, t)
}

// Migration tools turn a serial column into an identity column by two catalog updates: of pg_depend.deptype, and then
// of pg_attribute.attidentity.

// setSequenceDependency handles an update of pg_depend.deptype, which makes a sequence's dependency on its owning
// column internal or automatic. It reports false if r describes any other dependency.
func (x catalogRowDDL) setSequenceDependency(r *catalogRow, internal bool) (bool, error) {
	snapshot := x.Writer.Snapshot()
	seq := snapshot.Relation(r.key("objid"))
	if r.key("classid") != desc.ClassRelation || seq == nil || seq.Owned == nil || seq.Owned.OID != r.key("refobjid") ||
		seq.IsIdentitySequenceOf(snapshot.Relation(seq.Owned.OID)) {
		return false, nil
	}
	return true, x.changeRelation(seq.OID, func(seq *desc.Relation) { seq.OwnedInternally = internal })
}

// setAttributeIdentity makes the column of a row of pg_attribute an identity column of the given kind.
func (x catalogRowDDL) setAttributeIdentity(r *catalogRow, kind byte) (bool, error) {
	oid := r.key("attrelid")
	if err := x.lock(oid, kv.AccessExclusive); err != nil {
		return false, err
	}
	sequences, err := x.lockSequences(oid)
	if err != nil {
		return false, err
	}
	for _, id := range sequences {
		rel, seq := x.Writer.Snapshot().Relation(oid), x.Writer.Snapshot().Relation(id)
		if types.OID(seq.Owned.Sub) != r.key("attnum") || !seq.OwnedInternally && !seq.IsIdentitySequenceOf(rel) {
			continue
		}
		if err := x.alterations().invalidatePartitions(rel); err != nil {
			return false, err
		}
		return x.changeColumn(r, func(c *desc.Column) bool {
			c.Identity, c.Sequence = kind, id
			return c.NotNull && c.Default == ""
		})
	}
	return false, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "an identity column needs a sequence that depends on it internally").
		WithHint("Update pg_depend.deptype first.")
}
