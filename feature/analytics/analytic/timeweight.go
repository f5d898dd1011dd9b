package analytic

import (
	"cmp"
	"strings"

	"datapunk/feature/analytics/analytic/sketch"
	"datapunk/sql/function"
)

func declareTimeWeights(l *library) {
	aggregate(l, "time_weight(method text, ts timestamptz, value float8) timeweightsummary", func(c *collection[sketch.Point, bool], r row) error {
		i, err := r.choice(0, "method", "LOCF", "linear", "trapezoidal")
		if err != nil {
			return err
		}
		return addPoint(c, i > 0, r, 1)
	}, func(c *collection[sketch.Point, bool], env *function.Env) (any, error) {
		s := &sketch.TimeWeight{Linear: c.options}
		return s, replay(c, env, s.Add)
	})
	declareTimeline[sketch.TimeWeight](l, "timeweightsummary")
	accessor(l, "average(timeweightsummary) float8", func(s *sketch.TimeWeight) any { return ratio(s.Integral(), s.Duration()) })
	method(l, "integral(tws timeweightsummary, unit text = 'second') float8", 0, func(s *sketch.TimeWeight, r row) (any, error) {
		unit, err := r.unit(1)
		return s.Integral() / unit, err
	})
	declareInterpolated(l, "interpolated_average", "timeweightsummary", "", func(s *sketch.TimeWeight, b sketch.Bucket, _ row) (any, error) {
		integral, seconds, err := s.Interpolated(b)
		return ratio(integral, seconds), err
	})
	declareInterpolated(l, "interpolated_integral", "timeweightsummary", ", unit text = 'second'", func(s *sketch.TimeWeight, b sketch.Bucket, r row) (any, error) {
		integral, _, err := s.Interpolated(b)
		unit, unitErr := r.unit(5)
		return integral / unit, cmp.Or(err, unitErr)
	})
}

// unit returns the seconds in the unit that an argument names.
func (r row) unit(k int) (float64, error) {
	switch strings.ToLower(string(r.bytes(k))) {
	case "microsecond", "microseconds", "usec", "usecs", "us":
		return 1e-6, nil
	case "millisecond", "milliseconds", "msec", "msecs", "ms":
		return 1e-3, nil
	case "second", "seconds", "sec", "secs", "s":
		return 1, nil
	case "minute", "minutes", "min", "mins", "m":
		return 60, nil
	case "hour", "hours", "hr", "hrs", "h":
		return 3600, nil
	}
	return 0, invalid("unknown unit %q", r.bytes(k)).WithHint("Use microsecond, millisecond, second, minute or hour.")
}
