package ddl

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/table"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// foreignKeyDDL adds, validates and removes foreign keys.
//
// Partitioning adds two kinds of derived keys. Each partition of a referencing table gets a clone. For each partition
// of a referenced table, the referencing table gets a guard (desc.ForeignKey.Guard), which fires the referential
// actions when rows of that partition change.
type foreignKeyDDL struct{ authorizer }

// foreignConstraint adds a foreign key.
func (x foreignKeyDDL) foreignConstraint(r *desc.Relation, c *logical.Constraint, numbers []int16, oid types.OID,
	fresh bool) error {
	for _, n := range numbers { // reject the referential actions that would assign to a generated column
		event := ""
		if strings.IndexByte("nd", c.OnDelete) >= 0 {
			event = "DELETE"
		}
		if strings.IndexByte("ndc", c.OnUpdate) >= 0 {
			event = "UPDATE"
		}
		if event != "" && r.Columns[n-1].Generated {
			return pgerr.Newf(pgerr.SyntaxError, "invalid ON %s action for foreign key constraint containing generated column", event)
		}
		if r.Columns[n-1].Virtual {
			return pgerr.New(pgerr.FeatureNotSupported, "foreign key constraints on virtual generated columns are not supported")
		}
	}
	target := r
	if c.Target != 0 && c.Target != r.OID {
		if err := x.lock(c.Target, kv.ShareRowExclusive); err != nil {
			return err
		}
		if target = x.Writer.Snapshot().Relation(c.Target); target == nil {
			return x.droppedError(desc.ID{Class: desc.ClassRelation, OID: c.Target})
		}
		for _, part := range target.InheritanceTree(x.Writer.Snapshot())[1:] { // rows can be deleted from a partition directly
			if target.Partition == nil {
				break
			}
			if err := x.lock(part.OID, kv.ShareRowExclusive); err != nil {
				return err
			}
		}
	}
	keys, index, err := referencedIndex(x, target, c)
	if err != nil {
		return err
	}
	if err := checkPeriod(c, target.TemporalKey(index) != nil); err != nil {
		return err
	}
	if err := x.indexes().checkReferable(target, index); err != nil {
		return err
	}
	if err := x.mayReference(target, keys); err != nil {
		return err
	}
	var set []int16
	for _, name := range c.SetColumns {
		n, err := columnNumbers(r, []string{name}, 'f')
		if err != nil {
			return err
		}
		if !slices.Contains(numbers, n[0]) {
			return pgerr.Newf(pgerr.InvalidColumnReference, "column \"%s\" referenced in ON DELETE SET action must be part of foreign key", name)
		}
		if !slices.Contains(set, n[0]) {
			set = sliceutil.AppendUnique(set, n[0])
		}
	}
	if len(keys) != len(numbers) {
		return pgerr.New(pgerr.InvalidForeignKey, "number of referencing and referenced columns for foreign key disagree")
	}
	name := c.Name
	if name == "" {
		name = desc.ChooseName(r.Name, strings.Join(c.Columns, "_"), "fkey", x.constraints().constraintTaken(r))
	}
	f := desc.ForeignKey{OID: oid, Name: name, Columns: numbers, Target: target.OID, Keys: keys, Index: index, Match: c.Match, OnUpdate: c.OnUpdate,
		OnDelete: c.OnDelete, Deferrable: c.Deferrable, Deferred: c.Deferred, NotValid: c.NotValid && !fresh || c.NotEnforced, SetColumns: set, Parent: c.Part,
		NotEnforced: c.NotEnforced, Period: c.Period}
	if err := x.checkKeyTypesComparable(&f, r, target); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	r.ForeignKeys = append(r.ForeignKeys, f)
	enableNewKey(r, f.OID, desc.KeyInserted, desc.KeyUpdated)
	if target.OID == r.OID {
		enableNewKey(r, f.OID, desc.TargetDeleted, desc.TargetUpdated)
		r.References = append(without(r.References, r.OID), r.OID)
	}
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	if target.OID != r.OID {
		t := snapshot.Relation(target.OID).Clone()
		enableNewKey(t, f.OID, desc.TargetDeleted, desc.TargetUpdated)
		t.References = append(without(t.References, r.OID), r.OID)
		if err := x.Writer.Put(x.Context, t); err != nil {
			return err
		}
	}
	if err := x.addGuards(r.OID, f.OID); err != nil || fresh || c.NotValid {
		return err
	}
	hasValues := func(n int16) bool { return !slices.Contains(x.nullColumns, desc.ID{OID: r.OID, Sub: n}) }
	if !slices.ContainsFunc(numbers, hasValues) {
		return nil
	}
	return x.validateForeign(r, target, &f)
}

// checkPeriod checks that a new foreign key has PERIOD exactly if the referenced key is temporal, and then no referential action.
func checkPeriod(c *logical.Constraint, temporal bool) error {
	switch {
	case temporal && !c.Period && len(c.Keys) > 0:
		return pgerr.New(pgerr.InvalidForeignKey, "foreign key must use PERIOD when referencing a primary key using WITHOUT OVERLAPS")
	case temporal != c.Period:
		return ddlbind.PeriodMismatch(c.Period)
	case temporal && c.OnUpdate != 0 && c.OnUpdate != 'a':
		return pgerr.New(pgerr.FeatureNotSupported, "unsupported ON UPDATE action for foreign key constraint using PERIOD")
	case temporal && c.OnDelete != 0 && c.OnDelete != 'a':
		return pgerr.New(pgerr.FeatureNotSupported, "unsupported ON DELETE action for foreign key constraint using PERIOD")
	}
	return nil
}

// alterConstraint runs ALTER CONSTRAINT on one table, for a foreign key and its guards.
func (x foreignKeyDDL) alterConstraint(r *desc.Relation, a *logical.AlterConstraint) error {
	at := slices.IndexFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return f.Name == a.Name })
	switch {
	case at >= 0:
	case !hasConstraint(r, a.Name):
		return noConstraint(a.Name, r)
	case a.KeepsDeferral:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot alter enforceability of constraint \"%s\" of relation \"%s\"", a.Name, r.Name)
	default:
		return pgerr.Newf(pgerr.WrongObjectType, "constraint \"%s\" of relation \"%s\" is not a foreign key constraint", a.Name, r.Name)
	}
	key := r.ForeignKeys[at]
	switches := a.Enforced != nil && *a.Enforced == key.NotEnforced
	for i := range r.ForeignKeys {
		if f := &r.ForeignKeys[i]; switches && rootForeignKey(r, f) == key.OID { // the referenced table's writers must see the change
			if err := x.lock(f.Target, kv.ShareRowExclusive); err != nil {
				return err
			}
		}
	}
	err := x.changeRelation(r.OID, func(r *desc.Relation) {
		for i := range r.ForeignKeys {
			f := &r.ForeignKeys[i]
			if rootForeignKey(r, f) != key.OID {
				continue
			}
			if !a.KeepsDeferral {
				f.Deferrable, f.Deferred = a.Deferrable || a.Deferred, a.Deferred
			}
			if switches {
				f.NotEnforced, f.NotValid = !*a.Enforced, !*a.Enforced
			}
		}
	})
	if err != nil || !switches {
		return err
	}
	snapshot := x.Writer.Snapshot()
	return x.validateForeign(snapshot.Relation(r.OID), snapshot.Relation(key.Target), x.foreignKey(r.OID, key.OID))
}

// checkKeyTypesComparable checks that the referencing columns can be compared with the referenced ones.
func (x foreignKeyDDL) checkKeyTypesComparable(f *desc.ForeignKey, r, target *desc.Relation) error {
	snapshot := x.Writer.Snapshot()
	for i := range f.Columns {
		own, key := &r.Columns[f.Columns[i]-1], &target.Columns[f.Keys[i]-1]
		from, to := snapshot.Type(own.Type), snapshot.Type(key.Type)
		a, b := from.Root(), to.Root()
		// Arrays whose elements have different physical types cannot be compared, since elements are not converted.
		mixedArrays := a.IsArray() && b.IsArray() && a.Elem.Root().Phys != b.Elem.Root().Phys
		// The operator families of a temporal key compare no two different types.
		if mixedArrays || f.Period && i == len(f.Columns)-1 && a != b || (f.Period || !system.Compares(to, from)) && !x.env.Bind("", snapshot, nil, false).Implicit(from, to) {
			return pgerr.Newf(pgerr.DatatypeMismatch, "foreign key constraint \"%s\" cannot be implemented", f.Name).
				WithDetail("Key columns \"%s\" and \"%s\" are of incompatible types: %s and %s.", own.Name, key.Name, x.typeName(from), x.typeName(to))
		}
	}
	return nil
}

// removeGuards is called when a partition is detached. It checks that no row references the partition, and removes the
// derived foreign keys that point to it (see desc.ForeignKey.Guard).
func (x foreignKeyDDL) removeGuards(partition types.OID) error {
	return x.checkUnreferenced(partition, kv.AccessExclusive, x.removeForeignKey)
}

// checkUnreferenced checks that no foreign key to a partitioned table has a row that references the given partition. It
// locks each referencing table in mode, and calls then for each derived key that points to the partition (see
// desc.ForeignKey.Guard).
func (x foreignKeyDDL) checkUnreferenced(partition types.OID, mode kv.Mode,
	then func(from, key types.OID) error) error {
	r := x.Writer.Snapshot().Relation(partition)
	for _, oid := range slices.Clone(r.References) {
		from := x.Writer.Snapshot().Relation(oid)
		for _, f := range slices.Clone(from.ForeignKeys) {
			if f.Target != partition || !f.Guard {
				continue
			}
			if err := x.lock(oid, mode); err != nil {
				return err
			}
			if err := x.checkNoReferencingRows(from, r, &f); err != nil {
				return err
			}
			if err := then(oid, f.OID); err != nil {
				return err
			}
		}
	}
	return nil
}

// rootForeignKey returns the OID of the foreign key that the user declared. That is f itself, unless f was derived from
// it for a partition of the referenced table (desc.ForeignKey.Guard).
func rootForeignKey(r *desc.Relation, f *desc.ForeignKey) types.OID {
	for f.Guard {
		f = &r.ForeignKeys[slices.IndexFunc(r.ForeignKeys, func(o desc.ForeignKey) bool { return o.OID == f.Parent })]
	}
	return f.OID
}

// checkNotDerived rejects ALTER CONSTRAINT on a foreign key that was derived from another one for a partition of the
// referencing or the referenced table. The user must alter the original.
func (x foreignKeyDDL) checkNotDerived(r *desc.Relation, f *desc.ForeignKey) error {
	if f.Parent == 0 {
		return nil
	}
	of, name := r, ""
	if !f.Guard {
		of = x.Writer.Snapshot().Relation(r.Parents[0])
	}
	for _, k := range constraintsOf(of) {
		if k.oid == f.Parent {
			name = k.name
		}
	}
	return pgerr.Newf(pgerr.InternalError, "cannot alter constraint \"%s\" on relation \"%s\"", f.Name, r.Name).
		WithDetail("Constraint \"%s\" is derived from constraint \"%s\" of relation \"%s\".", f.Name, name, of.Name).
		WithHint("You may alter the constraint it derives from, instead.")
}

// foreignKey returns the foreign key of a table with the given OID, which must exist.
func (x foreignKeyDDL) foreignKey(table, oid types.OID) *desc.ForeignKey {
	r := x.Writer.Snapshot().Relation(table)
	return &r.ForeignKeys[slices.IndexFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return f.OID == oid })]
}

// referencedIndex returns the referenced columns of a new foreign key, and the unique index on them.
func referencedIndex(x foreignKeyDDL, target *desc.Relation, c *logical.Constraint) ([]int16, types.OID, error) {
	if len(c.Keys) == 0 {
		for _, u := range target.Uniques {
			if u.Primary && u.Deferrable {
				return nil, 0, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot use a deferrable primary key for referenced table \"%s\"", target.Name)
			}
			if u.Primary {
				return u.Columns, u.Index, nil
			}
		}
		return nil, 0, pgerr.Newf(pgerr.UndefinedObject, "there is no primary key for referenced table \"%s\"", target.Name)
	}
	keys, err := columnNumbers(target, c.Keys, 'f')
	if err != nil {
		return nil, 0, err
	}
	for i, n := range keys {
		if slices.Contains(keys[:i], n) {
			return nil, 0, pgerr.New(pgerr.InvalidForeignKey, "foreign key referenced-columns list must not contain duplicates")
		}
	}
	deferrable, temporal := false, types.OID(0)
	for _, u := range target.Uniques {
		last := len(keys) - 1
		if !u.Period || len(u.Columns) != len(keys) || c.Period && u.Columns[last] != keys[last] ||
			slices.ContainsFunc(keys, func(n int16) bool { return !slices.Contains(u.Columns, n) }) ||
			x.Writer.Snapshot().Relation(u.Index).Index.Invalid {
			continue
		}
		if deferrable = u.Deferrable; !deferrable && c.Period {
			return keys, u.Index, nil
		} else if !deferrable {
			temporal = u.Index
		}
	}
	var derived *desc.Relation
next:
	for _, oid := range target.Indexes {
		i := x.Writer.Snapshot().Relation(oid)
		if i == nil || c.Period || !i.Index.Unique || i.Index.Invalid || i.Index.Predicate != "" || len(i.Index.Keys) != len(keys) {
			continue
		}
		for _, k := range i.Index.Keys {
			found := false
			for _, n := range keys {
				found = found || n == k.Column
			}
			if !found {
				continue next
			}
		}
		if i.Index.HasDerivedKey() {
			derived = i // it may tell apart values that the foreign key finds equal
			continue
		}
		if !i.Index.Immediate {
			deferrable = true
			continue
		}
		return keys, oid, nil
	}
	if temporal != 0 { // for checkPeriod to reject
		return keys, temporal, nil
	}
	if derived != nil {
		return nil, 0, pgerr.Unsupported("a foreign key by the operator class of index \"%s\"", derived.Name)
	}
	if deferrable {
		return nil, 0, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot use a deferrable unique constraint for referenced table \"%s\"", target.Name)
	}
	return nil, 0, pgerr.Newf(pgerr.InvalidForeignKey, "there is no unique constraint matching given keys for referenced table \"%s\"", target.Name)
}

// cloneForeignKey adds a parent's foreign key to a partition, or adopts an equivalent one that the partition has.
func (x foreignKeyDDL) cloneForeignKey(parent *desc.Relation, f *desc.ForeignKey, child types.OID, fresh bool) error {
	r, target := x.Writer.Snapshot().Relation(child), x.Writer.Snapshot().Relation(f.Target)
	c := logical.Constraint{Kind: 'f', Target: f.Target, Match: f.Match, OnUpdate: f.OnUpdate, OnDelete: f.OnDelete, Deferrable: f.Deferrable, Deferred: f.Deferred,
		NotValid: f.NotValid, NotEnforced: f.NotEnforced, Period: f.Period, Part: f.OID}
	for i, n := range f.Columns {
		c.Columns, c.Keys = append(c.Columns, parent.Columns[n-1].Name), append(c.Keys, target.Columns[f.Keys[i]-1].Name)
	}
	c.SetColumns = sliceutil.Map(f.SetColumns, func(n int16) string { return parent.Columns[n-1].Name })
	for i := range r.ForeignKeys {
		have := &r.ForeignKeys[i]
		if have.Parent == 0 && !have.Guard && sameReference(have, f) {
			if numbers, err := columnNumbers(r, c.Columns, 'f'); err != nil || !slices.Equal(numbers, have.Columns) {
				continue
			}
			if have.NotEnforced != f.NotEnforced {
				return pgerr.Newf(pgerr.InvalidObjectDefinition, "constraint \"%s\" enforceability conflicts with constraint \"%s\" on relation \"%s\"",
					f.Name, have.Name, r.Name)
			}
			if !have.NotValid || f.NotValid {
				return x.attachForeignKey(r, i, f.OID)
			}
			if x.levelHas(compat.DerivedForeignKeys) {
				if err := x.constraints().validateConstraint(r, have.Name); err != nil {
					return err
				}
				return x.attachForeignKey(x.Writer.Snapshot().Relation(child), i, f.OID)
			}
		}
	}
	if !hasConstraint(r, f.Name) {
		c.Name = f.Name
	} else if x.levelHas(compat.DerivedForeignKeys) {
		c.Name = x.derivedName(r, f.Name)
	}
	return x.constraints().addConstraint(child, &c, fresh)
}

// derivedName returns the name of a foreign key with the first suffix _1, _2 and so on that is free in the schema of r.
func (x foreignKeyDDL) derivedName(r *desc.Relation, name string) string {
	for n, taken := 1, x.constraints().constraintTaken(r); ; n++ {
		if derived := desc.MakeName(name, "", strconv.Itoa(n)); !taken(derived) {
			return derived
		}
	}
}

// sameReference reports whether two foreign keys have the same referenced key, actions and timing.
func sameReference(a, b *desc.ForeignKey) bool {
	return a.Target == b.Target && slices.Equal(a.Keys, b.Keys) && a.OnDelete == b.OnDelete && a.OnUpdate == b.OnUpdate &&
		a.Period == b.Period && a.Match == b.Match && a.Deferrable == b.Deferrable && a.Deferred == b.Deferred
}

// attachForeignKey marks the i-th foreign key of partition r as inherited from the equivalent key parent of the
// partitioned table. It removes the keys derived from it for referenced partitions (guards), since the parent has its
// own.
func (x foreignKeyDDL) attachForeignKey(r *desc.Relation, i int, parent types.OID) error {
	if err := x.changeRelation(r.OID, func(r *desc.Relation) { r.ForeignKeys[i].Parent = parent }); err != nil {
		return err
	}
	for _, g := range r.ForeignKeys {
		if g.Guard && g.Parent == r.ForeignKeys[i].OID {
			if err := x.removeForeignKey(r.OID, g.OID); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeForeignKey removes a foreign key, and the keys derived from it for the partitions on either side. If the table
// has no other key to a referenced table, it is also removed from that table's References.
func (x foreignKeyDDL) removeForeignKey(table, oid types.OID) error {
	if err := x.lock(table, kv.AccessExclusive); err != nil {
		return err
	}
	for _, child := range x.Writer.Snapshot().Relation(table).Children {
		for _, f := range x.Writer.Snapshot().Relation(child).ForeignKeys {
			if f.Parent != oid {
				continue
			}
			if err := x.removeForeignKey(child, f.OID); err != nil {
				return err
			}
		}
	}
	r := x.Writer.Snapshot().Relation(table).Clone()
	gone, targets, remaining := map[types.OID]bool{}, []types.OID(nil), map[types.OID]bool{}
	for found := -1; found < len(gone); {
		found = len(gone)
		for i := range r.ForeignKeys {
			if f := &r.ForeignKeys[i]; !gone[f.OID] && (f.OID == oid || f.Guard && gone[f.Parent]) {
				gone[f.OID], targets = true, append(targets, f.Target)
			}
		}
	}
	r.ForeignKeys = slices.DeleteFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return gone[f.OID] })
	for i := range r.ForeignKeys {
		remaining[r.ForeignKeys[i].Target] = true
	}
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	for _, target := range targets {
		if err := x.lock(target, kv.AccessExclusive); err != nil {
			return err
		}
		if remaining[target] || x.Writer.Snapshot().Relation(target) == nil {
			continue
		}
		if err := x.changeRelation(target, func(t *desc.Relation) { t.References = without(t.References, table) }); err != nil {
			return err
		}
	}
	return nil
}

// validateForeign checks all rows of r against a foreign key, with an anti-join.
func (x foreignKeyDDL) validateForeign(r, target *desc.Relation, f *desc.ForeignKey) error {
	if f.NotEnforced {
		return nil
	}
	if skip, err := x.skipsValidation(r, target, f); skip || err != nil {
		return err
	}
	var on, null, notNull, isNull, cols []string
	for i := range f.Columns {
		c, k := format.QuoteIdent(r.Columns[f.Columns[i]-1].Name), format.QuoteIdent(target.Columns[f.Keys[i]-1].Name)
		on = append(on, x.matching(target, r, f, i))
		notNull, isNull = append(notNull, "fk."+c+" IS NOT NULL"), append(isNull, "fk."+c+" IS NULL")
		cols = append(cols, "fk."+c)
		if i == 0 {
			null = append(null, "pk."+k+" IS NULL")
		}
	}
	given := strings.Join(notNull, " AND ")
	if f.Match == 'f' { // MATCH FULL also rejects partly null keys
		given = "(" + strings.Join(notNull, " OR ") + ")"
	}
	to := "ONLY " + x.qualified(target)
	if target.Partition != nil {
		to = x.qualified(target)
	}
	unmatched := "LEFT JOIN " + to + " pk ON " + strings.Join(on, " AND ") + " WHERE " + null[0]
	if last := len(cols) - 1; f.Period {
		unmatched = "WHERE (" + cols[last] + " OPERATOR(pg_catalog.<@) (SELECT pg_catalog.range_agg(pk." + format.QuoteIdent(target.Columns[f.Keys[last]-1].Name) +
			") FROM " + to + " pk WHERE " + strings.Join(on, " AND ") + ")) IS NOT TRUE"
	}
	sql := "SELECT " + strings.Join(cols, ", ") + ", " + strings.Join(isNull, " OR ") + " FROM ONLY " + x.qualified(r) + " fk " + unmatched + " AND " + given + " LIMIT 1"
	// Run as the table's owner, since a cast between the key types may call a user's function.
	defer x.env.AsOwner(r.Owner)()
	return x.Env.Runner.Query(sql, nil, func(row []*vector.Vector, i int) error {
		var names, texts []string
		for k, n := range f.Columns {
			names = append(names, r.Columns[n-1].Name)
			texts = append(texts, string(format.AppendText(nil, x.Env.Format, row[k], i)))
		}
		e := pgerr.Newf(pgerr.ForeignKeyViolation, "insert or update on table \"%s\" violates foreign key constraint \"%s\"", r.Name, f.Name).
			WithDetail("Key (%s)=(%s) is not present in table \"%s\".", strings.Join(names, ", "), strings.Join(texts, ", "), target.Name)
		if mixed := row[len(f.Columns)]; vector.Of[bool](mixed)[mixed.Index(i)] {
			e.WithDetail("MATCH FULL does not allow mixing of null and nonnull key values.")
		} else if !x.isOwner(r.Owner) && (r.Secured || privilege.Relation(r).Allows(x.Writer.Snapshot(), x.User, desc.Select) != nil) {
			e.WithDetail("Key is not present in table \"%s\".", target.Name)
		}
		e.Constraint = f.Name
		return x.tableError(r, e)
	})
}

// matching returns the join condition between the i-th referenced column, under the alias pk, and its referencing one, under fk.
func (x foreignKeyDDL) matching(target, from *desc.Relation, f *desc.ForeignKey, i int) string {
	snapshot, k, c := x.Writer.Snapshot(), &target.Columns[f.Keys[i]-1], &from.Columns[f.Columns[i]-1]
	if f.Period && i == len(f.Keys)-1 {
		return "pk." + format.QuoteIdent(k.Name) + " OPERATOR(pg_catalog.&&) fk." + format.QuoteIdent(c.Name)
	}
	return table.Equality(snapshot, table.Operand{Column: k, Text: "pk." + format.QuoteIdent(k.Name)}, table.Operand{Column: c, Text: "fk." + format.QuoteIdent(c.Name)}) +
		table.Collated(snapshot, k, c)
}

// checkNoReferencingRows returns an error if a row references a partition that is being detached.
func (x foreignKeyDDL) checkNoReferencingRows(from, partition *desc.Relation, f *desc.ForeignKey) error {
	if f.NotEnforced {
		return nil
	}
	var on, cols, names []string
	for i := range f.Columns {
		c := format.QuoteIdent(from.Columns[f.Columns[i]-1].Name)
		on = append(on, x.matching(partition, from, f, i))
		cols, names = append(cols, "fk."+c), append(names, from.Columns[f.Columns[i]-1].Name)
	}
	referencing := x.qualified(from)
	if from.Partition == nil { // inheritance children do not have the foreign key
		referencing = "ONLY " + referencing
	}
	sql := "SELECT " + strings.Join(cols, ", ") + " FROM " + referencing + " fk JOIN " + x.qualified(partition) + " pk ON " +
		strings.Join(on, " AND ") + " LIMIT 1"
	// Run as the table's owner, since a cast between the key types may call a user's function.
	defer x.env.AsOwner(from.Owner)()
	return x.Env.Runner.Query(sql, nil, func(row []*vector.Vector, i int) error {
		texts := sliceutil.Map(row, func(v *vector.Vector) string { return string(format.AppendText(nil, x.Env.Format, v, i)) })
		e := pgerr.Newf(pgerr.ForeignKeyViolation, "removing partition \"%s\" violates foreign key constraint \"%s\"", partition.Name, f.Name).
			WithDetail("Key (%s)=(%s) is still referenced from table \"%s\".", strings.Join(names, ", "), strings.Join(texts, ", "), from.Name)
		e.Constraint = f.Name
		return x.tableError(from, e)
	})
}

// enableNewKey enables internal triggers of a key that is added to a table after DISABLE TRIGGER ALL.
func enableNewKey(r *desc.Relation, key types.OID, triggers ...int) {
	for _, which := range triggers {
		if r.NoTriggers {
			r.KeyTriggers = append(r.KeyTriggers, desc.KeyTrigger{Key: key, Which: which, Enabled: 'O'})
		}
	}
}
