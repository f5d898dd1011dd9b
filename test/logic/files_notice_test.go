package logic

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestInsertFromHivePartitions(t *testing.T) {
	s := newScratchSession(t)
	s.export("year=2023/f", "SELECT 1 AS id")
	s.export("year=2024/f", "SELECT 1 AS id")
	const files = "read_parquet('@/*/*.parquet')"
	const misplaced = `Hive partition key "year" meets no target column`
	for _, c := range []struct{ table, insert, want string }{
		{"id int", "SELECT * FROM " + files, misplaced},
		{"id int", "SELECT DISTINCT * FROM (SELECT f.* FROM " + files + " f) q", misplaced},
		{"id int, n int, year int", "SELECT * FROM " + files, misplaced},
		{"id int, n int", "SELECT *, 5 FROM read_csv('@/*/*.csv')", misplaced},
		{"id int, year int DEFAULT 7", "(id) SELECT * FROM " + files, misplaced},
		{"id int", "SELECT * FROM read_parquet('@/*/*.parquet', hive_partitioning => false)", "[[1] [1]]"},
		{"id int, year int", "SELECT * FROM " + files, "[[1 2023] [1 2024]]"},
		{"id int, n int", "(id, n) SELECT * FROM " + files, "[[1 2023] [1 2024]]"},
		{"id int, n int", "SELECT id, year FROM " + files, "[[1 2023] [1 2024]]"},
		{"id int, n int", "SELECT * FROM read_parquet('@/*/*.parquet', hive_partitioning => true)", "[[1 2023] [1 2024]]"},
	} {
		s.want("BEGIN; CREATE TABLE t ("+c.table+"); INSERT INTO t "+c.insert+"; SELECT * FROM t ORDER BY t", c.want)
		s.run("ROLLBACK")
	}
	s.want("CREATE TABLE t (id int, n int); WITH f AS (SELECT * FROM "+files+") INSERT INTO t SELECT * FROM f", misplaced)
}

func TestCSVNotices(t *testing.T) {
	s := newScratchSession(t)
	for _, c := range []struct{ text, rows, line, notice string }{
		{"a,b\nx,1\ny,2\n", "2", "", ""},
		{"a,b\nShell,UK\nTotal,France\n", "2", "", ""},
		{"a,b\nx,1\n,\ny,2\n,\n", "4", "3", "no values"},
		{"\xef\xbb\xbfa,b\n\n,kg\nx,1\ny,2\n", "3", "3", "units"},
		{"a,b\nx,1\na,b\ny,2\n", "3", "3", "repeats the header"},
	} {
		if err := os.WriteFile(filepath.Join(s.dir, "f.csv"), []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		*s.notices = nil
		s.want("SELECT count(*) FROM read_csv('@/f.csv')", "[["+c.rows+"]]")
		got := *s.notices
		found := len(got) == 1 && strings.HasPrefix(got[0], "NOTICE: line "+c.line+" ") && strings.Contains(got[0], c.notice)
		if !found && (c.notice != "" || len(got) > 0) {
			t.Errorf("%.40q: notices %q, want %q for line %s", c.text, got, c.notice, c.line)
		}
	}
}
