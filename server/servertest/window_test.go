package servertest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/server/config"
)

// createReadings makes a table of many types, with nulls and with equal values that are spelled differently.
func createReadings(c columnClient, rows int) {
	c.want("", "create table reading (id int primary key, site int, day date, tag text, price numeric, level float8, amount int8)",
		fmt.Sprintf(`insert into reading select g, nullif(g::int8 * g %% 701, 4), date '2020-01-01' + nullif(g * 7 %% 1013, 9), 'a rather long tag ' || nullif(g / 3 %% 11, 0),
			round(nullif(g %% 13, 2), g %% 3), sin(g) * 1e6, nullif(g * 37 %% 1000, 1) from generate_series(1, %d) g`, rows),
		"vacuum analyze reading")
}

func pick(r *rand.Rand, list ...string) string { return list[r.IntN(len(list))] }

// TestWindowJoin compares aggregates over whole partitions, computed by a join, with those of the window operator.
func TestWindowJoin(t *testing.T) {
	c := newColumnClient(t, config.Options{})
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
			c.want("IS NOT DISTINCT FROM", "reset all", "explain "+sql)
		}
		want := c.ask("set enable_hashagg = off", sql)
		if strings.HasPrefix(want, "ERROR") {
			t.Fatalf("%s: %s", sql, want)
		}
		c.want(want, "reset all", sql)
		c.want(want, "set work_mem = '64kB'", sql)
	}
	const window = "(select id, sum(amount) over (partition by site) s from reading order by site) w"
	for _, sql := range []string{"select * from " + window, "select string_agg(s::text, '') from " + window, "select sum(s) from (select * from " + window + " limit 9) l"} {
		c.want("WindowAgg", "reset all", "explain "+sql) // the order shows
	}
}
