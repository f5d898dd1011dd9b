package transactions

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestIndexConcurrentlyWaits has indexes made and dropped beside transactions that
// began before: writers, and readers of old snapshots.
func TestIndexConcurrentlyWaits(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	url := servertest.Start(t)
	a, b, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (id int PRIMARY KEY, k int)", "INSERT INTO t SELECT g, g FROM generate_series(1, 1000) g")

	// A writer that does not know the index.
	servertest.Exec(t, b, "BEGIN", "INSERT INTO t VALUES (2000, 7777)")
	done := servertest.StartBlocked(t, a, watch, "CREATE INDEX CONCURRENTLY tk ON t (k)")
	servertest.Exec(t, watch, "INSERT INTO t VALUES (2001, 7777)") // others go on
	servertest.Exec(t, b, "INSERT INTO t VALUES (2002, 7777)", "COMMIT")
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	servertest.Exec(t, watch, "SET enable_seqscan = off")
	count := func(conn *pgx.Conn, sql string) (n int) {
		t.Helper()
		if err := conn.QueryRow(ctx, sql).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	if n := count(watch, "SELECT count(*) FROM t WHERE k = 7777"); n != 3 {
		t.Errorf("%d rows by the index, want 3", n)
	}

	// A reader of an old snapshot, which must not use the index without the old entries.
	servertest.Exec(t, b, "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1 FROM t LIMIT 1", "SET enable_seqscan = off")
	servertest.Exec(t, watch, "UPDATE t SET k = -k WHERE id <= 10")
	done = servertest.StartBlocked(t, a, watch, "CREATE INDEX CONCURRENTLY tk2 ON t (abs(k), k)")
	if n := count(b, "SELECT count(*) FROM t WHERE abs(k) = 5 AND k = 5"); n != 1 {
		t.Errorf("the old snapshot has %d rows, want 1", n)
	}
	servertest.Exec(t, b, "COMMIT")
	if err := <-done; err != nil {
		t.Fatal(err)
	}

	// A reader that may use an index stops it from going.
	servertest.Exec(t, b, "BEGIN", "SELECT 1 FROM t WHERE k = 3")
	done = servertest.StartBlocked(t, a, watch, "DROP INDEX CONCURRENTLY tk")
	servertest.Exec(t, watch, "INSERT INTO t VALUES (2003, 3)")
	servertest.Exec(t, b, "COMMIT")
	if err := <-done; err != nil {
		t.Fatal(err)
	}

	// Each waits for the other: one gives up.
	servertest.Exec(t, b, "BEGIN", "UPDATE t SET k = 1 WHERE id = 1")
	done = servertest.StartBlocked(t, a, watch, "CREATE INDEX CONCURRENTLY tk3 ON t (k)")
	_, err := b.Exec(ctx, "LOCK TABLE t")
	if err == nil {
		servertest.Exec(t, b, "ROLLBACK")
		err = <-done
	} else {
		servertest.Exec(t, b, "ROLLBACK")
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	if servertest.SQLState(err) != string(pgerr.TRDeadlockDetected) {
		t.Errorf("got %v, want a deadlock", err)
	}

	// lock_timeout counts, and leaves the index invalid.
	servertest.Exec(t, b, "BEGIN", "UPDATE t SET k = 1 WHERE id = 1")
	servertest.Exec(t, a, "SET lock_timeout = 50")
	if _, err := a.Exec(ctx, "CREATE INDEX CONCURRENTLY tk4 ON t (k)"); servertest.SQLState(err) != string(pgerr.LockNotAvailable) {
		t.Errorf("got %v, want a lock timeout", err)
	}
	servertest.Exec(t, b, "COMMIT")
	if n := count(watch, "SELECT count(*) FROM pg_index WHERE NOT indisvalid AND indexrelid = 'tk4'::regclass"); n != 1 {
		t.Error("tk4 is not there, or valid")
	}
}

// TestIndexConcurrentlyUnknown has a writer that does not know an index change a row after one who does.
func TestIndexConcurrentlyUnknown(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	a, b, c, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (id int PRIMARY KEY, k int)", "INSERT INTO t VALUES (1, 1)")
	servertest.Exec(t, c, "BEGIN", "UPDATE t SET k = 2")
	unknowing := servertest.StartBlocked(t, b, watch, "UPDATE t SET k = k + 1")
	building := servertest.StartBlocked(t, a, watch, "CREATE INDEX CONCURRENTLY tk ON t (k)")
	servertest.Exec(t, c, "UPDATE t SET k = 10", "COMMIT")
	for _, done := range []chan error{unknowing, building} {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	servertest.Exec(t, a, "SET enable_seqscan = off", "SET enable_sort = off")
	var keys []int32
	if err := a.QueryRow(ctx, "SELECT array(SELECT k FROM t ORDER BY k)").Scan(&keys); err != nil || !slices.Equal(keys, []int32{11}) {
		t.Errorf("the index has %v, want 11; %v", keys, err)
	}
}

// TestIndexInvalidKept writes rows of a unique index that was left invalid, which has
// no entries of the rows that were there: they must not take those of others along.
func TestIndexInvalidKept(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (id int PRIMARY KEY, k int, v int)", "INSERT INTO t SELECT g, greatest(g, 2), 0 FROM generate_series(1, 100) g")
	for _, c := range []struct{ sql, code string }{
		{"CREATE UNIQUE INDEX CONCURRENTLY u ON t (k) INCLUDE (v)", "23505"},
		{"INSERT INTO t VALUES (200, 50, 1), (201, 60, 1), (202, 70, 1)", ""},
		{"INSERT INTO t VALUES (300, 50, 1)", "23505"},
		{"DELETE FROM t WHERE id = 50", ""},
		{"INSERT INTO t VALUES (300, 50, 1)", "23505"},
		{"UPDATE t SET k = 1060 WHERE id = 60", ""},
		{"INSERT INTO t VALUES (300, 60, 1)", "23505"},
		{"UPDATE t SET v = 2 WHERE id = 70", "23505"},
		{"DELETE FROM t WHERE id IN (200, 201, 202)", ""},
		{"INSERT INTO t VALUES (300, 50, 1), (301, 60, 1)", ""},
		{"UPDATE t SET v = 2 WHERE id = 70", ""},
		{"INSERT INTO t VALUES (302, 70, 1)", "23505"},
	} {
		if _, err := conn.Exec(ctx, c.sql); servertest.SQLState(err) != c.code {
			t.Errorf("%s: %v, want %q", c.sql, err, c.code)
		}
	}
}

// TestIndexConcurrentlyWritten builds unique and other indexes while rows are
// inserted, moved and deleted, and compares them with their table.
func TestIndexConcurrentlyWritten(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	url := servertest.Start(t)
	conn := servertest.Connect(t, url)
	servertest.Exec(t, conn, "CREATE TABLE t (id int PRIMARY KEY, k int, v int)", "INSERT INTO t SELECT g, g, g FROM generate_series(1, 3000) g")
	stop := make(chan struct{})
	var wg sync.WaitGroup
	for w := range 4 {
		c := servertest.Connect(t, url)
		rng := rand.New(rand.NewPCG(1, uint64(w)))
		wg.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				id := rng.IntN([]int{3, 3000}[rng.IntN(2)]) + 1
				sql := [...]string{
					"UPDATE t SET v = v + 1 WHERE id = %[1]d",
					"UPDATE t SET k = %[2]d WHERE id = %[1]d",
					"DELETE FROM t WHERE id = %[1]d",
					"INSERT INTO t VALUES (%[1]d, %[2]d, 0) ON CONFLICT DO NOTHING",
					"BEGIN; DELETE FROM t WHERE id = %[1]d; INSERT INTO t VALUES (%[1]d, %[1]d, 0) ON CONFLICT DO NOTHING; COMMIT",
					"BEGIN; UPDATE t SET k = -k WHERE id = %[1]d; ROLLBACK",
				}[rng.IntN(6)]
				_, err := c.Exec(ctx, fmt.Sprintf(sql, id, rng.IntN(1<<30)+3001))
				if err != nil && servertest.SQLState(err) != string(pgerr.UniqueViolation) {
					t.Errorf("%s: %v", sql, err)
					return
				}
				if err != nil {
					_, _ = c.Exec(ctx, "ROLLBACK")
				}
			}
		})
	}
	for i := range 6 {
		servertest.Exec(t, conn, "CREATE INDEX CONCURRENTLY a ON t (v)")
		if _, err := conn.Exec(ctx, "CREATE UNIQUE INDEX CONCURRENTLY b ON t (k) INCLUDE (v)"); err != nil && servertest.SQLState(err) != string(pgerr.UniqueViolation) {
			t.Fatal(err)
		}
		if i < 5 {
			servertest.Exec(t, conn, "DROP INDEX CONCURRENTLY a", "DROP INDEX CONCURRENTLY b")
		}
	}
	servertest.Exec(t, conn, "REINDEX TABLE CONCURRENTLY t", "REINDEX TABLE t", "REINDEX INDEX CONCURRENTLY a")
	close(stop)
	wg.Wait()
	for _, sql := range []string{
		"SELECT id, k, v FROM t WHERE v > -1 ORDER BY v, id",
		"SELECT k, v FROM t WHERE k > -2000000000 ORDER BY k, v",
	} {
		var got [2][]string
		for i, set := range []string{"off", "on"} {
			servertest.Exec(t, conn, "SET enable_indexscan = "+set, "SET enable_seqscan = "+map[string]string{"on": "off", "off": "on"}[set])
			got[i] = servertest.Rows(t, conn.PgConn(), sql)
		}
		if !slices.Equal(got[0], got[1]) {
			t.Errorf("%s: an index differs from its table", sql)
		}
	}
}

// TestMergeRecheck has a MERGE wait for a row that another transaction changes: the clauses
// are gone through again with what the row became, or those for rows without a match.
func TestMergeRecheck(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	url := servertest.Start(t)
	first, second, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	const merge = `MERGE INTO t USING (VALUES (1, 10)) AS s (id, v) ON t.id = s.id AND t.v < 100
		WHEN MATCHED AND t.v = 1 THEN UPDATE SET v = s.v WHEN MATCHED AND t.v = 2 THEN DELETE WHEN MATCHED THEN UPDATE SET id = -t.id, v = t.v + s.v
		WHEN NOT MATCHED THEN INSERT VALUES (5, s.v)`
	for _, c := range []struct{ change, want string }{
		{"UPDATE t SET w = 0", "1\t10"},
		{"UPDATE t SET v = 2", ""},
		{"UPDATE t SET v = 3", "-1\t13"},
		{"UPDATE t SET v = 100", "1\t100, 5\t10"},
		{"UPDATE t SET id = 7", "5\t10, 7\t1"},
		{"DELETE FROM t", "5\t10"},
	} {
		servertest.Exec(t, first, "DROP TABLE IF EXISTS t", "CREATE TABLE t (id int PRIMARY KEY, v int, w int)", "INSERT INTO t VALUES (1, 1)", "BEGIN", c.change)
		done := servertest.StartBlocked(t, second, watch, merge)
		servertest.Exec(t, first, "COMMIT")
		if err := <-done; err != nil {
			t.Errorf("%s: %v", c.change, err)
		}
		if got := strings.Join(servertest.Rows(t, watch.PgConn(), "SELECT id, v FROM t ORDER BY id"), ", "); got != c.want {
			t.Errorf("%s: %s, want %s", c.change, got, c.want)
		}
	}
	servertest.Exec(t, first, "DROP TABLE t", "CREATE TABLE t (id int, v int)", "INSERT INTO t VALUES (1, 1)", "BEGIN", "UPDATE t SET v = 2")
	servertest.Exec(t, second, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	done := servertest.StartBlocked(t, second, watch, merge)
	servertest.Exec(t, first, "COMMIT")
	if err := <-done; servertest.SQLState(err) != string(pgerr.TRSerializationFailure) {
		t.Errorf("got %v, want a serialization failure", err)
	}
	servertest.Exec(t, second, "ROLLBACK")
	tag, err := second.Exec(ctx, "MERGE INTO t USING (VALUES (1), (2)) AS s (id) ON t.id = s.id WHEN MATCHED THEN UPDATE SET v = $1 WHEN NOT MATCHED THEN INSERT VALUES (s.id, $1)", 5)
	if err != nil || tag.String() != "MERGE 2" {
		t.Errorf("%s, %v", tag, err)
	}
}

// TestIndexesAtOnce has two transactions make an index each for one table, as the jobs of
// pg_restore do: neither may be lost.
func TestIndexesAtOnce(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	a, b, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (a int, b int)", "INSERT INTO t VALUES (1, 2)", "BEGIN", "CREATE INDEX ta ON t (a)")
	done := servertest.StartBlocked(t, b, watch, "CREATE INDEX tb ON t (b)")
	servertest.Exec(t, a, "COMMIT")
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	var n int
	if err := a.QueryRow(ctx, "SELECT count(*) FROM pg_index WHERE indrelid = 't'::regclass").Scan(&n); err != nil || n != 2 {
		t.Errorf("%d indexes, %v", n, err)
	}
}

// TestExportedSnapshot has one transaction read what another does, as the jobs of pg_dump do.
func TestExportedSnapshot(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	a, b, writer := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, writer, "CREATE TABLE t (a int)", "INSERT INTO t VALUES (1)")
	for _, level := range []string{"READ COMMITTED", "REPEATABLE READ"} {
		servertest.Exec(t, a, "BEGIN ISOLATION LEVEL "+level)
		var name string
		var before, now int
		if err := a.QueryRow(ctx, "SELECT pg_export_snapshot(), count(*) FROM t").Scan(&name, &before); err != nil {
			t.Fatal(err)
		}
		servertest.Exec(t, writer, "INSERT INTO t VALUES (2)")
		servertest.Exec(t, b, "BEGIN ISOLATION LEVEL REPEATABLE READ", "SET TRANSACTION SNAPSHOT '"+name+"'")
		servertest.Exec(t, a, "COMMIT")
		servertest.Exec(t, writer, "INSERT INTO t VALUES (3)")
		if err := b.QueryRow(ctx, "SELECT count(*) FROM t").Scan(&now); err != nil || now != before {
			t.Errorf("%s: %d rows, want %d; %v", level, now, before, err)
		}
		servertest.Exec(t, b, "COMMIT", "BEGIN ISOLATION LEVEL REPEATABLE READ")
		if _, err := b.Exec(ctx, "SET TRANSACTION SNAPSHOT '"+name+"'"); servertest.SQLState(err) != "22023" {
			t.Errorf("a snapshot that is over: %v", err)
		}
		servertest.Exec(t, b, "ROLLBACK")
	}
}
