package postgres_fdw_test

import (
	"strings"
	"testing"

	_ "datapunk/feature/security/anon"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const (
	pause      = "SELECT datapunk.pause_pipeline('p');"
	resume     = "SELECT datapunk.resume_pipeline('p');"
	neverFails = "SELECT last_error FROM datapunk.pipelines WHERE last_error IS NOT NULL"
	// unmigrating makes the pipeline one that an earlier release has stored.
	unmigrating = "UPDATE datapunk_pipeline.pipelines SET definition = definition - 'follows_migrations' - 'stop_on_error' - 'stops_by_default', version = version + 1;"
)

func columnsOf(table string) string {
	return "SELECT string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attname) FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped AND attrelid = '" +
		table + "'::regclass"
}

// mirrored expects the foreign table and the target to have the columns and rows of the remote table t, and nothing to have failed.
func mirrored(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
	t.Helper()
	verified(t, n)
	names := far.Run("SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped AND attrelid = 't'::regclass")
	rows := "SELECT count(*), string_agg(r::text, ' ' ORDER BY r::text COLLATE \"C\") FROM (SELECT " + names + " FROM t) r"
	n.Want(rows, far.Run(rows))
	n.Want(columnsOf("src.t"), far.Run(columnsOf("t")))
	n.Want(columnsOf("t")+" AND attname IN (SELECT attname FROM pg_attribute WHERE attrelid = 'src.t'::regclass)", far.Run(columnsOf("t")))
	n.Want(neverFails)
}

var migrations = []struct {
	sql    string
	copies bool
}{
	{sql: `ALTER TABLE t ADD stock int, ADD hidden bool NOT NULL DEFAULT false, ADD "It's" text[] DEFAULT '{"a,b",NULL}', ADD empty text DEFAULT ''; UPDATE t SET stock = 9 WHERE id = 1`},
	{sql: "ALTER TABLE t ALTER s TYPE varchar(20), ALTER n TYPE numeric(12,2); UPDATE t SET s = repeat('x', 20), n = 1e9 WHERE id = 1"},
	{sql: "ALTER TABLE t ALTER s TYPE text, ALTER s DROP NOT NULL; UPDATE t SET s = NULL WHERE id = 2"},
	{sql: "ALTER TABLE t ALTER n DROP NOT NULL; UPDATE t SET n = NULL; UPDATE t SET n = 1; ALTER TABLE t ALTER n SET NOT NULL"},
	{sql: "UPDATE t SET stock = 1; ALTER TABLE t RENAME stock TO amount; UPDATE t SET amount = 2 WHERE id = 1; ALTER TABLE t RENAME id TO k; ALTER TABLE t RENAME k TO id"},
	{sql: "ALTER TABLE t RENAME s TO x; ALTER TABLE t RENAME empty TO s; UPDATE t SET x = 'x' WHERE id = 1; ALTER TABLE t RENAME x TO empty"},
	{sql: "UPDATE t SET hidden = true; ALTER TABLE t DROP hidden; INSERT INTO t (id, n) VALUES (3, 3)"},
	{sql: "ALTER TABLE t ADD a int DEFAULT 1; INSERT INTO t (id, n) VALUES (4, 4); ALTER TABLE t ADD b date DEFAULT '2020-02-03'; ALTER TABLE t RENAME a TO c"},
	{sql: "CREATE TYPE mood AS ENUM ('sad', 'glad'); ALTER TABLE t ADD m mood DEFAULT 'sad'"},
	{sql: "ALTER TYPE mood ADD VALUE 'calm' BEFORE 'glad'; COMMIT; UPDATE t SET m = 'calm' WHERE id = 1"},
	{sql: "ALTER TABLE t ADD hidden int DEFAULT 3"},
	{sql: "ALTER TABLE t ADD r float8 DEFAULT random()", copies: true},
	{sql: "ALTER TABLE t ALTER id TYPE bigint, ALTER n TYPE numeric(14,4); INSERT INTO t (id, n) VALUES (5e9, 1.2345)", copies: true},
	{sql: "ALTER TABLE t ALTER empty TYPE int USING length(empty)", copies: true},
	{sql: "ALTER TABLE t ADD c2 int; UPDATE t SET c2 = c + 1; ALTER TABLE t DROP c; ALTER TABLE t RENAME c2 TO c", copies: true},
	{sql: `ALTER TABLE t ADD "S" int DEFAULT 2, ALTER n TYPE int; UPDATE t SET "S" = 3 WHERE id = 1`, copies: true},
	{sql: "ALTER TABLE t ADD g bigint GENERATED ALWAYS AS (id * 2) STORED", copies: true},
}

func TestMigrations(t *testing.T) {
	testsize.Nightly(t)
	for _, mode := range []string{"running", "paused", "keyless"} {
		t.Run(mode, func(t *testing.T) {
			withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
				far.Run("CREATE TABLE t (id int PRIMARY KEY, s varchar(3) NOT NULL, n numeric(6,2) NOT NULL); INSERT INTO t VALUES (1, 'a', 1), (2, 'b', 2)")
				if mode == "keyless" {
					far.Run("ALTER TABLE t REPLICA IDENTITY FULL, DROP CONSTRAINT t_pkey")
				}
				n.Run(importSource + createMirror)
				verified(t, n)
				for _, m := range migrations {
					t.Log(m.sql)
					if mode == "paused" {
						n.Run(pause)
					}
					far.Run("DELETE FROM t WHERE id = 0; INSERT INTO t (id, n, s) VALUES (0, 0, 'z')")
					far.Run(m.sql)
					far.Run("UPDATE t SET n = n + 1 WHERE id = 0")
					if mode == "paused" {
						n.Run(resume)
					}
					mirrored(t, n, far)
				}
				if mode != "keyless" {
					n.Want("SELECT id FROM t WHERE hidden_dropped ORDER BY 1", "1", "2")
				}
				n.Want("SELECT enum_range(NULL::mood)", "{sad,calm,glad}")
			})
		})
	}
}

func TestKeylessRowsAreReplacedAfterDrop(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int, v text); ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 'a'), (2, 'b'), (2, 'c'), (3, 'd')")
		n.Run(importSource + createMirror)
		verified(t, n)
		far.Run("ALTER TABLE t DROP v; UPDATE t SET id = 4 WHERE id = 2; DELETE FROM t WHERE id = 3")
		mirrored(t, n, far)
		n.Want("TABLE t ORDER BY 1", "1|a", "4|NULL", "4|NULL")
		n.Run("SELECT datapunk.resync_pipeline('p', 't')")
		n.Await("TABLE t ORDER BY 1", "1|NULL", "4|NULL", "4|NULL")
	})
}

func TestMigrationsNeedNoCopy(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run(`CREATE TABLE t (id int PRIMARY KEY, s varchar(3) NOT NULL, n numeric(6,2) NOT NULL); INSERT INTO t VALUES (1, 'a', 1), (2, 'b', 2)`)
		n.Run(importSource + createMirror)
		verified(t, n)
		n.Run("INSERT INTO t VALUES (-1, 'own', 0)") // a copy would delete it
		for _, m := range migrations {
			if !m.copies {
				far.Run(m.sql)
				n.Run("SELECT datapunk.verify_pipeline('p')")
				n.Want("SELECT min(id), $$"+m.sql+"$$ FROM t", "-1|"+m.sql)
			}
		}
		n.Want(neverFails)
	})
}

func TestTablesComeAndGo(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		const states = "SELECT target, state FROM datapunk.pipeline_tables ORDER BY target::text"
		far.Run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE t (id int PRIMARY KEY)")
		n.Run(importSource + createMirror)
		verified(t, n)
		n.Run(pause)
		far.Run("INSERT INTO a VALUES (1); DROP TABLE a; INSERT INTO t VALUES (1)")
		n.Run(resume)
		n.Await(states, "a|suspended", "t|following")
		n.Want("TABLE a", "1")
		far.Run("CREATE TYPE mood AS ENUM ('sad'); CREATE TYPE pair AS (a int); CREATE TABLE scratch AS SELECT 1 AS id, 'sad'::mood AS m, ROW(1)::pair AS p; INSERT INTO t VALUES (2)")
		n.Await(states, "a|suspended", "scratch|suspended", "t|following")
		n.Want("SELECT count(*) FROM datapunk.health h WHERE h::text ~ 'diverged copy in public.(a|scratch) '", "2")
		far.Run("UPDATE scratch SET id = 2")
		mirrored(t, n, far)
		far.Run("ALTER TABLE scratch ADD PRIMARY KEY (id), ADD v int; CREATE TABLE a (id bigint PRIMARY KEY, v int); INSERT INTO a VALUES (5e9, 1)")
		n.Await(states, "a|following", "scratch|following", "t|following")
		far.Run("UPDATE scratch SET v = 1; DROP TABLE a")
		mirrored(t, n, far)
		n.Want("SELECT * FROM a, scratch", "5000000000|1|2|sad|(1)|1")
		n.Want("SELECT datapunk.remove_pipeline_table('p', 'public.a'); SELECT count(diverged) FROM datapunk.pipeline_tables", "0")
		far.Run("CREATE TABLE brief AS SELECT 1 AS id")
		n.Await(states, "brief|suspended", "scratch|following", "t|following")
		far.Run("DROP TABLE brief, scratch")
		n.Await(states, "scratch|suspended", "t|following")
		n.Want("SELECT to_regclass('brief'), to_regclass('src.brief'), count(*) FROM scratch", "NULL|NULL|1")
		n.Want(neverFails)
	})
}

func TestMigrationsBesideLocalObjects(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run(`CREATE TABLE t (id int PRIMARY KEY, s varchar(3), v int); INSERT INTO t VALUES (1, 'a', 1);
			CREATE TABLE child (id int PRIMARY KEY, t int, s varchar(3) NOT NULL)`)
		n.Run(importSource + `CREATE TABLE t (LIKE src.t, PRIMARY KEY (id), own text DEFAULT 'own', w int); CREATE ROLE reader;
			CREATE TABLE child (LIKE src.child, PRIMARY KEY (id), FOREIGN KEY (t) REFERENCES t);
			CREATE VIEW a WITH (security_barrier) AS SELECT id, s, v FROM t; CREATE VIEW b AS TABLE a; GRANT SELECT ON b TO reader; COMMENT ON COLUMN b.s IS 'kept';` + createMirror)
		verified(t, n)
		far.Run(`INSERT INTO child VALUES (1, 2, 'a'); ALTER TABLE child ALTER s TYPE text; ALTER TABLE child RENAME s TO r; INSERT INTO child VALUES (2, 2, 'long');
			ALTER TABLE t ALTER s TYPE varchar(9), ADD w int DEFAULT 7, ADD own int, ADD v2 int; INSERT INTO t VALUES (2, 'long', 2); UPDATE t SET v2 = -v`)
		mirrored(t, n, far)
		far.Run("ALTER TABLE t DROP v; ALTER TABLE t RENAME v2 TO v")
		mirrored(t, n, far)
		n.Want("SELECT id, own_dropped, v_dropped FROM t WHERE id = 1", "1|own|1")
		n.Want("SET ROLE reader; TABLE b ORDER BY 1", "1|a|-1", "2|long|-2")
		n.Want("RESET ROLE; SELECT col_description('b'::regclass, 2), reloptions FROM pg_class WHERE relname = 'a'", "kept|{security_barrier=true}")

		n.Run("CREATE MATERIALIZED VIEW m AS SELECT s FROM t")
		far.Run("ALTER TABLE t ALTER s TYPE text")
		n.AwaitFailure("Drop public.m, and the pipeline continues")
		n.Run("DROP MATERIALIZED VIEW m")
		n.Await("SELECT pg_typeof(s) FROM b LIMIT 1", "text")
	})
}

func TestMigrationsWithTransforms(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, s varchar(3), v int NOT NULL); INSERT INTO t VALUES (1, 'a', 1)")
		n.Run(importSource + `CREATE TABLE star (LIKE src.t, PRIMARY KEY (id)); CREATE TABLE part (id int PRIMARY KEY, name varchar(3), twice int);
			CREATE FOREIGN TABLE again (id int, s varchar(3), v int) SERVER s OPTIONS (table_name 't');
			SELECT datapunk.create_pipeline('p', 'src.t', 'star', 'SELECT * FROM batch WHERE id > 0'),
				datapunk.add_pipeline_table('p', 'again', 'part', 'SELECT id, s AS name, 2 * v AS twice FROM batch')`)
		verified(t, n)
		far.Run("ALTER TABLE t ADD w int DEFAULT 7, ALTER s TYPE text; ALTER TABLE t RENAME s TO r; INSERT INTO t VALUES (2, 'long', 2, 8)")
		verified(t, n)
		n.Want("SELECT * FROM star JOIN part USING (id) ORDER BY 1", "1|a|1|7|a|2", "2|long|2|8|long|4")
		n.Want(neverFails)
		far.Run("ALTER TABLE t DROP v; INSERT INTO t VALUES (3)")
		n.AwaitFailure("another transform with datapunk.alter_pipeline_table")
		n.Run("SELECT datapunk.alter_pipeline_table('p', 'again', 'SELECT id, s AS name FROM batch')")
		n.Await("SELECT count(*) FROM star JOIN part USING (id)", "3")
	})
}

// Each stop is ended by what its hint says.
func TestMigrationRemedies(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, s varchar(3)); INSERT INTO t VALUES (1, 'a')")
		n.Run(importSource + `CREATE TABLE t (LIKE src.t, PRIMARY KEY (id)); CREATE TABLE note (t int REFERENCES t);
			CREATE ROLE o LOGIN; GRANT ALL ON SCHEMA public, src TO o; GRANT ALL ON t, src.t TO o; GRANT USAGE ON FOREIGN SERVER s TO o;
			CREATE USER MAPPING FOR o SERVER s OPTIONS (user 'postgres', password_required 'false');
			SET ROLE o; SELECT datapunk.create_pipeline('p', 'src.t', 't', new_columns => 'refuse'); RESET ROLE`)
		verified(t, n)
		for _, c := range []struct{ remote, hint, remedy string }{
			{"ALTER TABLE t ALTER s TYPE text; UPDATE t SET s = 'long'", "Run ALTER TABLE public.t OWNER TO o,", "ALTER TABLE public.t OWNER TO o"},
			{"ALTER TABLE t RENAME s TO r", "Run ALTER TABLE src.t OWNER TO o,", "ALTER TABLE src.t OWNER TO o"},
			{"ALTER TABLE t ADD a int; UPDATE t SET a = 1", "set new_columns to add", "SELECT datapunk.alter_pipeline('p', new_columns => 'add')"},
			{"ALTER TABLE t ADD b int DEFAULT 2", "with new_columns => ", "SELECT datapunk.alter_pipeline('p', new_columns => 'add')"},
			{"ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, b); INSERT INTO t (id, b) VALUES (1, 3)", "Give the target that key",
				"ALTER TABLE t DROP CONSTRAINT t_pkey CASCADE, ADD PRIMARY KEY (id, b); SELECT datapunk.resync_pipeline('p', 'src.t')"},
		} {
			n.Run("SELECT datapunk.alter_pipeline('p', new_columns => 'refuse')")
			far.Run(c.remote)
			n.AwaitFailure(c.hint)
			n.Run(c.remedy)
			n.Await("SELECT state FROM datapunk.pipelines", "running")
			verified(t, n)
		}
		n.Want(columnsOf("t"), far.Run(columnsOf("t")))
	})
}

func TestPipelineOfEarlierRelease(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, n numeric(6,2) NOT NULL, s text); INSERT INTO t VALUES (1, 1, 'a')")
		n.Run(importSource + createMirror + unmigrating)
		verified(t, n)
		far.Run("ALTER TABLE t ALTER n TYPE numeric(12,2), ALTER n DROP NOT NULL, ADD a int; INSERT INTO t VALUES (2, 1e9, 'b', 1), (3, NULL, 'c', 2)")
		mirrored(t, n, far)
		for _, migration := range []string{"ADD b int DEFAULT 1", "RENAME s TO r", "ALTER id TYPE bigint"} {
			far.Run("ALTER TABLE t " + migration + "; UPDATE t SET a = coalesce(a, 0) + 1")
			mirrored(t, n, far)
		}
		n.Run(pause + "UPDATE t SET n = 0; ALTER TABLE t ALTER n TYPE numeric(11,2); ALTER TABLE src.t ALTER n TYPE numeric(11,2);" + resume) // as if it had passed over that
		far.Run("UPDATE t SET n = 1e9")
		n.Await("SELECT diverged FROM datapunk.pipeline_tables", "a change was rejected")
		n.Run("SELECT datapunk.resync_pipeline('p')")
		verified(t, n)
		if columns := n.Run(columnsOf("t")); !strings.Contains(columns, "id bigint") {
			t.Error(columns)
		}
	})
}

func TestAutomaticCopyKeepsOwnRows(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE same (LIKE t INCLUDING ALL); INSERT INTO t VALUES (1); INSERT INTO same VALUES (1)")
		n.Run(importSource + `CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE same (LIKE t INCLUDING ALL); INSERT INTO t VALUES (-1); INSERT INTO same VALUES (1);` + createMirror)
		n.Await("SELECT count(*) FROM t", "2")
		far.Run("ALTER TABLE same ALTER id TYPE bigint; ALTER TABLE t ALTER id TYPE bigint; INSERT INTO t VALUES (5e9)")
		n.AwaitFailure(`a new copy of "t", which would delete`)
		n.Want("SELECT min(id) FROM t", "-1")
		n.Run("SELECT datapunk.resync_pipeline('p', 'src.t')")
		n.Await("TABLE t ORDER BY 1", "1", "5000000000")
		n.Run("SELECT datapunk.alter_pipeline('p', new_columns => 'quarantine')") // which asks for rejected rows
	})
}

func TestMigratedKeys(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		const key = "SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contype = 'p' AND conrelid = 't'::regclass"
		far.Run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 1)")
		n.Run(importSource + createMirror)
		verified(t, n)
		for _, sql := range []string{
			"ALTER TABLE t ADD wide bigint; UPDATE t SET wide = id",
			"ALTER TABLE t DROP id; ALTER TABLE t RENAME wide TO id; ALTER TABLE t ADD PRIMARY KEY (id); INSERT INTO t VALUES (1, 5e9)",
			"ALTER TABLE t ALTER id TYPE uuid USING md5(id::text)::uuid",
			"ALTER TABLE t ADD k serial, DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (v, k); UPDATE t SET id = md5('')::uuid",
		} {
			far.Run(sql)
			mirrored(t, n, far)
			n.Want(key, far.Run(key))
		}
	})
}

func TestMigrationsOfSharedTables(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, s varchar(3)); CREATE TABLE u (LIKE t INCLUDING ALL); INSERT INTO t VALUES (1, 'a'); INSERT INTO u VALUES (101, 'b')")
		n.Run(importSource + `CREATE TABLE t (LIKE src.t, PRIMARY KEY (id)); CREATE TABLE shards (LIKE t INCLUDING ALL);
			SELECT datapunk.create_pipeline('p', 'src.t', 't'), datapunk.create_pipeline('q', 'src.t', 'shards'),
				datapunk.alter_pipeline_table('q', 'src.t', scope => 'id < 100'), datapunk.add_pipeline_table('q', 'src.u', 'shards', scope => 'id > 100')`)
		n.Await("SELECT count(*) FROM t, shards", "2")
		far.Run("ALTER TABLE t ADD k int DEFAULT 4, ALTER s TYPE text; UPDATE t SET s = 'long'")
		n.Await("SELECT count(*) FROM t, shards r WHERE t.s = 'long' AND r.s = 'long'", "1")
		far.Run("ALTER TABLE t RENAME s TO r; UPDATE t SET r = 'new'; ALTER TABLE u ADD k int DEFAULT 5")
		n.Await("TABLE shards ORDER BY 1", "1|new|4", "101|b|5")
		n.Await("TABLE t", "1|new|4")
		n.Want(neverFails)
	})
}

func TestMigratedDependents(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, s varchar(3), v int, g text GENERATED ALWAYS AS (s || 10 / v) STORED); INSERT INTO t VALUES (1, 'a', 1)")
		n.Run(importSource + createMirror)
		verified(t, n)
		far.Run("ALTER TABLE t DROP g; ALTER TABLE t ALTER s TYPE text; INSERT INTO t VALUES (2, 'long', 0)")
		mirrored(t, n, far)
		n.Want("SELECT g FROM t ORDER BY id", "a10", "NULL")
		far.Run("ALTER TABLE t DROP CONSTRAINT t_pkey; INSERT INTO t VALUES (3); ALTER TABLE t ADD PRIMARY KEY (id)")
		mirrored(t, n, far)

		n.Run(pause + `CREATE EXTENSION anon; SECURITY LABEL FOR anon ON COLUMN t.s IS 'MASKED WITH VALUE $$hidden$$';
			CREATE ROLE reader; GRANT SELECT ON t TO reader; SECURITY LABEL FOR anon ON ROLE reader IS 'MASKED';
			ALTER TABLE t ADD size int GENERATED ALWAYS AS (length(s)) STORED; CREATE POLICY short ON t USING (s < 'b');` + resume)
		far.Run("ALTER TABLE t DROP s, ADD s text DEFAULT 'secret'; INSERT INTO t VALUES (4)")
		n.AwaitFailure("Drop what depends on the column")
		n.Run("DROP POLICY short ON t; ALTER TABLE t DROP size")
		n.Await("SELECT s FROM t WHERE id = 4", "secret")
		n.Want("SET ROLE reader; SELECT DISTINCT s, s_dropped FROM t", "hidden|hidden")
	})
}

// The log has no row of the altered table.
func TestMigrationCommitsWithItsTransaction(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1); CREATE TABLE version (id int PRIMARY KEY)")
		n.Run(importSource + createMirror)
		verified(t, n)
		far.Run("INSERT INTO version VALUES (1)")
		n.Await("SELECT max(id) FROM version", "1")
		far.Run("ALTER TABLE t ALTER v TYPE bigint USING v * 100; INSERT INTO version VALUES (2)")
		n.Await("SELECT max(id) FROM version", "2")
		n.Want("SELECT v FROM t", "100")
	})
}

func TestTableBecomesPartition(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE next (id int PRIMARY KEY)")
		n.Run(importSource + createMirror)
		verified(t, n)
		far.Run("INSERT INTO next VALUES (1); TRUNCATE next; INSERT INTO next VALUES (2); DELETE FROM next")
		n.Await("SELECT records_read FROM datapunk.pipeline_tables WHERE target::text = 'next'", "4")
		far.Run("ALTER TABLE t ATTACH PARTITION next DEFAULT; COMMIT; INSERT INTO t VALUES (3)")
		mirrored(t, n, far)
	})
}

func TestTableDroppedBeforeCopy(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
		n.Run(importSource + createMirror)
		verified(t, n)
		n.Run(pause)
		far.Run("INSERT INTO a VALUES (1); DROP TABLE a; ALTER TABLE t ALTER id TYPE bigint USING id + 1")
		n.Run(resume)
		mirrored(t, n, far)
		n.Want("SELECT id, state FROM a, datapunk.pipeline_tables WHERE target::text = 'a'", "1|suspended")
	})
}

func TestDroppedParent(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		const tables = "CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES parent);"
		far.Run(tables)
		n.Run(importSource + tables + createMirror)
		verified(t, n)
		far.Run("DROP TABLE parent CASCADE")
		n.Await("SELECT target FROM datapunk.pipeline_tables WHERE state = 'suspended'", "parent")
		far.Run("INSERT INTO t VALUES (1, 1)")
		mirrored(t, n, far)
	})
}
