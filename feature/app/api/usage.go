package api

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

var flushDelay = 10 * time.Second

const (
	flushTimeout  = 10 * time.Second
	usageDays     = 90
	maxUnflushed  = 10 * maxKeys // reached only while flushes fail
	secondsPerDay = 24 * 60 * 60
)

// meter limits and counts the requests of one database.
type meter struct {
	scheduled atomic.Bool
	flushing  sync.Mutex // keeps readers from seeing counts both in the table and here

	mu        sync.Mutex
	buckets   map[string]*rate.Limiter // by key
	unflushed map[usageKey]counts
	totals    map[string]counts // by service
}

type usageKey struct {
	day          int64 // since 1970, in UTC
	key, service string
}

type counts struct{ requests, errors, throttled int64 }

func (c counts) plus(factor int64, d counts) counts {
	return counts{c.requests + factor*d.requests, c.errors + factor*d.errors, c.throttled + factor*d.throttled}
}

// allow takes a token from a bucket that holds one second's worth.
func (m *meter) allow(now time.Time, k key) bool {
	if k.qps == 0 {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	bucket := m.buckets[k.name]
	if bucket == nil || bucket.Burst() != k.qps {
		if m.buckets == nil || len(m.buckets) > 2*maxKeys { // most belong to revoked keys
			m.buckets = map[string]*rate.Limiter{}
		}
		bucket = rate.NewLimiter(rate.Limit(k.qps), k.qps)
		m.buckets[k.name] = bucket
	}
	return bucket.AllowN(now, 1)
}

func (m *meter) count(now time.Time, key, service string, status int) {
	c := counts{requests: 1}
	if status == http.StatusTooManyRequests {
		c.throttled = 1
	} else if status >= http.StatusBadRequest {
		c.errors = 1
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.totals == nil {
		m.totals, m.unflushed = map[string]counts{}, map[usageKey]counts{}
	}
	m.totals[service] = m.totals[service].plus(1, c)
	if k := (usageKey{now.Unix() / secondsPerDay, key, service}); len(m.unflushed) < maxUnflushed {
		m.unflushed[k] = m.unflushed[k].plus(1, c)
	}
}

// pending returns the unflushed counts, also as rows of datapunk_api.usage in JSON.
func (m *meter) pending() (map[usageKey]counts, string) {
	m.mu.Lock()
	taken := maps.Clone(m.unflushed)
	m.mu.Unlock()
	rows := []map[string]any{}
	for k, c := range taken {
		rows = append(rows, map[string]any{"day": time.Unix(k.day*secondsPerDay, 0).UTC().Format(time.DateOnly), "key": k.key, "service": k.service,
			"requests": c.requests, "errors": c.errors, "throttled": c.throttled})
	}
	text, _ := json.Marshal(rows) // cannot fail for strings and integers
	return taken, string(text)
}

func (m *meter) flush(ctx context.Context, h ext.Host, database string) error {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	m.flushing.Lock()
	defer m.flushing.Unlock()
	taken, rows := m.pending()
	if len(taken) == 0 {
		return nil
	}
	err := ext.WithSession(ctx, h, ext.Login{Database: database, Application: application}, func(s ext.Session) error {
		if err := usageHistory.Expire(s, (usageDays+1)*24*time.Hour); err != nil {
			return err
		}
		_, err := s.System(`INSERT INTO datapunk_api.usage AS u SELECT * FROM json_populate_recordset(NULL::datapunk_api.usage, $1::json)
			ON CONFLICT (day, key, service) DO UPDATE
			SET requests = u.requests + excluded.requests, errors = u.errors + excluded.errors, throttled = u.throttled + excluded.throttled`, rows)
		return err
	})
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for k, c := range taken {
		if m.unflushed[k] = m.unflushed[k].plus(-1, c); m.unflushed[k].requests == 0 {
			delete(m.unflushed, k)
		}
	}
	return nil
}

// flushSoon uses a timer instead of a job, so that an API without requests lets the node idle. After a failure the next request tries again.
func (m *meter) flushSoon(ctx context.Context, h ext.Host, database string) {
	if m.scheduled.Load() || m.scheduled.Swap(true) {
		return
	}
	time.AfterFunc(flushDelay, func() {
		m.scheduled.Store(false)
		err := pgerr.Guard(func() error { return m.flush(context.WithoutCancel(ctx), h, database) })
		if err != nil && !pgerr.Is(err, pgerr.CannotConnectNow) {
			h.Logf("could not store the API usage of database %q: %v", database, err)
		}
	})
}

// meterOf returns an empty meter for a database without requests.
func meterOf(s ext.Session) *meter {
	if s.Host() != nil {
		if d, found := gatewayOf(s.Host()).databases.Load(s.Database().OID); found {
			return &d.(*database).meter
		}
	}
	return new(meter)
}

func usageRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	m := meterOf(s)
	m.flushing.Lock()
	defer m.flushing.Unlock()
	_, rows := m.pending()
	return systemIfInstalled(s, `SELECT day, nullif(key, ''), service, sum(requests), sum(errors), sum(throttled)
		FROM (TABLE datapunk_api.usage UNION ALL SELECT * FROM json_populate_recordset(NULL::datapunk_api.usage, $1::json)) u
		GROUP BY 1, 2, 3 ORDER BY 1, 2, 3`, rows)
}

var metrics = []ext.MetricSet{{Name: "datapunk_api", Labels: []string{"service"}, PerDatabase: true,
	Metrics: []ext.Metric{
		ext.Counter.Named("requests_total", "Requests to the data API."),
		ext.Counter.Named("errors_total", "Requests that failed, except by a rate limit."),
		ext.Counter.Named("throttled_total", "Requests that a key's rate limit or a quota refused.")},
	Rows: func(s ext.Session) (rows []ext.Row, err error) {
		m := meterOf(s)
		m.mu.Lock()
		defer m.mu.Unlock()
		for service, c := range m.totals {
			rows = append(rows, ext.Row{service, c.requests, c.errors, c.throttled})
		}
		return rows, nil
	}}}

var usageHistory = ext.History{Table: "datapunk_api.usage", Order: "day"}
