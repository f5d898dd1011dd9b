package sqlcheck_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const checkedSchema = `
	CREATE TABLE a (id int PRIMARY KEY, v int, s varchar(10)); CREATE INDEX a_v ON a (v); INSERT INTO a VALUES (1, 1, 'x'), (2, 2, 'y');
	CREATE TABLE b (id serial, a int); INSERT INTO b (a) VALUES (1);
	CREATE TABLE parent (id int NOT NULL, a int) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parent DEFAULT;
	CREATE VIEW positive AS SELECT id, a FROM b WHERE a > 0; CREATE MATERIALIZED VIEW m AS SELECT id FROM a; CREATE ROLE plain LOGIN;
	CREATE FUNCTION loud() RETURNS int STABLE LANGUAGE plpgsql AS $$BEGIN RAISE 'called'; END$$`

func checkSQL(columns, script string) string {
	return "SELECT " + columns + " FROM datapunk.check_sql($script$" + script + "$script$)"
}

func TestCheckSQL(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(checkedSchema)
	directory := t.TempDir()
	holder := n.As("postgres")
	holder.Run("BEGIN; LOCK a, b, parent")
	for script, want := range map[string]string{
		"; -- nothing": "",
		"SELEC (1; SELECT z FROM a; SELECT s + 1 FROM a; SELECT 'x'::int":                                                                       "1syntax 2name 3type 4type",
		"PREPARE q AS SELECT $1, $2; EXECUTE q (pg_reload_conf(), pg_sleep(99)); SELECT FROM a WHERE s = pg_stat_get_last_vacuum_time(1)::text": "",
		"CREATE TABLE c PARTITION OF parent FOR VALUES IN (pg_reload_conf()::int)":                                                              "1unchecked",
		"SELECT 'open": "1syntax",
		"SELECT loud(), nextval('b_id_seq'), pg_sleep(99) FROM a WHERE id = $1":                                                      "",
		"EXPLAIN DELETE FROM a; EXPLAIN ANALYZE DELETE FROM a; EXPLAIN (ANALYZE off) DELETE FROM a":                                  "2missing_where",
		"DELETE FROM positive; WITH w AS (UPDATE a SET v = 1) SELECT; DELETE FROM a WHERE true":                                      "1missing_where 2missing_where",
		"SELECT FROM a, b; SELECT (SELECT 1 FROM a JOIN b ON a.id = a.v); UPDATE a SET v = 1 FROM b WHERE v = 2":                     "1cross_join 2cross_join 3cross_join",
		"SELECT FROM a CROSS JOIN b; SELECT FROM a, b WHERE a.id = 1; SELECT FROM a, (SELECT max(a) FROM b) x":                       "",
		"SELECT FROM a JOIN b USING (id) JOIN m USING (id), LATERAL (SELECT * FROM part WHERE a = v) x, unnest('{1}'::int[])":        "",
		"CREATE TABLE c AS SELECT loud() AS x; CREATE INDEX CONCURRENTLY ON c (x); SELECT x FROM c; DROP TABLE c; TABLE c":           "5name",
		"BEGIN; CREATE TABLE c (); TABLE z; TABLE c; CREATE INDEX CONCURRENTLY ON a (v); ROLLBACK; TABLE c":                          "3name 5invalid 7name",
		"CREATE SCHEMA s; SET search_path = s; CREATE EXTENSION citext; SELECT 'a'::citext; TABLE a":                                 "5name",
		"SET ROLE plain; TABLE a; DROP TABLE b; COPY a TO STDOUT":                                                                    "2privilege 3privilege 4privilege",
		"ALTER TABLE a ADD x int NOT NULL DEFAULT loud(); ALTER TABLE a ADD y int NOT NULL, DROP s":                                  "1lock 2lock 2data_loss 2not_null",
		"CREATE INDEX CONCURRENTLY ON a (v); VACUUM ANALYZE b; TRUNCATE b":                                                           "1lock 1scan 2lock 2scan 3lock 3data_loss",
		"ALTER TABLE a ADD CHECK (v > 0) NOT VALID; ALTER TABLE b ADD FOREIGN KEY (a) REFERENCES a":                                  "1lock 2lock 2scan 2lock 2scan",
		"CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; END; SELECT f()":                             "",
		"CREATE PROCEDURE p() LANGUAGE plpgsql AS 'BEGIN PERFORM x FROM c; PERFORM y FROM c; END'; CREATE TABLE c (x int); CALL p()": "1plpgsql 3unchecked",
		"DO 'BEGIN DELETE FROM z; END'; ALTER SYSTEM SET work_mem = 99; EXPLAIN ANALYZE DELETE FROM a":                               "1unchecked 1plpgsql 2unchecked 3missing_where",
		"COPY a TO '" + directory + "/a'; DROP TABLE IF EXISTS z":                                                                    "2notice",
	} {
		n.Want(checkSQL("coalesce(string_agg(statement || rule, ' '), '')", script), want)
	}
	holder.Run("ROLLBACK")
	n.Want("SELECT count(*), nextval('b_id_seq'), to_regclass('c'), current_user, current_schema FROM a", "2|2|NULL|postgres|public")
	if files, _ := filepath.Glob(directory + "/*"); files != nil {
		t.Errorf("COPY has written %v", files)
	}
	n.Want(checkSQL("statement, position, level, sqlstate", "SELECT 'é'; /**/ SELECT z"), "2|25|error|42703")
	n.As("plain").Want(checkSQL("rule", "SET ROLE postgres; RESET SESSION AUTHORIZATION; TABLE a"), "privilege", "privilege")
	n.Want("BEGIN; CREATE TEMP TABLE mine (); SET TRANSACTION READ ONLY;"+checkSQL("rule", "BEGIN; TABLE mine; DROP TABLE mine; COMMIT"), "lock", "data_loss")
	n.Run("TABLE mine; ROLLBACK")
	t.Run("AgreesWithExecution", func(t *testing.T) { compareWithExecution(nodetest.Connect(t, n.URL("postgres", "postgres"))) })
}

// compareWithExecution checks the predicted locks against pg_locks, and the predicted rewrites against relfilenode.
func compareWithExecution(c *nodetest.Conn) {
	const tables = "a|b|parent|part|m|positive"
	c.Run("CREATE TEMP TABLE old AS SELECT oid, relname, relfilenode FROM pg_class WHERE relname ~ '^(" + tables + ")$'")
	for statement := range strings.Lines(`ALTER TABLE a ADD x int DEFAULT 1
		ALTER TABLE a ADD x float DEFAULT random()
		ALTER TABLE a ALTER v TYPE bigint
		ALTER TABLE a ALTER s TYPE varchar(20)
		ALTER TABLE a ALTER s TYPE varchar(5)
		ALTER TABLE a ALTER v SET NOT NULL
		ALTER TABLE a ALTER v SET STATISTICS 5
		ALTER TABLE a DROP CONSTRAINT a_pkey
		ALTER TABLE b ADD PRIMARY KEY (id)
		ALTER TABLE b ADD FOREIGN KEY (a) REFERENCES a
		ALTER TABLE parent ATTACH PARTITION b FOR VALUES IN (1)
		ALTER TABLE parent ALTER a TYPE text
		CREATE INDEX ON parent (a)
		DROP INDEX a_v
		DROP TABLE b CASCADE
		REINDEX TABLE a
		CLUSTER a USING a_v
		REFRESH MATERIALIZED VIEW m
		LOCK positive IN SHARE MODE`) {
		predicted := c.Run(checkSQL("message", "BEGIN;"+statement) + ` WHERE level = 'error' OR rule IN ('lock', 'rewrite') AND message ~ '\.(` + tables + `)\M' ORDER BY 1`)
		c.Want("BEGIN;"+statement+`;
			(SELECT DISTINCT ON (relname) format('takes %s on public.%s', mode, relname::text COLLATE "default") FROM pg_locks JOIN old ON oid = relation
				WHERE pid = pg_backend_pid() ORDER BY relname, array_position(
					'{AccessShare,RowShare,RowExclusive,ShareUpdateExclusive,Share,ShareRowExclusive,Exclusive,AccessExclusive}', left(mode, -4)) DESC)
			UNION SELECT format('rewrites public.%s and its indexes', o.relname) FROM old o JOIN pg_class c USING (oid) WHERE c.relfilenode <> o.relfilenode
			ORDER BY 1`, predicted)
		c.Run("ROLLBACK")
	}
}

func TestStatementGuards(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testStatementGuards)
}

func testStatementGuards(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(checkedSchema + `; ALTER TABLE b ADD FOREIGN KEY (a) REFERENCES a ON DELETE CASCADE; CREATE UNIQUE INDEX ON m (id);
		INSERT INTO a SELECT g, g FROM generate_series(3, 3000) g; ANALYZE a; GRANT ALL ON a, b TO plain;
		ALTER TABLE b ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON b USING (a > 0);
		CREATE RULE r AS ON UPDATE TO b WHERE old.a < 0 DO INSTEAD NOTHING; ALTER ROLE plain SET datapunk.max_plan_cost = 5000`)
	n.Run("PREPARE q AS DELETE FROM part; EXECUTE q; SET datapunk.safe_updates = on")
	for _, sql := range []string{"UPDATE a SET v = 1", "EXECUTE q", "DELETE FROM positive", "UPDATE b SET a = 1", "WITH w AS (DELETE FROM a) SELECT",
		"EXPLAIN ANALYZE DELETE FROM a", "DO 'BEGIN DELETE FROM a; END'", "COPY (DELETE FROM a RETURNING id) TO STDOUT", "SET ROLE plain; DELETE FROM b",
		"CREATE PROCEDURE p() BEGIN ATOMIC DELETE FROM positive; END; CALL p()",
		`CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN DELETE FROM part; RETURN old; END';
			CREATE TRIGGER t BEFORE DELETE ON b FOR EACH ROW EXECUTE FUNCTION f(); DELETE FROM a WHERE id = 1`} {
		n.Fails(sql, "requires a WHERE clause")
	}
	n.Run(`EXPLAIN DELETE FROM a; DELETE FROM a WHERE id = 1; UPDATE a SET s = '' WHERE true; REFRESH MATERIALIZED VIEW CONCURRENTLY m;
		INSERT INTO a VALUES (2) ON CONFLICT (id) DO UPDATE SET v = 2; DELETE FROM positive WHERE true;
		BEGIN; DECLARE c CURSOR FOR SELECT FROM a FOR UPDATE; FETCH c; DELETE FROM a WHERE CURRENT OF c; COMMIT`)

	const costly = "SELECT count(*) FROM a x, a y WHERE x.v + y.v = 7"
	n.As("plain").Run("ALTER ROLE plain RESET ALL")
	plain := n.As("plain")
	for _, form := range []string{"%s", "EXPLAIN ANALYZE %s", "SELECT (%s)", "WITH w AS MATERIALIZED (%s) TABLE w", "CREATE TEMP TABLE c AS %s",
		"WITH w AS (INSERT INTO b (id) %s) SELECT", "SELECT 1 FROM a WHERE id = (%s)", "UPDATE a SET v = (%s) WHERE id = 5", "SET enable_nestloop = off; %s",
		"SELECT query_to_xml('%s', true, true, '')", "SET cpu_tuple_cost = 0; SET cpu_operator_cost = 0; SET seq_page_cost = 0; %s"} {
		plain.Fails(fmt.Sprintf(form, costly), "exceeds datapunk.max_plan_cost (5000)")
	}
	const correlated = "SELECT (SELECT count(*) FROM a y WHERE x.v + y.v = 7) FROM a x"
	plain.Fails(correlated, "53400")
	plain.Run(correlated + " LIMIT 2")
	plain.Fails("SELECT max((SELECT count(*) FROM a y WHERE x.v + y.v = 7)) FROM a x", "53400")
	plain.Fails("SELECT id FROM a x ORDER BY (SELECT count(*) FROM a y WHERE x.v + y.v = 7) LIMIT 1", "53400")
	plain.Fails("SET datapunk.max_plan_cost = 0", "42501")
	plain.Run("EXPLAIN " + costly + "; SET enable_seqscan = off; SET enable_sort = off; TABLE b; SELECT * FROM a WHERE s = '' LIMIT 7; TABLE a ORDER BY s")

	n.Run("CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO plain; ALTER ROLE plain SET datapunk.safe_updates = on")
	plain.Run("SELECT cron.schedule('1 second', 'DELETE FROM a'), cron.schedule('1 second', '" + costly + "')")
	n.Await("SELECT count(DISTINCT jobid) FROM cron.job_run_details WHERE return_message ~ 'WHERE clause|max_plan_cost'", "2")
}

func TestPLpgSQLCheckDifferences(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION plpgsql_check; CREATE FUNCTION f(q text) RETURNS int LANGUAGE plpgsql AS $$DECLARE r record; BEGIN
		CREATE TEMP TABLE one (); DROP TABLE one; CREATE TEMP TABLE one (a int);
		CREATE TEMP TABLE two AS SELECT a, q AS b FROM one; EXECUTE q INTO r; PERFORM r.x; RETURN b + 1 FROM two; END$$`)
	n.Want("SELECT message, to_regclass('one') FROM plpgsql_check_function_tb('f', without_warnings => true)", "operator does not exist: text + integer|NULL")
	for _, sql := range []string{"SELECT plpgsql_profiler_function_tb('f')", "SELECT plpgsql_coverage_branches('f')", "SET plpgsql_check.tracer = on"} {
		n.Fails(sql, "0A000")
	}
}
