package planner

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/setting"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// steering are the settings that act on plans, a value for each, and a statement that has another plan with it.
var steering = []struct{ name, value, sql string }{
	{"constraint_exclusion", "off", "SELECT * FROM kin WHERE id = 50"},
	{"cpu_index_tuple_cost", "1", "SELECT near FROM t WHERE near < 5000"},
	{"cpu_operator_cost", "1", "SELECT * FROM t ORDER BY far"},
	{"cpu_tuple_cost", "1", "SELECT * FROM t WHERE near < 10400"},
	{"cursor_tuple_fraction", "1", "DECLARE c CURSOR FOR SELECT * FROM t ORDER BY far"},
	{"effective_cache_size", "8kB", "SELECT * FROM t WHERE far < 1000"},
	{"enable_bitmapscan", "off", "SELECT * FROM t WHERE far = 5 OR near = 5"},
	{"enable_hashagg", "off", "SELECT b, count(*) FROM t GROUP BY b"},
	{"enable_hashjoin", "off", "SELECT * FROM t JOIN u ON u.a = t.a"},
	{"enable_incremental_sort", "off", "SELECT * FROM t ORDER BY near, a LIMIT 5"},
	{"enable_indexonlyscan", "off", "SELECT near FROM t WHERE near < 5000"},
	{"enable_indexscan", "off", "SELECT * FROM t WHERE far = 5"},
	{"enable_material", "off", "SELECT * FROM t JOIN few ON few.id < t.near LIMIT 100000"},
	{"enable_memoize", "off", "SELECT (SELECT count(*) FROM u WHERE u.far < t.a) FROM t"},
	{"enable_mergejoin", "off", "SELECT * FROM t JOIN u ON u.id = t.id"},
	{"enable_nestloop", "off", "SELECT * FROM few JOIN t ON t.id = few.id"},
	{"enable_partition_pruning", "off", "SELECT * FROM parts WHERE id = 5"},
	{"enable_partitionwise_aggregate", "on", "SELECT id, count(*) FROM parts GROUP BY id"},
	{"enable_partitionwise_join", "on", "SELECT * FROM parts p JOIN parts q ON q.id = p.id"},
	{"enable_seqscan", "off", "SELECT * FROM t WHERE far > 5"},
	{"enable_sort", "off", "SELECT * FROM t ORDER BY far"},
	{"enable_tidscan", "off", "SELECT * FROM few WHERE ctid = '(0,3)'"},
	{"from_collapse_limit", "1", "SELECT * FROM t, (SELECT u.id FROM u, few WHERE few.id = u.near) s WHERE s.id = t.id AND t.far = 5"},
	{"geqo", "off", longer(crossed, 7)},
	{"geqo_threshold", "20", longer(crossed, 7)},
	{"join_collapse_limit", "1", "SELECT * FROM t JOIN u ON u.a = t.a JOIN few ON few.id = t.id"},
	{"plan_cache_mode", "force_generic_plan", "EXECUTE later(19999)"},
	{"random_page_cost", "400", "SELECT * FROM t WHERE far < 1000"},
	{"recursive_worktable_factor", "1000", "WITH RECURSIVE r AS (SELECT id FROM few UNION ALL SELECT id + 1 FROM r WHERE id < 9) SELECT * FROM r JOIN t ON t.far = r.id"},
	{"seq_page_cost", "100", "SELECT * FROM t WHERE far > 5000"},
}

// crossed is a join that is cheapest if the two small tables, which no condition connects, come first.
const crossed = "SELECT * FROM few JOIN few g ON true JOIN t ON t.a = few.id AND t.c = g.id"

// longer is a join with more tables, each of which goes with a row of the first.
func longer(join string, by int) string {
	for i := range by {
		join += fmt.Sprintf(" JOIN few f%d ON f%[1]d.id = few.id", i)
	}
	return join
}

// TestSteering: each setting acts on plans that is not said to have no effect.
func TestSteering(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "SET datapunk.columnar = off") // or costs change when segments are built in the background
	servertest.Exec(t, conn, "CREATE TABLE t AS SELECT g AS id, g AS near, (g::int8 * 7919 % 20000)::int AS far, g % 100 AS a, g / 100 % 100 AS c, 'text ' || g AS b FROM generate_series(1, 20000) g",
		"ALTER TABLE t ADD PRIMARY KEY (id)", "CREATE INDEX ON t (near)", "CREATE INDEX ON t (far)", "CREATE INDEX ON t (a, c)",
		"CREATE TABLE u AS SELECT * FROM t", "ALTER TABLE u ADD PRIMARY KEY (id)",
		"CREATE TABLE few AS SELECT g AS id FROM generate_series(1, 10) g",
		"CREATE TABLE parts (id int) PARTITION BY RANGE (id)", "CREATE TABLE part1 PARTITION OF parts FOR VALUES FROM (1) TO (10)", "CREATE TABLE part2 PARTITION OF parts FOR VALUES FROM (10) TO (20)",
		"CREATE TABLE kin (id int)", "CREATE TABLE kin1 (CHECK (id < 10)) INHERITS (kin)",
		"CHECKPOINT", "VACUUM ANALYZE", "PREPARE later(int) AS SELECT * FROM t WHERE far > $1")
	plan := func(sql string) string {
		rows, err := conn.Query(context.Background(), "EXPLAIN (COSTS OFF) "+sql, pgx.QueryExecModeSimpleProtocol)
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		return strings.Join(lines, "\n")
	}
	tried := map[string]bool{"default_statistics_target": true, "parallel_setup_cost": true, "parallel_tuple_cost": true,
		"enable_gathermerge": true, "enable_parallel_append": true, "enable_parallel_hash": true} // ANALYZE's, and below
	for _, s := range steering {
		tried[s.name] = true
		before := plan(s.sql)
		servertest.Exec(t, conn, "SET "+s.name+" = '"+s.value+"'")
		if after := plan(s.sql); after == before {
			t.Errorf("%s = %s changes nothing:\n%s", s.name, s.value, after)
		}
		servertest.Exec(t, conn, "RESET "+s.name)
	}
	for _, s := range setting.All() {
		if strings.HasPrefix(setting.Describe(s.Name).Category, "Query Tuning") && !s.Harmless && !tried[s.Name] {
			t.Errorf("%s is not tried", s.Name)
		}
	}
}

// TestSpreadCosts: parallel_setup_cost and parallel_tuple_cost say what is worth several goroutines.
func TestSpreadCosts(t *testing.T) {
	testsize.Slow(t)
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"})
	conn := servertest.Connect(t, servertest.URL(n))
	servertest.Exec(t, conn, "CREATE TABLE t AS SELECT g AS a FROM generate_series(1, 20000) g", "ANALYZE t")
	for _, c := range []struct {
		settings string
		spread   bool
	}{
		{"SET parallel_setup_cost = 1000", false},
		{"SET parallel_setup_cost = 10", true},
		{"SET parallel_tuple_cost = 100", false},
	} {
		before := n.Spread()
		servertest.Exec(t, conn, c.settings, "SELECT a FROM t WHERE a > 0")
		if spread := n.Spread() > before; spread != c.spread {
			t.Errorf("%s: done in parts: %v", c.settings, spread)
		}
	}
}

// TestSpreadSwitches: each of the settings for several goroutines takes them from one kind of node.
func TestSpreadSwitches(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.ConnectRaw(t, servertest.Start(t))
	servertest.Rows(t, conn, `CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 20000); ANALYZE t;
		SET parallel_setup_cost = 10; SET enable_mergejoin = off`)
	for name, c := range map[string]struct{ sql, node string }{
		"enable_gathermerge":     {"SELECT a FROM t WHERE a % 7 = 0 ORDER BY a", "Index Scan"},
		"enable_parallel_append": {"SELECT a FROM t WHERE a % 7 = 0 UNION ALL SELECT 1", "Seq Scan"},
		"enable_parallel_hash":   {"SELECT t.a FROM t JOIN t u ON u.a = t.a * t.a % 7 AND u.a < 5", "Hash Join"},
	} {
		for _, value := range []string{"off", "on"} {
			servertest.Rows(t, conn, "SET "+name+" = "+value)
			plan := servertest.Rows(t, conn, "EXPLAIN (ANALYZE, FORMAT YAML) "+c.sql)[0]
			_, node, _ := strings.Cut(plan, c.node)
			node, _, _ = strings.Cut(node, "Node Type")
			if strings.Contains(node, "Workers Launched") != (value == "on") {
				t.Errorf("%s = %s:\n%s", name, value, plan)
			}
		}
	}
}

// TestSpreadShapes holds the everyday statements that several goroutines work on from the scan up to some node.
func TestSpreadShapes(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.ConnectRaw(t, servertest.Start(t))
	servertest.Rows(t, conn, `CREATE TABLE t (a int, at timestamptz) PARTITION BY HASH (a);
		CREATE TABLE t0 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1);
		INSERT INTO t SELECT g, now() - g * interval '1 min' FROM generate_series(1, 20000) g; CREATE TABLE total (day date, n int); ANALYZE t;
		SET parallel_setup_cost = 10`)
	servertest.Rows(t, conn, "BEGIN")
	for _, c := range []struct{ sql, node string }{
		{"SELECT count(*) FROM t0 WHERE at::date < current_date", "Seq Scan"},
		{"SELECT a % 7, count(*) FROM t GROUP BY 1", "Append"},
		{"SELECT count(DISTINCT x) FROM (SELECT to_char(at, 'DD') x FROM t0 UNION ALL SELECT a::text FROM t1) s", "Append"},
		{"INSERT INTO total SELECT at::date, count(*) FROM t GROUP BY 1", "Append"},
		{"SELECT a % 7, count(*) FROM t GROUP BY 1", "Append"}, // the transaction has written by now
	} {
		plan := servertest.Rows(t, conn, "EXPLAIN (ANALYZE, FORMAT YAML) "+c.sql)[0]
		_, node, _ := strings.Cut(plan, c.node)
		if node, _, _ = strings.Cut(node, "Node Type"); !strings.Contains(node, "Workers Launched") {
			t.Errorf("one goroutine does the %s of %s:\n%s", c.node, c.sql, plan)
		}
	}
}
