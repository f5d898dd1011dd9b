package autoindex_test

import (
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

func TestIndexAdvice(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testIndexAdvice)
}

func testIndexAdvice(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE plain LOGIN; CREATE EXTENSION pg_cron;
		CREATE TABLE t (id int PRIMARY KEY, a int, b text, c int, d int, e int);
		CREATE INDEX of_key ON t (id); CREATE INDEX a ON t (a); CREATE INDEX ab ON t (a, b); CREATE INDEX "AB" ON t (a, b);
		CREATE INDEX pattern ON t (a, b text_pattern_ops); CREATE INDEX partial ON t (a) WHERE c > 0; CREATE INDEX incl ON t (a) INCLUDE (c);
		CREATE UNIQUE INDEX referenced ON t (c); CREATE UNIQUE INDEX d ON t (d); CREATE UNIQUE INDEX de ON t (d, e);
		CREATE TABLE p (k int, "T" int REFERENCES t, c int REFERENCES t (c)) PARTITION BY LIST (k); CREATE TABLE p1 PARTITION OF p DEFAULT;
		ALTER TABLE t ADD UNIQUE (c); CREATE INDEX pc ON p (c) WHERE c IS NOT NULL;
		CREATE INDEX few ON p ("T") WHERE c > 0; CREATE INDEX pk ON p (k)`)
	const advice = "SELECT kind, string_agg(name, ' ' ORDER BY lower(name)) FROM datapunk.index_advice GROUP BY 1 ORDER BY 1"
	n.Want(advice, "covered|a", "duplicate|AB of_key", "unindexed_foreign_key|p_T_fkey")
	n.As("plain").Want(advice)
	for ddl := range strings.Lines(n.Run("SELECT ddl FROM datapunk.index_advice ORDER BY size_bytes")) {
		n.Run(ddl)
	}
	n.Want(advice)
	n.Run("SET datapunk.unused_index_age = 0; SET enable_seqscan = off; SELECT FROM p WHERE k = 1")
	n.Await(advice, "unused|ab incl partial pattern")
}

// Index entries end with the primary key, so an index on (room) has an order that one on (room, sender) lacks.
func TestIndexAdviceReplans(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	for _, table := range []string{"latest", "counted"} {
		n.Run(strings.ReplaceAll(`CREATE TABLE # (id int PRIMARY KEY, room int, sender text); INSERT INTO # SELECT g, g / 500, md5(g::text) FROM generate_series(1, 8000) g;
			CREATE INDEX ON # (room); CREATE INDEX ON # (room, sender); ANALYZE #`, "#", table))
	}
	const advice = "SELECT name FROM datapunk.index_advice ORDER BY 1"
	n.Want(advice, "counted_room_idx", "latest_room_idx")
	n.Run("SELECT * FROM latest WHERE room = 0 ORDER BY id DESC LIMIT 20")
	n.Run("SELECT count(*) FROM counted WHERE room = 0")
	n.Await(advice, "counted_room_idx")
}

func TestIndexAdviceKeepsIndexOfFallback(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.auto_index=recommend", "datapunk.unused_index_age=0")
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, room int, body text) WITH (datapunk.columnar = off);
		INSERT INTO t SELECT g, g % 20, md5(g::text) FROM generate_series(1, 20000) g; CREATE INDEX ON t (room, body); CREATE INDEX ON t (body); ANALYZE t`)
	const latest = "SELECT * FROM t WHERE room = 7 ORDER BY id DESC LIMIT 1"
	n.Explains(latest, "Backward using t_pkey")
	n.Run(latest)
	n.Want("SELECT name FROM datapunk.index_advice", "t_body_idx")
}

func TestIndexUsedOnFollower(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testIndexUsedOnFollower)
}

func testIndexUsedOnFollower(t *testing.T) {
	a, _, c := servertest.StartCluster(t, map[string]string{"datapunk.unused_index_age": "0", "enable_seqscan": "off"},
		"CREATE TABLE t (x int, y int); CREATE INDEX x ON t (x); CREATE INDEX y ON t (y)")
	db := a.Writer()
	c.Reader().Do("SELECT FROM t WHERE x = 1")
	db.Await("SELECT name, reason ~ '3 nodes' FROM datapunk.index_advice", "y|t")
	c.Stop()
	db.Await("SELECT count(*) FROM datapunk.index_advice", "0")
}

func TestAutotune(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAutotune)
}

func testAutotune(t *testing.T) {
	n := nodetest.Start(t)
	for _, setting := range []string{"work_mem = 64", "autovacuum = off", "enable_hashjoin = off", "max_connections = 1", "datapunk.memory = '900TB'"} {
		n.Run("ALTER SYSTEM SET " + setting)
	}
	n.Run("SELECT pg_reload_conf()")
	n.Await("SHOW work_mem", "64kB")
	n.Run("CREATE TABLE t AS SELECT md5(g::text) FROM generate_series(1, 40000) g ORDER BY 1")
	n.Await("SELECT setting FROM datapunk.autotune() WHERE setting !~ 'parallel' ORDER BY 1",
		"autovacuum", "datapunk.memory", "enable_hashjoin", "max_connections", "work_mem")
	for statement := range strings.Lines(n.Run("SELECT statement FROM datapunk.autotune()")) {
		n.Run(statement)
	}
	n.Run("SELECT pg_reload_conf()")
	n.Await("SELECT count(*) FROM datapunk.autotune()", "0")
}
