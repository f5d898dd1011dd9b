package parquet

import (
	"encoding/binary"
	"errors"
)

// Value types of Thrift's compact protocol.
const (
	thriftTrue = iota + 1
	thriftFalse
	thriftByte
	thriftI16
	thriftI32
	thriftI64
	thriftDouble
	thriftBinary
	thriftList
	thriftSet
	thriftMap
	thriftStruct
	thriftUUID
)

const maxThriftDepth = 64

var (
	errTruncated = errors.New("the metadata is truncated")
	errMetadata  = errors.New("the metadata is invalid")
)

// thrift decodes the compact protocol, in which footers and page headers are written. It allocates nothing. After the first error
// all methods return zero values and all loops end.
type thrift struct {
	data  []byte
	next  byte // type of the value at the start of data; 0 once it is consumed
	depth int
	err   error
}

func newThrift(data []byte) *thrift { return &thrift{data: data, next: thriftStruct} }

// fail records the first error. It ignores nil.
func (d *thrift) fail(err error) {
	if d.err == nil && err != nil {
		d.err, d.data = err, nil
	}
}

func (d *thrift) take(n uint64) []byte {
	if n > uint64(len(d.data)) {
		d.fail(errTruncated)
		return nil
	}
	b := d.data[:n]
	d.data = d.data[n:]
	return b
}

func (d *thrift) byte() byte {
	if b := d.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (d *thrift) uvarint() uint64 {
	x, size := binary.Uvarint(d.data)
	switch {
	case size == 0:
		d.fail(errTruncated)
	case size < 0:
		d.fail(errMetadata)
	default:
		d.data = d.data[size:]
	}
	return x
}

func (d *thrift) zigzag() int64 {
	x := d.uvarint()
	return int64(x>>1) ^ -int64(x&1)
}

// expect consumes and returns the type of the next value, which must be in a range.
func (d *thrift) expect(first, last byte) byte {
	t := d.next
	if d.next = 0; t < first || t > last {
		d.fail(errMetadata)
	}
	return t
}

func (d *thrift) bool() bool { return d.expect(thriftTrue, thriftFalse) == thriftTrue }

func (d *thrift) int() int64 {
	if d.expect(thriftByte, thriftI64) == thriftByte {
		return int64(int8(d.byte()))
	}
	return d.zigzag()
}

// size reads a 32-bit integer that must not be negative.
func (d *thrift) size() int {
	x := d.int()
	if x < 0 || x >= 1<<31 {
		d.fail(errMetadata)
		return 0
	}
	return int(x)
}

// bytes returns a slice of the input.
func (d *thrift) bytes() []byte {
	d.expect(thriftBinary, thriftBinary)
	return d.take(d.uvarint())
}

// fields iterates over the field IDs of a struct. A value that the loop's body does not read is skipped.
func (d *thrift) fields(yield func(id int) bool) {
	d.expect(thriftStruct, thriftStruct)
	for id := 0; ; d.skip() {
		head := d.byte()
		if head == 0 {
			return
		}
		if id += int(head >> 4); head>>4 == 0 {
			id = int(d.zigzag())
		}
		if d.next = head & 15; !yield(id) {
			return
		}
	}
}

// elements iterates over a list, as fields does over a struct.
func (d *thrift) elements(yield func() bool) {
	d.expect(thriftList, thriftSet)
	head := d.byte()
	n := uint64(head >> 4)
	if n == 15 {
		n = d.uvarint()
	}
	for ; n > 0 && d.err == nil; n-- {
		if d.next = elementType(head & 15); !yield() {
			return
		}
		d.skip()
	}
}

// elementType maps booleans to bytes, which they are in containers. So every element consumes input.
func elementType(t byte) byte { return max(t, thriftByte) }

// skip passes over the next value, unless it has been consumed.
func (d *thrift) skip() {
	if d.depth++; d.depth > maxThriftDepth {
		d.fail(errMetadata)
	}
	switch d.next {
	case 0, thriftTrue, thriftFalse:
	case thriftByte, thriftI16, thriftI32, thriftI64:
		d.int()
	case thriftDouble:
		d.take(8)
	case thriftUUID:
		d.take(16)
	case thriftBinary:
		d.bytes()
	case thriftList, thriftSet:
		for range d.elements {
		}
	case thriftStruct:
		for range d.fields {
		}
	case thriftMap:
		d.skipMap()
	default:
		d.fail(errMetadata)
	}
	d.next = 0
	d.depth--
}

func (d *thrift) skipMap() {
	n := d.uvarint()
	if n == 0 {
		return
	}
	for both := d.byte(); n > 0 && d.err == nil; n-- {
		d.next = elementType(both >> 4)
		d.skip()
		d.next = elementType(both & 15)
		d.skip()
	}
}
