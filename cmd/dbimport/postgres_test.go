package dbimport_test

import (
	"strings"
	"syscall"
	"testing"

	"datapunk/server/nodetest"
)

func TestPostgres(t *testing.T) {
	t.Parallel()
	p := nodetest.StartPostgres(t, "wal_level=logical", "timezone=Asia/Tokyo", "datestyle=German")
	source, url, n := p.Connect("postgres"), p.URL("postgres"), nodetest.Start(t, "wal_retrieve_retry_interval=100ms")
	source.Run(`CREATE ROLE app; CREATE EXTENSION pageinspect;
		CREATE TABLE t (id serial PRIMARY KEY, at timestamptz DEFAULT now(), twice int GENERATED ALWAYS AS (id * 2) STORED) PARTITION BY RANGE (id);
		CREATE TABLE part PARTITION OF t DEFAULT; CREATE TABLE "no key" (v text, id int REFERENCES t); CREATE TABLE empty ();
		INSERT INTO t DEFAULT VALUES; INSERT INTO empty DEFAULT VALUES; INSERT INTO "no key" VALUES (E'a\n\\.', 1); ALTER TABLE t OWNER TO app;
		CREATE FUNCTION f() RETURNS text BEGIN ATOMIC SELECT 1; SELECT CASE WHEN true THEN ';' END; END;
		CREATE FUNCTION g() RETURNS text LANGUAGE plpgsql AS $x$ BEGIN RETURN $$';$$; END $x$;
		CREATE TABLE whole AS SELECT '1'::json AS j; CREATE TABLE keyed AS SELECT 1 AS id, j FROM whole;
		ALTER TABLE whole REPLICA IDENTITY FULL; ALTER TABLE keyed REPLICA IDENTITY FULL, ADD PRIMARY KEY (id);
		CREATE TABLE audit (id serial PRIMARY KEY);
		CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.audit DEFAULT VALUES; RETURN new; END';
		CREATE TRIGGER audit AFTER UPDATE ON keyed FOR EACH ROW EXECUTE FUNCTION audit(); ALTER TABLE keyed ENABLE ALWAYS TRIGGER audit;
		CREATE MATERIALIZED VIEW m AS SELECT count(*) FROM t;
		SELECT lo_from_bytea(7, repeat('ab', 600000)::bytea); GRANT SELECT ON LARGE OBJECT 7 TO app`)
	const state = `SELECT (TABLE m), (SELECT max(twice) FROM t), nextval('t_id_seq'), length(lo_get(7)), f(), g(),
		(SELECT relowner::regrole FROM pg_class WHERE relname = 't'), (SELECT v FROM "no key")`
	const leftovers = "SELECT slot_name FROM pg_replication_slots UNION SELECT pubname FROM pg_publication"

	d := newTarget(t, n, "once")
	d.refuses("needs pg_dump", url, "--pg-dump="+t.TempDir()+"/missing")
	out := d.imports(url)
	if d.reports(out, "role app", "extension pageinspect", "public.part: 1 rows"); strings.Count(out, "not imported") > 2 {
		t.Error(out)
	}
	d.Want(state, "1|2|2|1200000|;|';|app|a\n\\.")
	d.refuses("already exists", url, "--follow")
	source.Want(leftovers)

	d = newTarget(t, n, "abandoned")
	d.follow(url, "t")()
	d.imports(url, "--abandon")
	d.Want("SELECT tgenabled FROM pg_trigger WHERE tgname = 'audit'", "A")
	source.Want(leftovers)

	d = newTarget(t, n, "followed")
	d.follow(url, "t")
	p.Stop(syscall.SIGQUIT)
	p.Start()
	source = p.Connect("postgres")
	source.Run(`UPDATE whole SET j = '2'; UPDATE keyed SET j = '2';
		SELECT setval('t_id_seq', 9); INSERT INTO t DEFAULT VALUES; UPDATE "no key" SET v = 'b'`)
	d.Await("SELECT max(id) FROM t", "10")
	d.Run("UPDATE t SET at = NULL")
	d.refuses("verification of public.part failed", url, "--cutover")
	source.Run("SET synchronous_commit = off; UPDATE t SET at = now()")
	d.imports(url, "--cutover")
	d.Want("SELECT tgenabled FROM pg_trigger WHERE tgname = 'audit'", "A")
	d.Want(state, "2|20|11|1200000|;|';|app|b")
	d.Want("SELECT subname FROM pg_subscription")
	source.Want(leftovers)
}
