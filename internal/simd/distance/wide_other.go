//go:build !amd64

package distance

func (Sum) wideFloats(_, _ []float32) (float32, int)      { return 0, 0 }
func (Sum) wideCodes([]float32, Quantized) (float32, int) { return 0, 0 }
func (Quantized) wideDecode([]float32) int                { return 0 }
func wideHalves([]float32, []byte) int                    { return 0 }

// Prefetch does nothing on this architecture.
func Prefetch([]byte) {}
