package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/servertest"
)

// BenchmarkPlanning reports the Planning Time of statements: the least and the median. With -oracle it asks that server, be it
// PostgreSQL or another build. Servers count different steps as planning; ns/op has all steps of each.
func BenchmarkPlanning(b *testing.B) {
	url := *servertest.OracleURL
	if url == "" {
		url = servertest.Start(b)
	}
	conn, err := pgconn.Connect(b.Context(), url)
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close(b.Context())
	ask := func(b *testing.B, sql string) [][][]byte {
		results, err := conn.Exec(b.Context(), sql).ReadAll()
		if err != nil {
			b.Fatalf("%.80s: %v", sql, err)
		}
		return results[0].Rows
	}
	each := func(from, to int, format string) (text string) {
		for i := from; i <= to; i++ {
			text += fmt.Sprintf(format, i, i-1)
		}
		return text
	}
	ask(b, "DROP SCHEMA IF EXISTS planning CASCADE; CREATE SCHEMA planning; SET search_path = planning")
	ask(b, each(0, 12, "CREATE TABLE t%[1]d (id int PRIMARY KEY, up int, n int, filler text); CREATE INDEX ON t%[1]d (up);"+
		"INSERT INTO t%[1]d SELECT g, g %% 900, g %% 10, 'x' FROM generate_series(1, 1000 + 100 * %[1]d) g; ANALYZE t%[1]d;"))
	ask(b, "CREATE TABLE parts (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);"+each(1, 1000, "CREATE TABLE part%[1]d PARTITION OF parts FOR VALUES FROM (%[2]d0) TO (%[1]d0);"))
	ask(b, "INSERT INTO parts SELECT g, g % 7 FROM generate_series(0, 9999) g; ANALYZE parts")
	for _, c := range []struct{ name, sql string }{
		{"select", "SELECT n FROM t0 WHERE id = 5"},
		{"update", "UPDATE t0 SET n = n + 7 WHERE id = 5"},
		{"insert", "INSERT INTO t0 VALUES (1, 2, 3, CURRENT_TIMESTAMP)"},
		{"joins", "SELECT * FROM t0" + each(1, 11, " JOIN t%[1]d ON t%[1]d.id = t%[2]d.up")},
		{"left_joins", "SELECT * FROM t0" + each(1, 12, " LEFT JOIN t%[1]d ON t%[1]d.id = t%[2]d.up")},
		{"one_partition", "SELECT * FROM parts WHERE id = 5"},
		{"partitions", "SELECT * FROM parts WHERE n = 5"},
		{"nested_in", "SELECT * FROM t0 WHERE up IN " + strings.Repeat("(SELECT id FROM t1 WHERE up IN ", 29) + "(SELECT id FROM t2" + strings.Repeat(")", 30)},
		{"nested_from", strings.Repeat("SELECT * FROM (", 30) + "SELECT * FROM t0" + strings.Repeat(") s WHERE n > 0", 30)},
		{"catalog", "SELECT * FROM information_schema.tables JOIN information_schema.columns USING (table_schema, table_name)"},
	} {
		b.Run(c.name, func(b *testing.B) {
			var times []float64
			for b.Loop() {
				lines := ask(b, "EXPLAIN (COSTS OFF, SUMMARY) "+c.sql)
				ms, err := strconv.ParseFloat(strings.Fields(string(lines[len(lines)-1][0]))[2], 64)
				if err != nil {
					b.Fatal(err)
				}
				times = append(times, ms)
			}
			slices.Sort(times)
			b.ReportMetric(times[0], "least-ms")
			b.ReportMetric(times[len(times)/2], "median-ms")
		})
	}
}
