package telemetry_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"datapunk/server/nodetest"
)

// A real Prometheus scrapes itself and writes here. After an outage, the table has exactly the samples of its own storage.
func TestPrometheus(t *testing.T) {
	nodetest.NeedPeers(t)
	r := start(t)
	prometheus := nodetest.StartDaemon(t, func(port, directory string) []string {
		config := filepath.Join(directory, "prometheus.yml")
		nodetest.Must(t, os.WriteFile(config, fmt.Appendf(nil, `
global: {scrape_interval: 500ms}
scrape_configs: [{job_name: self, static_configs: [{targets: ["127.0.0.1:%s"]}]}]
remote_write:
  - url: http://%s/api/v1/write?database=postgres
    basic_auth: {username: agent, password: secret}
    queue_config: {batch_send_deadline: 200ms, min_shards: 3}
    metadata_config: {send_interval: 1s}
`, port, r.Address), 0o644))
		return []string{"prometheus", "--config.file", config, "--storage.tsdb.path", directory + "/data", "--web.listen-address", "127.0.0.1:" + port}
	})
	r.Await("SELECT sum(written) > 1000, sum(failures) FROM datapunk.telemetry_writes", "t|0")
	r.Run("ALTER ROLE agent SET default_transaction_read_only = on")
	r.Await("SELECT sum(failures) > 6 FROM datapunk.telemetry_writes", "t")
	end := r.Run("ALTER ROLE agent RESET ALL; SELECT round(extract(epoch FROM now()), 3)")
	r.Await("SELECT max(time) > to_timestamp("+end+" + 1) FROM prometheus_samples", "t")

	response, err := http.Get("http://" + prometheus.Address + "/api/v1/query?query={job='self'}[1h]&time=" + end)
	nodetest.Must(t, err)
	defer response.Body.Close()
	var answer struct {
		Data struct{ Result json.RawMessage }
	}
	nodetest.Must(t, json.NewDecoder(response.Body).Decode(&answer))
	r.Run(`CREATE TABLE expected AS SELECT s->'metric' AS labels, (v->>0)::numeric AS seconds, (v->>1)::float8 AS value
		FROM jsonb_array_elements($json$` + string(answer.Data.Result) + `$json$) s, jsonb_array_elements(s->'values') v`)
	r.Await(`WITH stored AS (SELECT labels || jsonb_build_object('__name__', name), extract(epoch FROM time), value
			FROM prometheus_metrics WHERE value IS NOT NULL AND extract(epoch FROM time) <= `+end+`)
		SELECT count(*) FROM ((TABLE stored EXCEPT ALL TABLE expected) UNION ALL (TABLE expected EXCEPT ALL TABLE stored)) d`, "0")
	r.Want("SELECT hypertable_name FROM timescaledb_information.hypertables", "prometheus_samples")
	t.Log(r.Run("SELECT count(*) FROM expected"), "samples are equal")
}
