package onnx

import (
	"math"
	"slices"

	"datapunk/internal/budget"
	"datapunk/internal/sliceutil"
)

// elementType is TensorProto.DataType.
type elementType int

const (
	floatType  elementType = 1
	int32Type  elementType = 6
	int64Type  elementType = 7
	stringType elementType = 8
	boolType   elementType = 9
	doubleType elementType = 11
)

func typeOf(code int) elementType {
	t := elementType(code)
	if !slices.Contains([]elementType{floatType, int32Type, int64Type, stringType, boolType, doubleType}, t) {
		unsupported("ONNX element type %d", code)
	}
	return t
}

const (
	maxRank  = 8
	maxWidth = 1 << 16 // of the features, the outputs and the classes
	maxNames = 1 << 20 // of the inputs, outputs, attributes and constants of a graph and its nodes
	maxCost  = 1 << 24 // of one run, in elements made or read; it bounds both memory and the time until a cancel is noticed
)

// tensor is row-major, and immutable once its operator has returned.
type tensor struct {
	kind  elementType
	shape []int
	data  []float64
}

// size returns the number of elements of a shape, which it validates.
func size(shape []int) int {
	check(len(shape) <= maxRank, "a tensor has too many dimensions")
	n := 1
	for _, length := range shape {
		check(length > 0 && length <= maxCost/n, "a tensor is empty or too large")
		n *= length
	}
	return n
}

// round converts the elements to the tensor's type in place.
func (t *tensor) round() *tensor {
	for i, x := range t.data {
		switch t.kind {
		case floatType:
			t.data[i] = float64(float32(x))
		case int32Type, int64Type:
			t.data[i] = math.Trunc(x)
		case boolType:
			t.data[i] = truth(x != 0)
		}
	}
	return t
}

func (t *tensor) reshaped(shape ...int) *tensor {
	check(size(shape) == len(t.data), "%d elements do not have the shape %v", len(t.data), shape)
	return &tensor{t.kind, shape, t.data}
}

// position resolves an axis or an index, which counts from the end if it is negative.
func position(i, length int) int {
	check(i >= -length && i < length, "an axis or index is out of range")
	return (i + length) % length
}

// width returns the length of the last axis.
func (t *tensor) width() int { return t.shape[position(-1, len(t.shape))] }

func integers(values []float64) []int {
	must(budget.Check(8 * int64(len(values))))
	return sliceutil.Map(values, func(x float64) int { return int(max(min(x, math.MaxInt32), math.MinInt32)) })
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
