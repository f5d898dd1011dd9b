package datapunk_test

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"datapunk/server/nodetest"
)

func TestPostgresExporter(t *testing.T) {
	nodetest.NeedPeers(t)
	n := nodetest.Start(t)
	n.Run("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
	n.Run("CREATE ROLE monitor LOGIN IN ROLE pg_monitor")
	t.Setenv("DATA_SOURCE_NAME", n.URL("monitor", "postgres"))
	exporter := nodetest.StartDaemon(t, func(port, _ string) []string {
		return []string{"prometheus-postgres-exporter", "--web.listen-address=127.0.0.1:" + port}
	})
	response, err := http.Get("http://" + exporter.Address + "/metrics")
	nodetest.Must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	nodetest.Must(t, err)
	failures := regexp.MustCompile(`(?m)^(pg_exporter_last_scrape_error 1|pg_scrape_collector_success.* 0)$`).FindAll(body, -1)
	if failures != nil || !strings.Contains(string(body), "\npg_up 1\n") {
		t.Errorf("the scrape failed: %s", failures)
	}
}

func TestPgActivity(t *testing.T) {
	nodetest.NeedPeers(t)
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t ()")
	n.Run("BEGIN; LOCK t /* holder */")
	n.As("postgres").Exec(t.Context(), "TABLE t /* waiter */")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	terminal := exec.CommandContext(ctx, "script", "-qec", "stty cols 250 rows 20; TERM=xterm pg_activity '"+n.URL("postgres", "postgres")+"'",
		"/dev/null")
	keys, _ := terminal.StdinPipe()
	output, _ := terminal.StdoutPipe()
	nodetest.Must(t, terminal.Start())
	screen := bufio.NewScanner(output)
	for _, step := range []struct{ text, key string }{{"waiter", "2"}, {"WAITING QUERIES", ""}, {"waiter", "3"}, {"BLOCKING QUERIES", ""},
		{"holder", "q"}} {
		for !strings.Contains(screen.Text(), step.text) {
			if !screen.Scan() {
				t.Fatalf("pg_activity did not show %q", step.text)
			}
		}
		_, err := io.WriteString(keys, step.key)
		nodetest.Must(t, err)
	}
	nodetest.Must(t, terminal.Wait())
}
