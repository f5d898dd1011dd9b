package arrow

import (
	"encoding/binary"

	"datapunk/ingest/format/decode"
)

// slice returns n bytes from an offset, and fails if they are not there.
func slice(b []byte, at, n int) []byte {
	if at < 0 || n < 0 || n > len(b)-at {
		decode.Failf("an offset or length is out of bounds")
	}
	return b[at : at+n]
}

// signed decodes a little-endian integer of 1, 2, 4 or 8 bytes.
func signed(b []byte) int {
	switch len(b) {
	case 1:
		return int(int8(b[0]))
	case 2:
		return int(int16(binary.LittleEndian.Uint16(b)))
	case 4:
		return int(int32(binary.LittleEndian.Uint32(b)))
	}
	return int(binary.LittleEndian.Uint64(b))
}

// intAt returns element i of an array of integers.
func intAt(b []byte, i, width int) int { return signed(slice(b, i*width, width)) }

// object is a FlatBuffers table, whose fields are numbered as in Arrow's .fbs files. The zero value has no fields.
type object struct {
	data []byte
	at   int
}

// follow returns the table that the offset at a position refers to.
func follow(data []byte, at int) object { return object{data, at + signed(slice(data, at, 4))} }

// position returns where a field is, or 0.
func (o object) position(field int) int {
	if o.data == nil {
		return 0
	}
	vtable := o.at - signed(slice(o.data, o.at, 4))
	if entry := 4 + 2*field; entry < signed(slice(o.data, vtable, 2)) {
		if offset := signed(slice(o.data, vtable+entry, 2)) & 0xffff; offset != 0 {
			return o.at + offset
		}
	}
	return 0
}

func (o object) int(field, width, otherwise int) int {
	if at := o.position(field); at != 0 {
		return signed(slice(o.data, at, width))
	}
	return otherwise
}

func (o object) object(field int) object {
	if at := o.position(field); at != 0 {
		return follow(o.data, at)
	}
	return object{}
}

// vector returns the bytes of a string, or of a vector of structs or scalars.
func (o object) vector(field, width int) []byte {
	v := o.object(field)
	if v.data == nil {
		return nil
	}
	return slice(v.data, v.at+4, width*signed(slice(v.data, v.at, 4)))
}

// each visits a vector of tables.
func (o object) each(field int, visit func(object)) {
	for i := range len(o.vector(field, 4)) / 4 {
		visit(follow(o.data, o.object(field).at+4+4*i))
	}
}
