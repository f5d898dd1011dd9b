// Package pg_net sends HTTP requests after their transaction has committed, with the SQL interface of Supabase's pg_net.
package pg_net

import (
	"embed"
	"net/http"

	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/internal/outbox"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

const (
	extension          = "pg_net"
	ttlSetting         = "pg_net.ttl"
	concurrencySetting = "pg_net.batch_size"

	maxResponses = 100_000
	maxBodyBytes = 4 << 20 // of a request or response
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Start: outbox.Start, Jobs: outbox.Outbox{Extension: extension, Poll: poll, Prune: prune}.Jobs,
		Functions: function.Table{
			"http_get": ext.Function(func(s ext.Session, a ext.Row) (any, error) {
				return call{method: http.MethodGet, url: a.Text(0), params: a[1], headers: a[2], timeout: a.Int(3)}.enqueue(s)
			}),
			"http_post": ext.Function(func(s ext.Session, a ext.Row) (any, error) {
				return call{method: http.MethodPost, url: a.Text(0), body: a.Text(1), params: a[2], headers: a[3], timeout: a.Int(4)}.enqueue(s)
			}),
			"http_delete": ext.Function(func(s ext.Session, a ext.Row) (any, error) {
				return call{method: http.MethodDelete, url: a.Text(0), params: a[1], headers: a[2], timeout: a.Int(3), body: a.Text(4)}.enqueue(s)
			}),
			"_await_response":    ext.Function(awaitResponse),
			"wake":               ext.Function(func(s ext.Session, _ ext.Row) (any, error) { outbox.Wake(s, extension); return nil, nil }),
			"check_worker_is_up": ext.Function(checkWorker),
			"wait_until_running": ext.Function(checkWorker),
			"worker_restart":     ext.Function(restartWorker),
		},
		Settings: []ext.Setting{
			{Name: ttlSetting, Kind: "string", Default: "6 hours", Context: "sighup", Check: checkInterval, About: "Sets how long pg_net keeps a response."},
			{Name: concurrencySetting, Kind: "integer", Default: "50", Max: 32767, Context: "sighup", About: "Sets how many requests of a database pg_net sends at once."},
		},
		Metrics: []ext.MetricSet{{Name: "datapunk_net", PerDatabase: true, Rows: metricRows, Metrics: []ext.Metric{
			ext.Gauge.Named("queued_requests", "Requests of pg_net without a response."),
			ext.Gauge.Named("recent_failures", "Requests of the last five minutes that failed or had a status of 400 or more.")}}}})
}

func checkInterval(value string) error {
	return ext.SetValue(&format.Context{Datetime: new(datetime.Style)}, vector.New(types.IntervalType, 1), 0, value)
}

func metricRows(s ext.Session) ([]ext.Row, error) {
	return extsql.Stored(s, extension, `SELECT (SELECT count(*) FROM net.http_request_queue), count(*) FROM net._http_response
		WHERE created > now() - interval '5 minutes' AND (error_msg IS NOT NULL OR status_code >= 400)`)
}
