package logic

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// scratchSession runs statements in which @ stands for a scratch directory.
type scratchSession struct {
	*testing.T
	conn    *pgconn.PgConn
	dir     string
	notices *[]string
}

func newScratchSession(t *testing.T) scratchSession {
	options, err := pgconn.ParseConfig(servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", ScanParts: 4}))
	if err != nil {
		t.Fatal(err)
	}
	var notices []string
	options.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices = append(notices, n.Severity+": "+n.Message) }
	c, err := pgconn.ConnectConfig(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(t.Context()) })
	return scratchSession{t, c, t.TempDir(), &notices}
}

// run returns the values of the last statement, or the error.
func (s scratchSession) run(sql string) string {
	results, err := s.conn.Exec(s.Context(), strings.ReplaceAll(sql, "@", s.dir)).ReadAll()
	if err != nil {
		return strings.ReplaceAll(err.Error(), s.dir, "@")
	}
	return fmt.Sprintf("%s", results[len(results)-1].Rows)
}

func (s scratchSession) want(sql, part string) {
	s.Helper()
	if got := s.run(sql); !strings.Contains(got, part) {
		s.Errorf("%s:\ngot  %s\nwant %s", sql, got, part)
	}
}

// export writes a query to NAME.parquet and NAME.csv.
func (s scratchSession) export(name, query string) {
	s.Helper()
	if err := os.MkdirAll(filepath.Dir(filepath.Join(s.dir, name)), 0o700); err != nil {
		s.Fatal(err)
	}
	s.want(fmt.Sprintf("COPY (%s) TO '@/%s.parquet' (FORMAT parquet, ROW_GROUP_SIZE 3); COPY (%[1]s) TO '@/%[2]s.csv' (FORMAT csv, HEADER)",
		query, name), "[]")
}

// TestFilePushdown compares conditions that reach the readers with the same conditions above a materialized scan. The files differ in
// type, scale and statistics, and column definition lists convert their values.
func TestFilePushdown(t *testing.T) {
	testsize.Slow(t)
	s := newScratchSession(t)
	families := []struct{ types, values []string }{
		{[]string{"int2", "int4", "int8"}, []string{"-32768", "-1", "0", "7", "10", "32767"}},
		{[]string{"numeric(4,1)", "numeric(9,2)", "numeric(12,3)", "numeric(30,4)", "numeric", "float8"}, []string{"-1.05", "0", "1.249", "1.25", "1.3", "10"}},
		{[]string{"float4", "float8", "numeric"}, []string{"NaN", "-Infinity", "-0", "0", "0.1", "2"}},
		{[]string{"date", "timestamp", "timestamp(0)", "timestamptz"}, []string{"1969-12-31 23:59:59.6", "1970-01-01", "2024-01-01 00:00:00.4", "2024-01-01"}},
		{[]string{"text", "varchar", "bpchar", "citext", "name"}, []string{"", "a", "a ", "A", "B", "ä", strings.Repeat("z", 5000)}},
	}
	s.want(`CREATE EXTENSION citext; CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false)`, "[]")
	for seed := range testsize.Rounds(25) {
		r, family := rand.New(rand.NewPCG(uint64(seed), 0)), families[seed%len(families)]
		pick := func(list ...string) string { return list[r.IntN(len(list))] }
		for file := range 3 {
			values := []string{"NULL"}
			for range 8 {
				values = append(values, "'"+pick(family.values...)+"'")
			}
			s.export(fmt.Sprintf("%d/k=%d/f", seed, file), fmt.Sprintf("SELECT i, v::%s FROM unnest(ARRAY[%s]) WITH ORDINALITY u (v, i) ORDER BY %s",
				pick(family.types...), strings.Join(values, ", "), pick("1", "2")))
		}
		for range 30 {
			from := fmt.Sprintf("read_%s('@/%d/*/*.%[1]s') f", pick("parquet", "parquet", "csv"), seed)
			where := fmt.Sprintf("v %s '%s'", pick("=", "<", "<=", ">", ">="), pick(family.values...))
			if r.IntN(3) > 0 {
				from += fmt.Sprintf(" (i int, k int, v %s)", pick(family.types...))
				where += pick("", "::"+family.types[r.IntN(2)])
			}
			if family.types[0] == "text" {
				where += pick("", ` COLLATE "C"`, ` COLLATE "en-x-icu"`, " COLLATE loose")
			}
			where += pick("", " AND k >= 1", " AND 5 > i") + " ORDER BY v DESC, k, i" + pick("", " LIMIT 2")
			got := s.run("SELECT k, i FROM " + from + " WHERE " + where)
			want := s.run("WITH m AS MATERIALIZED (SELECT * FROM " + from + ") SELECT k, i FROM m WHERE " + where)
			if strings.Contains(want, "do not fit type") { // the condition may skip that file
				continue
			}
			if got != want || strings.HasPrefix(want, "ERROR") {
				t.Fatalf("seed %d: %s WHERE %.100s:\ngot  %s\nwant %s", seed, from, where, got, want)
			}
		}
	}
}

func TestFileColumnCollation(t *testing.T) {
	s := newScratchSession(t)
	s.export("f", "SELECT unnest('{B,a,C}'::text[]) v")
	for _, kind := range []string{"csv", "parquet"} {
		s.want(fmt.Sprintf(`CREATE OR REPLACE VIEW w AS SELECT * FROM read_%s('@/f.%[1]s') f (v text COLLATE "en-x-icu") WHERE v < 'C';
			TABLE w ORDER BY v`, kind), "[[a] [B]]")
		s.want("SELECT pg_get_viewdef('w')", `v text COLLATE "en-x-icu"`)
	}
}

func TestHivePartitions(t *testing.T) {
	s := newScratchSession(t)
	s.export("t/year=2023/city=K%C3%B6ln/f", "SELECT 1 AS id")
	s.export("t/year=2024/city=__HIVE_DEFAULT_PARTITION__/f", "SELECT 2 AS id")
	s.export("own/id=9/f", "SELECT 3 AS id")
	for _, format := range []string{"parquet", "csv"} {
		for _, c := range [][2]string{
			{"SELECT f, pg_typeof(year) FROM read_X('@/t/**/*.X') f", "[[(1,Köln,2023) bigint] [(2,,2024) bigint]]"},
			{"SELECT * FROM read_X('@/t/**/*.X', hive_partitioning => false)", "[[1] [2]]"},
			{"SELECT * FROM read_X('@/t/**/*.X') f (id int)", "[[1] [2]]"},
			{"SELECT * FROM read_X('@/t/**/*.X') f (year int) WHERE year > 2023", "[[2024]]"},
			{`SELECT year FROM read_X('@/t/**/*.X', hive_types => '{"year": "numeric(5,1)"}')`, "[[2023.0] [2024.0]]"},
			{"SELECT pg_typeof(year) FROM read_X('@/t/**/*.X', hive_types_autocast => false)", "[[text] [text]]"},
			{"SELECT * FROM read_X('@/t/year=2023/city=K%C3%B6ln/*.X')", "[[1]]"},
			{"SELECT * FROM read_X('@/t/year=2023/city=K%C3%B6ln/*.X', hive_partitioning => true)", "[[1 Köln 2023]]"},
			{"SELECT * FROM read_X('@/own/*/*.X') WHERE id = 3", "[[3]]"},
			{"SELECT * FROM read_X('@/**/*.X')", "[[3] [1] [2]]"},
			{"SELECT * FROM read_X('@/**/*.X', hive_partitioning => true)", "different Hive partition keys"},
			{"CREATE VIEW v_X AS SELECT * FROM read_X('@/t/**/*.X', union_by_name => true); SELECT id FROM v_X WHERE city = 'Köln'", "[[1]]"},
		} {
			s.want(strings.ReplaceAll(c[0], "X", format), c[1])
		}
	}
	s.want("CREATE TABLE t (id int); COPY t FROM '@/own/id=9/f.parquet' (FORMAT parquet); TABLE t", "[[3]]")
	s.want("COPY t TO '@/t/year=2024/city=__HIVE_DEFAULT_PARTITION__/f.parquet'; TABLE v_parquet", "no Parquet file")
	s.want("SELECT id FROM v_parquet WHERE year = 2023", "[[1]]") // the damaged file is pruned
}

// TestFileValuesUnchanged checks that values which a type or a format cannot hold are refused.
func TestFileValuesUnchanged(t *testing.T) {
	testsize.Slow(t)
	s := newScratchSession(t)
	for i := range 8 {
		s.export(fmt.Sprint(i), "SELECT 1::numeric(4,1) n, 1::numeric(4,1) fits, date '2024-01-01' d, 1::real r, ARRAY[1] a")
	}
	s.export("9", "SELECT 1.26::numeric(6,2) n, 2 fits, timestamp '2024-01-01 10:00' d, 10.123456789::float8 r, ARRAY[10::int8] a")
	for _, column := range []string{"n", "d", "r"} {
		s.want("SELECT max("+column+") FROM read_parquet('@/?.parquet')", `file "@/9.parquet": column "`+column+`": its values`)
	}
	s.want("SELECT sum(fits), max(a) FROM read_parquet('@/?.parquet')", "[[10.0 {10}]]")
	s.want("SELECT sum(n), max(r) + 0, max(a[1]) FROM read_parquet('@/?.parquet', union_by_name => true)", "[[9.26 10.123456789 10]]")
	s.export("twice", "SELECT 1 AS id, 2 AS id, NULL::int AS nothing")
	s.want("SELECT id, id_1 FROM read_parquet('@/twice.parquet')", "[[1 2]]")
	s.want("CREATE DOMAIN given AS int NOT NULL; SELECT * FROM read_parquet('@/twice.parquet') f (nothing given)", "23502")
	for _, value := range []string{"timestamp '294276-01-01'", "timestamptz 'infinity'", "date '-infinity'", "'NaN'::numeric(5,2)"} {
		s.want("COPY (SELECT "+value+") TO '@/out' (FORMAT arrow)", "SQLSTATE 2200")
		s.want("COPY (SELECT "+value+") TO '@/out' (FORMAT parquet)", "SQLSTATE 2200")
	}
	s.want("COPY (SELECT time '24:00') TO '@/out' (FORMAT arrow)", "SQLSTATE 22008")
}
