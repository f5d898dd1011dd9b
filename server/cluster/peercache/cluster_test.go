package peercache_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

var (
	seed        = flag.Uint64("seed", 1, "of the concurrent test")
	writes      = flag.Int("writes", 30, "in the concurrent test")
	ownSegments = flag.Bool("own-segments", false, "wait until each node has built segments, instead of copying them when it joins")
	coldRows    = flag.Int("rows", 20000, "of the cold tables; at least 20000")
)

func TestCluster(t *testing.T) {
	testsize.Slow(t)
	reads := startS3(t)
	c := startCluster(t, func(c *cluster) {
		if !*ownSegments {
			c.load("by_column", "on")
		}
	})
	c.results()
	c.privileges()
	c.concurrentWrites("ledger")
	c.coldTables(reads)
	c.failover()
}

func (c *cluster) wantStatus(on *nodetest.Conn, query, status string) {
	c.t.Helper()
	if plan := on.Run("EXPLAIN ANALYZE " + query); !strings.Contains(plan, "Result Cache: "+status) {
		c.t.Errorf("%s: want %s:\n%s", query, status, plan)
	}
}

func peerHits(on *nodetest.Conn, cache string) int {
	n, _ := strconv.Atoi(on.Run("SELECT peer_hits FROM datapunk.cache_stats WHERE cache = '" + cache + "'"))
	return n
}

func (c *cluster) results() {
	c.Run("CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (id int PRIMARY KEY, n numeric, m mood DEFAULT 'ok'); CREATE TABLE other (n int)")
	c.Run("SET datapunk.result_cache = on")
	on := []*nodetest.Conn{c.Conn, c.reader(1, "postgres"), c.reader(2, "postgres")}
	const query = "SELECT sum(n), max(m) FROM t"
	for i, step := range [][2]string{
		{"INSERT INTO t VALUES (1, 1.25)", "1.25|ok"},
		{"UPDATE t SET n = 2.25", "2.25|ok"},
		{"ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'", "2.25|fine"},
		{"ALTER TABLE t ALTER n TYPE int", "2|fine"},
		{"ALTER TABLE t DROP n, ADD n int DEFAULT 7", "7|fine"},
		{"TRUNCATE t; INSERT INTO t (id, n) VALUES (1, 8)", "8|fine"},
	} {
		c.Run(step[0])
		c.wantStatus(on[i%3], query, "miss")
		c.Run("INSERT INTO other VALUES (1)")
		on[i%3].Want(query, step[1]) // catches up: another follower may redo both commits as one
		for _, conn := range []*nodetest.Conn{on[(i+1)%3], on[(i+2)%3]} {
			c.wantStatus(conn, query, "peer hit")
			c.wantStatus(conn, query, "hit")
			conn.Want(query, step[1])
		}
	}
	on[1].Want("SELECT peer_hits, peer_misses, peer_failures FROM datapunk.cache_stats WHERE cache = 'result'", "4|2|0")

	// Catalog versions are a node's own, and settings are part of the key.
	on[2].Run("SET timezone = 'Asia/Tokyo'")
	c.wantStatus(on[2], query, "miss")
	for _, conn := range on[:2] {
		c.wantStatus(conn, "SELECT tableoid::regclass FROM t", "miss")
		c.wantStatus(conn, "SELECT (id, n) FROM t", "miss")
	}
}

func (c *cluster) privileges() {
	c.Run(`CREATE USER ann; CREATE USER bob; CREATE TABLE mail AS VALUES ('ann'), ('bob'); GRANT SELECT ON mail TO ann, bob;
		ALTER TABLE mail ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON mail USING (column1 = current_user)`)
	c.reader(0, "ann").Want("TABLE mail", "ann")
	c.reader(1, "bob").Want("TABLE mail", "bob")
	c.wantStatus(c.reader(1, "ann"), "TABLE mail", "peer hit")
	c.Run("REVOKE SELECT ON mail FROM ann")
	c.reader(2, "ann").Fails("TABLE mail", "permission denied")
}

// concurrentWrites compares cached results with uncached ones of the same snapshot, also on followers that lag.
func (c *cluster) concurrentWrites(table string) {
	c.Run("CREATE TABLE " + table + " AS SELECT 0 AS n")
	var hits atomic.Int64
	var readers sync.WaitGroup
	progress, done := make(chan struct{}), make(chan struct{})
	for i := range 6 {
		conn, random := c.reader(i%3, "postgres"), rand.New(rand.NewPCG(*seed, uint64(i)))
		conn.Run("SET datapunk.max_staleness = " + []string{"0", "'1min'"}[i/3])
		readers.Go(func() {
			before := peerHits(conn, "result")
			for {
				query := fmt.Sprintf("SELECT sum(n), %d FROM %s", random.IntN(2), table)
				conn.Run("BEGIN ISOLATION LEVEL REPEATABLE READ")
				if got, want := conn.Run(query), conn.Run("/*+ NoResultCache */ "+query); got != want {
					c.t.Errorf("seed %d, node %d: got %s, want %s", *seed, i%3, got, want)
				}
				conn.Run("COMMIT")
				select {
				case progress <- struct{}{}:
				case <-done:
					hits.Add(int64(peerHits(conn, "result") - before))
					return
				}
			}
		})
	}
	changes := []string{"UPDATE @ SET n = n + 1", "INSERT INTO @ VALUES (1)", "BEGIN; DELETE FROM @; ROLLBACK", "INSERT INTO other VALUES (1)",
		"BEGIN; SET LOCAL synchronous_commit = off; UPDATE @ SET n = n + 1; COMMIT", "ANALYZE @"}
	random := rand.New(rand.NewPCG(*seed, 99))
	for range *writes {
		c.Run(strings.ReplaceAll(changes[random.IntN(len(changes))], "@", table))
		for range random.IntN(16) {
			select {
			case <-progress:
			case <-time.After(time.Second): // the readers have failed
			}
		}
	}
	close(done)
	if readers.Wait(); hits.Load() == 0 {
		c.t.Error("no result came from a peer")
	}
}

func (c *cluster) load(table, columnar string) {
	c.Run(fmt.Sprintf(`CREATE TABLE %s (id int PRIMARY KEY, note text) WITH (datapunk.columnar = %s, autovacuum_enabled = off);
		INSERT INTO %[1]s SELECT g, md5(g::text) FROM generate_series(1, %[3]d) g`, table, columnar, *coldRows))
	c.Run("VACUUM " + table)
}

func (c *cluster) coldTables(reads *atomic.Int64) {
	c.Run("CREATE TABLESPACE cold LOCATION 's3://bucket/test'")
	if c.load("by_row", "off"); *ownSegments {
		c.load("by_column", "on")
	}
	for i := range c.nodes {
		c.reader(i, "postgres").Await("SELECT count(*) > 0 FROM datapunk.segments WHERE relname = 'by_column'", "t")
	}
	c.Run("ALTER TABLE by_row SET TABLESPACE cold; ALTER TABLE by_column SET TABLESPACE cold")
	var on [3]*nodetest.Conn
	for i := range on {
		c.reader(i, "postgres").Await("SELECT count(*) FROM datapunk.storage_report WHERE cold_bytes > 0 AND pending_bytes = 0", "2")
		if i > 0 {
			c.restart(i) // empties its caches
		}
		on[i] = c.reader(i, "postgres")
		on[i].Run("SET datapunk.result_cache = off")
	}
	for _, name := range []string{"by_row", "by_column"} {
		query := "SELECT count(*), sum(hashtext(note || id)) FROM " + name
		want := on[1].Run(query)
		before, hits := reads.Load(), peerHits(on[2], "tablespace")
		on[2].Want(query, want)
		if hits = peerHits(on[2], "tablespace") - hits; before == 0 || reads.Load()-before > before/5 || hits == 0 {
			c.t.Errorf("%s: %d reads of S3, then %d and %d peer hits", name, before, reads.Load()-before, hits)
		}
	}

	// A cursor that began on a peer's rows continues locally, at its own snapshot.
	on[2].Run("BEGIN; DECLARE c NO SCROLL CURSOR FOR SELECT id FROM by_row; MOVE 10 IN c")
	c.Run("DELETE FROM by_row WHERE id BETWEEN 19991 AND 20000; DELETE FROM by_column WHERE id BETWEEN 19991 AND 20000")
	left := strconv.Itoa(*coldRows - 10)
	on[1].Want("SELECT count(note) FROM by_row", left)
	on[2].Run("MOVE 19989 IN c")
	on[2].Want("FETCH 1 IN c", "20000")
	on[2].Run("COMMIT")
	for _, conn := range on {
		conn.Want("SELECT count(note) FROM by_row UNION ALL SELECT count(note) FROM by_column", left, left)
	}
}

// failover replaces the leader, whose store is then opened again.
func (c *cluster) failover() {
	const query = "SELECT sum(n) FROM t"
	successor := c.reader(1, "postgres")
	successor.Want(query, "8")
	successor.Want("SELECT pg_promote()", "t")
	c.Conn = c.connect(1, "postgres", "")
	c.wantStatus(c.reader(0, "postgres"), query, "peer hit")
	c.concurrentWrites("journal")
}
