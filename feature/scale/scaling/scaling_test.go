package scaling_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "datapunk/feature/operate/metrics"
	"datapunk/server/nodetest"
)

func TestSignal(t *testing.T) {
	var last atomic.Value
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); last.Swap(string(body)) == nil {
			w.WriteHeader(http.StatusBadGateway) // the first call has to be repeated
		}
	}))
	defer hook.Close()
	n := nodetest.Start(t, "datapunk.outbound_allow=127.0.0.1", "datapunk.metrics_public=on")
	n.Run("BEGIN; SELECT datapunk.enable_scaling(1, 2); ROLLBACK; CREATE ROLE app LOGIN")
	for call, message := range map[string]string{
		"scaling_forecast()":                             "not enabled",
		"scaling_forecast('1 year')":                     "horizon",
		"enable_scaling(3, 2)":                           "min_nodes",
		"enable_scaling(1, 2, 'NaN')":                    "target_utilization",
		"enable_scaling(1, 2, webhook => 'x')":           "URL",
		"scaling_backtest(trace => '{}')":                "two days",
		"scaling_backtest(trace => '{Infinity}')":        "between",
		"scaling_backtest(trace => '{1}', step => '7h')": "divide",
	} {
		n.Fails("SELECT datapunk."+call, message)
	}
	n.As("app").Fails("SELECT datapunk.enable_scaling(1, 2)", "permission denied")
	n.Want("SELECT mape FROM datapunk.scaling_backtest('12h', '{NULL,1,2,1,2,1,2}', '12h')", "0", "75", "0")

	// On each of the last three days, the load rose half an hour from now.
	n.Run(`SELECT datapunk.enable_scaling(1, 2);
		SELECT datapunk.enable_scaling(1, 9, lead_time => '1h', schedule => '1s', webhook => '` + hook.URL + `');
		INSERT INTO datapunk_scaling.history SELECT date_bin('15 min', now(), 'epoch') + (i - 288) * interval '15 min',
			CASE WHEN i % 96 BETWEEN 2 AND 9 THEN 2 ELSE 0 END, 0 FROM generate_series(0, 287) i`)
	n.Await("SELECT notified_nodes FROM datapunk.scaling_status", "5")
	if body := last.Load().(string); !strings.Contains(body, `"desired_nodes":5,"nodes":1`) {
		t.Error(body)
	}
	n.Restart()
	n.Want("SELECT max(needed_nodes) FROM datapunk.scaling_forecast()", "5")
	n.Want("SELECT mape FROM datapunk.scaling_backtest() LIMIT 1", "0")
	address, err := url.Parse(n.URL("postgres", "postgres"))
	nodetest.Must(t, err)
	exported := func() bool {
		response, err := http.Get("http://" + address.Host + "/metrics")
		nodetest.Must(t, err)
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return strings.Contains(string(body), `datapunk_desired_nodes{datname="postgres"} 5`)
	}
	for attempt := 0; !exported(); attempt++ { // a slow scrape leaves metrics out
		if attempt == 60 {
			t.Fatal("datapunk_desired_nodes is not 5")
		}
		time.Sleep(time.Second)
	}
	n.Run("SELECT datapunk.disable_scaling()")
	n.Want("SELECT count(*) FROM datapunk.scaling_status", "0")
}
