package execution

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestExclusionHolds has clients write rows that exclude each other, at every isolation level, and looks
// that no two of them are ever in.
func TestExclusionHolds(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	url := servertest.Start(t)
	main := servertest.Connect(t, url)
	servertest.Exec(t, main, "CREATE TABLE t (id serial, room int4range, during int8range, EXCLUDE USING gist (room WITH =, during WITH &&))",
		"CREATE TABLE u (id serial, during int8range, EXCLUDE USING gist (during WITH &&) DEFERRABLE INITIALLY DEFERRED)",
		"CREATE TABLE v (id serial, n int, EXCLUDE (n WITH =))")
	var wait sync.WaitGroup
	var mu sync.Mutex
	got := map[string]int{}
	for client := range 6 {
		conn, r := servertest.Connect(t, url), rand.New(rand.NewPCG(5, uint64(client)))
		wait.Go(func() {
			for range 120 {
				level := []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"}[r.IntN(3)]
				from, room := r.IntN(300), r.IntN(2)
				list := []string{"BEGIN ISOLATION LEVEL " + level}
				for range 1 + r.IntN(2) {
					span := fmt.Sprintf("int8range(%d, %d)", from, from+1+r.IntN(12))
					list = append(list, []string{
						fmt.Sprintf("INSERT INTO t (room, during) VALUES ('[%d,%d]', %s)", room, room, span),
						fmt.Sprintf("INSERT INTO t (room, during) VALUES ('[%d,%d]', %s) ON CONFLICT DO NOTHING", room, room, span),
						fmt.Sprintf("UPDATE t SET during = %s WHERE id = %d", span, r.IntN(100)),
						fmt.Sprintf("DELETE FROM t WHERE during && %s", span),
						fmt.Sprintf("INSERT INTO u (during) VALUES (%s)", span),
						fmt.Sprintf("INSERT INTO v (n) VALUES (%d)", from),
					}[r.IntN(6)])
				}
				end := "COMMIT"
				if r.IntN(8) == 0 {
					end = "ROLLBACK"
				}
				_, err := conn.Exec(ctx, strings.Join(append(list, end), ";"))
				code := "done"
				var e *pgconn.PgError
				switch {
				case errors.As(err, &e):
					code = e.Code
					if _, err := conn.Exec(ctx, "ROLLBACK"); err != nil {
						t.Error(err)
					}
				case err != nil:
					t.Error(err)
					return
				}
				mu.Lock()
				got[code]++
				mu.Unlock()
			}
		})
	}
	wait.Wait()
	t.Log(got)
	for code := range got {
		switch pgerr.Code(code) {
		case "done", pgerr.ExclusionViolation, pgerr.TRSerializationFailure, pgerr.TRDeadlockDetected:
		default:
			t.Errorf("error %s", code)
		}
	}
	if got["done"] == 0 || got[string(pgerr.ExclusionViolation)] == 0 {
		t.Error("the clients did not meet")
	}
	for _, sql := range []string{
		"SELECT count(*) FROM t a JOIN t b ON a.id < b.id AND a.room = b.room AND a.during && b.during",
		"SELECT count(*) FROM u a JOIN u b ON a.id < b.id AND a.during && b.during",
		"SELECT count(*) FROM v a JOIN v b ON a.id < b.id AND a.n = b.n",
	} {
		var n int
		if err := main.QueryRow(ctx, sql).Scan(&n); err != nil || n != 0 {
			t.Errorf("%s: %d, %v", sql, n, err)
		}
	}
}

// TestExclusionWaits: who writes a row that an uncommitted one excludes waits, and gets in if that is
// rolled back; so does who would take the place of a row that is being deleted.
func TestExclusionWaits(t *testing.T) {
	url := servertest.Start(t)
	a, b, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (r int4range, EXCLUDE USING gist (r WITH &&))", "BEGIN", "INSERT INTO t VALUES ('[1,5)')")
	done := servertest.StartBlocked(t, b, watch, "INSERT INTO t VALUES ('[3,9)')")
	servertest.Exec(t, a, "ROLLBACK")
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	servertest.Exec(t, a, "BEGIN", "DELETE FROM t")
	done = servertest.StartBlocked(t, b, watch, "INSERT INTO t VALUES ('[4,6)')")
	servertest.Exec(t, a, "COMMIT")
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	servertest.Exec(t, a, "BEGIN", "UPDATE t SET r = '[7,8)'")
	done = servertest.StartBlocked(t, b, watch, "INSERT INTO t VALUES ('[7,9)')")
	servertest.Exec(t, a, "COMMIT")
	var e *pgconn.PgError
	if err := <-done; !errors.As(err, &e) || e.Code != string(pgerr.ExclusionViolation) {
		t.Fatalf("two rows exclude each other: %v", err)
	}
}

// TestGistReadsLess: among many ranges, the index finds those that overlap one, and reads a fraction of the blocks.
func TestGistReadsLess(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (r int4range)",
		"INSERT INTO t SELECT int4range(g * 10, g * 10 + g % 50) FROM generate_series(1, 100000) g",
		"CREATE INDEX i ON t USING gist (r)", "ANALYZE t")
	const query = "SELECT count(*) FROM t WHERE r && '[500000,500100)'"
	if got := servertest.Rows(t, conn.PgConn(), query); got[0] != "13" {
		t.Errorf("%s rows", got)
	}
	if text := strings.Join(servertest.Rows(t, conn.PgConn(), "EXPLAIN (COSTS off) "+query), "\n"); !strings.Contains(text, "using i on t") || !strings.Contains(text, "Index Cond: (r && ") {
		t.Errorf("the plan is\n%s", text)
	}
	var plan []struct {
		Plan struct {
			Hit  int `json:"Shared Hit Blocks"`
			Read int `json:"Shared Read Blocks"`
		}
	}
	blocks := func() int {
		if err := conn.QueryRow(ctx, "EXPLAIN (ANALYZE, BUFFERS, FORMAT json) "+query).Scan(&plan); err != nil {
			t.Fatal(err)
		}
		return plan[0].Plan.Hit + plan[0].Plan.Read
	}
	byIndex := blocks()
	servertest.Exec(t, conn, "SET enable_indexscan = off")
	if without := blocks(); without <= 5*byIndex {
		t.Errorf("%d blocks by the index, %d without", byIndex, without)
	}
}
