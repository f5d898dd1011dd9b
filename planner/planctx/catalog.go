package planctx

import (
	"math"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// whatIfCatalog is a catalog that has hypothetical indexes. Its plans must not be executed.
type whatIfCatalog interface {
	IndexesOf(table types.OID) []types.OID
}

// IndexesOf returns the indexes by which a table might be read.
func (ctx *Context) IndexesOf(table *desc.Relation) []types.OID {
	if c, ok := ctx.Catalog.(whatIfCatalog); ok {
		return c.IndexesOf(table.OID)
	}
	return table.Indexes
}

// visible reports whether the planner may use an index. An index is invisible if Options.Hidden says so, or if it has
// the storage parameter datapunk.visible = false. The index of a partition inherits that parameter from its parent
// index, unless it sets the parameter itself.
func (ctx *Context) visible(index *desc.Relation) bool {
	switch {
	case index != nil && ctx.Opts.Hidden != nil && ctx.Opts.Hidden(index):
		return false
	case index == nil || ctx.Opts.UseInvisible || index.Index.Primary ||
		slices.Contains(index.Options, "datapunk.visible=true"):
		return true
	case slices.Contains(index.Options, "datapunk.visible=false"):
		return false
	}
	return index.Index.Parent == 0 || ctx.visible(ctx.Catalog.Relation(index.Index.Parent))
}

// Fold evaluates constant subexpressions.
func (ctx *Context) Fold(e expr.Expr) expr.Expr { return rewrite.Fold(ctx.Opts.Env, e) }

// SystemRows reports whether a relation is a system catalog, whose rows are computed on demand and not stored. If so,
// it also returns the estimated number of rows.
func (ctx *Context) SystemRows(rel *desc.Relation) (float64, bool) {
	if ctx.Opts.System == nil {
		return 0, false
	}
	return ctx.Opts.System(rel)
}

// TableRows estimates the current cardinality of a table. It is at least 1.
func (ctx *Context) TableRows(rel *desc.Relation) float64 {
	if rows, ok := ctx.SystemRows(rel); ok {
		return rows
	}
	if rel.Source != nil {
		return max(ctx.openForeign(rel).Estimate.Rows, 1)
	}
	rows := ctx.Stats.Rows(rel.OID)
	if rows <= 0 {
		if t := ctx.Stats.Table(rel.OID); t != nil {
			rows = t.Rows
		}
	}
	return math.Max(rows, 1)
}

// UniqueKeys returns the column numbers of a table's unique indexes, except partial, deferrable and expression indexes.
func (ctx *Context) UniqueKeys(f *logical.TableRef) (keys [][]int16) {
	if len(f.Relation.Children) > 0 && !f.Only {
		return nil
	}
	for _, oid := range ctx.IndexesOf(f.Relation) {
		x := ctx.Catalog.Relation(oid)
		if x == nil || !x.Index.Unique || !x.Index.Immediate || x.Index.Invalid || x.Index.Predicate != "" {
			continue
		}
		if slices.ContainsFunc(x.Index.Keys, func(k desc.IndexKey) bool { return k.As != 0 || k.Function != 0 }) {
			// Skip an index with a special operator class, which may distinguish values that the column's type
			// considers equal. It would not prove that the column is unique.
			continue
		}
		columns := sliceutil.Map(x.Index.Keys, func(k desc.IndexKey) int16 { return k.Column })
		if !slices.Contains(columns, 0) { // an expression
			keys = append(keys, columns)
		}
	}
	return keys
}

// IsColumnar reports whether a sequential scan of a table reads its columnar storage (column segments) instead of its
// rows. The target of a modification is always read by row.
func (ctx *Context) IsColumnar(f *logical.TableRef) bool {
	return ctx.Opts.Columnar != nil && (!f.Target || f == ctx.NarrowTarget) && ctx.Opts.Columnar(f.Relation)
}

// Usable reports whether an index is valid and visible, and has entries for all rows of the snapshot.
func (ctx *Context) Usable(index *desc.Relation) bool {
	return index != nil && !index.Index.Invalid && !index.Index.Unused && index.Since <= ctx.Opts.Snapshot &&
		ctx.visible(index) &&
		!slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool { return k.As != 0 }) // As changes the order
}

// Operator returns the operator with the given OID, or nil.
func (ctx *Context) Operator(oid types.OID) *function.Operator {
	if ctx.Opts.Env == nil || ctx.Opts.Env.Functions == nil {
		return nil
	}
	return ctx.Opts.Env.Functions.Operator(oid)
}
