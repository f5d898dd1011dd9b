package cluster

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestHealthThroughFailover follows an alert, a cluster-wide setting and the probes while a cluster loses its nodes.
func TestHealthThroughFailover(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testHealthThroughFailover)
}

func testHealthThroughFailover(t *testing.T) {
	const quorum, events = "SELECT state FROM datapunk.health WHERE name = 'quorum'",
		"SELECT state FROM datapunk.alert_history WHERE delivered_at IS NOT NULL"
	a, b, c := servertest.StartCluster(t, quickElection, "CREATE TABLE t AS SELECT 1; SELECT datapunk.create_alert('a', 'TABLE t', schedule => '50ms')")
	a.Lead().Do("ALTER SYSTEM SET datapunk.replace_after = '1h'", "SELECT pg_reload_conf()")
	c.Reader().Await(events, "firing")
	c.Reader().Await("SELECT state FROM datapunk.health WHERE name IN ('quorum', 'clock')", "ok ok")
	if status := c.Status("/readyz"); status != 200 {
		t.Errorf("/readyz of a follower: %d", status)
	}

	db := b.Lead()
	a.Stop()
	db.Await(quorum, "warning")
	db.Do("DELETE FROM t")
	db.Await(events, "firing resolved")
	const change = " FROM datapunk.settings_history WHERE name = 'datapunk.replace_after'"
	db.Await("SELECT new_value, source"+change, "1h|cluster")
	db.Do("SELECT datapunk.settings_revert(id)" + change)
	c.Reader().Await("SHOW datapunk.replace_after", "1min")

	c.Stop() // before b can hand over to it: a former leader needs a majority to serve
	b.Stop()
	db = c.Start().LocalReader()
	db.Await(quorum, "failing")
	db.Await("SELECT count(*) FROM datapunk.health WHERE detail LIKE 'could not be checked%'", "0")
	if live, ready := c.Status("/livez"), c.Status("/readyz"); live != 200 || ready != 503 {
		t.Errorf("without a quorum, /livez is %d and /readyz %d", live, ready)
	}
}
