package transactions

import (
	"strconv"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// These tests check that databases and tables do not pay for each other (decision 089).

func TestSnapshotHoldsBackOwnDatabase(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testSnapshotHoldsBackOwnDatabase)
}

func testSnapshotHoldsBackOwnDatabase(t *testing.T) {
	n := nodetest.Start(t, "autovacuum=off")
	const (
		fill = "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT generate_series(1, 100), 0"
		dead = "SELECT n_dead_tup FROM pg_stat_user_tables WHERE relname = 't'"
	)
	n.Run("CREATE DATABASE reports")
	n.Run(fill)
	n.Restart() // the scopes of existing tables come from the catalog
	report, writer := nodetest.Connect(t, n.URL("postgres", "reports")), nodetest.Connect(t, n.URL("postgres", "reports"))
	writer.Run(fill)
	report.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM pg_class")

	writer.Run("UPDATE t SET v = 1")
	n.Run("UPDATE t SET v = 1")
	time.Sleep(5 * time.Second)
	n.Want(dead, "0")
	writer.Want(dead, "100")
	writer.Run("VACUUM t")
	report.Want("SELECT count(*), sum(v) FROM t", "100|0")

	n.Run("SET lock_timeout = '2s'")
	n.Run("CREATE INDEX CONCURRENTLY ON t (v)")
	writer.Run("SET lock_timeout = '2s'; CREATE TABLE other AS SELECT 1 AS v")
	writer.Fails("CREATE INDEX CONCURRENTLY ON other (v)", "55P03")
}

func TestPlanDependencies(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testPlanDependencies)
}

func testPlanDependencies(t *testing.T) {
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE DATABASE etl")
	const query = "SELECT sum(v) + f(1) FROM t WHERE id > 0"
	n.Run(`CREATE SCHEMA early; CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA early TO app;
		CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF t FOR VALUES FROM (0) TO (10);
		INSERT INTO t VALUES (1, 1), (2, 2); CREATE TABLE unrelated (a int); GRANT SELECT ON t TO app;
		CREATE FUNCTION f(bigint) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 0; END';
		CREATE TYPE pair AS (a int, b int);
		CREATE FUNCTION total(pair) RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (` + query + `); END';
		PREPARE misses AS SELECT misses FROM datapunk.cache_stats WHERE cache = 'plan'`)
	etl, app := nodetest.Connect(t, n.URL("postgres", "etl")), n.As("app")
	app.Run("SET search_path = early, public; PREPARE p AS " + query + "; PREPARE q AS SELECT total(NULL)")
	// misses counts the plans made so far. Its own query is planned each time.
	misses := func() int {
		count, err := strconv.Atoi(n.Run("EXECUTE misses"))
		nodetest.Must(t, err)
		return count
	}
	// replans runs the query in each way that keeps a plan, and reports whether one was made.
	replans := func(want string) bool {
		t.Helper()
		before := misses()
		app.Want("EXECUTE p", want)
		app.Want("EXECUTE q", want)
		made := misses() > before+1
		app.Want(query, want)
		n.As("app").Want("SET search_path = early, public; "+query, app.Run(query))
		return made
	}
	for range 3 {
		replans("3")
	}
	for _, c := range []struct {
		by      *nodetest.Conn
		sql     string
		replans bool
		result  string
	}{
		{etl, "CREATE TABLE t (a int); CREATE FUNCTION f(int) RETURNS int RETURN 1", false, "3"},
		{n.Conn, "CREATE DATABASE more", false, "3"},
		{n.Conn, "CREATE TEMP TABLE scratch (a serial PRIMARY KEY); ANALYZE scratch; DROP TABLE scratch", false, "3"},
		{n.Conn, "ALTER TABLE unrelated ADD b int; CREATE INDEX ON unrelated (b); COMMENT ON TABLE unrelated IS 'x'; ANALYZE unrelated", false, "3"},
		{n.Conn, "CREATE TABLE early.u (a int); TRUNCATE unrelated; DROP TABLE unrelated", false, "3"},
		{n.Conn, "ANALYZE part", true, "3"},
		{n.Conn, "CREATE INDEX ON part (v)", true, "3"},
		{n.Conn, "CREATE TABLE next PARTITION OF t FOR VALUES FROM (10) TO (20); INSERT INTO t VALUES (10, 10)", true, "13"},
		{n.Conn, "TRUNCATE next", true, "3"},
		{n.Conn, "CREATE FUNCTION f(int) RETURNS int RETURN 100", true, "103"},
		{n.Conn, "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON t USING (id = 1)", true, "101"},
		{n.Conn, "ALTER ROLE app BYPASSRLS", true, "103"},
		{n.Conn, "CREATE TABLE early.t AS SELECT 1 AS id, 7 AS v; GRANT SELECT ON early.t TO app", true, "107"},
		{n.Conn, "ALTER TABLE early.t RENAME TO gone", true, "103"},
	} {
		if c.by.Run(c.sql); replans(c.result) != c.replans {
			t.Errorf("after %s: replanned is not %v", c.sql, c.replans)
		}
	}
	app.Run("BEGIN; CREATE TEMP TABLE t AS SELECT 1 AS id, 8 AS v")
	app.Want("EXECUTE p", "108")
	app.Want("EXECUTE q", "108")
	app.Run("ROLLBACK")
	replans("103")
	n.Run("REVOKE SELECT ON t FROM app")
	app.Fails("EXECUTE p", "42501")
}

func TestAutovacuumPassesFailingTable(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAutovacuumPassesFailingTable)
}

func testAutovacuumPassesFailingTable(t *testing.T) {
	n := nodetest.Start(t, "autovacuum_naptime=1")
	const (
		analyzed = "SELECT relname FROM pg_stat_user_tables WHERE last_autoanalyze IS NOT NULL ORDER BY 1"
		health   = "SELECT state, detail FROM datapunk.health WHERE name = 'autovacuum'"
	)
	n.Run(`CREATE TABLE bad (a text); CREATE STATISTICS ON (a::int) FROM bad; INSERT INTO bad SELECT 'x' FROM generate_series(1, 100);
		CREATE FUNCTION noisy(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''no client hears this''; RETURN i; END';
		CREATE TABLE good AS SELECT generate_series(1, 100) AS i; CREATE INDEX ON good (noisy(i))`)
	n.Await(analyzed, "good")
	n.Want(health, `warning|automatic analyze of table "postgres.public.bad" fails with SQLSTATE 22P02`)
	n.Run("UPDATE bad SET a = '1'")
	n.Await(analyzed, "bad", "good")
	n.Want(health)
}

func TestAutovacuumGivesWay(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAutovacuumGivesWay)
}

func testAutovacuumGivesWay(t *testing.T) {
	n := nodetest.Start(t, "autovacuum_naptime=1")
	n.Run("CREATE DATABASE app")
	app := nodetest.Connect(t, n.URL("postgres", "app"))
	app.Run(`CREATE FUNCTION endless(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3600); RETURN i; END';
		CREATE TABLE t (i int); CREATE STATISTICS ON (endless(i)) FROM t; INSERT INTO t SELECT generate_series(1, 100); CREATE TABLE u AS SELECT 1 AS i;
		SET lock_timeout = '5s'`)
	awaitWorker := func() {
		t.Helper()
		n.Await("SELECT datname, state, query FROM pg_stat_activity WHERE backend_type = 'autovacuum worker' AND wait_event = 'PgSleep'",
			"app|active|autovacuum: ANALYZE public.t")
	}
	for _, sql := range []string{"ALTER TABLE t ADD note text", "CREATE INDEX CONCURRENTLY ON t (i)", "CREATE INDEX CONCURRENTLY ON u (i)"} {
		awaitWorker()
		app.Run(sql)
	}
	n.Want("SELECT detail FROM datapunk.health WHERE name = 'autovacuum'")
	awaitWorker()
	nodetest.Must(t, app.Close(t.Context()))
	n.Run("DROP DATABASE app")
}
