package vector

import (
	"bytes"

	"datapunk/internal/simd"
)

// MayContain appends to out the rows of sel that may contain needle. v must be a flat vector of bytes. Out-of-line values that
// are adjacent in one buffer, as those of a column segment are, are searched in a single pass.
func (v *Vector) MayContain(out, sel []int32, needle string) []int32 {
	text := v.consecutive(sel)
	if text == nil {
		return append(out, sel...)
	}
	views, next := Of[View](v), -1 // the first occurrence at or after the current row
	for _, i := range sel {
		view := &views[i]
		if start := int(view.Offset); !view.Inline() && next < start {
			next = start + index(text[start:], needle)
		}
		if view.Inline() || next+len(needle) <= int(view.Offset+view.Len) {
			out = append(out, i)
		}
	}
	return out
}

// consecutive returns the buffer up to the last long value of some rows, if these ascend in it and fill much of their range.
func (v *Vector) consecutive(sel []int32) []byte {
	if len(v.heap.buffers) != 1 {
		return nil
	}
	views, start, end, filled := Of[View](v), 0, 0, 0
	for _, i := range sel {
		if view := &views[i]; !view.Inline() {
			if int(view.Offset) < end {
				return nil
			}
			if end = int(view.Offset + view.Len); filled == 0 {
				start = int(view.Offset)
			}
			filled += int(view.Len)
		}
	}
	if filled == 0 || 8*filled < end-start {
		return nil
	}
	return v.heap.buffers[0][:end]
}

// index returns the position of a needle, or the length of the text.
func index(text []byte, needle string) int {
	at := 0
	for misses := 0; misses < 8+at/16; misses++ { // or the first and last byte are too common
		if at += simd.SkipUnlike(text[at:], needle); at+len(needle) > len(text) {
			return len(text)
		}
		if string(text[at:at+len(needle)]) == needle {
			return at
		}
		at++
	}
	if rest := bytes.Index(text[at:], []byte(needle)); rest >= 0 {
		return at + rest
	}
	return len(text)
}
