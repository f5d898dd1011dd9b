package share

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

// Facts are what cuts are chosen by.
type Facts struct {
	Catalog catalog.Snapshot
	Stats   func(types.OID) *stat.Table // nil for a table without any
	Read    map[types.OID]bool          // the partitions that the statement reads
	Env     *eval.Env
}

// holder is a table or a partition that has rows of a mention, and statistics of them.
type holder struct {
	*desc.Relation
	stats *stat.Table
}

// holders are those of a table, the largest first.
func (f *Facts) holders(table *desc.Relation) (list []holder, rows float64) {
	for _, r := range table.Family(f.Catalog) {
		if r.Partition != nil || r != table && !f.Read[r.OID] {
			continue
		}
		if known := f.Stats(r.OID); known != nil {
			list, rows = append(list, holder{r, known}), rows+known.Rows
			if last := len(list) - 1; known.Rows > list[0].stats.Rows {
				list[0], list[last] = list[last], list[0]
			}
		}
	}
	return list, rows
}

// rows is how many a table has, as far as its statistics say.
func (f *Facts) rows(table *logical.TableRef) float64 {
	_, rows := f.holders(table.Relation)
	return rows
}

// about gives what is known of the holder's values in a column of its table, or nil if no two of them are known.
func (h holder) about(table *desc.Relation, column int16) *stat.Column {
	number, _ := h.Column(table.Columns[column-1].Name)
	if about := h.stats.Columns[number]; about != nil && about.B+about.N > 1 {
		return about
	}
	return nil
}

// inOrder is how far a column has to follow the order of the rows, so that a range of it is a part of the table's segments.
const inOrder = 0.9

// cuttable tells whether a range of a column can be read without the other rows, by the looks of the largest holder.
func (f *Facts) cuttable(table *desc.Relation, largest holder, col logical.Col) bool {
	if col.Number <= 0 || !hasOrder(col.Type, f.Env.Functions) {
		return false
	}
	about := largest.about(table, col.Number)
	if key := f.Catalog.Relation(largest.Primary); key != nil && about != nil {
		number, _ := largest.Column(table.Columns[col.Number-1].Name)
		return number == key.Index.Keys[0].Column
	}
	return about != nil && math.Abs(about.Correlation) >= inOrder
}

// varied tells whether a column has enough different values for n ranges of about one size.
func (f *Facts) varied(table *desc.Relation, largest holder, col logical.Col, n int) bool {
	if col.Number <= 0 || !hasOrder(col.Type, f.Env.Functions) {
		return false
	}
	about := largest.about(table, col.Number)
	return about != nil && about.DistinctOf(largest.stats.Rows) >= float64(2*n)
}

// bounds gives n-1 values between which a column has about equal shares of the rows that a query wants of its values.
func (f *Facts) bounds(m mention, column *expr.Column, number int16, holders []holder, n int) *vector.Vector {
	// Each value of the sample stands for so many rows. The sample is one batch.
	sample, weights := vector.New(column.T, 1), []float64(nil)
	for i := 0; i < len(holders); i += 1 + len(holders)/vector.Size {
		h := holders[i]
		about := h.about(m.Relation, number)
		if about == nil {
			continue
		}
		room, others := max(vector.Size/len(holders), 1), 1-about.NullFraction
		common := min(about.N, room-min(about.B, (room+1)/2))
		taken := min(about.B, room-common)
		sample.Grow(len(weights) + common + taken)
		for k := range common {
			sample.Set(len(weights), about.Common, k)
			weights, others = append(weights, h.stats.Rows*about.Frequencies[k]), others-about.Frequencies[k]
		}
		for k := range taken {
			sample.Set(len(weights), about.Bounds, (2*k+1)*about.B/(2*taken))
			weights = append(weights, h.stats.Rows*max(others, 0)/float64(taken))
		}
	}
	rows := f.wanted(m.in, column, &vector.Batch{Cols: []*vector.Vector{sample}, N: len(weights)}, n)
	compare := kernel.Comparer(column.T, 0)
	slices.SortFunc(rows, func(a, b int32) int { return compare(sample, int(a), sample, int(b)) })
	total := 0.0
	for _, r := range rows {
		total += weights[r]
	}
	bounds, below, at := vector.New(column.T, n), 0.0, 0 // a value stands in the middle of its rows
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

// lower moves a bound by a part of the way to a smaller value. It never gets as far as that, so the bounds go on rising.
func lower[T int32 | int64](bound *T, smaller T, part float64) {
	if way := *bound - smaller; way > 0 && part > 0 {
		*bound -= T(float64(way) * min(part, 0.99))
	}
}

// wanted are the values of a column that meet a query's conditions on that column alone, as long as some are left for n ranges.
func (f *Facts) wanted(q *logical.Query, column *expr.Column, values *vector.Batch, n int) []int32 {
	rows := slices.Clone(values.Selection(nil))
	for _, cond := range expr.Conjuncts(q.Where) {
		own := func(id expr.ColumnID) bool { return id == column.ID }
		if !expr.Mentions(cond, own) || expr.Mentions(cond, func(id expr.ColumnID) bool { return !own(id) }) || expr.HasSubquery(cond) {
			continue
		}
		test, err := eval.Compile(cond, eval.Layout{column.ID: 0}, f.Env)
		if err != nil {
			continue
		}
		if left, err := eval.Filter([]*eval.Eval{test}, values, rows, nil); err == nil && len(left) >= n { // an error is the share's to raise
			rows = slices.Clone(left)
		}
	}
	return rows
}
