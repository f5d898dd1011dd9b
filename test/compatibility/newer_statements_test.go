package compatibility

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

func TestTransactionTimeout(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testTransactionTimeout)
}

func testTransactionTimeout(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	url := servertest.Start(t)
	busy, idle, ended := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, ended, "BEGIN; SET LOCAL transaction_timeout = 500; COMMIT")
	servertest.Exec(t, idle, "BEGIN; SET transaction_timeout = 500")
	servertest.Exec(t, busy, "SET transaction_timeout = 600")
	if _, err := busy.Exec(ctx, "SELECT pg_sleep(30)"); servertest.SQLState(err) != "25P04" {
		t.Errorf("running statement: %v", err)
	}
	if _, err := idle.WaitForNotification(ctx); servertest.SQLState(err) != "25P04" {
		t.Errorf("idle transaction: %v", err)
	}
	servertest.Exec(t, ended, "SELECT 1")
}

// A concurrent update breaks the match of row 1 and changes the unmatched row 2, and a concurrent delete removes row 3.
func TestMergeBySourceRecheck(t *testing.T) {
	ctx, url := t.Context(), servertest.Start(t)
	a, b := servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t AS SELECT generate_series(1, 3) id", "BEGIN", "DELETE FROM t WHERE id = 3", "UPDATE t SET id = id * 10")
	var got string
	done := make(chan error, 1)
	go func() {
		done <- b.QueryRow(ctx, `WITH m AS (MERGE INTO t USING (VALUES (1)) s(id) ON t.id = s.id
			WHEN MATCHED THEN UPDATE SET id = 0 WHEN NOT MATCHED BY SOURCE THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (s.id)
			RETURNING merge_action() a, t.id) SELECT string_agg(a || id, ' ' ORDER BY id) FROM m`).Scan(&got)
	}()
	for waiting := false; !waiting && len(done) == 0; time.Sleep(time.Millisecond) {
		if err := a.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted)").Scan(&waiting); err != nil {
			t.Fatal(err)
		}
	}
	servertest.Exec(t, a, "COMMIT")
	if err := <-done; err != nil || got != "INSERT1 DELETE10 DELETE20" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestNewerOptionsRefused(t *testing.T) {
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (n int, g int GENERATED ALWAYS AS (n) STORED)")
	for _, sql := range []string{
		"DELETE FROM t RETURNING old.xmin",
		"CREATE TABLE p (n int) PARTITION BY LIST (n) USING columnar",
	} {
		if _, err := conn.Exec(t.Context(), sql); servertest.SQLState(err) != "0A000" {
			t.Errorf("%s: %v", sql, err)
		}
	}
}

func TestCopyToJSON(t *testing.T) {
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TYPE e AS ENUM ('a')", "CREATE FUNCTION j(e) RETURNS json LANGUAGE plpgsql AS 'BEGIN RETURN to_json(7); END'",
		"CREATE CAST (e AS json) WITH FUNCTION j")
	var out strings.Builder
	_, err := conn.PgConn().CopyTo(t.Context(), &out, `COPY (SELECT n "a""", E'\\\n' s, E'[\n1]'::json j, NULL z, r, 'a'::e
		FROM (SELECT generate_series(1, 3) n) r WHERE n <> 2) TO STDOUT (FORMAT json)`)
	const want = `{"a\"":1,"s":"\\\n","j":[ 1],"z":null,"r":{"n":1},"e":7}
{"a\"":3,"s":"\\\n","j":[ 1],"z":null,"r":{"n":3},"e":7}
`
	if err != nil || out.String() != want {
		t.Errorf("got %s, %v", &out, err)
	}
}

func TestLoginTrigger(t *testing.T) {
	testsize.Slow(t)
	ctx, url := t.Context(), servertest.Start(t)
	admin := servertest.Connect(t, url)
	servertest.Exec(t, admin, "CREATE TABLE logins (what text UNIQUE)", `CREATE FUNCTION f() RETURNS event_trigger LANGUAGE plpgsql AS
		$$BEGIN INSERT INTO logins VALUES (tg_event || tg_tag); SET application_name = 'set'; RAISE NOTICE 'hello'; END$$`,
		"CREATE EVENT TRIGGER l ON login EXECUTE FUNCTION f()")
	if got := servertest.Connect(t, url).PgConn().ParameterStatus("application_name"); got != "set" {
		t.Errorf("application_name is %q", got)
	}
	var got string
	if err := admin.QueryRow(ctx, "TABLE logins").Scan(&got); err != nil || got != "loginLOGIN" {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := pgx.Connect(ctx, url); servertest.SQLState(err) != "23505" {
		t.Errorf("failing trigger: %v", err)
	}
	servertest.Exec(t, admin, "CREATE ROLE u LOGIN", "CREATE EVENT TRIGGER d ON ddl_command_start EXECUTE FUNCTION f()")
	if _, err := pgx.Connect(ctx, url+"&user=u&event_triggers=off"); servertest.SQLState(err) != "42501" || !strings.Contains(err.Error(), "event_triggers") {
		t.Errorf("setting without the privilege: %v", err)
	}
	servertest.Exec(t, servertest.Connect(t, url+"&event_triggers=false"), "CREATE TABLE a ()", "CREATE TABLE b ()", "ALTER EVENT TRIGGER l DISABLE")
	servertest.Connect(t, url)
}
