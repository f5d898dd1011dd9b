package incremental_test

import (
	"net/url"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const states = "SELECT string_agg(state, ' ') FROM datapunk.incremental_views"

func TestStaleViewRecovers(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testStaleViewRecovers)
}

func testStaleViewRecovers(t *testing.T) {
	n := start(t)
	n.Run(view("v", "deferred", "SELECT sum(6 / id) FROM t") + view("w", "on", "TABLE v") + "CREATE VIEW plain AS TABLE w")
	n.Run("INSERT INTO t VALUES (0), (3)")
	n.Await(states, "stale stale")
	for _, read := range []string{"TABLE v", "TABLE w", "SELECT count(*) FROM plain", "CREATE TABLE copy AS TABLE v"} {
		n.Fails(read, `"v" is stale`)
	}
	n.Run("SELECT pg_sleep(10)")
	n.Run("DELETE FROM t WHERE id = 0")
	n.Await(states, "current current")
	n.Want("TABLE w", "11")
}

func TestStaleViewInBranch(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run(view("v", "deferred", "SELECT sum(6 / id) FROM t"))
	n.Run("INSERT INTO t VALUES (0)")
	n.Await(states, "stale")
	n.Run("SELECT dolt_branch('b')")
	branch := nodetest.Connect(t, n.URL("postgres", "postgres%2Fb"))
	branch.Run(`DO $$DECLARE hint text; BEGIN PERFORM FROM v; ASSERT false;
		EXCEPTION WHEN SQLSTATE '55000' THEN GET STACKED DIAGNOSTICS hint = pg_exception_hint; ASSERT hint ~ 'REFRESH' AND hint !~ 'wait', hint; END$$`)
	branch.Want("DELETE FROM t WHERE id = 0; REFRESH MATERIALIZED VIEW v; TABLE v", "9")
}

// Roles are shared, so the DDL may run where the view is unknown.
func TestImmediateViewRecovers(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testImmediateViewRecovers)
}

func testImmediateViewRecovers(t *testing.T) {
	n := start(t)
	n.Run("CREATE DATABASE other")
	n.Run("CREATE ROLE readers; CREATE ROLE al IN ROLE readers; GRANT ALL ON t TO readers;" + view("v", "on", "SELECT sum(id) FROM t") + "ALTER TABLE v OWNER TO al")
	other := nodetest.Connect(t, n.URL("postgres", "other"))
	other.Run("REVOKE readers FROM al")
	n.Run("INSERT INTO t VALUES (10)")
	n.Fails("TABLE v", "is stale")
	other.Run("GRANT readers TO al")
	n.Await(states, "current")
	n.Want("INSERT INTO t VALUES (100); TABLE v", "113")
	n.Await("SELECT count(*) FROM datapunk.jobs WHERE name = 'public.v'", "0")
}

func TestDeferredViewWithoutJob(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run("CREATE ROLE al LOGIN; GRANT ALL ON t TO al;" + view("v", "deferred", "SELECT sum(id) FROM t") + "ALTER TABLE v OWNER TO al")
	n.Run("ALTER ROLE al NOLOGIN")
	n.Want("TABLE v", "3")
	n.Await("SELECT count(*) FROM datapunk.health WHERE detail ~ 'paused because of its owner'", "1")
	n.Run("INSERT INTO t VALUES (10)")
	n.Fails("TABLE v", "queued changes")
	n.Run("SELECT dolt_branch('b')")
	branch := nodetest.Connect(t, n.URL("postgres", url.PathEscape("postgres/b")))
	branch.Run("DELETE FROM t WHERE id = 10; INSERT INTO t VALUES (20)")
	branch.Fails("TABLE v", "queued changes")
	branch.Run("SELECT datapunk.catch_up('v')")
	branch.Want("INSERT INTO t VALUES (100); TABLE v", "123")
	branch.Want("TABLE v", "123")
}

func TestViewFollowsIndirectCalls(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	const rate = "CREATE OR REPLACE FUNCTION rate() RETURNS int IMMUTABLE RETURN "
	n.Run(rate + "2; CREATE FUNCTION gross(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 * public.rate(); END';" +
		view("v", "on", "SELECT sum(gross(id)) FROM t") + view("kept", "on, datapunk.keep_dropped", "SELECT sum(gross(id)) FROM t"))
	n.Want("ALTER FUNCTION rate COST 5; CREATE FUNCTION unrelated() RETURNS int RETURN 1; TABLE kept", "6")
	n.Want(rate+"3; DELETE FROM t WHERE id = 1; TABLE v", "6")
	n.Fails("TABLE kept", "is stale")
	n.Run("DROP FUNCTION rate")
	n.Fails("TABLE v", "is stale")
	n.Want(rate+"5; TABLE v", "10")
	n.Fails("TABLE kept", "is stale")
	n.Want("REFRESH MATERIALIZED VIEW kept; TABLE kept", "10")
}

func TestKeptPartitionCannotReturn(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run("CREATE TABLE p (k int) PARTITION BY LIST (k); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); INSERT INTO p VALUES (1);" +
		view("v", "on, datapunk.keep_dropped", "SELECT count(*) FROM p"))
	n.Run("ALTER TABLE p DETACH PARTITION p1")
	const attach = "ALTER TABLE p ATTACH PARTITION p1 FOR VALUES IN (1)"
	n.Fails(attach, "twice")
	n.Run("VACUUM FULL p1")
	n.Fails(attach, "twice")
	n.Fails("ALTER TABLE p1 RENAME TO other; ALTER TABLE p ATTACH PARTITION other FOR VALUES IN (1)", "twice")
	n.Fails("DROP TABLE p1; CREATE TABLE p1 AS SELECT 1 AS k;"+attach, "twice") // as after a restore
	n.Want("TRUNCATE p1;"+attach+"; INSERT INTO p1 VALUES (1), (1); TABLE v", "3")
	n.Want("CREATE TABLE p2 AS SELECT 2 AS k; ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2); TABLE v", "4")
	n.Want("DROP TABLE p2; CREATE TABLE p2 AS SELECT 3 AS k; ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (3); TABLE v", "5")
}
