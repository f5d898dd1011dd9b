package servertest

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// TestLevelsShareValues checks that what one compatibility level stores means the same at the other.
func TestLevelsShareValues(t *testing.T) {
	url := Start(t)
	older := plainConn(t, url)
	expect := func(conn *pgconn.PgConn, sql, want string) {
		t.Helper()
		got := ""
		results, err := conn.Exec(t.Context(), sql).ReadAll()
		if e := (*pgconn.PgError)(nil); errors.As(err, &e) && strings.Contains(e.Hint, "compatibility level 15") {
			got = e.Code + " with hint"
		} else if err != nil {
			got = err.Error()
		} else if rows := results[len(results)-1].Rows; len(rows) > 0 {
			got = string(rows[0][0])
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", sql, got, want)
		}
	}
	expect(older, `CREATE TABLE t (x numeric, system_user text); INSERT INTO t VALUES (0.1, 'column');
		CREATE VIEW v AS SELECT system_user FROM t;
		CREATE FUNCTION tiny(x numeric) RETURNS numeric IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN x ^ 30; END';
		ALTER DATABASE postgres SET datapunk.compatibility = 17`, "")
	newer := plainConn(t, url)
	expect(newer, "TABLE v", "column")
	expect(newer, "CREATE TABLE u (system_user text)", "42601 with hint")
	expect(newer, "SELECT interval 'ago 1 day'", "22007 with hint")

	expect(newer, "SELECT x ^ 30 > 0 FROM t", "t")
	expect(newer, `CREATE INDEX ON t ((x ^ 30)); CREATE INDEX ON t (tiny(x));
		ALTER TABLE t ADD y numeric GENERATED ALWAYS AS (x ^ 30) STORED; INSERT INTO t VALUES (0.1)`, "")
	for _, key := range []string{"x ^ 30", "tiny(x)", "y"} {
		expect(older, "SET enable_seqscan = off; SELECT count(*) FROM t WHERE "+key+" = 0", "2")
	}

	expect(newer, "SET icu_validation_level = error; CREATE COLLATION c (provider = icu, locale = 'zzz')",
		`ERROR: ICU locale "zzz" has unknown language "zzz" (SQLSTATE 22023)`)
	expect(newer, "CREATE DATABASE b TEMPLATE template0 LOCALE_PROVIDER builtin LOCALE 'C' BUILTIN_LOCALE 'C.UTF-8'", "")
	expect(newer, "SELECT (datlocprovider, datlocale) FROM pg_database WHERE datname = 'b'", "(b,C.UTF-8)")
	expect(older, "SELECT datlocprovider FROM pg_database WHERE datname = 'b'", "c")
}
