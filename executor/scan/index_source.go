package scan

import (
	"slices"

	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types/vector"
)

// entryReader reads the entries of a secondary index, and applies the conditions that can be tested on an entry without
// fetching its table row.
type entryReader struct {
	*scanContext
	in     *spanReader
	filter entryFilter
}

// next reads more index entries into s.in.rows, and returns how many the caller should process. Without entry
// conditions these are the first n; otherwise the caller gets their positions from s.filter.next. more is false at the
// end of the scan.
func (s *entryReader) next() (n int, more bool, err error) {
	s.in.loose.admitted = s.in.loose.admitted[:0]
	if len(s.filter.matches) == 0 {
		if n, err = s.in.next(); n == 0 || err != nil || s.filter.conds == nil {
			return n, n > 0, err
		}
		if err := s.filter.test(&s.in.rows, &s.FilterStats); err != nil {
			return 0, false, err
		}
		s.readSize = min(2*s.readSize, vector.Size)
	}
	if n = len(s.filter.matches); !s.readAhead {
		n = min(n, s.budget)
	}
	return n, true, nil
}

// indexSource is an index scan: it fetches the row of each entry.
type indexSource struct {
	*scanContext
	entries *entryReader
	fetcher *rowFetcher
	out     *projector
}

func (s *indexSource) next() (bool, error) {
	if s.fetcher.hasPending() {
		return true, s.fetcher.decodePending(s.budget)
	}
	n, more, err := s.entries.next()
	if !more || err != nil {
		return false, err
	}
	s.out.reset(n)
	s.fetcher.reset()
	for i := range n {
		if s.entries.filter.conds != nil {
			i = s.entries.filter.next()
		}
		if !s.entries.in.admits(i) {
			continue
		}
		rowKey, _, ok := index.RowKeyOf(s.entries.in.rows.Value(i))
		if !ok {
			return false, kv.ErrCorrupt
		}
		key := s.fetcher.want(s.table.Prefix, rowKey)
		if s.budget == 1 {
			s.out.currentKey = append(s.out.currentKey[:0], key...)
		}
	}
	if done, err := s.fetcher.fetchFromSegments(); done || err != nil {
		s.tally.Now().Fetched += int64(len(s.fetcher.wanted))
		s.entries.in.notePassed(len(s.fetcher.wanted))
		return done, err
	}
	if err := s.fetcher.fetch(); err != nil {
		return false, err
	}
	s.tally.Now().Fetched += int64(len(s.fetcher.rows))
	err = s.fetcher.decode()
	s.entries.in.notePassed(len(s.fetcher.rows))
	return true, err
}

// indexOnlySource is an index-only scan: it takes the columns, or just the rows' keys (plan.Scan.KeysOnly), from the
// entries.
type indexOnlySource struct {
	*scanContext
	entries *entryReader
	out     *projector
	covered *table.Held // decodes the columns that are not constant from an entry
	onIndex columns
	fixed   []fixed
	key     []byte // scratch
}

// fixed is an output column of an index-only scan whose value follows from the predicate of a partial index, so that it
// is the same in all rows and need not be stored in the index. See plan.Scan.Implied.
type fixed struct {
	position int // in the output
	value    *vector.Vector
}

// init separates the output columns that are constant for the scan from those that are decoded from index entries.
func (s *indexOnlySource) init() {
	node, numbers := s.node, s.node.Numbers
	if node.Implied != nil {
		for i, n := range node.Numbers {
			if at := slices.IndexFunc(node.Implied, func(f plan.ImpliedValue) bool { return f.Number == n }); at >= 0 {
				s.fixed = append(s.fixed, fixed{i, node.Implied[at].Value})
			} else {
				s.onIndex.positions, s.onIndex.numbers = append(s.onIndex.positions, i), append(s.onIndex.numbers, n)
			}
		}
		numbers = s.onIndex.numbers
	}
	if node.IndexOnly {
		s.covered = s.index.Held(numbers, s.table.Key)
	}
}

func (s *indexOnlySource) next() (bool, error) {
	n, more, err := s.entries.next()
	if !more || err != nil {
		return false, err
	}
	s.out.reset(n)
	kept, cols := 0, s.out.batch.Cols
	if s.fixed != nil {
		cols = s.onIndex.of(s.out.batch)
	}
	for i := range n {
		if s.entries.filter.conds != nil {
			i = s.entries.filter.next()
		}
		if !s.entries.in.admits(i) {
			continue
		}
		rowKey, rest, ok := index.RowKeyOf(s.entries.in.rows.Value(i))
		if !ok {
			return false, kv.ErrCorrupt
		}
		if s.budget == 1 {
			s.out.currentKey = append(append(s.out.currentKey[:0], s.table.Prefix...), rowKey...)
		}
		if s.node.KeysOnly {
			s.key = append(append(s.key[:0], s.table.Prefix...), rowKey...)
			s.out.batch.Cols[0].SetBytes(kept, s.key)
		} else if err := s.covered.Read(s.entries.in.rows.Key(i), rowKey, rest, cols, kept); err != nil {
			return false, err
		}
		kept++
	}
	for _, f := range s.fixed {
		for i := range kept {
			s.out.batch.Cols[f.position].Set(i, f.value, 0)
		}
	}
	err = s.out.filterRows(kept)
	s.entries.in.notePassed(kept)
	return true, err
}
