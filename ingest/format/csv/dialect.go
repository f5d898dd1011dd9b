package csv

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// dialect is how the records of a file are written. A quoted value begins right behind the delimiter or the line's begin; a quote
// anywhere else is a character as others.
type dialect struct {
	delim   byte
	quote   byte // 0: there is none
	escape  byte // before a quote within quotes
	end     byte // of a line: a newline, or a carriage return where there are no newlines
	comment byte // begins a line that is skipped; 0 if there is none
	spaced  bool // a space after a delimiter belongs to it
	// tolerant ends a record that has a stray quote at the end of that line.
	tolerant bool
	// backslashes escape delimiters and line ends in unquoted values.
	backslashes bool
}

// ones has 1 in each byte, tops the highest bit.
const ones, tops = 0x0101010101010101, 0x8080808080808080

// stop finds the next delimiter or line end. There is one in b, and Room behind it.
func (d *dialect) stop(b []byte, i int) int {
	delim, end := uint64(d.delim)*ones, uint64(d.end)*ones
	for ; ; i += 8 {
		word := binary.LittleEndian.Uint64(b[i:])
		x, y := word^delim, word^end
		if found := ((x - ones) &^ x & tops) | ((y - ones) &^ y & tops); found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
}

// close finds the quote that ends a value whose first character is at i, or -1; doubled: there are escapes in it.
func (d *dialect) close(b []byte, i int) (at int, doubled bool) {
	for {
		next := bytes.IndexByte(b[i:], d.quote)
		if next < 0 {
			return -1, doubled
		}
		if d.escape != d.quote && d.escape != 0 {
			doubled = doubled || bytes.IndexByte(b[i:i+next], d.escape) >= 0
			escapes := 0
			for escapes < next && b[i+next-1-escapes] == d.escape {
				escapes++
			}
			if escapes%2 == 0 {
				return i + next, doubled
			}
			i += next + 1
			continue
		}
		if i += next; i+1 < len(b) && b[i+1] == d.quote && d.escape != 0 {
			i, doubled = i+2, true
			continue
		}
		return i, doubled
	}
}

// quoting is how a value is written.
type quoting uint8

const (
	bare quoting = iota
	quoted
	escaped // quoted, with escapes in it
	stray   // text follows its closing quote, and it is unclear where it ends
)

// value returns the value that begins at i, and the index of the delimiter or line end after it, which is negative if a quote is
// not closed. b has Room after its end.
//
// Quotes around the start of a value, as in `"Blue" moon`, are part of it, provided that it would end in the same place without them.
func (d *dialect) value(b []byte, i int) (text []byte, q quoting, at int) {
	if d.quote == 0 || b[i] != d.quote {
		at = d.stop(b[:cap(b)], i)
		for d.backslashes && at+1 < len(b) && d.isEscaped(b, i, at) {
			at = d.stop(b[:cap(b)], at+1)
		}
		return b[i:at], bare, at
	}
	end, doubled := d.close(b, i+1)
	if end < 0 {
		return nil, stray, d.strayEnd(b, i, -1)
	}
	at = d.stop(b[:cap(b)], end+1)
	if at > end+1 && len(bytes.TrimSpace(b[end+1:at])) > 0 {
		if b[end-1] == '\\' || d.stop(b[:cap(b)], i) < at {
			return b[i:at], stray, d.strayEnd(b, i, at)
		}
		return b[i:at], bare, at
	}
	if doubled {
		return b[i+1 : end], escaped, at
	}
	return b[i+1 : end], quoted, at
}

// unescape removes escapes in place. As in COPY, the escape character is ordinary unless a quote or another one follows.
func (d *dialect) unescape(text []byte) []byte { return removeEscapes(text, d.escape, d.quote) }

// cut is lines.Cut. If a quote is not closed, it says where that is.
func (d *dialect) cut(b []byte, from, limit int) (int, bool) {
	if from >= limit {
		return from, true
	}
	end := -1 // the first line end behind which the next record may begin
	for i := from; ; {
		if end < i {
			start := max(i, limit-1)
			if start > len(b) {
				return 0, false
			}
			next := bytes.IndexByte(b[start:], d.end)
			if next < 0 {
				return 0, false
			}
			end = start + next
		}
		q := -1
		if d.quote != 0 {
			q = bytes.IndexByte(b[i:end], d.quote)
		}
		if q < 0 && d.isEscaped(b, from, end) {
			i, limit, end = end, end+2, -1
			continue
		}
		if q < 0 {
			return end + 1, true
		}
		if q += i; d.comment != 0 {
			if line := i + bytes.LastIndexByte(b[i:q], d.end) + 1; (line > i || i == from) && b[line] == d.comment {
				i = q + bytes.IndexByte(b[q:], d.end)
				continue
			}
		}
		if q != from && !d.startsValue(b, from, q) {
			i = q + 1
			continue
		}
		at, _ := d.close(b, q+1)
		if at < 0 {
			return q, false
		}
		if i = at + 1; d.tolerant && (i == len(b) || b[i] != d.delim && b[i] != d.end) {
			if bytes.IndexByte(b[i:], d.end) < 0 {
				return q, false
			}
			_, _, i = d.value(b, q)
		}
	}
}

// strayEnd returns where the value with a stray quote at i ends.
func (d *dialect) strayEnd(b []byte, i, strict int) int {
	if !d.tolerant {
		return strict
	}
	return i + bytes.IndexByte(b[i:], d.end)
}

// startsValue reports whether b[at] follows a delimiter or a line end, in a text that begins before it at from.
func (d *dialect) startsValue(b []byte, from, at int) bool {
	if d.spaced && at-2 >= from && b[at-1] == ' ' && b[at-2] == d.delim {
		at--
	}
	return (b[at-1] == d.delim || b[at-1] == d.end) && !(d.backslashes && d.isEscaped(b, from, at-1))
}
