package metrics

import (
	"math"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"datapunk/ext"
	"datapunk/internal/workload"
)

// samples is the result of a scrape, as an unchecked prometheus.Collector.
type samples struct {
	server string // postgres_exporter's label
	list   []prometheus.Metric
	descs  map[string]*prometheus.Desc // by name
}

func newSamples(server string) *samples {
	return &samples{server: server, descs: map[string]*prometheus.Desc{}}
}

func (*samples) Describe(chan<- *prometheus.Desc) {}

func (s *samples) Collect(out chan<- prometheus.Metric) {
	for _, m := range s.list {
		out <- m
	}
}

// valueType returns a metric's type. Those of postgres_exporter whose names break Prometheus' conventions are untyped, which
// queries do not notice and promtool accepts.
func valueType(m ext.Metric) prometheus.ValueType {
	switch {
	case (m.Kind == counter) != strings.HasSuffix(m.Name, "_total") || strings.HasSuffix(m.Name, "_count"):
		return prometheus.UntypedValue
	case m.Kind == counter:
		return prometheus.CounterValue
	}
	return prometheus.GaugeValue
}

func (s *samples) add(m ext.Metric, value float64, labels, labelValues []string) {
	if math.IsNaN(value) {
		return
	}
	desc := s.descs[m.Name]
	if desc == nil {
		desc = prometheus.NewDesc(m.Name, m.Help, labels, nil)
		s.descs[m.Name] = desc
	}
	sample, err := prometheus.NewConstMetric(desc, valueType(m), value, labelValues...)
	if err != nil {
		sample = prometheus.NewInvalidMetric(desc, err)
	}
	s.list = append(s.list, sample)
}

func (s *samples) addSet(set *ext.MetricSet, rows []row) {
	for _, r := range rows {
		labels := set.Labels
		if strings.HasPrefix(set.Name, "pg_") {
			labels, r.labels = append(slices.Clip(labels), "server"), append(r.labels, s.server)
		}
		for i, m := range set.Metrics {
			m.Name = strings.TrimSuffix(set.Name+"_"+m.Name, "_")
			s.add(m, r.values[i], labels, r.labels)
		}
	}
}

// addLatency exports the buckets at the powers of two from 16 µs to 67 s.
func (s *samples) addLatency(h workload.Histogram) {
	buckets, count := map[float64]uint64{}, uint64(0)
	for i, n := range h.Counts {
		count += uint64(n)
		if bound := workload.UpperBound(i); bound&(bound-1) == 0 && bound >= 1<<4 && bound <= 1<<26 {
			buckets[float64(bound)/1e6] = count
		}
	}
	desc := prometheus.NewDesc("datapunk_statement_duration_seconds", "Duration of clients' statements.", nil, nil)
	s.list = append(s.list, prometheus.MustNewConstHistogram(desc, count, float64(h.Sum)/1e6, buckets))
}
