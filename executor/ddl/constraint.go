package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
)

// constraintDDL adds, validates and drops the constraints of tables. It delegates foreign keys to foreignKeyDDL.
type constraintDDL struct{ authorizer }

// constraintInfo describes a constraint of any kind.
type constraintInfo struct {
	kind    byte // 'p' primary key, 'u' unique or exclusion, 'c' check, 'f' foreign key
	oid     types.OID
	name    string
	columns []int16
	index   types.OID
	parent  types.OID // the constraint that this one was cloned from, or 0
}

func constraintsOf(r *desc.Relation) []constraintInfo {
	list := sliceutil.Map(r.Checks, func(c desc.Check) constraintInfo { return constraintInfo{'c', c.OID, c.Name, c.Columns, 0, 0} })
	for _, u := range r.Uniques {
		kind := byte('u')
		if u.Primary {
			kind = 'p'
		}
		list = append(list, constraintInfo{kind, u.OID, u.Name, u.Columns, u.Index, u.Parent})
	}
	for _, f := range r.ForeignKeys {
		list = append(list, constraintInfo{'f', f.OID, f.Name, f.Columns, 0, f.Parent})
	}
	return list
}

func (x constraintDDL) dropConstraint(r *desc.Relation, a *logical.DropConstraint) error {
	for _, k := range constraintsOf(r) {
		if k.name != a.Name {
			continue
		}
		if err := x.drops().reportDroppedPart(desc.ClassConstraint, k.oid); err != nil {
			return err
		}
		if err := x.deleteComment(desc.ID{Class: desc.ClassConstraint, OID: k.oid}); err != nil {
			return err
		}
		switch k.kind {
		case 'c':
			return x.changeRelation(r.OID, func(r *desc.Relation) {
				r.Checks = slices.DeleteFunc(r.Checks, func(c desc.Check) bool { return c.OID == k.oid })
			})
		case 'f':
			return x.foreignKeys().removeForeignKey(r.OID, k.oid)
		}
		return x.dropUnique(r, k, a.Cascade)
	}
	if t, ok := x.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassTrigger, Namespace: r.OID, Name: a.Name}).(*desc.TriggerDef); ok && t.Constraint != 0 {
		on := t.Name + " on table " + r.Name
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop constraint %s because trigger %s requires it", on, on).WithHint("You can drop trigger %s instead.", on)
	}
	if a.IfExists {
		x.notice(pgerr.SuccessfulCompletion, "constraint \"%s\" of relation \"%s\" does not exist, skipping", a.Name, r.Name)
		return nil
	}
	return noConstraint(a.Name, r)
}

// dropUnique drops a PRIMARY KEY, UNIQUE or EXCLUDE constraint with its index. Its dependents require CASCADE: foreign
// keys depend on the index, and views that group by a primary key on the constraint.
func (x constraintDDL) dropUnique(r *desc.Relation, k constraintInfo, cascade bool) error {
	constraint := desc.ID{Class: desc.ClassConstraint, OID: k.oid}
	if err := x.drops().dropping().dropDependentsOf(&logical.Drop{Objects: []desc.ID{constraint}, Cascade: cascade}, constraint, desc.ID{Class: desc.ClassRelation, OID: k.index}); err != nil {
		return err
	}
	return x.drops().removeObject(desc.ID{Class: desc.ClassRelation, OID: k.index})
}

// removeConstraint removes a constraint of any kind from its table.
func (x constraintDDL) removeConstraint(table, oid types.OID) error {
	check := func(c desc.Check) bool { return c.OID == oid }
	if slices.ContainsFunc(x.Writer.Snapshot().Relation(table).Checks, check) {
		return x.changeRelation(table, func(r *desc.Relation) { r.Checks = slices.DeleteFunc(r.Checks, check) })
	}
	for _, k := range constraintsOf(x.Writer.Snapshot().Relation(table)) {
		if k.oid == oid && k.index != 0 {
			return x.dropUnique(x.Writer.Snapshot().Relation(table), k, true)
		}
	}
	return x.foreignKeys().removeForeignKey(table, oid)
}

// validateConstraint runs VALIDATE CONSTRAINT.
func (x constraintDDL) validateConstraint(r *desc.Relation, name string) error {
	for i := range r.Checks {
		if r.Checks[i].Name != name {
			continue
		}
		if r.Checks[i].NotEnforced {
			return errValidateUnenforced()
		}
		if r.Checks[i].NotValid {
			if err := x.backfill().ValidateCheck(r, &r.Checks[i]); err != nil {
				return err
			}
		}
		return x.changeRelation(r.OID, func(r *desc.Relation) { r.Checks[i].NotValid = false })
	}
	for i := range r.ForeignKeys {
		f := &r.ForeignKeys[i]
		if f.Name != name {
			continue
		}
		if f.NotEnforced {
			return errValidateUnenforced()
		}
		if f.NotValid {
			if err := x.lock(f.Target, kv.RowShare); err != nil {
				return err
			}
			if err := x.foreignKeys().validateForeign(r, x.Writer.Snapshot().Relation(f.Target), f); err != nil {
				return err
			}
		}
		if f.NotValid && r.Partition != nil {
			return x.validatePartitions(r, f.OID)
		}
		return x.changeRelation(r.OID, func(r *desc.Relation) { r.ForeignKeys[i].NotValid = false })
	}
	if hasConstraint(r, name) {
		return pgerr.Newf(pgerr.WrongObjectType, "constraint \"%s\" of relation \"%s\" is not a foreign key or check constraint", name, r.Name)
	}
	return noConstraint(name, r)
}

func errValidateUnenforced() error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot validate NOT ENFORCED constraint")
}

// validatePartitions validates a foreign key of a partitioned table in each partition, and marks it valid.
func (x constraintDDL) validatePartitions(r *desc.Relation, key types.OID) error {
	for _, oid := range r.Children {
		if err := x.lock(oid, kv.ShareUpdateExclusive); err != nil {
			return err
		}
		if child := x.Writer.Snapshot().Relation(oid); child != nil && childConstraintName(child, key) != "" {
			if err := x.validateConstraint(child, childConstraintName(child, key)); err != nil {
				return err
			}
		}
	}
	return x.changeRelation(r.OID, func(r *desc.Relation) {
		for i := range r.ForeignKeys {
			if f := &r.ForeignKeys[i]; rootForeignKey(r, f) == key {
				f.NotValid = false
			}
		}
	})
}

// mergeCheck merges a declared CHECK constraint with an equal one that the table inherits, and reports whether it did.
// The table's children already have that constraint.
func (x constraintDDL) mergeCheck(table types.OID, c *logical.Constraint, fresh bool) (done bool, err error) {
	r := x.Writer.Snapshot().Relation(table)
	at := slices.IndexFunc(r.Checks, func(k desc.Check) bool { return k.Name == c.Name })
	if c.Kind != 'c' || at < 0 {
		return false, nil
	}
	conflict := func(with string) error {
		return pgerr.Newf(pgerr.InvalidObjectDefinition, "constraint \"%s\" conflicts with %s constraint on relation \"%s\"", c.Name, with, r.Name)
	}
	switch k := &r.Checks[at]; {
	case k.Inherited == 0 || k.Expr != c.Expr || !fresh && (!k.Foreign || r.Bound != nil):
		return false, nil
	case c.NoInherit:
		return false, conflict("inherited")
	case k.NotValid && !k.NotEnforced && !c.NotValid:
		return false, conflict("NOT VALID")
	case c.NotEnforced && !k.NotEnforced:
		return false, conflict("NOT ENFORCED")
	}
	merged := r.Checks[at]
	if merged.Foreign = r.Bound != nil; merged.NotEnforced && !c.NotEnforced {
		if merged.NotEnforced, merged.NotValid = false, c.NotValid && !fresh; !fresh && !c.NotValid {
			if err := x.backfill().ValidateCheck(r, &merged); err != nil {
				return false, err
			}
		}
	}
	x.notice(pgerr.SuccessfulCompletion, "merging constraint \"%s\" with inherited definition", c.Name)
	if err := x.changeRelation(table, func(r *desc.Relation) { r.Checks[at] = merged }); err != nil {
		return true, err
	}
	return true, x.copyComment(desc.ID{Class: desc.ClassConstraint, OID: r.Checks[at].OID}, c.Comment)
}

// propagateNotNull makes the columns of a table's new primary key NOT NULL in its descendants.
func (x constraintDDL) propagateNotNull(r *desc.Relation, c *logical.Constraint) error {
	if c.Kind != 'p' || c.Only || x.namesNotNulls() {
		return nil
	}
	for _, n := range r.Uniques[len(r.Uniques)-1].Columns {
		if err := x.alterations().runRecursively(r.OID, &logical.SetNotNull{Column: n, NotNull: true}, false, false); err != nil {
			return err
		}
	}
	return nil
}

// propagateConstraint adds a table's newest constraint to its children, where they inherit it.
func (x constraintDDL) propagateConstraint(table types.OID, c *logical.Constraint, fresh bool) error {
	r := x.Writer.Snapshot().Relation(table)
	switch c.Kind {
	case 'p', 'u', 'x':
		if err := x.propagateNotNull(r, c); err != nil || r.Partition == nil {
			return err
		}
		if c.Only {
			return x.indexes().markIncomplete(r.Uniques[len(r.Uniques)-1].Index)
		}
		return x.indexes().propagateIndex(r.Uniques[len(r.Uniques)-1].Index, fresh)
	case 'f':
		if r.Partition == nil {
			return nil
		}
		own := slices.DeleteFunc(slices.Clone(r.ForeignKeys), func(f desc.ForeignKey) bool { return f.Guard })
		f := own[len(own)-1]
		for _, child := range r.Children {
			if err := x.lock(child, kv.ShareRowExclusive); err != nil {
				return err
			}
			if err := x.foreignKeys().cloneForeignKey(r, &f, child, fresh); err != nil {
				return err
			}
		}
		return nil
	}
	k := &r.Checks[len(r.Checks)-1]
	if k.NoInherit {
		return nil
	}
	for _, oid := range r.Children {
		if err := x.lock(oid, kv.AccessExclusive); err != nil {
			return err
		}
		child := x.Writer.Snapshot().Relation(oid)
		numbers := ddlbind.MapColumns(r, child)
		text := ddlbind.RemapExpr(k.Expr, numbers)
		if at := slices.IndexFunc(child.Checks, func(o desc.Check) bool { return o.Name == k.Name }); at >= 0 {
			if child.Checks[at].Expr != text {
				return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for relation \"%s\" already exists", k.Name, child.Name)
			}
			if child.Checks[at].NoInherit {
				return pgerr.Newf(pgerr.InvalidObjectDefinition, "constraint \"%s\" conflicts with non-inherited constraint on relation \"%s\"", k.Name, child.Name)
			}
			if child.Checks[at].NotEnforced && !k.NotEnforced {
				return pgerr.Newf(pgerr.InvalidObjectDefinition, "constraint \"%s\" conflicts with NOT ENFORCED constraint on relation \"%s\"", k.Name, child.Name)
			}
			if child.Checks[at].NotValid && !k.NotValid {
				return pgerr.Newf(pgerr.InvalidObjectDefinition, "constraint \"%s\" conflicts with NOT VALID constraint on relation \"%s\"", k.Name, child.Name)
			}
			x.notice(pgerr.SuccessfulCompletion, "merging constraint \"%s\" with inherited definition", k.Name)
			if err := x.changeRelation(oid, func(r *desc.Relation) {
				r.Checks[at].Inherited++
				r.Checks[at].Foreign = r.Checks[at].Foreign || r.Bound != nil
			}); err != nil {
				return err
			}
			continue
		}
		part := logical.Constraint{Kind: 'c', Name: k.Name, Expr: text, NotValid: c.NotValid, NotEnforced: c.NotEnforced, Inherited: 1, Foreign: true}
		part.Mentions = ddlbind.RemapColumns(k.Columns, numbers)
		if err := x.addConstraint(oid, &part, fresh); err != nil {
			return err
		}
	}
	return nil
}

// addConstraints adds constraints to a table. fresh is true if the table is new, so that there are no rows to validate.
func (x constraintDDL) addConstraints(table types.OID, list []logical.Constraint, fresh bool) error {
	list = mergeDuplicateKeys(list)
	// The primary key comes first, since it determines the rows' storage keys.
	for _, kind := range "puxcf" {
		for i := range list {
			if list[i].Kind != byte(kind) {
				continue
			}
			if err := x.addConstraint(table, &list[i], fresh); err != nil {
				return err
			}
		}
	}
	return nil
}

func (x constraintDDL) addConstraint(table types.OID, c *logical.Constraint, fresh bool) error {
	if c.Kind == 'c' && !c.NoInherit && !fresh {
		for _, r := range x.Writer.Snapshot().Relation(table).InheritanceTree(x.Writer.Snapshot())[1:] {
			if err := x.checkRelationOwner(r); err != nil {
				return err
			}
		}
	}
	if c.Kind == 'p' {
		if err := x.alterations().keyNotNulls(table, c); err != nil {
			return err
		}
	}
	if done, err := x.mergeCheck(table, c, fresh); done || err != nil {
		return err
	}
	if err := x.addLocalConstraint(table, c, fresh); err != nil || len(x.Writer.Snapshot().Relation(table).Children) == 0 {
		return err
	}
	return x.propagateConstraint(table, c, fresh)
}

// addLocalConstraint adds a constraint to one table, not to its children.
func (x constraintDDL) addLocalConstraint(table types.OID, c *logical.Constraint, fresh bool) error {
	r := x.Writer.Snapshot().Relation(table).Clone()
	// For such a constraint, a name clash with a relation is reported first.
	indexed := c.Kind != 'c' && c.Kind != 'f' && c.Index == 0
	if c.Name != "" && hasConstraint(r, c.Name) && (!indexed || x.Writer.Snapshot().RelationNamed(r.Schema, c.Name) == nil) {
		return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for relation \"%s\" already exists", c.Name, r.Name)
	}
	if c.Kind == 'p' && !fresh {
		for _, name := range c.Columns { // PostgreSQL makes them NOT NULL first, with this error
			if n, _ := r.Column(name); n == 0 {
				return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, r.Name)
			}
		}
	}
	numbers, err := columnNumbers(r, c.Columns, c.Kind)
	if err != nil {
		if c.Kind != 'f' {
			pgerr.Of(err).At(c.Position)
		}
		return err
	}
	oid, err := x.Writer.NewOID(x.Context)
	if err != nil {
		return err
	}
	switch c.Kind {
	case 'p', 'u':
		return x.uniqueConstraint(r, c, numbers, oid, fresh)
	case 'x':
		return x.exclusionConstraint(r, c, oid, fresh)
	case 'c':
		name := c.Name
		if name == "" {
			part := ""
			switch {
			case len(c.Mentions) != 1 || c.Whole:
			case c.Mentions[0] < 0:
				part = "tableoid"
			default:
				part = r.Columns[c.Mentions[0]-1].Name
			}
			name = desc.ChooseName(r.Name, part, "check", x.constraintTaken(r))
		}
		r.Checks = append(r.Checks, desc.Check{OID: oid, Name: name, Expr: c.Expr, Columns: c.Mentions, NotValid: c.NotValid && !fresh || c.NotEnforced,
			NotEnforced: c.NotEnforced, NoInherit: c.NoInherit, Inherited: c.Inherited, Foreign: c.Foreign})
		if err := x.Writer.Put(x.Context, r); err != nil {
			return err
		}
		if !fresh && !c.NotValid {
			return x.backfill().ValidateCheck(r, &r.Checks[len(r.Checks)-1])
		}
		return x.copyComment(desc.ID{Class: desc.ClassConstraint, OID: oid}, c.Comment)
	}
	return x.foreignKeys().foreignConstraint(r, c, numbers, oid, fresh)
}

// constraintTaken returns a test for the names that a generated constraint name must avoid: those of all constraints in
// the schema.
func (x constraintDDL) constraintTaken(r *desc.Relation) func(string) bool {
	return func(name string) bool {
		return x.Writer.Snapshot().HasConstraint(r.Schema, name) || hasConstraint(r, name)
	}
}

// uniqueConstraint adds a PRIMARY KEY or UNIQUE constraint with its index.
func (x constraintDDL) uniqueConstraint(r *desc.Relation, c *logical.Constraint, numbers []int16, oid types.OID,
	fresh bool) error {
	primary, position := c.Kind == 'p', 0
	if fresh {
		position = c.Position
	}
	if primary {
		if slices.ContainsFunc(r.Uniques, func(u desc.Unique) bool { return u.Primary }) {
			return pgerr.Newf(pgerr.InvalidTableDefinition, "multiple primary keys for table \"%s\" are not allowed", r.Name).At(position)
		}
	}
	if c.Index != 0 {
		return x.usingIndex(r, c, numbers, oid)
	}
	if c.Period {
		for _, n := range numbers {
			r.Columns[n-1].NotNull = r.Columns[n-1].NotNull || primary
		}
		return x.exclusionConstraint(r, c, oid, fresh)
	}
	name := c.Name
	if name == "" {
		if primary {
			name = x.chooseRelationName(r.Schema, r.Name, "", "pkey", x.constraintTaken(r))
		} else {
			name = x.chooseRelationName(r.Schema, r.Name, indexColumnNames(slices.Concat(c.Columns, c.Include)), "key", x.constraintTaken(r))
		}
	} else if x.Writer.Snapshot().RelationNamed(r.Schema, name) != nil {
		return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", name)
	}
	def := desc.IndexDef{Table: r.OID, Method: "btree", Unique: true, Primary: primary, Immediate: !c.Deferrable, NullsEqual: c.NullsEqual}
	for _, n := range numbers {
		col := &r.Columns[n-1]
		if primary {
			col.NotNull = true
		}
		snapshot := x.Writer.Snapshot()
		collation := types.OrderCollation(snapshot.Type(col.Type), col.Collation, catalog.DefaultCollation(snapshot))
		def.Keys = append(def.Keys, x.indexes().withDefaultClass(desc.IndexKey{Column: n, Name: col.Name, Type: col.Type, Mod: col.Mod, Collation: collation}))
	}
	for _, name := range c.Include {
		n, _ := r.Column(name)
		if n == 0 {
			return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" named in key does not exist", name).At(c.Position)
		}
		def.Include = append(def.Include, n)
	}
	what := map[bool]string{true: "primary keys", false: "unique constraints"}[primary]
	if err := cmp.Or(coversPartitionKey(r, &def), checkNotVirtual(r, &def, what)); err != nil {
		return err
	}
	if c.Part != 0 {
		parent := x.Writer.Snapshot().Relation(r.Parents[0])
		at := slices.IndexFunc(parent.Uniques, func(u desc.Unique) bool { return u.OID == c.Part })
		def.Parent = parent.Uniques[at].Index
	}
	space, err := x.tablespaces().chooseTablespace(c.Space, r.Persistence, r.Partition != nil)
	if err != nil {
		return err
	}
	if primary && def.Immediate && !fresh && !r.ByInsertion {
		unsorted, err := x.storage().leavesUnsorted(r)
		if err != nil {
			return err
		} else if unsorted {
			r.ByInsertion, r.Reordered = true, true
		}
	}
	index, err := x.indexes().addIndex(r, name, def, c.Options, space, fresh, nil)
	if err != nil {
		return err
	}
	r = x.Writer.Snapshot().Relation(r.OID).Clone()
	r.Uniques = append(r.Uniques, desc.Unique{OID: oid, Name: name, Index: index, Primary: primary, Deferrable: c.Deferrable, Deferred: c.Deferred, Columns: numbers, Parent: c.Part})
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	return x.copyComment(desc.ID{Class: desc.ClassRelation, OID: index}, c.Comment)
}

// usingIndex runs ADD CONSTRAINT ... USING INDEX. If possible it leaves rows and entries under their present keys. A new
// primary key then stays a secondary index until the next rewrite, and the index of a deferrable constraint keeps
// entries in the format of an immediate one (desc.IndexDef.BareKeys).
func (x constraintDDL) usingIndex(r *desc.Relation, c *logical.Constraint, numbers []int16, oid types.OID) error {
	index := x.Writer.Snapshot().Relation(c.Index).Clone()
	def := *index.Index
	def.Primary, def.Immediate = c.Kind == 'p', !c.Deferrable
	if err := checkDerivedKeys(r, &def); err != nil {
		return err
	}
	if c.Deferrable && partition.GlobalIndex(x.Writer.Snapshot(), index) != nil {
		return pgerr.Unsupported("a deferrable constraint on a partition of a global index")
	}
	for _, oid := range append([]types.OID{r.OID}, r.References...) {
		// A foreign key check looks up the single entry of a key, which a deferrable index does not have.
		if c.Deferrable && slices.ContainsFunc(x.Writer.Snapshot().Relation(oid).ForeignKeys, func(f desc.ForeignKey) bool { return f.Index == c.Index }) {
			return pgerr.Unsupported("a deferrable constraint on an index that a foreign key uses")
		}
	}
	if c.Name != "" && c.Name != index.Name {
		x.notice(pgerr.SuccessfulCompletion, "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"%s\" to \"%s\"", index.Name, c.Name)
		if x.Writer.Snapshot().RelationNamed(r.Schema, c.Name) != nil {
			return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", c.Name)
		}
		index.Name = c.Name
	}
	if def.Primary {
		for _, n := range numbers {
			proved, err := x.alterations().provesNotNull(r, n)
			if err != nil {
				return err
			}
			r.Columns[n-1].NotNull = proved // columns not proven NOT NULL are scanned for nulls below
		}
	}
	old := r.Clone()
	rebuilt := c.Deferrable || def.Primary && !r.ByInsertion
	if rebuilt {
		keeps, err := x.storage().keepsStorageKeys(r)
		if err != nil {
			return err
		}
		if rebuilt = !keeps; c.Deferrable {
			def.BareKeys = keeps
		} else {
			r.ByInsertion, r.Reordered = keeps, keeps
		}
	}
	index.Index = &def
	if rebuilt {
		x.Txn.DropStorage(kv.StorageID(index.Storage))
	}
	if rebuilt && c.Deferrable {
		storage, err := x.Txn.CreateStorage(x.Context)
		if err != nil {
			return err
		}
		index.Storage, index.Since = uint32(storage), desc.Pending
	}
	if def.Primary {
		for _, n := range numbers {
			r.Columns[n-1].NotNull = true
		}
		if !c.Deferrable && !r.ByInsertion {
			r.Primary = index.OID
		}
	}
	r.Uniques = append(r.Uniques, desc.Unique{OID: oid, Name: index.Name, Index: index.OID, Primary: def.Primary, Deferrable: c.Deferrable, Deferred: c.Deferred, Columns: numbers})
	if err := x.Writer.Put(x.Context, index); err != nil {
		return err
	}
	switch {
	case r.Primary == index.OID:
		return x.backfill().Rewrite(old, r, nil, nil)
	case !rebuilt && !slices.ContainsFunc(numbers, func(n int16) bool { return def.Primary && !old.Columns[n-1].NotNull }):
		return x.Writer.Put(x.Context, r)
	}
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	if !rebuilt {
		return x.backfill().BuildIndexes(old, r, nil) // builds no index, but scans the new NOT NULL columns for nulls
	}
	return x.backfill().BuildIndexes(old, r, []types.OID{index.OID})
}
