package metrics

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/internal/workload"
	"datapunk/types"
)

const (
	defaultPoints = 120
	maxPoints     = 2000
	trendPeriods  = 30
)

// window returns the argument since.
func window(arg any) (time.Duration, error) {
	since, given := arg.(time.Duration)
	if !given {
		return time.Hour, nil
	} else if since <= 0 {
		return 0, pgerr.New(pgerr.InvalidParameterValue, "since must be greater than zero")
	}
	return min(since, retention), nil
}

// metricHistory implements datapunk.metric_history(since, points).
func metricHistory(s ext.Session, args ext.Row) ([]ext.Row, error) {
	since, err := window(args[0])
	if err != nil || s.Host() == nil {
		return nil, err
	}
	if args[1] != nil && args.Int(1) <= 0 {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "points must be greater than zero")
	}
	x := stateOf(s.Host())
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.history.rows(x.last.at, since, int(cmp.Or(args.Int(1), defaultPoints))), nil
}

// rows resamples the history before end into equal periods.
func (h *history) rows(end time.Time, since time.Duration, points int) (rows []ext.Row) {
	periods := make([]sample, max(min(points, maxPoints, int(since/samplePeriod)), 1))
	start, step := end.Add(-since), since/time.Duration(len(periods))
	for _, s := range h.Samples {
		s.spread(start, step, len(periods), func(i int, share float64) { periods[i].addLoad(s, share) })
	}
	for i := range periods {
		p := &periods[i]
		add := func(name string, value func() float64) {
			row := ext.Row{start.Add(time.Duration(i+1) * step), name, nil}
			if p.Seconds > 0 {
				row[2] = round(value())
			}
			rows = append(rows, row)
		}
		for k, d := range series {
			add(d.name, func() float64 { return p.Integrals[k] / p.Seconds })
		}
		add("latency_p50_ms", func() float64 { return p.Latency.Quantile(0.5) / 1000 })
		add("latency_p99_ms", func() float64 { return p.Latency.Quantile(0.99) / 1000 })
	}
	return rows
}

func round(x float64) float64 { return math.Round(x*1e4) / 1e4 }

// statementTotal is a statement's usage within a window. Samples on its edge count in proportion.
type statementTotal struct {
	workload.Key
	calls, ms, rows float64
	trend           [trendPeriods]float64
}

// statements returns the statements up to now, those with the most time first.
func (s *sampler) statements(since time.Duration) (list []*statementTotal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, samples, totals := s.now(), s.history.Samples, map[int64]*statementTotal{}
	if s.takeStatements(now); now.After(s.open.Start) {
		samples = append(slices.Clip(samples), &s.open)
	}
	for _, x := range samples {
		x.spread(now.Add(-since), since/trendPeriods, trendPeriods, func(period int, share float64) {
			for _, u := range x.Statements {
				if totals[u.ID] == nil {
					totals[u.ID] = &statementTotal{}
				}
				t, ms := totals[u.ID], share*float64(u.Micros)/1000
				t.calls, t.ms, t.rows = t.calls+share*float64(u.Calls), t.ms+ms, t.rows+share*float64(u.Rows)
				t.trend[period] += ms
			}
		})
	}
	for key, id := range s.history.IDs {
		if t := totals[id]; t != nil && t.calls >= 0.5 {
			t.Key, list = key, append(list, t)
		}
	}
	slices.SortFunc(list, func(a, b *statementTotal) int { return cmp.Compare(b.ms, a.ms) })
	return list
}

// topStatements implements datapunk.top_statements(since).
func topStatements(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	since, err := window(args[0])
	if err != nil || s.Host() == nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	all := privilege.Inherits(snapshot, s.User().OID, system.ReadAllStats)
	for _, t := range stateOf(s.Host()).statements(since) {
		if !all && types.OID(t.Role) != s.User().OID {
			continue
		}
		row := ext.Row{nil, nil, validText(t.Text), int64(math.Round(t.calls)), round(t.ms), int64(math.Round(t.rows)), arrayText(t.trend[:])}
		if d, ok := snapshot.Get(desc.ClassDatabase, types.OID(t.Database)).(*desc.Database); ok {
			row[0] = d.Name
		}
		if r := snapshot.Role(types.OID(t.Role)); r != nil {
			row[1] = r.Name
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// validText repairs a text that was cut within a character.
func validText(text string) string { return strings.ToValidUTF8(text, string(utf8.RuneError)) }

func arrayText(values []float64) string {
	return "{" + textutil.Join(values, ",", func(v float64) string { return strconv.FormatFloat(round(v), 'f', -1, 64) }) + "}"
}
