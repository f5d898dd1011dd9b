package execution

import (
	"fmt"
	"strconv"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// A range of ctids in a table with a primary key has the rows that a full scan finds, whatever has changed since the zone map
// was made, and reads few others.
func TestCTIDRanges(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t SELECT 2 * g, g FROM generate_series(1, 30000) g")
	const ranged = "SELECT count(*), sum(hashtext(t::text)) FROM t WHERE ctid >= '(%d,0)' AND ctid < '(%d,0)'"
	compare := func(c *nodetest.Conn, after string) {
		t.Helper()
		for page := 0; page < 200; page += 25 {
			query := fmt.Sprintf(ranged, page, page+25)
			want := c.Run("SET datapunk.disabled_optimizations = 'tid-cache';" + query)
			if got := c.Run("RESET datapunk.disabled_optimizations;" + query); got != want {
				t.Errorf("after %s: page %d has %s, want %s", after, page, got, want)
			}
		}
	}
	old, c := n.As("postgres"), n.As("postgres")
	old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	for _, change := range []string{
		"DELETE FROM t WHERE id < 6000 OR id % 1000 = 0",
		"INSERT INTO t VALUES (-1, 'first'), (30001, 'between'), (99999, 'last')",
		"UPDATE t SET id = 60001 - id WHERE id % 998 = 0",
		"UPDATE t SET v = (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 3000) i) WHERE id = 7002",
		"BEGIN; INSERT INTO t VALUES (20001, 'own'); UPDATE t SET id = -id WHERE id % 1002 = 0",
		"DELETE FROM t WHERE id > 40000",
		"ROLLBACK",
		"INSERT INTO t SELECT 6 * g + 1, 'many' FROM generate_series(1, 4000) g ON CONFLICT DO NOTHING",
		"VACUUM t",
		"TRUNCATE t; INSERT INTO t SELECT g, g FROM generate_series(1, 30000) g",
	} {
		if change[0] == 'T' {
			compare(old, "all, in an older snapshot")
			old.Run("COMMIT")
		}
		c.Run(change)
		compare(c, change)
	}

	c.Run("DELETE FROM t WHERE id % 100 = 0; BEGIN")
	read := func() int {
		rows, _ := strconv.Atoi(c.Run("SELECT seq_tup_read FROM pg_stat_xact_user_tables WHERE relname = 't'"))
		return rows
	}
	before := read()
	c.Run(fmt.Sprintf(ranged, 50, 60))
	if rows := read() - before; rows < 1980 || rows > 5000 {
		t.Errorf("a range of 1,980 rows reads %d", rows)
	}
}
