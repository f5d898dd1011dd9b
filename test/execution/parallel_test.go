package execution

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestParallelAfterFirstRow reads one row of a WITH query, and then all. The scan has found more than one when workers take over.
func TestParallelAfterFirstRow(t *testing.T) {
	c := servertest.NewQueryClient(t, config.Options{ScanParts: 4})
	c.Want("", "create table t as select g from generate_series(1, 30000) g")
	const query = "with c as materialized (select g from t where g + 0 > 5000) select (select 1 from c limit 1), (select count(*) from c)"
	c.Want("1|25000", query)
	c.Want("1|25000", "alter table t set (datapunk.columnar = on)", "vacuum analyze t", query)
}

// TestParallelJoins compares joins whose build side and results are divided with serial ones, row for row.
func TestParallelJoins(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{ScanParts: 4})
	c.Want("", `create table a as select g id, nullif(g * 7 % 9001, 3) k, case when g % 5 > 0 then repeat('long text ', g % 3) || g % 4999 end s,
			case when g > 15000 then g / 8.0 when g > 6000 then round(g / 8.0, 1) end n, md5((g % 8000)::text)::uuid u from generate_series(1, 20000) g`,
		"create table b as select * from a where id % 2 = 0", "alter table b add primary key (id)", "analyze", "set enable_mergejoin = off")
	queries := []string{
		"select a.id, b.* from a join b using (k)",
		"select a.id, b.* from a left join b on a.s = b.s || ''",
		"select a.id, b.* from a full join b on a.k = b.k + 1 and a.u = b.u",
		"select a.id, b.s from a join b on a.n = b.n and a.s::varchar = b.s::varchar",
		"select count(*), sum(c.id), max(c.s) from b join b c on c.id = b.id + 2 where exists (select from a where a.k = b.id and a.id <> b.k)",
		"select count(*), sum(length(s)) from b where not exists (select from a where a.k = b.id)",
		"select count(*) from b where id < 0 and not exists (select from a where a.k = b.id)",
	}
	for _, query := range queries {
		want := c.Query("set work_mem = '64MB'", "set max_parallel_workers_per_gather = 0", query)
		if got := c.Query("set max_parallel_workers_per_gather = 2", query); got != want || strings.Contains(got, "ERROR") {
			t.Errorf("%s: %.200q, want %.200q", query, got, want)
		}
	}
	// The planner expects few rows of such conditions, so the workers run out of memory.
	const query = `select count(*), sum(hashtext(b::text)::bigint) from a join (select * from b where id + 0 = id and id - 0 = id) b using (k)`
	c.Want(c.Query(query), "set work_mem = '64kB'", query)
	c.Want("division by zero", "select count(*) from a join b on a.k = 1 / (b.id - 9000)")
}

// TestVectorizedFilters compares conditions over whole batches with the same conditions for single rows.
func TestVectorizedFilters(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{})
	c.Want("", `create table t as select g, nullif(g * 7 % 23, 5) a, g * g % 19 b, (g % 7)::bigint << 40 x, nullif(g % 5, 1)::bigint << 40 y,
			case g % 97 when 0 then 'infinity' when 1 then '-infinity' else date '1999-12-28' + g % 9 end d,
			nullif((g % 41 - 20) / 10.0, 1)::numeric(9,2) n, nullif(left(md5((g % 50)::text), g % 3), 'c') s, md5(g::text) || g % 10 long
		from generate_series(1, 5000) g`,
		"alter table t set (datapunk.columnar = on)", "vacuum analyze t")
	r := rand.New(rand.NewPCG(1, 1))
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	condition := func() string {
		op := pick("<", "<=", ">", ">=", "=", "<>")
		return pick("a "+op+" b", "x "+op+" y", "a "+op+" 9", "a "+op+" x",
			"d "+op+" timestamp "+pick("'1999-12-30'", "'1999-12-30 12:00'", "'2000-01-02 00:00:01'", "'2000-01-02'", "'infinity'", "'-infinity'"),
			"n "+op+" "+pick("0.5", "-1", "0.505", "0.500", "'NaN'", "1e18", "-92233720368547759"),
			"s "+pick("in", "not in")+" ('', 'a', 'c4', '1', 'e', '8f', 'd3', '4', '7', '9')",
			"long "+pick("like", "not like")+pick(" '%abc%'", " '%1%22%3'", " '%f0'", " '%'"))
	}
	for range 200 {
		where := fmt.Sprintf("%s and (%s %s %s)", condition(), condition(), pick("and", "or"), condition())
		const query = "select a %% 3, count(*), sum(n), sum(x) from t where %s group by 1 order by 1"
		want := c.Query(fmt.Sprintf(query, "case when random() >= 0 then "+where+" end")) // a volatile condition is computed row by row
		if got := c.Query(fmt.Sprintf(query, where)); got != want || strings.Contains(got, "ERROR") {
			t.Errorf("%s: %q, want %q", where, got, want)
		}
	}
	c.Want("0|-1.90\n1|0.00", "select g % 2, sum(v) from (select g, case when g = 2 then -1.90 else 0.00 end::numeric(9,2) v from t) t group by 1 order by 1")
	c.Want(c.Query("select 2500::numeric * 137438953472, 2500::numeric * -274877906944, 2500::numeric * 274877906944"),
		"select sum(g::bigint / g << 37), sum(g::bigint / -g << 38), sum(g::bigint / g << 38) from t group by g % 2")
}

// Each of three or four workers has many groups and distinct values, some of which only one other worker has too.
func TestParallelAggregatesOverlap(t *testing.T) {
	testsize.Slow(t)
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE TABLE t AS SELECT g % 200003 AS k, (g % 200003)::text AS s FROM generate_series(1, 600009) g", "ANALYZE t",
		"SET parallel_setup_cost = 10; SET work_mem = '256MB'")
	for _, workers := range []string{"3", "4", "3", "4"} {
		db.Do("SET max_parallel_workers_per_gather = " + workers)
		db.Want("SELECT count(DISTINCT s) FROM t", "200003")
		db.Want("SELECT count(*), min(n), max(n) FROM (SELECT count(*) AS n FROM t GROUP BY s) g", "200003|3|3")
	}
}
