package fragment

import (
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Statistics holds the inputs for choosing the ranges of a Cut.
type Statistics struct {
	Catalog catalog.Snapshot
	Stats   func(types.OID) *stat.Table // returns nil for a table without statistics
	Read    map[types.OID]bool          // the partitions that the statement reads
	Env     *eval.Env
}

// leafTable is a table or a leaf partition, with its statistics.
type leafTable struct {
	*desc.Relation
	stats *stat.Table
}

// leafTables returns the leaf partitions of a table that the statement reads, largest first, and their total
// cardinality.
func (f *Statistics) leafTables(table *desc.Relation) (list []leafTable, rows float64) {
	for _, r := range table.InheritanceTree(f.Catalog) {
		if r.Partition != nil || r != table && !f.Read[r.OID] {
			continue
		}
		if known := f.Stats(r.OID); known != nil {
			list, rows = append(list, leafTable{r, known}), rows+known.Rows
			if last := len(list) - 1; known.Rows > list[0].stats.Rows {
				list[0], list[last] = list[last], list[0]
			}
		}
	}
	return list, rows
}

// rows returns the cardinality of a table according to its statistics.
func (f *Statistics) rows(table *logical.TableRef) float64 {
	_, rows := f.leafTables(table.Relation)
	return rows
}

// columnStats returns this partition's statistics for a column, given by its number in the parent table; the partition
// may number it differently. It returns nil unless they contain at least two values.
func (h leafTable) columnStats(table *desc.Relation, column int16) *stat.Column {
	number, _ := h.Column(table.Columns[column-1].Name)
	if stats := h.stats.Columns[number]; stats != nil && stats.B+stats.N > 1 {
		return stats
	}
	return nil
}

// minCorrelation is the correlation with storage order that a column needs to count as clustered. A range of its values
// then lies in a fraction of the table's segments, and a scan can skip the others.
const minCorrelation = 0.9

// isClustered reports whether a table is stored roughly in the order of a column, so that a range of its values can be
// read without scanning the other rows. For a partitioned table it judges by the largest partition.
func (f *Statistics) isClustered(table *desc.Relation, largest leafTable, col logical.Col) bool {
	if col.Number <= 0 || !hasOrder(col.Type, f.Env.Functions) {
		return false
	}
	stats := largest.columnStats(table, col.Number)
	if key := f.Catalog.Relation(largest.Primary); key != nil && stats != nil {
		number, _ := largest.Column(table.Columns[col.Number-1].Name)
		return number == key.Index.Keys[0].Column
	}
	return stats != nil && math.Abs(stats.Correlation) >= minCorrelation
}

// hasEnoughValues reports whether a column has enough distinct values for n ranges of similar size.
func (f *Statistics) hasEnoughValues(table *desc.Relation, largest leafTable, col logical.Col, n int) bool {
	if col.Number <= 0 || !hasOrder(col.Type, f.Env.Functions) {
		return false
	}
	stats := largest.columnStats(table, col.Number)
	return stats != nil && stats.DistinctOf(largest.stats.Rows) >= float64(2*n)
}

// bounds returns the n-1 split points that divide a column into n ranges with about equally many rows. It estimates
// them from the statistics, and counts only values that pass the query's predicates on that column.
func (f *Statistics) bounds(m divisibleRef, column *expr.Column, number int16, leaves []leafTable,
	n int) *vector.Vector {
	// Build a sample from the most common values and histogram bounds of the partitions, weighted by the number of rows
	// that each value represents. It is kept small enough to be filtered as one batch.
	sample, weights := vector.New(column.T, 1), []float64(nil)
	for i := 0; i < len(leaves); i += 1 + len(leaves)/vector.Size {
		h := leaves[i]
		stats := h.columnStats(m.Relation, number)
		if stats == nil {
			continue
		}
		room, others := max(vector.Size/len(leaves), 1), 1-stats.NullFraction
		common := min(stats.N, room-min(stats.B, (room+1)/2))
		taken := min(stats.B, room-common)
		sample.Grow(len(weights) + common + taken)
		for k := range common {
			sample.Set(len(weights), stats.Common, k)
			weights, others = append(weights, h.stats.Rows*stats.Frequencies[k]), others-stats.Frequencies[k]
		}
		for k := range taken {
			sample.Set(len(weights), stats.Bounds, (2*k+1)*stats.B/(2*taken))
			weights = append(weights, h.stats.Rows*max(others, 0)/float64(taken))
		}
	}
	rows := f.filterSample(m.in, column, &vector.Batch{Cols: []*vector.Vector{sample}, N: len(weights)}, n)
	compare := kernel.Comparer(column.T, 0)
	slices.SortFunc(rows, func(a, b int32) int { return compare(sample, int(a), sample, int(b)) })
	total := 0.0
	for _, r := range rows {
		total += weights[r]
	}
	// Walk the sorted sample up to each quantile. A sample value is taken to lie in the middle of the rows that it
	// represents, and integer bounds are interpolated between neighbouring values.
	bounds, below, at := vector.New(column.T, n), 0.0, 0
	for k := range n - 1 {
		goal := total * float64(k+1) / float64(n)
		for ; at < len(rows)-1 && below+weights[rows[at]]/2 < goal; at++ {
			below += weights[rows[at]]
		}
		bounds.Set(k, sample, int(rows[at]))
		if at == 0 {
			continue
		}
		before, next := rows[at-1], rows[at]
		beyond := (below + weights[next]/2 - goal) / ((weights[before] + weights[next]) / 2)
		switch column.T {
		case types.Int4:
			lower(&vector.Of[int32](bounds)[k], vector.Of[int32](sample)[before], beyond)
		case types.Int8:
			lower(&vector.Of[int64](bounds)[k], vector.Of[int64](sample)[before], beyond)
		}
	}
	return bounds
}

// lower interpolates a split point: it moves *bound the fraction part of the way down to the value smaller. It never
// reaches that value, so the split points stay in ascending order.
func lower[T int32 | int64](bound *T, smaller T, part float64) {
	if way := *bound - smaller; way > 0 && part > 0 {
		*bound -= T(float64(way) * min(part, 0.99))
	}
}

// filterSample returns the positions of the sample values that pass those of the query's predicates that reference only
// column. It ignores a predicate that would leave fewer than n values, too few to choose n ranges from.
func (f *Statistics) filterSample(q *logical.Query, column *expr.Column, values *vector.Batch, n int) []int32 {
	rows := slices.Clone(values.Selection(nil))
	for _, cond := range expr.Conjuncts(q.Where) {
		own := func(id expr.ColumnID) bool { return id == column.ID }
		if !expr.Mentions(cond, own) || expr.Mentions(cond, func(id expr.ColumnID) bool { return !own(id) }) ||
			expr.HasSubquery(cond) {
			continue
		}
		test, err := eval.Compile(cond, eval.Layout{column.ID: 0}, f.Env)
		if err != nil {
			continue
		}
		if left, err := eval.Filter([]*eval.Eval{test}, values, rows, nil); err == nil && len(left) >= n {
			// A predicate that raises an error is ignored too. The fragment reports the error when it runs.
			rows = slices.Clone(left)
		}
	}
	return rows
}
