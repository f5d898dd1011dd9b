// Package telemetry receives InfluxDB's line protocol and Prometheus' remote write over HTTP, and stores them in hypertables.
//
// A request runs ordinary SQL in a session of the role that it authenticated as. Rows are upserted by series and time, so a
// request that failed halfway can be repeated, and needs no transaction around it.
package telemetry

import (
	"net/http"
	"sync/atomic"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/types"
)

const extension = "datapunk_telemetry"

// counters are those of one protocol on a node.
type counters struct{ requests, failures, rows, rejected, read, filtered atomic.Int64 }

func (c *counters) add(l load.Ledger) {
	c.read.Add(l.Read)
	c.rows.Add(l.Loaded)
	c.rejected.Add(l.Rejected)
	c.filtered.Add(l.Filtered)
}

// statistics is the extension's state, by protocol.
type statistics map[string]*counters

func init() {
	ext.Register(ext.Extension{Name: extension,
		Start: func(ext.Host) (any, error) { return statistics{"influxdb": {}, "prometheus": {}}, nil },
		Routes: []ext.Route{
			{Pattern: "POST /write", Public: endpoint{"influxdb", "db", writeLines}.serve},
			{Pattern: "POST /api/v2/write", Public: endpoint{"influxdb", "bucket", writeLines}.serve},
			{Pattern: "POST /api/v1/write", Public: endpoint{"prometheus", "database", writeSamples}.serve},
			{Pattern: "GET /ping", Public: func(w http.ResponseWriter, _ *http.Request, _ ext.Gate) error {
				w.Header().Set("X-Influxdb-Version", "Datapunk") // clients require the header
				w.WriteHeader(http.StatusNoContent)
				return nil
			}}},
		Views: []ext.View{{OID: 15480, Name: "telemetry_writes", Grantee: ext.ReadAllStats,
			Comment: "Line protocol and remote write requests since this node started.",
			Columns: []ext.Column{
				{Name: "protocol", Type: types.Text, Comment: "influxdb or prometheus"},
				{Name: "requests", Type: types.Int8, Comment: "requests received"},
				{Name: "failures", Type: types.Int8, Comment: "those answered with an error"},
				{Name: "written", Type: types.Int8, Comment: "rows inserted or updated"},
				{Name: "rejected", Type: types.Int8, Comment: "lines or samples that could not be stored"},
				{Name: "read", Type: types.Int8, Comment: "lines or samples received: those written, rejected and filtered, and the rest of requests that failed"},
				{Name: "filtered", Type: types.Int8, Comment: "those merged with a duplicate, stored before, or dropped by a trigger"}},
			Rows: func(s ext.Session, _ func(string) bool) ([]ext.Row, error) { return report(s) }}},
		Metrics: []ext.MetricSet{{Name: extension, Labels: []string{"protocol"}, Rows: report, Metrics: []ext.Metric{
			ext.Counter.Named("requests_total", "Write requests received."), ext.Counter.Named("failures_total", "Write requests answered with an error."),
			ext.Counter.Named("written_total", "Rows inserted or updated."), ext.Counter.Named("rejected_total", "Lines or samples that could not be stored."),
			ext.Counter.Named("read_total", "Lines or samples received."), ext.Counter.Named("filtered_total", "Duplicates, and lines or samples that a trigger dropped.")}}},
	})
}

func countersOf(host ext.Host, protocol string) (*counters, error) {
	state, err := host.State(extension)
	if err != nil {
		return nil, err
	}
	return state.(statistics)[protocol], nil
}

func report(s ext.Session) (rows []ext.Row, err error) {
	for _, protocol := range []string{"influxdb", "prometheus"} {
		c, err := countersOf(s.Host(), protocol)
		if err != nil {
			return nil, err
		}
		rows = append(rows, ext.Row{protocol, c.requests.Load(), c.failures.Load(), c.rows.Load(), c.rejected.Load(), c.read.Load(), c.filtered.Load()})
	}
	return rows, nil
}
