// Command distance writes the AVX2 kernels of package distance. Each handles n groups of 32 elements, where n is positive.
package main

//lint:file-ignore ST1001 avo programs read like assembly

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

const unroll = 4

// source is the encoding of the second operand.
type source struct {
	name, params string
	size         int
	// reader emits its setup, and returns what emits the load of eight elements as floats.
	reader func() func(Mem, VecVirtual)
}

var (
	floats = source{"Floats", "y *float32", 4, func() func(Mem, VecVirtual) {
		return func(m Mem, v VecVirtual) { VMOVUPS(m, v) }
	}}
	halves = source{"Halves", "y *byte", 2, func() func(Mem, VecVirtual) {
		return func(m Mem, v VecVirtual) { VCVTPH2PS(m, v) }
	}}
	codes = source{"Codes", "y *byte, low, step float32", 1, func() func(Mem, VecVirtual) {
		low, step := splat("low"), splat("step")
		return func(m Mem, v VecVirtual) {
			VPMOVZXBD(m, v)
			VCVTDQ2PS(v, v)
			VFMADD213PS(low, step, v)
		}
	}}
)

func main() {
	for _, s := range []source{floats, codes} {
		s.reduce("dot", func(x Mem, y, sum VecVirtual) { VFMADD231PS(x, y, sum) })
		s.reduce("l2", func(x Mem, y, sum VecVirtual) {
			VSUBPS(x, y, y)
			VFMADD231PS(y, y, sum)
		})
		s.reduce("l1", func(x Mem, y, sum VecVirtual) {
			VSUBPS(x, y, y)
			VPSLLD(U8(1), y, y) // drops the sign
			VPSRLD(U8(1), y, y)
			VADDPS(y, sum, sum)
		})
	}
	halves.decode()
	codes.decode()
	prefetch()
	Generate()
}

func splat(name string) VecVirtual {
	v := YMM()
	at, _ := Param(name).Resolve()
	VBROADCASTSS(at.Addr, v)
	return v
}

func (s source) begin(name, result string) {
	TEXT(name+s.name, NOSPLIT, "func(x *float32, n int, "+s.params+") "+result)
	Pragma("noescape")
}

func (s source) loop(body func(i int, x Mem, y VecVirtual)) {
	x, y, n, read := Load(Param("x"), GP64()), Load(Param("y"), GP64()), Load(Param("n"), GP64()), s.reader()
	Label("loop")
	for i := range unroll {
		v := YMM()
		read(Mem{Base: y, Disp: 8 * s.size * i}, v)
		body(i, Mem{Base: x, Disp: 32 * i}, v)
	}
	ADDQ(U32(32*unroll), x)
	ADDQ(U32(8*s.size*unroll), y)
	DECQ(n)
	JNZ(LabelRef("loop"))
}

func (s source) reduce(name string, term func(x Mem, y, sum VecVirtual)) {
	s.begin(name, "float32")
	var sums [unroll]VecVirtual
	for i := range sums {
		sums[i] = YMM()
		VXORPS(sums[i], sums[i], sums[i])
	}
	s.loop(func(i int, x Mem, y VecVirtual) { term(x, y, sums[i]) })
	for _, other := range sums[1:] {
		VADDPS(other, sums[0], sums[0])
	}
	sum := XMM()
	VEXTRACTF128(U8(1), sums[0], sum)
	VADDPS(sums[0].AsX(), sum, sum)
	VHADDPS(sum, sum, sum)
	VHADDPS(sum, sum, sum)
	VZEROUPPER()
	Store(sum, ReturnIndex(0))
	RET()
}

func (s source) decode() {
	s.begin("decode", "")
	s.loop(func(_ int, x Mem, y VecVirtual) { VMOVUPS(y, x) })
	VZEROUPPER()
	RET()
}

func prefetch() {
	TEXT("prefetch", NOSPLIT, "func(p *byte, lines int)")
	Pragma("noescape")
	p, n := Load(Param("p"), GP64()), Load(Param("lines"), GP64())
	Label("loop")
	PREFETCHT0(Mem{Base: p})
	ADDQ(U8(64), p)
	DECQ(n)
	JNZ(LabelRef("loop"))
	RET()
}
