package parquet

import (
	"encoding/binary"
	"fmt"
)

// thriftFields is a Thrift struct to be written in the compact protocol. It is indexed by field ID, up to 15; nil is an absent field.
// The Go type of a value determines its Thrift type.
type thriftFields []any

// encodedStruct is a struct that is already encoded.
type encodedStruct []byte

func (s thriftFields) append(b []byte) []byte {
	previous := 0
	for id, value := range s {
		if value == nil {
			continue
		}
		head := len(b)
		var kind byte
		b, kind = appendThrift(append(b, 0), value)
		b[head], previous = byte(id-previous)<<4|kind, id
	}
	return append(b, 0)
}

// appendThrift appends a value, and also returns its type.
func appendThrift(b []byte, value any) ([]byte, byte) {
	switch v := value.(type) {
	case bool:
		if v {
			return b, thriftTrue
		}
		return b, thriftFalse
	case int8:
		return append(b, byte(v)), thriftByte
	case int32:
		return binary.AppendVarint(b, int64(v)), thriftI32
	case int64:
		return binary.AppendVarint(b, v), thriftI64
	case string:
		return append(binary.AppendUvarint(b, uint64(len(v))), v...), thriftBinary
	case thriftFields:
		return v.append(b), thriftStruct
	case encodedStruct:
		return append(b, v...), thriftStruct
	case []int32:
		return appendThriftList(b, thriftI32, v), thriftList
	case []string:
		return appendThriftList(b, thriftBinary, v), thriftList
	case []thriftFields:
		return appendThriftList(b, thriftStruct, v), thriftList
	case []encodedStruct:
		return appendThriftList(b, thriftStruct, v), thriftList
	}
	panic(fmt.Sprintf("no Thrift type for %T", value))
}

func appendThriftList[T any](b []byte, kind byte, list []T) []byte {
	if b = append(b, byte(min(len(list), 15))<<4|kind); len(list) >= 15 {
		b = binary.AppendUvarint(b, uint64(len(list)))
	}
	for _, e := range list {
		b, _ = appendThrift(b, e)
	}
	return b
}
