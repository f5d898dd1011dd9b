// Package tracing exports the spans of statements to an OpenTelemetry collector by OTLP/HTTP.
// Sessions only append to a bounded queue, so a slow collector loses spans and never delays a statement.
package tracing

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const name = "tracing"

// The settings.
const (
	endpointSetting   = "datapunk.trace_endpoint"
	headersSetting    = "datapunk.trace_headers"
	protocolSetting   = "datapunk.trace_protocol"
	serviceSetting    = "datapunk.trace_service_name"
	rateSetting       = "datapunk.trace_sample_rate"
	parentRateSetting = "datapunk.trace_parent_sample_rate"
	literalsSetting   = "datapunk.trace_literals"
	parentSetting     = "datapunk.traceparent"
)

func init() {
	ext.Register(ext.Extension{Name: name, Start: newExporter, Traces: &ext.TraceHook{Options: options, Export: export},
		Settings: []ext.Setting{
			{Name: endpointSetting, Kind: "string", Context: "sighup", Check: checkEndpoint,
				About: "The URL of an OTLP/HTTP collector. Empty disables tracing."},
			{Name: headersSetting, Kind: "string", Context: "sighup", Check: func(text string) error { _, err := parseHeaders(text); return err },
				About: "HTTP headers for the collector, as NAME=VALUE,... with percent-encoded values."},
			{Name: protocolSetting, Kind: "enum", Context: "sighup", Default: "http/protobuf", Options: []string{"http/protobuf", "http/json"},
				About: "The encoding of exported spans."},
			{Name: serviceSetting, Kind: "string", Context: "sighup", Default: "datapunk", About: "The service.name of exported spans."},
			{Name: rateSetting, Kind: "real", Context: "superuser", Default: "0", Max: 1,
				About: "The fraction of statements without a traceparent that are traced."},
			{Name: parentRateSetting, Kind: "real", Context: "superuser", Default: "1", Max: 1,
				About: "The fraction of the clients' sampled traces whose statements are traced."},
			{Name: literalsSetting, Kind: "bool", Context: "superuser", Default: "off",
				About: "Includes the literals, comments and error messages of queries in spans."},
			{Name: parentSetting, Kind: "string", Check: checkParent, About: "The W3C traceparent of the following statements."},
		},
		Metrics: []ext.MetricSet{{Name: "datapunk_trace_spans", Rows: metricRows,
			Metrics: []ext.Metric{
				ext.Gauge.Named("queued", "Spans that are waiting or being sent."),
				ext.Counter.Named("exported_total", "Spans that the collector has accepted."),
				ext.Counter.Named("dropped_total", "Spans lost because the queue was full or the export failed."),
			}}},
		Views: []ext.View{{OID: 15284, Name: "trace_status", Grantee: ext.ReadAllStats, Rows: statusRows,
			Comment: "The export of spans from this node.",
			Columns: []ext.Column{
				{Name: "enabled", Type: types.BoolType, Comment: "Whether datapunk.trace_endpoint is set."},
				{Name: "queued", Type: types.Int8, Comment: "Spans that are waiting or being sent."},
				{Name: "exported", Type: types.Int8, Comment: "Spans that the collector has accepted."},
				{Name: "dropped", Type: types.Int8, Comment: "Spans lost because the queue was full or the export failed."},
				{Name: "last_error", Type: types.Text, Comment: "Why the latest request failed; null if it succeeded."},
			}}}})
}

func options(setting func(string) string) *ext.TraceOptions {
	if setting(endpointSetting) == "" {
		return nil
	}
	o := &ext.TraceOptions{Parent: ext.ParseTraceparent(setting(parentSetting)), Literals: setting(literalsSetting) == "on"}
	o.Rate, _ = strconv.ParseFloat(setting(rateSetting), 64)
	o.ParentRate, _ = strconv.ParseFloat(setting(parentRateSetting), 64)
	return o
}

func exporterOf(host ext.Host) *exporter {
	state, _ := host.State(name) // newExporter cannot fail
	return state.(*exporter)
}

func export(ctx context.Context, host ext.Host, spans []ext.Span) {
	exporterOf(host).enqueue(ctx, spans)
}

func statusRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	if s.Host() == nil {
		return nil, nil
	}
	c := exporterOf(s.Host()).status()
	return []ext.Row{{s.Host().Setting(endpointSetting) != "", c.queued, c.exported, c.dropped, ext.NullIf(c.lastError, "")}}, nil
}

func metricRows(s ext.Session) ([]ext.Row, error) {
	c := exporterOf(s.Host()).status()
	return []ext.Row{{int64(c.queued), int64(c.exported), int64(c.dropped)}}, nil
}

// invalid does not quote the value, which may be a secret.
func invalid(setting, hint string) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\"", setting).WithHint("%s", hint)
}

func checkParent(text string) error {
	if text != "" && !ext.ParseTraceparent(text).Valid() {
		return invalid(parentSetting, "Use 00-TRACE-SPAN-FLAGS, with 32, 16 and 2 lower-case hexadecimal digits. The IDs must not be zero.")
	}
	return nil
}

func checkEndpoint(text string) error {
	if u, err := url.Parse(text); text != "" && (err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https") {
		return invalid(endpointSetting, "Use the URL of an OTLP/HTTP receiver, such as http://localhost:4318.")
	}
	return nil
}

// parseHeaders parses the format of OTEL_EXPORTER_OTLP_HEADERS.
func parseHeaders(text string) (http.Header, error) {
	notToken := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"()/:;<>?@[\]{}`, r) }
	header := http.Header{}
	for pair := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
		key, value, found := strings.Cut(pair, "=")
		key = strings.TrimSpace(key)
		value, err := url.PathUnescape(strings.TrimSpace(value))
		if !found || err != nil || key == "" || strings.ContainsFunc(key, notToken) || strings.ContainsFunc(value, unicode.IsControl) {
			return nil, invalid(headersSetting, "Use NAME=VALUE,... with percent-encoded values.")
		}
		header.Add(key, value)
	}
	return header, nil
}
