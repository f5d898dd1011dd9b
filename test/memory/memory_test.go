package memory

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

const (
	budgetMB = 256
	limitMB  = budgetMB * 5 / 4
)

var dataMB = flag.Int("data", 4*budgetMB, "megabytes of values that each statement of TestSweep handles")

// schema has a table t of ROWS different values of about SIZE bytes, a table one with one such value, and a narrow table n.
const schema = `
CREATE TABLE n (id int PRIMARY KEY, k int); INSERT INTO n SELECT i, (i::bigint * 7919 % ROWS) FROM generate_series(1, ROWS) i;
CREATE FUNCTION make(i int) RETURNS text LANGUAGE plpgsql STABLE AS 'BEGIN RETURN repeat(md5(i::text), SIZE / 32); END';
CREATE FUNCTION make_volatile(i int) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN make(i); END';
CREATE TABLE t (id int PRIMARY KEY, k int, body text COMPRESSION lz4); INSERT INTO t SELECT id, k, make(id) FROM n;
CREATE TABLE one (id int PRIMARY KEY, body text COMPRESSION lz4); INSERT INTO one VALUES (0, make(0));
CREATE FUNCTION long(v text) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT (octet_length(v) >= SIZE AND ascii(v) > 0)::int';
CREATE TABLE target (id int, body text COMPRESSION lz4);
ANALYZE`

// queries each return ROWS.
var queries = [][2]string{
	{"scan", "SELECT sum(long(body)) FROM t"},
	{"filter", "SELECT count(*) FROM n WHERE long(repeat(md5(id::text), SIZE / 32)) = 1"},
	{"projection", "SELECT sum(long(x)) FROM (SELECT repeat(md5(id::text), SIZE / 32) x FROM n OFFSET 0) s"},
	{"stable-function", "SELECT sum(long(make(id))) FROM n"},
	{"volatile-function", "SELECT sum(long(x)) FROM (SELECT make_volatile(id) x FROM n) s"},
	{"constructors", "SELECT sum(long((ARRAY[(SELECT body FROM one), id::text])[1])) FROM n"},
	{"subquery", "SELECT sum(long((SELECT body FROM one WHERE one.id = n.id - n.id))) FROM n"},
	{"correlated", "SELECT sum(long((SELECT body FROM t WHERE t.id = n.id))) FROM n"},
	{"set-function", "SELECT sum(long(make(g))) FROM generate_series(1, ROWS) g"},
	{"aggregate-argument", "SELECT count(repeat(md5(id::text), SIZE / 32)) FROM n"},
	{"group-key", "SELECT sum(long(body)) FROM (SELECT body, count(*) FROM t GROUP BY 1) s"},
	{"group-state", "SELECT sum(long(m)) FROM (SELECT max(body) m FROM t GROUP BY k) s"},
	{"group-list", "SELECT sum(long(m[1])) FROM (SELECT array_agg(body) m FROM t GROUP BY k) s"},
	{"group-lists", "SELECT sum(cardinality(m)) FROM (SELECT array_agg(body) m FROM t GROUP BY k % 250) s"},
	{"group-ordered", "SELECT sum(octet_length(m) / SIZE) FROM (SELECT string_agg(body, '' ORDER BY id) m FROM t GROUP BY k % 250) s"},
	{"count-distinct", "SELECT count(DISTINCT body) FROM t"},
	{"distinct", "SELECT sum(long(body)) FROM (SELECT DISTINCT body FROM t) s"},
	{"distinct-on", "SELECT sum(long(body)) FROM (SELECT DISTINCT ON (k) body FROM t ORDER BY k, id) s"},
	{"intersect", "SELECT sum(long(body)) FROM (SELECT body FROM t INTERSECT SELECT body FROM t) s"},
	{"sort-payload", "SELECT sum(long(body)) FROM (SELECT * FROM t ORDER BY k OFFSET 0) s"},
	{"sort-key", "SELECT sum(long(body)) FROM (SELECT * FROM t ORDER BY body OFFSET 0) s"},
	{"top-n", "SELECT sum(long(body)) FROM (SELECT * FROM t ORDER BY k LIMIT ROWS) s"},
	{"hash-join", "SET LOCAL enable_nestloop = off; SET LOCAL enable_mergejoin = off; " + join},
	{"merge-join", "SET LOCAL enable_nestloop = off; SET LOCAL enable_hashjoin = off; " + join},
	{"lookup-join", "SET LOCAL enable_mergejoin = off; SET LOCAL enable_hashjoin = off; SELECT sum(long(body)) FROM n JOIN t ON t.id = n.k + 1"},
	{"repeating-join", "SELECT sum(long(body || n.id)) FROM n JOIN one ON one.id = n.id - n.id"},
	{"join-key", "SET LOCAL enable_nestloop = off; SELECT count(*) FROM n a JOIN n b ON make(a.id) = make(b.k + 1)"},
	{"window-argument", "SELECT sum(long(x)) FROM (SELECT first_value(repeat(md5(id::text), SIZE / 32)) OVER (ORDER BY k) x FROM n) s"},
	{"window", "SELECT sum(long(x)) FROM (SELECT lag(body, 1, body) OVER (ORDER BY k) x FROM t) s"},
	{"window-partitions", "SELECT sum(long(x)) FROM (SELECT first_value(body) OVER (PARTITION BY k % 7 ORDER BY id) x FROM t) s"},
	{"cte", "WITH w AS MATERIALIZED (TABLE t) SELECT sum(long(body)) FROM w"},
	{"recursive-cte", `WITH RECURSIVE w(i, x) AS (SELECT 1, make(1) UNION ALL SELECT i + 1, make(i) FROM w WHERE i < ROWS)
		SELECT sum(long(x)) FROM w`},
	{"insert", "BEGIN; WITH w AS (INSERT INTO target SELECT id, body FROM t RETURNING body) SELECT sum(long(body)) FROM w; ROLLBACK"},
	{"update", "BEGIN; WITH w AS (UPDATE t SET body = body || '.' RETURNING body) SELECT sum(long(body)) FROM w; ROLLBACK"},
	{"delete", "BEGIN; WITH w AS (DELETE FROM t RETURNING body) SELECT sum(long(body)) FROM w; ROLLBACK"},
	{"for-loop", function("FOR r IN SELECT * FROM t LOOP c := c + long(r.body); END LOOP")},
	{"cursor", function("OPEN cur SCROLL FOR SELECT * FROM t; LOOP FETCH cur INTO r; EXIT WHEN NOT FOUND; c := c + long(r.body); END LOOP")},
	{"select-into", function("FOR i IN 1..ROWS LOOP SELECT body INTO v FROM t WHERE id = i; c := c + long(v); END LOOP")},
	{"return-next", set("FOR i IN 1..ROWS LOOP RETURN NEXT make(i); END LOOP")},
	{"return-query", set("RETURN QUERY SELECT body FROM t")},
}

const join = "SELECT sum(long(a.body) * long(b.body) * (a.body <> b.body || '.')::int) FROM t a JOIN t b ON a.k = b.k"

func function(body string) string {
	return `CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE plpgsql
		AS $$ DECLARE c int := 0; r record; v text; cur refcursor; BEGIN ` + body + "; RETURN c; END $$; SELECT f()"
}

func set(body string) string {
	return "CREATE OR REPLACE FUNCTION s() RETURNS SETOF text LANGUAGE plpgsql AS $$ BEGIN " + body + "; END $$; SELECT sum(long(s)) FROM s()"
}

// server is a node in a process of its own, whose memory is sampled while a second session runs short statements.
type server struct {
	*nodetest.Daemon
	peakMB  atomic.Int64
	failure atomic.Pointer[error] // of a short statement
}

var anonymous = regexp.MustCompile(`RssAnon:\s*(\d+)`)

func start(t *testing.T) *server {
	binary := servertest.Binary(t)
	s := &server{Daemon: nodetest.StartProcess(t, func(port, directory string) []string {
		return []string{binary, "start", "--data", directory, "--listen", "127.0.0.1:" + port, "--socket", "", "--memory", fmt.Sprint(budgetMB, "MB")}
	})}
	bystander := s.connect(t)
	var watchers sync.WaitGroup
	every := func(period time.Duration, do func()) {
		watchers.Go(func() {
			for ; t.Context().Err() == nil; time.Sleep(period) {
				do()
			}
		})
	}
	every(10*time.Millisecond, func() {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID()))
		if m := anonymous.FindSubmatch(status); m != nil {
			kB, _ := strconv.ParseInt(string(m[1]), 10, 64)
			s.peakMB.Store(max(s.peakMB.Load(), kB>>10))
		}
	})
	every(50*time.Millisecond, func() {
		if _, err := query(bystander, "SELECT g % 10, count(*) FROM generate_series(1, 1000) g GROUP BY 1 ORDER BY 2"); err != nil {
			s.failure.Store(&err)
		}
	})
	t.Cleanup(watchers.Wait)
	return s
}

func (s *server) connect(t *testing.T) *pgconn.PgConn {
	for {
		conn, err := pgconn.Connect(t.Context(), "postgres://postgres@"+s.Address+"/postgres?sslmode=disable")
		if err != nil && strings.Contains(err.Error(), string(pgerr.CannotConnectNow)) {
			time.Sleep(20 * time.Millisecond)
			continue
		}
		nodetest.Must(t, err)
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
		return conn
	}
}

// query returns the first value of the last result that has rows.
func query(conn *pgconn.PgConn, sql string) (value string, err error) {
	results, err := conn.Exec(context.Background(), sql).ReadAll()
	for _, r := range results {
		if len(r.Rows) > 0 {
			value = string(r.Rows[0][0])
		}
	}
	return value, err
}

// want runs sql, whose result or error must contain answer, and checks the memory and the second session since the last call.
func (s *server) want(t *testing.T, conn *pgconn.PgConn, sql, answer string) {
	t.Helper()
	if got, err := query(conn, sql); got != answer && (err == nil || !strings.Contains(err.Error(), "SQLSTATE "+answer)) {
		t.Errorf("got %q, %.200v; want %s", got, err, answer)
	}
	s.check(t)
}

func (s *server) check(t *testing.T) {
	t.Helper()
	if peak := s.peakMB.Swap(0); peak > limitMB {
		t.Errorf("a peak of %d MB, want at most %d", peak, limitMB)
	} else {
		t.Logf("a peak of %d MB", peak)
	}
	if err := s.failure.Swap(nil); err != nil {
		t.Errorf("the second session failed: %v", *err)
	}
}

func TestSweep(t *testing.T) {
	if testing.Short() {
		t.Skip("make memory")
	}
	for _, size := range []int{1 << 10, 100 << 10, 1 << 20, 10 << 20} {
		t.Run(fmt.Sprint(size>>10, "kB"), func(t *testing.T) {
			s, rows := start(t), strconv.Itoa(*dataMB<<20/size)
			fill := strings.NewReplacer("ROWS", rows, "SIZE", strconv.Itoa(size)).Replace
			s.want(t, s.connect(t), fill(schema)+"; SELECT 1", "1")
			for _, q := range queries {
				t.Run(q[0], func(t *testing.T) { s.want(t, s.connect(t), fill(q[1]), rows) })
			}
			t.Run("copy", func(t *testing.T) {
				_, err := s.connect(t).CopyTo(t.Context(), io.Discard, "COPY t TO STDOUT")
				nodetest.Must(t, err)
				s.check(t)
			})
		})
	}
}

func TestRunawayRecursion(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	conn := s.connect(t)
	s.want(t, conn, `CREATE TABLE folder AS SELECT i id, 1 parent, repeat(md5(i::text), 3000) readme FROM generate_series(1, 50) i;
		CREATE FUNCTION walk(p int) RETURNS void LANGUAGE plpgsql
		AS 'DECLARE f record; BEGIN FOR f IN SELECT * FROM folder WHERE parent = p LOOP PERFORM walk(f.id); END LOOP; END';
		CREATE FUNCTION deepen(v text) RETURNS int LANGUAGE sql AS 'SELECT deepen(v || ''.'') + 1'; SELECT 1`, "1")
	s.want(t, conn, "SELECT walk(1)", "54001")
	s.want(t, conn, "SELECT deepen(repeat('x', 500000))", "54001")
}

func TestVariablesAreCharged(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	s.want(t, s.connect(t), `DO 'DECLARE a text[]; BEGIN FOR i IN 1..1000 LOOP a[i] := repeat(''x'', 100000); END LOOP; END'`, "53200")
	s.want(t, s.connect(t), `SELECT datapunk.create_resource_group('small', memory => '16MB');
		ALTER ROLE postgres SET datapunk.resource_group = 'small'; SELECT 1`, "1")
	s.want(t, s.connect(t), `DO 'DECLARE a text[]; BEGIN FOR i IN 1..300 LOOP a[i] := repeat(''x'', 100000); END LOOP; END'`, "53400")
}

// Each cursor keeps the batches of a scan and of several expression steps.
func TestBatchesAreCharged(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	s.want(t, s.connect(t), "CREATE TABLE page AS SELECT i, repeat(md5(i::text), 1000) body FROM generate_series(1, 1000) i; SELECT 1", "1")
	for range 60 {
		s.want(t, s.connect(t), `BEGIN; DECLARE c NO SCROLL CURSOR FOR SELECT i, (body || 'a') || 'b', body || 'c' FROM page;
			MOVE 380 IN c; SELECT 1`, "1")
	}
	s.want(t, s.connect(t), "SELECT count(*) FROM (SELECT md5(g::text) FROM generate_series(1, 200000) g ORDER BY 1 OFFSET 0) s", "200000")
}

func TestCollectorsSpill(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	for _, q := range [][2]string{
		{"string_agg(v, ',') FROM generate_series(1, 400) i, (SELECT repeat('x', 1000000) v OFFSET 0) q GROUP BY i % 200", "200"},
		{"string_agg(repeat('x', 200000) || i, ',') FROM (SELECT i / 10 g, i FROM generate_series(0, 1999) i ORDER BY 1) q GROUP BY g", "200"},
		{"array_agg(v + i) FROM generate_series(1, 30000) i, (SELECT 10::numeric ^ 20000 v OFFSET 0) q GROUP BY i % 200", "200"},
		{"string_agg('x', ',' ORDER BY repeat('x', 300000) || i) FROM generate_series(1, 1000) i GROUP BY i % 200", "200"},
		{"string_agg(repeat('x', 1000) || i, '') FROM generate_series(1, 200000) i GROUP BY i % 10", "10"},
	} {
		s.want(t, s.connect(t), "SELECT count(a) FROM (SELECT "+q[0]+") s (a)", q[1])
	}
}

func TestIdlePoolKeepsNothing(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	s.want(t, s.connect(t), `CREATE TABLE page (id int PRIMARY KEY, body text); INSERT INTO page VALUES (1, repeat('some words', 500000));
		CREATE FUNCTION size(i int) RETURNS int LANGUAGE plpgsql
		AS 'DECLARE v text; BEGIN SELECT body INTO v FROM page WHERE id = i; RETURN octet_length(v || ''.''); END'; SELECT 1`, "1")
	for range 40 {
		conn := s.connect(t)
		for range 3 {
			s.want(t, conn, "SELECT octet_length(body || '.') FROM page WHERE id = 1", "5000001")
			s.want(t, conn, "SELECT size(1)", "5000001")
		}
	}
}

func TestSlowReaders(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	for range 40 {
		reader := s.connect(t).Exec(context.Background(), "SELECT g, repeat(md5(g::text), 30) FROM generate_series(1, 8000) g ORDER BY 2")
		if !reader.NextResult() || !reader.ResultReader().NextRow() {
			t.Fatal(reader.Close())
		}
	}
	s.want(t, s.connect(t), "SELECT count(*) FROM (SELECT DISTINCT g FROM generate_series(1, 10000) g ORDER BY 1) s", "10000")
}

func TestLongLiteral(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	s.want(t, s.connect(t), `CREATE TABLE upload (body bytea); INSERT INTO upload VALUES ('\x`+strings.Repeat("ab", 4<<20)+`');
		SELECT length(body) FROM upload`, "4194304")
}

func TestLongCallsAreCancelled(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	s.want(t, s.connect(t), `SET statement_timeout = 500;
		SELECT ts_headline(repeat('foo bar baz ', 50000), 'foo & baz & !bar'::tsquery, 'MaxFragments=3')`, "57014")
	s.want(t, s.connect(t), `SET statement_timeout = 500; SELECT repeat('a', 600000) LIKE '%' || repeat('a_', 100000) || 'b%'`, "57014")
	s.want(t, s.connect(t), `SELECT length(trim(repeat('é', 200000) || 'x', repeat('ü', 200000) || 'é'))`, "1")
}

// Definitions that double with each level are refused before they fill the heap.
func TestDoublingDefinitions(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	conn := s.connect(t)
	definitions := `CREATE TABLE t AS SELECT 1 a; CREATE VIEW u0 AS TABLE t; CREATE VIEW j0 AS TABLE t;
		CREATE FUNCTION f0() RETURNS SETOF int LANGUAGE sql STABLE AS 'TABLE t'; SET check_function_bodies = off;`
	with := "WITH c0 AS (TABLE t)"
	for i := range 30 {
		level := strings.NewReplacer("#", strconv.Itoa(i+1), "@", strconv.Itoa(i)).Replace
		definitions += level(`CREATE VIEW u# AS TABLE u@ UNION ALL TABLE u@; CREATE VIEW j# AS SELECT a FROM j@ x JOIN j@ y USING (a);
			CREATE FUNCTION f#() RETURNS SETOF int LANGUAGE sql STABLE AS 'SELECT * FROM f@() UNION ALL SELECT * FROM f@()';`)
		with += level(", c# AS NOT MATERIALIZED (TABLE c@ UNION ALL TABLE c@)")
	}
	s.want(t, conn, definitions+"SELECT 1", "1")
	for _, sql := range []string{"TABLE u30", "TABLE j30", "SELECT * FROM f30()", with + " TABLE c30"} {
		_, err := query(conn, sql)
		if peak := s.peakMB.Load(); err == nil || !strings.Contains(err.Error(), "SQLSTATE 53200") || peak > budgetMB*5/8 {
			t.Errorf("%.20s: %v, with a peak of %d MB", sql, err, peak)
		}
		s.check(t)
	}
	s.want(t, conn, "SELECT count(*) FROM u11", "2048") // PostgreSQL takes 500 MB
	s.want(t, conn, "SET statement_timeout = 10; TABLE u30", "57014")
}

func TestLongValues(t *testing.T) {
	testsize.Slow(t)
	s := start(t)
	var sql strings.Builder
	sql.WriteString(`CREATE TABLE t (id int PRIMARY KEY, n int, name text); INSERT INTO t SELECT generate_series(1, 200000);
		UPDATE t SET n = v.n, name = v.name FROM (VALUES (1::bigint, -1, 'name 1')`)
	for i := 2; i <= 200_000; i++ {
		fmt.Fprintf(&sql, ", (%d, -%[1]d, 'name %[1]d')", i)
	}
	sql.WriteString(") v (id, n, name) WHERE t.id = v.id; SELECT count(*) FROM t WHERE n = -id AND name = 'name ' || id")
	s.want(t, s.connect(t), sql.String(), "200000")
}

// A comparison builds its subquery once, unless the planner has made a condition of each field.
func TestNestedRowSubqueries(t *testing.T) {
	testsize.Nightly(t)
	s := start(t)
	const rows = " FROM (VALUES (true, 1), (true, 2)) t (f, a)"
	s.want(t, s.connect(t), "SELECT count("+strings.Repeat("(f, a) < (SELECT ", 100)+"f"+strings.Repeat(", 5)", 100)+")"+rows, "2")
	sql := "SELECT a" + rows + strings.Repeat(" WHERE (f, a) = (SELECT f, a", 18) + strings.Repeat(")", 18)
	s.want(t, s.connect(t), "SET statement_timeout = 50; "+sql, "57014")
	s.want(t, s.connect(t), sql, "53200")
}
