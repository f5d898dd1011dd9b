package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
)

// indexDDL creates, rebuilds and attaches indexes.
type indexDDL struct{ authorizer }

func (x indexDDL) createIndex(u *logical.CreateIndex) error {
	r, name, err := x.newIndex(u, kv.ShareMode)
	if err != nil || r == nil {
		return err
	}
	if err := coversPartitionKey(r, &u.Def); err != nil {
		return err
	}
	space, err := x.tablespaces().chooseTablespace(u.Space, r.Persistence, r.Partition != nil)
	if err != nil {
		return err
	}
	made, err := x.addIndex(r.Clone(), name, u.Def, u.Options, space, false, nil)
	if err == nil {
		err = x.copyComment(desc.ID{Class: desc.ClassRelation, OID: made}, u.Comment)
	}
	if err != nil || r.Partition == nil {
		return err
	}
	if u.Only {
		return x.markIncomplete(made)
	}
	return x.propagateIndex(made, false)
}

// newIndex locks the table of a new index and claims the index's name. It returns a nil table if IF NOT EXISTS finds
// the name taken.
func (x indexDDL) newIndex(u *logical.CreateIndex, mode kv.Mode) (r *desc.Relation, name string, err error) {
	if err := x.lock(u.Table, mode); err != nil {
		return nil, "", err
	}
	// A share lock admits other index builds, so lock the descriptor too.
	if err := x.Writer.Lock(x.Context, desc.ID{Class: desc.ClassRelation, OID: u.Table}); err != nil {
		return nil, "", err
	}
	r = x.Writer.Snapshot().Relation(u.Table)
	if r == nil || u.Bound != nil && r != u.Bound {
		return nil, "", ErrChanged
	}
	if err := x.checkRelationOwner(r); err != nil {
		return nil, "", err
	}
	if err := x.mayCreate(r.Schema); err != nil {
		return nil, "", err
	}
	name = u.Name
	if name == "" {
		parts := sliceutil.Map(u.Def.Keys, func(k desc.IndexKey) string { return k.Name })
		for _, n := range u.Def.Include {
			parts = append(parts, r.Columns[n-1].Name)
		}
		name = x.chooseRelationName(r.Schema, r.Name, indexColumnNames(parts), "idx", nil)
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassRelation, Namespace: r.Schema, Name: name})
	if err != nil {
		return nil, "", err
	}
	if taken {
		if u.IfNotExists {
			x.notice(pgerr.DuplicateTable, "relation \"%s\" already exists, skipping", name)
			return nil, "", nil
		}
		return nil, "", pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", name)
	}
	return r, name, nil
}

// addIndex creates an index, and builds it unless the table is fresh, that is, empty. In a table in key order, a
// primary key that is not deferrable becomes the rows' storage key. That rewrites the table and all its indexes, whose
// entries contain the storage key. excludes is the index's exclusion constraint, or nil.
func (x indexDDL) addIndex(r *desc.Relation, name string, def desc.IndexDef, options []string, space types.OID,
	fresh bool, excludes *desc.Unique) (types.OID, error) {
	if err := checkNotVirtual(r, &def, "indexes"); err != nil {
		return 0, err
	}
	for i, k := range def.Keys {
		if err := x.checkUniqueKey(def.Unique || excludes != nil, &k); err != nil {
			return 0, err
		}
		if err := access.Kind(&def).Supports(access.Key(&def, i, x.Writer.Snapshot().Type(k.Type), nil)); err != nil {
			return 0, err
		}
	}
	if err := checkDerivedKeys(r, &def); err != nil {
		return 0, err
	}
	x.chooseLayout(r, name, &def, options)
	was := x.Writer.Snapshot().Relation(r.OID) // r may have new NOT NULL columns, which the build checks
	index, err := x.tables().newRelation(r.Schema, name, desc.Index)
	if err != nil {
		return 0, err
	}
	def.BareKeys = false // def may be a copy of another index's
	index.Index, index.Owner, index.Persistence, index.Options, index.Space = &def, r.Owner, r.Persistence, options, space
	index.Depends = x.operatorClassDependencies(&def)
	if err := x.backfill().ValidateRanked(index, true); err != nil {
		return 0, err
	}
	if fresh && r.Kind == desc.Table { // PostgreSQL counts a scan of the empty table
		scanned := x.Tally.Of(r.OID)
		scanned.Now().Scans++
	}
	if !fresh && x.committed(r.OID) {
		index.Since = desc.Pending
	}
	if err := x.Writer.Put(x.Context, index); err != nil {
		return 0, err
	}
	if !def.Primary || !def.Immediate || r.ByInsertion {
		r.Indexes = append(r.Indexes, index.OID)
		if excludes != nil {
			excludes.Index = index.OID
			r.Uniques = append(r.Uniques, *excludes)
		}
		if err := x.Writer.Put(x.Context, r); err != nil {
			return 0, err
		}
		if fresh {
			return index.OID, x.backfill().Placer().Indexes(r)
		}
		return index.OID, x.backfill().BuildIndexes(was, r, []types.OID{index.OID})
	}
	r.Indexes, r.Primary = append(r.Indexes, index.OID), index.OID
	if fresh {
		index.Storage = r.Storage
		if err := x.Writer.Put(x.Context, index); err != nil {
			return 0, err
		}
		return index.OID, x.Writer.Put(x.Context, r)
	}
	return index.OID, x.backfill().Rewrite(was, r, nil, nil)
}

// checkNotVirtual rejects an index that uses a virtual generated column. what names its purpose in the error.
func checkNotVirtual(r *desc.Relation, def *desc.IndexDef, what string) error {
	for i := range r.Columns {
		if r.Columns[i].Virtual && indexMentions(def, int16(i+1)) {
			return pgerr.Newf(pgerr.FeatureNotSupported, "%s on virtual generated columns are not supported", what)
		}
	}
	return nil
}

// committed reports whether a table's creation has committed, so that other snapshots may contain its rows.
func (x indexDDL) committed(table types.OID) bool {
	latest, err := x.env.Catalogs.Latest(x.Database)
	return err != nil || latest.Relation(table) != nil
}

// dropPrimary drops a primary key under which the table's rows are stored. If possible the rows stay under their old
// keys (desc.Relation.OpaqueKeys); otherwise the table is rewritten.
func (x indexDDL) dropPrimary(old *desc.Relation) error {
	r, index := old.Clone(), desc.ID{Class: desc.ClassRelation, OID: old.Primary}
	r.Primary, r.Indexes = 0, without(r.Indexes, index.OID)
	r.Uniques = slices.DeleteFunc(r.Uniques, func(u desc.Unique) bool { return u.Index == index.OID })
	keeps, err := x.storage().keepsStorageKeys(old)
	if err != nil {
		return err
	}
	if r.OpaqueKeys = keeps; keeps {
		err = x.Writer.Put(x.Context, r)
	} else {
		err = x.backfill().Rewrite(old, r, nil, nil)
	}
	if err != nil {
		return err
	}
	if err := x.drops().deleteIndexComments(old, index.OID); err != nil {
		return err
	}
	return x.Writer.Delete(x.Context, index) // it has no storage of its own
}

// attachIndex runs ALTER INDEX ... ATTACH PARTITION.
func (x indexDDL) attachIndex(whole *desc.Relation, a *logical.AttachIndex) error {
	index := x.Writer.Snapshot().Relation(a.Index)
	if index == nil {
		return ErrChanged
	}
	refuse := func(code pgerr.Code, format string, args ...any) error {
		return pgerr.Newf(code, "cannot attach index \"%s\" as a partition of index \"%s\"", index.Name, whole.Name).WithDetail(format, args...)
	}
	if index.Index == nil {
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index", index.Name)
	}
	if err := x.lock(index.Index.Table, kv.AccessExclusive); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	table, part := snapshot.Relation(whole.Index.Table), snapshot.Relation(index.Index.Table)
	if index = snapshot.Relation(a.Index); index == nil || part == nil {
		return ErrChanged
	}
	if index.Index.Parent == whole.OID {
		return nil
	}
	if part.Bound == nil || part.Parents[0] != table.OID {
		return refuse(pgerr.ObjectNotInPrerequisiteState, "Index \"%s\" is not an index on any partition of table \"%s\".", index.Name, table.Name)
	}
	if index.Index.Parent != 0 {
		return refuse(pgerr.ObjectNotInPrerequisiteState, "Index \"%s\" is already attached to another index.", index.Name)
	}
	for _, oid := range part.Indexes {
		if snapshot.Relation(oid).Index.Parent == whole.OID {
			return refuse(pgerr.ObjectNotInPrerequisiteState, "Another index is already attached for partition \"%s\".", part.Name)
		}
	}
	def := x.remapIndex(whole.Index, table, part)
	exclusion := table.ExclusionConstraint(whole.OID)
	if !sameIndex(&def, index.Index) || exclusion != nil && !sameExclusion(exclusion, part.ExclusionConstraint(index.OID)) {
		return refuse(pgerr.InvalidObjectDefinition, "The index definitions do not match.")
	}
	of := slices.IndexFunc(table.Uniques, func(u desc.Unique) bool { return u.Index == whole.OID })
	own := slices.IndexFunc(part.Uniques, func(u desc.Unique) bool { return u.Index == index.OID })
	if of >= 0 {
		if own < 0 {
			return refuse(pgerr.InvalidObjectDefinition, "The index \"%s\" belongs to a constraint in table \"%s\" but no constraint exists for index \"%s\".", whole.Name, table.Name, index.Name)
		}
		if err := x.changeRelation(part.OID, func(r *desc.Relation) { r.Uniques[own].Parent = table.Uniques[of].OID }); err != nil {
			return err
		}
	}
	if err := x.changeRelation(index.OID, func(i *desc.Relation) { i.Index.Parent = whole.OID }); err != nil {
		return err
	}
	return x.validateIfComplete(whole.OID)
}

// validateIfComplete marks a partitioned index as valid if every partition has a valid index attached, and repeats that
// for its ancestors.
func (x indexDDL) validateIfComplete(whole types.OID) error {
	for at := whole; at != 0; {
		snapshot := x.Writer.Snapshot()
		i := snapshot.Relation(at)
		for _, child := range snapshot.Relation(i.Index.Table).Children {
			if !slices.ContainsFunc(snapshot.Relation(child).Indexes, func(oid types.OID) bool {
				part := snapshot.Relation(oid).Index
				return part.Parent == at && !part.Invalid
			}) {
				return nil
			}
		}
		if err := x.changeRelation(at, func(i *desc.Relation) { i.Index.Invalid = false }); err != nil {
			return err
		}
		if err := x.validateGlobal(at); err != nil {
			return err
		}
		at = i.Index.Parent
	}
	return nil
}

// markIncomplete marks a partitioned index as invalid if its table has partitions, as after CREATE INDEX ON ONLY.
func (x indexDDL) markIncomplete(index types.OID) error {
	if len(x.Writer.Snapshot().Relation(x.Writer.Snapshot().Relation(index).Index.Table).Children) == 0 {
		return nil
	}
	return x.changeRelation(index, func(i *desc.Relation) { i.Index.Invalid = true })
}

// operatorClassDependencies returns the dependencies of an index on operator classes of extensions.
func (x indexDDL) operatorClassDependencies(def *desc.IndexDef) []desc.Need {
	var list []desc.Need
	for i := range def.Keys {
		k := &def.Keys[i]
		class := k.OpClass
		if class == 0 {
			class = system.OperatorClass(system.AccessMethod(def.Method), x.Writer.Snapshot().Type(k.Type), "")
		}
		if n := (desc.Need{On: desc.ID{Class: desc.ClassOpClass, OID: class}}); system.Extended(class) && !slices.Contains(list, n) {
			list = append(list, n)
		}
	}
	return list
}

// cloneIndex gives the partition child its part of a partitioned index, by attaching a matching index or else creating
// one. fresh is true if the partition is new and empty. If invalid is true, an invalid index may be attached too, which
// makes the partitioned index invalid.
func (x indexDDL) cloneIndex(index *desc.Relation, child types.OID, fresh, invalid bool) error {
	if !fresh {
		if err := x.Writer.Lock(x.Context, desc.ID{Class: desc.ClassRelation, OID: child}); err != nil {
			return err
		}
	}
	snapshot := x.Writer.Snapshot()
	parent, r := snapshot.Relation(index.Index.Table), snapshot.Relation(child)
	def := x.remapIndex(index.Index, parent, r)
	switch {
	case r.Source == nil:
	case parent.ExclusionConstraint(index.OID) != nil:
		return pgerr.Unsupported("an exclusion constraint on a table with the foreign partition \"%s\"", r.Name)
	case !def.Unique:
		return nil
	default:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot create unique index on partitioned table \"%s\"", parent.Name).
			WithDetail("Table \"%s\" contains partitions that are foreign tables.", parent.Name)
	}
	var of *desc.Unique
	for i := range parent.Uniques {
		if parent.Uniques[i].Index == index.OID {
			of = &parent.Uniques[i]
		}
	}
	if !fresh {
		for _, oid := range r.Indexes {
			have := snapshot.Relation(oid)
			at := slices.IndexFunc(r.Uniques, func(u desc.Unique) bool { return u.Index == oid })
			if have.Index.Parent == 0 && (invalid || !have.Index.Invalid) && (of == nil || at >= 0) &&
				sameExclusion(r.ExclusionConstraint(oid), parent.ExclusionConstraint(index.OID)) && sameIndex(have.Index, &def) {
				if of != nil {
					if err := x.changeRelation(child, func(r *desc.Relation) { r.Uniques[at].Parent = of.OID }); err != nil {
						return err
					}
				}
				if err := x.changeRelation(oid, func(i *desc.Relation) { i.Index.Parent = index.OID }); err != nil || !have.Index.Invalid {
					return err
				}
				return x.markIncomplete(index.OID)
			}
		}
	}
	if of != nil {
		c := logical.Constraint{Kind: 'u', Deferrable: of.Deferrable, Deferred: of.Deferred, NullsEqual: def.NullsEqual, Part: of.OID, Space: index.Space}
		if of.Primary {
			c.Kind = 'p'
		}
		if of.Operators != nil {
			c.Excludes, c.Operators, c.Options, c.Period = &def, of.Operators, index.Options, of.Period
		}
		if of.Operators != nil && !of.Period {
			c.Kind = 'x'
		} else {
			for _, n := range of.Columns {
				c.Columns = append(c.Columns, parent.Columns[n-1].Name)
			}
		}
		c.Include = sliceutil.Map(index.Index.Include, func(n int16) string { return parent.Columns[n-1].Name })
		return x.constraints().addConstraint(child, &c, fresh)
	}
	names := sliceutil.Map(def.Keys, func(k desc.IndexKey) string { return k.Name })
	for _, n := range def.Include {
		names = append(names, r.Columns[n-1].Name)
	}
	if err := coversPartitionKey(r, &def); err != nil {
		return err
	}
	def.Parent = index.OID
	name := x.chooseRelationName(r.Schema, r.Name, indexColumnNames(names), "idx", nil)
	space, err := x.tablespaces().chooseTablespace(index.Space, r.Persistence, r.Partition != nil)
	if err != nil {
		return err
	}
	// Do not copy datapunk.visible, so that the partition's index keeps following its parent's setting.
	options := slices.DeleteFunc(slices.Clone(index.Options), func(o string) bool { return strings.HasPrefix(o, "datapunk.visible=") })
	made, err := x.addIndex(r.Clone(), name, def, options, space, fresh, nil)
	if err != nil || r.Partition == nil {
		return err
	}
	if err := x.propagateIndex(made, fresh); err != nil || !x.Writer.Snapshot().Relation(made).Index.Invalid {
		return err
	}
	return x.markIncomplete(index.OID)
}

// propagateIndex calls cloneIndex for each partition of a new partitioned index's table.
func (x indexDDL) propagateIndex(index types.OID, fresh bool) error {
	i := x.Writer.Snapshot().Relation(index)
	for _, child := range x.Writer.Snapshot().Relation(i.Index.Table).Children {
		if err := x.lock(child, kv.ShareMode); err != nil {
			return err
		}
		if err := x.cloneIndex(i, child, fresh, true); err != nil {
			return err
		}
	}
	return x.validateGlobal(index)
}

// remapIndex translates an index definition to the column numbers of a child table.
func (x indexDDL) remapIndex(def *desc.IndexDef, from, to *desc.Relation) desc.IndexDef {
	numbers := ddlbind.MapColumns(from, to)
	out := *def
	out.Table, out.Clustered, out.Replica, out.Invalid, out.Parent = to.OID, false, false, false, 0
	out.Keys, out.Include = slices.Clone(def.Keys), slices.Clone(def.Include)
	for i := range out.Keys {
		out.Keys[i].Column, out.Keys[i].Expr = numbers[out.Keys[i].Column], ddlbind.RemapExpr(out.Keys[i].Expr, numbers)
	}
	for i, n := range out.Include {
		out.Include[i] = numbers[n]
	}
	out.Predicate = ddlbind.RemapExpr(def.Predicate, numbers)
	return out
}
