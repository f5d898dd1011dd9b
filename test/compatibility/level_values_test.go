package compatibility

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/compat"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestLevelsShareValues checks that what one compatibility level stores means the same at the other.
func TestLevelsShareValues(t *testing.T) {
	url := servertest.Start(t)
	older := servertest.ConnectRaw(t, url)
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
	newer := servertest.ConnectRaw(t, url)
	expect(newer, "TABLE v", "column")
	expect(newer, "CREATE TABLE u (system_user text)", "42601 with hint")
	expect(newer, "SELECT interval 'ago 1 day'", "22007 with hint")

	expect(newer, "SELECT x ^ 30 > 0 FROM t", "t")
	expect(newer, "CREATE INDEX ON t (tiny(x)); INSERT INTO t VALUES (0.1)", "")
	expect(older, "SET enable_seqscan = off; SELECT count(*) FROM t WHERE tiny(x) = 0", "2")

	expect(newer, "SET icu_validation_level = error; CREATE COLLATION c (provider = icu, locale = 'zzz')",
		`ERROR: ICU locale "zzz" has unknown language "zzz" (SQLSTATE 22023)`)
	expect(newer, "CREATE DATABASE b TEMPLATE template0 LOCALE_PROVIDER builtin LOCALE 'C' BUILTIN_LOCALE 'C.UTF-8'", "")
	expect(newer, "SELECT (datlocprovider, datlocale) FROM pg_database WHERE datname = 'b'", "(b,C.UTF-8)")
	expect(older, "SELECT datlocprovider FROM pg_database WHERE datname = 'b'", "c")
}

// 0.1 ^ 30 is 0 at level 15, and positive at later levels.
func TestDefinitionsKeepTheirLevel(t *testing.T) {
	n := nodetest.Start(t)
	at := func(level compat.Level) *nodetest.Conn {
		return nodetest.Connect(t, n.URL("postgres", "postgres")+"&datapunk.compatibility="+level.String())
	}
	for _, level := range []compat.Level{compat.PG15, compat.Latest} {
		positive, c := "f", at(level)
		if level != compat.PG15 {
			positive = "t"
		}
		c.Run(`CREATE FUNCTION inlined(x numeric) RETURNS numeric IMMUTABLE LANGUAGE sql AS 'SELECT x ^ 30';
			CREATE FUNCTION standard(x numeric) RETURNS numeric IMMUTABLE RETURN power(x, 30);
			CREATE FUNCTION static(x numeric) RETURNS numeric LANGUAGE plpgsql AS 'BEGIN RETURN x ^ 30; END';
			CREATE FUNCTION dynamic(x numeric) RETURNS numeric IMMUTABLE LANGUAGE plpgsql AS 'BEGIN EXECUTE ''SELECT $1 ^ 30'' INTO x USING x; RETURN x; END';
			CREATE TABLE t (id int, x numeric(5, 1) DEFAULT 0.1, g numeric GENERATED ALWAYS AS (x ^ 30) STORED, d numeric DEFAULT 0.1 ^ 30,
				f numeric DEFAULT static(0.1), CHECK ((x ^ 30 > 0) = '` + positive + `'));
			CREATE UNIQUE INDEX key ON t ((x ^ 30), id); CREATE INDEX ON t (inlined(x), standard(x), dynamic(x));
			CREATE VIEW v AS SELECT id, x ^ 30 AS y FROM t; CREATE MATERIALIZED VIEW m AS TABLE v`)
		for writer := range compat.Count {
			w := at(writer)
			w.Run("INSERT INTO t (id) VALUES (" + writer.String() + "), (0) ON CONFLICT ((x ^ 30), id) DO NOTHING; REFRESH MATERIALIZED VIEW m")
			w.Want("SELECT DISTINCT unnest(ARRAY[g, d, f, inlined(x), standard(x), dynamic(x), y]) > 0 FROM t JOIN m USING (id)", positive)
			w.Run("CALL datapunk.check()")
		}
		c.Run("DO 'BEGIN ASSERT (0.1 ^ 30 > 0) = ''" + positive + "''; END'")
		c.Want("SELECT pg_get_indexdef('key'::regclass, 1, true)", "(x ^ 30::numeric)")
		c.Run("SET enable_seqscan = off")
		c.Explains("SELECT id FROM t WHERE x ^ 30 = 1", "Index Cond")
		other := at(compat.Latest - level)
		other.Run("DROP VIEW v CASCADE; ALTER TABLE t DROP g; ALTER TABLE t ALTER x TYPE numeric(9, 1); INSERT INTO t (id) VALUES (1)")
		other.Run("CALL datapunk.check()")
		c.Run("DROP TABLE t; DROP FUNCTION inlined, standard, static, dynamic")
	}
}
