package cube

import (
	"math"
	"slices"

	"datapunk/internal/fmath"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// numbers reads an array.
func numbers[T any](v *vector.Vector, i int, elem *types.Type) ([]T, error) {
	a, err := array.Decode(v.Bytes(i), elem)
	if err != nil {
		return nil, err
	}
	for k := range a.N {
		if a.Elems.Null(k) {
			return nil, pgerr.New(pgerr.ArrayElementError, "cannot work with arrays containing NULLs")
		}
	}
	if a.N == 0 {
		return []T{}, nil
	}
	return slices.Clone(vector.Of[T](a.Elems)[:a.N]), nil
}

// made is a kernel that makes a cube.
func made(f func(args []*vector.Vector, i int) (box, error)) function.Impl {
	return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		c, err := f(args, i)
		if err == nil {
			out.SetString(i, c.encode())
		}
		return err
	})
}

const cannotExtend = "can't extend cube"

func constructors(t function.Table) {
	t["cube_f8"] = function.Map1(func(x float64) string { return box{a: []float64{x}}.encode() })
	t["cube_f8_f8"] = function.Map2(func(x, y float64) string { return corners([]float64{x}, []float64{y}).encode() })
	t["cube_a_f8"] = made(func(args []*vector.Vector, i int) (box, error) {
		a, err := numbers[float64](args[0], i, types.Float8)
		if err == nil && len(a) > mostDimensions {
			err = tooMany(pgerr.ProgramLimitExceeded, "array is too long")
		}
		return box{a: a}, err
	})
	t["cube_a_f8_f8"] = made(func(args []*vector.Vector, i int) (box, error) {
		a, err := numbers[float64](args[0], i, types.Float8)
		if err != nil {
			return box{}, err
		}
		b, err := numbers[float64](args[1], i, types.Float8)
		switch {
		case err != nil:
			return box{}, err
		case len(a) > mostDimensions:
			return box{}, tooMany(pgerr.ProgramLimitExceeded, cannotExtend)
		case len(a) != len(b):
			return box{}, pgerr.New(pgerr.ArrayElementError, "UR and LL arrays must be of same length")
		}
		return corners(a, b), nil
	})
	// These add a dimension.
	longer := func(c box, x, y float64) (box, error) {
		if c.dims() == mostDimensions {
			return box{}, tooMany(pgerr.ProgramLimitExceeded, cannotExtend)
		}
		if c.point() && x == y {
			return box{a: append(c.a, x)}, nil
		}
		b := c.b
		if c.point() {
			b = c.a
		}
		return box{append(slices.Clone(c.a), x), append(slices.Clone(b), y)}, nil
	}
	t["cube_c_f8"] = made(func(args []*vector.Vector, i int) (box, error) {
		c, x := decode(args[0].String(i)), loop.At[float64](args[1], i)
		if c.point() && c.dims() < mostDimensions { // also if x is no number
			return box{a: append(c.a, x)}, nil
		}
		return longer(c, x, x)
	})
	t["cube_c_f8_f8"] = made(func(args []*vector.Vector, i int) (box, error) {
		return longer(decode(args[0].String(i)), loop.At[float64](args[1], i), loop.At[float64](args[2], i))
	})
	t["cube_subset"] = made(func(args []*vector.Vector, i int) (box, error) {
		c := decode(args[0].String(i))
		list, err := numbers[int32](args[1], i, types.Int4)
		if err != nil {
			return box{}, err
		}
		if len(list) > mostDimensions {
			return box{}, tooMany(pgerr.ProgramLimitExceeded, "array is too long")
		}
		out := box{a: []float64{}}
		if !c.point() {
			out.b = []float64{}
		}
		for _, d := range list {
			if d <= 0 || int(d) > c.dims() {
				return box{}, pgerr.New(pgerr.ArrayElementError, "Index out of bounds")
			}
			if out.a = append(out.a, c.a[d-1]); !c.point() {
				out.b = append(out.b, c.b[d-1])
			}
		}
		return out, nil
	})
	t["cube_enlarge"] = made(func(args []*vector.Vector, i int) (box, error) {
		return decode(args[0].String(i)).enlarge(loop.At[float64](args[1], i), int(loop.At[int32](args[2], i))), nil
	})
	joined := func(f func(a, b box, d int) (low, high float64)) function.Impl {
		return function.Map2(func(u, v string) string {
			a, b := decode(u), decode(v)
			n := max(a.dims(), b.dims())
			low, high := make([]float64, n), make([]float64, n)
			for d := range n {
				low[d], high[d] = f(a, b, d)
			}
			return corners(low, high).encode()
		})
	}
	t["cube_union"] = joined(func(a, b box, d int) (float64, float64) {
		x, xHigh := a.at(d)
		y, yHigh := b.at(d)
		return lesser(x, y), greater(xHigh, yHigh)
	})
	t["cube_inter"] = joined(func(a, b box, d int) (float64, float64) {
		x, xHigh := a.at(d)
		y, yHigh := b.at(d)
		return greater(x, y), lesser(xHigh, yHigh)
	})
}

// enlarge moves the sides of a cube away from its middle, in at least some dimensions, or towards it, until they meet.
func (c box) enlarge(by float64, least int) box {
	n := c.dims()
	if by > 0 {
		n = max(n, min(least, mostDimensions))
	}
	low, high := make([]float64, n), make([]float64, n)
	for d := range n {
		x, y := c.at(d)
		if x, y = fmath.Result(x-by, x, by), fmath.Result(y+by, y, by); x > y {
			x = fmath.Result(x+y, x, y) / 2
			y = x
		}
		low[d], high[d] = x, y
	}
	return corners(low, high)
}

func coordinates(t function.Table) {
	t["cube_is_point"] = function.Map1(func(v string) bool { c := decode(v); return c.point() || slices.Equal(c.a, c.b) })
	t["cube_dim"] = function.Map1(func(v string) int32 { return int32(decode(v).dims()) })
	end := func(upper bool) function.Impl {
		return function.Map2(func(v string, n int32) float64 {
			if n <= 0 {
				return 0
			}
			low, high := decode(v).at(int(n) - 1)
			if upper {
				return high
			}
			return low
		})
	}
	t["cube_ll_coord"], t["cube_ur_coord"] = end(false), end(true)
	t["cube_coord"] = function.Map2E(func(v string, n int32) (float64, error) {
		c := decode(v)
		if n <= 0 || int(n) > 2*c.dims() {
			return 0, pgerr.Newf(pgerr.ArrayElementError, "cube index %d is out of bounds", n)
		}
		at := int(n) - 1
		if c.point() {
			return c.a[at%c.dims()], nil
		}
		return slices.Concat(c.a, c.b)[at], nil
	})
	// The ends of all dimensions in turn; a negative number asks for the negative value, by which one sorts from the greatest on.
	t["cube_coord_llur"] = function.Map2E(func(v string, n int32) (float64, error) {
		if n == 0 {
			return 0, pgerr.New(pgerr.ArrayElementError, "zero cube index is not defined")
		}
		factor, at := 1.0, int(n)
		if n < 0 {
			factor, at = -1, -at
		}
		low, high := decode(v).at((at - 1) / 2)
		if at%2 == 0 {
			low = high
		}
		return factor * low, nil
	})
	t["cube_size"] = function.Map1(func(v string) float64 {
		c := decode(v)
		if c.point() || c.dims() == 0 {
			return 0
		}
		size := 1.0
		for d := range c.a {
			side := math.Abs(c.b[d] - c.a[d])
			size = fmath.Result(size*side, size, side)
		}
		return size
	})
}

// relations are how two cubes lie to each other.
func relations(t function.Table) {
	contains := func(a, b box) bool {
		for d := range b.dims() {
			low, high := a.at(d)
			if x, y := b.at(d); low > x || high < y || d >= a.dims() && (x != 0 || y != 0) {
				return false
			}
		}
		return true
	}
	t["cube_contains"] = function.Map2(func(a, b string) bool { return contains(decode(a), decode(b)) })
	t["cube_contained"] = function.Map2(func(a, b string) bool { return contains(decode(b), decode(a)) })
	t["cube_overlap"] = function.Map2(func(u, v string) bool {
		a, b := decode(u), decode(v)
		for d := range max(a.dims(), b.dims()) {
			low, high := a.at(d)
			if x, y := b.at(d); low > y || high < x {
				return false
			}
		}
		return true
	})
	// apart adds up how far the cubes lie from each other in each dimension.
	apart := func(add func(sum, gap float64) float64, last func(float64) float64) function.Impl {
		return function.Map2(func(u, v string) float64 {
			a, b := decode(u), decode(v)
			sum := 0.0
			for d := range max(a.dims(), b.dims()) {
				low, high := a.at(d)
				switch x, y := b.at(d); {
				case high <= x:
					sum = add(sum, fmath.Result(x-high, x, high))
				case low > y:
					sum = add(sum, low-y)
				}
			}
			return last(sum)
		})
	}
	same := func(f float64) float64 { return f }
	t["cube_distance"] = apart(func(sum, gap float64) float64 { return sum + gap*gap }, math.Sqrt)
	t["distance_taxicab"] = apart(func(sum, gap float64) float64 { return sum + gap }, same)
	t["distance_chebyshev"] = apart(greater, same)
}
