package scan

import (
	"slices"

	"datapunk/index/column"
	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
)

// An index scan that finds many rows in few column segments takes their columns from there. That costs a fraction of a
// lookup in the store for each row, and in a compressed table it expands only the columns that are needed. But the search
// for a primary key in a segment costs ten times as much as a hit in the row cache.

// maxFetchFailures is how many batches in a row may be unsuitable before a scan stops trying.
const maxFetchFailures = 2

// segmentFetch is the state of that for one execution.
type segmentFetch struct {
	execution  uint64
	rows       *column.Fetch // nil if the table has no segments to use
	perSegment int
	failures   int
}

// fetchFromSegments tries to decode and filter the rows of f.wanted without fetching them.
func (f *rowFetcher) fetchFromSegments() (bool, error) {
	n, numbers := len(f.wanted), f.node.Numbers
	if n < threshold.MinCompressedFetch || n < threshold.MinSegmentFetch && !f.node.Table.Compressed() {
		return false, nil
	}
	s := &f.segments
	if s.execution != f.env.Execution {
		f.openSegments()
	}
	if s.rows == nil || s.failures >= maxFetchFailures {
		return false, nil
	}
	if found, err := s.rows.Find(f.env.Context, f.wanted, int(slices.Max(numbers)), s.perSegment); !found || 2*len(s.rows.Others) > n {
		s.failures++
		return false, err
	}
	s.failures = 0
	cols := f.out.batch.Cols
	for i, number := range numbers {
		if err := s.rows.Read(f.env.Context, int(number), cols[i]); err != nil {
			return false, err
		}
	}
	for _, i := range s.rows.Others {
		row, found, err := f.env.View.Get(f.env.Context, f.wanted[i])
		if !found {
			f.out.reset(n)
			return false, err
		} else if err := f.table.Decode(f.overflow(), row, numbers, cols, int(i)); err != nil {
			return false, err
		}
	}
	return true, f.out.filterRows(n)
}

func (f *rowFetcher) openSegments() {
	f.segments.close()
	f.segments.execution = f.env.Execution
	n := f.node
	if !f.env.Uses(optimization.ColumnSegments) || !f.env.Uses(optimization.SegmentFetch) ||
		n.RowMark || n.Paths != nil || len(n.Numbers) == 0 || f.serializable() ||
		f.env.Txn.HasOverflow(f.table.Storage()) || slices.ContainsFunc(n.Numbers, func(number int16) bool {
		return number <= 0 || f.table.Desc.Columns[number-1].ShortRecords || f.table.Desc.Columns[number-1].Dropped
	}) {
		return
	}
	t := f.env.Session.Segments(n.Table, f.env.View)
	switch {
	case t == nil || len(t.Segments) == 0:
		return
	case t.Since == column.SinceCompression:
	case t.Searched() && f.fitsRowCache(t):
		return
	case t.Stays(keyBytes + plan.Width(n.Out)):
		f.segments.perSegment = threshold.MinFetchPerSegment
	default:
		return
	}
	f.segments.rows = column.NewFetch(t, f.env.View, f.table.Prefix)
}

// cachedRowOverhead is about what the row cache needs for a row besides its key and value.
const cachedRowOverhead = 48

// fitsRowCache estimates from one wanted row whether the row cache can hold the whole table.
func (f *rowFetcher) fitsRowCache(t *column.Table) bool {
	cache, ok := kv.As[kv.RowCacher](f.env.Txn)
	if !ok || t.Rows() > threshold.MaxRowCacheFetchRows {
		return false
	}
	row, _, _ := f.env.View.Get(f.env.Context, f.wanted[0]) // the fetch reports an error
	return int64(t.Rows())*int64(len(f.wanted[0])+len(row)+cachedRowOverhead) <= cache.RowCacheBytes()
}

func (s *segmentFetch) close() {
	if s.rows != nil {
		s.rows.Close()
	}
	*s = segmentFetch{}
}
