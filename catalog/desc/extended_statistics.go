package desc

import (
	"slices"

	"datapunk/catalog/token"
	"datapunk/types"
)

// StatisticsObject is an extended statistics object (pg_statistic_ext). It asks ANALYZE to measure correlations between a
// table's columns.
type StatisticsObject struct {
	Placed
	Relation types.OID `json:"relation"`
	Columns  []int16   `json:"columns"` // in ascending order
	// Exprs are the expressions. They have the column numbers -1, -2 and so on.
	Exprs  []StatisticsExpr `json:"exprs,omitempty"`
	Kinds  string           `json:"kinds"` // letters: d ndistinct, f dependencies, m mcv, e per-expression statistics
	Target *int32           `json:"target,omitempty"`
}

// StatisticsExpr is an expression for which ANALYZE gathers statistics as if it were a column.
type StatisticsExpr struct {
	Expr      string    `json:"expr"` // stored expression
	Type      types.OID `json:"type"`
	Collation types.OID `json:"collation,omitempty"`
}

// Numbers returns the numbers of the columns, followed by those of the expressions.
func (o *StatisticsObject) Numbers() []int16 {
	list := slices.Clone(o.Columns)
	for i := range o.Exprs {
		list = append(list, int16(-1-i))
	}
	return list
}

// ID implements Object.
func (o *StatisticsObject) ID() ID { return ID{Class: ClassStatisticsObject, OID: o.OID} }

// Lookup returns the name in its schema.
func (o *StatisticsObject) Lookup() Lookup { return o.lookup(ClassStatisticsObject) }

// Duplicate returns a mutable copy, which shares its lists with the original.
func (o *StatisticsObject) Duplicate() PlacedObject {
	return new(*o)
}

// Needs returns the schema and the columns. Dropping any of the columns drops the object.
func (o *StatisticsObject) Needs() []Need {
	needs := []Need{o.needsSchema()}
	columns := slices.Clone(o.Columns)
	for _, e := range o.Exprs {
		columns = append(columns, token.Columns(e.Expr)...)
		needs = appendParts(needs, e.Expr)
	}
	if len(o.Columns) == 0 {
		columns = append(columns, 0) // an expression may reference no column
	}
	slices.Sort(columns)
	for _, c := range slices.Compact(columns) {
		needs = append(needs, Need{On: ID{Class: ClassRelation, OID: o.Relation, Sub: c}, Kind: Automatic})
	}
	return needs
}

// ExtendedStatistics is the data that ANALYZE has computed for a StatisticsObject (pg_statistic_ext_data).
type ExtendedStatistics struct {
	Object       types.OID    `json:"object"`
	Columns      []int16      `json:"columns"`
	Distinct     []Together   `json:"distinct,omitempty"`     // number of distinct combinations
	Dependencies []Together   `json:"dependencies,omitempty"` // degree to which the others determine the last column, 0 to 1
	Common       *CommonLists `json:"common,omitempty"`
}

// Together is a statistic of a group of columns.
type Together struct {
	Columns []int16 `json:"columns"`
	Value   float64 `json:"value"`
}

// CommonLists is a multivariate MCV list. Values has one array (types/array) for each column, whose element i belongs to
// combination i.
type CommonLists struct {
	Values      [][]byte  `json:"values"`
	Frequencies []float64 `json:"frequencies"`
	Base        []float64 `json:"base"` // the frequencies there would be if the columns were independent
}
