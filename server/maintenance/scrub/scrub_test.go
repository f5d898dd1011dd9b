package scrub_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	_ "datapunk/ext/datapunk"
	"datapunk/index/column"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

const (
	findings = `SELECT name, detail FROM datapunk.health WHERE name IN ('scrubber', 'upgrade') AND state <> 'ok' ORDER BY name, detail COLLATE "C"`
	progress = "SELECT detail FROM datapunk.health WHERE name = 'scrubber' AND state = 'ok'"
	compared = "all copies have been compared"
	// round is the default of autovacuum_naptime. With a naptime of a second, a changed copy is compared again after recheck.
	round, recheck = time.Minute, time.Minute
)

// damage changes the keys of a stopped node.
type damage struct {
	kv.Txn
	t *testing.T
}

func spoil(t *testing.T, dir string, fn func(damage)) {
	db, err := txn.Open(txn.Options{Dir: dir})
	nodetest.Must(t, err)
	defer db.Close()
	s := db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{Local: true})
	fn(damage{tx, t})
	_, err = tx.Commit(t.Context())
	nodetest.Must(t, err)
}

// read returns the first keys of a storage.
func (d damage) read(id kv.StorageID) *kv.Batch {
	scan, b := d.LatestScan(id.Span(), kv.ScanOptions{}), new(kv.Batch)
	defer scan.Close()
	nodetest.Must(d.t, scan.Next(d.t.Context(), b, 10))
	return b
}

// copyColumn gives the second column of a table's first segment the values of the first.
func (d damage) copyColumn(rows kv.StorageID) {
	stored, err := d.Latest(d.t.Context(), column.Key(rows))
	nodetest.Must(d.t, err)
	segments, err := column.Decode(stored.Value)
	nodetest.Must(d.t, err)
	b := d.read(segments.Segments[0].Storage) // the version, the keys, and the columns
	nodetest.Must(d.t, d.Put(b.Key(3), b.Value(2)))
}

func storageOf(t *testing.T, c *nodetest.Conn, relation string) kv.StorageID {
	id, err := strconv.Atoi(c.Run("SELECT pg_relation_filenode('" + relation + "')::int8 - 16384"))
	nodetest.Must(t, err)
	return kv.StorageID(id)
}

const createTable = `CREATE TABLE t (a int, b int) WITH (datapunk.columnar = on); INSERT INTO t SELECT g, 1 FROM generate_series(1, 500) g`

func TestWrongCopiesAreReplaced(t *testing.T) {
	simulation.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		n := nodetest.StartIn(t, dir, "datapunk.result_cache=on")
		n.Run(createTable + "; CREATE INDEX lacking ON t (a); CREATE INDEX extra ON t (a) INCLUDE (b); CREATE INDEX sound ON t USING hash (a)")
		n.Run("VACUUM t")
		time.Sleep(2 * round)
		n.Want(progress, compared)
		rows, lacking, extra := storageOf(t, n.Conn, "t"), storageOf(t, n.Conn, "lacking"), storageOf(t, n.Conn, "extra")
		n.RestartAfter(func() {
			spoil(t, dir, func(d damage) {
				d.copyColumn(rows)
				nodetest.Must(t, d.Delete(d.read(lacking).Key(0), nil))
				nodetest.Must(t, d.Put(append(bytes.Clone(d.read(extra).Key(0)), 1), d.read(extra).Value(0)))
			})
		})
		const sum = "SELECT sum(b) FROM t"
		if n.Run(sum) == "500" {
			t.Error("the wrong segment is not read")
		}
		n.Fails("CALL datapunk.check()", "3 faults found")
		time.Sleep(2 * round)
		n.Want(findings,
			"scrubber|index public.extra in database postgres differed from its table, and is rebuilt",
			"scrubber|index public.lacking in database postgres differed from its table, and is rebuilt",
			"scrubber|the column segments of table public.t in database postgres differed from its rows in column b, and are rebuilt")
		n.Want(sum, "500")
		n.Want("SELECT count(*), bool_and(indisvalid), (SELECT sum(rows) FROM datapunk.segments) FROM pg_index WHERE indrelid = 't'::regclass", "3|t|500")
		n.Run("CALL datapunk.check()")
		n.Run("CALL datapunk.acknowledge_findings()")
		n.Want(findings)
	})
}

func TestIndexThatCannotBeRepaired(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		n := nodetest.StartIn(t, dir)
		n.Run("CREATE TABLE t (a int); INSERT INTO t VALUES (1), (2); CREATE UNIQUE INDEX duplicates ON t (a)")
		index := storageOf(t, n.Conn, "duplicates")
		n.RestartAfter(func() { spoil(t, dir, func(d damage) { nodetest.Must(t, d.Delete(d.read(index).Key(0), nil)) }) })
		n.Run("INSERT INTO t VALUES (1)")
		time.Sleep(3 * round)
		n.Want(findings, "scrubber|index public.duplicates in database postgres differs from its table and is not used. Its rebuild failed with SQLSTATE 23505")
		n.Want("SELECT indisvalid FROM pg_index WHERE indrelid = 't'::regclass", "f")
		n.Run("DELETE FROM t WHERE a + 0 = 1; REINDEX INDEX duplicates")
		n.Want(findings)
	})
}

func TestIndexesOnFunctionsOfSettingsAreLeftAlone(t *testing.T) {
	simulation.Run(t, func(t *testing.T) {
		n := nodetest.Start(t, "timezone=UTC")
		n.Run(`SET timezone = 'Europe/Berlin'; CREATE SCHEMA app; SET search_path = public, app;
			CREATE FUNCTION day(timestamptz) RETURNS date IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1::date; END';
			CREATE OPERATOR @ (RIGHTARG = timestamptz, FUNCTION = day);
			CREATE FUNCTION app.one() RETURNS int IMMUTABLE RETURN 1;
			CREATE FUNCTION f(timestamptz) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN one(); END';
			CREATE TABLE t (at timestamptz); INSERT INTO t VALUES ('2024-01-01 12:00'), ('2024-01-02 00:30');
			CREATE INDEX by_path ON t (f(at)); CREATE UNIQUE INDEX by_day ON t (day(at));
			CREATE INDEX by_operator ON t ((@ at)); CREATE INDEX partial ON t (at) WHERE day(at) = '2024-01-02'`)
		const indexes = "SELECT pg_relation_filenode(indexrelid), indisvalid FROM pg_index WHERE indrelid = 't'::regclass ORDER BY 1"
		before := n.Run(indexes)
		time.Sleep(3 * round)
		n.Want(indexes, strings.Split(before, "\n")...)
		n.Want(findings)
		n.Want("SELECT count(*) FROM datapunk.health WHERE state = 'ok' AND detail LIKE '%cannot be confirmed%'", "4")

		n.Fails("CALL datapunk.check()", "4 faults found")
		if got := strings.Join(n.Notices, "\n"); !strings.Contains(got, "by_path could not be checked: function one() does not exist") {
			t.Error(got)
		}
		n.Run("ALTER DATABASE postgres SET timezone FROM CURRENT; ALTER DATABASE postgres SET search_path FROM CURRENT")
		n.Run("CALL datapunk.check()")
	})
}

// A table that changes between the steps of a pass raises no alarm, and does not hide an entry that is left over.
func TestPassBesideWriters(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		n := nodetest.StartIn(t, dir)
		n.Run(`CREATE TABLE t (id int PRIMARY KEY, a int, tags int[]) WITH (datapunk.columnar = on);
			INSERT INTO t SELECT g, g, ARRAY[g % 7, g % 11] FROM generate_series(1, 9000) g;
			CREATE INDEX stale ON t (a); CREATE INDEX ON t (a) WHERE a % 2 = 0; CREATE INDEX ON t USING gin (tags); CREATE INDEX ON t USING brin (a)`)
		stale := storageOf(t, n.Conn, "stale")
		n.RestartAfter(func() {
			spoil(t, dir, func(d damage) {
				b := d.read(stale)
				nodetest.Must(t, d.Put(append(bytes.Clone(b.Key(0)), 1), b.Value(0)))
			})
		})
		time.Sleep(round)
		for i := 2; n.Run(progress) != compared; i++ {
			n.Run(fmt.Sprintf("UPDATE t SET a = a + 1, tags = tags || a WHERE id = %d; DELETE FROM t WHERE id = 9000 - %[1]d; INSERT INTO t VALUES (-%[1]d, 0, '{1}')", i))
			time.Sleep(70 * time.Millisecond)
		}
		n.Want(findings, "scrubber|index public.stale in database postgres differed from its table, and is rebuilt")
	})
}

func TestUnchangedCopiesAreLeftAlone(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		n := nodetest.Start(t, "autovacuum=off", "autovacuum_naptime=1")
		n.Run(`CREATE SEQUENCE calls; CREATE TABLE t AS SELECT 1 AS a;
			CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN PERFORM nextval('public.calls'); RETURN $1; END$$; CREATE INDEX ON t (f(a))`)
		callsDuring := func(d time.Duration) string {
			n.Run("SELECT setval('calls', 100)")
			time.Sleep(d)
			return n.Run("SELECT last_value - 100 FROM calls")
		}
		first, idle := callsDuring(2*time.Second), callsDuring(2*recheck)
		n.Restart()
		restarted := callsDuring(2 * time.Second)
		n.Run("INSERT INTO t VALUES (2)")
		if got := fmt.Sprint(first, " ", idle, " ", restarted, " ", callsDuring(2*recheck)); got != "1 0 0 2" {
			t.Errorf("rows compared at first, when idle, after a restart and after a change: %s", got)
		}
	})
}

func TestFollowerScrubsItsSegments(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		leader := nodetest.StartIn(t, dir)
		leader.Run(createTable + "; CREATE INDEX ON t (a)")
		leader.Run("VACUUM t")
		rows := storageOf(t, leader.Conn, "t")
		leader.RestartAfter(func() { spoil(t, dir, func(d damage) { d.copyColumn(rows) }) })
		leader.Run("CALL datapunk.token()")
		var log strings.Builder
		o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: &log, Join: leader.Address, Token: leader.Notices[0]}
		joined, err := nodetest.StartNode(t, o) // its copy of the store has the wrong segment
		nodetest.Must(t, err)
		defer func(n *node.Node) { nodetest.Must(t, n.Stop()) }(joined)
		time.Sleep(3 * round)
		follower := nodetest.Connect(t, "postgres://postgres@"+joined.Addr()+"/postgres?sslmode=disable&default_transaction_read_only=on")
		follower.Want("SELECT pg_is_in_recovery(), sum(b), (SELECT sum(rows) FROM datapunk.segments) FROM t", "t|500|500")
		const finding = "the column segments of table public.t in database postgres differed from its rows in column b, and are rebuilt"
		for _, c := range []*nodetest.Conn{leader.Conn, follower} {
			c.Want(findings, "scrubber|"+finding)
			c.Want(progress, compared)
		}
		follower.Run("CALL datapunk.check()")
		leader.Run("CALL datapunk.acknowledge_findings()")
		follower.Await(findings)
		if !strings.Contains(log.String(), "WARNING:  "+finding) {
			t.Errorf("the log lacks the finding:\n%s", &log)
		}
	})
}

func TestCheckComparesIncrementalViews(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	n := nodetest.StartIn(t, dir)
	n.Run("CREATE TABLE t (k numeric, s text, f float8, r real, j json); INSERT INTO t SELECT round(g % 3, g % 2), 'x' || g % 5, g / 7.0, g / 3.0, '[]' FROM generate_series(1, 50) g")
	for i, query := range []string{
		"SELECT k, count(*), sum(k), avg(k), min(f), max(s), stddev(k) FROM t GROUP BY k",
		"SELECT k, avg(f) FROM t GROUP BY k", "SELECT k, sum(r) FROM t GROUP BY k",
		"SELECT a.j, b.s, ARRAY[a.k] FROM t a LEFT JOIN t b ON a.f = b.k",
		"SELECT DISTINCT k FROM t", "SELECT string_agg(s, '') FROM t", "SELECT s FROM t ORDER BY k LIMIT 3", "SELECT FROM t",
	} {
		n.Run(fmt.Sprintf("CREATE MATERIALIZED VIEW v%d WITH (datapunk.incremental = on) AS %s", i, query))
	}
	n.Run("CREATE MATERIALIZED VIEW behind WITH (datapunk.incremental = deferred) AS SELECT count(*) FROM t; CREATE MATERIALIZED VIEW plain AS TABLE t")
	n.Run("DELETE FROM t WHERE f < 1; UPDATE t SET f = f * 1e9, k = k + 0.00 WHERE s = 'x1'")
	n.Run("CALL datapunk.check()")
	rows := storageOf(t, n.Conn, "v0")
	n.RestartAfter(func() { spoil(t, dir, func(d damage) { nodetest.Must(t, d.Delete(d.read(rows).Key(0), nil)) }) })
	n.Fails("CALL datapunk.check()", "1 faults found")
	if got := strings.Join(n.Notices, "\n"); got != "database postgres: materialized view v0 differs from its query" {
		t.Error(got)
	}
}

// The check shares its comparisons with the scrubber. Neither may take a concurrent change for a fault.
func TestCheckBesideChanges(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "autovacuum_naptime=1", "datapunk.scrub_share=100")
	n.Run(createTable + "; CREATE INDEX i ON t (a); CREATE MATERIALIZED VIEW v WITH (datapunk.incremental = on) AS SELECT b, sum(a) FROM t GROUP BY b")
	var running sync.WaitGroup
	repeat := func(times int, statements ...string) {
		c := n.As("postgres")
		running.Go(func() {
			for i := range times * len(statements) {
				if _, err := c.Try(statements[i%len(statements)]); err != nil && !strings.Contains(err.Error(), "40P01") {
					t.Error(statements[i%len(statements)], err, c.Notices)
					return
				}
			}
		})
	}
	repeat(100, "UPDATE t SET a = a + 1, b = 3 - b WHERE a % 50 = 0", "INSERT INTO t SELECT g, 1 FROM generate_series(1, 9) g", "DELETE FROM t WHERE a < 5")
	repeat(10, "REINDEX INDEX i", "CREATE INDEX CONCURRENTLY IF NOT EXISTS j ON t (b, a)", "REINDEX INDEX CONCURRENTLY i", "VACUUM t", "DROP INDEX CONCURRENTLY j",
		"REFRESH MATERIALIZED VIEW v", "ALTER TABLE t SET (datapunk.compressed)", "ALTER TABLE t RESET (datapunk.compressed)", "TRUNCATE t")
	repeat(200, "CALL datapunk.check()")
	running.Wait()
	n.Await(progress, compared)
	n.Want(findings)
}
