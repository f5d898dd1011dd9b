package ddl

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/executor/backfill"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// addColumn runs ADD COLUMN. A default that is the same for all rows is stored once as the column's missing value
// (attmissingval). Any other default rewrites the table.
func (x alterDDL) addColumn(r *desc.Relation, a *logical.AddColumn) error {
	if n, _ := r.Column(a.Column.Name); n != 0 {
		if a.IfNotExists {
			x.notice(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists, skipping", a.Column.Name, r.Name)
			return nil
		}
		return pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists", a.Column.Name, r.Name)
	}
	if len(r.Columns) >= 1600 {
		return pgerr.New(pgerr.TooManyColumns, "tables can have at most 1600 columns")
	}
	if err := cmp.Or(checkColumnNames([]desc.Column{a.Column}), checkForeignVirtual(r.Source, a.Column)); err != nil {
		return err
	}
	if err := x.useTypes([]desc.Column{a.Column}); err != nil {
		return err
	}
	if err := x.checkNotRecursive(r, a.Column.Type); err != nil {
		return err
	}
	if a.Volatile || x.hasDomainConstraints(a.Column.Type) {
		if err := x.checkRowTypeUnused(r); err != nil {
			return err
		}
	}
	old, c := r, a.Column
	r = r.Clone()
	r.Columns = append(r.Columns, c)
	col := &r.Columns[len(r.Columns)-1]
	err := x.constraints().nameNewNotNulls(r, len(r.Columns)-1)
	if err != nil {
		return err
	}
	if a.Serial != nil {
		if err := x.sequences().addSerial(r, len(r.Columns), a.Serial); err != nil {
			return err
		}
	}
	if col.Default != "" && col.DefaultOID == 0 {
		if col.DefaultOID, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	number := int16(len(r.Columns))
	switch {
	case a.Volatile:
		how := &backfill.Changes{Added: number}
		if col.Generated {
			how = &backfill.Changes{Exprs: map[int16]string{number: col.Default}}
		}
		if err := x.backfill().Rewrite(old, r, how, nil); err != nil {
			return err
		}
	default:
		domain := x.Writer.Snapshot().Type(col.Type).Kind == types.Domain
		if domain && col.Default == "" {
			if empty, err := x.storage().isEmpty(old); err != nil {
				return err
			} else if empty {
				domain = false
			}
		}
		if (col.Default != "" || domain) && r.Source == nil {
			if err := x.setMissingValue(r, number); err != nil {
				return err
			}
			if col.Missing != nil {
				if err := x.checkRowTypeUnused(old); err != nil {
					return err
				}
			}
		}
		if col.NotNull && col.Missing == nil {
			empty, err := x.storage().isEmpty(old)
			if err != nil {
				return err
			}
			if !empty {
				return x.containsNull(col, r)
			}
		}
		if err := x.Writer.Put(x.Context, r); err != nil {
			return err
		}
		if col.Missing == nil {
			x.foreignKeys().nullColumns = append(x.foreignKeys().nullColumns, desc.ID{OID: r.OID, Sub: number})
		}
	}
	if err := x.convertRowTypeUsers(old); err != nil {
		return err
	}
	return x.constraints().addConstraints(r.OID, a.Constraints, false)
}

// hasDomainConstraints reports whether a type is a domain with a NOT NULL or CHECK constraint, at any level.
func (x alterDDL) hasDomainConstraints(oid types.OID) bool {
	snapshot := x.Writer.Snapshot()
	for t := snapshot.Type(oid); t.Kind == types.Domain; t = t.Base {
		if d, ok := snapshot.Get(desc.ClassType, t.OID).(*desc.Type); t.NotNull || ok && len(d.Domain.Checks) > 0 {
			return true
		}
	}
	return false
}

// setMissingValue evaluates a new column's default, and stores it as the value for existing rows.
func (x alterDDL) setMissingValue(r *desc.Relation, number int16) error {
	col := &r.Columns[number-1]
	binder := x.env.Bind("", x.Writer.Snapshot(), nil, false)
	e, err := binder.Default(r, number)
	if err == nil {
		err = binder.MayRun(e)
	}
	if err != nil {
		return err
	}
	compiled, err := eval.Compile(e, nil, &eval.Env{Env: x.Env})
	if err != nil {
		return err
	}
	v, err := compiled.Value()
	if err != nil {
		return err
	}
	col.HasMissing = true
	if !v.Null(0) {
		col.Missing = vector.AppendDatum(nil, v, v.Index(0))
	}
	return nil
}

func (x alterDDL) containsNull(c *desc.Column, r *desc.Relation) error {
	e := pgerr.Newf(pgerr.NotNullViolation, "column \"%s\" of relation \"%s\" contains null values", c.Name, r.Name)
	e.Column = c.Name
	return x.tableError(r, e)
}

// SerialSequences creates the sequences of serial and identity columns ahead of the columns. of is the table that gets
// the columns, or nil for a new table; nothing is created if its name is taken.
func (x *Executor) SerialSequences(u *logical.CreateTable, of *desc.Relation) error {
	j := x.authorizer()
	schema := u.Schema
	if of == nil {
		var err error
		if schema, err = j.creationSchema(u.Schema, u.Temp); err != nil || x.Writer.Snapshot().RelationNamed(schema, u.Name) != nil {
			return err
		}
	}
	for i := range u.Serial {
		if err := j.sequences().serialSequence(schema, u.Name, u.Columns[u.Serial[i].Column].Name, &u.Serial[i]); err != nil {
			return err
		}
	}
	return nil
}

// checkForeignVirtual rejects virtual generated columns in a foreign table, which has no storage for their values.
func checkForeignVirtual(source *desc.ForeignSource, columns ...desc.Column) error {
	if source != nil && slices.ContainsFunc(columns, func(c desc.Column) bool { return c.Virtual }) {
		return pgerr.Unsupported("a virtual generated column in a foreign table")
	}
	return nil
}

// checkInheritedVirtual rejects a virtual generated column whose expression differs from that of a parent. Its values are
// stored, whereas PostgreSQL applies the expression of the table that a query names.
func (x editor) checkInheritedVirtual(child *desc.Relation) error {
	for _, parent := range child.Parents {
		for c := range ddlbind.OverriddenGenerations(x.Writer.Snapshot().Relation(parent), child) {
			if c.Virtual {
				return pgerr.Unsupported("a virtual generated column whose expression differs from its parent's").
					WithDetail("The column is \"%s\" of table \"%s\".", c.Name, child.Name)
			}
		}
	}
	return nil
}

// setsGeneration reports whether an action gives a column a generation expression.
func setsGeneration(a logical.Action) bool {
	set, _ := a.(*logical.SetType)
	add, _ := a.(*logical.AddColumn)
	return set != nil && set.Generated || add != nil && add.Column.Generated
}

// checkFamilyVirtual is checkInheritedVirtual for a table and its descendants.
func (x editor) checkFamilyVirtual(table types.OID) error {
	r := x.Writer.Snapshot().Relation(table)
	for _, child := range r.Children {
		if err := x.checkFamilyVirtual(child); err != nil {
			return err
		}
	}
	return x.checkInheritedVirtual(r)
}

// checkColumnNames rejects the names of system columns.
func checkColumnNames(columns []desc.Column) error {
	for i := range columns {
		if c := &columns[i]; bind.SystemColumn(c.Name) {
			return pgerr.Newf(pgerr.DuplicateColumn, "column name \"%s\" conflicts with a system column name", c.Name)
		}
	}
	return nil
}

// dropColumn runs DROP COLUMN. The column's indexes, constraints and sequence are dropped with it; other dependents
// require CASCADE.
func (x alterDDL) dropColumn(r *desc.Relation, a *logical.DropColumn) error {
	n, _ := r.Column(a.Name)
	if n == 0 {
		if a.IfExists {
			x.notice(pgerr.SuccessfulCompletion, "column \"%s\" of relation \"%s\" does not exist, skipping", a.Name, r.Name)
			return nil
		}
		return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", a.Name, r.Name)
	}
	for _, oid := range r.Children {
		if err := x.checkRelationOwner(x.Writer.Snapshot().Relation(oid)); err != nil {
			return err
		}
	}
	d := x.drops().dropping()
	id := desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: n}
	return d.run(&logical.Drop{What: "COLUMN", Objects: []desc.ID{id}, Cascade: a.Cascade})
}

// removeColumn drops the constraints and indexes on a column, and marks it as dropped.
func (x alterDDL) removeColumn(oid types.OID, n int16) error {
	snapshot := x.Writer.Snapshot()
	r := snapshot.Relation(oid)
	if r == nil || r.Columns[n-1].Dropped {
		return nil
	}
	if err := keepDistributionColumn(r, n, "dropping"); err != nil {
		return err
	}
	// In reverse order, so that foreign keys are dropped before the keys that they may reference.
	for _, k := range slices.Backward(constraintsOf(r)) {
		now := x.Writer.Snapshot().Relation(r.OID)
		if slices.Contains(k.columns, n) && slices.ContainsFunc(constraintsOf(now), func(c constraintInfo) bool { return c.oid == k.oid }) {
			if err := x.constraints().dropConstraint(now, &logical.DropConstraint{Name: k.name, Cascade: true}); err != nil {
				return err
			}
		}
	}
	r = x.Writer.Snapshot().Relation(r.OID)
	wholeRowIndexes, err := x.indexes().wholeRowIndexes(r)
	if err != nil {
		return err
	}
	for _, oid := range slices.Clone(r.Indexes) {
		if i := x.Writer.Snapshot().Relation(oid); i != nil && indexMentions(i.Index, n) {
			if err := x.drops().removeObject(i.ID()); err != nil {
				return err
			}
		}
	}
	for _, on := range []desc.ID{{Class: desc.ClassRelation, OID: r.OID, Sub: n}, {Class: desc.ClassConstraint, OID: r.Columns[n-1].NotNullDef.OID}} {
		if err := x.deleteComment(on); err != nil {
			return err
		}
	}
	if err := x.changeRelation(r.OID, func(r *desc.Relation) {
		c := &r.Columns[n-1]
		r.Options = table.RenameInLayout(r.Options, c.Name, "")
		// Existing rows still contain the column's value, and readers must be able to skip it. So give the column a
		// built-in type with the same physical layout, since its own type may be dropped later.
		shape := x.Writer.Snapshot().Type(c.Type).Shape().OID
		*c = desc.Column{Name: "........pg.dropped." + strconv.Itoa(int(n)) + "........", Type: shape, Mod: c.Mod, Dropped: true}
	}); err != nil {
		return err
	}
	if err := x.convertRowTypeUsers(r); err != nil {
		return err
	}
	return x.indexes().rebuildIndexes(wholeRowIndexes)
}

// mentionsColumn reports whether a stored expression refers to column n.
func mentionsColumn(stored string, n int16) bool {
	return strings.Contains(stored, token.ColumnText(n))
}

func needsColumn(v *desc.Relation, table types.OID, n int16) bool {
	return slices.ContainsFunc(v.Depends, func(d desc.Need) bool { return d.On.OID == table && d.On.Sub == n })
}

func indexMentions(x *desc.IndexDef, n int16) bool {
	for _, k := range x.Keys {
		if k.Column == n || k.Column == 0 && mentionsColumn(k.Expr, n) {
			return true
		}
	}
	return slices.Contains(x.Include, n) || mentionsColumn(x.Predicate, n)
}

func (x alterDDL) setType(r *desc.Relation, a *logical.SetType) (err error) {
	if a.Explicit && r.Source != nil {
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table", r.Name)
	}
	if err := x.useTypes([]desc.Column{{Type: a.Type}}); err != nil {
		return err
	}
	if err := x.checkRowTypeUnused(r); err != nil {
		return err
	}
	snapshot, c := x.Writer.Snapshot(), r.Columns[a.Column-1]
	for _, member := range r.InheritanceTree(snapshot)[1:] {
		if err := x.checkRelationOwner(member); err != nil {
			return err
		}
	}
	if err := keepDistributionColumn(r, a.Column, "changing the type of"); err != nil {
		return err
	}
	if err := x.mayRetype(r, a.Column); err != nil {
		return err
	}
	for i := range r.Columns {
		if g := &r.Columns[i]; g.Generated && !g.Dropped && int16(i+1) != a.Column && mentionsColumn(g.Default, a.Column) {
			return pgerr.New(pgerr.FeatureNotSupported, "cannot alter type of a column used by a generated column").
				WithDetail("Column \"%s\" is used by generated column \"%s\".", c.Name, g.Name)
		}
	}
	defer func() {
		if err == nil {
			err = x.rebindAttributeUsers(desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: a.Column}, snapshot)
		}
	}()
	old := r
	r = r.Clone()
	col := &r.Columns[a.Column-1]
	if rewritesValues(col, a) { // the rewrite stores a value in every row
		col.HasMissing, col.Missing = false, nil
	}
	if col.Default, err = x.env.Bind("", snapshot, nil, false).DefaultAs(col, snapshot.Type(a.Type), a.Mod); err != nil {
		return err
	}
	col.Type, col.Mod, col.Collation = a.Type, a.Mod, a.Collation
	if err := x.rebindColumnUsers(old, r, a); err != nil {
		return err
	} else if err := x.storage().checkCompression(r); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, r)
}

// mayRetype rejects ALTER COLUMN ... TYPE if a view, rule, policy or similar object depends on the column, unless
// datapunk.rebuild_dependents will rebuild that object.
func (x alterDDL) mayRetype(r *desc.Relation, column int16) error {
	snapshot := x.Writer.Snapshot()
	for _, d := range snapshot.Dependents(desc.ID{Class: desc.ClassRelation, OID: r.OID}) {
		if v := snapshot.Relation(d.OID); d.Class == desc.ClassRelation && v != nil && v.View != nil && needsColumn(v, r.OID, column) && !x.rebuilds().isRebuilt(v.ID()) {
			return pgerr.New(pgerr.FeatureNotSupported, "cannot alter type of a column used by a view or rule").
				WithDetail("rule _RETURN on %s depends on column \"%s\"", x.describe(dropTarget{id: v.ID()}), r.Columns[column-1].Name)
		}
	}
	if err := x.views().checkRuleAndPolicyUse(r, column); err != nil {
		return err
	}
	return x.checkAttributeUsers(r, column)
}

// rebindColumnUsers applies a column's new type to the CHECK constraints, statistics objects and indexes of r.
func (x alterDDL) rebindColumnUsers(old, r *desc.Relation, a *logical.SetType) error {
	return x.rebindExpressions(old, r, a, x.Writer.Snapshot(), func(stored string) bool { return mentionsColumn(stored, a.Column) })
}

// rebindExpressions resolves the expressions of r's CHECK constraints, statistics objects and indexes again after a
// type change, since they may now need other operators or casts. It handles those for which mentions returns true.
// a.Column is the changed column of r, or 0 if the change is in another relation. before is the catalog before the
// change.
func (x alterDDL) rebindExpressions(old, r *desc.Relation, a *logical.SetType, before catalog.Snapshot,
	mentions func(stored string) bool) error {
	binder, was := x.env.Bind("", x.Writer.Snapshot(), nil, false), x.env.Bind("", before, nil, false)
	var err error
	for i := range r.Checks {
		if k := &r.Checks[i]; mentions(k.Expr) {
			if k.Expr, _, _, err = binder.Retyped(was, k.Expr, old, r, true); err != nil {
				return err
			}
		}
	}
	if err := x.objects().retypeStatistics(old, r, binder, was, mentions); err != nil {
		return err
	}
	for _, oid := range r.Indexes {
		index := x.Writer.Snapshot().Relation(oid)
		if index == nil || !slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool {
			return k.Column != 0 && k.Column == a.Column || k.Column == 0 && mentions(k.Expr)
		}) && !mentions(index.Index.Predicate) {
			continue
		}
		def := *index.Index
		def.Keys = slices.Clone(def.Keys)
		for k := range def.Keys {
			key := &def.Keys[k]
			switch {
			case key.Column != 0 && key.Column == a.Column:
				if key.Type, key.Mod = a.Type, a.Mod; a.Collation == 0 || key.Collation == old.Columns[a.Column-1].Collation {
					key.Collation = a.Collation
				}
			case key.Column == 0 && mentions(key.Expr):
				var e expr.Expr
				if key.Expr, e, key.Column, err = binder.Retyped(was, key.Expr, old, r, false); err != nil {
					return err
				}
				if key.Column != 0 {
					key.Expr = ""
				}
				if key.Type, key.Mod = e.Type().OID, e.Mod(); key.Collation == 0 || e.Collation() == 0 {
					key.Collation = e.Collation() // otherwise the key keeps its collation
				}
			default:
				continue
			}
			if def.Method != "gin" {
				key.Collation = binder.OrderCollation(binder.Catalog.Type(key.Type), key.Collation)
			}
			if err := ddlbind.New(binder).Indexable(def.Method, key); err != nil {
				return err
			} else if err := x.indexes().checkUniqueKey(def.Unique, key); err != nil {
				return err
			}
			if i := slices.IndexFunc(r.Uniques, func(u desc.Unique) bool { return u.Index == oid && u.Operators != nil }); i >= 0 {
				operators := slices.Clone(r.Uniques[i].Operators)
				if operators[k], err = ddlbind.New(binder).ExclusionOperator(def.Method, key, operators[k]); err != nil {
					return err
				}
				r.Uniques[i].Operators = operators
			}
		}
		if access.Summarized(&def) { // the new type may have no order
			def.Compact = access.CanCompact(&desc.Relation{}, &def, binder.Catalog.Type)
		} else if def.HasDerivedKey() {
			def.Compact = false
		}
		if err := checkDerivedKeys(r, &def); err != nil {
			return err
		}
		if mentions(def.Predicate) {
			if def.Predicate, _, _, err = binder.Retyped(was, def.Predicate, old, r, true); err != nil {
				return err
			}
		}
		if err := x.changeRelation(oid, func(i *desc.Relation) { i.Index = &def }); err != nil {
			return err
		}
	}
	return nil
}

func (x alterDDL) setDefault(r *desc.Relation, a *logical.SetDefault) error {
	oid := types.OID(0)
	if old := r.Columns[a.Column-1].DefaultOID; old != 0 && a.Default == "" {
		if err := x.drops().reportDroppedPart(desc.ClassAttrdef, old); err != nil {
			return err
		}
	}
	if a.Default != "" {
		var err error
		if oid, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	return x.changeRelation(r.OID, func(r *desc.Relation) {
		r.Columns[a.Column-1].Default, r.Columns[a.Column-1].DefaultOID = a.Default, oid
	})
}

func (x alterDDL) setNotNull(r *desc.Relation, a *logical.SetNotNull) error {
	c := &r.Columns[a.Column-1]
	if !a.NotNull {
		for _, u := range r.Uniques {
			if u.Primary && slices.Contains(u.Columns, a.Column) {
				return pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" is in a primary key", c.Name)
			}
		}
		for _, oid := range r.Indexes {
			index := x.Writer.Snapshot().Relation(oid)
			if index != nil && r.Replica == 'i' && index.Index.Replica && slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool { return k.Column == a.Column }) {
				return pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" is in index used as replica identity", c.Name)
			}
		}
		if err := x.forgetNotNull(c); err != nil {
			return err
		}
		return x.changeRelation(r.OID, func(r *desc.Relation) {
			c := &r.Columns[a.Column-1]
			c.NotNull, c.NotNullName, c.NotNullDef = false, "", desc.NotNullDef{}
		})
	}
	if err := x.checkNoNulls(r, a.Column); err != nil {
		return err
	}
	return x.changeRelation(r.OID, func(r *desc.Relation) {
		c := &r.Columns[a.Column-1]
		c.NotNull, c.NotNullName, c.NotNullDef.NotValid = true, cmp.Or(c.NotNullName, a.Name), false
	})
}

// checkNoNulls scans a column for nulls, unless a valid constraint rules them out.
func (x alterDDL) checkNoNulls(r *desc.Relation, n int16) error {
	if proved, err := x.provesNotNull(r, n); proved || err != nil {
		return err
	}
	return x.backfill().EachRow(r, func(values []*vector.Vector) error {
		if values[n-1].Null(0) {
			return x.containsNull(&r.Columns[n-1], r)
		}
		return nil
	})
}

func (x alterDDL) setIdentity(r *desc.Relation, a *logical.SetIdentity) error {
	if err := x.invalidatePartitions(r); err != nil {
		return err
	}
	c := r.Columns[a.Column-1]
	switch {
	case a.Add:
		changed := r.Clone()
		changed.Columns[a.Column-1].Identity = a.Kind
		if err := x.sequences().addSerial(changed, int(a.Column), &logical.Serial{Def: *a.Def, Identity: true, Name: a.Name, Logging: a.Logging}); err != nil {
			return err
		}
		return x.Writer.Put(x.Context, changed)
	case a.Kind == 0:
		if err := x.changeRelation(r.OID, func(r *desc.Relation) {
			r.Columns[a.Column-1].Identity, r.Columns[a.Column-1].Sequence = 0, 0
		}); err != nil {
			return err
		}
		sequence := desc.ID{Class: desc.ClassRelation, OID: c.Sequence}
		if err := x.drops().dropping().dropDependentsOf(&logical.Drop{Objects: []desc.ID{sequence}}, sequence); err != nil {
			return err
		}
		return x.drops().removeObject(sequence)
	}
	if a.Def != nil || a.Restart != nil {
		u := &logical.AlterSequence{Sequence: c.Sequence, Def: *x.Writer.Snapshot().Relation(c.Sequence).Sequence, Restart: a.Restart}
		if a.Def != nil {
			u.Def = *a.Def
		}
		if err := x.sequences().alterSequence(u); err != nil {
			return err
		}
	}
	return x.changeRelation(r.OID, func(r *desc.Relation) { r.Columns[a.Column-1].Identity = a.Kind })
}
