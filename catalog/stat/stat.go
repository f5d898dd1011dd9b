// Package stat defines the table statistics that ANALYZE computes. The planner bases its estimates on them, and pg_stats shows
// them (PostgreSQL manual, 53.51 and 76.1).
package stat

import (
	"sync"

	"datapunk/types"
	"datapunk/types/vector"
)

// Table is the statistics of one table.
type Table struct {
	Rows    float64           // at the last ANALYZE
	Bytes   float64           // on disk
	Columns map[int16]*Column // by column number
	// Extended has the multivariate statistics.
	Extended []*Extended
	// Computed are expressions, which Extended has under their numbers.
	Computed []*Expression
}

// Expression is the statistics of an expression over a table's columns.
type Expression struct {
	Text   string // stored
	Number int16  // below 0
	*Column
}

// Extended is the statistics of one statistics object.
type Extended struct {
	Columns      []int16
	Distinct     []Together // the number of distinct combinations
	Dependencies []Together // the degree to which the others determine the last column, 0 to 1
	// Common are the most common combinations of values, by column, with the share of rows
	// that each has, and the one that it would have if the columns were independent.
	Common            []*vector.Vector
	Frequencies, Base []float64
}

// Together is a number about several columns.
type Together struct {
	Columns []int16
	Value   float64
}

// Column is the statistics of one column.
type Column struct {
	NullFraction float64
	Width        float64 // average bytes of a value
	// Distinct is the number of distinct values; negative: minus their share of
	// the rows, for columns that grow with the table.
	Distinct float64
	// Common are the most common values, with the share of rows that each has.
	Common      *vector.Vector
	Frequencies []float64
	// Bounds cut the other values, in order, into parts of equal size.
	Bounds    *vector.Vector
	Collation types.OID // of that order
	// Correlation of the values' order with that of the rows, -1 to 1.
	Correlation float64
	N           int // values in Common
	B           int // values in Bounds
	// Elements has the statistics of array elements or lexemes, or is nil.
	Elements *Elements
	// Keyed lets the planner cache, by table OID, the rows of other tables whose keys are the most common values. It may be
	// nil.
	Keyed *sync.Map
}

// MostKeyed is the number of most common values for which Keyed has rows.
const MostKeyed = min(100, vector.Size)

// Elements has the fraction of a column's rows that contain each element, by the element's key (planner/estimate.ElementKey).
type Elements struct {
	Shares map[string]float64 // of the most common ones
	Least  float64            // of these
	Counts []float32          // a histogram of the number of distinct elements in an array, then the average
}

// DistinctOf returns the number of distinct values in a table with the given number of rows.
func (c *Column) DistinctOf(rows float64) float64 {
	if c.Distinct < 0 {
		return max(1, -c.Distinct*rows)
	}
	return max(1, c.Distinct)
}

// Source answers for tables; nil means that nothing is known.
type Source interface {
	// Table returns the statistics of the last ANALYZE, or nil.
	Table(types.OID) *Table
	// Rows is the live number of rows, counted as transactions commit.
	Rows(types.OID) float64
}
