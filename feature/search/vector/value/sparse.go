package value

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/internal/simd/distance"
)

// Sparse is a decoded sparsevec.
type Sparse struct {
	Dims    int
	Indices []int32   // ascending, from 0
	Values  []float32 // not zero
}

const maxNonZero = 16_000

func checkNonZero(n int) error {
	if n > maxNonZero {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "sparsevec cannot have more than %d non-zero elements", maxNonZero)
	}
	return nil
}

// DecodeSparse returns a view of a stored value.
func DecodeSparse(v []byte) Sparse {
	words := View[int32](v)
	n := len(words) / 2
	return Sparse{int(words[0]), words[1 : 1+n], View[float32](v)[1+n:]}
}

// Encode returns the stored value.
func (s Sparse) Encode() []byte {
	return slices.Concat(Bytes([]int32{int32(s.Dims)}), Bytes(s.Indices), Bytes(s.Values))
}

func (s *Sparse) add(index int32, x float32) {
	if x != 0 {
		s.Indices, s.Values = append(s.Indices, index), append(s.Values, x)
	}
}

func (s Sparse) checkIndices() error {
	for i, at := range s.Indices {
		switch {
		case at < 0 || int(at) >= s.Dims:
			return pgerr.New(pgerr.DataException, "sparsevec index out of bounds")
		case i > 0 && at < s.Indices[i-1]:
			return pgerr.New(pgerr.DataException, "sparsevec indices must be in ascending order")
		case i > 0 && at == s.Indices[i-1]:
			return pgerr.New(pgerr.DataException, "sparsevec indices must not contain duplicates")
		}
	}
	return nil
}

// Normalized returns the vector with norm 1, unless it is zero.
func (s Sparse) Normalized() Sparse {
	unit, _ := Normalized(s.Values)
	out := Sparse{Dims: s.Dims}
	for i, x := range unit {
		out.add(s.Indices[i], x)
	}
	return out
}

// Sum merges the elements of two vectors.
func (s Sparse) Sum(kind distance.Sum, t Sparse) (sum float32) {
	for i, j := 0, 0; i < len(s.Indices) || j < len(t.Indices); {
		var x, y float32
		switch {
		case j == len(t.Indices) || i < len(s.Indices) && s.Indices[i] < t.Indices[j]:
			x, i = s.Values[i], i+1
		case i == len(s.Indices) || t.Indices[j] < s.Indices[i]:
			y, j = t.Values[j], j+1
		default:
			x, y, i, j = s.Values[i], t.Values[j], i+1, j+1
		}
		sum += kind.Term(x, y)
	}
	return sum
}
