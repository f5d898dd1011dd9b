package costsize

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/internal/sliceutil"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Lookup returns the recorded statistics of one of the statement's columns. It is an estimate.Lookup.
func (es *Estimator) Lookup(id expr.ColumnID) (estimate.Column, bool) {
	c, ok := es.Columns[id]
	return c, ok
}

// DescribeCTE records the statistics of a materialized CTE's columns for one of its references.
func (es *Estimator) DescribeCTE(f *logical.CTERef, root plan.Node) {
	for i, c := range f.Cols {
		if k := es.Columns[root.Output()[i].ID]; k.Stats != nil {
			k = estimate.ForResult(k, root.Estimate().Rows, es.Lookup)
			k.Of, k.ID = f, c.ID
			es.Columns[c.ID] = k
		}
	}
}

// CopyStats records that the column id, which is computed as e, has the same statistics as e. It does nothing unless e
// is a plain column.
func (es *Estimator) CopyStats(e expr.Expr, id expr.ColumnID) {
	if c, ok := e.(*expr.Column); ok {
		if k, known := es.Columns[c.ID]; known {
			es.Columns[id] = k
		}
	}
}

// defaultCatalogStats returns made-up statistics for a column of a system catalog that has none, or nil. They reflect a
// typical schema: there are few object kinds and schemas, names are nearly unique, and few entries of pg_attribute are
// dropped or system columns.
func defaultCatalogStats(c logical.Col) *stat.Column {
	distinct := 0.0
	switch {
	case c.Name == "attisdropped":
		return &stat.Column{Distinct: 2, Width: 1, Common: vector.Value(types.BoolType, false),
			Frequencies: []float64{0.99}, N: 1}
	case c.Name == "attnum":
		return &stat.Column{Distinct: 20, Width: 2, Common: vector.Value(types.Int2, int16(1)),
			Frequencies: []float64{0.1}, N: 1, Bounds: attnumBounds, B: 2}
	case c.Name == "conparentid": // which is 0 except in partitions
		return &stat.Column{Distinct: 200, Width: 4, Common: vector.Value(types.Oid, int64(0)), Frequencies: []float64{0.9}, N: 1}
	case c.Name == "relname", c.Name == "conname", c.Name == "typname":
		distinct = -0.9
	case c.Type == types.Char:
		distinct = 4
	case c.Type == types.BoolType:
		distinct = 2
	case strings.HasSuffix(c.Name, "namespace"):
		distinct = 2
	case strings.HasSuffix(c.Name, "relid"):
		distinct = -0.2
	default:
		return nil
	}
	return &stat.Column{Distinct: distinct, Width: float64(c.Type.Len)}
}

// attnumBounds is the made-up histogram for pg_attribute.attnum, in which system columns have negative numbers.
var attnumBounds = func() *vector.Vector {
	v := vector.New(types.Int2, 2)
	copy(vector.Of[int16](v), []int16{-2, 20})
	return v
}()

// DescribeTable records the statistics of a table's columns, and the predicates under which the table is read.
func (es *Estimator) DescribeTable(f *logical.TableRef, conds []expr.Expr) {
	rows := es.TableRows(f.Relation)
	t := es.Stats.Table(f.Relation.OID)
	unique := make([]int16, 0, 8)
	var keys [][]int16
	for _, oid := range es.IndexesOf(f.Relation) {
		x := es.Catalog.Relation(oid)
		if x == nil || !x.Index.Unique || x.Index.Invalid || x.Index.Predicate != "" {
			continue
		}
		if len(x.Index.Keys) == 1 {
			unique = append(unique, x.Index.Keys[0].Column)
			continue
		}
		columns := sliceutil.Map(x.Index.Keys, func(k desc.IndexKey) int16 { return k.Column })
		if !slices.Contains(columns, 0) { // an expression
			keys = append(keys, columns)
		}
	}
	given := es.substituteParams(conds)
	for _, c := range f.Cols {
		if c.Number < 0 && !es.Needed[c.ID] {
			// Skip unreferenced system columns to save time: many tables have fewer ordinary columns than these.
			continue
		}
		k := estimate.Column{Rows: rows, Unique: c.Number == -1 || c.Number > 0 && slices.Contains(unique, c.Number),
			Keys: keys, Table: t, Of: f, Number: c.Number, Env: es.Opts.Env, Predicates: given, ID: c.ID}
		if t != nil && c.Number > 0 {
			k.Stats = t.Columns[c.Number]
		}
		if t == nil && f.Relation.OID < desc.FirstUser {
			k.Stats = defaultCatalogStats(c)
		}
		if k.Unique && len(conds) > 0 && es.isPrimaryKey(f, c) {
			k.Meets = es.commonKeyTester(f, given)
		}
		es.Columns[c.ID] = k
	}
	es.weigh(conds, given) // only now, since it looks at the columns
	es.describeExpressions(f, estimate.Column{Rows: rows, Table: t, Of: f, Env: es.Opts.Env})
}
