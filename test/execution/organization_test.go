package execution

import (
	"os/exec"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const byInsertion = "datapunk.default_organization=insertion"

func wantOrder(c *nodetest.Conn, table, want string) {
	c.Want("SELECT string_agg(id::text, ' ') FROM "+table, want)
}

func TestOrganizationConversion(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, v text); CREATE INDEX ON t (length(v)); CREATE TABLE child (t int REFERENCES t ON UPDATE CASCADE);
		INSERT INTO t SELECT generate_series(100, 5000); DELETE FROM t;
		INSERT INTO t SELECT g, repeat('x', 20000) FROM unnest('{3,1,2}'::int[]) g; INSERT INTO child VALUES (1);
		CREATE MATERIALIZED VIEW total WITH (datapunk.incremental) AS SELECT sum(id) FROM t; CREATE EXTENSION amcheck`)
	old := n.As("postgres")
	old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	n.Run("BEGIN; ALTER TABLE t SET (datapunk.organization = insertion); ROLLBACK")
	wantOrder(n.Conn, "t", "1 2 3")
	n.Run("ALTER TABLE t SET (datapunk.organization = insertion)")
	n.Run("INSERT INTO t VALUES (0); UPDATE t SET id = 7 WHERE id = 1")
	old.Want("SELECT length(v) FROM t WHERE id = 1", "20000")
	old.Run("COMMIT")
	n.Restart()
	wantOrder(n.Conn, "t", "3 7 2 0")
	n.Fails("INSERT INTO t VALUES (2)", "t_pkey")
	n.Want("INSERT INTO t VALUES (2) ON CONFLICT (id) DO UPDATE SET v = t.v || 'y' RETURNING length(v)", "20001")
	n.Want("SELECT * FROM child, total", "7|12")
	n.Run("SELECT bt_index_check('t_pkey', true); ALTER TABLE t RESET (datapunk.organization)")
	wantOrder(n.Conn, "t", "0 2 3 7")
	n.Fails("DELETE FROM t", "child_t_fkey")
	n.Run("ALTER TABLE t SET (datapunk.organization = insertion)")
	wantOrder(n.Conn, "t", "3 7 2 0")
	n.Fails("ALTER TABLE t SET (datapunk.organization = heap)", "22023")
	n.Fails("ALTER MATERIALIZED VIEW total SET (datapunk.organization = key)", "0A000")
}

func TestOrganizationOfLaterKey(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, byInsertion)
	n.Run("CREATE TABLE t (id int); INSERT INTO t VALUES (2), (1), (NULL); CREATE UNIQUE INDEX i ON t (id)")
	n.Fails("ALTER TABLE t ADD PRIMARY KEY USING INDEX i", "contains null values")
	n.Run("DELETE FROM t WHERE id IS NULL; ALTER TABLE t ADD PRIMARY KEY USING INDEX i")
	wantOrder(n.Conn, "t", "2 1")
	n.Run("CLUSTER t USING i")
	wantOrder(n.Conn, "t", "1 2")
}

func TestOrganizationOfPartitions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE p (id int PRIMARY KEY, k int) PARTITION BY LIST (k) WITH (datapunk.organization = insertion, datapunk.global_unique);
		CREATE TABLE a PARTITION OF p FOR VALUES IN (1); CREATE TABLE b PARTITION OF p FOR VALUES IN (2) WITH (datapunk.organization = key);
		INSERT INTO p VALUES (2, 1), (1, 1), (4, 2), (3, 2)`)
	wantOrder(n.Conn, "p", "2 1 3 4")
	n.Fails("INSERT INTO p VALUES (1, 2)", "23505")
	n.Fails("INSERT INTO p VALUES (3, 1)", "23505")
	n.Run("SET enable_seqscan = off")
	n.Want("SELECT * FROM p WHERE id IN (1, 4) ORDER BY id", "1|1", "4|2")
	n.Run("RESET ALL; ALTER TABLE p SET (datapunk.organization = insertion)")
	wantOrder(n.Conn, "p", "2 1 4 3")
	n.Run("ALTER TABLE p SET (datapunk.organization = key)")
	wantOrder(n.Conn, "p", "1 2 3 4")
}

func TestOrganizationKeepsKeySemantics(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, byInsertion)
	n.Run("CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE); CREATE TABLE child (id int REFERENCES t, u int REFERENCES t (u)); INSERT INTO t VALUES (1, 1)")
	for _, column := range []string{"id", "u"} {
		n.Run("BEGIN; INSERT INTO child (" + column + ") VALUES (1)")
		other := n.As("postgres")
		other.Fails("SELECT FROM t FOR UPDATE NOWAIT", "55P03")
		other.Want("SELECT id FROM t FOR NO KEY UPDATE NOWAIT", "1")
		n.Run("ROLLBACK")
	}
	n.Run("SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
	n.Run("UPDATE t SET u = 5; UPDATE t SET id = 2; DELETE FROM t")
	n.Want("SELECT substr(data, 17) FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data LIKE 'table%'", "UPDATE: id[integer]:1 u[integer]:5",
		"UPDATE: old-key: id[integer]:1 new-tuple: id[integer]:2 u[integer]:5", "DELETE: id[integer]:2")
}

func TestOrganizationInCatalog(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.history=1h")
	n.Run(`CREATE TABLE before (id int PRIMARY KEY); ALTER DATABASE postgres SET ` + byInsertion)
	c := n.As("postgres")
	c.Run(`CREATE TABLE implied (id int PRIMARY KEY); CREATE TABLE named (id int PRIMARY KEY) WITH (datapunk.organization = insertion);
		INSERT INTO implied VALUES (2), (1); CREATE EXTENSION pgmq; SELECT pgmq.create('jobs')`)
	const shown = "SELECT relname FROM pg_class WHERE 'datapunk.organization=insertion' = ANY (reloptions) ORDER BY 1"
	c.Want(shown, "named")
	c.Run("SET datapunk.show_organization = always")
	c.Want(shown, "implied", "named")
	c.Want("SELECT reloptions FROM pg_class WHERE relname = 'before'", "{datapunk.organization=key}")
	c.Run("SET datapunk.show_organization = never")
	c.Want(shown)
	n.Run("DROP TABLE implied")
	n.Run("CALL datapunk.undrop('implied')")
	wantOrder(n.Conn, "implied", "2 1")
}

func TestOrganizationInDump(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	nodetest.Need(t, "pg_dump", "psql")
	from, to := nodetest.Start(t, byInsertion), nodetest.Start(t)
	from.Run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (2), (1); ANALYZE t")
	dump, err := exec.Command("pg_dump", from.URL("postgres", "postgres")).Output()
	nodetest.Must(t, err)
	restore := exec.Command("psql", "-Xq", "-v", "ON_ERROR_STOP=1", to.URL("postgres", "postgres"))
	restore.Stdin = strings.NewReader(string(dump))
	nodetest.Must(t, restore.Run())
	wantOrder(to.Conn, "t", "2 1")
}

func TestOrganizationAdvice(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	for table, key := range map[string]string{"random": "md5(g::text)", "ascending": "lpad(g::text, 32, '0')"} {
		n.Run("CREATE TABLE " + table + " (id uuid PRIMARY KEY, created timestamptz); CREATE INDEX ON " + table + " (created);" +
			"INSERT INTO " + table + " SELECT " + key + "::uuid, to_timestamp(g) FROM generate_series(1, 11000) g; ANALYZE " + table)
	}
	n.Want("SELECT kind, name FROM datapunk.index_advice", "random_key|random_pkey")
	n.Run(n.Run("SELECT ddl FROM datapunk.index_advice"))
	n.Want("SELECT kind FROM datapunk.index_advice")
}
