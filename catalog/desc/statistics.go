package desc

import "datapunk/types"

// Statistics is what ANALYZE found out about a relation (pg_statistic). Without columns, they are of a
// VACUUM or the building of an index, which only count rows.
type Statistics struct {
	Relation types.OID            `json:"relation"`
	Rows     float64              `json:"rows"`
	Bytes    int64                `json:"bytes,omitempty"`   // on disk then
	Emptied  bool                 `json:"emptied,omitempty"` // since then: the rows are others
	Columns  []ColumnStatistics   `json:"columns"`
	Extended []ExtendedStatistics `json:"extended,omitempty"`
	// Computed are those of expressions.
	Computed []ComputedStatistics `json:"computed,omitempty"`
	// Said is what a superuser wrote into pg_class, which goes before what there is until the relation is counted again.
	Said *Said `json:"said,omitempty"`
}

// Said are reltuples and relpages.
type Said struct {
	Rows  float32 `json:"rows"`
	Pages int32   `json:"pages"`
	// Restored: they come from pg_restore_relation_stats, and the planner prefers the live row count of a table that has rows.
	Restored   bool  `json:"restored,omitempty"`
	AllVisible int32 `json:"allvisible,omitempty"`
}

// ComputedStatistics are of an expression, as if it were a column: of a key of an index, whose place is
// Column, or of a statistics object, whose number for it is Column.
type ComputedStatistics struct {
	Of types.OID `json:"of"`
	ColumnStatistics
}

// ColumnStatistics is one row of pg_statistic. Common and Bounds are arrays
// (types/array) of the column's type; nil where there are none.
type ColumnStatistics struct {
	Column       int16     `json:"column"`
	NullFraction float64   `json:"nulls"`
	Width        float64   `json:"width"`
	Distinct     float64   `json:"distinct"`
	Common       []byte    `json:"common,omitempty"`
	Frequencies  []float64 `json:"frequencies,omitempty"`
	Bounds       []byte    `json:"bounds,omitempty"`
	Correlation  *float64  `json:"correlation,omitempty"`
	// Elements are the most common elements of arrays, or words of documents, in order, as an array. ElementFrequencies are the
	// share of rows that has each, then the least and the greatest of these, and for arrays that of rows with a null among
	// their elements. ElementCounts are bounds of how many different elements arrays have, then the average.
	Elements           []byte    `json:"elements,omitempty"`
	ElementFrequencies []float32 `json:"elementFrequencies,omitempty"`
	ElementCounts      []float32 `json:"elementCounts,omitempty"`
}

// Counted tells whether the rows that the relation has were ever counted. s may be nil.
func (s *Statistics) Counted() bool { return s != nil && !s.Emptied }

// Recounted are the statistics of a relation after its rows alone were counted. s may be nil.
func (s *Statistics) Recounted(relation types.OID, rows float64) *Statistics {
	now := Statistics{Relation: relation}
	if s != nil {
		now = *s
	}
	now.Emptied, now.Rows, now.Said = false, rows, nil
	return &now
}

// ID is the relation's OID in a class of its own.
func (s *Statistics) ID() ID { return ID{Class: ClassStatistics, OID: s.Relation} }

// Lookup is empty: statistics are found by their relation.
func (s *Statistics) Lookup() Lookup { return Lookup{} }

// Needs makes the statistics vanish with the relation.
func (s *Statistics) Needs() []Need {
	return []Need{{On: ID{Class: ClassRelation, OID: s.Relation}, Kind: Automatic}}
}
