package column

import (
	"context"
	"encoding/binary"

	"datapunk/kv"
)

// formNames are the forms as other databases call them.
var formNames = map[form]string{numbers: "packed", choice: "dictionary", words: "dictionary", texts: "plain", datums: "plain"}

// Span is where the segment's columns lie.
func (s *Segment) Span() kv.Span {
	next := Segment{Storage: s.Storage, Number: s.Number + 1}
	return kv.Span{Start: s.place(nil, 0), End: next.place(nil, 0)}
}

// Forms reads the segment, and tells of each column how many bytes it has and in which form. Column 0 is the keys of the rows.
func (s *Segment) Forms(ctx context.Context, view kv.View, tell func(column, bytes int, form string)) error {
	scan := view.Scan(s.Span(), kv.ScanOptions{})
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(ctx, &batch, 1); err != nil || batch.Len() == 0 {
			return err
		}
		key, value := batch.Key(0), batch.Value(0)
		if len(value) == 0 {
			return kv.ErrCorrupt
		}
		tell(int(binary.BigEndian.Uint16(key[len(key)-2:])), len(value), formNames[form(value[0])])
	}
}
