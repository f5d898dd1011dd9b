package timescaledb

import (
	"io"
	"net/http"
	"regexp"
	"testing"

	"datapunk/server/nodetest"

	_ "datapunk/feature/operate/metrics"
)

func TestMetrics(t *testing.T) {
	n := nodetest.Start(t, "datapunk.metrics_public=on")
	n.Run(`CREATE EXTENSION timescaledb; CREATE TABLE m (ts timestamp) WITH (tsdb.hypertable);
		INSERT INTO m VALUES ('2020-01-02'), ('2021-01-01'); SELECT compress_chunk('_timescaledb_internal.m_p20200102')`)
	response, err := http.Get("http://" + n.Address + "/metrics")
	nodetest.Must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	nodetest.Must(t, err)
	for name, value := range map[string]string{"chunks": "2", "compressed_chunks": "1"} {
		if !regexp.MustCompile("datapunk_hypertable_" + name + `\{.*relname="m".*\} ` + value + "\n").Match(body) {
			t.Errorf("%s is not %s", name, value)
		}
	}
}
