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
