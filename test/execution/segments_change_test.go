package execution

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/servertest"
)

// TestSegmentsOfMoney moves money between accounts while the segments of their table are made again and again: whoever adds up
// all accounts finds the same sum, and the same number of them, though some are closed and others opened. A restart changes nothing.
func TestSegmentsOfMoney(t *testing.T) {
	testsize.Slow(t)
	const accounts, balance = 3000, 100
	o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: io.Discard}
	n, err := node.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	connect := func(ctx context.Context) *pgx.Conn {
		c, err := pgx.Connect(ctx, servertest.URL(n))
		if err != nil {
			t.Error(err)
			return nil
		}
		t.Cleanup(func() { c.Close(context.Background()) })
		return c
	}
	do := func(c *pgx.Conn, sql string, args ...any) {
		t.Helper()
		if _, err := c.Exec(t.Context(), sql, args...); err != nil {
			t.Error(err)
		}
	}
	main := connect(t.Context())
	do(main, "create table account (id int primary key, balance numeric(12,2), note text) with (datapunk.columnar = on)")
	do(main, "insert into account select i, $1, 'account ' || i from generate_series(1, $2) i", balance, accounts)
	do(main, "vacuum account")
	sum := func(c *pgx.Conn) {
		t.Helper()
		var total, least string
		var count, notes int
		err := c.QueryRow(t.Context(), "select sum(balance), count(*), count(note), min(id) from account").Scan(&total, &count, &notes, &least)
		if err != nil || total != fmt.Sprintf("%d.00", accounts*balance) || count != accounts || notes != accounts {
			t.Errorf("%s on %d accounts, %d with notes: %v", total, count, notes, err)
		}
	}
	end := time.Now().Add(3 * time.Second)
	var all sync.WaitGroup
	for w := range 3 {
		c, r := connect(t.Context()), rand.New(rand.NewPCG(uint64(w), 1))
		all.Go(func() {
			for i := 0; time.Now().Before(end); i++ {
				a, b := 1+r.IntN(accounts), 1+r.IntN(accounts)
				if i%3 == 0 { // close an account and open it under another number
					do(c, "with gone as (delete from account where id = $1 returning *) insert into account select id + 1000000, balance, note from gone", a)
					do(c, "with gone as (delete from account where id = $1 returning *) insert into account select id - 1000000, balance, note from gone", b+1000000)
					continue
				}
				do(c, "begin")
				rows, _ := c.Query(t.Context(), "select id from account where id in ($1, $2) order by id for update", a, b)
				if there, err := pgx.CollectRows(rows, pgx.RowTo[int]); err != nil {
					t.Error(err)
				} else if len(there) == 2 {
					do(c, "update account set balance = balance + 1 where id = $1", a)
					do(c, "update account set balance = balance - 1 where id = $1", b)
				}
				do(c, "commit")
			}
		})
	}
	tender, reader, repeated := connect(t.Context()), connect(t.Context()), connect(t.Context())
	all.Go(func() {
		for time.Now().Before(end) {
			do(tender, "vacuum account")
		}
	})
	all.Go(func() {
		for time.Now().Before(end) {
			sum(reader)
		}
	})
	all.Go(func() {
		for time.Now().Before(end) {
			do(repeated, "begin isolation level repeatable read")
			for range 5 {
				sum(repeated)
			}
			do(repeated, "commit")
		}
	})
	all.Wait()
	if n.SegmentScans() == 0 {
		t.Error("no segment was read")
	}
	do(main, "delete from account where id = 1 or id = 1000001")
	do(main, "insert into account values (1, 100, 'again')")
	var before, after string
	const everything = "select md5(string_agg(a::text, ',' order by id)) from account a"
	if err := main.QueryRow(t.Context(), everything).Scan(&before); err != nil {
		t.Fatal(err)
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	n = servertest.StartNode(t, o)
	main = connect(t.Context())
	do(main, "vacuum account")
	if err := main.QueryRow(t.Context(), everything).Scan(&after); err != nil || before != after {
		t.Errorf("other rows after a restart: %v", err)
	}
	if n.SegmentScans() == 0 {
		t.Error("no segment was read after a restart")
	}
}
