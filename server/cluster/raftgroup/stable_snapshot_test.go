package raftgroup_test

import (
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// TestStableFunctionOnFollower indexes or rewrites a table after a statement has taken its snapshot, and before its function reads it.
func TestStableFunctionOnFollower(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testStableFunctionOnFollower)
}

func testStableFunctionOnFollower(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=1", "datapunk.voters=1")
	b := a.join()
	c.Run(`CREATE FUNCTION sevens(pause int) RETURNS bigint STABLE LANGUAGE plpgsql SET enable_seqscan = off AS
		'BEGIN PERFORM pg_sleep(pause); RETURN (SELECT count(*) FROM late WHERE n = 7); END'`)
	check := func(options, create string) {
		reader := b.connectWith(options)
		for _, change := range []string{"CREATE INDEX ON late (n)", "ALTER TABLE late ALTER n TYPE bigint"} {
			for _, x := range []struct{ before, statement, want string }{
				{"BEGIN; DECLARE c CURSOR FOR SELECT sevens(g) FROM generate_series(0, 0) g", "SELECT pg_sleep(10); FETCH c", "1"},
				{"BEGIN", "SELECT sevens(g) FROM generate_series(10, 10) g", "1"},
				{"BEGIN", "DO 'BEGIN ASSERT sevens(10) = 1; END'", ""},
			} {
				c.Run("CREATE TABLE late (id int PRIMARY KEY, n int) " + create + "; INSERT INTO late SELECT g, g FROM generate_series(1, 100) g")
				reader.Run(x.before)
				changed := inBackground(c, "BEGIN; SELECT pg_sleep(1); INSERT INTO late VALUES (0, 0); COMMIT; "+change)
				got, err := reader.Try(x.statement)
				if must(t, changed()); err == nil && got != x.want ||
					err != nil && (strings.HasPrefix(change, "CREATE") || !strings.Contains(nodetest.Describe(err), "40001")) {
					t.Errorf("%s %s: %s beside %s: %q, %v", options, create, x.statement, change, got, err)
				}
				if err == nil { // the next statement has a new snapshot
					reader.Want("SELECT sevens(0)", "1")
				}
				reader.Run("ROLLBACK")
				c.Run("DROP TABLE late")
			}
		}
	}
	const readOnly = "default_transaction_read_only=on&datapunk.max_staleness=0"
	check(readOnly, "")
	distribute(c)
	check(readOnly, "")
	check(localCoordinator, "")
	check(localCoordinator, "WITH (datapunk.distribution_column = id)")
}
