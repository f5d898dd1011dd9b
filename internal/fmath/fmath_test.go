package fmath

import (
	"math"
	"math/rand/v2"
	"runtime"
	"testing"

	"golang.org/x/sys/cpu"
)

func arguments() []float64 {
	list := []float64{0, math.Copysign(0, -1), 0.5, -0.5, 1, -1, 1.25, 6, -6, 21, 33, -34, 200, 709.7, -745.1, 1e300, math.Inf(1), math.Inf(-1), math.NaN()}
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 20_000 {
		list = append(list, float64(r.Int64N(2e15)-1e15)/1e15*[]float64{1e-3, 2, 8, 50, 220, 760}[i%6])
	}
	return list
}

func bits(x float64) uint64 {
	if x != x {
		return 1
	}
	return math.Float64bits(x)
}

// TestResults pins the results, on every processor. Where package math is the model, it also says which one differs.
func TestResults(t *testing.T) {
	model, list := runtime.GOARCH == "amd64" && cpu.X86.HasFMA && !Fused(), arguments()
	var digest uint64
	check := func(name string, x, got, want float64) {
		if digest = digest*1099511628211 + bits(got); model && bits(got) != bits(want) {
			t.Fatalf("%s(%v) = %v, want %v", name, x, got, want)
		}
	}
	for i, x := range list {
		check("Exp", x, Exp(x), math.Exp(x))
		check("Sinh", x, Sinh(x), math.Sinh(x))
		check("Cosh", x, Cosh(x), math.Cosh(x))
		check("Tanh", x, Tanh(x), math.Tanh(x))
		check("Erf", x, Erf(x), math.Erf(x))
		check("Erfc", x, Erfc(x), math.Erfc(x))
		check("Gamma", x, Gamma(x), math.Gamma(x))
		for _, y := range []float64{list[i%19], list[(i*i+1)%len(list)]} {
			check("Pow", x, Pow(x, y), math.Pow(x, y))
		}
		// These are equal as long as the compiler does not fuse.
		for _, f := range []func(float64) float64{math.Log, math.Log2, math.Log10, math.Log1p, math.Expm1, math.Sin, math.Cos, math.Tan, math.Asin,
			math.Acos, math.Atan, math.Asinh, math.Acosh, math.Atanh, math.Cbrt, func(x float64) float64 { return math.Hypot(x, 3) }} {
			check("", x, f(x), f(x))
		}
	}
	if want := uint64(0xedbaaa1b703162d6); digest != want {
		t.Errorf("the digest is %#x, want %#x; Fused() = %v", digest, want, Fused())
	}
}

func TestSubnormalArguments(t *testing.T) {
	for _, c := range [][2]float64{{Log(5e-324), -744.4400719213812}, {Log(1e-310), -713.8013788281542}, {Pow(0x1p-1070, 0.3), 0x1p-321}} {
		if !(math.Abs(c[0]/c[1]-1) < 1e-12) {
			t.Errorf("got %v, want %v", c[0], c[1])
		}
	}
}

func TestTruncate(t *testing.T) {
	for _, c := range []struct {
		x      float64
		narrow int32
		wide   int64
	}{{-1.9, -1, -1}, {0x1p31 - 0.5, math.MaxInt32, math.MaxInt32}, {0x1p31, math.MinInt32, 1 << 31},
		{0x1p63, math.MinInt32, math.MinInt64}, {math.Inf(-1), math.MinInt32, math.MinInt64}, {math.NaN(), math.MinInt32, math.MinInt64}} {
		if narrow, wide := Truncate[int32](c.x), Truncate[int64](c.x); narrow != c.narrow || wide != c.wide {
			t.Errorf("Truncate(%v) = %d and %d, want %d and %d", c.x, narrow, wide, c.narrow, c.wide)
		}
	}
}

func TestNewNaNHasSign(t *testing.T) {
	inf := math.Inf(1)
	wide, narrow := math.Float64bits(NaNOf(inf, inf)), math.Float32bits(NaNOf(0, float32(inf)))
	if wide != 0xfff8<<48 || narrow != 0xffc<<20 {
		t.Errorf("the bits are %#x and %#x", wide, narrow)
	}
}
