package spill

import (
	"encoding/binary"
	"errors"
	"unsafe"

	"datapunk/types"
	"datapunk/types/vector"
)

// A block is its columns, one after another; the run knows how many rows there are.
//
//	┌───────┬──────────────────────────┬──────────────────────────────────────────┐
//	│ nulls │ bitmap, if nulls is 1    │ values                                   │
//	│ 1     │ 8 × ⌈rows / 64⌉          │ fixed width: as they lie in memory       │
//	│       │                          │ bytes: rows × length (4), then the bytes │
//	│       │                          │ numeric: AppendStorage of those not null │
//	└───────┴──────────────────────────┴──────────────────────────────────────────┘
//
// Numerics of one scale have a second bit in the first byte. Their values are the scale (2), then the integers as they
// lie in memory.
//
// In a temporary file, a value of vector.Large bytes or more lies outside the block. Its length has the bit outOfBlock,
// and its bytes in the block are its position in the file (8).

const outOfBlock = 1 << 31

// These flags make up the first byte of an encoded column: a null bitmap follows, and the values are numerics stored as
// integers with a common scale.
const hasNulls, isScaled = 1, 2

var errCut = errors.New("a block of a temporary file is cut short")

// width returns the bytes that one value takes in a vector, not counting string data that is stored separately.
func width(p types.Phys) int {
	switch p {
	case types.Int16:
		return 2
	case types.Int32, types.Float32:
		return 4
	case types.Int64, types.Float64:
		return 8
	case types.Interval, types.TimeTZ, types.Bytes:
		return 16
	case types.Numeric:
		return 32
	}
	return 1
}

// raw returns the first n values of a fixed-width vector as bytes, without copying them.
func raw(v *vector.Vector, n int) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(vector.Of[byte](v)))), n*width(v.Phys()))
}

func rawDigits(digits []int64) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(digits))), 8*len(digits))
}

// Encode serializes the selected rows of b and appends them to dst, in a form that another process can read with
// Decode.
func Encode(dst []byte, b *vector.Batch) []byte {
	plain, rows := &vector.Batch{N: b.Rows()}, b.Selection(nil)
	for _, c := range b.Cols {
		v := vector.New(c.Type, plain.N)
		v.Gather(0, c, rows)
		plain.Cols = append(plain.Cols, v)
	}
	return encode(dst, plain, nil)
}

// Decode deserializes a block of n rows that Encode wrote into b. The columns of b must already have the right types.
func Decode(b *vector.Batch, n int, block []byte) error { return decode(b, n, block, nil) }

// encode serializes b, which must have no selection vector, and appends it to dst. A numeric column
// whose values share one scale is written as integers. If texts is not nil, it holds the already encoded values of the
// string columns, and b supplies only their null bitmaps.
func encode(dst []byte, b *vector.Batch, texts []encodedText) []byte {
	for k, v := range b.Cols {
		digits, scale, scaled := v.Scaled()
		first := byte(0)
		if scaled {
			first = isScaled
		}
		if !v.Nulls.Any() {
			dst = append(dst, first)
		} else {
			dst = append(dst, first|hasNulls)
			for word := range (b.N + 63) / 64 {
				var bits uint64
				if word < len(v.Nulls) {
					bits = v.Nulls[word]
				}
				dst = binary.LittleEndian.AppendUint64(dst, bits)
			}
		}
		switch v.Phys() {
		case types.Bytes:
			if texts != nil {
				dst = append(append(dst, texts[k].lengths...), texts[k].data...)
				break
			}
			views := vector.Of[vector.View](v)
			for i := range b.N {
				n := views[i].Len
				if v.Null(i) {
					n = 0
				}
				dst = binary.LittleEndian.AppendUint32(dst, n)
			}
			for i := range b.N {
				if !v.Null(i) {
					dst = append(dst, v.Bytes(i)...)
				}
			}
		case types.Numeric:
			if scaled {
				dst = append(binary.LittleEndian.AppendUint16(dst, uint16(scale)), rawDigits(digits[:b.N])...)
				break
			}
			for i := range b.N {
				if !v.Null(i) {
					dst = vector.AppendDatum(dst, v, i)
				}
			}
		default:
			dst = append(dst, raw(v, b.N)...)
		}
	}
	return dst
}

// encodedText holds the values of a byte string column in the format of a block.
type encodedText struct{ lengths, data []byte }

// add encodes the selected rows of a string column, and records their nulls in the bitmap nulls. Large values are
// written directly to f and only their file offset is kept; add returns their total length.
func (t *encodedText) add(f *File, v *vector.Vector, sel []int32, nulls *vector.Bitmap) (large int64, err error) {
	lengths, data := t.lengths, t.data
	for _, i := range sel {
		var value []byte
		if len(v.Nulls) > 0 && v.Null(int(i)) {
			nulls.Set(len(lengths) / 4)
		} else {
			value = v.Bytes(int(i))
		}
		if len(value) < vector.Large {
			lengths, data = binary.LittleEndian.AppendUint32(lengths, uint32(len(value))), append(data, value...)
			continue
		}
		at, err := f.writeLarge(v, int(i))
		if err != nil {
			return 0, err
		}
		lengths = binary.LittleEndian.AppendUint32(lengths, uint32(len(value))|outOfBlock)
		data, large = binary.LittleEndian.AppendUint64(data, uint64(at)), large+int64(len(value))
	}
	t.lengths, t.data = lengths, data
	return large, nil
}

// decodeText decodes a string column into v from its lengths and data, and returns the unread rest of data. Large
// values, which are stored outside the block, are read from f.
func decodeText(v *vector.Vector, lengths, data []byte, f *File) ([]byte, error) {
	if rest, ok := v.SetConsecutive(lengths, data); ok { // it refuses outOfBlock, which exceeds the size of any block
		return rest, nil
	} else if f == nil {
		return nil, errCut
	}
	for i := range len(lengths) / 4 {
		length := int(binary.LittleEndian.Uint32(lengths[4*i:]))
		switch {
		case length <= len(data):
			v.SetBytes(i, data[:length])
			data = data[length:]
		case length&outOfBlock != 0 && len(data) >= 8:
			if err := f.readLarge(v, i, int64(binary.LittleEndian.Uint64(data)), length&^outOfBlock); err != nil {
				return nil, err
			}
			data = data[8:]
		default:
			return nil, errCut
		}
	}
	return data, nil
}

// decode deserializes a block of n rows into b, whose columns must already have the right types. f is the file that
// holds large values stored outside the block, or nil.
func decode(b *vector.Batch, n int, src []byte, f *File) error {
	b.N, b.Sel = n, nil
	for _, v := range b.Cols {
		v.Init(v.Type, n)
		if len(src) < 1 {
			return errCut
		}
		nulls, scaled := src[0]&hasNulls != 0, src[0]&isScaled != 0
		src = src[1:]
		if nulls {
			words := (n + 63) / 64
			if len(src) < 8*words {
				return errCut
			}
			for range words {
				v.Nulls = append(v.Nulls, binary.LittleEndian.Uint64(src))
				src = src[8:]
			}
		}
		switch v.Phys() {
		case types.Bytes:
			if len(src) < 4*n {
				return errCut
			}
			var err error
			if src, err = decodeText(v, src[:4*n], src[4*n:], f); err != nil {
				return err
			}
		case types.Numeric:
			if scaled {
				if len(src) < 2+8*n {
					return errCut
				}
				src = src[2+copy(rawDigits(v.Scale(int(binary.LittleEndian.Uint16(src)))[:n]), src[2:]):]
				break
			}
			for i := range n {
				if v.Null(i) {
					continue
				}
				rest, ok := v.DecodeDatum(i, src)
				if !ok {
					return errCut
				}
				src = rest
			}
		default:
			to := raw(v, n)
			if copy(to, src) < len(to) {
				return errCut
			}
			src = src[len(to):]
		}
	}
	return nil
}

// Size returns the approximate bytes that a batch occupies in memory, including unused capacity.
func Size(b *vector.Batch) int64 {
	n := int64(0)
	for _, v := range b.Cols {
		n += int64(v.Cap())*int64(width(v.Phys())) + int64(v.HeapBytes())
	}
	return n
}

// Grown estimates the bytes that a batch will hold after the given number of similar rows is appended.
func Grown(b *vector.Batch, more int) int64 {
	n, need := int64(0), b.N+more
	for _, v := range b.Cols {
		c := v.Cap()
		if need > c {
			c = max(need, 2*c)
		}
		n += int64(c) * int64(width(v.Phys()))
		if b.N > 0 {
			n += int64(v.HeapBytes()) * int64(need) / int64(b.N)
		}
	}
	return n
}

// Filled estimates the bytes that the rows of a batch need, not counting unused capacity.
func Filled(b *vector.Batch) int64 {
	n := int64(0)
	for _, v := range b.Cols {
		n += int64(b.N)*int64(width(v.Phys())) + int64(v.HeapBytes())
	}
	return n
}
