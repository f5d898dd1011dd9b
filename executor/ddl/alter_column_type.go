package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/executor/backfill"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/types"
)

// runActions runs the actions of an ALTER TABLE. All type changes share one table rewrite after the last of them, so
// each USING expression reads the old row.
func (x alterDDL) runActions(oid types.OID, list []logical.Action, only bool) error {
	var before catalog.Snapshot
	var retyped []*logical.SetType
	for i, a := range list {
		if done, err := x.alterNotNull(x.Writer.Snapshot().Relation(oid), a, only); err != nil {
			return err
		} else if done {
			continue
		}
		a, err := asDropNotNull(x.Writer.Snapshot().Relation(oid), a)
		if err != nil {
			return err
		}
		s, retypes := a.(*logical.SetType)
		if retypes {
			if retyped == nil {
				before = x.Writer.Snapshot()
			}
			retyped = append(retyped, s)
		}
		if err := x.runRecursively(oid, a, only, false); err != nil {
			return err
		}
		sameRewrite := func(a logical.Action) bool {
			// Generated columns are computed from the converted values, so they need a second rewrite of their own.
			later, ok := a.(*logical.SetType)
			return ok && later.Generated == s.Generated
		}
		if !retypes || slices.ContainsFunc(list[i+1:], sameRewrite) {
			continue
		}
		root := before.Relation(oid)
		for _, old := range root.InheritanceTree(before) {
			if err := x.convertColumns(old, ddlbind.MapColumns(root, old), retyped); err != nil {
				return err
			}
			if only {
				break
			}
		}
		if err := x.indexes().validateRebuiltGlobals(before, oid); err != nil {
			return err
		}
		retyped = nil
	}
	return nil
}

// rewritesValues reports whether a type change has to convert the column's stored values.
func rewritesValues(c *desc.Column, a *logical.SetType) bool {
	return !a.InPlace && (a.Using != "" || c.Type != a.Type)
}

// convertColumns rewrites a table, or rebuilds its indexes, after some columns have changed type, and validates the
// affected CHECK constraints. old is the table before the change. numbers maps the column numbers of the actions to the
// table's.
func (x alterDDL) convertColumns(old *desc.Relation, numbers map[int16]int16, retyped []*logical.SetType) error {
	if old.Source != nil || old.Kind == desc.CompositeRel {
		return nil
	}
	values, changed, rekeyed := map[int16]string{}, map[int16]bool{}, map[int16]bool{}
	rewrites := false
	for _, a := range retyped {
		n := numbers[a.Column]
		c := &old.Columns[n-1]
		if rewritesValues(c, a) || c.Type != a.Type { // even if the values stay, expressions may now call other functions
			values[n], changed[n] = ddlbind.RemapExpr(a.Using, numbers), true
		}
		if rewrites = rewrites || rewritesValues(c, a); x.changesKeys(c, a) {
			changed[n], rekeyed[n] = true, true
		}
	}
	var err error
	switch now := x.Writer.Snapshot().Relation(old.OID); {
	case rewrites:
		err = x.backfill().Rewrite(old, now.Clone(), &backfill.Changes{Exprs: values}, nil)
	case now.Primary != 0 && hasKeyIn(x.Writer.Snapshot().Relation(now.Primary).Index, rekeyed):
		err = x.backfill().Rewrite(now, now.Clone(), nil, nil)
	default:
		err = x.reindexColumns(old.OID, changed, rekeyed)
	}
	if err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(old.OID)
	for i := range r.Checks {
		if k := &r.Checks[i]; !k.NotValid && slices.ContainsFunc(k.Columns, func(n int16) bool { return changed[n] || n == 0 && len(changed) > 0 }) {
			if err := x.backfill().ValidateCheck(r, k); err != nil {
				return err
			}
		}
	}
	return nil
}

// keyForms lists groups of types that share an index key encoding. Changing a column's type within a group, without
// converting its values, needs no index rebuild.
var keyForms = [][]types.OID{{types.OIDText, types.OIDVarchar}, {types.OIDCidr, types.OIDInet}, {types.OIDBit, types.OIDVarbit},
	{types.OIDTimestamp, types.OIDTimestamptz}}

// changesKeys reports whether a type change that keeps the stored values gives them other index keys.
func (x alterDDL) changesKeys(c *desc.Column, a *logical.SetType) bool {
	from, to := x.Writer.Snapshot().Type(c.Type).Root().OID, x.Writer.Snapshot().Type(a.Type).Root().OID
	return c.Collation != a.Collation || from != to &&
		!slices.ContainsFunc(keyForms, func(group []types.OID) bool { return slices.Contains(group, from) && slices.Contains(group, to) })
}

func hasKeyIn(def *desc.IndexDef, columns map[int16]bool) bool {
	return slices.ContainsFunc(def.Keys, func(k desc.IndexKey) bool { return columns[k.Column] })
}

// reindexColumns rebuilds the indexes that a type change without a table rewrite has made obsolete: those whose
// expressions or predicate mention one of columns, and those that have one of rekeyed as a key column.
func (x alterDDL) reindexColumns(table types.OID, columns, rekeyed map[int16]bool) error {
	snapshot := x.Writer.Snapshot()
	r := snapshot.Relation(table)
	if r.Partition != nil {
		return nil
	}
	mentions := func(stored string) bool {
		return slices.ContainsFunc(token.Columns(stored), func(n int16) bool { return columns[n] })
	}
	for _, oid := range r.Indexes {
		index := snapshot.Relation(oid)
		if index != nil && (hasKeyIn(index.Index, rekeyed) || mentions(index.Index.Predicate) ||
			slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool { return mentions(k.Expr) })) {
			if _, err := x.indexes().reindex(table, oid); err != nil {
				return err
			}
		}
	}
	return nil
}

// revalidateForeignKeys validates the foreign keys from and to the columns whose types have changed. was is the table
// before the actions.
func (x alterDDL) revalidateForeignKeys(was *desc.Relation, actions []logical.Action) error {
	changed, unequal := map[string]bool{}, map[string]bool{}
	for _, a := range actions {
		if a, ok := a.(*logical.SetType); ok && int(a.Column) <= len(was.Columns) {
			c := &was.Columns[a.Column-1]
			changed[c.Name] = changed[c.Name] || rewritesValues(c, a) || x.changesKeys(c, a) || x.dependsOnZone(c.Type) != x.dependsOnZone(a.Type)
			unequal[c.Name] = unequal[c.Name] || changed[c.Name] && !x.keepsEquality(c, a)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	family := map[types.OID]bool{}
	var referring []types.OID
	for _, r := range x.Writer.Snapshot().Relation(was.OID).InheritanceTree(x.Writer.Snapshot()) {
		family[r.OID], referring = true, append(append(referring, r.OID), r.References...)
	}
	touches := func(names map[string]bool, table types.OID, columns []int16) bool {
		return family[table] && slices.ContainsFunc(columns, func(n int16) bool { return names[x.Writer.Snapshot().Relation(table).Columns[n-1].Name] })
	}
	slices.Sort(referring)
	for _, from := range slices.Compact(referring) {
		for _, f := range x.Writer.Snapshot().Relation(from).ForeignKeys {
			if !f.Guard && (touches(changed, from, f.Columns) || touches(changed, f.Target, f.Keys)) {
				holds := x.foreignKeys().Online != nil && !touches(unequal, from, f.Columns) && !touches(unequal, f.Target, f.Keys)
				if err := x.revalidate(from, &f, holds); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// dependsOnZone reports whether a type is timestamptz, whose comparisons with other types depend on the time zone.
func (x alterDDL) dependsOnZone(typ types.OID) bool {
	return x.Writer.Snapshot().Type(typ).Root() == types.Timestamptz
}

// revalidate checks a foreign key of the table from after a column type has changed. The referencing and referenced
// types must still be comparable. All rows are checked too, unless holds says that they are known to satisfy the key.
func (x alterDDL) revalidate(from types.OID, f *desc.ForeignKey, holds bool) error {
	for _, oid := range []types.OID{from, f.Target} {
		if err := x.lock(oid, kv.AccessExclusive); err != nil {
			return err
		}
	}
	r, target := x.Writer.Snapshot().Relation(from), x.Writer.Snapshot().Relation(f.Target)
	if r == nil || target == nil {
		return catalog.ConcurrentUpdateError()
	}
	if err := x.foreignKeys().checkKeyTypesComparable(f, r, target); err != nil || f.NotValid || holds {
		return err
	}
	return x.foreignKeys().validateForeign(r, target, f)
}
