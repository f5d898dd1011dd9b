package planner

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/planner/cost"
	"datapunk/server/servertest"
)

// steps is how often each statement of costed does its step.
const steps = 200000

// costed are statements that do one thing over and over, and what the planner thinks that it takes. A statement is asked a
// second time without that step, if there is one, and the difference counts.
var costed = []struct {
	step     string
	settings string // which lead to the plan
	sql      string
	without  string
	model    func(*cost.Model) float64
}{
	{"read a row", "", "SELECT a FROM t", "", func(m *cost.Model) float64 { return m.ScanRow + m.FilterRow }},
	{"test a condition", "", "SELECT b FROM t WHERE b LIKE '%t%'", "SELECT b FROM t", func(m *cost.Model) float64 { return m.FilterRow }},
	{"read an entry", ordered, "SELECT near FROM t ORDER BY near", "", func(m *cost.Model) float64 { return m.IndexRow }},
	{"fetch a near row", ordered, "SELECT a FROM t ORDER BY near", "", func(m *cost.Model) float64 { return m.IndexRow + m.FetchNear }},
	{"fetch a far row", ordered, "SELECT a FROM t ORDER BY far", "", func(m *cost.Model) float64 { return m.IndexRow + m.FetchFar }},
	{"find a key", nested, "SELECT FROM t JOIN u ON u.id = t.far", "SELECT far FROM t", func(m *cost.Model) float64 { return m.Rescan + m.Key(0) }},
	{"find an entry", nested, "SELECT FROM t JOIN u ON u.near = t.far", "SELECT far FROM t", func(m *cost.Model) float64 { return m.Rescan + m.Index(1, 0) }},
	{"read five kept rows", nested, "SELECT FROM few a JOIN few b ON b.id = -a.id", "", func(m *cost.Model) float64 { return 5 * (m.MaterialRow + m.FilterRow) }},
	{"probe a hash", hashed, "SELECT FROM t JOIN few ON few.id = t.a", "SELECT a FROM t", func(m *cost.Model) float64 { return m.HashProbe + m.OutputRow }},
	{"build and probe a hash", hashed, "SELECT FROM t JOIN u ON u.far = t.far", "SELECT far FROM t", func(m *cost.Model) float64 { return m.ScanRow + m.HashBuild + m.HashProbe + m.OutputRow }},
	{"merge", "SET enable_hashjoin = off; SET enable_nestloop = off", "SELECT FROM t JOIN u ON u.id = t.id", "SELECT id FROM t", func(m *cost.Model) float64 { return m.ScanRow + 2*m.MergeRow + m.OutputRow }},
	{"find a group", "", "SELECT count(*) FROM t GROUP BY a", "SELECT a FROM t", func(m *cost.Model) float64 { return m.GroupRow + m.FilterRow }},
	{"make a group", "", "SELECT count(*) FROM t GROUP BY far", "SELECT far FROM t", func(m *cost.Model) float64 { return m.GroupRow + m.GroupNew + m.FilterRow + m.OutputRow }},
	{"sort a row", "SET enable_indexscan = off", "SELECT far FROM t ORDER BY far", "SELECT far FROM t", func(m *cost.Model) float64 { return m.Sort(steps, 0)/steps + m.OutputRow }},
	{"sort a text", "", "SELECT b FROM t ORDER BY b", "SELECT b FROM t", func(m *cost.Model) float64 { return m.Sort(steps, 0)/steps + m.OutputRow }},
	{"keep the first ten", "SET enable_indexscan = off", "SELECT far FROM t ORDER BY far LIMIT 10", "SELECT far FROM t", func(m *cost.Model) float64 { return m.Sort(steps, 10) / steps }},
	{"compute a window", ordered, "SELECT sum(a) OVER (ORDER BY id) FROM t", "SELECT a FROM t", func(m *cost.Model) float64 { return m.WindowRow }},
	{"give a row of a function", "", fmt.Sprintf("SELECT FROM generate_series(1, %d)", steps), "", func(m *cost.Model) float64 { return m.FunctionRow }},
}

const (
	ordered = "SET enable_seqscan = off; SET enable_sort = off"
	nested  = "SET enable_hashjoin = off; SET enable_mergejoin = off; SET enable_seqscan = off"
	hashed  = "SET enable_mergejoin = off; SET enable_nestloop = off"
)

// TestCosts measures what steps take and tells where the planner's costs are off by more than half (make calibrate). What
// counts is their proportion: another machine is faster in all of them.
func TestCosts(t *testing.T) {
	if os.Getenv("CALIBRATE") == "" {
		t.Skip("make calibrate")
	}
	conn := servertest.Connect(t, servertest.Start(t))
	used := func(sql string) float64 { // of processor time, in µs
		runtime.GC() // not in the middle of what is measured
		var before, after syscall.Rusage
		syscall.Getrusage(syscall.RUSAGE_SELF, &before)
		if _, err := conn.PgConn().Exec(context.Background(), sql).ReadAll(); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		syscall.Getrusage(syscall.RUSAGE_SELF, &after)
		return float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / 1000
	}
	least := func(sql string) float64 {
		if !strings.Contains(sql, "LIMIT") { // rows that nobody gets
			sql += fmt.Sprintf(" OFFSET %d", steps)
		}
		best := math.Inf(1)
		for range 7 {
			best = min(best, used(sql))
		}
		return best / steps
	}
	for _, table := range []string{"t", "u"} {
		used(fmt.Sprintf("CREATE TABLE %s AS SELECT g AS id, g AS near, (g::int8 * 7919 %% %d)::int AS far, g %% 1000 AS a, 'text ' || g * 7 %% 9973 AS b FROM generate_series(1, %[2]d) g", table, steps))
		used(fmt.Sprintf("ALTER TABLE %s ADD PRIMARY KEY (id); CREATE INDEX ON %[1]s (near); CREATE INDEX ON %[1]s (far)", table))
	}
	used("CREATE TABLE few AS SELECT g AS id FROM generate_series(1, 1000) g")
	used("VACUUM ANALYZE")
	used("SET max_parallel_workers_per_gather = 0; SET work_mem = '1GB'")
	model := cost.New(cost.Defaults)
	for _, c := range costed {
		took := 0.0
		if c.without != "" {
			took = -least(c.without)
		}
		used("BEGIN; " + strings.ReplaceAll(c.settings, "SET ", "SET LOCAL "))
		took += least(c.sql)
		used("COMMIT")
		note, thought := "", c.model(model)
		if off := took / thought; off < 0.5 || off > 2 {
			note = "  OFF"
		}
		t.Logf("%-26s %7.3f µs, the planner's cost is %7.3f%s", c.step, took, thought, note)
	}
}

// A lookup for each outer row costs more in a table that is too large for the caches, wherever in the query it stands.
func TestFarLookups(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.Dial(t, servertest.Start(t))
	db.Do(`CREATE TABLE owner AS SELECT g AS id FROM generate_series(1, 20) g;
		CREATE TABLE small (owner int, n int, body bytea STORAGE PLAIN, PRIMARY KEY (owner, n)); CREATE TABLE large (LIKE small INCLUDING ALL);
		INSERT INTO small SELECT g / 2, g % 2 FROM generate_series(1, 4000) g`)
	body := make([]byte, 40_000) // which cannot be compressed
	_, _ = rand.NewChaCha8([32]byte{}).Read(body)
	if err := db.Conn.ExecParams(t.Context(), "INSERT INTO large SELECT owner, n, $1 FROM small", [][]byte{body}, nil, []int16{1}, nil).Read().Err; err != nil {
		t.Fatal(err)
	}
	db.Do("CHECKPOINT", "ANALYZE", "SET datapunk.columnar = off")
	for _, sql := range []string{
		"SELECT n FROM owner JOIN %s ON owner = id",
		"SELECT n FROM owner JOIN (SELECT owner, sum(n) AS n FROM %s GROUP BY owner) t ON owner = id",
		"SELECT id FROM owner WHERE id > (SELECT sum(n) FROM %s WHERE owner = id)",
	} {
		total := func(table string) (cost float64) {
			_, figures, _ := strings.Cut(db.Do("EXPLAIN "+fmt.Sprintf(sql, table)), "..")
			if _, err := fmt.Sscan(figures, &cost); err != nil {
				t.Fatal(err)
			}
			return cost
		}
		if small, large := total("small"), total("large"); large < 1.5*small {
			t.Errorf("%s costs %v for the small table, and %v for the large", sql, small, large)
		}
	}
}
