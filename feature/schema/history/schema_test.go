package history_test

import (
	"fmt"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestDefinitionsRunAgain(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.run("postgres", strings.Join(strings.Split(c.read("objects.sql"), "\n\n")[:5], "\n"))
	want := c.describe("postgres")
	c.Run("SET DateStyle = German; SET TimeZone = 'Asia/Tokyo'; SET quote_all_identifiers = on; SET standard_conforming_strings = off")
	for object, drop := range map[string]string{
		"totals": "MATERIALIZED VIEW totals", "later": "FUNCTION later", "rows_of(int)": "FUNCTION rows_of", "product": "AGGREGATE product(int)",
		"bird": "TABLE bird", "log_2020": "TABLE log_2020", "far": "FOREIGN TABLE far", "item_order": "INDEX item_order",
		`trigger "My App"."order".touch`: `TRIGGER touch ON "My App"."order"`, "rule item.keep": "RULE keep ON item",
		`policy "My App"."order".own`: `POLICY own ON "My App"."order"`, "publication feed": "PUBLICATION feed",
		"text search configuration search": "TEXT SEARCH CONFIGURATION search", "event trigger on_ddl": "EVENT TRIGGER on_ddl",
	} {
		script := c.Run("SELECT datapunk.ddl($$" + object + "$$)")
		c.run("postgres", "DROP "+drop+";"+script)
		c.wantSchema("postgres", want, script)
	}
	c.Fails("SELECT datapunk.ddl('missing')", "42704")
	c.Fails("SELECT pg_get_tabledef('big')", "42809")
}

func TestDefinitionsHideSecrets(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run(`CREATE ROLE carol LOGIN PASSWORD 'sesame' VALID UNTIL '2030-01-01 00:00+00' IN ROLE alice; ALTER ROLE carol SET app.jwt_secret = 'sesame';
		CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w OPTIONS (api_key 'sesame', url 'https://me:sesame@example.invalid');
		CREATE USER MAPPING FOR alice SERVER s OPTIONS (word 'sesame'); ALTER USER MAPPING FOR alice SERVER s OPTIONS (SET word 'open sesame');
		CREATE SUBSCRIPTION sub CONNECTION 'password=sesame' PUBLICATION p WITH (connect = false, slot_name = NONE);
		CREATE VIEW v AS SELECT 'host=h password=sesame' a, 'https://me:sesame@example.invalid' b; DROP VIEW v;
		ALTER ROLE carol PASSWORD 'sesame 2'; DO $$BEGIN ALTER USER carol PASSWORD 'sesame 3'; END$$`)
	c.Want("SELECT count(*), count(*) FILTER (WHERE h::text ~* 'sesame|scram') FROM datapunk.ddl_history h", "13|0")
	c.Want("SELECT statement, undo FROM datapunk.ddl_history ORDER BY id DESC LIMIT 1", "ALTER USER carol PASSWORD ?|NULL")
	const shown = "SELECT datapunk.ddl('user mapping s.alice') ~ 'sesame', datapunk.ddl('subscription sub') ~ 'sesame', datapunk.ddl('role carol') ~ 'PASSWORD'"
	c.Want(shown, "t|t|f")
	c.As("bob").Want(shown, "f|f|f")

	c.Run("CREATE DATABASE d OWNER alice CONNECTION LIMIT 3")
	c.Run("ALTER DATABASE d SET search_path = a, \"B\"; ALTER ROLE bob IN DATABASE d SET work_mem = '1MB'; REVOKE TEMP ON DATABASE d FROM PUBLIC")
	for object, query := range map[string]string{
		"role carol":       "SELECT rolcanlogin, rolvaliduntil, rolconfig, pg_has_role('carol', 'alice', 'usage') FROM pg_roles WHERE rolname = 'carol'",
		"subscription sub": "SELECT subconninfo, subslotname, subpublications, substream FROM pg_subscription",
		"database d":       "SELECT datdba, datconnlimit, datacl, setrole, setconfig FROM pg_database d JOIN pg_db_role_setting ON setdatabase = d.oid ORDER BY setrole",
	} {
		want, script := c.Run(query), c.Run("SELECT datapunk.ddl('"+object+"')")
		for _, statement := range strings.Split("DROP "+object+";\n"+script, ";\n") {
			c.Run(statement)
		}
		c.Want(query, want)
	}
}

func TestHistory(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run("GRANT CREATE ON SCHEMA public TO alice")
	alice := c.As("alice")
	alice.Run("SELECT 1; CREATE TABLE t (a int); INSERT INTO t VALUES (1); CREATE TEMP TABLE scratch (a serial PRIMARY KEY); TRUNCATE t; ANALYZE t")
	alice.Run("BEGIN; DROP TABLE t; ROLLBACK; BEGIN; SAVEPOINT s; DROP TABLE t; ROLLBACK TO s; ALTER TABLE t RENAME a TO b; COMMIT")
	c.Run("CREATE EXTENSION citext")
	c.Run("CREATE INDEX CONCURRENTLY i ON t (b)")
	c.Run("DROP INDEX CONCURRENTLY i")
	c.Restart()
	c.Run("COMMENT ON TABLE t IS 'x'")
	c.As("alice").Want("SELECT role_name, object, statement, undo FROM datapunk.ddl_history ORDER BY id",
		"alice|table public.t|CREATE TABLE t (a int)|DROP TABLE public.t;",
		"alice|table public.t|ALTER TABLE t RENAME a TO b|ALTER TABLE public.t RENAME COLUMN b TO a;",
		"postgres|index public.i|CREATE INDEX CONCURRENTLY i ON t (b)|DROP INDEX public.i;",
		"postgres|index public.i|DROP INDEX CONCURRENTLY i|CREATE INDEX i ON public.t USING btree (b);",
		"postgres|table public.t|COMMENT ON TABLE t IS 'x'|COMMENT ON TABLE public.t IS NULL;")
	c.Want("SELECT definition_before ~ 'a integer', definition_after ~ 'b integer' FROM datapunk.ddl_history WHERE command = 'ALTER TABLE'", "t|t")
	c.Want("SELECT object FROM datapunk.ddl_history WHERE statement ~ 'citext' OR command ~ 'FUNCTION'", "extension citext")
	c.As("bob").Want("SELECT count(*) FROM datapunk.ddl_history", "0")
	c.Want(`GRANT EXECUTE ON FUNCTION pg_reload_conf TO bob; GRANT SET ON PARAMETER log_statement TO bob;
		SELECT object, undo FROM datapunk.ddl_history WHERE command = 'GRANT' AND statement ~ 'bob' ORDER BY id`,
		"NULL|NULL", "parameter log_statement|REVOKE SET ON PARAMETER log_statement FROM bob;")
}

func TestUndoOfEachKind(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	for _, migration := range strings.Split(c.read("objects.sql"), "\n\n") {
		last, before := c.Run("SELECT max(id) FROM datapunk.ddl_history"), c.describe("postgres")
		c.Run(migration)
		undo := c.Run("SELECT undo FROM datapunk.ddl_history WHERE undo IS NOT NULL AND id > " + last + " ORDER BY id DESC")
		c.Run(undo)
		c.wantSchema("postgres", before, undo)
		c.Run(migration)
	}
}

func TestUndoOfPartitionedIndex(t *testing.T) {
	c := start(t)
	c.Run("CREATE TABLE p (x int) PARTITION BY LIST (x); CREATE TABLE p1 PARTITION OF p DEFAULT; CREATE INDEX ON p (x)")
	c.Want("SELECT undo FROM datapunk.ddl_history ORDER BY id DESC LIMIT 1", "DROP INDEX public.p_x_idx;")
}

func TestRules(t *testing.T) {
	testsize.Slow(t)
	c := start(t, "max_prepared_transactions=1")
	c.Run("CREATE TABLE legacy (a int); SELECT datapunk.require('primary_key'), datapunk.require('security_invoker_views')")
	c.Restart()
	c.Want("SELECT rule FROM datapunk.lint_rules WHERE required", "primary_key", "security_invoker_views")
	c.Fails("CREATE TABLE t (a int)", `42P17 table public.t violates required rule "primary_key"`)
	c.Fails("CREATE TABLE t AS SELECT 1", "42P17")
	c.Fails("EXPLAIN ANALYZE CREATE TABLE t AS SELECT 1", "42P17")
	c.Fails("BEGIN; CREATE TABLE t (a int); PREPARE TRANSACTION 'x'", "42P17")
	c.Run("ROLLBACK")
	c.Run("CREATE TABLE t (a int); ALTER TABLE t ADD PRIMARY KEY (a); CREATE TEMP TABLE scratch (a int); CREATE VIEW v AS TABLE t")
	c.Run("ALTER TABLE legacy ADD b int; ALTER TABLE legacy RENAME TO old")
	c.Run("BEGIN; SAVEPOINT s; CREATE TABLE u (); ROLLBACK TO s; COMMIT")
	c.Fails("ALTER TABLE t DROP a CASCADE", "42P17")
	c.Fails("ALTER TABLE t ENABLE ROW LEVEL SECURITY", "view public.v violates")
	c.As("bob").Fails("SELECT datapunk.unrequire('primary_key')", "42501")
	c.Fails("SELECT datapunk.require('missing')", "42704")
	c.Fails("BEGIN READ ONLY; SELECT datapunk.require('jsonb')", "25006")
	c.Run("ROLLBACK; SELECT datapunk.unrequire('primary_key')")
	c.Run("CREATE TABLE u ()")
	c.Want("BEGIN; SELECT datapunk.require('jsonb'); SELECT count(*) FROM datapunk.lint_rules WHERE required", "2")
	c.Fails("CREATE TABLE w (j json); COMMIT", "42P17")
}

func TestLint(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run(`CREATE TABLE good (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, at timestamptz, note text);
		ALTER TABLE good ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON good USING (id > 0); GRANT SELECT ON good TO PUBLIC;
		CREATE VIEW safe WITH (security_invoker) AS TABLE good`)
	c.Want("SELECT count(*) FROM datapunk.lint", "0")
	c.Run(`CREATE TABLE bad (id serial REFERENCES good, c char(2), v varchar(9), m money, t timestamp[], j json, r regproc);
		ALTER TABLE bad ADD CHECK (id > 0) NOT VALID; GRANT SELECT ON bad TO PUBLIC;
		CREATE POLICY a ON bad USING (true); CREATE POLICY b ON bad FOR SELECT TO bob USING (true);
		CREATE TABLE closed (id int PRIMARY KEY); ALTER TABLE closed ENABLE ROW LEVEL SECURITY; CREATE VIEW leak AS TABLE good;
		CREATE FUNCTION f(int) RETURNS int SECURITY DEFINER RETURN 1; CREATE EXTENSION citext`)
	c.Want("SELECT rule FROM datapunk.lint_rules LEFT JOIN datapunk.lint USING (rule) GROUP BY 1 HAVING count(object) <> 1")
}

// BenchmarkRestore creates tables in one transaction. The time for each should not depend on their number.
func BenchmarkRestore(b *testing.B) {
	for _, size := range []int{0, 10000} {
		b.Run(fmt.Sprint("history=", size), func(b *testing.B) {
			n := nodetest.Start(b, fmt.Sprint("datapunk.ddl_history_size=", size))
			n.Run("BEGIN")
			for i := 0; b.Loop(); i++ {
				n.Run(fmt.Sprintf("CREATE TABLE t%d (id int NOT NULL, a text DEFAULT 'x'); ALTER TABLE t%[1]d ADD PRIMARY KEY (id); GRANT SELECT ON t%[1]d TO PUBLIC", i))
			}
			n.Run("COMMIT")
		})
	}
}
