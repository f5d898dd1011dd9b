package node_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

// TestBalanceReads has nodes 1 to 3 in one region and node 4 in another. All clients connect to node 2.
func TestBalanceReads(t *testing.T) {
	var addresses []string
	var stops []func() error
	var admin *nodetest.Conn
	connect := func(id int, options string) *nodetest.Conn {
		return nodetest.Connect(t, "postgres://postgres@"+addresses[id-1]+"/postgres?sslmode=disable&"+options)
	}
	for i, region := range []string{"west", "west", "west", "east"} {
		o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: io.Discard, Settings: map[string]string{"max_connections": "400",
			"datapunk.region": region, "datapunk.zone": fmt.Sprint(i + 1), "datapunk.voters": "1", "datapunk.election_timeout": "4s"}}
		if i > 0 {
			admin.Run("CALL datapunk.token()")
			o.Join, o.Token = addresses[0], admin.Notices[i-1]
		}
		n, err := node.Start(context.WithoutCancel(t.Context()), o)
		nodetest.Must(t, err)
		addresses, stops = append(addresses, n.Addr()), append(stops, sync.OnceValue(n.Stop))
		t.Cleanup(func() { nodetest.Must(t, stops[i]()) })
		if i == 0 {
			admin = connect(1, "")
		}
	}
	admin.Run(`CREATE ROLE reader LOGIN; CREATE TABLE t AS SELECT 0 AS n; GRANT SELECT ON t TO reader;
		ALTER ROLE reader SET default_transaction_read_only = on; ALTER ROLE reader SET datapunk.balance_reads = on`)
	connect(2, "default_transaction_read_only=on").Await("SELECT region FROM datapunk.nodes WHERE state = 'ready' ORDER BY id", "west", "west", "west", "east")
	open := func(count int, options string) map[string][]*nodetest.Conn {
		on := map[string][]*nodetest.Conn{}
		for range count {
			written := admin.Run("UPDATE t SET n = n + 1 RETURNING n")
			c := connect(2, "user=reader&"+options)
			c.Want("SELECT n, current_user FROM t", written+"|reader")
			id := c.Run("SHOW datapunk.zone")
			on[id] = append(on[id], c)
		}
		return on
	}

	on := open(300, "")
	if len(on["4"]) > 0 {
		t.Error("sessions have left the region")
	}
	for _, id := range []int{1, 2, 3} {
		sessions := on[fmt.Sprint(id)]
		if t.Logf("node %d has %d sessions", id, len(sessions)); len(sessions) < 85 || len(sessions) > 115 {
			t.Fatal("that is not within 15 % of a third")
		}
		c := sessions[0]
		c.Fails("DELETE FROM t", "25006")
		sleep := c.Exec(t.Context(), "SELECT pg_sleep(60)")
		connect(id, "default_transaction_read_only=on").Await("SELECT state FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(60)'", "active")
		nodetest.Must(t, c.CancelRequest(t.Context()))
		if err := sleep.Close(); !strings.HasPrefix(nodetest.Describe(err), "57014") {
			t.Errorf("cancel on node %d: %v", id, err)
		}
	}
	for _, options := range []string{"datapunk.balance_reads=off", "datapunk.max_staleness=-1", "target_session_attrs=standby"} {
		if len(open(6, options)["2"]) != 6 {
			t.Errorf("sessions with %s have moved", options)
		}
	}

	admin.Run("CALL datapunk.drain('3')")
	connect(3, "default_transaction_read_only=on") // waits until the node knows
	if len(open(12, "")["3"]) > 0 {
		t.Error("a drained node gets sessions")
	}
	admin.Run("CALL datapunk.undrain('3')")
	nodetest.Must(t, stops[2]())
	on["3"][0].Fails("SELECT 1", "")
	open(12, "")
}
