package build

import (
	"slices"

	"datapunk/executor/hash"
	"datapunk/executor/spill"
	"datapunk/internal/maputil"
	"datapunk/types/vector"
)

// (a, b) IN (SELECT x, y …) is null, not false, if no row is equal but one differs only where either side is null. This
// file finds such partial matches by hashing: once for each combination of null columns that the two sides have.

// nullMask has a bit for each null column of a row.
type nullMask uint64

const (
	maxMaskedColumns = 64
	// maxPartialIndexes bounds the number of copies of a subquery's rows.
	maxPartialIndexes = 8
)

func nullsOf(cols []*vector.Vector, row int32) (m nullMask) {
	for k, c := range cols {
		if c.Null(int(row)) {
			m |= 1 << k
		}
	}
	return m
}

// apply returns the columns with nulls in place of the masked ones.
func (m nullMask) apply(cols []*vector.Vector) []*vector.Vector {
	cols = slices.Clone(cols)
	for k, c := range cols {
		if m&(1<<k) != 0 {
			cols[k] = vector.NullConst(c.Type)
		}
	}
	return cols
}

// partialIndex serves the outer rows that have one nullMask. It holds the subquery's rows with nulls in those columns too.
type partialIndex struct {
	table  *hash.Table // nil if it does not fit into memory
	masks  map[nullMask]bool
	memory *spill.Memory
}

// PartialMatches implements eval.PartialMatcher.
func (s *hashedSubplan) PartialMatches(keys []*vector.Vector, n int, sel []int32) (matched, unknown []int32, err error) {
	if s.withNulls == nil || len(keys) > maxMaskedColumns {
		return nil, sel, nil
	}
	byMask := map[nullMask][]int32{}
	for _, i := range sel {
		m := nullsOf(keys, i)
		byMask[m] = append(byMask[m], i)
	}
	for m, rows := range byMask {
		if s.partial[m] == nil && len(s.partial) < maxPartialIndexes {
			if err := s.indexPartial(m); err != nil {
				return nil, nil, err
			}
		}
		x := s.partial[m]
		if x == nil || x.table == nil {
			unknown = append(unknown, rows...)
			continue
		}
		for mask := range x.masks {
			s.found, _ = x.table.Lookup(mask.apply(keys), n, rows, s.found)
			left := rows[:0]
			for k, i := range rows {
				if s.found[k] >= 0 {
					matched = append(matched, i)
				} else {
					left = append(left, i)
				}
			}
			if rows = left; len(rows) == 0 {
				break
			}
			if err := s.b.Env.Interrupt(); err != nil {
				return nil, nil, err
			}
		}
	}
	slices.Sort(unknown)
	return matched, unknown, nil
}

// indexPartial builds the partialIndex for a mask.
func (s *hashedSubplan) indexPartial(m nullMask) error {
	x := &partialIndex{masks: map[nullMask]bool{}, memory: s.b.Env.Space.Hashing()}
	maputil.Put(&s.partial, m, x)
	if m != 0 && s.spilled != nil {
		return nil
	}
	keys, _ := s.keyTypes()
	table, part := s.newTable(), vector.NewBatch(keys, 1)
	sources := []*vector.Batch{s.withNulls.Keys}
	if m != 0 { // otherwise Find has looked among the complete rows
		sources = append(sources, s.table.Keys)
	}
	for _, all := range sources {
		for from := 0; from < all.N; from += vector.Size {
			n := min(vector.Size, all.N-from)
			if !x.memory.ClaimFree(table.Len()+n, table.Grown(n)) {
				x.memory.Close()
				return nil
			}
			s.sel = s.sel[:0]
			for i := range n {
				s.sel = append(s.sel, int32(from+i))
				x.masks[m|nullsOf(all.Cols, int32(from+i))] = true
			}
			for k, c := range part.Cols {
				c.Init(c.Type, n)
				c.Take(all.Cols[k], s.sel, true)
			}
			s.found = table.Groups(m.apply(part.Cols), n, vector.Sequence(nil, n), s.found)
			if err := s.b.Env.Interrupt(); err != nil {
				return err
			}
		}
	}
	x.table = table
	return x.memory.Hold(table.Size())
}
