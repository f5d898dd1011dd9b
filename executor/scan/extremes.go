package scan

import "datapunk/types/vector"

// extremes gives two rows in place of a window of a segment, with the least and the greatest value of each column, if the segment
// tells these (plan.Scan.Extremes).
func (s *Table) extremes() (done bool, err error) {
	if s.segments.scan.N < 2 {
		return false, nil
	}
	for i, number := range s.node.Numbers {
		v := s.batch.Cols[i]
		if !numbered(v.Type) {
			return false, nil
		}
		if done, err := s.segments.scan.Extremes(s.env.Context, int(number), v); !done || err != nil {
			return false, err
		}
	}
	s.batch.N, s.sel = 2, vector.Sequence(nil, 2)
	return true, nil
}
