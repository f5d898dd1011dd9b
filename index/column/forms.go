package column

import (
	"context"
	"slices"

	"datapunk/kv"
)

// Span is where the segment's columns lie.
func (s *Segment) Span() kv.Span {
	next := Segment{Storage: s.Storage, Number: s.Number + 1}
	return kv.Span{Start: s.place(nil, 0), End: next.place(nil, 0)}
}

// Forms reads the segment, and tells of each column and stored path how many bytes it has and how it is encoded. Column 0 is the keys of the rows.
func (s *Segment) Forms(ctx context.Context, view kv.View, tell func(p Path, bytes int, encoding string)) error {
	scan := view.Scan(s.Span(), kv.ScanOptions{})
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(ctx, &batch, 1); err != nil || batch.Len() == 0 {
			return err
		}
		key, value := batch.Key(0), batch.Value(0)
		p, valid := s.parseKey(key)
		var c Column
		if _, ok := c.openHead(value); !ok || !valid {
			return kv.ErrCorrupt
		}
		tell(p, len(value), c.encoding())
	}
}

// encoding is the column's form as other databases call it.
func (c *Column) encoding() string {
	blocks := c.packed.blocks
	switch {
	case c.form == texts || c.form == datums:
		return "plain"
	case !slices.ContainsFunc(blocks, func(b packedBlock) bool { return b.least != blocks[0].least || b.greatest != b.least }):
		return "constant"
	case c.form != numbers:
		return "dictionary"
	case c.packed.kind() == line:
		return "delta"
	case c.packed.kind() == runs:
		return "run-length"
	}
	return "packed"
}
