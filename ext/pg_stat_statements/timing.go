package statements

import (
	"math"
	"time"

	"datapunk/ext"
)

// timing summarizes durations in milliseconds. Squares is the sum of squared deviations of Welford's algorithm.
type timing struct {
	Count                          int64
	Total, Min, Max, Mean, Squares float64
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func (t *timing) add(d time.Duration) {
	if t.Count == 0 {
		t.resetMinMax()
	}
	ms := milliseconds(d)
	t.Count, t.Total, t.Min, t.Max = t.Count+1, t.Total+ms, min(t.Min, ms), max(t.Max, ms)
	deviation := ms - t.Mean
	t.Mean += deviation / float64(t.Count)
	t.Squares += deviation * (ms - t.Mean)
}

func (t *timing) resetMinMax() { t.Min, t.Max = math.Inf(1), 0 }

func (t *timing) columns() ext.Row {
	return ext.Row{t.Count, t.Total, min(t.Min, t.Max), t.Max, t.Mean, math.Sqrt(t.Squares / float64(max(t.Count, 1)))}
}
