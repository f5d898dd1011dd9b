package scan

import (
	"encoding/binary"
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types/rowcodec"
)

// A ctid encodes a row's sequence number, which does not locate the row in a table stored by primary key. But
// statements mostly ask for ctids that a scan has returned shortly before. So scans that output ctid record each row's
// key in tidCache, and a scan for specific ctids fetches the rows by key if all of them are cached, instead of reading
// the whole table.

// maxTIDLookups is the maximum number of ctids whose rows are fetched by cached primary keys instead of by a scan.
const maxTIDLookups = threshold.TIDCacheRows / tidWays

// tidLookup is the state of a scan that reads the ctid of a table with a primary key.
type tidLookup struct {
	wanted *keyRange // the conditions on ctid (plan.Scan.TIDRange), or nil
	// [from, to) is the range of row numbers around a ctid that was not in the cache. The full scan that follows caches
	// all those rows, since the next statement is likely to want them.
	from, to uint64
}

func newTIDLookup(env *op.Env, node *plan.Scan) (*tidLookup, error) {
	if node.Table.KeyedByNumber() || !slices.Contains(node.Numbers, -1) {
		return nil, nil
	}
	if node.TIDRange == nil {
		return &tidLookup{}, nil
	}
	l, err := newKeyRange(node.TIDRange, env)
	return &tidLookup{wanted: &l}, err
}

// cacheTIDs caches the keys of the rows that have passed the filter.
func (t *tidLookup) cacheTIDs(rows [][]byte, sel []int32, key func(int) []byte) {
	if t.from < t.to {
		for i, row := range rows {
			if h, ok := rowcodec.ReadHeader(row); ok && t.from <= h.Number && h.Number < t.to {
				cacheTID(h.Number, key(i))
			}
		}
	}
	for _, i := range sel {
		if h, ok := rowcodec.ReadHeader(rows[i]); ok {
			cacheTID(h.Number, key(int(i)))
		}
	}
}

// byTIDs queues the spans of the ctids that a scan is restricted to. It returns false if the whole table must be scanned.
func (s *spanBuilder) byTIDs(t *tidLookup) (bool, error) {
	if !s.env.Uses(optimization.TIDCache) {
		return false, nil
	}
	t.from, t.to = 0, 0
	l := t.wanted
	if l == nil || len(l.keys) > 0 || l.in != nil || s.node.TIDs != nil || s.node.Reverse {
		return s.byCachedTIDs(t)
	}
	from, to, err := l.rowNumbers()
	if from >= to || err != nil {
		return true, err
	}
	spans, rows, ok, err := s.tidSpans(from, to)
	if err != nil {
		return false, err
	}
	const rowsPerLookup = 16 // a scan reads so many in the time of a lookup by key
	if !ok || uint64(rows/rowsPerLookup) > to-from {
		if done, err := s.byCachedTIDs(t); done || !ok || err != nil {
			return done, err
		}
	}
	s.pending = append(s.pending, spans...)
	return true, nil
}

// byCachedTIDs turns a scan for specific ctids into primary key lookups, using the keys in tidCache. It returns false
// if a ctid is not cached or its entry is stale, in which case the rows must be found by a scan.
func (s *spanBuilder) byCachedTIDs(t *tidLookup) (bool, error) {
	numbers, known, err := s.wantedNumbers(t)
	if !known || err != nil {
		return false, err
	}
	var room arena
	var keys [][]byte
	for _, n := range numbers {
		key := cachedTID(s.table.Prefix, n, &room)
		if key == nil {
			t.from = n - n%threshold.TIDCacheRows
			t.to = t.from + threshold.TIDCacheRows
			return false, nil
		}
		keys = append(keys, key)
	}
	keys = sortedKeys(keys)
	found := 0
	err = s.env.View.GetEach(s.env.Context, keys, func(_, row []byte) {
		h, ok := rowcodec.ReadHeader(row)
		if _, wanted := slices.BinarySearch(numbers, h.Number); ok && wanted {
			found++
		}
	})
	if found < len(numbers) || err != nil || s.env.FallsBack(optimization.TIDCache) { // a row may have another key now
		return false, err
	}
	for _, key := range keys {
		s.pending = append(s.pending, kv.Span{Start: key})
	}
	s.points = true
	return true, nil
}

// wantedNumbers returns the sorted, distinct row numbers of the ctids that the scan is restricted to, by a hash join on
// ctid above it or by its own conditions. known is false if there is no such restriction, or if there are more than
// maxTIDLookups.
func (s *spanBuilder) wantedNumbers(t *tidLookup) (numbers []uint64, known bool, err error) {
	switch f := s.env.RuntimeFilters[s.node.TIDs]; {
	case f != nil && f.IDs != nil && len(f.IDs) <= maxTIDLookups:
		tables := s.env.RuntimeFilters[s.node.TIDTables]
		for i, tid := range f.IDs {
			if tables == nil || tables.IDs == nil || tables.IDs[i] == int64(s.node.Table.OID) {
				numbers = append(numbers, table.RowFrom(tid, false))
			}
		}
	case t.wanted != nil:
		if numbers, known, err = s.numbersIn(t.wanted); !known {
			return nil, false, err
		}
	default:
		return nil, false, nil
	}
	slices.Sort(numbers)
	return slices.Compact(numbers), true, nil
}

// numbersIn lists the row numbers that satisfy the ctid conditions l, by computing the key spans that a TID scan would
// read. few is false if there are more than maxTIDLookups.
func (s *spanBuilder) numbersIn(l *keyRange) (numbers []uint64, few bool, err error) {
	s.points = true
	defer func() { s.points, s.pending = false, s.pending[:0] }()
	if err := s.addTIDRange(l); err != nil {
		return nil, false, err
	}
	for _, span := range s.pending {
		from := max(binary.BigEndian.Uint64(span.Start[len(s.table.Prefix):]), 1)
		to := from + 1
		if span.End != nil {
			to = binary.BigEndian.Uint64(span.End[len(s.table.Prefix):])
		}
		if to-from > uint64(maxTIDLookups-len(numbers)) {
			return nil, false, nil
		}
		for n := from; n < to; n++ {
			numbers = append(numbers, n)
		}
	}
	return numbers, true, nil
}
