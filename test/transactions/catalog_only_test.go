package transactions

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const fileOfT = "SELECT relfilenode FROM pg_class WHERE relname = 't'"

// TestSwappedKey changes a table whose primary key was swapped, and compares it with one that has had the new key from the start.
func TestSwappedKey(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	for _, storage := range []string{"datapunk.columnar = off", "datapunk.columnar = on", "datapunk.compressed = on"} {
		n.Run(`CREATE TABLE t (old text PRIMARY KEY, id int NOT NULL, k int, tags int[], body text);
			INSERT INTO t SELECT md5(g::text), g, g % 7, ARRAY[g % 5], CASE g WHEN 9 THEN repeat(md5('x'), 900) END FROM generate_series(1, 1500) g;
			CREATE TABLE model (LIKE t, PRIMARY KEY (id)); INSERT INTO model TABLE t;
			CREATE UNIQUE INDEX t_id ON t (id); CREATE INDEX ON t (k); CREATE INDEX ON t USING gin (tags)`)
		n.Run("ALTER TABLE t SET (" + storage + ")")
		n.Run("VACUUM t")
		file := n.Run(fileOfT)
		n.Run("ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY USING INDEX t_id")
		change := func(statements ...string) {
			for _, sql := range statements {
				n.Run(sql)
				n.Run(strings.ReplaceAll(sql, " t ", " model "))
			}
			for _, query := range []string{"SELECT md5(string_agg(x::text, '' ORDER BY id)) FROM t x", "SELECT count(*), sum(k) FROM t WHERE id > 0",
				"SELECT sum(id) FROM t WHERE k = 3", "SELECT sum(id) FROM t WHERE tags @> '{2}'", "SELECT count(DISTINCT ctid) FROM t WHERE ctid > '(0,0)'"} {
				n.Want(query, n.Run(strings.ReplaceAll(query, " t ", " model ")))
			}
			n.Run("CALL datapunk.check()")
		}
		change("ALTER TABLE t ALTER old DROP NOT NULL", "INSERT INTO t SELECT nullif(md5('1'), md5((g % 2)::text)), g, 3, '{2}' FROM generate_series(1501, 1600) g",
			"UPDATE t SET old = 'same', k = k + 1 WHERE id % 3 = 0", "UPDATE t SET id = id + 1 WHERE id > 1490", "DELETE FROM t WHERE id % 10 = 5")
		change("VACUUM t ", "ALTER TABLE t DROP old", "CREATE INDEX CONCURRENTLY ON t (k, id)",
			"INSERT INTO t (id, k) VALUES (5, 0), (6, 0), (1599, 0) ON CONFLICT (id) DO UPDATE SET k = 3",
			"UPDATE t SET k = -k WHERE ctid = ANY (ARRAY(SELECT ctid FROM t WHERE id % 100 = 1))")
		n.Restart()
		change("UPDATE t SET k = k + 1", "INSERT INTO t VALUES (-1)")
		n.Want(fileOfT, file)
		if strings.Contains(storage, "compressed") {
			n.Run("ALTER TABLE t SET (" + storage + ")")
		} else {
			n.Run("ALTER TABLE t SET (datapunk.organization = key)")
		}
		change("UPDATE t SET id = -id WHERE id = 2")
		n.Want("SELECT id FROM t LIMIT 3", "-2", "-1", "1")
		n.Run("DROP TABLE t, model")
	}
}

func TestSwappedKeyInOtherSessions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t (a int PRIMARY KEY, b int NOT NULL); INSERT INTO t VALUES (2, 20), (1, 10); CREATE UNIQUE INDEX t_b ON t (b)")
	n.Run("SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
	old := n.As("postgres")
	old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	n.Run("BEGIN; ALTER TABLE t DROP CONSTRAINT t_pkey; INSERT INTO t VALUES (1, 0); ROLLBACK")
	n.Fails("INSERT INTO t VALUES (1, 0)", "t_pkey")
	n.Run(`UPDATE t SET a = 3 WHERE a = 2; ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY USING INDEX t_b;
		UPDATE t SET a = 1 WHERE a = 3; UPDATE t SET b = 21 WHERE b = 20; INSERT INTO t VALUES (0, 5); DELETE FROM t WHERE b = 21`)
	old.Want("SELECT a FROM t WHERE b = 20", "2")
	old.Want("UPDATE t SET a = 9 WHERE b = 10 RETURNING *", "9|10")
	old.Run("ROLLBACK")
	n.Want("SELECT substr(data, 17) FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data LIKE 'table%'",
		"UPDATE: old-key: a[integer]:2 new-tuple: a[integer]:3 b[integer]:20", "UPDATE: a[integer]:1 b[integer]:20",
		"UPDATE: old-key: b[integer]:20 new-tuple: a[integer]:1 b[integer]:21", "INSERT: a[integer]:0 b[integer]:5", "DELETE: b[integer]:21")
	n.Want("SELECT b FROM t", "10", "5")
	n.Run("CLUSTER t USING t_b")
	n.Want("SELECT b FROM t", "5", "10")
}

// TestAddedAttribute reads short records from rows, large values, column segments and compressed segments.
func TestAddedAttribute(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	for _, storage := range []string{"datapunk.columnar = off", "datapunk.columnar = on", "datapunk.compressed = on"} {
		n.Run(`CREATE TYPE pair AS (a text); CREATE TABLE t (id int PRIMARY KEY, p pair);
			INSERT INTO t SELECT g, ROW(repeat((g % 2)::text, CASE g WHEN 1 THEN 900000 ELSE 1 END))::pair FROM generate_series(1, 1500) g`)
		n.Run("ALTER TABLE t SET (" + storage + ")")
		n.Run("VACUUM t")
		file, writer := n.Run(fileOfT), n.As("postgres")
		writer.Run("BEGIN; INSERT INTO t VALUES (0, '(0)')")
		n.Run("ALTER TYPE pair ADD ATTRIBUTE b int")
		writer.Run("COMMIT")
		n.Run("INSERT INTO t VALUES (-2, '(0,)'); UPDATE t SET id = -1 WHERE id = 1")
		n.Want("SELECT right(p::text, 3), count(*) FROM t GROUP BY p ORDER BY 2", "1,)|1", "1,)|749", "0,)|752")
		n.Run("CREATE INDEX ON t USING hash (p)")
		n.Run("CALL datapunk.check()")
		n.Want(fileOfT, file)
		n.Run("ALTER TYPE pair ADD ATTRIBUTE c int")
		n.Want("SET LOCAL enable_seqscan = off; SELECT count(*) FROM t WHERE p = '(0,,)'::pair", "752")
		n.Run("DROP TABLE t; DROP TYPE pair")
	}
}

// TestDroppedAttribute reads and writes values with dropped fields in rows, large values, column segments and compressed segments.
func TestDroppedAttribute(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	for _, storage := range []string{"datapunk.columnar = off", "datapunk.columnar = on", "datapunk.compressed = on"} {
		n.Run(`CREATE TYPE triple AS (a text, b text, c text); CREATE TABLE t (id int PRIMARY KEY, p triple);
			INSERT INTO t SELECT g, (repeat('a', CASE g WHEN 1 THEN 900000 ELSE 1 END), 'b', 'c')::triple FROM generate_series(1, 1500) g`)
		n.Run("ALTER TABLE t SET (" + storage + ")")
		n.Run("ALTER TABLE t ADD q triple DEFAULT '(x,y,z)'")
		n.Run("VACUUM ANALYZE t")
		file, writer := n.Run(fileOfT), n.As("postgres")
		writer.Run("BEGIN; INSERT INTO t VALUES (0, '(a,b,c)')")
		n.Fails("SET LOCAL lock_timeout = 1; ALTER TYPE triple DROP ATTRIBUTE a", "55P03")
		writer.Run("COMMIT")
		n.Run("ALTER TYPE triple DROP ATTRIBUTE a, ADD ATTRIBUTE d text")
		n.Run("INSERT INTO t SELECT g, '(b,c,d)', '(y,z,)' FROM generate_series(1501, 3000) g; UPDATE t SET id = -1 WHERE id = 1")
		n.Want(fileOfT, file)
		for _, sql := range []string{"SELECT", "VACUUM t", "CREATE INDEX ON t (((p).d))", "VACUUM FULL t", "ALTER TABLE t SET (" + storage + ")",
			"ALTER TABLE t ALTER id TYPE bigint"} {
			n.Run(sql)
			n.Want("SELECT p, q, count(*) FROM t GROUP BY p, q ORDER BY 3", "(b,c,d)|(y,z,)|1500", "(b,c,)|(y,z,)|1501")
			n.Want("SELECT count(*) FROM t WHERE p = '(b,c,d)'::triple", "1500")
			n.Run("CALL datapunk.check()")
		}
		n.Run("DROP TABLE t; DROP TYPE triple")
	}
}

func TestGlobalIndexStaysUnique(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TYPE pair AS (a int, b int); CREATE TABLE t (part int, p pair) PARTITION BY LIST (part) WITH (datapunk.global_unique = on);
		CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1); CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2);
		CREATE UNIQUE INDEX ON t (p); INSERT INTO t VALUES (1, (1, 1)), (2, (2, 1))`)
	n.Fails("ALTER TYPE pair DROP ATTRIBUTE a", "23505")
	n.Fails("ALTER TABLE t1 ADD UNIQUE USING INDEX t1_p_idx DEFERRABLE", "0A000")
	n.Want("ALTER TYPE pair DROP ATTRIBUTE b; SELECT p FROM t ORDER BY part", "(1)", "(2)")
}

// TestAdoptedDeferrableIndex mixes index entries from before and after a deferrable constraint.
func TestAdoptedDeferrableIndex(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION amcheck")
	for _, storage := range []string{"datapunk.columnar = off", "datapunk.compressed = on"} {
		n.Run(`CREATE TABLE t (id int PRIMARY KEY, k int, v int); INSERT INTO t SELECT g, g FROM generate_series(1, 1500) g;
			CREATE UNIQUE INDEX t_k ON t (k) INCLUDE (v)`)
		n.Run("ALTER TABLE t SET (" + storage + ")")
		const fileOfIndex = "SELECT pg_relation_filenode('t_k')"
		file := n.Run(fileOfIndex)
		n.Run("ALTER TABLE t ADD UNIQUE USING INDEX t_k DEFERRABLE")
		n.Run("UPDATE t SET k = 501 - k WHERE k <= 500; UPDATE t SET v = 1 WHERE k % 3 = 0; DELETE FROM t WHERE k > 1400")
		n.Restart()
		n.Want(fileOfIndex, file)
		for _, sql := range []string{"SELECT", "REINDEX INDEX CONCURRENTLY t_k"} {
			n.Run(sql)
			n.Fails("INSERT INTO t VALUES (0, 1000)", "t_k")
			n.Run("UPDATE t SET id = -id WHERE k BETWEEN 600 AND 700")
			n.Want("SET LOCAL enable_seqscan = off; SELECT count(*), count(v) FROM t WHERE k > 0", "1400|466")
			n.Run("CALL datapunk.check()")
			n.Run("SELECT bt_index_check('t_k', true)")
		}
		n.Run("DROP TABLE t")
	}
	n.Run("CREATE TABLE t (k int); CREATE UNIQUE INDEX t_k ON t (k); CREATE TABLE child (k int REFERENCES t (k))")
	n.Fails("ALTER TABLE t ADD UNIQUE USING INDEX t_k DEFERRABLE", "0A000")
}

// TestRetypedKeys checks the indexes that a type change keeps or rebuilds without a rewrite of their table.
func TestRetypedKeys(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "timezone=UTC")
	n.Run(`CREATE EXTENSION citext; CREATE EXTENSION btree_gist; CREATE EXTENSION btree_gin;
		CREATE TABLE t (at timestamp PRIMARY KEY, mail text UNIQUE, net cidr) WITH (datapunk.columnar = on);
		INSERT INTO t SELECT to_timestamp(g), 'User' || g, '10.0.0.0/8' FROM generate_series(1, 1500) g; CREATE INDEX ON t USING gist (net inet_ops)`)
	for _, method := range []string{"hash", "gist", "gin", "brin"} {
		n.Run("CREATE INDEX ON t USING " + method + " (at)")
	}
	n.Run("VACUUM t")
	file := n.Run(fileOfT)
	n.Run("ALTER TABLE t ALTER at TYPE timestamptz, ALTER mail TYPE citext, ALTER net TYPE inet")
	n.Want(fileOfT, file)
	n.Run("CALL datapunk.check()")
	n.Fails("INSERT INTO t VALUES (now(), 'USER7')", "t_mail_key")
	n.Want("SELECT extract(epoch FROM at)::int FROM t WHERE mail = 'user7' AND net << '0.0.0.0/0'", "7")
}

func TestRestoreTableWithAutomaticPartitions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.history=1h")
	n.Run(`CREATE TABLE trip (id int PRIMARY KEY, day date NOT NULL) PARTITION BY RANGE (day) WITH (datapunk.auto_partition = '1 month', datapunk.global_unique)`)
	n.Run("INSERT INTO trip VALUES (1, '2026-01-01'), (2, '2026-02-01')")
	// Times are resolved to the millisecond, which the moment must share with neither commit.
	moment := n.Run("SELECT pg_sleep(0.002); SELECT clock_timestamp()")
	n.Run("SELECT pg_sleep(0.002); DELETE FROM trip")
	n.Run("CALL datapunk.restore_table('trip', as_of => '" + moment + "', new_name => 'earlier')")
	n.Want("SELECT id FROM earlier ORDER BY 1", "1", "2")
}
