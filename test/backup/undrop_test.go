package backup

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/node"
	"datapunk/server/servertest"
)

// unusualTables each make a table t. It is dropped, since is run, and it is brought back. Then query gives want, or for "" what it
// gave before. :start is a moment before all that.
var unusualTables = []struct{ name, setup, since, query, want string }{
	{name: "role_of_database", setup: `CREATE TABLE t AS VALUES (1), (2); ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (column1 = 1);
		GRANT SELECT ON t TO al; ALTER DATABASE role_of_database SET role = al`, query: "TABLE t"},
	{name: "moment_of_database", setup: "CREATE TABLE t AS SELECT 1", since: "ALTER DATABASE moment_of_database SET datapunk.as_of = ':start'", query: "TABLE t"},
	{name: "options_with_spaces", setup: `CREATE TABLE t (a date NOT NULL) PARTITION BY RANGE (a) WITH (datapunk.auto_partition = '7 days'); INSERT INTO t VALUES ('2026-01-01')`,
		query: "SELECT a, reloptions FROM t, pg_class WHERE relname = 't'"},
	{name: "no_login", setup: "CREATE TABLE t AS SELECT 1; ALTER ROLE postgres NOLOGIN", query: "TABLE t"},
	{name: "event_trigger", setup: `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.a = NEW.a + 1; RETURN NEW; END';
		CREATE FUNCTION e() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN CREATE TRIGGER g BEFORE INSERT ON public.t FOR EACH ROW EXECUTE FUNCTION public.f(); END';
		CREATE EVENT TRIGGER e ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION e(); CREATE TABLE t (a int); INSERT INTO t VALUES (1)`, query: "TABLE t"},
	{name: "labels", setup: `CREATE TYPE e AS ENUM ('a', 'b'); CREATE DOMAIN d AS e; CREATE TABLE t (a e DEFAULT 'a', b d[]) PARTITION BY LIST (a);
		CREATE TABLE p PARTITION OF t FOR VALUES IN ('a'); INSERT INTO t VALUES ('a', '{a}')`,
		since: "ALTER TYPE e RENAME VALUE 'a' TO 'old'; ALTER TYPE e RENAME VALUE 'b' TO 'a'", query: "INSERT INTO t DEFAULT VALUES; TABLE t", want: "old|{old} old|"},
	{name: "enum_made_anew", setup: "CREATE TYPE e AS ENUM ('a', 'b'); CREATE TABLE t AS SELECT 'a'::e",
		since: "ALTER TYPE e RENAME VALUE 'a' TO 'x'; ALTER TYPE e RENAME TO old; CREATE TYPE e AS ENUM ('b', 'a')", query: "TABLE t"},
	{name: "attributes", setup: "CREATE TYPE c AS (x int, y int); CREATE TABLE t AS SELECT (1, 2)::c AS a, ARRAY[(3, 4)::c]",
		since: "ALTER TYPE c DROP ATTRIBUTE x, ADD ATTRIBUTE z int", query: "TABLE t", want: `(2,)|{"(4,)"}`},
	{name: "generated_values", setup: `CREATE FUNCTION f(int) RETURNS int IMMUTABLE RETURN $1; CREATE TABLE t (a int, b int GENERATED ALWAYS AS (f(a)) STORED); INSERT INTO t VALUES (1)`,
		since: "CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE RETURN $1 * 2", query: "INSERT INTO t VALUES (2); TABLE t", want: "1|1 2|4"},
	{name: "search_path", setup: `CREATE FUNCTION h(int) RETURNS int IMMUTABLE RETURN $1; CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN h($1); END';
		CREATE DOMAIN d int CHECK (f(VALUE) > 0); CREATE TABLE t (a d CHECK (f(a) > 0)); CREATE UNIQUE INDEX i ON t (f(a)); INSERT INTO t VALUES (1)`,
		query: "SELECT a, relchecks, 'i'::regclass FROM t, pg_class WHERE relname = 't'"},
	{name: "object_names", setup: `CREATE TABLE u (); CREATE TABLE t (id serial, a regclass, b regclass, c regproc); INSERT INTO t VALUES (1, 't_id_seq', 'u', 'abs(int)'::regprocedure)`,
		since: "DROP TABLE u", query: "SELECT a, b::oid, c::oid FROM t"},
	{name: "owner_without_schema", setup: "REVOKE ALL ON SCHEMA public FROM PUBLIC; CREATE TABLE t (a int CHECK (a > 0)); INSERT INTO t VALUES (1); ALTER TABLE t OWNER TO al",
		query: "SELECT a, relchecks, has_schema_privilege('al', 'public', 'usage') FROM t, pg_class WHERE relname = 't'"},
	{name: "owner_gone", setup: "CREATE ROLE gone; CREATE TABLE t (a serial); ALTER TABLE t OWNER TO gone", since: "DROP ROLE gone",
		query: "INSERT INTO t DEFAULT VALUES RETURNING a", want: "1"},
	{name: "sequences", setup: `CREATE UNLOGGED TABLE t (a int GENERATED ALWAYS AS IDENTITY (START -5 INCREMENT -1), b serial); ALTER SEQUENCE t_a_seq AS bigint`,
		query: "SELECT s::text, relpersistence FROM pg_sequences s JOIN pg_class ON relname = sequencename ORDER BY 1"},
	{name: "storage", setup: `CREATE ACCESS METHOD other TYPE TABLE HANDLER heap_tableam_handler;
		CREATE TABLE t (a int PRIMARY KEY WITH (fillfactor = 50) USING INDEX TABLESPACE spare, b text) USING other WITH (toast.autovacuum_enabled = off) TABLESPACE spare;
		CREATE INDEX " ON ONLY public.t " ON t ((a + 1)); ALTER INDEX " ON ONLY public.t " ALTER 1 SET STATISTICS 5; CREATE STATISTICS s ON a, b FROM t; ALTER STATISTICS s SET STATISTICS 7`,
		since: "SET default_tablespace = spare", query: `SELECT relname, relam, reltablespace, reloptions, (SELECT reloptions FROM pg_class WHERE oid = c.reltoastrelid), attstattarget, stxstattarget
		FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attnum = 1, pg_statistic_ext WHERE relnamespace = 'public'::regnamespace ORDER BY 1`},
	{name: "valid_in_partition", setup: `CREATE TABLE t (a int) PARTITION BY LIST (a); CREATE TABLE p PARTITION OF t DEFAULT; ALTER TABLE t ADD CONSTRAINT k CHECK (a > 0) NOT VALID;
		ALTER TABLE p VALIDATE CONSTRAINT k`, query: "SELECT conrelid::regclass::text, convalidated FROM pg_constraint WHERE conname = 'k' ORDER BY 1"},
	{name: "identity_index_gone", setup: "CREATE TABLE t (a int NOT NULL); CREATE UNIQUE INDEX u ON t (a); ALTER TABLE t REPLICA IDENTITY USING INDEX u; DROP INDEX u",
		query: "SELECT relreplident FROM pg_class WHERE relname = 't'", want: "n"},
}

func TestUndropUnusual(t *testing.T) {
	testsize.Slow(t)
	_, archived, target := servertest.StartArchiving(t)
	for way, first := range map[string]*servertest.Client{"archive": archived, "history": servertest.StartRestartable(t, map[string]string{"datapunk.history": "3600"}).Restart()} {
		first.Do("CREATE ROLE al", "SET allow_in_place_tablespaces = on", "CREATE TABLESPACE spare LOCATION ''")
		for _, c := range unusualTables {
			t.Run(way+"/"+c.name, func(t *testing.T) {
				db := servertest.NewDatabase(t, first.URL, c.name)
				defer first.Do("ALTER ROLE postgres LOGIN")
				start := db.Now()
				if db.Do(c.setup); c.want == "" {
					c.want = db.Do(c.query)
				}
				const settings = "SELECT name, setting FROM pg_settings ORDER BY 1"
				before := db.Do("DROP TABLE t", strings.ReplaceAll(c.since, ":start", start), "BEGIN; CREATE SCHEMA other", settings)
				if db.Do("CALL datapunk.undrop('t')", settings) != before {
					t.Error("the session's settings have changed")
				}
				if got := db.Do("COMMIT", c.query); got != c.want {
					t.Errorf("%s: %q, want %q", c.query, got, c.want)
				}
			})
		}
	}
	archived.Do("CREATE TABLE t (); ALTER TABLE t OWNER TO al")
	moment := archived.Now()
	archived.Do("DROP TABLE t", "ALTER ROLE al RENAME TO bo")
	archived.Refuses("CALL datapunk.restore_table('t', '"+moment+"', source => '"+target.Name+"')", "has the OID that")
}

// TestBackupOfConfiguration restores a node that needs more of its directory than the files at the top.
func TestBackupOfConfiguration(t *testing.T) {
	testsize.Slow(t)
	n := servertest.StartRestartable(t, nil)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for path, text := range map[string]string{
		"postgresql.conf": "include_dir = 'conf.d'\ninclude_dir 'more'\n", "conf.d/README": "", "more/a.conf": `include '../one\'s settings'`, "one's settings": "work_mem = 7MB\n",
		"pg_hba.conf": "host all @admins 127.0.0.1/32 trust\n", "admins": "postgres\n", "tsearch_data/own.syn": "car auto\n", "old.conf/note": "",
	} {
		path = filepath.Join(n.Options.Data, path)
		must(os.MkdirAll(filepath.Dir(path), 0o700))
		must(os.WriteFile(path, []byte(text), 0o600))
	}
	must(os.Symlink("nowhere", filepath.Join(n.Options.Data, ".#postgresql.conf")))
	db := n.Restart()
	db.Do("CREATE TEXT SEARCH DICTIONARY own (TEMPLATE = synonym, SYNONYMS = own)")
	for range 2 { // the restored node is backed up in its turn
		target, err := backup.Open(t.TempDir())
		must(err)
		db.Do("CALL datapunk.backup('" + target.Name + "')")
		dir := t.TempDir()
		_, err = node.Restore(context.Background(), target, backup.Moment{}, dir)
		must(err)
		db = servertest.Dial(t, servertest.StartAt(t, dir))
		db.Await("SELECT current_setting('work_mem'), ts_lexize('own', 'car')", "7MB|{auto}")
	}
}
