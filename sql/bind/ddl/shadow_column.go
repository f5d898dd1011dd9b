package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// definesShadow reports whether a new column with this name is a shadow column of an online schema migration.
func (b *Binder) definesShadow(name string) bool {
	if !desc.IsShadowName(name) {
		return false
	}
	for o := range b.Catalog.All(desc.ClassSchema) {
		if o.(*desc.Schema).IsMigrationHelper() {
			return true
		}
	}
	return false
}

// withoutShadows returns a relation as LIKE sees it: its shadow columns count as dropped, with their constraints and
// indexes. A member of a hierarchy keeps them, because a copy can only be attached if it has all columns.
func (b *Binder) withoutShadows(rel *desc.Relation) *desc.Relation {
	inHierarchy := rel.Partition != nil || len(rel.Parents)+len(rel.Children) > 0
	if inHierarchy || !slices.ContainsFunc(rel.Columns, func(c desc.Column) bool { return c.Shadow }) {
		return rel
	}
	rel = rel.Clone()
	for i := range rel.Columns {
		c := &rel.Columns[i]
		c.Dropped = c.Dropped || c.Shadow
	}
	rel.Checks = slices.DeleteFunc(rel.Checks, func(k desc.Check) bool { return usesDropped(rel, k.Columns) })
	rel.Indexes = slices.DeleteFunc(rel.Indexes, func(oid types.OID) bool { return b.indexUsesDropped(rel, oid) })
	rel.Uniques = slices.DeleteFunc(rel.Uniques, func(u desc.Unique) bool { return b.indexUsesDropped(rel, u.Index) })
	return rel
}

func (b *Binder) indexUsesDropped(rel *desc.Relation, oid types.OID) bool {
	x := b.Catalog.Relation(oid)
	return x != nil && (usesDropped(rel, x.Index.Include, x.Index.Predicate) ||
		slices.ContainsFunc(x.Index.Keys, func(k desc.IndexKey) bool { return usesDropped(rel, []int16{k.Column}, k.Expr) }))
}

func statisticsUseDropped(rel *desc.Relation, o *desc.StatisticsObject) bool {
	exprs := sliceutil.Map(o.Exprs, func(e desc.StatisticsExpr) string { return e.Expr })
	return usesDropped(rel, o.Columns, exprs...)
}

// usesDropped reports whether one of the columns is dropped, or one that the stored expressions refer to.
func usesDropped(rel *desc.Relation, columns []int16, exprs ...string) bool {
	columns = slices.Clone(columns)
	for _, e := range exprs {
		token.Renumber(e, func(n int16) int16 {
			columns = append(columns, n)
			return n
		})
	}
	return slices.ContainsFunc(columns, func(n int16) bool { return n > 0 && rel.Columns[n-1].Dropped })
}
