package metrics

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
)

const counter, gauge, maxGauge = ext.Counter, ext.Gauge, ext.MaxGauge

// row is one of a MetricSet.
type row struct {
	labels []string
	values []float64 // NaN for null
	rank   float64
}

func parseRow(set *ext.MetricSet, values ext.Row) (r row, err error) {
	if last := len(values) - 1; set.Ranked && last >= 0 {
		r.rank, values = number(values[last]), values[:last]
	}
	if len(values) != len(set.Labels)+len(set.Metrics) {
		return r, fmt.Errorf("%d values for %d labels and %d metrics", len(values), len(set.Labels), len(set.Metrics))
	}
	r.labels, r.values = make([]string, len(set.Labels)), make([]float64, len(set.Metrics))
	for i := range r.labels {
		text, _, _ := ext.TextOf(values[i])
		r.labels[i] = validText(text)
	}
	for i := range r.values {
		r.values[i] = number(values[len(r.labels)+i])
	}
	return r, nil
}

// number converts a value of an ext.Row, with NaN for null.
func number(value any) float64 {
	switch x := value.(type) {
	case int64:
		return float64(x)
	case bool:
		if x {
			return 1
		}
		return 0
	case time.Duration:
		return x.Seconds()
	case time.Time:
		if !x.IsZero() {
			return float64(x.UnixMilli()) / 1000
		}
	}
	if text, _, ok := ext.TextOf(value); ok {
		if x, err := strconv.ParseFloat(text, 64); err == nil {
			return x
		}
	}
	return math.NaN()
}

// otherLabel is the value of every label of the row that stands for those beyond the top.
const otherLabel = "(other)"

// remainder is that row. Its counters add up the rows' increases between scrapes: a plain sum would fall, and look like a reset,
// whenever a row enters the top or is dropped.
type remainder struct {
	counters []float64
	previous map[string][]float64 // by labels
}

// limit returns the top rows, and one for the rest. unread reports whether a row that is missing may still exist.
func (m *remainder) limit(metrics []ext.Metric, rows []row, top int, unread func(firstLabel string) bool) []row {
	if len(rows) <= top && m.previous == nil {
		return rows
	}
	slices.SortFunc(rows, func(a, b row) int { return cmp.Or(cmp.Compare(b.rank, a.rank), slices.Compare(a.labels, b.labels)) })
	if m.counters == nil {
		m.counters = make([]float64, len(metrics))
	}
	rest, current := slices.Repeat([]float64{math.NaN()}, len(metrics)), make(map[string][]float64, len(rows))
	for key, values := range m.previous {
		if first, _, _ := strings.Cut(key, "\x00"); unread(first) {
			current[key] = values
		}
	}
	for i, r := range rows {
		key := strings.Join(r.labels, "\x00")
		if current[key] = r.values; i >= top {
			m.combine(metrics, rest, r.values, m.previous[key])
		}
	}
	if m.previous = current; len(rows) <= top {
		return rows
	}
	return append(rows[:top], row{labels: slices.Repeat([]string{otherLabel}, len(rows[0].labels)), values: rest})
}

// combine adds a row's values to rest. previous is nil for a new row.
func (m *remainder) combine(metrics []ext.Metric, rest, values, previous []float64) {
	for i, v := range values {
		switch {
		case math.IsNaN(v):
		case metrics[i].Kind == counter:
			if previous != nil && previous[i] <= v {
				v -= previous[i]
			}
			m.counters[i] += v
			rest[i] = m.counters[i]
		case math.IsNaN(rest[i]):
			rest[i] = v
		case metrics[i].Kind == maxGauge:
			rest[i] = max(rest[i], v)
		default:
			rest[i] += v
		}
	}
}
