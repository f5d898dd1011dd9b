package simd

import (
	"math"
	"unsafe"

	"golang.org/x/sys/cpu"
)

// Enabled reports whether the processor runs the kernels.
var Enabled = cpu.X86.HasAVX2 && cpu.X86.HasPOPCNT && cpu.X86.HasFMA

// layout describes how eight packed values of one width move into lanes. The kernels depend on the offsets of its fields.
type layout struct {
	shuffle, shift [64]byte
	offset         [32]byte // of the 16 source bytes of each half register; padded
}

// The widest values that fit a lane at any bit offset.
const widest32, widest64 = 25, 57

var (
	layouts32 [widest32 + 1]layout
	layouts64 [65]layout
	// By a mask of eight bits: the positions of those that are set, and each bit as a byte.
	positions, booleans [256][8]byte
	lines               [256]int32 // 0, 1, 2 …
)

func init() {
	for size, layouts := range map[int][]layout{4: layouts32[:], 8: layouts64[:]} {
		for width := range layouts {
			layouts[width] = newLayout(size, width)
		}
	}
	for mask := range positions {
		lines[mask] = int32(mask)
		set := positions[mask][:0]
		for bit := range byte(8) {
			if mask>>bit&1 == 1 {
				set, booleans[mask][bit] = append(set, bit), 1
			}
		}
	}
}

func newLayout(size, width int) (l layout) {
	for i := range 8 {
		lane, start := i*size, byte(i*width/8)
		if lane%16 == 0 {
			l.offset[lane/16] = start
		}
		l.shift[lane] = byte(i * width % 8)
		for b := range size {
			l.shuffle[lane+b] = start - l.offset[lane/16] + byte(b)
		}
	}
	return l
}

func address[T any](s []T) *byte { return (*byte)(unsafe.Pointer(unsafe.SliceData(s))) }

// Unpack reads little-endian values of width bits, and adds base to each.
func Unpack[T Integer](dst []T, src []byte, width uint, base int64) (done int) {
	if !Enabled || width == 0 {
		return 0
	}
	n := min(len(dst)/8, (len(src)-16)/int(width)) // a load may reach 16 bytes beyond its group
	switch size := unsafe.Sizeof(T(0)); {
	case n > 0 && size == 4 && width <= widest32:
		unpack32(address(dst), address(src), address(layouts32[width:]), n, int(width), 1<<width-1, uint64(base))
	case n > 0 && size == 8 && (width <= widest64 || width == 64):
		unpack64(address(dst), address(src), address(layouts64[width:]), n, int(width), 1<<width-1, uint64(base))
	default:
		return 0
	}
	return 8 * n
}

// biased returns the number of groups to test, and a range with its sign bits flipped: AVX2 has no unsigned comparison.
func biased[T Integer](src []T, low, high int64) (n int, from, span uint64) {
	size := unsafe.Sizeof(T(0))
	if size == 4 {
		low, high = max(low, math.MinInt32), min(high, math.MaxInt32)
	}
	if !Enabled || size < 4 || low > high {
		return 0, 0, 0
	}
	sign := uint64(1) << (8*size - 1)
	return len(src) / 8, uint64(low) ^ sign, uint64(high-low) ^ sign
}

// SelectRange writes the positions of the values from low to high, inclusive. dst must be as long as src.
func SelectRange[T Integer](dst []int32, src []T, low, high int64) (done, selected int) {
	switch n, from, span := biased(src, low, high); {
	case n == 0:
		return 0, 0
	case unsafe.Sizeof(T(0)) == 4:
		return 8 * n, selectRange32(address(dst[:8*n]), address(src), address(positions[:]), n, from, span)
	default:
		return 8 * n, selectRange64(address(dst[:8*n]), address(src), address(positions[:]), n, from, span)
	}
}

// InRange writes whether each value is from low to high, inclusive, or the negation.
func InRange[T Integer](dst []bool, src []T, low, high int64, negate bool) (done int) {
	var flip uint64
	if negate {
		flip = 0xff
	}
	n, from, span := biased(src, low, high)
	if n > 0 && unsafe.Sizeof(T(0)) == 4 {
		testRange32(address(dst[:8*n]), address(src), address(booleans[:]), n, from, span, flip)
	} else if n > 0 {
		testRange64(address(dst[:8*n]), address(src), address(booleans[:]), n, from, span, flip)
	}
	return 8 * n
}

// SelectTrue writes the positions of the true values. dst must be as long as src.
func SelectTrue(dst []int32, src []bool) (done, selected int) {
	n := len(src) / 8
	if !Enabled || n == 0 {
		return 0, 0
	}
	return 8 * n, selectTrue(address(dst[:8*n]), address(src), address(positions[:]), n)
}

// ExactSum reduces values to sixteen that have exactly the same sum. It handles none if that fails, or if one is not finite.
func ExactSum(dst *[16]float64, src []float64) (done int) {
	n := len(src) / 8
	if !Enabled || n == 0 || twoSum(address(dst[:]), address(src), n)<<1 != 0 {
		return 0
	}
	return 8 * n
}

// ExactProducts writes x[i]*y[i] and its rounding error. It handles none unless each true product is zero, or between tiny and huge.
func ExactProducts(products, errs, x, y []float64, tiny, huge float64) (done int) {
	done = len(x) &^ 7
	if !Enabled || done == 0 || twoProduct(address(products[:done]), address(errs[:done]), address(x), address(y[:done]), done/8,
		math.MaxInt64, math.Float64bits(tiny), math.Float64bits(huge)) != 15 {
		return 0
	}
	return done
}

// SelectMembers writes the positions of the values for which bit value-low of a set is 1. The set has size bits, followed by a 0.
func SelectMembers[T Integer](dst []int32, src []T, set []uint64, low int64, size uint64) (done, selected int) {
	n := len(src) / 8
	if !Enabled || n == 0 || unsafe.Sizeof(T(0)) != 4 || low < math.MinInt32 || low > math.MaxInt32-int64(size) {
		return 0, 0
	}
	return 8 * n, selectMembers(address(dst[:8*n]), address(src), address(positions[:]), address(set[:size/64+1]), n, uint64(low), size, 31)
}

// AddRamp adds slope*(first+i)>>shift to dst[i].
func AddRamp[T Integer](dst []T, first int, slope int64, shift uint) (done int) {
	n, limit := len(dst)/8, math.MaxInt32/int64(first+len(dst)+1)
	if !Enabled || n == 0 || unsafe.Sizeof(T(0)) != 4 || slope > limit || slope < -limit {
		return 0
	}
	var rises [8]int32
	for i := range rises {
		rises[i] = int32(slope) * int32(first+i)
	}
	addRamp(address(dst), address(rises[:]), n, uint64(8*slope), uint64(shift))
	return 8 * n
}

// Hash writes mix(src[i]), or with combine mix(31*dst[i] + mix(src[i])), where mix is the finalizer of SplitMix64.
func Hash[T int32 | int64](dst []uint64, src []T, combine bool) (done int) {
	switch done = len(src) &^ 7; {
	case !Enabled || done == 0:
		return 0
	case combine:
		var own [256]uint64
		for from := 0; from < done; from += len(own) {
			n := Hash(own[:], src[from:min(from+len(own), done)], false)
			combineHashes(address(dst[from:from+n]), address(own[:]), n/8)
		}
	case unsafe.Sizeof(T(0)) == 4:
		hash32(address(dst[:done]), address(src), done/8)
	default:
		hash64(address(dst[:done]), address(src), done/8)
	}
	return done
}

// ExactAddThree adds x[i], y[i] and z[i] to element groups[i] of a, b and c. S must begin with two float64, the high and the low term
// of a sum. It stops at the first row for which two terms are not exact.
func ExactAddThree[S any](a, b, c []S, groups []int32, x, y, z []float64) (done int) {
	n := len(x)
	if !Enabled || n == 0 {
		return 0
	}
	return addThree(address(a), address(b), address(c), address(x), address(y[:n]), address(z[:n]), address(groups[:n]),
		n, min(len(a), len(b), len(c)), int(unsafe.Sizeof(a[0])))
}

// Compare writes whether x[i] > y[i], or with equal whether x[i] == y[i], or the negation.
func Compare[T Integer](dst []bool, x, y []T, equal, negate bool) (done int) {
	var flip uint64
	if negate {
		flip = 0xff
	}
	size, n := unsafe.Sizeof(T(0)), len(x)/8
	if !Enabled || size < 4 || n == 0 {
		return 0
	}
	kernel := greater64
	switch {
	case equal && size == 4:
		kernel = equal32
	case equal:
		kernel = equal64
	case size == 4:
		kernel = greater32
	}
	kernel(address(dst[:8*n]), address(x), address(y[:8*n]), address(booleans[:]), n, flip)
	return 8 * n
}

// SkipUnlike returns how many of the first positions of a text cannot start a needle, judging by its first and last byte.
func SkipUnlike(text []byte, needle string) (done int) {
	last := len(needle) - 1
	n := (len(text) - last) / 32
	if !Enabled || n <= 0 || last < 0 {
		return 0
	}
	return findPair(address(text), address(text[last:]), n, uint64(needle[0]), uint64(needle[last]))
}

// Prefetch asks the processor to load some elements of an array that exceeds its cache. Rows outside the array are harmless.
func Prefetch[T any](array []T, rows []int32) {
	const cachedBytes = 256 << 10
	if size := int(unsafe.Sizeof(array[0])); len(array)*size > cachedBytes && len(rows) > 1 {
		prefetchRows(address(array), address(rows), len(rows), size)
	}
}

// PrefetchBytes asks the processor to load some memory, up to 16 kB.
func PrefetchBytes(b []byte) {
	if n := min(len(b)/CacheLine, len(lines)); n > 0 {
		prefetchRows(address(b), address(lines[:]), n, CacheLine)
	}
}
