package onnx

import (
	"iter"
	"math"

	"google.golang.org/protobuf/encoding/protowire"

	"datapunk/internal/budget"
)

// The field numbers of onnx.proto. Generated code would not keep to the memory limit (decision 028).
const (
	modelGraph, modelOpset                                       = 7, 8
	opsetDomain, opsetVersion                                    = 1, 2
	graphNode, graphInitializer, graphInput, graphOutput         = 1, 5, 11, 12
	nodeInput, nodeOutput, nodeOp, nodeAttribute, nodeDomain     = 1, 2, 4, 5, 7
	attrName, attrFloat, attrInt, attrString, attrTensor         = 1, 2, 3, 4, 5
	attrFloats, attrInts, attrStrings                            = 7, 8, 9
	valueName, valueType, typeTensor, typeElement, typeShape     = 1, 2, 1, 1, 2
	shapeDim, dimValue                                           = 1, 1
	tensorDims, tensorType, tensorName, tensorRaw, tensorOutside = 1, 2, 8, 9, 14
	tensorFloats, tensorInt32s, tensorStrings                    = 4, 5, 6
	tensorInt64s, tensorDoubles                                  = 7, 10
)

// message is an encoded Protocol Buffers message.
type message []byte

func consumed(n int) int {
	check(n >= 0, "the file is truncated or malformed")
	return n
}

// all yields the payload of each occurrence of a field.
func (m message) all(field protowire.Number) iter.Seq[message] {
	return func(yield func(message) bool) {
		for rest := m; len(rest) > 0; {
			number, kind, n := protowire.ConsumeTag(rest)
			rest = rest[consumed(n):]
			payload := rest[:consumed(protowire.ConsumeFieldValue(number, kind, rest))]
			if rest = rest[len(payload):]; kind == protowire.BytesType {
				payload, _ = protowire.ConsumeBytes(payload)
			}
			if number == field && !yield(payload) {
				return
			}
		}
	}
}

// get returns the last occurrence of a field, or nil.
func (m message) get(field protowire.Number) (last message) {
	for payload := range m.all(field) {
		last = payload
	}
	return last
}

func (m message) integer(field protowire.Number) int {
	x, _ := protowire.ConsumeVarint(m.get(field)) // 0 if it is absent
	return int(x)
}

// push is append that asks for memory, since one or two bytes of a file can become an element.
func push[T string | float64](list []T, x T) []T {
	if len(list) == cap(list) {
		must(budget.Check(24 * int64(len(list))))
	}
	return append(list, x)
}

func (m message) texts(field protowire.Number) (list []string) {
	for payload := range m.all(field) {
		list = push(list, string(payload))
	}
	return list
}

// numbers decodes repeated fields, whether or not they are packed.
func (m message) numbers(read func([]byte) (float64, int), fields ...protowire.Number) (list []float64) {
	for _, field := range fields {
		for payload := range m.all(field) {
			for len(payload) > 0 {
				x, n := read(payload)
				list, payload = push(list, x), payload[consumed(n):]
			}
		}
	}
	return list
}

func readVarint(b []byte) (float64, int) {
	x, n := protowire.ConsumeVarint(b)
	return float64(int64(x)), n
}

func readFloat(b []byte) (float64, int) {
	x, n := protowire.ConsumeFixed32(b)
	return float64(math.Float32frombits(x)), n
}

func readDouble(b []byte) (float64, int) {
	x, n := protowire.ConsumeFixed64(b)
	return math.Float64frombits(x), n
}

func readInt32(b []byte) (float64, int) {
	x, n := protowire.ConsumeFixed32(b)
	return float64(int32(x)), n
}

func readInt64(b []byte) (float64, int) {
	x, n := protowire.ConsumeFixed64(b)
	return float64(int64(x)), n
}
