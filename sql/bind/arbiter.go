package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/proof"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// wanted is one element of an ON CONFLICT target.
type wanted struct {
	logical.ConflictKey
	column int16 // 0: an expression
}

// arbiters infers the unique indexes of an ON CONFLICT target: those whose keys are its elements in any order, and whose
// predicate its WHERE clause implies.
func (b *Binder) arbiters(s *scope, insert *pg.InsertStmt, change *logical.Change) error {
	n, rel, c := insert.OnConflictClause.Infer, written(s.q, change.Table), change.Conflict
	if n.Conname != "" {
		for i := range rel.Uniques {
			if u := &rel.Uniques[i]; u.Name == n.Conname {
				if u.Operators != nil && c.Update {
					return pgerr.New(pgerr.WrongObjectType, "ON CONFLICT DO UPDATE not supported with exclusion constraints")
				}
				c.Indexes, c.Constraint = []types.OID{u.Index}, u.Name
				for _, column := range u.Columns {
					if column != 0 {
						needWritten(s.q, column, desc.Select)
					}
				}
				return nil
			}
		}
		return pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" for table \"%s\" does not exist", n.Conname, rel.Name)
	}
	row := &scope{parent: s.parent, q: s.q, ctes: s.ctes, items: []*source{b.targetSource(s, change.Table, insert.Relation)}}
	b.inferring = true
	defer func() { b.inferring = false }()
	var list []wanted
	for _, e := range n.IndexElems {
		w, err := b.wanted(row, change.Table, e.GetIndexElem(), n.Location)
		if err != nil {
			return err
		}
		list, c.Keys = append(list, w), append(c.Keys, w.ConflictKey)
	}
	given, err := b.where(row, n.WhereClause)
	if err != nil {
		return err
	}
	c.Given = given
	for _, oid := range rel.Indexes {
		index := b.Catalog.Relation(oid)
		if index == nil || !index.Index.Unique || index.Index.Invalid {
			continue
		}
		ok, err := b.meant(index.Index, list, change.Table)
		if err != nil {
			return err
		}
		if ok && index.Index.Predicate != "" {
			predicate, err := b.Stored(index.Index.Predicate, logical.ColumnsFor(index.Index.Predicate, change.Table.Relation, change.Table.Cols))
			if err != nil {
				return err
			}
			ok = proof.Implies(b.Functions.Operator, expr.Conjuncts(given), predicate)
			if !ok && given != nil && expr.HasParam(given) {
				c.Perhaps = append(c.Perhaps, logical.PartialIndex{Index: oid, Predicate: predicate})
			}
		}
		if ok {
			c.Indexes = append(c.Indexes, oid)
		}
	}
	return nil
}

// wanted binds one element of an ON CONFLICT target.
func (b *Binder) wanted(row *scope, t *logical.TableRef, n *pg.IndexElem, location int32) (w wanted, err error) {
	switch {
	case n.Ordering != pg.SortByDir_SORTBY_DEFAULT:
		return w, b.Errorf(location, pgerr.InvalidColumnReference, "ASC/DESC is not allowed in ON CONFLICT clause")
	case n.NullsOrdering != pg.SortByNulls_SORTBY_NULLS_DEFAULT:
		return w, b.Errorf(location, pgerr.InvalidColumnReference, "NULLS FIRST/LAST is not allowed in ON CONFLICT clause")
	}
	if n.Expr != nil {
		row.q.clause = InIndexExpr
		w.Expr, err = b.expr(row, n.Expr)
	} else if w.Expr, err = b.column(row, n.Name, location); err == nil && w.Expr == nil {
		err = b.missingColumn(row, "", n.Name, location)
	}
	if err != nil {
		return w, err
	}
	if c, ok := w.Expr.(*expr.Column); ok {
		if i := slices.IndexFunc(t.Cols, func(col logical.Col) bool { return col.ID == c.ID }); i >= 0 {
			w.column = t.Cols[i].Number
		}
	}
	if n.Collation != nil {
		if w.Collation, err = b.Collation(Names(n.Collation), location); err != nil {
			return w, err
		}
	}
	if len(n.Opclass) > 0 {
		w.Class = Names(n.Opclass)[len(n.Opclass)-1]
		if _, err := b.LookupOperatorFamily(pg.ObjectType_OBJECT_OPCLASS, "btree", Names(n.Opclass)); err != nil {
			return w, err
		}
	}
	return w, nil
}

// meant reports whether an index's keys are exactly the elements of the conflict target.
func (b *Binder) meant(def *desc.IndexDef, list []wanted, t *logical.TableRef) (bool, error) {
	found := make([]bool, len(list))
	for i := range def.Keys {
		k := &def.Keys[i]
		var key expr.Expr
		if k.Column == 0 {
			var err error
			if key, err = b.Stored(k.Expr, logical.ColumnsFor(k.Expr, t.Relation, t.Cols)); err != nil {
				return false, err
			}
		}
		any := false
		for j, w := range list {
			if k.Column != w.column || k.Column == 0 && !expr.Equal(key, w.Expr) || w.Collation != 0 && w.Collation != k.Collation {
				continue
			}
			if w.Class != "" && w.Class != k.OpClassName {
				if class, usual, _ := system.NamedClass(system.AccessMethod(def.Method), b.Catalog.Type(k.Type), w.Class); class == 0 || !usual || k.OpClassName != "" {
					continue
				}
			}
			any, found[j] = true, true
		}
		if !any {
			return false, nil
		}
	}
	return !slices.Contains(found, false), nil
}
