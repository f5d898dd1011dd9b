package cluster

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

const shareTables = `
	CREATE TYPE mood AS ENUM ('sad', 'fine');
	CREATE TABLE customer (id int PRIMARY KEY, name text COLLATE "C", mood mood, tags text[]);
	CREATE TABLE sale (id bigint PRIMARY KEY, customer int, amount numeric(10, 2), n smallint, weight float8, at timestamptz, paid bool);
	CREATE TABLE hit (at timestamp, page varchar(10));
	INSERT INTO customer SELECT g, 'c' || g % 7, (ARRAY['sad', 'fine', NULL])[g % 3 + 1]::mood, ARRAY['t' || g % 2] FROM generate_series(1, 60) g;
	INSERT INTO sale SELECT g, nullif(g % 70, 0), nullif(g % 997, 5) / 7.0, g % 11, g / 3.0, '2026-01-01Z'::timestamptz + g * interval '7 min', g % 5 > 0 FROM generate_series(1, 3000) g;
	INSERT INTO hit SELECT CASE WHEN g % 100 > 0 THEN '2026-01-01'::timestamp + g * interval '1 min' END, 'p' || g % 4 FROM generate_series(1, 2000) g;
	CREATE TABLE event (id int, day date, n int) PARTITION BY RANGE (day);
	CREATE TABLE old PARTITION OF event FOR VALUES FROM (MINVALUE) TO ('2026-03-01');
	CREATE TABLE new (n int, day date, id int);
	ALTER TABLE event ATTACH PARTITION new DEFAULT;
	INSERT INTO event SELECT g, '2026-01-01'::date + g / 20, g % 9 FROM generate_series(1, 3000) g;
	CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child () INHERITS (parent);
	INSERT INTO parent SELECT generate_series(1, 300);
	CREATE TABLE many AS SELECT g FROM generate_series(1, 100000) g;
	CREATE VIEW named AS SELECT c.name, s.amount FROM sale s JOIN customer c ON c.id = s.customer;
	CREATE VIEW totals AS SELECT customer, sum(amount) AS total FROM sale GROUP BY customer;
	CREATE FUNCTION own(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
	CREATE ROLE clerk LOGIN; GRANT SELECT ON totals TO clerk;
	ANALYZE`

// TestShares asks each query of three nodes and of one. The answers and their types must be the same.
func TestShares(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testShares)
}

func testShares(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, shareTables)
	all, one := b.Writer(), a.Writer()
	all.Do("SET datapunk.distribute = always; SET timezone = 'Asia/Kolkata'")
	one.Do("SET datapunk.distribute = off; SET timezone = 'Asia/Kolkata'")
	all.Await("SELECT count(*) FROM datapunk.nodes WHERE version IS NOT NULL", "3")
	answer := func(db *servertest.Client, sql string) (rows []string) {
		t.Helper()
		r := db.Conn.ExecParams(t.Context(), sql, [][]byte{[]byte("3")}[:strings.Count(sql, "$1")], nil, nil, nil).Read()
		if r.Err != nil {
			return []string{r.Err.Error()}
		}
		for _, row := range r.Rows {
			rows = append(rows, fmt.Sprintf("%q", row))
		}
		if !strings.Contains(sql, "ORDER BY") {
			slices.Sort(rows)
		}
		return append(rows, fmt.Sprint(r.FieldDescriptions))
	}
	for sql, shared := range map[string]bool{
		"SELECT count(*), count(amount), sum(n), sum(id), sum(amount), avg(n), avg(amount), min(at), max(weight), bool_and(paid) FROM sale":                               true,
		"SELECT count(*), sum(amount), avg(n), max(at) FROM sale WHERE n > 100":                                                                                           true,
		"SELECT n, avg(amount) FILTER (WHERE paid), sum(n) * 2 FROM sale GROUP BY n HAVING count(*) > 272 ORDER BY 2 DESC LIMIT 4":                                        true,
		"SELECT date_trunc('day', at), count(*) FROM sale WHERE at < now() + interval '100 years' AND n > $1 GROUP BY 1":                                                  true,
		"SELECT c.id, c.name, count(s.id) FROM sale s LEFT JOIN customer c ON c.id = s.customer GROUP BY c.id":                                                            true,
		"SELECT c.mood, c.tags, max(c.name), count(s.id) FROM customer c LEFT JOIN sale s ON c.id = s.customer AND n = 1 GROUP BY 1, 2":                                   true,
		"SELECT count(*) FROM sale x, sale y WHERE x.id = y.customer":                                                                                                     true,
		"SELECT name, sum(amount) FROM named GROUP BY name":                                                                                                               true,
		"SELECT count(*), max(total) FROM totals":                                                                                                                         true,
		"SELECT page, count(*), count(at) FROM hit GROUP BY page":                                                                                                         true,
		"SELECT id FROM sale WHERE amount > (SELECT avg(amount) * 1.99 FROM sale)":                                                                                        true,
		"WITH t AS (SELECT n, sum(amount) AS s FROM sale GROUP BY n) SELECT n FROM t WHERE s = (SELECT max(s) FROM t)":                                                    true,
		"SELECT n, count(*) FROM sale s WHERE NOT EXISTS (SELECT FROM sale t WHERE t.id = s.id + 1000 AND t.paid) GROUP BY n":                                             true,
		"SELECT n FROM sale GROUP BY n HAVING sum(id) > (SELECT avg(id) * 272 FROM sale)":                                                                                 true,
		"SELECT count(*) FROM sale WHERE id IN (SELECT id FROM sale GROUP BY id HAVING sum(n) > 5)":                                                                       true,
		"SELECT count(*) FROM sale WHERE id NOT IN (SELECT customer::bigint FROM sale WHERE id > 2900)":                                                                   true,
		"SELECT count(*) FROM sale s WHERE NOT EXISTS (SELECT FROM sale t WHERE t.id = s.id AND paid) OR n = (SELECT max(n) FROM sale u WHERE s.id = u.id AND n < 3)":     true,
		"SELECT sum(1 / (id - 2900)) FROM sale":                                                                                                                           true,
		"SELECT count(DISTINCT customer), count(*), avg(n), min(at) FROM sale":                                                                                            true,
		"SELECT count(DISTINCT customer), count(DISTINCT n), count(*), sum(n) FROM sale WHERE n > 100":                                                                    true,
		"SELECT paid, count(DISTINCT n % 4), count(DISTINCT paid), count(n) FROM sale GROUP BY paid":                                                                      true,
		"SELECT id, amount FROM sale WHERE n = $1 ORDER BY amount DESC NULLS LAST, id LIMIT 5 OFFSET 7":                                                                   true,
		"SELECT n FROM sale ORDER BY n DESC FETCH FIRST 3 ROWS WITH TIES":                                                                                                 true,
		"SELECT c.*, 'x', s.at FROM sale s JOIN customer c ON c.id = s.customer ORDER BY s.weight LIMIT $1":                                                               true,
		"SELECT * FROM hit WHERE page = 'p0'":                                                                                                                             true,
		"SELECT at, count(*) FROM hit GROUP BY at HAVING count(*) > 1":                                                                                                    true,
		"SELECT c.id, c.tags, sum(DISTINCT n) FROM customer c JOIN sale s ON c.id = s.customer GROUP BY c.id ORDER BY 3, 1 LIMIT 9":                                       true,
		"SELECT k, count(*) FROM (SELECT c.id, count(s.id) AS k FROM customer c LEFT JOIN sale s ON c.id = s.customer AND n = 1 GROUP BY c.id) t GROUP BY k":              true,
		"SELECT k, count(*) FROM (SELECT count(*) AS k FROM sale GROUP BY n) t GROUP BY k":                                                                                true,
		"SELECT n, paid, grouping(paid, n), count(*), count(DISTINCT n), avg(amount), max(n) FROM sale GROUP BY CUBE (n, paid)":                                           true,
		"SELECT n, count(*), sum(id) FROM sale WHERE n > 100 GROUP BY ROLLUP (n)":                                                                                         true,
		"SELECT id % 2, id, count(*) FROM sale WHERE n = 1 GROUP BY GROUPING SETS ((id), (id % 2), ()) HAVING count(*) > 1":                                               true,
		"SELECT n, rank() OVER (PARTITION BY n % 2 ORDER BY sum(amount)), sum(count(*)) OVER (ORDER BY n) FROM sale GROUP BY n":                                           true,
		"SELECT id, lag(sum(n)) OVER (ORDER BY id) FROM sale GROUP BY id":                                                                                                 true,
		"SELECT n, count(*), max(day) FROM event GROUP BY n":                                                                                                              true,
		"SELECT count(*), sum(id) FROM event WHERE day >= '2026-04-01' AND id > 2000 + $1":                                                                                true,
		"SELECT count(*) FROM event e JOIN sale s USING (id) WHERE e.n = (SELECT min(n) FROM event)":                                                                      true,
		"SELECT count(*) FROM (SELECT FROM sale WHERE n > $1 AND at > (SELECT max(at) FROM sale WHERE n > 100)) t":                                                        true,
		"SELECT id FROM sale GROUP BY id HAVING sum(amount) > (SELECT avg(amount) * 1.99 FROM sale)":                                                                      true,
		"SELECT count(*) FROM sale WHERE CASE WHEN n > 100 THEN id = (SELECT id FROM sale) END":                                                                           true,
		"SELECT count(*) FROM sale WHERE CASE WHEN n > 5 THEN id = (SELECT id FROM sale) END":                                                                             true,
		"SELECT customer, sum(DISTINCT n), count(*) FROM sale GROUP BY customer ORDER BY 2, 1":                                                                            true,
		"SELECT n, sum(DISTINCT customer) FROM sale GROUP BY n":                                                                                                           true,
		"SELECT id, rank() OVER (ORDER BY n), own(n) FROM sale WHERE amount > 140 AND own(n) > $1":                                                                        true,
		"SELECT sum(weight) FROM sale WHERE n = 1":                                                                                                                        true,
		"SELECT c.name, sum(s.weight) FROM sale s JOIN customer c ON s.customer = c.id WHERE c.mood = 'sad' GROUP BY c.id":                                                true,
		"SELECT c.id, s.id, own(1) FROM customer c LEFT JOIN sale s ON s.customer = c.id AND s.n = 1 WHERE c.name = 'c1' AND s.paid IS NOT false":                         true,
		"SELECT id, own(1) FROM event JOIN parent USING (id) WHERE n = 2":                                                                                                 true,
		"SELECT own(id) FROM customer c WHERE name = 'c2' AND id > (SELECT 5 * avg(n) FROM sale WHERE customer = c.id AND paid)":                                          true,
		"SELECT own(id) FROM customer c WHERE name = 'c2' AND NOT EXISTS (SELECT FROM sale WHERE customer = c.id AND amount > 142)":                                       true,
		"SELECT own(id) FROM customer c WHERE 100 / (SELECT count(*) FROM sale WHERE customer = c.id) = 2 AND name = 'c2'":                                                false,
		"SELECT own(n) FROM sale WHERE 10 / (id - 2999) < 1 ORDER BY id LIMIT 1":                                                                                          false,
		"SELECT own(n), ctid IS NULL FROM sale WHERE n = 1":                                                                                                               false,
		"SELECT id FROM (SELECT id FROM sale WHERE n = 1) t FOR SHARE":                                                                                                    false,
		"SELECT own(c.id % 3), count(*), avg(amount), max(at) FROM sale s JOIN customer c ON c.id = s.customer GROUP BY 1":                                                true,
		"SELECT own(c.id), c.name, sum(e.n) FROM customer c, sale s, event e WHERE c.id = s.customer AND e.id = s.id GROUP BY c.id ORDER BY 3, 1 LIMIT 5":                 true,
		"SELECT count(*), sum(amount) FROM sale s JOIN customer c ON c.id = s.customer AND own(c.id) < 0":                                                                 true,
		"SELECT own(c.id), count(*), max(c.name) FROM sale s, customer c WHERE c.id > s.customer GROUP BY ROLLUP (1) HAVING sum(n) > 900":                                 true,
		"SELECT own(c.id), sum(60 / (s.customer - 65)) FROM sale s JOIN customer c ON c.id = s.customer GROUP BY 1":                                                       false,
		"SELECT own(n) FROM sale WHERE customer IN (SELECT id FROM customer WHERE name = 'c3')":                                                                           true,
		"SELECT own(id) FROM parent p WHERE id IN (SELECT id FROM customer WHERE name = 'c3') AND id < (SELECT sum(n) / 5 FROM sale WHERE customer = p.id)":               true,
		"SELECT own(s.id::int), weight FROM sale s, customer c WHERE c.id = s.customer AND name = 'c2' AND n < (SELECT avg(amount) / 20 FROM sale WHERE customer = c.id)": true,
		"SELECT own(s.id::int) FROM sale s, customer c WHERE c.id = s.customer AND name = 'c2' AND n < (SELECT avg(n) FROM sale WHERE customer = c.id AND paid)":          true,
		"SELECT own(x.n), y.at FROM sale x, sale y WHERE x.n = 1 AND y.n = 1 AND y.paid AND x.id = y.id + 11":                                                             true,
		"SELECT own(x.n), y.at FROM sale x, sale y WHERE x.n = 1 AND y.n = 2 AND x.id = y.id - 1":                                                                         true,
		"WITH t AS (SELECT customer, 1 AS one FROM sale GROUP BY customer) SELECT 1 FROM (SELECT FROM t) u GROUP BY GROUPING SETS ((), ())":                               true,
		"WITH t AS (SELECT n, sum(1 / (id - 2900)) AS s FROM sale GROUP BY n) SELECT n FROM t":                                                                            true,
		"SELECT own(n) FROM (SELECT n, sum(1 / (id - 2900)) AS s FROM sale GROUP BY n) t":                                                                                 true,
		"SELECT n, sum(100 / n) FROM sale GROUP BY n HAVING n <> 0":                                                                                                       true,
		"SELECT own(n), s FROM (SELECT n, sum(100 / n) AS s FROM sale GROUP BY n) t WHERE n <> 0":                                                                         true,
		"WITH t AS (SELECT n, sum(100 / n) AS s FROM sale GROUP BY n), u AS (SELECT * FROM t) SELECT * FROM u WHERE n > 0":                                                true,
		"SELECT own(id), s FROM customer LEFT JOIN (SELECT n, sum(100 / n) AS s FROM sale GROUP BY n) t ON n = id AND n > 0":                                              true,
		"SELECT own(id), s FROM customer LEFT JOIN (SELECT n, sum(id) AS s FROM sale GROUP BY n) t ON n = id WHERE n IS NULL":                                             true,
		"SELECT n, count(*) FROM sale s LEFT JOIN customer c ON c.id = s.customer GROUP BY n":                                                                             true,
		"SELECT * FROM (SELECT n, sum(100 / n) FROM sale GROUP BY n UNION ALL SELECT 1::int2, own(1)) t WHERE n > 0":                                                      true,
		"SELECT avg(s.id) FILTER (WHERE paid), avg(c.id) FROM sale s LEFT JOIN customer c ON c.id = s.customer":                                                           true,
		"SELECT sum(DISTINCT n) FROM sale":                                                false,
		"SELECT DISTINCT ON (n) id FROM sale ORDER BY n, id":                              false,
		"SELECT id, rank() OVER (ORDER BY n) FROM sale":                                   false,
		"SELECT sum(weight) FROM sale":                                                    false,
		"SELECT count(*) FROM parent":                                                     false,
		"SELECT count(*) FROM sale s FULL JOIN customer c ON c.id = s.customer":           false,
		"SELECT count(*) FROM (SELECT DISTINCT n FROM sale) t":                            false,
		"SELECT count(*) FROM (SELECT FROM sale LIMIT 10) t":                              false,
		"SELECT count(*) FROM sale WHERE own(n) = 1":                                      false,
		"SELECT count(*) FROM sale WHERE current_user = 'postgres'":                       false,
		"SELECT n, (SELECT count(*) FROM customer WHERE id = n) FROM sale GROUP BY n":     true,
		"SELECT paid, (SELECT count(*) FROM customer WHERE paid) FROM sale GROUP BY paid": false,
	} {
		before := a.Node.Shared()
		got, want := answer(all, sql), answer(one, sql)
		if !slices.Equal(got, want) {
			t.Errorf("%s\ngives %v\nwant  %v", sql, got, want)
		}
		explain := "EXPLAIN ANALYZE " // shows no shares if one has failed, and the leader has answered alone
		if strings.HasPrefix(want[0], "ERROR") {
			explain = "EXPLAIN "
		}
		planned := strings.Contains(strings.Join(answer(all, explain+strings.ReplaceAll(sql, "$1", "3")), ""), "on 3 nodes")
		if done := a.Node.Shared() > before; planned != shared || done && !shared {
			t.Errorf("%s: shared by its plan: %v, in its run: %v; want %v", sql, planned, done, shared)
		}
	}
	if a.Node.Shared() < 15 {
		t.Errorf("the others did %d shares", a.Node.Shared())
	}

	// A statement does not fail for a row that only a share would look at. Where conditions follow from others, the shares have them.
	for from, guarded := range map[string]bool{
		"customer, t WHERE k = id AND id = 5":                                             true,
		"customer JOIN t ON k = id WHERE id > 7":                                          true,
		"customer LEFT JOIN t ON k = id WHERE id IN (5, 6, 8)":                            true,
		"t, parent JOIN customer c USING (id) WHERE k = c.id AND parent.id = $1":          true,
		"t, parent JOIN customer c ON c.id = parent.id AND parent.id < 7 WHERE k = c.id":  true,
		"t, (SELECT id FROM customer WHERE id = 5) v WHERE k = id":                        false,
		"t JOIN (SELECT id AS n FROM (SELECT * FROM customer WHERE id > 7) u) v ON k = n": false,
		"t WHERE k IN (SELECT id FROM customer WHERE id = 5)":                             false,
		"t WHERE EXISTS (SELECT FROM customer WHERE id = k AND id = 5)":                   false,
		"(SELECT id FROM customer WHERE id = 5) v LEFT JOIN t ON k = id":                  false,
		"(SELECT 5 AS id) v JOIN t ON k = id":                                             false,
		"t WHERE k = (SELECT 5)":                                                          false,
	} {
		sql := "WITH t AS (SELECT customer AS k, sum(100 / (customer - 7)) AS s FROM sale GROUP BY 1) SELECT own(k), s FROM " + from
		if got, want := answer(all, sql), answer(one, sql); !slices.Equal(got, want) || len(want) < 2 {
			t.Errorf("%s\ngives %v\nwant  %v", sql, got, want)
		}
		if plan := strings.Join(answer(all, "EXPLAIN ANALYZE "+sql), "\n"); guarded && !strings.Contains(plan, "on 3 nodes") {
			t.Errorf("%s was answered alone:\n%s", sql, plan)
		}
	}

	// EXPLAIN shows the leader's share, which is a third, and which the planner's settings steer.
	const joined = "SELECT name, count(*) FROM sale s JOIN customer c ON c.id = s.customer GROUP BY 1"
	for sql, want := range map[string]string{
		"EXPLAIN " + joined: `Share 1.*Hash Join.*on sale`,
		"EXPLAIN (ANALYZE, COSTS off, TIMING off) SELECT sum(n) FROM sale":                    `Share 1.*on sale \(actual rows=(9[89]|100)\d loops=1`,
		"SET LOCAL enable_hashjoin = off; EXPLAIN ANALYZE " + joined:                          `Share 1.*(Merge Join|Nested Loop)`,
		"EXPLAIN (FORMAT json) SELECT count(*) FROM sale WHERE n > (SELECT avg(n) FROM sale)": `"Subplan Name": "Share 1".*> \$1`,
	} {
		if plan := all.Do(sql); !regexp.MustCompile("(?s)" + want).MatchString(plan) {
			t.Errorf("%s lacks %s:\n%s", sql, want, plan)
		}
	}

	// The plan that a node keeps of a share serves no other time, value, setting or table.
	one.Do("CREATE TABLE due AS SELECT g AS id, now() AS at FROM generate_series(1, 300) g", "ANALYZE due")
	all.Do("PREPARE due AS SELECT count(*) FROM due WHERE at <= now() AND id % 3 < $1 AND extract(timezone FROM at) > 0")
	for _, c := range []struct{ first, value, want string }{
		{"SELECT", "3", "300"}, {"UPDATE due SET at = now()", "3", "300"}, {"SELECT", "1", "100"},
		{"SET timezone = 'UTC'", "1", "0"}, {"SET timezone = 'Asia/Kolkata'", "1", "100"}, {"TRUNCATE due", "1", "0"},
	} {
		all.Do(c.first)
		if got := all.Do("EXECUTE due(" + c.value + ")"); got != c.want {
			t.Errorf("after %s: %s rows, want %s", c.first, got, c.want)
		}
	}

	// An IN narrows the search in the large table, and is not only shared itself.
	const sifted = "EXPLAIN SELECT own(n) FROM sale WHERE customer IN (SELECT id FROM customer WHERE name = 'c3')"
	if plan := strings.Join(answer(all, sifted), "\n"); !strings.Contains(plan, "CTE Scan on sale") {
		t.Errorf("sale is not sifted:\n%s", plan)
	}

	// One search serves two mentions of a table.
	const twice = `EXPLAIN SELECT own(n) FROM sale s, customer c
		WHERE c.id = s.customer AND name = 'c2' AND amount < (SELECT avg(amount) FROM sale WHERE customer = c.id)`
	if plan := strings.Join(answer(all, twice), "\n"); strings.Count(plan, "CTE sale") != 1 || strings.Count(plan, "CTE Scan on sale") != 2 {
		t.Errorf("sale is not sifted once for both:\n%s", plan)
	}

	// Answers that do not fit into memory are read on when their turn comes.
	const wide = "SELECT id, repeat('x', 400 + n) FROM sale ORDER BY id"
	all.Do("SET work_mem = 64")
	done := a.Node.Shared()
	if got, want := answer(all, wide), answer(one, wide); !slices.Equal(got, want) || a.Node.Shared() != done+2 {
		t.Errorf("%d wide rows of %d shares, want %d of 2", len(got), a.Node.Shared()-done, len(want))
	}
	all.Do("RESET work_mem")

	// A way that was weighed and not taken leaves no trace, in a WITH query and in a subquery. The costs make it worth a look.
	all.Do("SET datapunk.distribute = auto; SET cpu_operator_cost = 1")
	for _, sql := range []string{
		"WITH t AS (SELECT g % 99999 AS k, count(*) FROM many GROUP BY 1) SELECT own(max(k)) FROM t",
		"SELECT own(count(*)::int) FROM customer WHERE EXISTS (SELECT FROM many GROUP BY g % 99999) AND id IN (SELECT g % 99999 FROM many GROUP BY 1)",
	} {
		if got, want := answer(all, sql), answer(one, sql); !slices.Equal(got, want) {
			t.Errorf("%s\ngives %v\nwant  %v", sql, got, want)
		}
	}
	all.Do("SET datapunk.distribute = always; RESET cpu_operator_cost")

	// A statement that comes again is shared again, though a session keeps the plans of others.
	for i := range 12 {
		before := a.Node.Shared()
		all.Do(fmt.Sprintf("SELECT n, count(*) FROM sale WHERE at IS NOT NULL GROUP BY n HAVING count(*) > %d", i))
		if a.Node.Shared() == before && i > 8 {
			t.Errorf("run %d was not shared", i)
		}
	}

	// The shares do not take the superuser's settings.
	one.Do("ALTER ROLE postgres SET quote_all_identifiers = on")
	all.Await("SELECT count(*) FROM hit WHERE quote_ident(page) = page", "2000")

	clerk := servertest.Dial(t, strings.Replace(c.URL(), "postgres@", "clerk@", 1)+"&datapunk.distribute=always")
	clerk.Await("SELECT count(*) FROM totals", "70")
	clerk.Refuses("SELECT count(*) FROM sale", "permission denied")
	all.Do("BEGIN", "DELETE FROM sale WHERE id > 2990")
	all.Await("SELECT count(*) FROM sale", "2990")
	all.Do("ROLLBACK")

	// A statement locks the partitions that its shares read, and no others.
	all.Do("BEGIN")
	all.Await("SELECT count(*) FROM event WHERE day >= '2026-03-01'", "1821")
	one.Do("SET lock_timeout = '20ms'", "TRUNCATE old")
	one.Refuses("TRUNCATE new", "lock timeout")
	all.Do("ROLLBACK")
	one.Do("RESET lock_timeout")

	// Every sum is of one moment, while amounts move between the ranges and a node goes.
	const total = "SELECT sum(amount), count(*) FROM sale"
	want := one.Do(total)
	var moving sync.WaitGroup
	stop := make(chan struct{})
	moving.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				one.Try(fmt.Sprintf("UPDATE sale SET amount = amount + CASE WHEN id < 100 THEN 2 ELSE -1 END WHERE id IN (%d, 1500, 2999)", 10+i%50))
			}
		}
	})
	before := a.Node.Shared()
	for i := range 60 {
		if i == 40 {
			moving.Go(c.Stop)
		}
		if got := all.Do(total); got != want {
			t.Errorf("the total is %s, want %s", got, want)
		}
	}
	close(stop)
	if moving.Wait(); a.Node.Shared() < before+40 {
		t.Errorf("the others did %d shares beside the writes", a.Node.Shared()-before)
	}
}

// TestAloneAfterShares: after a share has failed for its values, the leader's own run counts. It does nothing twice.
func TestAloneAfterShares(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAloneAfterShares)
}

func testAloneAfterShares(t *testing.T) {
	a, _, _ := servertest.StartCluster(t, nil, shareTables, "CREATE SEQUENCE runs")
	db := a.Writer()
	db.Await("SELECT count(*) FROM datapunk.nodes WHERE version IS NOT NULL", "3")
	db.Do("SET datapunk.distribute = always")
	const late = " FROM (SELECT id, sum(2895 / (2900 - id)) AS s FROM sale GROUP BY id) t WHERE id = (SELECT 5)" // the last range fails
	for _, sql := range []string{
		"SELECT own(s::int)" + late,
		"SELECT 1 / (id < 100)::int FROM sale ORDER BY id LIMIT 1",
		"SELECT own(s::int) FROM (SELECT n, max(1 / n) AS s FROM event GROUP BY n) t WHERE n = (SELECT 1)",
	} {
		if plan := db.Do("EXPLAIN " + sql); !strings.Contains(plan, "on 3 nodes") {
			t.Errorf("%s is not shared:\n%s", sql, plan)
		}
		if plan := db.Do("EXPLAIN ANALYZE " + sql); strings.Contains(plan, "on 3 nodes") || !strings.Contains(plan, "rows=1 loops=1") {
			t.Errorf("%s shows another plan than the one that answered:\n%s", sql, plan)
		}
		db.Do("DEALLOCATE ALL", "PREPARE q AS "+sql)
		for _, run := range append([]string{sql, sql, sql}, slices.Repeat([]string{"EXECUTE q"}, 7)...) {
			if got := db.Do(run); got != "1" {
				t.Errorf("%s gives %s, want 1", sql, got)
			}
		}
	}
	for sql, want := range map[string]string{
		"SELECT 7 UNION ALL SELECT own(s::int)" + late:                                                                     "7 1",
		"SELECT CASE WHEN g > 1 THEN (SELECT own(s::int)" + late + ") ELSE 0 END FROM (SELECT 1 UNION ALL SELECT 2) u (g)": "0 1",
		"SELECT set_config('my.seen', s::text, false)" + late:                                                              "1",
	} {
		if got := db.Do(sql); got != want {
			t.Errorf("%s gives %s, want %s", sql, got, want)
		}
	}
	// Rows that were held back come once and in their order, also when there are too many to hold, and when they go into a table.
	const many = "SELECT g, repeat('x', 900) FROM generate_series(1, 3000) g UNION ALL SELECT count(*), max(id)::text FROM sale"
	before := a.Node.Shared()
	got := db.Do(many)
	if want := a.Writer().Do("SET datapunk.distribute = off", many); got != want || a.Node.Shared() == before {
		t.Errorf("%d bytes of rows after %d shares, want %d", len(got), a.Node.Shared()-before, len(want))
	}
	if got := db.Do("BEGIN", "CREATE TABLE made AS SELECT 7 AS n UNION ALL SELECT own(s::int)"+late, "SELECT sum(n) FROM made"); got != "8" {
		t.Errorf("the table adds up to %s", got)
	}
	db.Do("ROLLBACK")
	for _, sql := range []string{
		"SELECT sum(1 / (id - 2900)) FROM sale",
		"SELECT (SELECT nextval('runs')) / (s - s) FROM (SELECT sum(id) AS s FROM sale) t",
	} {
		if _, err := db.Conn.Exec(t.Context(), sql).ReadAll(); err == nil || !strings.Contains(err.Error(), "22012") {
			t.Errorf("%s: %v, want a division by zero", sql, err)
		}
	}
	if got := db.Do("SELECT nextval('runs')"); got != "2" {
		t.Errorf("the sequence gives %s after one call", got)
	}
}
