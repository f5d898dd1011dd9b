package sessions

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// waitingFor starts a statement, and returns once it has a wait event. The returned function checks its SQLSTATE, "" for success.
func waitingFor(t *testing.T, n *nodetest.Node, c *nodetest.Conn, sql, event string) (ends func(code string)) {
	t.Helper()
	done := make(chan error, 1)
	go func() { _, err := c.Try(sql); done <- err }()
	n.Await(fmt.Sprint("SELECT wait_event FROM pg_stat_activity WHERE pid = ", c.PID()), event)
	return func(code string) {
		t.Helper()
		if code == "57014" {
			n.Run(fmt.Sprintf("SELECT pg_cancel_backend(%d)", c.PID()))
		}
		if got := nodetest.Describe(<-done); got[:min(5, len(got))] != code {
			t.Errorf("%s: got %q, want %q", sql, got, code)
		}
	}
}

func TestResourceGroups(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("BEGIN; SELECT datapunk.create_resource_group('gone'); ROLLBACK")
	n.Fails("SELECT datapunk.alter_resource_group('gone')", "42704")
	n.Fails("SELECT datapunk.create_resource_group('a=b')", "42602")
	n.Fails("SELECT datapunk.create_resource_group('g', cpu_share => 101)", "22023")
	n.Run("BEGIN; SELECT datapunk.create_resource_group('g', memory => '1MB'); COMMIT; CREATE ROLE app LOGIN; ALTER ROLE app SET datapunk.resource_group = g")
	first := n.As("postgres")
	first.Run("BEGIN; SELECT datapunk.alter_resource_group('g', cpu_share => 20)")
	second := waitingFor(t, n, n.As("postgres"), "SELECT datapunk.alter_resource_group('g', max_concurrency => 3)", "relation")
	first.Run("COMMIT")
	second("")
	n.Run("ALTER ROLE postgres RESET ALL")
	n.Restart()
	n.Want("SELECT name, members, cpu_share, max_memory, max_concurrency, max_qps FROM datapunk.resource_groups", `g|role "app"|20|1048576|3|NULL`)
	n.Fails("SELECT datapunk.create_resource_group('g')", "42710")
	n.Fails("SELECT datapunk.drop_resource_group('g')", "2BP01")

	n.Run("ALTER ROLE app IN DATABASE postgres SET datapunk.resource_group = misspelt")
	app := n.As("app")
	app.Fails("SELECT cardinality(array_agg(repeat('x', 1000) || g)) FROM generate_series(1, 9000) g", `53400 datapunk.max_memory of resource group "g"`)
	n.Want("SELECT memory_bytes, active FROM datapunk.quota_usage WHERE name = 'g'", "0|0")
	app.Want("SELECT resource_group, usename, statements FROM datapunk.resource_usage", "g|app|2")
	n.Run("SELECT datapunk.alter_resource_group('g', runaway => '10ms')")
	app.Fails("DO 'BEGIN LOOP BEGIN LOOP END LOOP; EXCEPTION WHEN query_canceled OR others THEN END; END LOOP; END'", "53400 datapunk.runaway")
	n.Run("ALTER ROLE app RESET ALL; SELECT datapunk.drop_resource_group('g'), datapunk.drop_resource_group('g', true)")
	app.Want("SELECT count(*) FROM datapunk.quota_usage", "0")
}

func TestQuotasCannotBeLifted(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE free; CREATE ROLE app LOGIN CREATEROLE IN ROLE free; ALTER DATABASE postgres OWNER TO app;
		ALTER ROLE app SET datapunk.max_memory = '1MB'; ALTER DATABASE postgres SET datapunk.max_concurrency = 9;
		CREATE FUNCTION hog() RETURNS int SECURITY DEFINER LANGUAGE sql AS
			$$SELECT cardinality(array_agg(repeat('x', 1000) || g)) FROM generate_series(1, 9000) g$$`)
	app := n.As("app")
	for sql, code := range map[string]string{
		"SET datapunk.max_memory = 0": "55P02", "RESET datapunk.max_memory": "55P02", "SELECT set_config('datapunk.max_memory', '0', true)": "55P02",
		"ALTER ROLE app RESET datapunk.max_memory": "42501", "ALTER ROLE app IN DATABASE postgres SET datapunk.resource_group = x": "42501",
		"ALTER DATABASE postgres RESET datapunk.max_concurrency": "42501", "ALTER ROLE postgres RESET ALL": "42501",
		"SELECT datapunk.create_resource_group('mine')":                                          "42501",
		"CREATE FUNCTION f() RETURNS int SET datapunk.max_memory = 0 LANGUAGE sql AS 'SELECT 1'": "42501",
	} {
		app.Fails(sql, code)
	}
	config, err := nodetest.ParseConfig(n.URL("app", "postgres"))
	nodetest.Must(t, err)
	config.RuntimeParams["options"] = "-c datapunk.max_memory=0"
	if _, err := pgconn.ConnectConfig(t.Context(), config); !strings.HasPrefix(nodetest.Describe(err), "55P02") {
		t.Errorf("startup option: %v", err)
	}
	app.Run("RESET ALL; ALTER ROLE app RESET ALL; ALTER DATABASE postgres RESET ALL; CREATE ROLE child LOGIN; SET ROLE free")
	app.Fails("SELECT hog()", `53400 datapunk.max_memory of role "app"`)
	app.Fails("DECLARE c CURSOR WITH HOLD FOR SELECT hog()", "53400")
	n.As("child").Fails("SELECT hog()", "53400")
	n.Fails("SET ROLE app; SELECT hog()", "53400")
	n.Want("SELECT hog(), max_concurrency FROM datapunk.quota_usage WHERE scope = 'database'", "9000|9")

	n.Run("ALTER ROLE app PASSWORD 'secret'")
	request, err := http.NewRequest("POST", "http://app:secret@"+n.Address+"/sql?database=postgres", strings.NewReader(`{"query": "SELECT hog()"}`))
	nodetest.Must(t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	nodetest.Must(t, err)
	if response.Body.Close(); response.StatusCode != http.StatusTooManyRequests {
		t.Errorf("HTTP: %s", response.Status)
	}

	n.Run("ALTER ROLE app RESET ALL; ALTER ROLE ALL SET datapunk.max_memory = '1MB'; ALTER ROLE app NOLOGIN")
	app.Fails("SELECT hog()", "53400")
}

func TestAdmission(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.max_active_statements=1")
	n.Run("CREATE ROLE app LOGIN; CREATE TABLE t (x) AS VALUES (1); GRANT ALL ON t TO app")
	a, b, c := n.As("app"), n.As("app"), n.As("app")
	n.Run("ALTER ROLE app SET datapunk.max_concurrency = 1; ALTER ROLE app SET datapunk.max_queued = 1")

	a.Run("BEGIN; UPDATE t SET x = 2")
	blocked := waitingFor(t, n, b, "UPDATE t SET x = 3", "tuple")
	a.Want("TABLE t", "2") // in the slot of the statement that waits for its lock
	a.Run("COMMIT; BEGIN")
	blocked("")

	sleeper := waitingFor(t, n, b, "SELECT pg_sleep(100)", "PgSleep")
	queued := waitingFor(t, n, c, "SELECT 1", "Admission")
	a.Run("COMMIT")
	a.Fails("SELECT 1", `53400 datapunk.max_concurrency of role "app" exceeded`)
	queued("57014")
	queued = waitingFor(t, n, c, "SELECT 1", "Admission")
	n.Run("ALTER ROLE app SET datapunk.max_concurrency = 2")
	queued("")
	sleeper("57014")

	n.Run("ALTER ROLE app SET datapunk.max_qps = 0.001")
	a.Run("BEGIN; SELECT 1; COMMIT")
	b.Fails("SELECT 1", "53400 datapunk.max_qps")
	n.Run("ALTER ROLE app RESET ALL; ALTER ROLE app SET datapunk.max_ingest_bytes = 1")
	writer := waitingFor(t, n, a, "INSERT INTO t SELECT generate_series(1, 100)", "RateLimit")
	n.Run("ALTER ROLE app RESET ALL")
	writer("")
	a.Copy("COPY t FROM STDIN", "1\n")
	a.Want("SELECT priority, refused, written_bytes > 0 FROM datapunk.resource_usage ORDER BY 1", "low|0|t", "normal|2|t")
}

// The plan caches begin a transaction before the session has run any statement.
func TestStorageQuotaOfFirstStatement(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t (x int); ALTER DATABASE postgres SET datapunk.max_storage = 0")
	const insert = "INSERT INTO t VALUES (1)"
	for range 4 {
		n.As("postgres").Fails(insert, "53100")
		err := n.As("postgres").ExecParams(t.Context(), insert, nil, nil, nil, nil).Read().Err
		if !strings.HasPrefix(nodetest.Describe(err), "53100") {
			t.Errorf("the extended protocol gives %v", err)
		}
	}
}

func TestStorageQuota(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	const rows = "SELECT g, (SELECT string_agg(sha512((g * 100 + i)::text::bytea), '') FROM generate_series(1, 16) i) FROM generate_series(1, 1500) g"
	n.Run("CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app; CREATE TABLE other (x int)")
	app := n.As("app")
	app.Run("CREATE TABLE t (id int PRIMARY KEY, v bytea); CREATE TABLE small (x) AS VALUES (1)")
	app.Run("INSERT INTO t " + rows)
	n.Run("ALTER ROLE app SET datapunk.max_storage = '1MB'")
	for _, sql := range []string{"INSERT INTO small VALUES (1)", "CREATE TABLE u AS SELECT 1", "CREATE INDEX ON t (id)",
		"CREATE INDEX CONCURRENTLY ON small (x)"} {
		app.Fails(sql, `53100 datapunk.max_storage of role "app"`)
	}
	n.Fails("UPDATE small SET x = 2", "53100")
	n.Run("INSERT INTO other VALUES (1)")
	app.Run("TRUNCATE small; DROP TABLE small; DELETE FROM t WHERE id > 1")
	app.Run("VACUUM FULL t")
	app.Run("INSERT INTO t VALUES (0)")
	app.Fails("CREATE TABLE u AS "+rows, "53100")
	app.Run("INSERT INTO t VALUES (-1)")
	app.Run(`CREATE FUNCTION fill() RETURNS int LANGUAGE plpgsql AS $$BEGIN CREATE TABLE public.u AS ` + rows + `; RETURN 1; END$$;
		CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'; CREATE INDEX i ON t (f(id));
		CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN public.fill(); END'`)
	app.Fails("ANALYZE t", "53100")
	n.Run("DROP INDEX i; ALTER DATABASE postgres OWNER TO app")
	app.Run("TRUNCATE t; ALTER TABLE t OWNER TO pg_database_owner")
	app.Fails("INSERT INTO t "+rows, "53100")
	n.Run("ALTER DATABASE postgres SET datapunk.max_storage = 0")
	n.Fails("SELECT lo_from_bytea(0, 'x')", `53100 datapunk.max_storage of database "postgres"`)
}

func TestResourceGroupKeepsItsSuperuser(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t)
	const group = ` SET "datapunk_group.g" = 'datapunk.max_concurrency=2'`
	n.Run("CREATE ROLE dumped SUPERUSER; ALTER ROLE dumped" + group + "; ALTER ROLE dumped SUPERUSER LOGIN")
	for _, sql := range []string{"DROP ROLE IF EXISTS missing, dumped", "ALTER ROLE dumped NOSUPERUSER", "SET ROLE dumped; ALTER ROLE CURRENT_USER NOSUPERUSER",
		"DO $$BEGIN DROP ROLE dumped; END$$"} {
		n.Fails(sql, "2BP01")
	}
	n.Run("ALTER ROLE postgres" + group + "; ALTER ROLE dumped RESET datapunk_group.g; DROP ROLE dumped")
	n.Want("SELECT name, max_concurrency FROM datapunk.resource_groups", "g|2")
}
