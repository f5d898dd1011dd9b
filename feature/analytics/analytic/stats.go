package analytic

import (
	"math"

	"datapunk/feature/analytics/analytic/sketch"
	"datapunk/internal/fmath"
	"datapunk/internal/pgerr"
)

func declareStats(l *library) {
	summarize(l, "stats_agg(value float8) statssummary1d", func(s *sketch.Stats, r row) error {
		s.Add(r.float(0))
		return nil
	})
	summarize(l, "stats_agg(y float8, x float8) statssummary2d", func(s *sketch.Regression, r row) error {
		s.Add(r.float(1), r.float(0))
		return nil
	})
	for _, name := range []string{"rollup", "rolling"} {
		summarize(l, name+"(statssummary1d) statssummary1d", mergeStored[sketch.Stats])
		summarize(l, name+"(statssummary2d) statssummary2d", mergeStored[sketch.Regression])
	}
	declareMoments(l, "", "statssummary1d", func(s *sketch.Stats) *sketch.Stats { return s })
	declareMoments(l, "_x", "statssummary2d", func(s *sketch.Regression) *sketch.Stats { return &s.X })
	declareMoments(l, "_y", "statssummary2d", func(s *sketch.Regression) *sketch.Stats { return &s.Y })
	declareLine(l, "statssummary2d", func(s *sketch.Regression) *sketch.Regression { return s })
	accessor(l, "num_vals(statssummary1d) int8", func(s *sketch.Stats) int64 { return s.Count })
	accessor(l, "num_vals(statssummary2d) int8", func(s *sketch.Regression) int64 { return s.X.Count })
	accessor(l, "x_intercept(statssummary2d) float8", func(s *sketch.Regression) any { return when(s.Comoment() != 0, xIntercept(s)) })
	accessor(l, "determination_coeff(statssummary2d) float8", func(s *sketch.Regression) any {
		if s.Y.Deviations() == 0 {
			return when(s.X.Deviations() != 0, 1.0)
		}
		r, defined := correlation(s)
		return when(defined, r*r)
	})
	method(l, "covariance(summary statssummary2d, method text = 'sample') float8", 0, func(s *sketch.Regression, r row) (any, error) {
		n, err := degreesOfFreedom(&s.X, r)
		return ratio(s.Comoment(), n), err
	})
}

// checkOverflow refuses a result that is not finite because a summary has overflowed, as PostgreSQL's stddev does.
func checkOverflow(s sketch.Summary, result any) error {
	x, _ := result.(float64)
	if (math.IsNaN(x) || math.IsInf(x, 0)) && sketch.Overflowed(s) {
		return pgerr.New(pgerr.NumericValueOutOfRange, "value out of range: overflow")
	}
	return nil
}

func degreesOfFreedom(s *sketch.Stats, r row) (float64, error) {
	i, err := r.choice(1, "method", "population", "pop", "sample", "samp")
	return float64(s.Count - int64(i/2)), err
}

func xIntercept(s *sketch.Regression) float64 {
	return s.X.Mean() - s.Y.Mean()*(s.X.Deviations()/s.Comoment())
}

// correlation returns Pearson's coefficient, also where the product of the deviations overflows or underflows.
func correlation(s *sketch.Regression) (r float64, defined bool) {
	x, y := s.X.Deviations(), s.Y.Deviations()
	scale := math.Sqrt(x * y)
	if scale < 1e-150 || scale > 1e150 {
		scale = math.Sqrt(x) * math.Sqrt(y)
	}
	return max(-1, min(s.Comoment()/scale, 1)), x != 0 && y != 0
}

// declareMoments declares the accessors of one variable.
func declareMoments[S any, P summary[S]](l *library, suffix, typ string, of func(P) *sketch.Stats) {
	accessor(l, "average"+suffix+"("+typ+") float8", func(s P) float64 { return of(s).Mean() })
	accessor(l, "sum"+suffix+"("+typ+") float8", func(s P) float64 { return of(s).Sum() })
	spread := func(name string, power float64) {
		method(l, name+suffix+"(summary "+typ+", method text = 'sample') float8", 0, func(s P, r row) (any, error) {
			n, err := degreesOfFreedom(of(s), r)
			return when(n > 0, fmath.Pow(of(s).Deviations()/n, power)), err
		})
	}
	spread("variance", 1)
	spread("stddev", 0.5)
}

// declareLine declares the accessors of a least-squares line.
func declareLine[S any, P summary[S]](l *library, typ string, of func(P) *sketch.Regression) {
	accessor(l, "slope("+typ+") float8", func(s P) any { return ratio(of(s).Comoment(), of(s).X.Deviations()) })
	accessor(l, "intercept("+typ+") float8", func(s P) any {
		r := of(s)
		return when(r.X.Deviations() != 0, r.Y.Mean()-r.X.Mean()*(r.Comoment()/r.X.Deviations()))
	})
	accessor(l, "corr("+typ+") float8", func(s P) any {
		r, defined := correlation(of(s))
		return when(defined, r)
	})
}
