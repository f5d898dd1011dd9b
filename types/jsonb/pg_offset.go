package jsonb

import "unsafe"

// Place returns the byte offset that a container would have within a value in PostgreSQL's encoding. jsonpath's keyvalue()
// derives its ids from that. part must point into whole.
func Place(whole, part []byte) int {
	p := places{part: part}
	p.walk(whole, 0)
	return p.found
}

type places struct {
	part  []byte
	found int
}

// walk returns the end offset of a value that starts at the given offset.
func (p *places) walk(b []byte, at int) int {
	const word = 4
	aligned := (at + word - 1) / word * word
	switch KindOf(b) {
	case Null, True, False:
		return at
	case String:
		return at + len(b) - 1
	case Number:
		return aligned + numberSize(Num(b).String())
	}
	if unsafe.SliceData(b) == unsafe.SliceData(p.part) {
		p.found = aligned
	}
	c := open(b)
	at = aligned + word + word*c.n
	if c.isObj {
		at += word * c.n
		for i := range c.n {
			at += len(c.key(i))
		}
	}
	for i := range c.n {
		at = p.walk(c.value(i), at)
	}
	return at
}

// numberSize is the size of a numeric in PostgreSQL: a header and groups of four digits.
func numberSize(text string) int {
	if text[0] == '-' {
		text = text[1:]
	}
	point := len(text)
	for i := range text {
		if text[i] == '.' {
			point = i
		}
	}
	scale := max(len(text)-point-1, 0)
	// Groups are counted from the point: those from first on to that of last are stored.
	first, last, some := 0, 0, false
	for i, c := range text {
		if c == '.' || c == '0' {
			continue
		}
		group := (point - i - 1) / 4
		if i > point {
			group = -(i-point-1)/4 - 1
		}
		if !some {
			first, some = group, true
		}
		last = group
	}
	size := 4 + 2
	if scale > 63 || first > 63 || first < -64 {
		size += 2
	}
	if some {
		size += 2 * (first - last + 1)
	}
	return size
}
