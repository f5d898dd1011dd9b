//go:build !amd64

package simd

// Enabled reports whether the processor runs the kernels.
const Enabled = false

// These functions leave all work to the caller. See simd_amd64.go.

func Unpack[T Integer](dst []T, src []byte, width uint, base int64) (done int)          { return 0 }
func SelectRange[T Integer](dst []int32, src []T, low, high int64) (done, selected int) { return 0, 0 }
func InRange[T Integer](dst []bool, src []T, low, high int64, negate bool) (done int)   { return 0 }
func SelectTrue(dst []int32, src []bool) (done, selected int)                           { return 0, 0 }
func ExactSum(dst *[16]float64, src []float64) (done int)                               { return 0 }
func ExactProducts(products, errs, x, y []float64, tiny, huge float64) (done int)       { return 0 }
func AddRamp[T Integer](dst []T, first int, slope int64, shift uint) (done int)         { return 0 }
func SelectMembers[T Integer](dst []int32, src []T, set []uint64, low int64, size uint64) (done, selected int) {
	return 0, 0
}
func Hash[T int32 | int64](dst []uint64, src []T, combine bool) (done int)           { return 0 }
func ExactAddThree[S any](a, b, c []S, groups []int32, x, y, z []float64) (done int) { return 0 }
func Compare[T Integer](dst []bool, x, y []T, equal, negate bool) (done int)         { return 0 }
func SkipUnlike(text []byte, needle string) (done int)                               { return 0 }
func Prefetch[T any](array []T, rows []int32)                                        {}
func PrefetchBytes(b []byte)                                                         {}
