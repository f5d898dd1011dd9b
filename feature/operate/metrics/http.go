package metrics

import (
	"embed"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

//go:embed dashboards
var dashboards embed.FS

func serveDashboard(w http.ResponseWriter, r *http.Request, _ ext.Gate) error {
	http.ServeFileFS(w, r, dashboards, "dashboards/"+r.PathValue("file"))
	return nil
}

func serveMetrics(w http.ResponseWriter, r *http.Request, gate ext.Gate) error {
	h, err := gate.Host()
	if err != nil {
		return err
	}
	if h.Setting(publicSetting) != "on" {
		if err := authorize(r, gate); err != nil {
			return err
		}
	}
	samples, err := stateOf(h).exporter.scrape(r.Context(), r.Host, h.Now().Add(scrapeTimeout(r)/4*3))
	if err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(samples, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, ErrorLog: errorLog{h}}).ServeHTTP(w, r)
	return nil
}

// scrapeTimeout returns how long the client waits.
func scrapeTimeout(r *http.Request) time.Duration {
	if timeout, err := time.ParseDuration(r.Header.Get("X-Prometheus-Scrape-Timeout-Seconds") + "s"); err == nil && timeout > 0 {
		return timeout
	}
	return 10 * time.Second
}

// authorize checks that the request has the password of a role with pg_monitor. It needs no leader.
func authorize(r *http.Request, gate ext.Gate) error {
	user, password, _ := r.BasicAuth()
	conn, err := gate.Login(r.Context(), ext.Credentials{User: user, Password: password, Database: r.URL.Query().Get("database"),
		Settings: localSettings})
	if err != nil {
		return err
	}
	defer conn.Close(r.Context())
	var allowed bool
	err = conn.QueryRow(r.Context(), `SELECT pg_catalog.pg_has_role('pg_monitor', 'USAGE')`, pgx.QueryExecModeExec).Scan(&allowed)
	if err != nil || allowed {
		return err
	}
	return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to read metrics").
		WithHint("Grant pg_monitor to the role, or set %s.", publicSetting)
}

// errorLog implements promhttp.Logger.
type errorLog struct{ host ext.Host }

func (l errorLog) Println(args ...any) { l.host.Logf("GET /metrics: %v", args) }
