package utility

import (
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/internal/parallel"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

const (
	// rowsPerTarget is the sample size for each histogram bucket. It bounds a bucket's relative error by one half,
	// whatever the size of the table (Chaudhuri, Motwani and Narasayya, 1998; PostgreSQL's 300 × target).
	rowsPerTarget = 300
	// maxValueWidth is the length in bytes of the longest value that statistics keep.
	maxValueWidth = 1024
)

// sample is a uniform random sample of a table's rows, in storage order.
type sample struct {
	cols []*vector.Vector
	size int
	rows int64 // the number of rows in the whole table

	stored [][]byte // the encoded rows; after decode, nil unless some have large values
	table  *table.Table
	values kv.OverflowReader
}

// Computed is an expression of an index or statistics object, for which ANALYZE gathers the same statistics as for a
// column.
type Computed struct {
	Of        types.OID // an index or a statistics object
	Number    int16     // the expression's number in Of
	Type      *types.Type
	Collation types.OID
	Target    *int16
	Inputs    []int16 // the columns that Values and Where read
	// Values evaluates the expression for the selected rows.
	Values func(rows *vector.Batch, sel []int32) (*vector.Vector, error)
	// Where evaluates the predicate of a partial index. It is nil if there is none.
	Where func(rows *vector.Batch, sel []int32) (*vector.Vector, error)
}

// observed holds the sampled values of a column or expression.
type observed struct {
	values    *vector.Vector
	typ       *types.Type
	collation types.OID
	target    int
}

// Analyze samples a table and computes the statistics of its columns, of the computed expressions and of the extended
// statistics objects. target is the default statistics target: the number of most common values and of histogram
// buckets.
func Analyze(ctx context.Context, txn kv.Txn, t *table.Table, computed []Computed, objects []*desc.StatisticsObject, target int, random *rand.Rand,
	progress *tally.Progress) (*desc.Statistics, error) {
	scan := txn.LatestScan(kv.Span{Start: t.Prefix, End: keycodec.Successor(t.Prefix)}, kv.ScanOptions{})
	defer scan.Close() // keeps the sample's large values from garbage collection
	s, err := sampleRows(ctx, scan, t, SampleSize(t.Desc, target), random, progress)
	if err == nil {
		err = s.decode(txn, t, objects)
	}
	if err != nil {
		return nil, err
	}
	return s.statistics(ctx, t, computed, objects, target)
}

// statistics computes what Analyze returns from the sample.
func (s *sample) statistics(ctx context.Context, t *table.Table, computed []Computed, objects []*desc.StatisticsObject,
	target int) (*desc.Statistics, error) {
	out := &desc.Statistics{Relation: t.Desc.OID, Rows: float64(s.rows)}
	if s.size == 0 {
		return out, nil
	}
	var err error
	if out.Columns, err = s.columns(ctx, t, target); err != nil {
		return nil, err
	}
	expressions := map[types.OID]map[int16]observed{}
	for i := range computed {
		c := &computed[i]
		own := target
		if c.Target != nil {
			own = int(*c.Target)
		}
		if own == 0 {
			continue
		}
		part, err := s.compute(c)
		if err != nil {
			return nil, err
		}
		if expressions[c.Of] == nil {
			expressions[c.Of] = map[int16]observed{}
		}
		expressions[c.Of][c.Number] = observed{part.cols[0], c.Type, c.Collation, own}
		if part.size > 0 {
			k := part.column(part.cols[0], c.Type, c.Collation, own)
			k.Column = c.Number
			out.Computed = append(out.Computed, desc.ComputedStatistics{Of: c.Of, ColumnStatistics: k})
		}
	}
	for _, o := range objects {
		if o.Kinds == "e" || o.Target != nil && *o.Target == 0 {
			continue
		}
		out.Extended = append(out.Extended, s.extended(o, func(number int16) observed {
			if number < 0 {
				return expressions[o.OID][number]
			}
			return observed{s.cols[number-1], t.Types[number-1], t.Desc.Columns[number-1].Collation, columnTarget(&t.Desc.Columns[number-1], target)}
		}))
	}
	return out, nil
}

// maxSampleWorkers bounds the goroutines that compute the statistics of a large sample's columns.
const maxSampleWorkers = 4

// columns computes the statistics of a table's columns.
func (s *sample) columns(ctx context.Context, t *table.Table, target int) ([]desc.ColumnStatistics, error) {
	var list []desc.ColumnStatistics
	shared := s.size >= threshold.MinParallelSampleRows
	for i, typ := range t.Types {
		if c := &t.Desc.Columns[i]; !c.Dropped && columnTarget(c, target) != 0 {
			list = append(list, desc.ColumnStatistics{Column: int16(i + 1)})
			shared = shared && types.Builtin(typ.OID) != nil
		}
	}
	compute := func(_, k int) {
		number := list[k].Column
		c := &t.Desc.Columns[number-1]
		list[k] = s.column(s.cols[number-1], t.Types[number-1], c.Collation, columnTarget(c, target))
		list[k].Column = number
	}
	if shared {
		return list, parallel.For(ctx, min(runtime.GOMAXPROCS(0), maxSampleWorkers), len(list), compute)
	}
	for k := range list {
		compute(0, k)
	}
	return list, nil
}

// columnTarget returns a column's statistics target, or the given default.
func columnTarget(c *desc.Column, given int) int {
	if c.Statistics != nil {
		return int(*c.Statistics)
	}
	return given
}

// SampleSize returns the maximum number of rows that ANALYZE samples from a table.
func SampleSize(rel *desc.Relation, target int) int {
	most := 1
	for i := range rel.Columns {
		if c := &rel.Columns[i]; !c.Dropped {
			most = max(most, columnTarget(c, target))
		}
	}
	return rowsPerTarget * most
}

// compute evaluates an expression over the sample, and returns a sample of its values.
func (s *sample) compute(c *Computed) (*sample, error) {
	part := &sample{cols: []*vector.Vector{vector.New(c.Type, s.size)}}
	shorten := s.stored != nil && c.Number > 0 && onlyCountsWide(c.Type) // statistics objects compare wide values too
	for rest := vector.Sequence(nil, s.size); len(rest) > 0; {
		rows, sel, err := s.batch(rest[:min(len(rest), vector.Size)], c.Inputs)
		if err != nil {
			return nil, err
		}
		rest = rest[len(sel):]
		if c.Where != nil {
			there, err := c.Where(rows, sel)
			if err != nil {
				return nil, err
			}
			sel = slices.DeleteFunc(slices.Clone(sel), func(i int32) bool { return there.Null(int(i)) || !vector.Of[bool](there)[there.Index(int(i))] })
		}
		if len(sel) == 0 {
			continue
		}
		v, err := c.Values(rows, sel)
		if err != nil {
			return nil, err
		}
		for _, row := range sel {
			if i := int(row); shorten && !v.Null(i) && len(v.Bytes(v.Index(i))) > maxValueWidth {
				part.cols[0].SetBytes(part.size, tooWide[:])
			} else {
				part.cols[0].Set(part.size, v, i)
			}
			part.size++
		}
	}
	part.rows = s.rows * int64(part.size) / int64(s.size)
	return part, nil
}

// sampleRows draws a reservoir sample of up to most rows, and returns it in storage order.
func sampleRows(ctx context.Context, scan kv.Scanner, t *table.Table, most int, random *rand.Rand,
	progress *tally.Progress) (*sample, error) {
	s := &sample{}
	if from, ok := kv.As[kv.RemoteScanner](scan); ok {
		// The table is stored remotely: sample it there instead of transferring all rows.
		stored, err := from.Sample(ctx, most, random.Uint64(), func(rows int64) {
			s.rows = rows
			progress.Note(t.Desc.OID, func(w *tally.Work) { w.Rows = rows })
		})
		progress.Note(t.Desc.OID, func(w *tally.Work) { w.Read = true })
		s.stored, s.size = stored, len(stored)
		return s, err
	}
	r := NewReservoir(most, random)
	var batch kv.Batch
	for {
		if err := scan.Next(ctx, &batch, 1024); err != nil {
			return nil, err
		}
		progress.Note(t.Desc.OID, func(w *tally.Work) { w.Rows, w.Read = r.rows, batch.Len() == 0 })
		if batch.Len() == 0 {
			return r.sample(), nil
		}
		for i := range batch.Len() {
			r.Add(batch.Value(i))
		}
	}
}

// Reservoir draws a uniform sample from a stream of encoded rows (Vitter's Algorithm R).
type Reservoir struct {
	most, bytes int
	random      *rand.Rand
	rows        int64
	kept        []sampledRow
}

type sampledRow struct {
	place int64 // the row's position in the table
	value []byte
}

// NewReservoir returns an empty sample of up to most rows.
func NewReservoir(most int, random *rand.Rand) *Reservoir {
	return &Reservoir{most: most, random: random}
}

// Add offers the next row.
func (r *Reservoir) Add(value []byte) {
	at := int64(len(r.kept))
	if len(r.kept) < r.most {
		r.kept = append(r.kept, sampledRow{})
	} else {
		at = r.random.Int64N(r.rows + 1)
	}
	if at < int64(r.most) {
		row := &r.kept[at]
		r.bytes -= cap(row.value)
		row.place, row.value = r.rows, append(row.value[:0], value...)
		r.bytes += cap(row.value)
	}
	r.rows++
}

// Bytes returns the memory of the sampled rows.
func (r *Reservoir) Bytes() int { return r.bytes }

func (r *Reservoir) sample() *sample {
	slices.SortFunc(r.kept, func(a, b sampledRow) int { return cmp.Compare(a.place, b.place) })
	s := &sample{rows: r.rows, size: len(r.kept)}
	s.stored = sliceutil.Map(r.kept, func(row sampledRow) []byte { return row.value })
	return s
}

// Analyze is like the function Analyze, for a table whose rows were all added in storage order.
func (r *Reservoir) Analyze(ctx context.Context, txn kv.Txn, t *table.Table, computed []Computed, objects []*desc.StatisticsObject,
	target int) (*desc.Statistics, error) {
	s := r.sample()
	if err := s.decode(txn, t, objects); err != nil {
		return nil, err
	}
	return s.statistics(ctx, t, computed, objects, target)
}

// group is a run of equal values in a sorted sample.
type group struct{ first, n int }

// column computes one column's statistics (PostgreSQL manual, 76.1 and pg_statistic).
func (s *sample) column(v *vector.Vector, t *types.Type, collation types.OID, target int) desc.ColumnStatistics {
	var out desc.ColumnStatistics
	n := s.size
	var rows []int32
	width := 0.0
	for i := range n {
		if v.Null(i) {
			continue
		}
		size := int(t.Len)
		if t.Phys == types.Bytes {
			size = len(v.Bytes(i))
		}
		width += float64(size)
		if size <= maxValueWidth {
			rows = append(rows, int32(i))
		}
	}
	present := 0
	for i := range n {
		if !v.Null(i) {
			present++
		}
	}
	out.NullFraction = float64(n-present) / float64(n)
	if present == 0 {
		return out
	}
	out.Width = math.Max(1, math.Round(width/float64(present)))
	switch root := t.Root(); {
	case root == types.Tsvector:
		out.Distinct = out.NullFraction - 1 // assume that all documents are distinct
		s.words(v, &out, target)
		return out
	case root.IsArray():
		s.elements(v, root.Elem, collation, &out, target)
	}
	if keycodec.Supported(t) != nil {
		return out // the other statistics need an ordering
	}
	if len(rows) == 0 {
		out.Distinct = -1
		return out
	}
	compare := kernel.Comparer(t, collation)
	sortRows(rows, v, keycodec.Column{Type: t, Collation: collation}, compare)
	groups := []group{{0, 1}}
	for i := 1; i < len(rows); i++ {
		if compare(v, int(rows[i-1]), v, int(rows[i])) == 0 {
			groups[len(groups)-1].n++
		} else {
			groups = append(groups, group{i, 1})
		}
	}
	out.Distinct = s.distinct(groups, len(rows), present)
	common := mostCommon(groups, len(rows), out.Distinct, float64(s.rows)*(1-out.NullFraction), target)
	if len(common) > 0 {
		var places []int32
		for _, g := range common {
			places = append(places, rows[g.first])
			out.Frequencies = append(out.Frequencies, float64(g.n)/float64(n))
		}
		out.Common = array.Append(nil, t.OID, []array.Dim{{Length: int32(len(places)), Lower: 1}}, v, places)
	}
	if bounds := histogram(groups, common, rows, target); bounds != nil {
		out.Bounds = array.Append(nil, t.OID, []array.Dim{{Length: int32(len(bounds)), Lower: 1}}, v, bounds)
	}
	if len(rows) > 1 {
		out.Correlation = new(s.correlation(rows))
	}
	return out
}

// sortRows stably sorts row positions by a column's values. It radix-sorts on abbreviated keys, the first eight bytes
// of the key encoding, and compares full values only on ties.
func sortRows(rows []int32, v *vector.Vector, c keycodec.Column,
	compare func(a *vector.Vector, i int, b *vector.Vector, k int) int) {
	type entry struct {
		head       uint64
		row, place int32
	}
	const abbreviated = 1 + 8 + 16 // the bytes of a key that are in the null marker, its head and its tail
	list, tails := make([]entry, len(rows)), make([][2]uint64, len(rows))
	var key []byte
	longest := 0       // of the keys
	var varying uint64 // the bits in which heads differ
	for i, row := range rows {
		key = keycodec.Append(key[:0], c, v, int(row))
		longest, key = max(longest, len(key)), append(key, make([]byte, abbreviated)...)
		list[i] = entry{binary.BigEndian.Uint64(key[1:]), row, int32(i)}
		tails[i] = [2]uint64{binary.BigEndian.Uint64(key[1+8:]), binary.BigEndian.Uint64(key[1+8+8:])}
		varying |= list[i].head ^ list[0].head
	}
	spare := make([]entry, len(list))
	for shift := 0; shift < 64; shift += 8 { // a stable radix sort
		if byte(varying>>shift) == 0 {
			continue
		}
		var next [256 + 1]int32
		for _, e := range list {
			next[e.head>>shift&0xff+1]++
		}
		for digit := range 256 {
			next[digit+1] += next[digit]
		}
		for _, e := range list {
			spare[next[e.head>>shift&0xff]] = e
			next[e.head>>shift&0xff]++
		}
		list, spare = spare, list
	}
	for from, to := 0, 0; longest > 1+8 && from < len(list); from = to {
		for to < len(list) && list[to].head == list[from].head {
			to++
		}
		slices.SortFunc(list[from:to], func(a, b entry) int {
			order := slices.Compare(tails[a.place][:], tails[b.place][:])
			if order == 0 && longest > abbreviated {
				order = compare(v, int(a.row), v, int(b.row))
			}
			return cmp.Or(order, int(a.row-b.row))
		})
	}
	for i := range list {
		rows[i] = list[i].row
	}
}

// distinct estimates the table's number of distinct values with the estimator Duj1 (Haas and Stokes, 1998). As in
// pg_statistic, a negative result is a fraction of the rows.
func (s *sample) distinct(groups []group, n, present int) float64 {
	once := 0
	for _, g := range groups {
		if g.n == 1 {
			once++
		}
	}
	d, total := float64(len(groups)), float64(s.rows)*float64(present)/float64(s.size)
	switch {
	case once == len(groups):
		return -float64(present) / float64(s.size)
	case once > 0:
		f, k := float64(once), float64(n)
		d = math.Floor(math.Min(math.Max(k*d/(k-f+f*k/total), d), total) + 0.5)
	}
	if d > 0.1*float64(s.rows) {
		return -d / float64(s.rows)
	}
	return d
}

// mostCommon selects up to target most common values (MCVs): all values if there are few, and otherwise those that are
// clearly more frequent than average. n and total count the non-null values in the sample and in the table.
func mostCommon(groups []group, n int, distinct, total float64, target int) []group {
	multiple := 0
	for _, g := range groups {
		if g.n > 1 {
			multiple++
		}
	}
	if multiple == 0 {
		return nil
	}
	sorted := slices.Clone(groups)
	slices.SortStableFunc(sorted, func(a, b group) int { return b.n - a.n })
	if multiple == len(groups) && distinct > 0 && len(groups) <= target {
		return sorted
	}
	if float64(n) >= total { // the sample is the whole table, so its frequencies are exact
		return sorted[:min(multiple, target)]
	}
	if distinct < 0 {
		distinct *= -total
	}
	least := math.Max(2, 1.25*float64(n)/math.Max(distinct, 1))
	// A value that would fill a histogram bucket by itself is always common enough.
	least = math.Min(least, math.Max(2, float64(n)/float64(target)))
	for i, g := range sorted {
		if i == target || float64(g.n) < least {
			return sorted[:i]
		}
	}
	return sorted
}

// histogram returns the bounds of an equi-depth histogram of the values that are not in common.
func histogram(groups, common []group, rows []int32, target int) []int32 {
	listed := map[int]bool{}
	for _, g := range common {
		listed[g.first] = true
	}
	var rest []int32
	values := 0
	for _, g := range groups {
		if !listed[g.first] {
			values++
			rest = append(rest, rows[g.first:g.first+g.n]...)
		}
	}
	n := min(values, target+1)
	if n < 2 {
		return nil
	}
	bounds := make([]int32, n)
	for i := range bounds {
		bounds[i] = rest[i*(len(rest)-1)/(n-1)]
	}
	return bounds
}

// correlation returns the rank correlation between the values' order and the rows' storage order.
func (s *sample) correlation(rows []int32) float64 {
	rank := make([]int32, s.size)
	for _, r := range rows {
		rank[r] = 1
	}
	before := int32(0)
	for r, there := range rank {
		rank[r] = before
		before += there
	}
	n, xy := float64(len(rows)), 0.0
	for i, r := range rows {
		xy += float64(i) * float64(rank[r])
	}
	x := n * (n - 1) / 2
	xx := (n - 1) * n * (2*n - 1) / 6
	return (n*xy - x*x) / (n*xx - x*x)
}
