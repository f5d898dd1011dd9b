package peercache

import (
	"bytes"
	"encoding/binary"

	"datapunk/kv"
)

// encodePage writes a flag for the last page, and then each key and value after its length.
func encodePage(rows *kv.Batch, last bool) []byte {
	page := make([]byte, 1, 1+rows.Size()+3*rows.Len())
	if last {
		page[0] = 1
	}
	for i := range rows.Len() {
		for _, field := range [...][]byte{rows.Key(i), rows.Value(i)} {
			page = append(binary.AppendUvarint(page, uint64(len(field))), field...)
		}
	}
	return page
}

// decodePage accepts only ascending keys within the span.
func decodePage(page []byte, span kv.Span, rows *kv.Batch) (last, ok bool) {
	if rows.Reset(); len(page) == 0 || page[0] > 1 {
		return false, false
	}
	var previous []byte
	for rest := page[1:]; len(rest) > 0; {
		var fields [2][]byte
		for i := range fields {
			length, n := binary.Uvarint(rest)
			if n <= 0 || length > uint64(len(rest)-n) {
				return false, false
			}
			fields[i], rest = rest[n:][:length], rest[n:][length:]
		}
		key := fields[0]
		if bytes.Compare(key, previous) <= 0 || bytes.Compare(key, span.Start) < 0 || bytes.Compare(key, span.End) >= 0 {
			return false, false
		}
		rows.Append(key, fields[1])
		previous = key
	}
	return page[0] == 1, page[0] == 1 || rows.Len() > 0
}
