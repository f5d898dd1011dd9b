package desc

import (
	"slices"

	"datapunk/catalog/token"
	"datapunk/types"
)

// StatisticsObject is what CREATE STATISTICS asks ANALYZE for (pg_statistic_ext): how columns
// of a table go together.
type StatisticsObject struct {
	Placed
	Relation types.OID `json:"relation"`
	Columns  []int16   `json:"columns"` // in ascending order
	// Exprs have the numbers -1, -2 and so on among the columns.
	Exprs  []StatisticsExpr `json:"exprs,omitempty"`
	Kinds  string           `json:"kinds"` // of d ndistinct, f dependencies, m mcv, e each expression by itself
	Target *int32           `json:"target,omitempty"`
}

// StatisticsExpr is an expression of which statistics are gathered as of a column.
type StatisticsExpr struct {
	Expr      string    `json:"expr"` // stored
	Type      types.OID `json:"type"`
	Collation types.OID `json:"collation,omitempty"`
}

// Numbers are those of the columns, and then of the expressions.
func (o *StatisticsObject) Numbers() []int16 {
	list := slices.Clone(o.Columns)
	for i := range o.Exprs {
		list = append(list, int16(-1-i))
	}
	return list
}

// ID names the object.
func (o *StatisticsObject) ID() ID { return ID{Class: ClassStatisticsObject, OID: o.OID} }

// Lookup is the name in its schema.
func (o *StatisticsObject) Lookup() Lookup { return o.lookup(ClassStatisticsObject) }

// Duplicate makes a descriptor that may be changed, but for its lists.
func (o *StatisticsObject) Duplicate() PlacedObject {
	c := *o
	return &c
}

// Needs lists the schema, and the columns, with any of which the object goes.
func (o *StatisticsObject) Needs() []Need {
	needs := []Need{o.needsSchema()}
	columns := slices.Clone(o.Columns)
	for _, e := range o.Exprs {
		columns = append(columns, token.Columns(e.Expr)...)
		needs = appendParts(needs, e.Expr)
	}
	if len(o.Columns) == 0 {
		columns = append(columns, 0) // an expression may mention none
	}
	slices.Sort(columns)
	for _, c := range slices.Compact(columns) {
		needs = append(needs, Need{On: ID{Class: ClassRelation, OID: o.Relation, Sub: c}, Kind: Automatic})
	}
	return needs
}

// ExtendedStatistics is what ANALYZE found for a StatisticsObject (pg_statistic_ext_data).
type ExtendedStatistics struct {
	Object       types.OID    `json:"object"`
	Columns      []int16      `json:"columns"`
	Distinct     []Together   `json:"distinct,omitempty"`     // how many values columns have together
	Dependencies []Together   `json:"dependencies,omitempty"` // how far the last column follows from the others, 0 to 1
	Common       *CommonLists `json:"common,omitempty"`
}

// Together is a number about several columns.
type Together struct {
	Columns []int16 `json:"columns"`
	Value   float64 `json:"value"`
}

// CommonLists are the most common combinations of values: for each column an array
// (types/array) of its type with one element for each combination.
type CommonLists struct {
	Values      [][]byte  `json:"values"`
	Frequencies []float64 `json:"frequencies"`
	Base        []float64 `json:"base"` // the frequencies there would be if the columns were independent
}
