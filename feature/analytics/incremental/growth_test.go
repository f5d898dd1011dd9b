package incremental_test

import (
	"fmt"
	"runtime/debug"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// An insert allocates in proportion to the views of its table, and nothing for the views of others.
func TestManyViews(t *testing.T) {
	testsize.Slow(t)
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection frees some circuits
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE few (g int, v int); CREATE TABLE many (g int, v int)")
	allocations := func(table string, views int) float64 {
		for i := range views {
			n.Run(view(fmt.Sprint(table, i), "on", fmt.Sprintf("SELECT g, sum(v + %d) FROM %s GROUP BY g", i, table)))
		}
		return testing.AllocsPerRun(20, func() { n.Run("INSERT INTO " + table + " VALUES (1, 1)") })
	}
	few, many, beside := allocations("few", 5), allocations("many", 50), allocations("few", 0)
	if many > 12*few || beside > 1.5*few {
		t.Errorf("%.0f allocations under 5 views, %.0f under 50, and %.0f under 5 beside 50", few, many, beside)
	}
	n.Want("TABLE many49", "1|1050")
}

// The health check finds a stale view although its branch has not been used since the start.
func TestStaleViewInIdleBranch(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	for i := range 10 { // with fewer, a start loads all
		n.Run(fmt.Sprint("CREATE DATABASE tenant", i))
	}
	n.Run("CREATE ROLE ivo; CREATE TABLE s (a int)")
	n.Run(view("m", "on", "SELECT a, count(*) FROM s GROUP BY a"))
	n.Run("SELECT dolt_branch('x')")
	branch := nodetest.Connect(t, n.URL("postgres", "postgres%2Fx"))
	branch.Run("GRANT SELECT, TRIGGER ON s TO ivo; ALTER MATERIALIZED VIEW m OWNER TO ivo")
	branch.Run("REVOKE ALL ON s FROM ivo")
	n.Restart()
	n.Want("SELECT count(*) FROM datapunk.health WHERE detail LIKE '%stale in database postgres/x%'", "1")
}
