// Command gen writes the AVX2 kernels of package simd. Each handles n groups of eight values, where n is positive.
package main

//lint:file-ignore ST1001 avo programs read like assembly

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// lanes has the instructions for integers of one size.
type lanes struct {
	bits                                       int
	broadcast, add, sub, greater, equal, shift func(...Op)
	signs                                      func(Op, Op)
}

// vectors is the number of registers that eight values fill.
func (l lanes) vectors() int { return l.bits / 32 }

var (
	narrow = lanes{32, VPBROADCASTD, VPADDD, VPSUBD, VPCMPGTD, VPCMPEQD, VPSRLVD, VMOVMSKPS}
	wide   = lanes{64, VPBROADCASTQ, VPADDQ, VPSUBQ, VPCMPGTQ, VPCMPEQQ, VPSRLVQ, VMOVMSKPD}
)

func main() {
	for _, l := range []lanes{narrow, wide} {
		l.unpack()
		l.selectRange()
		l.testRange()
		l.compare("greater", l.greater)
		l.compare("equal", l.equal)
	}
	selectTrue()
	selectMembers()
	addRamp()
	twoSum()
	twoProduct()
	hashes()
	addThree()
	findPair()
	prefetchRows()
	Generate()
}

func function(name, signature string) {
	TEXT(name, NOSPLIT, signature)
	Pragma("noescape")
}

func pointer(name string) Mem { return Mem{Base: Load(Param(name), GP64())} }

func zero() VecVirtual {
	v := YMM()
	VPXOR(v, v, v)
	return v
}

// splat fills a vector with a parameter.
func (l lanes) splat(name string) VecVirtual {
	v := YMM()
	VMOVQ(Load(Param(name), GP64()), v.AsX())
	l.broadcast(v.AsX(), v)
	return v
}

// loop repeats body n times.
func loop(body func()) {
	n := Load(Param("n"), GP64())
	Label("loop")
	body()
	DECQ(n)
	JNZ(LabelRef("loop"))
}

func finish() {
	VZEROUPPER()
	RET()
}

// unpack follows a simd.layout: it loads 16 bytes per half register, shuffles each value's bytes into its lane, then shifts and masks.
func (l lanes) unpack() {
	function(fmt.Sprint("unpack", l.bits), "func(dst, src, layout *byte, n, width int, mask, base uint64)")
	dst, src, layout, width := pointer("dst"), pointer("src"), pointer("layout"), Load(Param("width"), GP64())
	mask, base := l.splat("mask"), l.splat("base")
	var halves []Mem
	for h := range 2 * l.vectors() {
		offset := GP64()
		MOVBQZX(layout.Offset(128+h), offset)
		halves = append(halves, src.Idx(offset, 1))
	}
	loop(func() {
		PREFETCHT0(src.Offset(1024))
		for k := range l.vectors() {
			v := YMM()
			VMOVDQU(halves[2*k], v.AsX())
			VINSERTI128(U8(1), halves[2*k+1], v, v)
			VPSHUFB(layout.Offset(32*k), v, v)
			l.shift(layout.Offset(64+32*k), v, v)
			VPAND(mask, v, v)
			l.add(base, v, v)
			VMOVDQU(v, dst.Offset(32*k))
		}
		ADDQ(width, src.Base)
		ADDQ(U8(l.bits), dst.Base)
	})
	finish()
}

// inRange returns a function that reads eight values and sets a bit for each with value-low <= span, compared as signed numbers.
func (l lanes) inRange() func() GPVirtual {
	src, low, span := pointer("src"), l.splat("low"), l.splat("span")
	return func() GPVirtual {
		all := GP64()
		MOVQ(U32(0xff), all)
		for k := range l.vectors() {
			v, outside := YMM(), GP64()
			VMOVDQU(src.Offset(32*k), v)
			l.sub(low, v, v)
			l.greater(span, v, v)
			l.signs(v, outside.As32())
			if k > 0 {
				SHLQ(U8(4), outside)
			}
			XORQ(outside, all)
		}
		ADDQ(U8(l.bits), src.Base)
		return all
	}
}

// compress writes the positions of the bits that next sets, and returns their number.
func compress(next func() GPVirtual) {
	dst, table, count, first, eight := pointer("dst"), pointer("table"), GP64(), zero(), YMM()
	MOVQ(U32(8), count)
	VMOVQ(count, eight.AsX())
	VPBROADCASTD(eight.AsX(), eight)
	XORQ(count, count)
	loop(func() {
		bits, v := next(), YMM()
		VPMOVZXBD(table.Idx(bits, 8), v)
		VPADDD(first, v, v)
		VMOVDQU(v, dst.Idx(count, 4))
		POPCNTQ(bits, bits)
		ADDQ(bits, count)
		VPADDD(eight, first, first)
	})
	Store(count, ReturnIndex(0))
	finish()
}

func (l lanes) selectRange() {
	function(fmt.Sprint("selectRange", l.bits), "func(dst, src, table *byte, n int, low, span uint64) int")
	compress(l.inRange())
}

func (l lanes) testRange() {
	function(fmt.Sprint("testRange", l.bits), "func(dst, src, table *byte, n int, low, span, flip uint64)")
	dst, table, flip, next := pointer("dst"), pointer("table"), Load(Param("flip"), GP64()), l.inRange()
	loop(func() {
		bits := next()
		XORQ(flip, bits)
		MOVQ(table.Idx(bits, 8), bits)
		MOVQ(bits, dst)
		ADDQ(U8(8), dst.Base)
	})
	finish()
}

// compare writes the results of a comparison of x with y as bytes, inverted by the bits of flip.
func (l lanes) compare(name string, test func(...Op)) {
	function(fmt.Sprint(name, l.bits), "func(dst, x, y, table *byte, n int, flip uint64)")
	dst, x, y, table, flip := pointer("dst"), pointer("x"), pointer("y"), pointer("table"), Load(Param("flip"), GP64())
	loop(func() {
		all := GP64()
		MOVQ(flip, all)
		for k := range l.vectors() {
			v, bits := YMM(), GP64()
			VMOVDQU(x.Offset(32*k), v)
			test(y.Offset(32*k), v, v)
			l.signs(v, bits.As32())
			if k > 0 {
				SHLQ(U8(4), bits)
			}
			XORQ(bits, all)
		}
		MOVQ(table.Idx(all, 8), all)
		MOVQ(all, dst)
		ADDQ(U8(l.bits), x.Base)
		ADDQ(U8(l.bits), y.Base)
		ADDQ(U8(8), dst.Base)
	})
	finish()
}

// findPair returns the first of 32*n positions at which x has the byte first and y the byte last, or 32*n.
func findPair() {
	function("findPair", "func(x, y *byte, n int, first, last uint64) int")
	bytes := lanes{broadcast: VPBROADCASTB}
	x, y, first, last, at, bits := pointer("x"), pointer("y"), bytes.splat("first"), bytes.splat("last"), GP64(), GP64()
	XORQ(at, at)
	loop(func() {
		a, b := YMM(), YMM()
		PREFETCHT0(x.Idx(at, 1).Offset(1024))
		VPCMPEQB(x.Idx(at, 1), first, a)
		VPCMPEQB(y.Idx(at, 1), last, b)
		VPAND(a, b, a)
		VPMOVMSKB(a, bits.As32())
		BSFQ(bits, bits)
		JNZ(LabelRef("found"))
		ADDQ(U8(32), at)
	})
	XORQ(bits, bits)
	Label("found")
	ADDQ(bits, at)
	Store(at, ReturnIndex(0))
	finish()
}

// prefetchRows requests n single elements of an array.
func prefetchRows() {
	function("prefetchRows", "func(array, rows *byte, n, stride int)")
	array, rows, stride := pointer("array"), pointer("rows"), Load(Param("stride"), GP64())
	loop(func() {
		at := GP64()
		MOVLQSX(rows, at)
		ADDQ(U8(4), rows.Base)
		IMULQ(stride, at)
		PREFETCHT0(array.Idx(at, 1))
	})
	RET()
}

func selectTrue() {
	function("selectTrue", "func(dst, src, table *byte, n int) int")
	src := pointer("src")
	compress(func() GPVirtual {
		v, bits := XMM(), GP64()
		VMOVQ(src, v)
		VPSLLQ(U8(7), v, v)
		VPMOVMSKB(v, bits.As32())
		ADDQ(U8(8), src.Base)
		return bits
	})
}

// twoSum writes eight sums and eight sums of their rounding errors. It returns the ORed bits of the rounding errors of the latter.
func twoSum() {
	function("twoSum", "func(dst, src *byte, n int) uint64")
	dst, src, lost := pointer("dst"), pointer("src"), zero()
	sums := []VecVirtual{zero(), zero(), zero(), zero()}
	add := func(sum, x VecVirtual) { // leaves the rounding error in x
		s, b := YMM(), YMM()
		VADDPD(x, sum, s)
		VSUBPD(sum, s, b)
		VSUBPD(b, x, x)
		VSUBPD(b, s, b)
		VSUBPD(b, sum, b)
		VADDPD(b, x, x)
		VMOVAPD(s, sum)
	}
	loop(func() {
		for k := range 2 {
			x := YMM()
			VMOVUPD(src.Offset(32*k), x)
			add(sums[k], x)
			add(sums[2+k], x)
			VORPD(x, lost, lost)
		}
		ADDQ(U8(64), src.Base)
	})
	bits := GP64()
	XORQ(bits, bits)
	VMOVUPD(lost, dst)
	for k := range 4 {
		ORQ(dst.Offset(8*k), bits)
	}
	for k, sum := range sums {
		VMOVUPD(sum, dst.Offset(32*k))
	}
	Store(bits, ReturnIndex(0))
	finish()
}

// twoProduct writes products and their rounding errors. It returns 15 if each is below huge, and above tiny or has a zero factor.
func twoProduct() {
	const equal, less = U8(0), U8(1)
	function("twoProduct", "func(products, errs, x, y *byte, n int, abs, tiny, huge uint64) uint32")
	products, errs, xs, ys, at := pointer("products"), pointer("errs"), pointer("x"), pointer("y"), GP64()
	abs, tiny, huge, none, all := wide.splat("abs"), wide.splat("tiny"), wide.splat("huge"), zero(), zero()
	VPCMPEQQ(all, all, all)
	XORQ(at, at)
	loop(func() {
		for range 2 {
			x, y, p, size := YMM(), YMM(), YMM(), YMM()
			VMOVUPD(xs.Idx(at, 1), x)
			VMOVUPD(ys.Idx(at, 1), y)
			VMULPD(x, y, p)
			VMOVUPD(p, products.Idx(at, 1))
			VANDPD(abs, p, size)
			VFMSUB231PD(x, y, p)
			VMOVUPD(p, errs.Idx(at, 1))
			VCMPPD(less, size, tiny, p)
			for _, factor := range []VecVirtual{x, y} {
				VCMPPD(equal, none, factor, factor)
				VORPD(factor, p, p)
			}
			VCMPPD(less, huge, size, size)
			VANDPD(size, p, p)
			VANDPD(p, all, all)
			ADDQ(U8(32), at)
		}
	})
	bits := GP32()
	VMOVMSKPD(all, bits)
	Store(bits, ReturnIndex(0))
	finish()
}

// selectMembers tests bit min(value-low, beyond) of a set.
func selectMembers() {
	function("selectMembers", "func(dst, src, table, set *byte, n int, low, beyond, last uint64) int")
	src, set, low, beyond, last := pointer("src"), pointer("set"), narrow.splat("low"), narrow.splat("beyond"), narrow.splat("last")
	compress(func() GPVirtual {
		v, index, words, all, bits := YMM(), YMM(), zero(), YMM(), GP64()
		VMOVDQU(src, v)
		VPSUBD(low, v, v)
		VPMINUD(beyond, v, v)
		VPSRLD(U8(5), v, index)
		VPCMPEQD(v, v, all)
		VPGATHERDD(all, set.Idx(index, 4), words)
		VPANDN(last, v, v) // the shift that makes the bit the sign
		VPSLLVD(v, words, words)
		VMOVMSKPS(words, bits.As32())
		ADDQ(U8(32), src.Base)
		return bits
	})
}

// addRamp adds rises>>shift to 32-bit values, and then step to the eight rises.
func addRamp() {
	function("addRamp", "func(dst, rises *byte, n int, step, shift uint64)")
	dst, step, shift, rises := pointer("dst"), narrow.splat("step"), narrow.splat("shift"), YMM()
	VMOVDQU(pointer("rises"), rises)
	loop(func() {
		v := YMM()
		VPSRAVD(shift, rises, v)
		VPADDD(dst, v, v)
		VMOVDQU(v, dst)
		VPADDD(step, rises, rises)
		ADDQ(U8(32), dst.Base)
	})
	finish()
}

// constant fills a vector with a 64-bit value.
func constant(x uint64) VecVirtual {
	r, v := GP64(), YMM()
	MOVQ(U64(x), r)
	VMOVQ(r, v.AsX())
	VPBROADCASTQ(v.AsX(), v)
	return v
}

// multiplier returns a function that multiplies 64-bit lanes by a factor. AVX2 needs three 32-bit products for that.
func multiplier(factor uint64) func(VecVirtual) {
	low, high := constant(factor), constant(factor>>32)
	return func(v VecVirtual) {
		a, b := YMM(), YMM()
		VPSHUFD(U8(0xb1), v, a)
		VPMULUDQ(low, a, a)
		VPMULUDQ(high, v, b)
		VPMULUDQ(low, v, v)
		VPADDQ(b, a, a)
		VPSLLQ(U8(32), a, a)
		VPADDQ(a, v, v)
	}
}

// hash writes the SplitMix64 finalizer of what load reads from src and dst. A value of src has the given bits.
func hash(name string, bits int, load func(src, dst Mem, v VecVirtual)) {
	function(name, "func(dst, src *byte, n int)")
	dst, src := pointer("dst"), pointer("src")
	xorShift := func(by uint8) func(VecVirtual) {
		return func(v VecVirtual) {
			shifted := YMM()
			VPSRLQ(U8(by), v, shifted)
			VPXOR(shifted, v, v)
		}
	}
	steps := []func(VecVirtual){xorShift(30), multiplier(0xbf58476d1ce4e5b9), xorShift(27), multiplier(0x94d049bb133111eb), xorShift(31)}
	loop(func() {
		a, b := YMM(), YMM()
		load(src, dst, a)
		load(src.Offset(bits/2), dst.Offset(32), b)
		for _, step := range steps {
			step(a)
			step(b)
		}
		VMOVDQU(a, dst)
		VMOVDQU(b, dst.Offset(32))
		ADDQ(U8(bits), src.Base)
		ADDQ(U8(64), dst.Base)
	})
	finish()
}

func hashes() {
	hash("hash32", 32, func(src, _ Mem, v VecVirtual) { VPMOVSXDQ(src, v) })
	hash("hash64", 64, func(src, _ Mem, v VecVirtual) { VMOVDQU(src, v) })
	hash("combineHashes", 64, func(src, dst Mem, v VecVirtual) { // 31*dst + src
		VMOVDQU(dst, v)
		VPSLLQ(U8(5), v, v)
		VPSUBQ(dst, v, v)
		VPADDQ(src, v, v)
	})
}

// addThree adds x[i], y[i] and z[i] to the two-term sums at byte stride*groups[i] of a, b and c, each in a lane of its own. It handles
// n single rows, and returns early at a group beyond size or a sum that would round.
func addThree() {
	const notEqual = U8(4)
	function("addThree", "func(a, b, c, x, y, z, groups *byte, n, size, stride int) int")
	a, b, c, x, y, z, groups := pointer("a"), pointer("b"), pointer("c"), pointer("x"), pointer("y"), pointer("z"), pointer("groups")
	size, stride, i := Load(Param("size"), GP64()), Load(Param("stride"), GP64()), GP64()
	XORQ(i, i)
	loop(func() {
		at, ac, bb, hi, lo, v, sum, t := GP64(), YMM(), YMM(), YMM(), YMM(), YMM(), YMM(), YMM()
		MOVLQSX(groups.Idx(i, 4), at)
		CMPQ(at, size)
		JAE(LabelRef("done"))
		IMULQ(stride, at)
		VMOVUPD(a.Idx(at, 1), ac.AsX())
		VINSERTF128(U8(1), c.Idx(at, 1), ac, ac)
		VBROADCASTF128(b.Idx(at, 1), bb)
		VUNPCKLPD(bb, ac, hi) // the lanes are a, b, c, b
		VUNPCKHPD(bb, ac, lo)
		VBROADCASTSD(y.Idx(i, 8), v)
		VBROADCASTSD(x.Idx(i, 8), t)
		VBLENDPD(U8(1), t, v, v)
		VBROADCASTSD(z.Idx(i, 8), t)
		VBLENDPD(U8(4), t, v, v)

		VADDPD(v, hi, sum) // TwoSum, which leaves the rounding error in v
		VSUBPD(hi, sum, t)
		VSUBPD(t, v, v)
		VSUBPD(t, sum, t)
		VSUBPD(t, hi, t)
		VADDPD(v, t, v)

		low, u := YMM(), YMM()
		VADDPD(v, lo, low)
		VSUBPD(lo, low, t)
		VSUBPD(v, low, u)
		VCMPPD(notEqual, v, t, t)
		VCMPPD(notEqual, lo, u, u)
		VORPD(t, u, t)
		VTESTPD(t, t)
		JNZ(LabelRef("done"))

		VUNPCKLPD(low, sum, ac)
		VUNPCKHPD(low, sum, bb)
		VMOVUPD(ac.AsX(), a.Idx(at, 1))
		VMOVUPD(bb.AsX(), b.Idx(at, 1))
		VEXTRACTF128(U8(1), ac, c.Idx(at, 1))
		INCQ(i)
	})
	Label("done")
	Store(i, ReturnIndex(0))
	finish()
}
