package execution

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

const compress = " SET (datapunk.compressed = on)"

func wantCompressed(c *nodetest.Conn, table, want string) {
	c.Want("SELECT compressed_rows, changed_rows FROM datapunk.compression('"+table+"')", want)
}

func TestCompressionKeepsValues(t *testing.T) {
	testsize.Nightly(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TYPE mood AS ENUM ('a', 'b'); CREATE EXTENSION amcheck;
		CREATE TABLE t (u uuid PRIMARY KEY, b bool, s smallint, r real, f float8, n numeric, m numeric(9,2), i interval, z timetz, e mood, j jsonb, a int[], big text, gone int);
		INSERT INTO t SELECT md5(g::text)::uuid, nullif(g % 3, 0) = 1, -g % 999, g / 10.0, CASE g WHEN 9 THEN 'NaN' WHEN 10 THEN '-0' ELSE g / 7.0::float8 END,
			CASE g WHEN 5 THEN 'NaN' ELSE g / 3.0 END, nullif(g % 500, 7) / 100.0, g * interval '1 min', '10:00+03', (enum_range(NULL::mood))[g % 3],
			jsonb_build_object('k', g % 5), ARRAY[g, NULL], CASE WHEN g % 9000 = 0 THEN repeat(md5(g::text), 9000) END, g FROM generate_series(1, 40000) g;
		ALTER TABLE t DROP gone, ADD late int DEFAULT 4; CREATE INDEX ON t (m DESC, e) INCLUDE (r); CREATE UNIQUE INDEX ON t (i); CREATE INDEX ON t USING gin (a)`)
	const digest = "SELECT md5(string_agg(xmin || t::text, '' ORDER BY u)) FROM t"
	const byColumns = "SELECT md5(string_agg(t::text, '' ORDER BY u)), sum((j->>'k')::int) FROM t"
	rows, columns := n.Run(digest), n.Run(byColumns)
	for _, change := range []string{compress, " SET (datapunk.segmentby = e, datapunk.orderby = 'm DESC', datapunk.compressed)", " RESET (datapunk.compressed)"} {
		n.Run("ALTER TABLE t" + change)
		n.Restart()
		n.Want(digest, rows)
		n.Want(byColumns, columns)
		n.Run("SELECT bt_index_check('t_m_e_r_idx', true), bt_index_check('t_i_idx', true)")
		n.Want("SELECT length(big), late FROM t WHERE i = '9000 min'", "288000|4")
	}
	n.Want("SELECT * FROM datapunk.compression('t')")
}

// A lookup expands a whole segment, so large values must make it short.
func TestCompressionOfLargeRows(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, body text);
		INSERT INTO t SELECT g, repeat(md5(g::text), CASE WHEN g <= 100 THEN 1000 ELSE 1 END) FROM generate_series(1, 30000) g; ALTER TABLE t` + compress)
	want := "11|12"
	if threshold.Small { // a segment ends with a batch: after 12 large rows, not 9
		want = "8|9"
	}
	n.Want("SELECT count(*) FILTER (WHERE rows <= 12), count(*) FROM datapunk.segments WHERE relname = 't'", want)
	n.Want("SELECT count(*), (SELECT length(body) FROM t WHERE id = 50) FROM t WHERE starts_with(body, md5(id::text))", "30000|32000")
}

// TestCompressionAgainstRows makes the same random changes to a compressed table and to an ordinary one, beside an old snapshot.
func TestCompressionAgainstRows(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n, r := nodetest.Start(t), rand.New(rand.NewPCG(*servertest.Seed, 7))
	for _, key := range []string{"PRIMARY KEY", "UNIQUE"} {
		both := func(sql string) {
			got, err := n.Try(strings.ReplaceAll(sql, "@", "c"))
			if want, wanted := n.Try(strings.ReplaceAll(sql, "@", "p")); got != want || (err == nil) != (wanted == nil) {
				t.Fatalf("%s: %.200s %v, want %.200s %v", sql, got, err, want, wanted)
			}
		}
		both("CREATE TABLE @ (id int " + key + ", k int, v text); CREATE INDEX ON @ (k, id); INSERT INTO @ SELECT 2 * g, g % 11, g FROM generate_series(1, 34000) g")
		n.Run("ALTER TABLE c" + compress)
		old := n.As("postgres")
		old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
		for range testsize.Rounds(600) {
			id := []int{r.IntN(60), 65500 + r.IntN(60), 67970 + r.IntN(60), r.IntN(68000)}[r.IntN(4)]
			where := fmt.Sprintf(" WHERE id BETWEEN %d AND %d", id, id+r.IntN(2)*r.IntN(40))
			switch step := r.IntN(100); {
			case step < 2:
				n.Run(fmt.Sprintf("ALTER TABLE c SET (datapunk.compressed = %v, datapunk.segmentby = '%s')", r.IntN(4) > 0, []string{"", "k"}[r.IntN(2)]))
			case step < 5:
				n.Run("VACUUM c")
			case step < 20:
				both("DELETE FROM @" + where)
			case step < 35:
				both("UPDATE @ SET k = k + 1, v = v || 'u'" + where)
			case step < 45:
				both(fmt.Sprintf("UPDATE @ SET id = id + %d WHERE id = %d", r.IntN(5), id))
			case step < 55:
				both(fmt.Sprintf("INSERT INTO @ SELECT g, 0, 'n' FROM generate_series(%d, %d) g ON CONFLICT (id) DO UPDATE SET v = 'c' RETURNING *", id, id+r.IntN(40)))
			case step < 65:
				both(fmt.Sprintf("INSERT INTO @ SELECT g FROM generate_series(%d, %d) g", id, id+r.IntN(9)))
			case step < 70:
				both("BEGIN; DELETE FROM @" + where + "; SELECT count(*), sum(k) FROM @; ROLLBACK")
			case step < 85:
				both(fmt.Sprintf("SELECT * FROM @ WHERE id <= %d ORDER BY id DESC LIMIT 300", id))
			default:
				both(fmt.Sprintf("SELECT * FROM @ WHERE (k, id) > (%d, %d) ORDER BY k, id LIMIT 50", r.IntN(11), id))
			}
		}
		const digest = "SELECT count(*), sum(hashtext(x::text)) FROM @ x"
		old.Want(strings.ReplaceAll(digest, "@", "c"), old.Run(strings.ReplaceAll(digest, "@", "p")))
		old.Run("COMMIT")
		n.Run("VACUUM c")
		n.Restart()
		both(digest)
		both("SET datapunk.columnar = off;" + digest)
		both("RESET ALL; DROP TABLE @")
	}
}

func TestCompressionLayout(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, "K k" int, p point) PARTITION BY RANGE (id) WITH (datapunk.segmentby = '"K k"', datapunk.orderby = 'ID desc');
		CREATE TABLE t1 PARTITION OF t DEFAULT; CREATE TABLE child (t int REFERENCES t ON DELETE CASCADE);
		INSERT INTO t SELECT g, g % 2 FROM generate_series(1, 6) g; INSERT INTO child VALUES (4), (5); ALTER TABLE t RENAME "K k" TO k; ALTER TABLE t1` + compress)
	wantOrder(n.Conn, "t", "6 4 2 5 3 1")
	n.Fails("INSERT INTO t VALUES (3)", "23505")
	n.Fails("INSERT INTO child VALUES (9)", "23503")
	n.Run("DELETE FROM t WHERE id = 4; INSERT INTO t VALUES (8, 0)")
	n.Want("TABLE child", "5")
	wantCompressed(n.Conn, "t1", "6|2")
	n.Run("VACUUM FULL t")
	wantCompressed(n.Conn, "t1", "6|0")
	wantOrder(n.Conn, "t", "8 6 2 5 3 1")
	n.Want("ALTER TABLE t DROP k; SET datapunk.show_organization = always; SELECT reloptions FROM pg_class WHERE relname IN ('t', 't1') ORDER BY relname",
		`{"datapunk.orderby=ID desc"}`, "{datapunk.compressed=on}")
	n.Run("ALTER TABLE t1 SET (datapunk.compressed = off)")
	wantOrder(n.Conn, "t", "1 2 3 5 6 8")
	for sql, code := range map[string]string{"ALTER TABLE t" + compress: "0A000", "ALTER TABLE t SET (datapunk.orderby = 'id,')": "22023",
		"ALTER TABLE t SET (datapunk.segmentby = 'id DESC')": "22023", "ALTER TABLE t SET (datapunk.segmentby = id)": "42701",
		"ALTER TABLE t SET (datapunk.orderby = nothing)": "42703", "ALTER TABLE t SET (datapunk.orderby = p)": "42883",
		"CREATE TEMP TABLE x () WITH (datapunk.compressed)":                                          "0A000",
		"CREATE MATERIALIZED VIEW x WITH (datapunk.compressed, datapunk.incremental) AS TABLE child": "0A000"} {
		n.Fails(sql, code)
	}
}

func TestCompressionOfLoadsAndCopies(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	nodetest.Need(t, "pg_dump")
	n := nodetest.Start(t)
	n.Run("CREATE DATABASE d")
	d := nodetest.Connect(t, n.URL("postgres", "d"))
	d.Run("CREATE TABLE t WITH (datapunk.compressed) AS SELECT g AS id, timestamp '2020-01-01' + g * interval '1 s' AS at FROM generate_series(1, 70000) g")
	wantCompressed(d, "t", "70000|0")
	d.Run("ALTER TABLE t ADD PRIMARY KEY (id); CREATE INDEX ON t (at DESC); DELETE FROM t WHERE id = 2; UPDATE t SET at = NULL WHERE id = 3")
	d.Want("SELECT table_bytes + index_bytes < 30000, table_bytes_before > 2e6 FROM datapunk.compression('t')", "t|t")
	d.Fails("BEGIN; TRUNCATE t; INSERT INTO t SELECT g % 900 FROM generate_series(1, 1000) g", "23505")
	d.Run("ROLLBACK; CREATE MATERIALIZED VIEW m WITH (datapunk.compressed) AS TABLE t; REFRESH MATERIALIZED VIEW m")
	wantCompressed(d, "m", "69999|0")
	d.Run("CREATE ROLE stranger LOGIN; SET ROLE stranger")
	d.Want("SELECT * FROM datapunk.compression('t')")
	dump, err := exec.Command("pg_dump", "-s", n.URL("postgres", "d")).CombinedOutput()
	if err != nil || !strings.Contains(string(dump), `"datapunk.compressed"=`) {
		t.Errorf("%v: %s", err, dump)
	}
	nodetest.Must(t, d.Close(t.Context()))
	n.Run("CREATE DATABASE e TEMPLATE d")
	n.Run("DROP DATABASE d")
	n.Restart()
	e := nodetest.Connect(t, n.URL("postgres", "e"))
	wantCompressed(e, "t", "70000|2")
	e.Want("SELECT count(*), count(at) FROM t", "69999|69998")
	e.Want("SELECT id FROM t WHERE at < '2020-01-01 00:00:05' ORDER BY at", "1", "4")
}

// Readers go on while a table is compressed, and a slot gets the rows of a load but nothing of a compression.
func TestCompressionBesideOthers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a'), (2, 'b'); ALTER TABLE t REPLICA IDENTITY FULL;
		CREATE MATERIALIZED VIEW total WITH (datapunk.incremental) AS SELECT sum(id) FROM t;
		CREATE FUNCTION waits(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN $1; END'; CREATE INDEX ON t (waits(id))`)
	n.Run("SELECT pg_create_logical_replication_slot('s', 'test_decoding'), pg_advisory_lock(1)")
	other, done := n.As("postgres"), make(chan error)
	go func() { _, err := other.Try("ALTER TABLE t" + compress); done <- err }()
	n.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	n.Want("SELECT count(*) FROM t", "2")
	n.Run("SELECT pg_advisory_unlock(1)")
	nodetest.Must(t, <-done)
	n.Run("UPDATE t SET id = 5 WHERE id = 1")
	n.Want("TABLE total", "7")
	n.Run("BEGIN; TRUNCATE t; INSERT INTO t SELECT generate_series(8, 9); COMMIT")
	n.Want("SELECT data FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data LIKE 'table public.t:%'",
		"table public.t: UPDATE: old-key: id[integer]:1 v[text]:'a' new-tuple: id[integer]:5 v[text]:'a'", "table public.t: TRUNCATE: (no-flags)",
		"table public.t: INSERT: id[integer]:8 v[text]:null", "table public.t: INSERT: id[integer]:9 v[text]:null")
}

func TestCompressionOnBranches(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, k int) WITH (datapunk.segmentby = k); INSERT INTO t SELECT g, g % 3 FROM generate_series(1, 100) g;
		CREATE TABLE bag WITH (datapunk.segmentby = k) AS TABLE t; ALTER TABLE t` + compress + "; ALTER TABLE bag" + compress)
	n.Run("SELECT dolt_commit('-Am', 'first')")
	n.Run("SELECT dolt_branch('b')")
	b := nodetest.Connect(t, n.URL("postgres", "postgres%2Fb"))
	for _, table := range []string{"t", "bag"} {
		b.Run("DELETE FROM " + table + " WHERE id <= 10; UPDATE " + table + " SET k = 7 WHERE id = 50")
		n.Run("DELETE FROM " + table + " WHERE id > 90")
		n.Run("VACUUM FULL " + table)
		b.Want("SELECT count(*), max(k) FROM "+table, "90|7")
	}
	n.Run("SELECT dolt_merge('b')")
	n.Want("SELECT count(*), sum(id), max(k) FROM t UNION SELECT count(*), sum(id), max(k) FROM bag", "80|4040|7")

	n.Run("CREATE TABLE later WITH (datapunk.segmentby = k) AS SELECT g AS id, g % 3 AS k FROM generate_series(1, 9) g")
	n.Run("SELECT dolt_branch('c')")
	nodetest.Connect(t, n.URL("postgres", "postgres%2Fc")).Run("DELETE FROM later WHERE id = 2; ALTER TABLE later" + compress)
	n.Fails("SELECT dolt_merge('c')", "together with its compression")
	n.Run("ALTER TABLE later" + compress)
	n.Run("SELECT dolt_merge('c')")
	wantOrder(n.Conn, "later", "3 6 9 1 4 7 5 8")
}

func TestCompressionInCluster(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testCompressionInCluster)
}

func testCompressionInCluster(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, "CREATE TABLE t (id int PRIMARY KEY, k int) WITH (datapunk.segmentby = k)",
		"INSERT INTO t SELECT g, g % 7 FROM generate_series(1, 40000) g", "ALTER TABLE t"+compress)
	const state = "SELECT count(*), sum(hashtext(t::text)), (SELECT k FROM t WHERE id = 77), (SELECT compressed_rows FROM datapunk.compression('t')) FROM t"
	db := a.Writer()
	for _, sql := range []string{"UPDATE t SET k = 9 WHERE id % 77 = 0", "VACUUM FULL t", "BEGIN; DELETE FROM t WHERE id > 39000; ALTER TABLE t" + compress + "; PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'",
		"CREATE TABLE loaded WITH (datapunk.compressed) AS TABLE t"} {
		for statement := range strings.SplitSeq(sql, "; ") {
			db.Do(statement)
		}
		servertest.WantSameOn(db, state, b, c)
	}
	servertest.WantSameOn(db, "EXPLAIN SELECT id FROM loaded", b)
	before := db.Do(state)
	if got := b.Lead().Do(state); got != before {
		t.Errorf("after a failover: %s, want %s", got, before)
	}
	b.Check()
}

func TestCompressionInArchive(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	_, db, target := servertest.StartArchiving(t)
	db.Do("CREATE TABLE c (id int PRIMARY KEY)", "INSERT INTO c SELECT generate_series(1, 40000)", "ALTER TABLE c"+compress, "DELETE FROM c WHERE id > 30000")
	moment := db.Now()
	db.Do("DROP TABLE c", "CALL datapunk.undrop('c')")
	for _, e := range []*servertest.Client{db, servertest.RestoreAt(t, target, moment)} {
		if got := e.Do("SELECT count(*) || ' ' || max(id) FROM c"); got != "30000 30000" {
			t.Error(got)
		}
	}
}

func TestClusterOfCompressedTable(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.memory=256MB", "statement_timeout=2min") // the table exceeds the column cache
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, k int, v text) WITH (datapunk.segmentby = k);
		INSERT INTO t SELECT g, g % 10, repeat(md5(g::text), 20) FROM generate_series(1, 60000) g`)
	n.Run("ALTER TABLE t" + compress)
	n.Run("DELETE FROM t WHERE id = 2; UPDATE t SET id = 0, v = repeat(v, 1000) WHERE id = 5")
	const digest = "SELECT count(*), sum(hashtext(t::text)) FROM t"
	before := n.Run(digest)
	n.Run("CLUSTER t USING t_pkey")
	n.Want(digest, before)
	n.Want("SELECT id FROM t ORDER BY ctid LIMIT 5", "0", "1", "3", "4", "6")
	wantCompressed(n.Conn, "t", "59999|0")
}

func TestVacuumSkipsCompressedTableInUse(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "lock_timeout=5s")
	n.Run("CREATE TABLE t WITH (datapunk.compressed) AS SELECT generate_series(1, 3) AS id")
	n.Run("DELETE FROM t WHERE id = 1")
	reader := n.As("postgres")
	reader.Run("BEGIN; TABLE t")
	n.Run("VACUUM (FULL, SKIP_LOCKED) t")
	wantCompressed(n.Conn, "t", "3|1")
	reader.Run("COMMIT")
}

func TestLayoutColumnsStaySortable(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (a int, b int) WITH (datapunk.compressed, datapunk.segmentby = b);
		CREATE TABLE p (a int, b int) PARTITION BY LIST (a) WITH (datapunk.orderby = b); CREATE TABLE p1 PARTITION OF p DEFAULT WITH (datapunk.compressed)`)
	for _, table := range []string{"t", "p"} {
		n.Fails("ALTER TABLE "+table+" ALTER b TYPE json USING to_json(b)", "cannot be sorted")
		n.Run("ALTER TABLE " + table + " ALTER b TYPE text")
		n.Run("VACUUM FULL " + table)
	}
}

func TestUniqueChecksThroughKeyFilters(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t (id int PRIMARY KEY, u text UNIQUE); INSERT INTO t SELECT 2 * g, md5(g::text) FROM generate_series(1, 34000) g")
	n.Run("ALTER TABLE t" + compress)
	const insert = "WITH i AS (INSERT INTO t SELECT %s FROM generate_series(1, 34000) g ORDER BY hashint4(g) %s ON CONFLICT DO NOTHING RETURNING 1) SELECT count(*) FROM i"
	n.Want(fmt.Sprintf(insert, "2 * g + 1, md5('new' || g)", "LIMIT 500"), "500")
	n.Want(fmt.Sprintf(insert, "2 * g, 'other' || g", ""), "0")
	n.Want(fmt.Sprintf(insert, "-g, md5(g::text)", ""), "0")
}

// A copy that answers all runs of a correlated scan needs all rows, even if each run needs only the first of a group.
func TestCorrelatedFirstPerGroup(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE TABLE reading AS SELECT i / 5000 AS device, i AS at, i % 100 AS kind FROM generate_series(0, 99999) i")
	n.Run("ALTER TABLE reading SET (datapunk.compressed = on, datapunk.orderby = 'device, at')")
	n.Run("VACUUM ANALYZE reading")
	for _, off := range []string{"", "index-spool"} {
		n.Want("SET datapunk.disabled_optimizations = '"+off+`'; SELECT count(*) FROM generate_series(0, 99) g,
			LATERAL (SELECT DISTINCT ON (device) at FROM reading WHERE kind = g ORDER BY device, at DESC) latest`, "2000")
	}
}
