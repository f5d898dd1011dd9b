package sessions

import (
	"context"
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestResizeWithoutRestart(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testResizeWithoutRestart)
}

func testResizeWithoutRestart(t *testing.T) {
	n := nodetest.Start(t)
	alter := func(change string) {
		n.Run("ALTER SYSTEM " + change)
		n.Run("SELECT pg_reload_conf()")
	}
	const caches = "SELECT capacity_bytes >> 20 FROM datapunk.cache_stats WHERE cache = 'row'"
	initial, cached := n.Run("SHOW datapunk.memory"), n.Run(caches)
	alter("SET datapunk.memory = '400MB'")
	n.Await(caches, "40")
	alter("RESET datapunk.memory")
	n.Await(caches, cached)
	n.Await("SHOW datapunk.memory", initial)

	alter("SET max_connections = 1")
	n.Await("SHOW max_connections", "1")
	if _, err := nodetest.Dial(context.Background(), n.URL("postgres", "postgres")); err == nil || !strings.Contains(err.Error(), "53300") {
		t.Errorf("a second connection: %v", err)
	}
	alter("SET max_connections = 2")
	n.Await("SHOW max_connections", "2")
	n.As("postgres").Want("SELECT count(*) FROM pg_settings WHERE pending_restart", "0")
}
