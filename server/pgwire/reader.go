package pgwire

import (
	"bytes"
	"encoding/binary"
	"slices"
	"unsafe"
)

// reader decodes a message. Each method reports whether enough bytes were left.
type reader struct{ b []byte }

func (r *reader) byte() (byte, bool) {
	if len(r.b) < 1 {
		return 0, false
	}
	v := r.b[0]
	r.b = r.b[1:]
	return v, true
}

func (r *reader) int16() (int, bool) {
	if len(r.b) < 2 {
		return 0, false
	}
	v := binary.BigEndian.Uint16(r.b)
	r.b = r.b[2:]
	return int(v), true
}

func (r *reader) int32() (int32, bool) {
	if len(r.b) < 4 {
		return 0, false
	}
	v := binary.BigEndian.Uint32(r.b)
	r.b = r.b[4:]
	return int32(v), true
}

// formats reads a list of format codes into a buffer.
func (r *reader) formats(into []int16) ([]int16, bool) {
	n, ok := r.int16()
	if !ok || len(r.b) < 2*n {
		return nil, false
	}
	if n == 1 && r.b[0]|r.b[1] == 0 { // all in text format, the same as no codes
		r.b = r.b[2:]
		return into[:0], true
	}
	out := slices.Grow(into[:0], n)[:n]
	for i := range out {
		v, _ := r.int16()
		out[i] = int16(v)
	}
	return out, true
}

func (r *reader) bytes(n int) ([]byte, bool) {
	if n < 0 || len(r.b) < n {
		return nil, false
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v, true
}

func (r *reader) string() (string, bool) {
	v, ok := r.text()
	return string(v), ok
}

// borrowed is string for a caller that keeps no reference to the result, which shares the message's memory.
func (r *reader) borrowed() (string, bool) {
	v, ok := r.text()
	return unsafe.String(unsafe.SliceData(v), len(v)), ok
}

// text is string without a copy.
func (r *reader) text() ([]byte, bool) {
	n := bytes.IndexByte(r.b, 0)
	if n < 0 {
		return nil, false
	}
	v := r.b[:n]
	r.b = r.b[n+1:]
	return v, true
}

// values reads parameters: their number, then each with its length, -1 for null.
func (r *reader) values(into [][]byte) ([][]byte, bool) {
	n, ok := r.int16()
	if !ok {
		return nil, false
	}
	out := slices.Grow(into[:0], int(n))[:n]
	clear(out)
	for i := range out {
		size, ok := r.int32()
		if !ok {
			return nil, false
		}
		if size < 0 {
			continue
		}
		if out[i], ok = r.bytes(int(size)); !ok {
			return nil, false
		}
	}
	return out, true
}
