package distance

import "math"

// The functions named wide handle whole groups of elements, and return their number. Those named portable do the same in Go, with the
// kernels' order of additions and their roundings.

const group = 32

// lanes has a partial sum for each position in a group.
type lanes [group]float32

func (l *lanes) add(s Sum, x, y *[group]float32) {
	switch s {
	case Dot:
		for i := range l {
			l[i] = fma(x[i], y[i], l[i])
		}
	case SquaredL2:
		for i := range l {
			d := y[i] - x[i]
			l[i] = fma(d, d, l[i])
		}
	default:
		for i := range l {
			l[i] += float32(math.Abs(float64(y[i] - x[i])))
		}
	}
}

func (l *lanes) total() float32 {
	for i := range 8 {
		l[i] = l[i] + l[i+8] + l[i+16] + l[i+24]
	}
	return ((l[0] + l[4]) + (l[1] + l[5])) + ((l[2] + l[6]) + (l[3] + l[7]))
}

// fma returns x*y + z, rounded once. The product is exact in float64.
func fma(x, y, z float32) float32 {
	product := float64(x) * float64(y)
	sum := product + float64(z)
	if math.Float64bits(sum)<<36 == 0 { // it may be halfway between two float32
		sum = offTie(sum, product, float64(z))
	}
	return float32(sum)
}

// offTie moves the rounded sum of a and b one step towards the exact one, if they differ.
func offTie(sum, a, b float64) float64 {
	part := sum - a
	if lost := (a - (sum - part)) + (b - part); lost < 0 || lost > 0 {
		return math.Nextafter(sum, lost*math.Inf(1))
	}
	return sum
}

func (s Sum) portableFloats(x, y []float32) (sum float32, done int) {
	if len(x) < group {
		return 0, 0
	}
	var l lanes
	for ; done+group <= len(x); done += group {
		l.add(s, (*[group]float32)(x[done:]), (*[group]float32)(y[done:]))
	}
	return l.total(), done
}

func (s Sum) portableCodes(x []float32, y Quantized) (sum float32, done int) {
	var l lanes
	var decoded [group]float32
	for ; done+group <= len(x); done += group {
		Quantized{y.Codes[done:], y.Low, y.Step}.portableDecode(decoded[:])
		l.add(s, (*[group]float32)(x[done:]), &decoded)
	}
	return l.total(), done
}

func (q Quantized) portableDecode(dst []float32) int {
	n := len(dst) / group * group
	for i := range n {
		dst[i] = fma(q.Step, float32(q.Codes[i]), q.Low)
	}
	return n
}
