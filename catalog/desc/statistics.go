package desc

import "datapunk/types"

// Statistics is the result of ANALYZE for a relation (pg_statistic). VACUUM and index builds only count rows, and add no column
// statistics.
type Statistics struct {
	Relation types.OID            `json:"relation"`
	Rows     float64              `json:"rows"`
	Bytes    int64                `json:"bytes,omitempty"`   // size on disk at that time
	Emptied  bool                 `json:"emptied,omitempty"` // the relation has been emptied since, so Rows is outdated
	Columns  []ColumnStatistics   `json:"columns"`
	Extended []ExtendedStatistics `json:"extended,omitempty"`
	// Computed has the statistics of expressions.
	Computed []ComputedStatistics `json:"computed,omitempty"`
	// Said has the values that a superuser wrote into pg_class. They override the measured ones until the rows are counted
	// again.
	Said *Said `json:"said,omitempty"`
}

// Said has overriding values for reltuples and relpages.
type Said struct {
	Rows  float32 `json:"rows"`
	Pages int32   `json:"pages"`
	// Restored is set if they come from pg_restore_relation_stats. The planner then prefers the live row count, unless the
	// table is empty.
	Restored   bool  `json:"restored,omitempty"`
	AllVisible int32 `json:"allvisible,omitempty"`
}

// ComputedStatistics has the statistics of an expression. Of is an index, and Column the position of its key; or Of is a
// statistics object, and Column the expression's number in it.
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
	// Elements is a sorted array of the most common array elements or lexemes. ElementFrequencies has the fraction of rows that
	// contain each, then the minimum and maximum of those fractions and, for arrays, the fraction of rows with a null element.
	// ElementCounts is a histogram of the number of distinct elements in an array, followed by the average.
	Elements           []byte    `json:"elements,omitempty"`
	ElementFrequencies []float32 `json:"elementFrequencies,omitempty"`
	ElementCounts      []float32 `json:"elementCounts,omitempty"`
}

// Counted reports whether the relation's current rows have ever been counted. s may be nil.
func (s *Statistics) Counted() bool { return s != nil && !s.Emptied }

// Recounted returns a copy of the statistics with a new row count. s may be nil.
func (s *Statistics) Recounted(relation types.OID, rows float64) *Statistics {
	now := Statistics{Relation: relation}
	if s != nil {
		now = *s
	}
	now.Emptied, now.Rows, now.Said = false, rows, nil
	return &now
}

// ID returns the relation's OID in ClassStatistics.
func (s *Statistics) ID() ID { return ID{Class: ClassStatistics, OID: s.Relation} }

// Lookup returns an empty key: statistics are found by their relation.
func (s *Statistics) Lookup() Lookup { return Lookup{} }

// Needs returns an automatic dependency, so the statistics are dropped with the relation.
func (s *Statistics) Needs() []Need {
	return []Need{{On: ID{Class: ClassRelation, OID: s.Relation}, Kind: Automatic}}
}
