// Package space has what the vector indexes share: the metric spaces of the operator classes, and the scan of candidates.
package space

import (
	"math"
	"strings"

	"datapunk/feature/search/vector/value"
	"datapunk/internal/pgerr"
	"datapunk/internal/simd/distance"
)

// Space compares a Point with codes, the compact forms that an index stores. It may be shared by goroutines.
type Space interface {
	// Encode returns a new code for a value, or nil if the value has no distance, as a zero vector has no cosine.
	Encode(value []byte) []byte
	// Query returns a value as a Point, at full precision.
	Query(value []byte) (*Point, error)
	// Decode sets p to a code.
	Decode(p *Point, code []byte)
	// Distance ascends with the operator, and is never NaN.
	Distance(p *Point, code []byte) float32
}

// Averager is a Space in which k-means works.
type Averager interface {
	Space
	// Centroid returns the code for the mean of some codes.
	Centroid(codes [][]byte) []byte
}

// Point is a decoded vector. Its zero value may be given to Decode.
type Point struct {
	floats, buffer []float32
	code           []byte
}

// New returns the space of an operator class, such as halfvec_cosine_ops.
func New(class string, dims int) (Space, error) {
	typ, metric, _ := strings.Cut(strings.TrimSuffix(class, "_ops"), "_")
	sum, numeric := sums[metric]
	m := numericMetric{sum, metric == "cosine", dims}
	switch {
	case typ == "vector" && numeric:
		return &dense{m, value.Vector}, nil
	case typ == "halfvec" && numeric:
		return &dense{m, value.Halfvec}, nil
	case typ == "sparsevec" && numeric:
		return &sparse{m}, nil
	case typ == "bit" && metric == "hamming":
		return &bits{dims, value.Hamming}, nil
	case typ == "bit" && metric == "jaccard":
		return &bits{dims, value.Jaccard}, nil
	}
	return nil, pgerr.Unsupported("operator class \"%s\" for a vector index", class)
}

// The cosine distance is half the squared L2 distance of unit vectors. Unlike their inner product, that loses little to
// quantization when they are close.
var sums = map[string]distance.Sum{"l2": distance.SquaredL2, "cosine": distance.SquaredL2, "ip": distance.Dot, "l1": distance.L1}

type numericMetric struct {
	sum       distance.Sum
	normalize bool
	dims      int
}

func (m *numericMetric) fromSum(x float32) float32 {
	switch {
	case x != x:
		return math.MaxFloat32
	case m.sum == distance.Dot:
		return -x
	}
	return x
}
