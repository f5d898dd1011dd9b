package extent

import (
	"context"
	"slices"
	"sync"

	"datapunk/kv"
	"datapunk/types/extent"
)

// skipScan reads the entries whose first column lies in a region of a plane. When the Z-order curve has left the region, it seeks
// to where the curve enters it again. Unlike leaping it computes no spans in advance, which matters for the probes of a join.
type skipScan struct {
	open   func(kv.Span, kv.ScanOptions) kv.Scanner
	in     kv.Scanner
	region extent.Region
	prefix []byte
	rest   kv.Span
	ahead  int // entries to read next, 0 before a seek
	done   bool
	rows   *kv.Batch // from batches, or nil
}

// How many entries are read at once. A seek costs about as much as the fewest.
const minAhead, maxAhead = 6, 64

// Next implements kv.Scanner.
func (s *skipScan) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	const maxBytes = 1 << 20
	batch.Reset()
	for size := 0; !s.done && batch.Len() < limit && size < maxBytes; {
		if s.ahead == 0 {
			s.seek()
		}
		rows, from, to, err := s.read(ctx, min(s.ahead, limit-batch.Len()))
		if err != nil {
			return err
		}
		var form []byte
		inside := false
		for i := from; i < to; i++ {
			form = rows.Key(i)[len(s.prefix):]
			if inside = s.region.Has(form); inside {
				batch.Append(rows.Key(i), rows.Value(i))
				size += len(rows.Value(i))
			}
		}
		switch {
		case form == nil:
			s.done = true
		case inside:
			s.ahead = min(max(2*s.ahead, minAhead), maxAhead)
		default:
			next, ok := s.region.Skip(slices.Grow(slices.Clip(s.prefix), len(form)), form)
			s.rest.Start, s.done, s.ahead = next, !ok, 0
		}
	}
	return nil
}

// lender is a scanner of entries in memory. Lend is Next without a copy.
type lender interface {
	Lend(limit int) (entries *kv.Batch, from, to int)
}

// batches are reused, since a join makes a skipScan for each row, and entries may hold large shapes.
var batches = sync.Pool{New: func() any { return new(kv.Batch) }}

// read returns the next entries as a part of a batch.
func (s *skipScan) read(ctx context.Context, limit int) (rows *kv.Batch, from, to int, err error) {
	if l, ok := s.in.(lender); ok {
		rows, from, to = l.Lend(limit)
		return rows, from, to, nil
	}
	if s.rows == nil {
		s.rows = batches.Get().(*kv.Batch)
	}
	err = s.in.Next(ctx, s.rows, limit)
	return s.rows, 0, s.rows.Len(), err
}

func (s *skipScan) seek() {
	if s.ahead = minAhead; s.in == nil {
		s.ahead = 1 // the first entry only shows the smallest size
	} else if s.in.Again(s.rest) {
		return
	}
	s.Close()
	s.in = s.open(s.rest, kv.ScanOptions{Limit: minAhead})
}

// Again declines.
func (s *skipScan) Again(kv.Span) bool { return false }

// Close implements kv.Scanner.
func (s *skipScan) Close() {
	if s.in != nil {
		s.in.Close()
		s.in = nil
	}
	if s.rows != nil {
		batches.Put(s.rows)
		s.rows = nil
	}
}
