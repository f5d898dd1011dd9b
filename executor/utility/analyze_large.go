package utility

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// tooWide stands in for an out-of-line value in a sample. It is just longer than maxValueWidth, so the statistics count
// it as a wide value without the real one being fetched.
var tooWide [maxValueWidth + 1]byte

// onlyCountsWide reports whether ANALYZE merely counts the values of a type that exceed maxValueWidth, without looking
// at their contents. That is so for text, for example, but not for arrays, whose elements have statistics.
func onlyCountsWide(t *types.Type) bool {
	t = t.Root()
	return t.Phys == types.Bytes && (t.Category == 'S' || t == types.Bytea || t == types.JSON || t == types.JSONB || t.Form != nil)
}

// decode fills the sample's columns from its stored rows. It fetches only the large values that their statistics need.
func (s *sample) decode(from kv.OverflowReader, t *table.Table, objects []*desc.StatisticsObject) error {
	s.table, s.values = t, from
	var numbers []int16
	s.cols, numbers = t.Row()
	counted := make([]bool, len(numbers))
	for k, n := range numbers {
		s.cols[k].Init(t.Types[k], s.size)
		counted[k] = onlyCountsWide(t.Types[k]) && !slices.ContainsFunc(objects, func(o *desc.StatisticsObject) bool { return slices.Contains(o.Columns, n) })
	}
	stored := s.stored
	if !slices.ContainsFunc(stored, rowcodec.HasPointers) {
		s.stored = nil
	}
	for i, row := range stored {
		for k, n := range numbers {
			if p, large := t.Pointer(row, n); large && counted[k] && p.Size > maxValueWidth {
				s.cols[k].SetBytes(i, tooWide[:])
			} else if err := t.Decode(from, row, numbers[k:k+1], s.cols[k:k+1], i); err != nil {
				return err
			}
		}
		if s.stored == nil {
			stored[i] = nil
		}
	}
	return nil
}

// batch returns the input for evaluating an expression over the given consecutive rows of the sample. It fetches the
// out-of-line values of the columns in inputs, and so may return fewer rows than asked for, to bound memory.
func (s *sample) batch(rows []int32, inputs []int16) (_ *vector.Batch, sel []int32, err error) {
	if s.stored == nil {
		return &vector.Batch{Cols: s.cols, N: s.size}, rows, nil
	}
	stored := s.stored[rows[0]:][:len(rows)]
	n := s.table.Fitting(stored, inputs, nil)
	b := vector.NewBatch(s.table.Types, n)
	b.N, sel = n, vector.Sequence(nil, n)
	out := sliceutil.Map(inputs, func(number int16) *vector.Vector { return b.Cols[number-1] })
	return b, sel, s.table.DecodeRows(s.values, stored, sel, inputs, out)
}
