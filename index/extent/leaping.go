package extent

import (
	"bytes"
	"context"
	"slices"
	"sort"

	"datapunk/kv"
)

// leaping reads spans of which many may be empty: it does not go to each, but to the next one that
// can have what it meets. What it reads between them counts as read, which a serializable transaction
// would have to answer for: that one goes to each.
type leaping struct {
	open  func(kv.Span, kv.ScanOptions) kv.Scanner
	in    kv.Scanner
	spans []span // left, in their order and apart
	few   int    // rows to be read at once, 0: from where the next span begins
	each  bool
	sieve kv.Sieve // or nil
	rows  kv.Batch
}

// sieve is the spans of a search. Between the corners of a rectangle lies much that is outside of it.
type sieve struct{ spans []span }

// sieveOf is nil if all keys of the spans are wanted.
func sieveOf(spans []span) kv.Sieve {
	if !slices.ContainsFunc(spans, func(s span) bool { return s.stretch.Plane() }) {
		return nil
	}
	return &sieve{spans}
}

// Passes is that of kv.Sieve.
func (v *sieve) Passes(key []byte) bool {
	i := sort.Search(len(v.spans), func(i int) bool { return v.spans[i].End == nil || bytes.Compare(key, v.spans[i].End) < 0 })
	return i < len(v.spans) && bytes.Compare(key, v.spans[i].Start) >= 0 && v.spans[i].stretch.Has(key[len(v.spans[i].before):])
}

// fewest rows are read where it is not known whether they are wanted.
const fewest = 4

// Next is that of kv.Scanner.
func (l *leaping) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	batch.Reset()
	for batch.Len() == 0 && len(l.spans) > 0 {
		if l.few == 0 {
			l.few = fewest
			last := len(l.spans) - 1
			if l.each {
				last = 0
			}
			if rest := (kv.Span{Start: l.spans[0].Start, End: l.spans[last].End}); l.in == nil || !l.in.Again(rest) {
				l.Close()
				l.in = l.open(rest, kv.ScanOptions{Limit: l.few, Sieve: l.sieve})
			}
		}
		if err := l.in.Next(ctx, &l.rows, min(l.few, limit)); err != nil {
			return err
		}
		if l.rows.Len() == 0 {
			if l.few, l.spans = 0, l.spans[1:]; !l.each {
				l.spans = nil
			}
			continue
		}
		l.few *= 4
		for i := range l.rows.Len() {
			key := l.rows.Key(i)
			if !l.reach(key) {
				if l.few = 0; len(l.spans) == 0 {
					return nil
				}
				continue
			}
			l.few = max(l.few, fewest)
			if s := &l.spans[0]; s.stretch.Has(key[len(s.before):]) {
				batch.Append(key, l.rows.Value(i))
			}
		}
	}
	return nil
}

// reach drops the spans before a key and tells whether the next one has it. Only spans that have
// something are worth cutting.
func (l *leaping) reach(key []byte) bool {
	for len(l.spans) > 0 {
		s := &l.spans[0]
		if s.End != nil && bytes.Compare(key, s.End) >= 0 {
			l.spans = l.spans[1:]
			continue
		}
		if bytes.Compare(key, s.Start) < 0 {
			return false
		}
		parts := s.stretch.Cut()
		if parts == nil {
			return true
		}
		rest := make([]span, 0, len(parts)+len(l.spans)-1)
		for _, p := range parts {
			rest = append(rest, newSpan(s.before, p))
		}
		l.spans = append(rest, l.spans[1:]...)
	}
	return false
}

// Again declines.
func (l *leaping) Again(kv.Span) bool { return false }

// Close ends the reading.
func (l *leaping) Close() {
	if l.in != nil {
		l.in.Close()
		l.in = nil
	}
}
