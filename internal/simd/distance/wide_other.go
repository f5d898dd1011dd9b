//go:build !amd64

package distance

func (s Sum) wideFloats(x, y []float32) (float32, int)          { return s.portableFloats(x, y) }
func (s Sum) wideCodes(x []float32, y Quantized) (float32, int) { return s.portableCodes(x, y) }
func (q Quantized) wideDecode(dst []float32) int                { return q.portableDecode(dst) }
func wideHalves([]float32, []byte) int                          { return 0 }

// Prefetch does nothing on this architecture.
func Prefetch([]byte) {}
