package space

import "datapunk/index/ranked"

// Scan is a ranked.Cursor that merges pending rows with successive rounds of candidates from a structure.
type Scan struct {
	// Point is nil for a null operand, from which all rows are equally far.
	Point *Point
	// Round adds the next candidates, and reports whether more may follow.
	Round func() (more bool, err error)

	space          Space
	rank           float32
	pending, found Heap[string]
	excluded       map[string]bool // rows that are pending
}

// NewScan reads the pending entries. The caller sets Round.
func NewScan(space Space, q *ranked.Query) (s *Scan, err error) {
	s = &Scan{space: space, excluded: map[string]bool{}}
	if !q.Null {
		if s.Point, err = space.Query(q.Value); err != nil {
			return nil, err
		}
	}
	return s, q.Pending(func(rowKey, value []byte, live bool) error {
		row := string(rowKey)
		if s.excluded[row] = true; !live {
			return nil
		}
		if distance, ok := s.pendingDistance(value); ok {
			return s.pending.PushChecked(distance, row)
		}
		return nil
	})
}

// pendingDistance returns the distance of a value from the operand, unless the value cannot be indexed.
func (s *Scan) pendingDistance(value []byte) (distance float32, ok bool) {
	if d, is := s.space.(*dense); is && s.Point != nil {
		return d.exactDistance(s.Point, value)
	}
	if code := s.space.Encode(value); code != nil {
		return s.Distance(code), true
	}
	return 0, false
}

// Distance returns that of a code from the operand.
func (s *Scan) Distance(code []byte) float32 {
	if s.Point == nil {
		return 0
	}
	return s.space.Distance(s.Point, code)
}

// Add adds a candidate, which must not repeat an earlier one.
func (s *Scan) Add(distance float32, rowKey []byte) error {
	if s.excluded[string(rowKey)] {
		return nil
	}
	return s.found.PushChecked(distance, string(rowKey))
}

// Next implements ranked.Cursor.
func (s *Scan) Next() ([]byte, error) {
	for len(s.found) == 0 && s.Round != nil {
		if more, err := s.Round(); err != nil {
			return nil, err
		} else if !more {
			s.Round = nil
		}
	}
	from := &s.found
	if len(s.found) == 0 || len(s.pending) > 0 && s.pending[0].Distance < s.found[0].Distance {
		from = &s.pending
	}
	if len(*from) == 0 {
		return nil, nil
	}
	row := from.Pop()
	s.rank = row.Distance
	return []byte(row.Item), nil
}

// Rank implements ranked.RankedCursor.
func (s *Scan) Rank() float32 { return s.rank }
