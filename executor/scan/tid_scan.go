package scan

import (
	"encoding/binary"
	"math"

	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// TID scans. A table without a primary key is keyed by row number, which its ctid encodes. So conditions on ctid become
// key ranges, like those on a primary key.

// addTIDRanges queues the spans of the ctids that the plan's ranges ask for.
func (s *spanBuilder) addTIDRanges() error {
	s.points = true
	for _, l := range s.ranges {
		s.points = s.points && l.equalities() == 1
	}
	for i := range s.ranges {
		if err := s.addTIDRange(&s.ranges[i]); err != nil {
			return err
		}
	}
	s.pending = mergeSpans(s.pending, s.points)
	return nil
}

func (s *spanBuilder) addTIDRange(l *keyRange) error {
	switch {
	case len(l.keys) > 0:
		if l.keys[0] == nil {
			return nil // no ctid is null
		}
		v, err := l.keys[0].Value()
		if err == nil && !v.Null(0) {
			s.addTID(vector.Of[int64](v)[v.Index(0)])
		}
		return err
	case l.in != nil:
		v, err := l.in.Value()
		if err != nil || v.Null(0) {
			return err
		}
		list, err := array.Decode(v.Bytes(0), v.Type.Root().Elem)
		if err != nil {
			return err
		}
		for i := range list.N {
			if !list.Elems.Null(i) {
				s.addTID(vector.Of[int64](list.Elems)[i])
			}
		}
		return nil
	}
	from, to, err := l.rowNumbers()
	if from < to {
		s.pending = append(s.pending, kv.Span{Start: s.rowKey(from), End: s.rowKey(to)})
	}
	return err
}

// rowNumbers returns the row numbers [from, to) within the bounds on ctid.
func (l *keyRange) rowNumbers() (from, to uint64, err error) {
	to = math.MaxUint64
	for _, e := range l.low {
		place, known, err := e.tid()
		if !known || err != nil {
			return 0, 0, err
		}
		from = max(from, table.RowFrom(place, !e.inclusive))
	}
	for _, e := range l.high {
		place, known, err := e.tid()
		if !known || err != nil {
			return 0, 0, err
		}
		to = min(to, table.RowFrom(place, e.inclusive))
	}
	return from, to, nil
}

// tid evaluates a bound on ctid. known is false if it is null.
func (e *rangeBound) tid() (place int64, known bool, err error) {
	v, err := e.values[0].Value()
	if err != nil || v.Null(0) {
		return 0, false, err
	}
	return vector.Of[int64](v)[v.Index(0)], true, nil
}

// addTID queues a lookup of the row with the given ctid, unless no row can have that ctid.
func (s *spanBuilder) addTID(place int64) {
	if n := table.RowFrom(place, false); table.CTID(n) == place {
		s.add(s.rowKey(n))
	}
}

// rowKey returns the storage key of row number n in a table without a primary key.
func (s *spanBuilder) rowKey(n uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, len(s.table.Prefix)+8), s.table.Prefix...), n)
}
