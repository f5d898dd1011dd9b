package arrow

import (
	"encoding/binary"
	"slices"

	flatbuffers "github.com/google/flatbuffers/go"

	"datapunk/internal/sliceutil"
)

// slots is a FlatBuffers table to be written, with the fields in the order of Arrow's .fbs files. nil is an absent field, and a union
// takes two: the member's number and its table.
type slots []any

// structs is a vector of structs that consist of 64-bit words.
type structs struct {
	words int // of each
	data  []int64
}

// encode returns a buffer with the table as its root.
func (s slots) encode() []byte {
	b := flatbuffers.NewBuilder(0)
	b.Finish(s.build(b))
	return b.FinishedBytes()
}

func (s slots) build(b *flatbuffers.Builder) flatbuffers.UOffsetT {
	offsets := sliceutil.Map(s, func(value any) flatbuffers.UOffsetT { return buildReferenced(b, value) })
	b.StartObject(len(s))
	for i, value := range s {
		switch v := value.(type) {
		case nil:
			continue
		case bool:
			b.PrependBool(v)
		case byte:
			b.PrependByte(v)
		case int16:
			b.PrependInt16(v)
		case int32:
			b.PrependInt32(v)
		case int64:
			b.PrependInt64(v)
		default:
			b.PrependUOffsetT(offsets[i])
		}
		b.Slot(i)
	}
	return b.EndObject()
}

// buildReferenced writes a value that lies outside its table. It returns 0 for a scalar.
func buildReferenced(b *flatbuffers.Builder, value any) flatbuffers.UOffsetT {
	switch v := value.(type) {
	case string:
		return b.CreateString(v)
	case slots:
		return v.build(b)
	case []slots:
		tables := sliceutil.Map(v, func(s slots) flatbuffers.UOffsetT { return s.build(b) })
		return b.CreateVectorOfTables(tables)
	case structs:
		b.StartVector(8, len(v.data), 8)
		for _, x := range slices.Backward(v.data) {
			b.PrependInt64(x)
		}
		return b.EndVector(len(v.data) / v.words)
	}
	return 0
}

const (
	metadataV5   = int16(4)
	continuation = "\xff\xff\xff\xff"
	endOfStream  = continuation + "\x00\x00\x00\x00"
)

// encodeMessage returns a Message with its prefix and padding.
func encodeMessage(kind byte, header slots, bodySize int64) []byte {
	m := slots{metadataV5, kind, header, bodySize}.encode()
	m = append(m, padding(len(m))...)
	return append(binary.LittleEndian.AppendUint32([]byte(continuation), uint32(len(m))), m...)
}

// padding returns the zeros that align n bytes to eight.
func padding(n int) []byte { return make([]byte, -n&7) }
