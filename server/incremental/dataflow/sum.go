package dataflow

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"datapunk/internal/exact"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// sum is the state of count, sum and avg. It is exact, so a deleted value leaves no trace.
type sum struct {
	count   int64
	decimal numeric.Decimal
	float   exact.Sum
	// classes counts the numerics of each scale, since a sum has the largest, and the values that are not finite.
	classes map[int64]int64
}

// The classes that are no scale.
const (
	classNaN = -1 - iota
	classInfinity
	classMinusInfinity
)

func summable(t *types.Type) bool {
	return slices.Contains([]types.OID{types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDNumeric, types.OIDFloat4, types.OIDFloat8}, t.BaseType().OID)
}

func (s *sum) classify(class, weight int64) {
	if s.classes == nil {
		s.classes = map[int64]int64{}
	}
	if s.classes[class] += weight; s.classes[class] == 0 {
		delete(s.classes, class)
	}
}

func (s *sum) add(v *vector.Vector, i int, weight int64) error {
	switch i = v.Index(i); v.Phys() {
	case types.Int16:
		return s.addDecimal(numeric.FromInt64(int64(vector.Of[int16](v)[i])), weight)
	case types.Int32:
		return s.addDecimal(numeric.FromInt64(int64(vector.Of[int32](v)[i])), weight)
	case types.Int64:
		return s.addDecimal(numeric.FromInt64(vector.Of[int64](v)[i]), weight)
	case types.Float32:
		s.addFloat(float64(vector.Of[float32](v)[i]), weight)
	case types.Float64:
		s.addFloat(vector.Of[float64](v)[i], weight)
	default:
		return s.addDecimal(v.Number(i), weight)
	}
	return nil
}

func (s *sum) addFloat(x float64, weight int64) {
	switch {
	case math.IsNaN(x):
		s.classify(classNaN, weight)
	case math.IsInf(x, 1):
		s.classify(classInfinity, weight)
	case math.IsInf(x, -1):
		s.classify(classMinusInfinity, weight)
	default:
		s.float.AddProduct(x, float64(weight))
	}
}

func (s *sum) addDecimal(d numeric.Decimal, weight int64) (err error) {
	scale, finite := d.Scale()
	if !finite {
		x, err := d.Float64()
		s.addFloat(x, weight)
		return err
	}
	if scale > 0 {
		s.classify(int64(scale), weight)
	}
	if d, err = d.Mul(numeric.FromInt64(weight)); err == nil {
		s.decimal, err = s.decimal.Add(d)
	}
	return err
}

// result returns the sum or the mean as a value of a type, or nil for null.
func (s *sum) result(t *types.Type, mean bool) (*vector.Vector, error) {
	if s.count <= 0 {
		return nil, nil
	}
	special, scale := 0.0, int64(0)
	for class, count := range s.classes {
		if count > 0 && class < 0 {
			special += [...]float64{math.NaN(), math.Inf(1), math.Inf(-1)}[-1-class]
		}
		scale = max(scale, class)
	}
	switch {
	case t.Phys == types.Int64:
		total, err := s.decimal.Int64()
		return vector.Value(t, total), err
	case t.Phys == types.Numeric && special != 0:
		return vector.Value(t, numeric.FromFloat64(special)), nil
	case t.Phys == types.Numeric:
		total, err := s.decimal.Round(int(scale))
		if mean && err == nil {
			total, err = total.Div(numeric.FromInt64(s.count))
		}
		return vector.Value(t, total), err
	}
	total := special
	if special == 0 {
		if total = s.float.Float64(); math.IsInf(total, 0) || t.Phys == types.Float32 && math.Abs(total) > math.MaxFloat32 {
			return nil, pgerr.New(pgerr.NumericValueOutOfRange, "value out of range: overflow")
		}
	}
	if t.Phys == types.Float32 {
		return vector.Value(t, float32(total)), nil
	} else if mean {
		total /= float64(s.count)
	}
	return vector.Value(t, total), nil
}

func (s *sum) empty() bool {
	return s.count == 0 && len(s.classes) == 0 && s.decimal.IsZero() && s.float.Float64() == 0
}

func (s *sum) append(dst []byte) []byte {
	dst = appendBytes(appendBytes(binary.AppendVarint(dst, s.count), s.decimal.AppendStorage(nil)), s.float.Append(nil))
	dst = binary.AppendVarint(dst, int64(len(s.classes)))
	for _, class := range slices.Sorted(maps.Keys(s.classes)) {
		dst = binary.AppendVarint(binary.AppendVarint(dst, class), s.classes[class])
	}
	return dst
}

func (s *sum) read(r *reader) {
	var err error
	s.count = r.number()
	s.decimal, _, err = numeric.DecodeStorage(r.bytes())
	if _, ok := s.float.MergeEncoded(r.bytes()); !ok || err != nil {
		r.err = errCorrupt
	}
	for n := r.number(); n > 0 && r.err == nil; n-- {
		s.classify(max(r.number(), classMinusInfinity), r.number())
	}
}

// merge adds an encoded sum.
func (s *sum) merge(r *reader) (err error) {
	count, decimal := s.count, s.decimal
	if s.read(r); r.err != nil { // which adds to the other fields
		return r.err
	}
	s.count += count
	s.decimal, err = s.decimal.Add(decimal)
	return err
}
