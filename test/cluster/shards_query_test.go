package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/server/servertest"
)

const querySchema = `CREATE TABLE head (t int, id int, n int CHECK (n < 1e6), mail text UNIQUE, PRIMARY KEY (t, id));
	CREATE TABLE line (t int, id int, k int, PRIMARY KEY (t, id, k), FOREIGN KEY (t, id) REFERENCES head ON DELETE CASCADE);
	CREATE TABLE memo (id int, t int, mail text REFERENCES head (mail), PRIMARY KEY (id, t));
	CREATE TABLE part (t int, id int, n int, PRIMARY KEY (t, id)) PARTITION BY RANGE (id);
	CREATE TABLE part1 PARTITION OF part FOR VALUES FROM (0) TO (200);
	CREATE TABLE part2 PARTITION OF part DEFAULT;
	CREATE TABLE hit (t int, ms int, price numeric, tag varchar(9), url text);
	CREATE TABLE total (t int PRIMARY KEY, ms bigint CHECK (ms >= 0));
	CREATE FUNCTION slow(least_ms int) RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(url) FROM hit WHERE ms > least_ms); END';`

// mirrored runs statements on ordinary and on distributed tables.
type mirrored struct {
	*testing.T
	nodes          []*servertest.Peer
	plain, sharded *servertest.Client
}

func (m mirrored) traffic() (calls, bytes int64) {
	for _, p := range m.nodes {
		calls, bytes = calls+p.Node.ShardCounters().RemoteCalls.Load(), bytes+p.Node.ShardCounters().RemoteBytes.Load()
	}
	return calls, bytes
}

// same wants the same rows, tags and errors from both. It returns the traffic of keys and rows for the last statement.
func (m mirrored) same(list ...string) (calls, bytes int64) {
	m.Helper()
	outcome := func(db *servertest.Client, sql string) (text string) {
		results, err := db.Conn.Exec(m.Context(), sql).ReadAll()
		if failure, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasSuffix(sql, "-- fails") {
			return failure.Error() + failure.Detail
		} else if err != nil || strings.HasSuffix(sql, "-- fails") {
			m.Errorf("%s: %v", sql, err)
		}
		for _, r := range results {
			text += fmt.Sprintf("%s %s", r.CommandTag, r.Rows)
		}
		return text
	}
	for _, sql := range list {
		want := outcome(m.plain, sql)
		callsBefore, bytesBefore := m.traffic()
		if got := outcome(m.sharded, sql); got != want {
			m.Errorf("%s: %.300s, want %.300s", sql, got, want)
		}
		calls, bytes = m.traffic()
		calls, bytes = calls-callsBefore, bytes-bytesBefore
	}
	return calls, bytes
}

// tooManyCalls compares remote calls with a limit that assumes full batches. With batches of four rows only a limit of 0 holds.
func tooManyCalls(calls, limit int64) bool {
	return calls > limit && (limit == 0 || !threshold.Small)
}

func (m mirrored) within(maxCalls, maxBytes int64, list ...string) {
	m.Helper()
	for _, sql := range list {
		calls, bytes := m.same(sql)
		if m.Logf("%d calls, %d bytes: %.90s", calls, bytes, sql); tooManyCalls(calls, maxCalls) || bytes > maxBytes {
			m.Errorf("want at most %d calls and %d bytes", maxCalls, maxBytes)
		}
	}
}

func (m mirrored) sameTables() {
	m.Helper()
	for _, table := range []string{"head", "line", "memo", "part", "hit", "total"} {
		m.same("SELECT count(*), md5(string_agg(x::text, '' ORDER BY x)) FROM " + table + " x")
	}
}

func TestDistributedQueries(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testDistributedQueries)
}

func testDistributedQueries(t *testing.T) {
	a, b, c := servertest.StartCluster(t, map[string]string{"autovacuum": "off", "datapunk.election_timeout": "5s"},
		"CREATE EXTENSION citus; CREATE ROLE tenant; CREATE SCHEMA plain; GRANT USAGE ON SCHEMA plain TO tenant;"+querySchema, "SET search_path = plain;"+querySchema)
	m := mirrored{t, []*servertest.Peer{a, b, c}, a.Writer(), a.Writer()}
	m.plain.Do("SET search_path = plain")
	m.sharded.Do("SELECT create_distributed_table(x, 't') FROM unnest('{head,line,memo,part,hit,total}'::regclass[]) x")
	m.same("SET datapunk.distribute = off",
		"INSERT INTO hit SELECT nullif(g % 50, 49), g, g / 8.0, 'T' || nullif(g % 7, 0), repeat(md5(g::text), 3) FROM generate_series(1, 3000) g")
	checkBatchedChanges(m)
	checkPushdown(m)
	checkSampling(m)
	m.sharded.Do("SET datapunk.distribute = always")
	checkFragments(m)
	checkShipping(m)
	m.sharded = b.Coordinator()
	m.sharded.Do("SET datapunk.distribute = always")
	checkShipping(m)
	checkShippingFallback(m)
}

// checkSampling wants ANALYZE to count all rows and to sample them evenly, without fetching them all.
func checkSampling(m mirrored) {
	m.same("CREATE TABLE sampled (id int PRIMARY KEY, late text)", "BEGIN", "SET LOCAL default_statistics_target = 1")
	m.sharded.Do("SELECT create_distributed_table('sampled', 'id')")
	m.same("INSERT INTO sampled SELECT g, CASE WHEN g > 20000 THEN repeat('x', 100) END FROM generate_series(1, 40000) g")
	m.within(20, 600<<10, "ANALYZE sampled")
	m.same("COMMIT", "SELECT reltuples FROM pg_class WHERE oid = 'sampled'::regclass",
		`SELECT CASE attname WHEN 'id' THEN correlation > 0.99 AND n_distinct = -1 ELSE abs(null_frac - 0.5) < 0.2 END
		 FROM pg_stats WHERE schemaname = current_schema AND tablename = 'sampled'`)
}

func checkBatchedChanges(m mirrored) {
	const heads = "INSERT INTO head SELECT g % 50, g, g, 'm' || g FROM generate_series"
	m.within(80, 1<<20, heads+"(1, 400) g",
		heads+"(200, 600) g ON CONFLICT (t, id) DO UPDATE SET n = head.n + 1 WHERE head.id % 3 > 0 RETURNING *",
		heads+"(400, 800) g ON CONFLICT (mail) DO UPDATE SET n = excluded.n + 2",
		"BEGIN ISOLATION LEVEL REPEATABLE READ",
		heads+"(600, 1000) g ON CONFLICT DO NOTHING",
		"INSERT INTO line SELECT t, id, k FROM head, generate_series(1, 2) k WHERE id <= 500",
		"COMMIT",
		"INSERT INTO memo SELECT g, g % 7, 'm' || g FROM generate_series(1, 300) g",
		"INSERT INTO part SELECT g % 50, g, 0 FROM generate_series(1, 400) g",
		"UPDATE part SET id = id + 1000 WHERE id > 200",
		`MERGE INTO part USING generate_series(1, 600) g ON (t, id) = (g % 50, g) WHEN MATCHED AND g < 99 THEN DELETE
			WHEN MATCHED THEN UPDATE SET n = g WHEN NOT MATCHED THEN INSERT VALUES (g % 50, g, 1)`,
		"UPDATE head SET mail = mail || 'x' WHERE id > 700",
		"DELETE FROM head WHERE id BETWEEN 350 AND 540",
		"CREATE INDEX CONCURRENTLY ON head (n)",
		"CREATE UNIQUE INDEX CONCURRENTLY ON memo (mail)",
		"ANALYZE hit; SET enable_hashjoin = off; SET enable_mergejoin = off; SET enable_seqscan = off",
		"SELECT count(*), sum(n) FROM generate_series(1, 600) g LEFT JOIN head ON (t, id) = (g % 50, g)",
		"SELECT count(*), sum(k) FROM generate_series(1, 600) g LEFT JOIN line ON (t, id) = (g % 50, g)",
		"SELECT count(*), max(mail) FROM generate_series(1, 600) g LEFT JOIN head ON n = g",
		"SELECT n FROM head WHERE n = ANY (ARRAY(SELECT generate_series(1, 300))) ORDER BY n DESC",
		"RESET enable_hashjoin; RESET enable_mergejoin; RESET enable_seqscan")
	m.same("INSERT INTO head SELECT 1, 5000 + g % 6, g FROM generate_series(1, 20) g ON CONFLICT DO NOTHING",
		"INSERT INTO head SELECT 1, 5000 + g % 6, g FROM generate_series(1, 20) g ON CONFLICT (t, id) DO UPDATE SET n = 0 -- fails",
		"INSERT INTO head SELECT 2, 6000 + g, g, 'm' || 1 + g / 2 FROM generate_series(0, 9) g ON CONFLICT (mail) DO UPDATE SET mail = excluded.id",
		"INSERT INTO head SELECT g, 7000, g, 'same' FROM generate_series(1, 9) g -- fails",
		"INSERT INTO line SELECT g % 50, g, 9 FROM generate_series(300, 400) g -- fails",
		"INSERT INTO memo SELECT g, 0, 'm' || g FROM generate_series(301, 400) g -- fails",
		"DELETE FROM head WHERE id BETWEEN 300 AND 340 -- fails")
	var copied strings.Builder
	for id := 20; id < 300; id++ {
		fmt.Fprintf(&copied, "%d\t%d\t7\n", id%50, id)
	}
	before, _ := m.traffic()
	for _, db := range []*servertest.Client{m.plain, m.sharded} {
		_, err := db.Conn.CopyFrom(m.Context(), strings.NewReader(copied.String()), "COPY line FROM STDIN")
		if calls, _ := m.traffic(); err != nil || tooManyCalls(calls-before, 80) {
			m.Errorf("COPY: %d calls, %v", calls-before, err)
		}
	}
	m.sameTables()

	// A batch takes the locks that its rows would take one by one, and no others.
	other := m.nodes[0].Writer()
	m.sharded.Do("BEGIN", heads+"(10, 30) g ON CONFLICT DO NOTHING")
	other.Do("SELECT FROM head FOR UPDATE NOWAIT")
	for range 2 {
		m.sharded.Do("SAVEPOINT s; INSERT INTO memo SELECT g, 0, 'm' || g FROM generate_series(301, 320) g")
		other.Refuses("SELECT FROM head WHERE id = 310 FOR UPDATE NOWAIT", "55P03")
		other.Do("SELECT FROM head FOR NO KEY UPDATE NOWAIT")
		m.sharded.Do("ROLLBACK TO s")
	}
	m.sharded.Do("DELETE FROM head WHERE id = 310")
	other.Refuses("SET lock_timeout = 10;"+heads+"(305, 315) g ON CONFLICT DO NOTHING", "55P03")
	m.sharded.Do("ROLLBACK")
}

func checkPushdown(m mirrored) {
	m.same("PREPARE tenants (bigint[]) AS SELECT sum(ms) FROM hit WHERE t = ANY ($1)")
	for t := range 7 {
		m.within(1, 20_000, fmt.Sprint("SELECT sum(ms) FROM hit WHERE t = ", t), fmt.Sprintf("SELECT count(*) FROM memo WHERE id > 3 AND t IN (%d, NULL)", t),
			fmt.Sprintf("EXECUTE tenants ('{%d}')", t))
	}
	m.within(20, 200_000, "SELECT sum(ms) FROM hit")
	m.same(`CREATE FUNCTION recurse(n int) RETURNS bigint STABLE LANGUAGE plpgsql AS
		'BEGIN RETURN (SELECT count(*) FROM hit WHERE ms <= n AND t > recurse(n - 1)); END'`, "SET LOCAL statement_timeout = '1min'; SELECT recurse(2)")
	m.same("GRANT SELECT ON hit TO tenant; ALTER TABLE hit ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON hit USING (ms < current_setting('app.ms')::int)")
	m.within(20, 30_000, "SELECT * FROM hit WHERE ms % 101 = 1 AND (lower(tag) IN ('t1', 't2') OR tag IS NULL) AND price > 1.5 ORDER BY ms",
		"SELECT ms FROM hit WHERE url LIKE 'ab%' OR url ~ '^cd' OR (coalesce(t, ms) > 2900) IS TRUE ORDER BY 1",
		"SELECT ms FROM hit WHERE ms = 2999 LIMIT 1",
		"BEGIN; UPDATE hit SET ms = ms + 9000 WHERE ms < 9; DELETE FROM hit WHERE ms = 9001; SELECT slow(2990); COMMIT",
		"SET ROLE tenant; SET app.ms = 30; SELECT max(url) FROM hit WHERE 1 / (ms - 40) = 0; RESET ROLE")
	m.same("SELECT count(*) FROM hit WHERE 1 / (ms - 40) = 7 -- fails", "SELECT count(*) FROM hit WHERE t = 1 OR t IS NULL OR t = 2.0",
		"SELECT count(*) FROM hit WHERE t <> ALL ('{1,2}')", "SELECT count(*) FROM hit WHERE t = 1 OR t = 2 AND ms > 99",
		"ALTER TABLE hit DISABLE ROW LEVEL SECURITY, ADD late int DEFAULT 5", "SELECT count(*) FROM hit WHERE late = 5")
	m.sameTables()
}

// shows runs statements, each first under EXPLAIN ANALYZE, whose output must contain a text. It needs a transaction block.
func (m mirrored) shows(text string, maxBytes int64, list ...string) {
	m.Helper()
	for _, sql := range list {
		if plan, err := m.sharded.Try("SAVEPOINT shown; EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) " + sql); !strings.Contains(plan, text) {
			m.Errorf("%s lacks %q: %s, %v", sql, text, plan, err)
		}
		m.sharded.Do("ROLLBACK TO shown")
		m.within(100, maxBytes, sql)
	}
}

func checkFragments(m mirrored) {
	m.same("BEGIN")
	m.shows("in 1 groups", 0, "SELECT count(*), sum(n) FROM hit JOIN head USING (t) WHERE head.t = 3", "SELECT count(*) FROM hit WHERE t = 1 AND t = 2")
	// A broadcast of one column of hit takes 300 kB.
	m.shows("hash exchange of hit", 250_000,
		"SELECT count(*), sum(a.ms), count(b.t) FROM hit a LEFT JOIN hit b ON a.ms = b.ms AND b.t > 9",
		"SELECT count(*), count(b.ms) FROM hit a LEFT JOIN hit b ON a.tag = b.tag AND b.ms < 30",
		"SELECT count(*) FROM hit a WHERE NOT EXISTS (SELECT FROM hit b WHERE b.ms = a.t)")
	m.shows("hash exchange of head", 60_000, "SELECT hit.t, count(id) FROM hit LEFT JOIN head ON n = hit.t GROUP BY 1 ORDER BY 1")
	m.shows("in 3 groups of hit", 10_000, "CREATE TABLE tags AS SELECT tag, sum(ms) FROM hit GROUP BY 1",
		"INSERT INTO tags SELECT tag, ms FROM hit WHERE ms % 500 = 0",
		"INSERT INTO tags SELECT tag, n FROM (SELECT tag, count(*) n FROM hit LEFT JOIN head USING (t) GROUP BY 1) s",
		"UPDATE tags SET sum = sum + n FROM (SELECT tag, count(*) n FROM hit GROUP BY 1) s WHERE s.tag = tags.tag",
		"MERGE INTO total USING (SELECT t, max(ms) FROM hit WHERE t < 9 GROUP BY 1) s ON s.t = total.t WHEN NOT MATCHED THEN INSERT VALUES (t, max)")
	// The fragments fail for a row that the LIMIT skips.
	m.same("CREATE TABLE retried AS SELECT 0 / (id - 299) FROM memo ORDER BY id LIMIT 1", "TABLE retried",
		"INSERT INTO part SELECT 0 / (id - 299), 9000 + id FROM memo ORDER BY id LIMIT 1")
	m.same("SELECT * FROM tags ORDER BY 1, 2", "SELECT count(*) FROM hit JOIN tags USING (tag)", "COMMIT",
		"INSERT INTO tags SELECT tag, sum(1 / (ms - 40)) FROM hit GROUP BY 1 -- fails",
		"BEGIN; DELETE FROM tags WHERE tag = 'T1'; SELECT count(*) FROM hit JOIN tags USING (tag); TRUNCATE hit; SELECT count(*) FROM hit; ROLLBACK")
	m.same("CREATE MATERIALIZED VIEW sums AS SELECT t, sum(ms) FROM hit GROUP BY 1", "CREATE MATERIALIZED VIEW few AS SELECT ms FROM hit WHERE ms < 20",
		"DELETE FROM hit WHERE ms = 15")
	m.within(20, 10_000, "REFRESH MATERIALIZED VIEW sums", "REFRESH MATERIALIZED VIEW few", "TABLE sums ORDER BY 1", "TABLE few ORDER BY 1")
}

func checkShipping(m mirrored) {
	m.same("BEGIN", "INSERT INTO hit VALUES (1, 1), (2, 2), (3, 3)", "PREPARE bump (int, int) AS UPDATE hit SET ms = ms + $2 WHERE t = $1")
	m.shows("shipped: to 3 groups", 1000, "UPDATE hit SET ms = ms + 1, tag = lower(tag), late = DEFAULT WHERE ms % 5 < 2",
		"INSERT INTO total SELECT t, sum(ms) FROM hit WHERE t >= 0 GROUP BY 1 ON CONFLICT (t) DO UPDATE SET ms = total.ms + excluded.ms",
		"DELETE FROM line USING head h WHERE (h.t, h.id) = (line.t, line.id) AND (n % 9 = 0 OR k = 3)",
		"INSERT INTO line SELECT t, id, 3 FROM head WHERE id < 99",
		"UPDATE part SET n = n + (SELECT ms FROM total WHERE t = part.t) WHERE t < 40",
		"UPDATE head SET n = n + 1 WHERE id = 77 RETURNING *, n * 2")
	if plan, err := m.sharded.Try("EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) UPDATE head SET n = n WHERE id = 77 RETURNING n"); strings.Contains(plan, "never") ||
		!strings.Contains(plan, "groups) (actual rows=1 loops=1)") {
		m.Errorf("got %s, %v", plan, err)
	}
	m.shows("shipped: to 1 groups", 1000, "EXECUTE bump (2, 7)", "INSERT INTO hit (ms, t, url) SELECT id, t, repeat(md5(mail), 999) FROM head WHERE t = 4")
	m.shows("in 3 groups", 1000, "SELECT count(*), sum(hit.ms), sum(total.ms), sum(length(url)) FROM hit JOIN total USING (t)")
	m.nodes[0].Writer().Refuses("SELECT FROM head WHERE id = 77 FOR SHARE NOWAIT", "55P03")
	for t := range 8 {
		m.same(fmt.Sprintf("EXECUTE bump (%d, %[1]d)", t))
	}
	m.same("SELECT count(*) FROM hit JOIN head ON n = ms", "COMMIT", "BEGIN; DELETE FROM hit; ROLLBACK",
		"UPDATE total SET ms = CASE WHEN t = 7 THEN -1 ELSE 0 END -- fails",
		"INSERT INTO line SELECT t, ms, 4 FROM total WHERE t = 5 -- fails",
		"UPDATE hit SET tag = url WHERE ms > 99 -- fails",
		"INSERT INTO hit (t, tag) SELECT t, 'longer than nine' FROM total -- fails",
		"UPDATE hit SET tag = 'longer than nine' -- fails",
		"SET ROLE tenant; DELETE FROM hit -- fails", "DEALLOCATE bump")
	m.sameTables()
}

// checkShippingFallback wants a shipped change to wait for a locked row, and to apply once.
func checkShippingFallback(m mirrored) {
	const first, second = "UPDATE total SET ms = 5 WHERE t = 3", "UPDATE total SET ms = ms * 2"
	other := m.nodes[0].Writer()
	other.Do("BEGIN; " + first)
	m.sharded.Refuses("SET LOCAL lock_timeout = 10; "+second, "55P03")
	done := make(chan error)
	go func() {
		_, err := m.sharded.Try(second)
		done <- err
	}()
	if other.Do("SELECT pg_sleep(0.05); COMMIT"); <-done != nil {
		m.Error("the waiting update has failed")
	}
	m.plain.Do(first, second)
	m.sharded.Do("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM total")
	other.Do("UPDATE total SET ms = ms WHERE t = 3")
	m.sharded.Refuses(second, "40001")
	m.sharded.Do("ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM total")
	other.Do(`SELECT citus_move_shard_placement(shardid, groupid, groupid % 3 + 1) FROM pg_dist_placement
		WHERE shardid = get_shard_id_for_distribution_column('total', 3)`)
	m.plain.Do("BEGIN")
	m.same(second, "SELECT sum(ms) FROM total", "COMMIT", second)
	m.sameTables()
}
