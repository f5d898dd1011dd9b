// Package cost is how long things take: pure functions of numbers of rows, in microseconds of one processor. What single
// steps take was measured (make calibrate measures it again); PostgreSQL's cost settings weigh them.
package cost

import "math"

// Settings are those of PostgreSQL by which plans are weighed. There they price a plan in pages read; here each stands, in
// proportion to its default, for a part of what a step takes.
type Settings struct {
	SeqPage    float64 // seq_page_cost: rows and index entries read in their order
	RandomPage float64 // random_page_cost: to find a place, and rows that lie apart
	Tuple      float64 // cpu_tuple_cost: what is done with a row: decoded, kept, handed on
	IndexTuple float64 // cpu_index_tuple_cost: an index entry decoded
	Operator   float64 // cpu_operator_cost: conditions, comparisons, hashes
	Handed     float64 // parallel_tuple_cost: a row handed from one goroutine to another
	Cache      float64 // effective_cache_size, in bytes: of a larger table, the rest is read from disk
}

// Defaults are PostgreSQL's.
var Defaults = Settings{SeqPage: 1, RandomPage: 4, Tuple: 0.01, IndexTuple: 0.005, Operator: 0.0025, Handed: 0.1, Cache: 4 << 30}

// Model is what each step takes, in µs a row unless said otherwise.
type Model struct {
	ScanRow     float64 // read and decode a row in storage order
	ColumnRow   float64 // read one column of a row from a segment
	ColumnTest  float64 // evaluate one condition on such a column
	TextTest    float64 // more than that, for a call on a text of which there are many different ones
	KeySeek     float64 // find a row by its whole key, once
	IndexSeek   float64 // find the first entry of a range, once
	FarSeek     float64 // more than that, if a join does it all over a table that is too large for the caches
	IndexRow    float64 // read an index entry
	FetchNear   float64 // read the row of an index entry, if it lies behind the one before it
	FetchFar    float64 // the same, if it lies anywhere
	DiskRead    float64 // more than that, if it is not in memory
	Extents     float64 // search a gist or gin index, once, more than to find a range
	FilterRow   float64 // evaluate one condition, or one expression
	HashBuild   float64
	HashProbe   float64
	NarrowRow   float64 // drop a row of a scan by the keys of a hash join above
	MergeRow    float64 // compare a row of either side
	GroupRow    float64 // find a row's group
	GroupNew    float64 // make a group, once
	TextKey     float64 // more than for a number, to hash and compare a text that is a key of groups
	SortCompare float64 // times log2 n
	Rescan      float64 // start the inner side of a nested loop for another row, once
	KeptStart   float64 // the same, if the inner side's rows were kept; more than measured, since there may be more rows than thought
	KeptRow     float64 // read a row that was kept
	OutputRow   float64
	WindowRow   float64 // compute a window function
	FunctionRow float64
	ValuesRow   float64
	SystemSeek  float64 // look rows of a catalog table up, once
	SystemRow   float64 // compute a row of a catalog table
	HandedRow   float64 // give a row from one goroutine to another

	cache float64
}

// New weighs the steps by settings.
func New(s Settings) *Model {
	seq, random, tuple := s.SeqPage/Defaults.SeqPage, s.RandomPage/Defaults.RandomPage, s.Tuple/Defaults.Tuple
	entry, operator := s.IndexTuple/Defaults.IndexTuple, s.Operator/Defaults.Operator
	return &Model{
		ScanRow:     0.08*seq + 0.04*tuple,
		ColumnRow:   0.001*seq + 0.001*tuple,
		ColumnTest:  0.004 * operator,
		TextTest:    0.05 * operator,
		KeySeek:     0.5*random + 0.2*tuple,
		IndexSeek:   1.5*random + 0.5*entry,
		FarSeek:     6 * random,
		IndexRow:    0.08*seq + 0.05*entry,
		FetchNear:   0.08*random + 0.07*tuple,
		FetchFar:    0.4*random + 0.2*tuple,
		DiskRead:    80 * random,
		Extents:     25 * random,
		FilterRow:   0.013 * operator,
		HashBuild:   0.05*operator + 0.07*tuple,
		HashProbe:   0.03 * operator,
		NarrowRow:   0.006 * operator,
		MergeRow:    0.03 * operator,
		GroupRow:    0.03 * operator,
		GroupNew:    0.05 * tuple,
		TextKey:     0.04 * operator,
		SortCompare: 0.01 * operator,
		Rescan:      0.35 * tuple,
		KeptStart:   0.15 * tuple,
		KeptRow:     0.007 * tuple,
		OutputRow:   0.03 * tuple,
		WindowRow:   0.12 * tuple,
		FunctionRow: 0.01 * tuple,
		ValuesRow:   0.1 * tuple,
		SystemSeek:  8 * random,
		SystemRow:   0.1 * tuple,
		HandedRow:   0.01 * s.Handed / Defaults.Handed,
		cache:       s.Cache,
	}
}

// Disabled is what a way costs in addition that a setting asks to avoid: more than any plan takes, and little enough that
// costs still differ beside it.
const Disabled = 1e14

// Scan reads rows of a table in storage order: all, or a range of its primary key.
func (m *Model) Scan(rows float64, conds int) float64 {
	return m.IndexSeek + rows*(m.ScanRow+float64(conds)*m.FilterRow)
}

// Columns reads columns of all rows of a table from its segments.
func (m *Model) Columns(rows float64, columns, conds int) float64 {
	return m.IndexSeek + rows*(float64(columns+1)*m.ColumnRow+float64(conds)*m.ColumnTest)
}

// KeyFilter tests the integer keys of a hash join on all rows of a table's segments.
func (m *Model) KeyFilter(rows float64) float64 { return 50*m.IndexSeek + rows*m.ColumnRow }

// Key reads one row by its whole key.
func (m *Model) Key(conds int) float64 {
	return m.KeySeek + m.ScanRow + float64(conds)*m.FilterRow
}

// Index reads entries of an index.
func (m *Model) Index(entries float64, conds int) float64 {
	return m.IndexSeek + entries*(m.IndexRow+float64(conds)*m.FilterRow)
}

// Table is what is to be known of a table to price single rows of it.
type Table struct {
	Bytes float64
	// Order is how far rows are fetched in the order in which they lie: 0 to 1.
	Order float64
}

// nearBytes is how much of a table the caches of the processor and of the store keep at hand.
const nearBytes = 64 << 20

// Far is what it costs more to find a range for each outer row, because of the table's size.
func (m *Model) Far(of Table) float64 { return m.FarSeek * max(1-nearBytes/max(of.Bytes, 1), 0) }

// Fetch reads rows one by one.
func (m *Model) Fetch(rows float64, of Table, conds int) float64 {
	each := m.FetchFar + (m.FetchNear-m.FetchFar)*of.Order + float64(conds)*m.FilterRow
	if of.Bytes > m.cache {
		each += m.DiskRead * (1 - m.cache/of.Bytes) * (1 - of.Order)
	}
	return rows * each
}

// Sort orders rows; with a limit only the first ones are kept.
func (m *Model) Sort(rows, limit float64) float64 {
	n := max(rows, 2)
	if limit > 0 && limit < n {
		return rows*m.SortCompare*8 + limit*m.SortCompare*math.Log2(max(limit, 2))
	}
	return n * m.SortCompare * math.Log2(n)
}

// HashJoin builds from one side and probes with the other; where only rows with a match are wanted,
// the scan below drops most of the dropped ones.
func (m *Model) HashJoin(build, probe, out float64, dropped float64) float64 {
	return build*m.HashBuild + (probe-dropped)*m.HashProbe + dropped*m.NarrowRow + out*m.OutputRow
}

// MergeJoin joins sorted sides; conds are tested for each of the pairs.
func (m *Model) MergeJoin(left, right, out, pairs float64, conds int) float64 {
	return (left+right)*m.MergeRow + out*m.OutputRow + pairs*float64(conds)*m.FilterRow
}

// Group makes groups of rows.
func (m *Model) Group(rows, groups float64) float64 { return rows*m.GroupRow + groups*m.GroupNew }

// Different finds the different values in each group. Most are new, and the table of them grows again and again.
func (m *Model) Different(rows, values float64) float64 { return rows*m.GroupRow + values*m.HashBuild }

// Aggregate computes calls over rows in groups, or over all of them.
func (m *Model) Aggregate(rows, groups float64, keys, calls int) float64 {
	c := rows*float64(calls)*m.FilterRow + groups*m.OutputRow
	if keys > 0 {
		c += m.Group(rows, groups)
	}
	return c
}
