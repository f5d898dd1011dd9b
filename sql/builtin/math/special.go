package math

import (
	"math"

	"datapunk/internal/crmath"
	"datapunk/internal/fmath"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
)

// specialFunctions adds the error and gamma functions.
func specialFunctions(t function.Table) {
	t["erf(float8)"], t["erfc(float8)"] = function.Map1(fmath.Erf), function.Map1(fmath.Erfc)
	t["gamma(float8)"] = function.Map1E(func(x float64) (float64, error) {
		r := fmath.Gamma(x)
		switch {
		case math.IsNaN(x) || math.IsInf(x, 1):
			return x, nil
		case math.IsNaN(r) || math.IsInf(r, 0):
			return 0, loop.Overflow()
		case r == 0:
			return 0, loop.Underflow()
		}
		return r, nil
	})
	t["lgamma(float8)"] = function.Map1E(func(x float64) (float64, error) {
		if math.IsInf(x, 0) {
			return math.Inf(1), nil
		}
		if a := math.Abs(x); a < fmath.MinNormal { // math.Lgamma is wrong for these on x86-64
			return checked(-crmath.Log(a))
		}
		r, _ := math.Lgamma(x)
		return checked(r)
	})
}
