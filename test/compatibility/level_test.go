package compatibility

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/compat"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// atLevel connects as the superuser at a compatibility level.
func atLevel(t *testing.T, url string, level compat.Level) *pgx.Conn {
	return servertest.Connect(t, url+"&datapunk.compatibility="+level.String())
}

func TestChooseLevel(t *testing.T) {
	url := servertest.Start(t)
	before := servertest.Connect(t, url)
	servertest.Exec(t, before, "ALTER DATABASE postgres SET datapunk.compatibility = 17", "CREATE ROLE plain LOGIN")
	after := servertest.Connect(t, url)
	servertest.Exec(t, after, "DISCARD ALL")
	for conn, level := range map[*pgx.Conn]compat.Level{before: compat.PG15, after: compat.PG17, atLevel(t, url, compat.PG15): compat.PG15} {
		servertest.WantOutput(t, conn, "SHOW server_version_num", level.VersionNum())
		if told := conn.PgConn().ParameterStatus("server_version"); told != level.Version() {
			t.Errorf("level %s reports %s", level, told)
		}
	}
	servertest.WantOutput(t, before, "SET datapunk.compatibility = 17", "55P02")
	servertest.WantOutput(t, before, "ALTER DATABASE postgres SET datapunk.compatibility = 16", "22023")
	servertest.WantOutput(t, before, "SELECT d.datlocale FROM pg_database d", "compatibility level 17")
	servertest.WantOutput(t, after, "SELECT checkpoints_timed FROM pg_stat_bgwriter", "compatibility level 15")

	// Level 17 restricts CREATEROLE, so a role must not be able to leave it.
	servertest.WantOutput(t, servertest.Connect(t, url+"&user=plain"), "ALTER ROLE plain SET datapunk.compatibility = 15", "42501")
	if _, err := pgx.Connect(t.Context(), url+"&user=plain&datapunk.compatibility=15"); servertest.SQLState(err) != "42501" {
		t.Errorf("an unprivileged role chose its level: %v", err)
	}
}

func TestSearchPathReported(t *testing.T) {
	url := servertest.Start(t)
	for level, want := range map[compat.Level]string{compat.PG17: "", compat.PG18: "shop"} {
		conn := atLevel(t, url, level)
		if servertest.Exec(t, conn, "SET search_path = shop"); conn.PgConn().ParameterStatus("search_path") != want {
			t.Errorf("level %s reports %q", level, conn.PgConn().ParameterStatus("search_path"))
		}
	}
}

// Definitions over system relations, and privileges on them, mean the same at every level and after a restart.
func TestCatalogsAcrossLevels(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	check := func(t *testing.T, url string) {
		for level := range compat.Count {
			conn := atLevel(t, url, level)
			servertest.WantOutput(t, conn, "TABLE v15", "relname|-1|2|26")
			servertest.WantOutput(t, conn, "TABLE v17", "relname||2|26")
			servertest.WantOutput(t, conn, "SELECT (a).datconnlimit, (b).datconnlimit, (b).dathasloginevt FROM t15 x(a), t17 y(b)", "-1|-1|f")
			servertest.Exec(t, conn, "SET ROLE plain")
			servertest.WantOutput(t, conn, "SELECT count(subname) FROM pg_subscription", "0")
			for _, sql := range []string{"TABLE secret15", "TABLE secret17", "TABLE origin", "TABLE pg_stats", "TABLE pg_stat_io",
				"SELECT last_seq_scan FROM pg_stat_user_tables", "SELECT subslotname FROM pg_subscription", "SELECT pg_stat_reset_shared()"} {
				servertest.WantOutput(t, conn, sql, "42501")
			}
		}
	}
	t.Run("create", func(t *testing.T) {
		url := servertest.StartAt(t, dir)
		servertest.Exec(t, atLevel(t, url, compat.PG17), "CREATE ROLE plain", "REVOKE ALL ON pg_stats, pg_stat_io FROM PUBLIC",
			"REVOKE SELECT (suborigin) ON pg_subscription FROM PUBLIC",
			"CREATE VIEW origin AS SELECT suborigin FROM pg_subscription", "ALTER VIEW origin OWNER TO plain")
		servertest.Exec(t, servertest.Connect(t, url), "REVOKE ALL ON pg_stat_user_tables FROM PUBLIC", "REVOKE SELECT (subslotname) ON pg_subscription FROM PUBLIC")
		for level := range compat.Count {
			servertest.Exec(t, atLevel(t, url, level), fmt.Sprintf(`
				CREATE VIEW v%[1]s AS SELECT attname, attstattarget, attnum, (SELECT count(*) FROM json_each(to_json(a)))
					FROM pg_attribute a WHERE attrelid = 1259 AND attnum = 2;
				CREATE TABLE t%[1]s AS SELECT d FROM pg_database d WHERE datname = 'postgres';
				CREATE VIEW secret%[1]s AS SELECT subconninfo FROM pg_subscription;
				ALTER VIEW secret%[1]s OWNER TO plain`, level))
		}
		check(t, url)
	})
	t.Run("restart", func(t *testing.T) { check(t, servertest.StartAt(t, dir)) })
}

// A privilege on a column of a system relation counts at the levels that lack the column too.
func TestRoleWithPrivilegeOnLaterColumn(t *testing.T) {
	url := servertest.Start(t)
	old, latest := servertest.Connect(t, url), atLevel(t, url, compat.PG18)
	for _, conn := range []*pgx.Conn{old, latest} {
		for _, revoke := range []string{"DROP OWNED BY reader", "REVOKE ALL ON pg_subscription FROM reader"} {
			servertest.Exec(t, latest, "CREATE ROLE reader", "GRANT SELECT (suborigin) ON pg_subscription TO reader")
			servertest.WantOutput(t, conn, "DROP ROLE reader", "2BP01")
			servertest.Exec(t, conn, revoke)
			servertest.WantOutput(t, latest, "SELECT attacl::text ~ 'reader' FROM pg_attribute WHERE attname = 'suborigin'", "f")
			servertest.Exec(t, conn, "DROP ROLE reader")
		}
	}
}

// NOT NULL means the same at every level, whichever level declared it.
func TestNotNullAcrossLevels(t *testing.T) {
	url := servertest.Start(t)
	old, latest := servertest.Connect(t, url), atLevel(t, url, compat.PG18)
	const list = `SELECT string_agg(concat_ws(' ', conname, pg_get_constraintdef(oid), coninhcount, obj_description(oid)), ', ' ORDER BY conrelid, conkey)
		FROM pg_constraint WHERE contype = 'n' AND conrelid >= 16384`
	servertest.Exec(t, old, "CREATE TABLE p (a int NOT NULL, b int NOT NULL, c int)", "CREATE TABLE kid () INHERITS (p)", "ALTER TABLE kid ALTER b DROP NOT NULL",
		"INSERT INTO p VALUES (1, 1, NULL)")
	servertest.Exec(t, old, "CREATE TABLE q (a int NOT NULL)", "COMMENT ON CONSTRAINT q_a_not_null ON q IS 'old'")
	servertest.WantOutput(t, latest, "SELECT obj_description(oid) FROM pg_constraint WHERE conname = 'q_a_not_null'", "old")
	servertest.Exec(t, old, "DROP TABLE q")
	servertest.Exec(t, latest, "COMMENT ON CONSTRAINT p_a_not_null ON p IS 'note'")
	servertest.WantOutput(t, latest, list, "p_a_not_null NOT NULL a 0 note, p_b_not_null NOT NULL b NO INHERIT 0, p_a_not_null NOT NULL a 1")
	servertest.Exec(t, latest, "ALTER TABLE p DROP CONSTRAINT p_a_not_null, DROP CONSTRAINT p_b_not_null, ADD CONSTRAINT c_set NOT NULL c NOT VALID")
	servertest.WantOutput(t, latest, list, "c_set NOT NULL c NOT VALID 0, c_set NOT NULL c NOT VALID 1")
	servertest.WantOutput(t, old, list, "")
	servertest.WantOutput(t, old, "INSERT INTO kid VALUES (NULL, NULL, NULL)", "23502")
	servertest.WantOutput(t, old, "SELECT count(*) FROM p WHERE c IS NULL", "1")
	servertest.WantOutput(t, old, "ALTER TABLE p ALTER c SET NOT NULL", "23502")
	servertest.Exec(t, old, "DELETE FROM p", "ALTER TABLE p ALTER c SET NOT NULL")
	servertest.WantOutput(t, latest, list, "c_set NOT NULL c 0, c_set NOT NULL c 1")
}

// TestLevelsPage keeps the manual's table of changed behaviour equal to compat.Changes.
func TestLevelsPage(t *testing.T) {
	const page, header = "../../docs/reference/levels.md", "| Since | At that level and later |\n|---|---|\n"
	got, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	want, _, _ := strings.Cut(string(got), header)
	want += header
	for _, c := range compat.Changes() {
		want += fmt.Sprintf("| %d | %s |\n", c.Since, c.Summary)
	}
	if *servertest.RewriteFiles {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(got) != want {
		t.Errorf("%s is stale: run this test with -rewrite", page)
	}
}
