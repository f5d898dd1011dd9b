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

// createReadings makes a table of many types, with nulls and with equal values that are spelled differently.
func createReadings(c servertest.QueryClient, rows int) {
	c.Want("", "create table reading (id int primary key, site int, day date, tag text, price numeric, level float8, amount int8)",
		fmt.Sprintf(`insert into reading select g, nullif(g::int8 * g %% 701, 4), date '2020-01-01' + nullif(g * 7 %% 1013, 9), 'a rather long tag ' || nullif(g / 3 %% 11, 0),
			round(nullif(g %% 13, 2), g %% 3), sin(g) * 1e6, nullif(g * 37 %% 1000, 1) from generate_series(1, %d) g`, rows),
		"vacuum analyze reading")
}

func pick(r *rand.Rand, list ...string) string { return list[r.IntN(len(list))] }

// TestWindowJoin compares aggregates over whole partitions, computed by a join, with those of the window operator.
func TestWindowJoin(t *testing.T) {
	testsize.Nightly(t)
	c := servertest.NewQueryClient(t, config.Options{})
	createReadings(c, 110_000)
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 1))
		keys := []string{"site", "tag", "price", "site, tag", "day", "site + 1, price"}[seed%6]
		call := func() string {
			return pick(r, "sum(price)", "sum(level)", "avg(level)", "count(*) filter (where amount > 500)", "max(tag)", "stddev(amount)", "count(day)")
		}
		sql := fmt.Sprintf("select count(*), sum(hashtext(w::text)) from (select id, price, %s over p a, %s over p b from %s window p as (partition by %s)) w",
			call(), call(), pick(r, "reading", "(select * from reading limit 105000) r"), keys)
		if seed%6 != 3 && seed%6 != 5 { // their partitions may be thought too small
			c.Want("IS NOT DISTINCT FROM", "reset all", "explain "+sql)
		}
		want := c.Query("set enable_hashagg = off", sql)
		if strings.HasPrefix(want, "ERROR") {
			t.Fatalf("%s: %s", sql, want)
		}
		c.Want(want, "reset all", sql)
		c.Want(want, "set work_mem = '64kB'", sql)
	}
	const window = "(select id, sum(amount) over (partition by site) s from reading order by site) w"
	for _, sql := range []string{"select * from " + window, "select string_agg(s::text, '') from " + window, "select sum(s) from (select * from " + window + " limit 9) l"} {
		c.Want("WindowAgg", "reset all", "explain "+sql) // the order shows
	}
}

// TestParallelWindows compares random windows and DISTINCT ON with and without workers, in memory and on disk.
func TestParallelWindows(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{ScanParts: 12})
	createReadings(c, 9000)
	for seed := range uint64(testsize.Rounds(60)) {
		r := rand.New(rand.NewPCG(seed, 2))
		call := func() string {
			return pick(r, "sum(price)", "sum(level)", "stddev(level)", "avg(amount)", "min(price)", "max(tag)", "count(*) filter (where level > 0)", "rank()", "dense_rank()",
				"cume_dist()", "ntile(7)", "lag(tag, 900)", "lead(price, site)", "last_value(id)", "sum(amount::money)", "nth_value(id, case id when 7000 then 0 else 2 end)")
		}
		window := pick(r, "order by day", "order by price, tag", "order by level rows 5 preceding", "order by day rows between 700 preceding and 9 following",
			"order by day desc range between '9 days' preceding and '2 days' following", "order by day range '1 month' preceding", "order by level range 5e3 preceding",
			"order by amount groups between 2 preceding and 1 following exclude ties", "order by id rows unbounded preceding")
		sql := fmt.Sprintf("select id, %s over w, %s over w from reading window w as (%s)", call(), call(), window)
		switch keys := pick(r, "site", "tag", "tag, price"); r.IntN(5) {
		case 0:
			sql = fmt.Sprintf("select id, %s over (partition by %s %s), %s over (partition by %[2]s) from reading", call(), keys, window, call())
		case 1:
			sql = fmt.Sprintf("select distinct on (%s) id, price from reading order by %[1]s, %s", keys, pick(r, "amount desc", "day", "price nulls first", "1 / (id - 8000)"))
		}
		want := c.Query("reset all", "set max_parallel_workers_per_gather = 0", sql)
		if strings.Contains(want, "SQLSTATE 42") {
			t.Fatalf("%s: %s", sql, want)
		}
		for _, setting := range []string{"max_parallel_workers_per_gather = 3", "work_mem = '64kB'"} {
			if got := c.Query("set "+setting, sql); got != want {
				t.Fatalf("seed %d, %s: %s differs: %.300s", seed, setting, sql, got)
			}
		}
	}
}

// TestMovingExtremes expects the first of equal values, as from frames that are computed anew for each row, which EXCLUDE forces.
func TestMovingExtremes(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{})
	createReadings(c, 2000)
	const sql = "select min(price) over w, max(price) over w, max(tag::char(30)) over w from reading window w as (order by id rows between 90 preceding and 7 following %s)"
	if got := c.Query(fmt.Sprintf(sql, "")); got != c.Query(fmt.Sprintf(sql, "exclude ties")) || !strings.Contains(got, "|12.00|") {
		t.Errorf("the results differ: %.300s", got)
	}
}

// TestNtileAfterNulls checks that buckets begin at the first argument that is not null, as in PostgreSQL.
func TestNtileAfterNulls(t *testing.T) {
	c := servertest.NewQueryClient(t, config.Options{})
	c.Want("{NULL,NULL,1,1,1,2,2}", "select array_agg(n) from (select ntile(case when g > 2 then g end) over (order by g) n from generate_series(1, 7) g) w")
}
