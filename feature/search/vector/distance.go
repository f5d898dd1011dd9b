package vector

import (
	"math"

	"datapunk/feature/search/vector/value"
	"datapunk/internal/fmath"
	"datapunk/internal/simd/distance"
	"datapunk/sql/function"
	"datapunk/types/bitstring"
)

// operands are the arguments of a distance function, with the memory for decoding them.
type operands struct {
	sparse  bool
	x, y    value.Sparse // of a dense type only Values, with all elements
	scratch [2][]float32
}

func (o *operands) set(t *value.Type, a, b []byte) {
	if o.sparse = t == value.Sparsevec; o.sparse {
		o.x, o.y = value.DecodeSparse(a), value.DecodeSparse(b)
	} else {
		o.x.Values, o.y.Values = t.Floats(&o.scratch[0], a), t.Floats(&o.scratch[1], b)
	}
}

func (o *operands) sum(s distance.Sum) float64 {
	if o.sparse {
		return float64(o.x.Sum(s, o.y))
	}
	return float64(s.Floats(o.x.Values, o.y.Values))
}

func (o *operands) cosine() float64 {
	x, y := o.x.Values, o.y.Values
	if cosine := o.sum(distance.Dot) / math.Sqrt(float64(distance.Dot.Floats(x, x))*float64(distance.Dot.Floats(y, y))); !math.IsNaN(cosine) {
		return clamp(cosine)
	}
	return fmath.NaNOf(0.0, 0) // a zero vector has no direction
}

func clamp(cosine float64) float64 { return max(min(cosine, 1), -1) }

func distances(f function.Table, prefix string, t *value.Type) {
	for name, measure := range map[string]func(*operands) float64{
		"l2_distance":            func(o *operands) float64 { return math.Sqrt(o.sum(distance.SquaredL2)) },
		"l2_squared_distance":    func(o *operands) float64 { return o.sum(distance.SquaredL2) },
		"l1_distance":            func(o *operands) float64 { return o.sum(distance.L1) },
		"inner_product":          func(o *operands) float64 { return o.sum(distance.Dot) },
		"negative_inner_product": func(o *operands) float64 { return -o.sum(distance.Dot) },
		"cosine_distance":        func(o *operands) float64 { return 1 - o.cosine() },
		"spherical_distance":     func(o *operands) float64 { return math.Acos(clamp(o.sum(distance.Dot))) / math.Pi },
	} {
		f[prefix+name] = function.Map2C(func(c *function.Call, a, b []byte) (float64, error) {
			if err := t.SameDims(t.Dims(a), t.Dims(b)); err != nil {
				return 0, err
			}
			if c.State == nil {
				c.State = new(operands)
			}
			o := c.State.(*operands)
			o.set(t, a, b)
			return measure(o), nil
		})
	}
	f[prefix+"norm"] = function.Map1(func(v []byte) float64 {
		if t == value.Sparsevec {
			return value.Norm(value.DecodeSparse(v).Values)
		}
		return value.Norm(t.Floats(nil, v))
	})
	f[prefix+"l2_normalize"] = function.Map1E(func(v []byte) ([]byte, error) {
		if t == value.Sparsevec {
			return value.DecodeSparse(v).Normalized().Encode(), nil
		}
		unit, _ := value.Normalized(t.Floats(nil, v))
		return t.Make(unit)
	})
}

func bitDistances(f function.Table) {
	for name, measure := range map[string]func(a, b []byte) float64{"hamming_distance": value.Hamming, "jaccard_distance": value.Jaccard} {
		f[name] = function.Map2E(func(a, b []byte) (float64, error) {
			if err := value.SameLength(bitstring.Len(a), bitstring.Len(b)); err != nil {
				return 0, err
			}
			return measure(bitstring.Decode(a).Data, bitstring.Decode(b).Data), nil
		})
	}
}
