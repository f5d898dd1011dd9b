package analytic

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// declareMissing declares functions of Toolkit that are not implemented, so that a call fails with 0A000 and the name.
// An aggregate's result type only has to let the accessors around the call resolve.
func declareMissing(l *library) {
	const none = "toolkit_unsupported" // a type without values, which the script creates
	const states, frequent, extremes = "Use lead() or lag() over the time.", "Use GROUP BY with count(*).", "Use ORDER BY with LIMIT."
	for _, missing := range [][2]string{
		{"tdigest(buckets int4, value float8) uddsketch", "Use percentile_agg or uddsketch."},
		{"gauge_agg(ts timestamptz, value float8) countersummary", "Use stats_agg or time_weight."},
		{"gauge_agg(ts timestamptz, value float8, bounds tstzrange) countersummary", "Use stats_agg or time_weight."},
		{"asap_smooth(ts timestamptz, value float8, resolution int4) timevector_tstz_f64", "Use lttb."},
		{"timevector(ts timestamptz, value float8) timevector_tstz_f64", "Use array_agg."},
		{"state_agg(ts timestamptz, value anycompatible) " + none, states},
		{"compact_state_agg(ts timestamptz, value anycompatible) " + none, states},
		{"heartbeat_agg(heartbeat timestamptz, agg_start timestamptz, agg_duration interval, heartbeat_liveness interval) " + none, states},
		{"freq_agg(min_freq float8, value anycompatible) " + none, frequent},
		{"mcv_agg(n int4, value anycompatible) " + none, frequent},
		{"mcv_agg(n int4, skew float8, value anycompatible) " + none, frequent},
		{"count_min_sketch(value text, error float8, probability float8) " + none, frequent},
		{"min_n(value anycompatible, capacity int8) " + none, extremes},
		{"max_n(value anycompatible, capacity int8) " + none, extremes},
		{"min_n_by(value anycompatible, data anyelement, capacity int8) " + none, extremes},
		{"max_n_by(value anycompatible, data anyelement, capacity int8) " + none, extremes},
	} {
		s := parseSignature(missing[0])
		l.createAggregate(s, func(*function.Call) (function.Aggregator, error) {
			return nil, pgerr.Unsupported("aggregate %s", s.name).WithHint("%s", missing[1])
		})
	}
	refuse := func(parameters, result string, names ...string) {
		for _, name := range names {
			l.create(name+"("+parameters+") "+result, function.Row(func(*function.Call, []*vector.Vector, int, *vector.Vector) error {
				return pgerr.Unsupported("function %s", name)
			}))
		}
	}
	refuse("summary statssummary1d, method text = 'sample'", "float8", "skewness", "kurtosis")
	refuse("summary statssummary2d, method text = 'sample'", "float8", "skewness_x", "skewness_y", "kurtosis_x", "kurtosis_y")
	refuse(none, "interval", "uptime", "downtime")
	refuse(none, "text", "into_values", "into_array", "state_timeline", "live_ranges", "dead_ranges", "topn")
	refuse(none+", int4", "text", "topn")
	refuse(none+", anycompatible", "interval", "duration_in")
}
