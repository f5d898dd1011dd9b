package scan

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// spanBuilder turns the plan's conditions on key columns into spans (ranges) of encoded keys, and queues these for the
// scan to read.
type spanBuilder struct {
	*scanContext
	ranges []keyRange

	pending []kv.Span // not yet read, in scan order
	buffer  []kv.Span // the backing array of pending, reused by the next Open
	points  bool      // point lookups: each span stands for the single key Start
	key     []byte    // scratch

	exact       index.Exact         // set for a hash index, which finds a value by the hash of its encoding
	deriver     *table.Deriver      // set if the index stores derived keys
	searchConds [][]index.Condition // for an index that is searched by operators, the conditions of each range
}

// pop removes the next span from the queue.
func (s *spanBuilder) pop() (span kv.Span) {
	span, s.pending = s.pending[0], s.pending[1:]
	return span
}

// replace makes span the only one left to read.
func (s *spanBuilder) replace(span kv.Span) { s.pending = append(s.pending[:0], span) }

// addRanges queues the spans of all ranges, in scan order.
func (s *spanBuilder) addRanges() error {
	cols, prefix := s.keyColumns()
	s.points = s.index == nil && s.node.Index.Index.Immediate
	for _, l := range s.ranges {
		s.points = s.points && l.equalities() == len(cols)
	}
	for i := range s.ranges {
		key := s.key[:0]
		if len(s.ranges) > 1 {
			key = make([]byte, 0, 32)
		}
		if err := s.addRange(&s.ranges[i], cols, append(key, prefix...)); err != nil {
			return err
		}
		if len(s.ranges) == 1 && len(s.pending) == 1 {
			s.key = s.pending[0].Start[:0]
		}
	}
	if len(s.ranges) > 1 || s.exact != nil { // values may have the same hash
		s.pending = mergeSpans(s.pending, s.points)
	}
	if s.node.Reverse {
		slices.Reverse(s.pending)
	}
	return nil
}

// addSearch prepares the scan of an index that is searched by operators, such as GiST, GIN or HNSW. It evaluates the
// search conditions, and queues one span that covers the whole index.
func (s *spanBuilder) addSearch() error {
	s.searchConds = nil
	for _, l := range s.ranges {
		conds, err := l.conditions()
		if err != nil {
			return err
		}
		if s.deriver != nil {
			if conds, err = s.deriver.Conditions(s.env.Context, s.env.View, conds); err != nil {
				return err
			}
		}
		s.searchConds = append(s.searchConds, conds)
	}
	s.pending = append(s.pending, kv.Span{Start: s.index.Prefix, End: keycodec.Successor(s.index.Prefix)})
	return nil
}

// addRange queues the key spans that satisfy l. key is the encoded prefix that they share, and cols are the key columns
// that follow it. The spans may use the spare capacity of key.
func (s *spanBuilder) addRange(l *keyRange, cols []table.KeyColumn, key []byte) error {
	start := len(key)
	key, possible, err := l.appendKeys(key, cols)
	if !possible {
		return err
	}
	cols = cols[len(l.keys):]
	switch {
	case s.exact != nil && l.in == nil:
		s.pending = append(s.pending, s.exact.Span(key[start:]))
		return nil
	case l.in != nil:
		v, err := l.in.Value()
		if err != nil || v.Null(0) {
			return err
		}
		forms, err := l.inKeys(v, cols[0], key)
		for _, f := range forms {
			if s.exact != nil {
				s.pending = append(s.pending, s.exact.Span(f[start:]))
			} else if l.then == nil {
				s.add(f)
			} else if err := s.addRange(l.then, cols[1:], f[:len(f):len(f)]); err != nil {
				return err
			}
		}
		return err
	case l.then != nil:
		return s.addSkipScan(l, cols, key)
	case l.low != nil || l.high != nil || l.NotNull:
		span, some, err := l.span(key, cols)
		if some {
			s.pending = append(s.pending, span)
		}
		return err
	}
	s.add(key)
	return nil
}

// add queues a span: the single key if the scan does point lookups, and otherwise all keys that start with key.
func (s *spanBuilder) add(key []byte) {
	span := kv.Span{Start: key}
	if !s.points {
		span.End = keycodec.Successor(key)
	}
	s.pending = append(s.pending, span)
}

// addKeys queues the row keys that an operator returns.
func (s *spanBuilder) addKeys(keys op.Operator) error {
	defer keys.Close()
	if err := keys.Open(); err != nil {
		return err
	}
	var room arena
	return op.Drain(keys, func(b *vector.Batch) error {
		for i := range b.N {
			s.pending = append(s.pending, kv.Span{Start: room.copy(b.Cols[0].Bytes(i))})
		}
		return nil
	})
}
