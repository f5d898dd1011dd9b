package planner

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// simply runs a statement by the simple protocol, and returns its rows or its error.
func simply(conn *pgx.Conn, sql string) string {
	results, err := conn.PgConn().Exec(context.Background(), sql).ReadAll()
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %s", results[0].CommandTag, results[0].Rows)
}

func plansMade(t *testing.T, conn *pgx.Conn) int {
	t.Helper()
	results, err := conn.PgConn().Exec(context.Background(), "SELECT misses FROM datapunk.cache_stats WHERE cache = 'plan'").ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	n, _ := strconv.Atoi(string(results[0].Rows[0][0]))
	return n
}

// TestAdaptiveParameterization checks that statements with changing literals stop being planned, and keep their results and errors.
func TestAdaptiveParameterization(t *testing.T) {
	testsize.Slow(t)
	url := servertest.Start(t)
	adaptive, plain := servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, plain, "SET datapunk.disabled_optimizations = 'auto-parameterization'",
		"CREATE TABLE t (id int PRIMARY KEY, author int, name varchar(9))", "CREATE INDEX ON t (author)",
		"INSERT INTO t SELECT g, g % 10, 'n' || g FROM generate_series(1, 1500) g", "ANALYZE t",
		"CREATE TABLE log (n int, day date, tags text[])",
		"DO $$ BEGIN FOR i IN 100..155 LOOP EXECUTE format('CREATE TABLE r%s (c%1$s int PRIMARY KEY)', i); END LOOP; END $$")
	for _, text := range []string{
		"SELECT id FROM t WHERE id >= %d ORDER BY id LIMIT 3",
		"SELECT count(*) FROM t WHERE id BETWEEN %d AND %[1]d5",
		"SELECT count(*) FROM t WHERE name < 'n%d'",
		"SELECT name, abs(-%d) FROM t WHERE id = '%[1]d'::int",
		"SELECT i.indexrelid::regclass FROM pg_class c JOIN pg_index i ON i.indrelid = c.oid WHERE c.relname = 'r%d' AND c.relkind = 'r'",
		"SELECT attname FROM pg_attribute LEFT JOIN pg_type t ON t.oid = atttypid WHERE attrelid = 'r%d'::regclass AND attnum > 0 ORDER BY attnum",
		"SELECT k.* FROM pg_constraint, unnest(conkey) WITH ORDINALITY k WHERE conname = 'r%d_pkey'",
		"SELECT attname FROM pg_attribute WHERE attrelid = 1%d AND attnum IN (1, 2) ORDER BY attnum",
		"INSERT INTO log VALUES (length(md5('%d')), '2%03[1]d-01-01'::date, ARRAY['a', '%[1]d']) RETURNING *",
	} {
		planned := 0
		for i := range 60 {
			sql := fmt.Sprintf(text, 100+i)
			want, before := simply(plain, sql), plansMade(t, plain)
			if got := simply(adaptive, sql); got != want {
				t.Fatalf("%s: %s, want %s", sql, got, want)
			}
			if i >= 30 {
				planned += plansMade(t, plain) - before - 1
			}
		}
		if planned > 15 {
			t.Errorf("%s was planned %d times in 30 runs", text, planned)
		}
	}
	const invalid = "INSERT INTO log VALUES (length(md5('1')), '2001-13-01'::date, ARRAY['a', '1']) RETURNING *"
	if got, want := simply(adaptive, invalid), simply(plain, invalid); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestSelectivityClasses checks that a common value does not get the plan of the rare ones.
func TestSelectivityClasses(t *testing.T) {
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (id int PRIMARY KEY, kind int, note text)", "CREATE INDEX t_kind ON t (kind)",
		"INSERT INTO t SELECT g, CASE WHEN g <= 100 THEN g ELSE 0 END, 'x' FROM generate_series(1, 3000) g", "ANALYZE t")
	const query = "SELECT max(note) FROM t WHERE kind = %d"
	for i := range 30 {
		simply(conn, fmt.Sprintf(query, 1+i))
	}
	planned := func(kinds ...int) int {
		before := plansMade(t, conn)
		for _, kind := range kinds {
			simply(conn, fmt.Sprintf(query, kind))
		}
		return plansMade(t, conn) - before - 1
	}
	if planned(0) == 0 {
		t.Error("the common value got no plan of its own")
	}
	var alternating []int
	for i := range 15 {
		alternating = append(alternating, 50+i, 0)
	}
	if n := planned(alternating...); n > 10 { // a run that was slow has its plan checked
		t.Errorf("%d plans were made for two classes", n)
	}
}
