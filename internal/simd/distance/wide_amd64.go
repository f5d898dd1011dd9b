package distance

import "datapunk/internal/simd"

func (s Sum) wideFloats(x, y []float32) (float32, int) {
	switch n := len(x) / group; {
	case n == 0:
		return 0, 0
	case !simd.Enabled:
		return s.portableFloats(x, y)
	case s == Dot:
		return dotFloats(&x[0], n, &y[0]), n * group
	case s == SquaredL2:
		return l2Floats(&x[0], n, &y[0]), n * group
	default:
		return l1Floats(&x[0], n, &y[0]), n * group
	}
}

func (s Sum) wideCodes(x []float32, y Quantized) (float32, int) {
	switch n := len(x) / group; {
	case n == 0:
		return 0, 0
	case !simd.Enabled:
		return s.portableCodes(x, y)
	case s == Dot:
		return dotCodes(&x[0], n, &y.Codes[0], y.Low, y.Step), n * group
	case s == SquaredL2:
		return l2Codes(&x[0], n, &y.Codes[0], y.Low, y.Step), n * group
	default:
		return l1Codes(&x[0], n, &y.Codes[0], y.Low, y.Step), n * group
	}
}

func (q Quantized) wideDecode(dst []float32) int {
	if !simd.Enabled {
		return q.portableDecode(dst)
	}
	n := len(dst) / group
	if n > 0 {
		decodeCodes(&dst[0], n, &q.Codes[0], q.Low, q.Step)
	}
	return n * group
}

func wideHalves(dst []float32, src []byte) int {
	if !simd.Enabled {
		return 0
	}
	n := len(dst) / group
	if n > 0 {
		decodeHalves(&dst[0], n, &src[0])
	}
	return n * group
}

// Prefetch starts to load the first kilobyte of b into the processor's cache.
func Prefetch(b []byte) {
	if len(b) > 0 {
		prefetch(&b[0], min(len(b)/64+1, 16))
	}
}
