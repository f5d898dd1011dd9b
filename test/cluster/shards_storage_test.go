package cluster

import (
	"fmt"
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// mirroredTables runs statements on ordinary tables in the schema o, and on distributed ones in d. @ stands for the schema.
type mirroredTables struct{ *servertest.Client }

func (w mirroredTables) both(texts ...string) {
	w.Helper()
	for _, sql := range texts {
		w.Do(strings.ReplaceAll(sql, "@.", "o."), strings.ReplaceAll(sql, "@.", "d."))
	}
}

// create distributes the table by its column k.
func (w mirroredTables) create(name, definition string) {
	w.both("CREATE TABLE @." + name + " " + definition)
	w.Do("SELECT create_distributed_table('d." + name + "', 'k', shard_count => 6)")
}

func (w mirroredTables) agree(queries ...string) {
	w.Helper()
	for _, sql := range queries {
		w.Want(strings.ReplaceAll(sql, "@.", "d."), w.Do(strings.ReplaceAll(sql, "@.", "o.")))
	}
}

func (w mirroredTables) explains(sql, part string) {
	w.Helper()
	if plan := w.Do("EXPLAIN " + strings.ReplaceAll(sql, "@.", "d.")); !strings.Contains(plan, part) {
		w.Errorf("%s lacks %s: %s", sql, part, plan)
	}
}

// Each of these compares tables that TestShardStorage creates.
var (
	largeValueQueries = []string{"SELECT k, n, md5(body) FROM @.large ORDER BY k", "SELECT sum(hashtext(body)) FROM @.large WHERE body > '5'",
		"SELECT k, md5(body) FROM @.heap ORDER BY k"}
	segmentQueries = []string{"SELECT k % 10, sum(n), count(tag) FROM @.facts GROUP BY 1 ORDER BY 1", "SELECT count(*), min(k) FROM @.facts WHERE tag = 't3' AND k > 50",
		"SELECT k FROM @.facts ORDER BY n DESC, k LIMIT 3", "SELECT sum(f.n + p.n) FROM @.facts f JOIN @.packed p USING (k)",
		"SELECT count(*) FROM @.facts f WHERE k < 300 AND n > (SELECT n FROM @.packed WHERE k = f.k)",
		"SELECT tag, sum(n) FROM @.packed GROUP BY 1 ORDER BY 1", "SELECT * FROM @.packed WHERE k = 7 OR n = 12 ORDER BY k"}
	indexQueries = []string{"SELECT k FROM @.docs WHERE tags @> '{a1,b2}' ORDER BY k DESC", "SELECT count(*) FROM @.docs WHERE tags <@ '{a1,b2,b3}'",
		`SELECT sum(k) FROM @.docs WHERE doc @> '{"n": 3}'`, "SELECT sum(k) FROM @.docs WHERE during && int4range(10, 30)", "SELECT sum(k), max(doc::text) FROM @.docs WHERE at <@ box '(2,2),(9,9)'",
		"SELECT k FROM @.docs WHERE v IS NOT NULL ORDER BY v <-> '[0.3,0.2,0.1]' LIMIT 7", "SELECT k FROM @.docs WHERE k % 50 = 1 ORDER BY v <#> '[0.3,0.2,0.1]' LIMIT 5",
		"SELECT count(*), sum(k) FROM (SELECT k FROM @.docs WHERE v IS NOT NULL ORDER BY v <-> '[0,0,1]' LIMIT 9999) s"}
)

func (w mirroredTables) agreeOnAll(otherModes ...string) {
	w.Helper()
	for _, mode := range append(otherModes, "always") {
		w.Do("SET datapunk.distribute = " + mode)
		w.agree(largeValueQueries...)
		w.agree(segmentQueries...)
		w.Do("SET enable_seqscan = off; SET ivfflat.probes = 3")
		w.agree(indexQueries...)
		w.Do("RESET enable_seqscan")
	}
}

func (w mirroredTables) change(round int) {
	for _, sql := range []string{
		"UPDATE @.large SET n = n + 1; UPDATE @.large SET k = k + 100 WHERE k % 7 = #; UPDATE @.large SET body = noise(k + #) WHERE k % 5 = #; DELETE FROM @.large WHERE k = 20 + #",
		"UPDATE @.heap SET body = noise(-#) WHERE k % 5 = #",
		"UPDATE @.facts SET n = n * 2, tag = 't3' WHERE k % 97 = #; DELETE FROM @.facts WHERE k % 89 = #; INSERT INTO @.facts VALUES (-#, #)",
		"UPDATE @.packed SET n = 12 WHERE k % 97 = #; DELETE FROM @.packed WHERE k % 89 = #; INSERT INTO @.packed VALUES (-#, #)",
		"UPDATE @.docs SET tags = '{a1,b2}', v = point_of(k + # * 1000) WHERE k % 13 = #; DELETE FROM @.docs WHERE k % 31 = #; UPDATE @.docs SET v = NULL WHERE k = 10 + #",
	} {
		w.both(strings.ReplaceAll(sql, "#", fmt.Sprint(round)))
	}
}

func TestShardStorage(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testShardStorage)
}

func testShardStorage(t *testing.T) {
	a, b, c := servertest.StartCluster(t, map[string]string{"datapunk.election_timeout": "1s"}, `CREATE EXTENSION citus; CREATE EXTENSION vector; CREATE SCHEMA o; CREATE SCHEMA d;
		CREATE FUNCTION noise(int) RETURNS text IMMUTABLE RETURN (SELECT string_agg(md5(i || '.' || $1), '') FROM generate_series(1, 200) i);
		CREATE FUNCTION point_of(int) RETURNS vector IMMUTABLE RETURN ARRAY[sin($1), cos($1 * 1.7), sin($1 * 2.9)]::vector`)
	w := mirroredTables{a.Writer()}
	w.create("large", "(k int PRIMARY KEY, n int, body text)")
	w.create("heap", "(k int, body text)")
	w.create("facts", "(k int PRIMARY KEY, n int, tag text) WITH (datapunk.columnar = on)")
	w.create("packed", "(k int PRIMARY KEY, n int, tag text)")
	w.create("docs", "(k int PRIMARY KEY, tags text[], doc jsonb, during int4range, at point, v vector(3))")
	w.both(`INSERT INTO @.large SELECT g, 0, noise(g) FROM generate_series(1, 60) g; INSERT INTO @.heap SELECT k, body FROM o.large WHERE k < 12;
		INSERT INTO @.facts SELECT g, g % 1000, 't' || g % 7 FROM generate_series(1, 3000) g; INSERT INTO @.packed TABLE o.facts;
		INSERT INTO @.docs SELECT g, ARRAY['a' || g % 3, 'b' || g % 17], jsonb_build_object('n', g % 9), int4range(g, g + 5), point(g % 20, g / 20), point_of(g) FROM generate_series(1, 600) g`,
		`CREATE INDEX ON @.docs USING gin (tags, doc); CREATE INDEX ON @.docs USING gist (during); CREATE INDEX ON @.docs USING spgist (at); CREATE INDEX ON @.docs USING hnsw (v vector_l2_ops);
		CREATE INDEX ON @.docs USING ivfflat (v vector_ip_ops) WITH (lists = 3); CREATE INDEX ON @.facts USING bitmap (tag); CREATE INDEX ON @.packed (n)`,
		"ALTER TABLE @.packed SET (datapunk.compressed = on)", "VACUUM ANALYZE @.facts, @.docs")
	w.agreeOnAll("off")
	w.agree("SELECT compressed_rows FROM datapunk.compression('@.packed')")
	checkStorageCalls(a, w)
	w.explains(segmentQueries[0], "in 3 groups")
	checkSegmentScans(w, a, b, c)

	w.Do("BEGIN; SAVEPOINT s")
	w.change(1)
	w.agreeOnAll()
	w.Do("ROLLBACK TO s")
	w.change(2)
	w.Do("COMMIT")
	mirroredTables{b.Coordinator()}.agreeOnAll()

	w.Do("CREATE TABLESPACE cold LOCATION '"+t.TempDir()+"'", "ALTER TABLE d.packed SET TABLESPACE cold", "ALTER TABLE d.large SET TABLESPACE cold")
	for _, db := range []*servertest.Client{w.Client, c.Reader()} {
		db.Await("SELECT count(*) FROM datapunk.storage_report WHERE cold_bytes > pending_bytes", "2")
	}

	old := mirroredTables{a.Writer()}
	old.Do("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM d.large")
	w.change(3)
	w.Do("SELECT datapunk.split_shard('d.docs', 80)", "SELECT datapunk.move_shard('d.docs', 80, 2)", "SELECT datapunk.move_shard('d.docs', 400, 0)")
	w.agreeOnAll()
	w.change(4)
	w.agreeOnAll()
	w.both("VACUUM @.facts, @.docs, @.large")
	old.agreeOnAll("off")
	old.Do("COMMIT")
	w.Do("SELECT datapunk.move_shard('d.docs', 400, 3)")
	checkSegmentScans(w, a, b, c)

	b.Stop()
	b.Start()
	a.AwaitHealthy()
	w.change(5)
	w.agreeOnAll()
	w.Do("CALL datapunk.check()")

	w.Do("ALTER DATABASE postgres SET datapunk.max_storage = 0")
	a.Writer().Refuses("ALTER TABLE d.packed ALTER n TYPE bigint", "datapunk.max_storage")
}

// checkStorageCalls wants large values to stay in their groups, and indexes to be searched there.
func checkStorageCalls(a *servertest.Peer, w mirroredTables) {
	w.Do("SET enable_seqscan = off; SET datapunk.distribute = off")
	defer w.Do("RESET ALL")
	w.explains(indexQueries[0], "docs_tags_doc_idx")
	w.explains(indexQueries[5], "docs_v_idx ")
	calls := &a.Node.ShardCounters().RemoteCalls
	for sql, most := range map[string]int64{largeValueQueries[0]: 8, indexQueries[0]: 8, indexQueries[5]: 8} {
		fewest := int64(1 << 30) // background work makes calls too
		for range 3 {
			before := calls.Load()
			w.Do(strings.ReplaceAll(sql, "@.", "d."))
			fewest = min(fewest, calls.Load()-before)
		}
		if tooManyCalls(fewest, most) {
			a.Errorf("%s makes %d calls", sql, fewest)
		}
	}
	w.Do("CHECKPOINT")
	w.Want("SELECT large_value_bytes > live_bytes FROM datapunk.storage_report WHERE relation = 'd.large'::regclass", "t")
}

// checkSegmentScans wants each fragment to read its group's segments.
func checkSegmentScans(w mirroredTables, peers ...*servertest.Peer) {
	w.Helper()
	scans := func() (n int64) {
		for _, p := range peers {
			n += p.Node.SegmentScans()
		}
		return n
	}
	w.Do("SET datapunk.distribute = always; SET parallel_setup_cost = 0")
	defer w.Do("RESET ALL")
	for _, table := range []string{"facts", "packed"} {
		before := scans()
		if w.Do("SELECT max(tag) FROM d." + table); scans()-before != 3 {
			w.Errorf("%d of 3 fragments have read segments of %s", scans()-before, table)
		}
	}
	w.agree(segmentQueries...)
}
