package postgres_fdw_test

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const (
	importSource = "CREATE SCHEMA src; IMPORT FOREIGN SCHEMA public FROM SERVER s INTO src;"
	createMirror = "SELECT datapunk.create_schema_pipeline('p', 'src', 'public');"
)

// verified waits for the pipeline, and expects all its tables to equal their sources.
func verified(t *testing.T, n *nodetest.Node) {
	t.Helper()
	if got, err := n.Try("SELECT * FROM datapunk.verify_pipeline('p') WHERE NOT equal"); got != "" || err != nil {
		t.Fatal(got, err, n.Run("SELECT last_error FROM datapunk.pipelines"))
	}
}

func TestRelatedTables(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run(`CREATE TABLE parent (id int PRIMARY KEY, code text UNIQUE); INSERT INTO parent VALUES (1, 'a'), (2, 'b'), (3, 'c');
			CREATE TABLE child (parent int REFERENCES parent ON UPDATE CASCADE ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED, n int, PRIMARY KEY (parent, n));
			INSERT INTO child VALUES (1, 1), (2, 1), (3, 1)`)
		n.Run(importSource + `CREATE TABLE parent (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, code text UNIQUE, own text);
			CREATE TABLE child (parent int REFERENCES parent ON UPDATE RESTRICT ON DELETE CASCADE, n int, PRIMARY KEY (parent, n));
			CREATE TABLE note (parent int REFERENCES parent ON UPDATE CASCADE ON DELETE CASCADE);` + createMirror +
			"SELECT datapunk.alter_pipeline('p', new_columns => 'add')")
		verified(t, n)
		n.Run("INSERT INTO note VALUES (1), (2); UPDATE parent SET own = code")
		far.Run(`INSERT INTO child VALUES (4, 1); INSERT INTO parent VALUES (4, 'd'); UPDATE parent SET id = 9 WHERE id = 1; DELETE FROM parent WHERE id = 2;
			SET CONSTRAINTS ALL IMMEDIATE; ALTER TABLE child ADD extra text; UPDATE child SET extra = 'x' WHERE parent = 4;
			ALTER TABLE parent ADD extra text; UPDATE parent SET extra = 'y' WHERE id = 4`)
		verified(t, n)
		n.Want("TABLE note", "9")
		n.Want("TABLE child ORDER BY 1, 2", "3|1|NULL", "4|1|x", "9|1|NULL")

		n.Run(`UPDATE parent SET code = upper(code); UPDATE parent SET code = translate(code, 'ACD', 'caz'); INSERT INTO parent OVERRIDING SYSTEM VALUE VALUES (5, 'd')`)
		n.Want("SELECT equal, differences FROM datapunk.verify_pipeline('p', 'parent')", `f|[{"to": "(9)", "from": "(3)", "source_rows": 3, "target_rows": 4}]`)
		n.Run("SELECT datapunk.pause_pipeline('p'), datapunk.resync_pipeline('p', 'parent')")
		far.Run("INSERT INTO parent VALUES (6, 'e'); INSERT INTO child VALUES (6, 1)")
		n.Run("SELECT datapunk.resume_pipeline('p')")
		verified(t, n)
		n.Want("SELECT id, code, own FROM parent ORDER BY 1", "3|c|c", "4|d|NULL", "6|e|NULL", "9|a|a")
		n.Want("TABLE note", "9")
		n.Want("SELECT target, state, records_read, records_loaded FROM datapunk.pipeline_tables", "child|following|8|8", "parent|following|11|11")

		far.Run("ALTER TABLE child DROP CONSTRAINT child_parent_fkey; DELETE FROM parent WHERE id = 3")
		n.AwaitFailure("ALTER TABLE public.child DROP CONSTRAINT child_parent_fkey")
		n.Run("ALTER TABLE child DROP CONSTRAINT child_parent_fkey; SELECT datapunk.resume_pipeline('p')")
		verified(t, n)
	})
}

func TestTransformedKeys(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, tags text[]); INSERT INTO t VALUES (1, '{a,b}'), (2, '{a}'), (3, '{c}'), (4, '{d}')")
		n.Run(importSource + `CREATE TABLE shifted (id int PRIMARY KEY, tag text); INSERT INTO shifted VALUES (1, 'own'), (2, 'own');
			CREATE TABLE tags (item bigint, tag text, PRIMARY KEY (item, tag)); CREATE TABLE hidden (id int PRIMARY KEY);
			CREATE FOREIGN TABLE again (id int, tags text[]) SERVER s OPTIONS (table_name 't');
			SELECT datapunk.create_pipeline('p', 'src.t', 'shifted', $$SELECT id + 100 AS id, tags[1] AS tag FROM batch WHERE tags <> '{}'$$);
			SELECT datapunk.add_pipeline_table('p', 'again', 'tags', 'SELECT b.id AS item, tag FROM batch b, unnest(tags) tag')`)
		n.Fails("SELECT datapunk.verify_pipeline('p')", "cannot tell which rows")
		far.Run("UPDATE t SET tags = '{b,e}' WHERE id = 1; DELETE FROM t WHERE id = 2; UPDATE t SET id = 5 WHERE id = 3; UPDATE t SET tags = '{}' WHERE id = 4")
		n.Await("TABLE tags ORDER BY 1, 2", "1|b", "1|e", "5|c")
		n.Want("TABLE shifted ORDER BY 1", "1|own", "2|own", "101|b", "105|c")
		n.Want("SELECT records_read, records_filtered FROM datapunk.pipeline_tables", "8|1", "8|1")
		far.Run("TRUNCATE t; INSERT INTO t VALUES (1, '{f}')")
		n.AwaitFailure("cannot tell which rows")
		n.Run("SELECT datapunk.alter_pipeline_table('p', 'src.t', scope => 'id > 100')")
		verified(t, n)
		n.Want("TABLE shifted ORDER BY 1", "1|own", "2|own", "101|f")

		n.Run(`SELECT datapunk.remove_pipeline_table('p', 'src.t');
			SELECT datapunk.add_pipeline_table('p', 'src.t', 'hidden', 'SELECT * FROM (SELECT -id AS id FROM batch) q', 'true')`)
		n.AwaitFailure("needs the primary key of its source")
		far.Run("ALTER TABLE t REPLICA IDENTITY FULL")
		n.Await("TABLE hidden", "-1")
		far.Run("UPDATE t SET id = 2; INSERT INTO t VALUES (3); DELETE FROM t WHERE id = 3")
		verified(t, n)
		n.Want("TABLE hidden", "-2")
	})
}

func TestKeylessAndNewTables(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		const tables = "CREATE TABLE bag (n numeric, j json, c char(3)); CREATE TABLE nullable (n int UNIQUE, v int);"
		far.Run(tables + `ALTER TABLE bag REPLICA IDENTITY FULL; ALTER TABLE nullable REPLICA IDENTITY FULL;
			INSERT INTO bag VALUES (1, '{}', 'a'), (1, '{}', 'a'), (1.0, '{}', 'a'), (NULL, NULL, NULL); INSERT INTO nullable VALUES (1, 0), (NULL, 0), (NULL, 0)`)
		n.Run(importSource + tables + createMirror)
		verified(t, n)
		far.Run(`UPDATE bag SET n = n + 1; UPDATE bag SET n = n + 1; DELETE FROM bag WHERE ctid = (SELECT ctid FROM bag WHERE n::text = '3' LIMIT 1);
			UPDATE nullable SET v = 1; DELETE FROM nullable WHERE n = 1; INSERT INTO nullable VALUES (1, 2); CREATE TABLE "New" AS SELECT 1 AS id; ALTER TABLE "New" ADD PRIMARY KEY (id)`)
		n.Await(`TABLE "New"`, "1")
		verified(t, n)
		n.Want("SELECT n::text FROM bag ORDER BY 1", "3", "3.0", "NULL")
		far.Run("CREATE TABLE unusable (id int)")
		n.Await("SELECT state FROM datapunk.pipeline_tables WHERE target::text = 'unusable'", "suspended")
		n.Run("SELECT datapunk.remove_pipeline_table('p', 'unusable'); DELETE FROM bag")
		far.Run("UPDATE bag SET c = 'b'")
		n.AwaitFailure("lacks a row of bag")
		n.Run("SELECT datapunk.resync_pipeline('p', 'bag')")
		verified(t, n)
		n.Run("SELECT datapunk.remove_pipeline_table('p', 'bag'), datapunk.add_pipeline_table('p', 'src.bag', 'bag')")
		verified(t, n)

		n.Fails("DROP TABLE bag", "pipeline p depends")
		n.Want("DROP TABLE bag CASCADE; SELECT pipeline FROM datapunk_pipeline.tables UNION SELECT pipeline FROM datapunk_pipeline.table_states")
		far.Await("SELECT slot_name FROM pg_replication_slots")
	})
}

func TestDrift(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run(`CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY LIST (id); CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1);
			CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2); INSERT INTO t VALUES (1, 1), (2, 2); CREATE TABLE other (id serial PRIMARY KEY)`)
		n.Run(importSource + "SELECT datapunk.create_schema_pipeline('p', 'src', 'public', 'ignore'), datapunk.alter_pipeline('p', new_columns => 'add')")
		verified(t, n)
		for _, c := range []struct{ remote, local, failure string }{
			{remote: "VACUUM FULL t"},
			{remote: "TRUNCATE t; INSERT INTO t VALUES (1, 1), (2, 2)"},
			{remote: "CREATE TABLE t3 PARTITION OF t FOR VALUES IN (3); CREATE INDEX ON t (v)"},
			{remote: "CREATE TABLE t5 PARTITION OF t FOR VALUES IN (5); INSERT INTO t VALUES (5)"},
			{remote: "UPDATE t SET id = 3 WHERE id = 2; ALTER TABLE t ADD w int; UPDATE t SET w = 1"},
			{remote: "TRUNCATE t1", failure: "t1 was truncated"},
			{remote: "ALTER TABLE t DETACH PARTITION t3", failure: "t3 was detached"},
			{remote: "ALTER TABLE t ATTACH PARTITION t3 FOR VALUES IN (3)", failure: "t3 was attached"},
			{remote: "CREATE TABLE t4 PARTITION OF t FOR VALUES IN (4); COMMIT; INSERT INTO t VALUES (4); COMMIT; DROP TABLE t4", failure: "t4 was detached or dropped"},
			{remote: "ALTER TABLE t ADD x int DEFAULT 7"},
			{remote: "ALTER TABLE t ALTER v TYPE int USING v * 2"},
			{remote: "ALTER TABLE t RENAME w TO y"},
			{remote: "ALTER TABLE t DROP v, ADD v int"},
			{remote: "UPDATE t SET v = 5", local: "ALTER TABLE t DROP v; SELECT datapunk.alter_pipeline('p', new_columns => 'refuse')", failure: `new column "v"`},
			{remote: "UPDATE t SET v = 6", local: "ALTER TABLE t ADD v int", failure: "values of earlier rows"},
		} {
			t.Log(c.remote)
			n.Run("SELECT datapunk.pause_pipeline('p')")
			far.Run(c.remote)
			far.Run("INSERT INTO other DEFAULT VALUES")
			if n.Run(c.local + "; SELECT datapunk.resume_pipeline('p')"); c.failure != "" {
				n.AwaitFailure(c.failure)
				n.Run("SELECT datapunk.resync_pipeline('p', 't')")
			}
			verified(t, n)
		}
	})
}
