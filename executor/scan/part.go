package scan

import (
	"bytes"
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/tally"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

var _ op.Divisible = (*Table)(nil)

// Divide is op.Divisible's. Only the rows of a table in their own order are read in parts.
func (s *Table) Divide(ask op.Ask) (*op.Parts, error) {
	if s.index != nil || s.points || s.held != nil || len(s.ahead) > 0 || !s.shared() {
		return nil, nil
	}
	s.resume()
	if ask.Parts > 0 && s.scanner == nil && len(s.spans) == 0 && !s.segments.begun {
		return &op.Parts{}, nil
	}
	span, ok := s.unread()
	if s.segments.table != nil {
		var err error
		if span, ok, err = s.segments.left(s); err != nil {
			return nil, err
		}
	}
	if !ok {
		return nil, nil
	}
	if err := s.foresee(span); err != nil {
		return nil, err
	}
	n, workers, release := s.hire(span, ask)
	if n == 0 {
		return nil, nil
	}
	spans, err := s.view().Parts(span, n)
	if err != nil || len(spans) < 2 && ask.Parts == 0 {
		release()
		return nil, err
	}
	if len(spans) == 0 {
		spans = []kv.Span{span}
	}
	if s.segments.table != nil {
		spans = s.segments.table.Align(s.table.Prefix, spans)
		s.segments.close()
	}
	if ask.Together > 0 {
		spans = s.together(spans, ask.Together)
	}
	if s.node.Reverse {
		slices.Reverse(spans)
	}
	s.begin()
	s.spans = s.spans[:0]
	s.Pause()
	return &op.Parts{Spans: spans, Workers: workers, Release: release}, nil
}

// hire finds how many parts a span is worth, and goroutines for them unless the asker has some. No parts: it is not to be divided.
func (s *Table) hire(span kv.Span, ask op.Ask) (parts, workers int, release func()) {
	spread := func() (int, int, func()) {
		if ask.Parts > 0 {
			return ask.Parts, 0, func() {}
		}
		return s.env.Session.Spread(span, ask.Cost)
	}
	if parts, workers, release = spread(); parts == 0 || s.steady {
		return parts, workers, release
	}
	if release(); !s.settle() { // subqueries may have use for the goroutines first
		return 0, 0, nil
	}
	return spread()
}

// together moves the borders of spans that follow each other so that rows are in one that agree in the first columns of the key.
func (s *Table) together(spans []kv.Span, columns int) []kv.Span {
	out := spans[:1]
	for _, next := range spans[1:] {
		border, rest, whole := next.Start, next.Start[len(s.table.Prefix):], true
		for _, k := range s.table.Key[:columns] {
			if rest, whole = keycodec.Skip(rest, k.Column); !whole {
				break // within these columns
			}
		}
		if whole {
			border = border[:len(border)-len(rest)]
		}
		last := &out[len(out)-1]
		if last.End = next.End; bytes.Compare(border, last.Start) > 0 {
			last.End = border
			out = append(out, kv.Span{Start: border, End: next.End})
		}
	}
	return out
}

// unread is the span that is left, if there is one alone.
func (s *Table) unread() (kv.Span, bool) {
	switch {
	case s.scanner == nil && len(s.spans) == 1:
		return s.spans[0], true
	case s.scanner == nil || len(s.spans) > 0 || s.rows.Len() == 0 || s.prefetched != nil:
		return kv.Span{}, false
	}
	last := bytes.Clone(s.rows.Key(s.rows.Len() - 1))
	if s.node.Reverse {
		return kv.Span{Start: s.span.Start, End: last}, true
	}
	return kv.Span{Start: append(last, 0), End: s.span.End}, true
}

// Twin is op.Divisible's.
func (s *Table) Twin(env *op.Env) (op.Twin, error) {
	conds := s.conds
	if !s.steady {
		conds = s.settled
		s.lendSets(env.Env)
	}
	w := &Table{env: env, node: s.node, table: s.table, direct: s.direct, conds: conds, steady: s.steady, tids: s.tids, batch: s.newBatch(),
		counting: counting{tally: (*tally.Session)(nil).Of(0), begun: true, whole: &s.counting}}
	w.segments.table, w.segments.needles, w.segments.bounds = s.segments.table, s.segments.needles, s.segments.bounds
	w.segments.worst, w.segments.foresight, w.yielding = s.segments.worst, s.segments.foresight, s.yields()
	w.keyed = slices.Clone(s.keyed)
	for i := range w.keyed {
		w.keyed[i].out = nil
	}
	var err error
	if w.sieve, err = w.newSieve(conds, len(s.node.Numbers)); err == nil && s.bitmaps != nil {
		w.bitmaps, err = w.newBitmaps()
	}
	return w, err
}

// Take is op.Twin's.
func (s *Table) Take(part kv.Span) { s.spans = append(s.spans[:0], part) }

// Into is op.Twin's.
func (s *Table) Into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = s.newBatch()
	}
	s.batch, s.sel = b, b.Sel[:0]
	return b
}
