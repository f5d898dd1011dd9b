package node_test

import (
	"fmt"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// Unused databases leave memory, and lose nothing by that: their column segments, statistics and claims on roles stay.
func TestUnusedDatabases(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testUnusedDatabases)
}

func testUnusedDatabases(t *testing.T) {
	n := nodetest.Start(t)
	for i := range 10 {
		n.Run(fmt.Sprint("CREATE DATABASE tenant", i))
	}
	n.Run("CREATE ROLE keeper")
	visit := func(do func(*nodetest.Conn)) {
		c := nodetest.Connect(t, n.URL("postgres", "tenant3"))
		do(c)
		c.Close(t.Context())
	}
	awaitEviction := func() {
		t.Helper()
		if time.Sleep(10 * time.Minute); n.LoadedCatalogs() > 1 {
			t.Errorf("%d catalogs are loaded beside one session", n.LoadedCatalogs())
		}
	}
	const segments = "SELECT count(*) > 0 FROM datapunk.segments WHERE segment IS NOT NULL"
	// Neither a quota nor a disabled subscription keeps a catalog loaded.
	n.Run("ALTER DATABASE tenant3 SET datapunk.max_storage = '1GB'")
	visit(func(c *nodetest.Conn) {
		c.Run("CREATE SUBSCRIPTION feed CONNECTION 'dbname=none' PUBLICATION p WITH (connect = false, slot_name = NONE)")
		c.Run("CREATE TABLE sale (id int PRIMARY KEY) WITH (datapunk.columnar = on); ALTER TABLE sale OWNER TO keeper")
		c.Run("INSERT INTO sale SELECT generate_series(1, 1000)")
	})
	awaitEviction()
	visit(func(c *nodetest.Conn) {
		c.Want("SELECT n_tup_ins, n_live_tup, last_autoanalyze IS NOT NULL FROM pg_stat_user_tables", "1000|1000|t")
		c.Want(segments, "t")
	})

	n.Run("ALTER DATABASE tenant3 RESET datapunk.max_storage")
	if n.Restart(); n.LoadedCatalogs() > 1 {
		t.Errorf("the start has loaded %d catalogs", n.LoadedCatalogs())
	}
	time.Sleep(time.Minute)
	n.Run("CREATE ROLE visitor; DROP ROLE visitor")
	if n.LoadedCatalogs() > 1 {
		t.Errorf("background work and DROP ROLE have loaded %d catalogs", n.LoadedCatalogs())
	}
	n.Fails("DROP ROLE keeper", "some objects depend on it")
	visit(func(c *nodetest.Conn) {
		c.Want(segments, "t")
		c.Want("SELECT count(*) FROM sale", "1000")
		c.Run("DROP SUBSCRIPTION feed")
	})
	awaitEviction()
	n.Run("DROP DATABASE tenant3")
	n.Run("DROP ROLE keeper")
}
