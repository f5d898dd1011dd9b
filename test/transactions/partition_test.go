package transactions

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestPartitionsChangeBesideStatements has clients write and read a partitioned table while its partitions are detached and
// attached, get indexes and constraints and lose them, and others come and go. What was acknowledged has to be there, once,
// by each index too, and no client may see more than that a partition is not there.
func TestPartitionsChangeBesideStatements(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	url := servertest.Start(t)
	const parts, writers = 24, 4 // more partitions than a plan has for nothing, and below that
	admin := servertest.Connect(t, url)
	for _, name := range []string{"many", "few"} {
		servertest.Exec(t, admin, "CREATE TABLE "+name+" (id int, k int, n int, PRIMARY KEY (k, id)) PARTITION BY RANGE (k)")
		for i := range map[string]int{"many": parts, "few": 6}[name] {
			servertest.Exec(t, admin, fmt.Sprintf("CREATE TABLE %s%d PARTITION OF %[1]s FOR VALUES FROM (%[3]d) TO (%[4]d)", name, i, i*10, i*10+10))
		}
	}
	until := time.Now().Add(2 * time.Second)
	allowed := []string{"23514", "40P01"} // no partition for a row, deadlock
	var all sync.WaitGroup
	written := make([]map[string]int, writers)
	for w := range writers {
		conn := servertest.Connect(t, url)
		written[w] = map[string]int{}
		all.Go(func() {
			random := rand.New(rand.NewPCG(uint64(w), 1))
			for id := 0; time.Now().Before(until); id++ {
				table, k := "many", random.IntN(40)
				if random.IntN(2) == 0 {
					table = "few"
				}
				mode := []any{pgx.QueryExecModeSimpleProtocol, pgx.QueryExecModeCacheStatement}[random.IntN(2)]
				tag, err := conn.Exec(ctx, "INSERT INTO "+table+" VALUES ($1, $2, 0)", mode, id*writers+w, k)
				if err == nil {
					written[w][table] += int(tag.RowsAffected())
					if tag, err = conn.Exec(ctx, "UPDATE "+table+" SET n = n + 1 WHERE k = $2 AND id = $1", mode, id*writers+w, k); err == nil && tag.RowsAffected() > 1 {
						t.Errorf("%d rows updated", tag.RowsAffected())
					}
				}
				var n int
				if err == nil {
					err = conn.QueryRow(ctx, "SELECT count(*) FROM "+table+" WHERE k = $1 AND id = $2", mode, k, id*writers+w).Scan(&n)
				}
				var e *pgconn.PgError
				if err != nil && !(errors.As(err, &e) && slices.Contains(allowed, e.Code)) {
					t.Errorf("a client got %v", err)
					return
				}
			}
		})
	}
	random := rand.New(rand.NewPCG(7, 7))
	changes := 0
	for ; time.Now().Before(until); changes++ {
		table := []string{"many", "few"}[random.IntN(2)]
		i := random.IntN(4)
		part := fmt.Sprint(table, i)
		bound := fmt.Sprintf(" FOR VALUES FROM (%d) TO (%d)", i*10, i*10+10)
		var list []string
		switch random.IntN(5) {
		case 0:
			list = []string{"ALTER TABLE " + table + " DETACH PARTITION " + part, "ALTER TABLE " + table + " ATTACH PARTITION " + part + bound}
		case 1:
			list = []string{"CREATE INDEX extra ON " + part + " (n, id)", "DROP INDEX extra"}
		case 2:
			list = []string{"ALTER TABLE " + part + " ADD CONSTRAINT positive CHECK (n >= 0)", "ALTER TABLE " + part + " DROP CONSTRAINT positive"}
		case 3:
			list = []string{"CREATE TABLE more PARTITION OF " + table + " FOR VALUES FROM (1000) TO (1010)", "INSERT INTO " + table + " VALUES (-1, 1005, 0)", "DROP TABLE more"}
		case 4: // with an index that stays, so that its entries can be compared with the rows
			list = []string{"DROP INDEX IF EXISTS kept", "CREATE INDEX kept ON " + part + " (n, id)"}
		}
		for _, sql := range list {
			for {
				_, err := admin.Exec(ctx, sql)
				if err == nil {
					break
				}
				if e := (*pgconn.PgError)(nil); !errors.As(err, &e) || e.Code != "40P01" {
					t.Fatalf("%s: %v", sql, err)
				}
			}
		}
	}
	all.Wait()
	if changes < 10 {
		t.Errorf("only %d changes", changes)
	}
	count := func(sql string) (n int) {
		t.Helper()
		if err := admin.QueryRow(ctx, sql).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	for _, table := range []string{"many", "few"} {
		want := 0
		for _, w := range written {
			want += w[table]
		}
		if n := count("SELECT count(*) FROM " + table); n != want || want == 0 {
			t.Errorf("%s has %d rows, want %d", table, n, want)
		}
		if n := count("SELECT count(*) FROM " + table + " WHERE tableoid <> ('" + table + "' || k / 10)::regclass"); n != 0 {
			t.Errorf("%d rows of %s lie in a wrong partition", n, table)
		}
		for i := range 4 {
			part := fmt.Sprint(table, i)
			rows := count("SELECT count(*) FROM " + part + " WHERE n >= 0")
			servertest.Exec(t, admin, "SET enable_seqscan = off")
			if n := count("SELECT count(*) FROM (SELECT n, id FROM " + part + " WHERE n >= 0 ORDER BY n, id) x"); n != rows {
				t.Errorf("%s has %d rows by its index, and %d", part, n, rows)
			}
			servertest.Exec(t, admin, "RESET enable_seqscan")
		}
	}
}
