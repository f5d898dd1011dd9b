package execution

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/server/config"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestColumnarParameter: a table has segments as its parameter says, which PostgreSQL does not know and dumps leave out.
func TestColumnarParameter(t *testing.T) {
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"})
	c, err := nodetest.DialPgx(t.Context(), servertest.URL(n))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	for _, sql := range []string{"create table a (i int) with (datapunk.columnar = on, fillfactor = 70)", "insert into a select generate_series(1, 1000)", "vacuum a",
		"create table b (i int)", "insert into b select generate_series(1, 1000)", "vacuum b", `alter table b set ("datapunk.columnar" = on)`, "alter table b reset (datapunk.columnar)"} {
		if _, err := c.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Exec(t.Context(), "alter table b set (datapunk.columnar = perhaps)"); err == nil || !strings.Contains(err.Error(), "invalid value for enum option") {
		t.Error(err)
	}
	for table, want := range map[string]int64{"a": 1, "b": 0} {
		before, sum := n.SegmentScans(), 0
		if err := c.QueryRow(t.Context(), "select sum(i) from "+table).Scan(&sum); err != nil || sum != 500500 || n.SegmentScans()-before != want {
			t.Errorf("%s: %d, %d scans of segments, %v", table, sum, n.SegmentScans()-before, err)
		}
	}
	var options string
	if err := c.QueryRow(t.Context(), "select string_agg(relname || coalesce(reloptions::text, ''), ' ' order by 1) from pg_class where relname in ('a', 'b')").Scan(&options); err != nil || options != "a{fillfactor=70} b" {
		t.Error(options, err)
	}
}

// TestVacuumBesideWriter: VACUUM leaves segments for another time where somebody has written to the table and goes on, and does not wait.
func TestVacuumBesideWriter(t *testing.T) {
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"})
	var conns [2]*pgx.Conn
	for i := range conns {
		c, err := nodetest.DialPgx(t.Context(), servertest.URL(n))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(t.Context())
		conns[i] = c
	}
	do := func(c *pgx.Conn, sql string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if _, err := c.Exec(ctx, sql); err != nil {
			t.Fatal(sql, err)
		}
	}
	do(conns[0], "create table a (i int) with (datapunk.columnar = on)")
	do(conns[0], "insert into a select generate_series(1, 1000)")
	do(conns[1], "begin")
	do(conns[1], "delete from a where i = 1")
	do(conns[0], "vacuum a")
	do(conns[1], "commit")
	do(conns[0], "vacuum a")
	sum := 0
	if err := conns[0].QueryRow(t.Context(), "select sum(i) from a").Scan(&sum); err != nil || sum != 500499 || n.SegmentScans() != 1 {
		t.Error(sum, n.SegmentScans(), err)
	}
}

// TestSegmentsShown: USING columnar makes segments, which datapunk.segments and EXPLAIN tell of. Only those that have changed are made again.
func TestSegmentsShown(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{})
	const all = "select string_agg(rows || '/' || changed_rows, ' ' order by segment) from datapunk.segments where relname = 'log'"
	c.Want("65536/0 4464/0", "create table log using columnar as select g as id, 'kind ' || g % 3 as kind from generate_series(1, 70000) g", "vacuum log", all)
	c.Want("id: delta, kind: dictionary|t", "select encodings, bytes between 16384 and 30000 from datapunk.segments s where s.segment = 1")
	c.Want("65536/0 4464/3", "insert into log values (70001, 'new'), (70002, 'new')", "delete from log where id = 66000", all)
	c.Want("Segments: read=1 pruned=1  Rows Pruned: ", "set max_parallel_workers_per_gather = 0", "explain analyze select count(*) from log where id > 69000")
	c.Want("65536/0 4465/0", "vacuum log", all)
	// A condition that may fail keeps no segment from being passed over, nor does a value that is computed.
	c.Want("read=1 pruned=1", "explain analyze select count(*) from log where id > 69000 + extract(year from now())::int / 9999 and 1 / (id - 5) = 0")
	c.Want("read=2 pruned=0", "create function seen(i int) returns bool stable cost 0.5 language plpgsql as 'begin return true; end'",
		"explain analyze select count(*) from log where seen(id) and id > 69000")
	c.Want("read=1 pruned=1", "set max_parallel_workers_per_gather = 2", "set parallel_setup_cost = 1", "analyze log",
		"explain analyze select count(*) from log where id > (select 69000)")
	c.Want("", "set max_parallel_workers_per_gather = 0", "reset parallel_setup_cost")
	// Only Bloom filters tell which segment has a text.
	c.Want("", "create table key using columnar as select md5(g::text) from generate_series(1, 140000) g", "vacuum analyze key")
	c.Want("read=1 pruned=2", "explain analyze select * from key where md5 = md5('70000')")
	c.Want("2", "insert into key values (md5('7'))", "select count(*) from key where md5 = md5('7')")
	// A sort that keeps its first rows tells the scan which blocks come too late.
	c.Want("read=1 pruned=1", "explain analyze select * from log order by id, kind limit 3")
	c.Want("read=1 pruned=1", "explain analyze select * from log order by id desc limit 3")
	c.Want("\n68004\n68003", "select id from log order by id desc limit 2000")
	c.Want("read=1 pruned=1", "explain analyze select * from log where id <> 68003 order by id desc limit 3")
	c.Want("\n68004\n68002", "select id from log where id <> 68003 order by id desc limit 2000")
	c.Want("68004\n7\n5", "select id from log where id in (5, 7, 68004) order by id desc limit 4")
	c.Want("\n8\n9", "select id from log order by id limit 9")
	c.Want("", "create table gap using columnar as select nullif(-g, -30000) as i from generate_series(1, 40000) g", "vacuum gap")
	c.Want("t|-1", "select i is null, lead(i) over () from (select i from gap order by i desc limit 2) g")
	c.Want("1|70002", "select min(id), max(id) from log")
	if !threshold.Small { // a batch has to hold a whole block
		c.Want("(actual rows=70 loops=1)", "explain (analyze, timing off) select min(id), max(id) from log") // two for each block
	}
	c.Want("2|70001", "delete from log where id in (1, 70002)", "select min(id), max(id) from log")
	c.Want("2", "create view shown as select * from datapunk.segments", "select count(*) from shown where relname = 'log'")
	c.Want("0", "create role stranger", "set role stranger", "select count(*) from datapunk.segments")
	c.Want("mine", "reset role", "create schema datapunk", "create view datapunk.segments as select 'mine'", "table datapunk.segments")
	c.Want("cannot be given together", "create table both_ways (i int) using columnar with (datapunk.columnar = off)")
	c.Want("1", "create table small as select 1 i", "alter table small set access method columnar", "vacuum small", "select count(*) from shown where relname = 'small'")
}

// TestSegmentsWithinRange: blocks that lie wholly within a range are not tested. The rows are the same as without segments, also where
// a bound is a block's first or last value, and where a later condition needs the column.
func TestSegmentsWithinRange(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{})
	c.Want("", `create table r using columnar as select g as id, (g / 1024)::smallint as block, nullif(g, 3000) as gap, (g / 4.0)::numeric(9, 2) as part,
		date '2026-01-01' + g / 1024 as day, 'n' || g % 5 as name from generate_series(0, 5119) g`, "vacuum r")
	for _, cond := range []string{"id # 1024", "id # 2047::bigint", "2048 # id", "block # 2", "gap # 1024", "part # 256", "day # '2026-01-03'", "day # timestamp '2026-01-03 12:00'",
		"block # 2 and name like 'n1%' and id % 7 = block", "name like '%2' and id # 1024 and id < 4096", "block # 1 and gap > block * 1500"} {
		for _, sign := range []string{"<", "<=", "=", ">=", ">"} {
			sums := "select concat_ws(' ', count(*), sum(id), sum(block), sum(gap), sum(part), max(day)) from r where " + strings.ReplaceAll(cond, "#", sign)
			c.Want("", "set datapunk.columnar = off", "create temp table byrows as "+sums, "reset datapunk.columnar")
			c.Want("same", "select case when ("+sums+") = (table byrows) then 'same' end")
			c.Want("", "drop table byrows")
		}
	}
}

// TestSegmentsBeyondKey: a scan that leaves segments out by its key's bounds misses no row. One value lies in several segments, and
// changed rows lie before, between and behind them.
func TestSegmentsBeyondKey(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.NewPeer(t, nil).Start().Writer()
	db.Do("CREATE TABLE t (k int, n int, PRIMARY KEY (k, n)) WITH (datapunk.columnar = on)",
		"INSERT INTO t SELECT g / 50000 * 2, g FROM generate_series(1, 200000) g", "VACUUM t",
		"INSERT INTO t SELECT generate_series(-1, 9), 0", "DELETE FROM t WHERE n IN (65536, 65537)", "SET enable_indexscan = off")
	if plan := db.Do("EXPLAIN ANALYZE SELECT sum(n) FROM t WHERE k = 4"); !strings.Contains(plan, "read=2 pruned=2") {
		t.Error(plan)
	}
	for _, cond := range []string{"k = ?", "k < ?", "k <= ?::int8", "k > ?", "? <= k", "k BETWEEN ? AND 4", "k > ? AND k < 5000000000"} {
		for value := -1; value < 10; value++ {
			sql := "SELECT count(*), sum(n) FROM t WHERE " + strings.ReplaceAll(cond, "?", strconv.Itoa(value))
			if got, want := db.Do(sql), db.Do(strings.ReplaceAll(sql, "k", "k % 99")); got != want {
				t.Errorf("%s: %s, want %s", sql, got, want)
			}
		}
	}
}

// TestPatience: a nested loop whose lookups find far more than was expected reads the segments once, and gives the same rows in the
// same order. The planner counts on the rows that a table's largest customers have, unless the user may not see who they are.
func TestPatience(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{})
	c.Want("", "create table customer using columnar as select g as id, 'name ' || g as name, g % 10 as town from generate_series(1, 2000) g",
		"create table sale using columnar as select g as id, nullif(case when g % 2 = 0 then g % 20 else g % 2000 end, 7) as customer, g % 11 as kind from generate_series(1, 30000) g",
		"alter table customer add primary key (id)", "create index on sale (customer)", "vacuum analyze")
	const popular = "explain select c.id from customer c join sale s on s.customer = c.id where c.name = 'name 4'"
	many := regexp.MustCompile(`^.* rows=15\d\d `)
	if plan := c.Query(popular); !many.MatchString(plan) {
		t.Error(plan)
	}
	c.Want("", "create role clerk", "grant select (id, name) on customer to clerk", "grant select on sale to clerk", "set role clerk")
	if plan := c.Query(popular); many.MatchString(plan) || !strings.Contains(plan, "rows=") {
		t.Error(plan)
	}
	c.Want("", "reset role", "delete from sale where id = 40", "update sale set customer = 6 where id < 10",
		"create function some_of() returns setof int8 language plpgsql stable rows 2 as "+
			"'begin return query select nullif(g, 50) + case when g % 9 = 0 then 1::int8 << 32 else 0 end from generate_series(199, 0, -1) g; end'")
	for _, sql := range []string{"select k, s.id from some_of() k left join sale s on s.customer = k and s.kind <> 3", "select k, c.name from some_of() k join customer c on c.id = k"} {
		c.Want("Segments: read=1", "reset datapunk.columnar", "explain analyze "+sql)
		if got, want := c.Query(sql), c.Query("set datapunk.columnar = off", sql); got != want || len(got) < 1000 {
			t.Errorf("%s gives %d bytes, and %d by the index", sql, len(got), len(want))
		}
	}
}

// TestSegmentsSerializable: of two transactions that each read segments and write what the other has read, one fails, also where
// the row that it writes was passed over, or is new.
func TestSegmentsSerializable(t *testing.T) {
	a := servertest.NewQueryClient(t, config.Options{})
	conn, err := pgx.ConnectConfig(t.Context(), a.Conn.Config())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	b := servertest.QueryClient{T: t, Conn: conn}
	a.Want("", "create table duty (id int primary key, hours int) using columnar", "insert into duty select g, 1 from generate_series(1, 5000) g")
	for _, write := range []string{"update duty set hours = 9 where id = 400%d", "insert into duty values (900%d, 9)"} {
		a.Want("", "update duty set hours = 1 where hours > 1", "vacuum analyze duty")
		for _, c := range []servertest.QueryClient{a, b} {
			c.Want("Segments: read=0 pruned=1", "begin isolation level serializable", "explain analyze select count(*) from duty where hours > 5")
		}
		first, second := a.Query(fmt.Sprintf(write, 1)), b.Query(fmt.Sprintf(write, 2))
		if all := first + second + a.Query("commit") + b.Query("commit"); strings.Count(all, "40001") != 1 {
			t.Errorf("%s: %q", write, all)
		}
	}
}

// TestStretches: a nested loop goes over to the segments for the stretches of a key, and finds the rows that have changed since, also
// by its own transaction.
func TestStretches(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{})
	c.Want("", "create table sale (item int, ticket int, note text, primary key (item, ticket)) using columnar",
		"insert into sale select g / 30 * 2, g % 30, 'note ' || g from generate_series(0, 8999) g", "vacuum analyze sale",
		"set enable_hashjoin = off", "set enable_mergejoin = off", "prepare sold(int) as select k, ticket, note from generate_series(620, 0, -1) k, lateral (select * from sale where item = k and ticket >= $1 offset 0) s")
	for _, changes := range [][]string{nil, {"delete from sale where item = 40 and ticket < 9", "insert into sale values (41, 5, 'new'), (-1, 0, 'first')"},
		{"begin", "update sale set note = 'own' where item = 100 or ticket = 29 and item < 50"}} {
		c.Want("", append(changes, "reset datapunk.columnar")...)
		c.Want("Segments: read=", "explain analyze execute sold(2)")
		if got, want := c.Query("execute sold(2)"), c.Query("set datapunk.columnar = off", "execute sold(2)"); got != want || len(got) < 100_000 {
			t.Errorf("after %v: %d bytes, and %d of the rows", changes, len(got), len(want))
		}
	}
}

// TestScannedTable: a table of middling size gets segments if scans read it again and again, and else none.
func TestScannedTable(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{})
	c.Want("", "create table calendar as select generate_series(1, 9000) as day", "create table unread as table calendar")
	for range 4 {
		c.Want("9000", "select count(day) from calendar")
	}
	c.Want("", "create table load as select generate_series(1, 70000)") // after which the node looks at once
	const segmented = "select string_agg(relname, ' ') from datapunk.segments"
	for deadline := time.Now().Add(time.Minute); c.Query(segmented) == "" && time.Now().Before(deadline); {
		time.Sleep(50 * time.Millisecond)
	}
	if got := c.Query(segmented); got != "calendar" {
		t.Errorf("%q have segments", got)
	}
}

// A join's runtime filter becomes selective within a batch of a segment that has mixed scales.
func TestRuntimeFilterOnMixedScales(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE parcel AS SELECT g * 2 AS id, (g % 1000)::numeric AS weight FROM generate_series(1, 70000) g")
	n.Run("CREATE TABLE tariff AS SELECT g::numeric AS weight, 3 * g AS price FROM generate_series(0, 998, 2) g")
	n.Run("ANALYZE")
	n.Run("UPDATE parcel SET weight = weight + 0.5 WHERE id % 2000 = 2")
	n.Want("SELECT count(*), sum(price) FROM parcel JOIN tariff USING (weight)", "35000|52395000")
	n.Want("SELECT count(*) FROM parcel p JOIN tariff a USING (weight) JOIN tariff b ON b.weight = p.weight AND b.price < 300", "3500")
}

// A sequential scan skips segments by the first column of the primary key, whose values continue across their borders.
func TestKeyPrefixSpansSegments(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE reading (device int, at int, PRIMARY KEY (device, at))")
	n.Run("INSERT INTO reading SELECT g / 50000, g FROM generate_series(0, 149999) g")
	n.Run("SET enable_indexscan = off; SET enable_indexonlyscan = off; SET enable_bitmapscan = off")
	for condition, want := range map[string]string{"= 0": "50000", "= 1": "50000", "= 2": "50000", "<= 1": "100000", ">= 1": "100000"} {
		n.Want("SELECT count(at) FROM reading WHERE device "+condition, want)
	}
}
