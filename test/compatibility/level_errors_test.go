package compatibility

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/servertest"
)

func TestErrorsAtBothLevels(t *testing.T) {
	url := servertest.Start(t)
	expect := func(conn *pgconn.PgConn, sql, want string) {
		t.Helper()
		got := "succeeds"
		_, err := conn.Exec(t.Context(), sql).ReadAll()
		if e := (*pgconn.PgError)(nil); errors.As(err, &e) {
			got = e.Code + " " + e.Message + " " + e.Detail + e.Hint
		} else if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", sql, got, want)
		}
	}
	older := servertest.ConnectRaw(t, url)
	expect(older, `CREATE TABLE t (a int NOT NULL, z timestamptz CONSTRAINT named NOT NULL); CREATE TYPE c AS (a int);
		CREATE TABLE child (a int NULL) INHERITS (t); ALTER DATABASE postgres SET datapunk.compatibility = 17`, "succeeds")
	newer := servertest.ConnectRaw(t, url)
	for _, c := range []struct{ sql, at15, at17 string }{
		{"SELECT pg_sync_replication_slots()", "0A000 function pg_sync_replication_slots", "0A000"},
		{"SELECT * FROM pg_available_wal_summaries()", "0A000", "0A000"},
		{"SELECT icu_unicode_version()::numeric", "succeeds", "succeeds"},
		{"SELECT 'erf'::regproc", "level 17", "succeeds"},
		{"SELECT 'to_bin(int)'::regprocedure", "level 17", "succeeds"},
		{"SELECT nextval('t')", "is not a sequence", "not supported for tables"},
		{"TABLE c", "is a composite type", "not supported for composite types"},
		{"ALTER TABLE c ADD b int", "is a composite type", "is a composite type"},
		{"CREATE TABLE p (a int) PARTITION BY LIST (a) WITH (fillfactor = 50)", "22023", "42809"},
		{"INSERT INTO child VALUES (NULL, now())", "23502", "23502"},
		{"SELECT ctid FROM t JOIN child ON true", "42703", "42703"},
		{"SELECT ctid FROM t JOIN child ON true, t other", "succeeds", "succeeds"},
		{"COMMENT ON CONSTRAINT named ON t IS 'x'; COMMENT ON CONSTRAINT t_a_not_null ON t IS 'x'", "succeeds", "succeeds"},
		{"COMMENT ON CONSTRAINT t_z_not_null ON t IS 'x'", "42704", "42704"},
		{"SET LOCAL ROLE pg_monitor; SELECT pg_current_logfile()", "42501", "succeeds"},
		{"SELECT pg_stat_reset_shared(NULL); SELECT 1 / (stats_reset >= now())::int FROM pg_stat_wal", "22012", "succeeds"},
		{"CREATE INDEX ON t (date_trunc('day', z, 'UTC'))", "level 17", "succeeds"},
	} {
		expect(older, c.sql, c.at15)
		expect(newer, c.sql, c.at17)
	}
}
