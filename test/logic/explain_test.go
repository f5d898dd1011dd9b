package logic

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/server/servertest"
)

// TestExplain compares what is made of statements with what is kept beside them: bound queries in sql/bind/testdata, queries
// as they are rewritten in planner/rewrite/testdata, plans in planner/search/testdata, a file for each thing. With -rewrite
// they are written anew, to be read in the diff.
func TestExplain(t *testing.T) {
	testsize.Slow(t)
	if threshold.Small {
		t.Skip("plans depend on the thresholds of size")
	}
	for _, folder := range []string{"sql/bind", "planner/rewrite", "planner/search"} {
		files, err := filepath.Glob("../../" + folder + "/testdata/*.sql")
		if err != nil || len(files) == 0 {
			t.Fatalf("no files of %s: %v", folder, err)
		}
		for _, f := range files {
			t.Run(filepath.Base(folder)+"/"+strings.TrimSuffix(filepath.Base(f), ".sql"), func(t *testing.T) {
				t.Parallel()
				explain(t, f)
			})
		}
	}
}

func explain(t *testing.T, source string) {
	golden := strings.TrimSuffix(source, ".sql") + ".out"
	text, err := os.ReadFile(source)
	if err != nil {
		t.Fatal(err)
	}
	var out, log strings.Builder
	indent := func(text string) string { return "    " + strings.ReplaceAll(text, "\n", "\n    ") + "\n" }
	config, err := pgx.ParseConfig(servertest.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), "columnar") { // or costs change when segments are built in the background
		config.RuntimeParams["datapunk.columnar"] = "off"
	}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.Severity == "LOG" { // debug_print_parse and its kin
			log.WriteString("  " + n.Message + "\n" + indent(n.Detail))
		}
	}
	conn, err := pgx.ConnectConfig(context.Background(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	for _, sql := range strings.Split(strings.TrimSpace(string(text)), ";\n") {
		sql = strings.TrimSuffix(sql, ";")
		results, err := conn.PgConn().Exec(context.Background(), sql).ReadAll()
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		out.WriteString(sql + ";\n" + log.String())
		log.Reset()
		for _, row := range results[0].Rows {
			out.WriteString(indent(string(row[0])))
		}
	}
	if *servertest.RewriteFiles {
		if err := os.WriteFile(golden, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got := out.String(); got != string(want) {
		a, b := strings.Split(got, "\n"), strings.Split(string(want), "\n")
		for i := range a {
			if i >= len(b) || a[i] != b[i] {
				t.Fatalf("line %d: %s", i+1, a[i])
			}
		}
		t.Fatal("fewer lines than before")
	}
}
