package timescaledb

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	_ "datapunk/ext/amcheck"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// oneChunk makes a hypertable whose only chunk, m_p20240104, has the values 0 to 99.
func oneChunk(c *nodetest.Conn, key string) {
	c.Run(`DROP TABLE IF EXISTS m; CREATE TABLE m (ts timestamptz NOT NULL, k int NOT NULL, v int, note text, ` + key + `); SELECT create_hypertable('m', 'ts');
		ALTER TABLE m SET (timescaledb.compress, timescaledb.segmentby = 'k');
		INSERT INTO m SELECT timestamptz '2024-01-05' + g * interval '1 s', g % 4, g FROM generate_series(0, 99) g`)
}

const compressAll = "SET lock_timeout = '5s'; SELECT compress_chunk(c) FROM show_chunks('m') c"

var chunkKeys = []string{"UNIQUE (ts, k)", "PRIMARY KEY (ts, k)", "PRIMARY KEY (k, ts)"}

func TestWritesAcrossCompression(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	old := n.As("postgres")
	old.Run("SET timezone = 'UTC'")
	const upsert = "INSERT INTO m VALUES ('2024-01-05 00:00:%02d', %d, 0) ON CONFLICT (ts, k) DO UPDATE SET v = m.v + 1000 RETURNING v"
	const late = `INSERT INTO m VALUES ('2024-01-05 00:00:01', 9, 5000); DELETE FROM m WHERE v = 50; UPDATE m SET v = 6000 WHERE v = 51`
	for i, key := range chunkKeys {
		for _, change := range []string{"SELECT", late} {
			for _, rewrites := range []string{compressAll, compressAll + "; UPDATE m SET note = 'x' WHERE v IN (52, 6000);" + compressAll + "; SELECT decompress_chunk('m_p20240104')"} {
				oneChunk(c, key)
				c.Run("UPDATE m SET note = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 999) g) WHERE v = 50")
				old.Want("BEGIN ISOLATION LEVEL "+[]string{"REPEATABLE READ", "SERIALIZABLE"}[i%2]+"; SELECT count(*) FROM m", "100")
				c.Run(change)
				for sql := range strings.SplitSeq(rewrites, ";") {
					c.Run(sql)
				}
				old.Want("INSERT INTO m VALUES ('2024-01-06', 1, 100) RETURNING v", "100")
				old.Want("UPDATE m SET v = -v WHERE k = 1 AND ts = '2024-01-05 00:00:01' RETURNING v", "-1")
				old.Want("DELETE FROM m WHERE v = 2 RETURNING v", "2")
				old.Want(fmt.Sprintf(upsert, 3, 3), "1003")
				old.Want("SELECT v FROM m WHERE v = 4 FOR UPDATE", "4")
				old.Want("SELECT count(*), sum(v), sum(length(note)) FROM m", "100|6046|31968")
				if change == late { // real conflicts remain
					for _, sql := range []string{"UPDATE m SET v = 0 WHERE v = 50", "DELETE FROM m WHERE v = 51", "SELECT FROM m WHERE v = 51 FOR SHARE", fmt.Sprintf(upsert, 1, 9), fmt.Sprintf(upsert, 51, 3)} {
						old.Fails("SAVEPOINT s; "+sql, "could not serialize")
						old.Run("ROLLBACK TO s")
					}
				}
				old.Run("COMMIT")
				c.Want("SELECT count(*), sum(v) FROM m", map[bool]string{false: "100|6046", true: "100|16945"}[change == late])
			}
		}
	}
}

// A snapshot that still has a deleted row must not get a second one with its key.
func TestDeletedKeyAcrossCompression(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	old := n.As("postgres")
	old.Run("SET timezone = 'UTC'")
	const insert = "INSERT INTO m VALUES ('2024-01-05 00:00:50', 2, 0)"
	for _, key := range chunkKeys {
		for _, before := range []string{"SELECT", compressAll} {
			for _, rewrites := range []string{"SELECT", compressAll, compressAll + "; DELETE FROM m WHERE v = 52; SELECT decompress_chunk('m_p20240104')"} {
				oneChunk(c, key)
				c.Run("DELETE FROM m WHERE v = 48")
				c.Run(before)
				old.Want("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM m", "99")
				c.Run("DELETE FROM m WHERE v = 50")
				for sql := range strings.SplitSeq(rewrites, ";") {
					c.Run(sql)
				}
				for _, sql := range []string{insert, insert + " ON CONFLICT DO NOTHING", "UPDATE m SET ts = ts + '4 s' WHERE v = 46"} {
					old.Fails("SAVEPOINT s; "+sql, "could not serialize")
					old.Run("ROLLBACK TO s")
				}
				// These keys are free in the snapshot too.
				old.Run("DELETE FROM m WHERE v = 4; INSERT INTO m VALUES ('2024-01-05 00:00:04', 0, 0), ('2024-01-05 00:00:48', 0, 0)")
				old.Want("SELECT count(*), count(DISTINCT (ts, k)) FROM m", "100|100")
				old.Run("COMMIT;" + insert)
			}
		}
	}
}

func TestWriteSkewAcrossCompression(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	oneChunk(c, chunkKeys[0])
	a, b := n.As("postgres"), n.As("postgres")
	for _, s := range []*nodetest.Conn{a, b} {
		s.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(v) FROM m")
	}
	c.Run(compressAll)
	a.Run("INSERT INTO m VALUES ('2024-01-06', 1, 1); COMMIT")
	b.Fails("INSERT INTO m VALUES ('2024-01-06', 2, 1); COMMIT", "could not serialize")
}

func TestCompressionBesideWriters(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testCompressionBesideWriters)
}

func testCompressionBesideWriters(t *testing.T) {
	n, c := start(t)
	writer, compressor, done := n.As("postgres"), n.As("postgres"), make(chan error)
	compress := func() {
		go func() { _, err := compressor.Try("SELECT compress_chunk(c) FROM show_chunks('m') c"); done <- err }()
		c.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	}
	c.Run("CREATE EXTENSION amcheck; SET lock_timeout = '2s'")
	for _, key := range chunkKeys {
		for change, want := range map[string]string{"INSERT INTO m VALUES ('2024-01-06', 1, 7)": "100|2", "UPDATE m SET v = v + 7 WHERE v = 1": "101|0"} {
			oneChunk(c, key)
			writer.Run("BEGIN;" + change)
			compress()
			c.Run("INSERT INTO m VALUES ('2024-01-07', 1, 1)") // passes the waiting compression
			writer.Run("COMMIT")
			nodetest.Must(t, <-done)
			c.Want("SELECT compressed_rows, changed_rows FROM datapunk.compression('m_p20240104')", want)
			c.Want("SELECT sum(v) FROM m", "4958")
			c.Run("SELECT bt_index_check(indexrelid, true) FROM pg_index WHERE indrelid = 'm_p20240104'::regclass")
		}
	}

	// In a deadlock over two chunks, the compression gives way.
	oneChunk(c, chunkKeys[0])
	c.Run("INSERT INTO m VALUES ('2024-02-01', 1, 1)")
	writer.Run("BEGIN; INSERT INTO m VALUES ('2024-02-01', 2, 1)")
	compress()
	writer.Run("INSERT INTO m VALUES ('2024-01-06', 1, 1); COMMIT")
	if err := <-done; err == nil || !strings.Contains(err.Error(), "deadlock") {
		t.Errorf("the compression ended with %v", err)
	}

	// A stable function keeps the snapshot of a statement that a compression overtakes.
	oneChunk(c, chunkKeys[0])
	c.Run("CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(v) FROM m); END'; SELECT pg_advisory_lock(1)")
	result := make(chan string)
	go func() { rows, _ := writer.Try("SELECT total(), pg_advisory_lock(1), total()"); result <- rows }()
	c.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	c.Run("DELETE FROM m WHERE v < 50")
	c.Run(compressAll)
	c.Run("SELECT pg_advisory_unlock(1)")
	if got := <-result; got != "4950||4950" {
		t.Errorf("the sums are %s", got)
	}

	// An upsert that a compression overtakes still conflicts with the rows that its snapshot lacks, and only with those.
	for _, action := range []string{"NOTHING", "UPDATE SET v = 0"} {
		for changed, conflicts := range map[string]bool{"4": true, "8": false} {
			oneChunk(c, chunkKeys[0])
			c.Run("SELECT pg_advisory_lock(2)")
			writer.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SET timezone = 'UTC'")
			go func() {
				_, err := writer.Try(`INSERT INTO m SELECT ('2024-01-05 00:00:04' || pg_advisory_xact_lock(2))::timestamptz, 0 ON CONFLICT (ts, k) DO ` + action)
				done <- err
			}()
			c.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
			c.Run("UPDATE m SET v = -1 WHERE v = " + changed)
			c.Run(compressAll)
			c.Run("SELECT pg_advisory_unlock(2)")
			if err := <-done; conflicts != (err != nil) || conflicts && !strings.Contains(err.Error(), "could not serialize") {
				t.Errorf("after a change of row %s, DO %s ended with %v", changed, action, err)
			}
			writer.Run("ROLLBACK")
		}
	}
}

// TestRecompression makes random changes to a chunk and to a plain table, and compresses the chunk after each.
func TestRecompression(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	r := rand.New(rand.NewPCG(1, 2))
	c.Run("CREATE EXTENSION amcheck")
	for _, key := range chunkKeys[1:] {
		both := func(sql string) { c.Want(strings.ReplaceAll(sql, "@", "m"), c.Run(strings.ReplaceAll(sql, "@", "p"))) }
		oneChunk(c, key)
		c.Run(`INSERT INTO m SELECT timestamptz '2024-01-05' + g * interval '1 s', g % 4, g FROM generate_series(100, 69999) g; CREATE INDEX ON m USING hash (v);
			DROP TABLE IF EXISTS p; CREATE TABLE p AS TABLE m;` + compressAll)
		const state = "SELECT (SELECT count(*) FROM datapunk.segments WHERE relname = 'm_p20240104'), table_bytes + index_bytes FROM datapunk.compression('m_p20240104')"
		const place = "SELECT ctid FROM m WHERE v = 77"
		segments, size, _ := strings.Cut(c.Run(state), "|")
		ctid := c.Run(place)
		for i := range 12 {
			at := 100 + r.IntN(69000)
			both("WITH w AS (" + []string{
				fmt.Sprintf("INSERT INTO @ VALUES (timestamptz '2024-01-05' + interval '%d.5 s', %d, -1, repeat('x', %d))", at, r.IntN(5), r.IntN(2)*20000),
				fmt.Sprintf("UPDATE @ SET k = k + 4, note = 'u' WHERE v BETWEEN %d AND %d", at, at+9),
				fmt.Sprintf("DELETE FROM @ WHERE v IN (%d, 69999)", at)}[i%3] + " RETURNING 1) SELECT count(*) FROM w")
			c.Want(compressAll+"; SELECT changed_rows FROM datapunk.compression('m_p20240104')", "0")
			both(fmt.Sprintf("SELECT count(*), sum(hashtext(x::text)), (SELECT count(*) FROM @ WHERE v = %d) FROM @ x", at))
		}
		c.Want(place, ctid) // the rows were not written again
		c.Want("SELECT a <= 2 * "+segments+", b < 1.5 * "+size+" + 20000 FROM ("+state+") s(a, b)", "t|t")
		c.Run("SELECT bt_index_check(indexrelid, true) FROM pg_index JOIN pg_class x ON x.oid = indexrelid WHERE indrelid = 'm_p20240104'::regclass AND relam = 403")
		n.Restart()
		c = n.As("postgres")
		c.Run("SET timezone = 'UTC'")
		both("SELECT count(*), sum(hashtext(x::text)) FROM @ x")
		c.Run("UPDATE m SET note = 'many' WHERE v < 3000")
		if c.Run(compressAll); c.Run(place) == ctid {
			t.Error("the rows were not sorted after many changes")
		}
	}
}
