package ddl

import (
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// indexStatistics binds SET STATISTICS on an index, whose columns may also be given by number.
func (t *alteration) indexStatistics(c *pg.AlterTableCmd) ([]logical.Action, error) {
	keys, n := t.rel.Index.Keys, c.Num
	if c.Name != "" {
		n = int32(slices.IndexFunc(keys, func(k desc.IndexKey) bool { return k.Name == c.Name })) + 1
		if n == 0 {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", c.Name, t.rel.Name)
		}
	}
	if int(n) > len(keys)+len(t.rel.Index.Include) {
		return nil, pgerr.Newf(pgerr.UndefinedColumn, "column number %d of relation \"%s\" does not exist", n, t.rel.Name)
	}
	if int(n) > len(keys) {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter statistics on included column \"%s\" of index \"%s\"",
			t.b.Catalog.Relation(t.rel.Index.Table).Columns[t.rel.Index.Include[int(n)-len(keys)-1]-1].Name, t.rel.Name)
	}
	if keys[n-1].Column != 0 {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter statistics on non-expression column \"%s\" of index \"%s\"", keys[n-1].Name, t.rel.Name).
			WithHint("Alter statistics on table column instead.")
	}
	return one(&logical.SetColumnOption{Column: int16(n), Statistics: statisticsTarget(c)}), nil
}

// indexOf finds an index of a table by its unqualified name.
func (b *Binder) indexOf(rel *desc.Relation, name string) (*desc.Relation, error) {
	x := b.Catalog.RelationNamed(rel.Schema, name)
	switch {
	case x == nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "index \"%s\" for table \"%s\" does not exist", name, rel.Name)
	case x.Index == nil:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index", name)
	case x.Index.Table != rel.OID:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index for table \"%s\"", name, rel.Name)
	}
	return x, nil
}

// Clusterable finds an index on which a table can be clustered.
func (b *Binder) Clusterable(rel *desc.Relation, name string) (types.OID, error) {
	x, err := b.indexOf(rel, name)
	switch {
	case err != nil:
		return 0, err
	case !access.Methods[x.Index.Method].Clusters:
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "cannot cluster on index \"%s\" because access method does not support clustering", name)
	case x.Index.Predicate != "":
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "cannot cluster on partial index \"%s\"", name)
	case x.Index.Invalid:
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "cannot cluster on invalid index \"%s\"", name)
	}
	return x.OID, nil
}

// usingIndex finds the index of ADD CONSTRAINT … USING INDEX.
func (t *alteration) usingIndex(k *pg.Constraint, c *logical.Constraint) error {
	b, at := t.b, k.Location
	x := b.Catalog.RelationNamed(t.rel.Schema, k.Indexname)
	if x == nil || x.Index == nil {
		return b.Errorf(at, pgerr.UndefinedObject, "index \"%s\" does not exist", k.Indexname)
	}
	// If the index belongs to another table, so does its constraint.
	if holder := b.Catalog.Relation(x.Index.Table); holder != nil {
		for i := range holder.Uniques {
			if holder.Uniques[i].Index == x.OID {
				return b.Errorf(at, pgerr.ObjectNotInPrerequisiteState, "index \"%s\" is already associated with a constraint", x.Name)
			}
		}
	}
	def := x.Index
	unfit := func(format string, args ...any) error {
		e := b.Errorf(at, pgerr.WrongObjectType, format, args...)
		pgerr.Of(e).WithDetail("Cannot create a primary key or unique constraint using such an index.")
		return e
	}
	expression := false
	for i := range def.Keys {
		expression = expression || def.Keys[i].Column == 0
	}
	switch {
	case def.Table != t.rel.OID:
		return b.Errorf(at, pgerr.ObjectNotInPrerequisiteState, "index \"%s\" does not belong to table \"%s\"", x.Name, t.rel.Name)
	case def.Invalid:
		return b.Errorf(at, pgerr.ObjectNotInPrerequisiteState, "index \"%s\" is not valid", x.Name)
	case !def.Unique:
		return unfit("\"%s\" is not a unique index", x.Name)
	case expression:
		return unfit("index \"%s\" contains expressions", x.Name)
	case def.Predicate != "":
		return unfit("\"%s\" is a partial index", x.Name)
	}
	c.Columns = nil
	for i, key := range def.Keys {
		col := t.rel.Columns[key.Column-1]
		if key.Desc || key.NullsFirst || key.Collation != t.b.OrderCollation(t.b.Catalog.Type(col.Type), col.Collation) || key.OpClassName != "" {
			return unfit("index \"%s\" column number %d does not have default sorting behavior", x.Name, i+1)
		}
		c.Columns = append(c.Columns, col.Name)
	}
	c.Index = x.OID
	if c.Kind == 'p' && def.NullsEqual {
		return b.rejectSince(compat.DistinctPrimaryKeys,
			pgerr.New(pgerr.InvalidTableDefinition, "primary keys cannot use NULLS NOT DISTINCT indexes"))
	}
	return nil
}
