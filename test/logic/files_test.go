package logic

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// startWithFiles starts a node whose data directory has the files of testdata/files/data, in files.
func startWithFiles(t *testing.T, o *config.Options) string {
	o.Data, o.Listen = t.TempDir(), "127.0.0.1:0"
	url := servertest.StartWith(t, *o)
	if err := os.CopyFS(filepath.Join(o.Data, "files"), os.DirFS("../../testdata/files/data")); err != nil {
		t.Fatal(err)
	}
	return url
}

// TestFiles runs the files of testdata/files, which PostgreSQL has no answers for.
func TestFiles(t *testing.T) {
	testsize.Slow(t)
	if *servertest.OracleURL != "" {
		t.Skip("PostgreSQL reads no files as tables")
	}
	logicOf(t, startWithFiles(t, &config.Options{}), nil, asWanted, "../../testdata/files/*.slt")
}

// TestFilesSpread: several goroutines read a large file, whose rows come in their order all the same.
func TestFilesSpread(t *testing.T) {
	testsize.Slow(t)
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", ScanParts: 4})
	c, err := pgx.Connect(t.Context(), servertest.URL(n))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	file := filepath.Join(t.TempDir(), "rows")
	if _, err := c.Exec(t.Context(), `CREATE TABLE t AS SELECT i, CASE WHEN i % 7 = 0 THEN E'two\nlines, "' || i || '"' ELSE 'row ' || i END AS name, i % 100 / 8.0 AS part FROM generate_series(1, 150000) i;
		COPY t TO '`+file+`.csv' (FORMAT csv, HEADER); COPY t TO '`+file+`.parquet' (FORMAT parquet, ROW_GROUP_SIZE 10000)`); err != nil {
		t.Fatal(err)
	}
	for _, query := range []string{
		"SELECT count(*), sum(i), sum(part), min(name), max(length(name)) FROM %s",
		"SELECT i, name FROM (SELECT * FROM %s OFFSET 140000) s LIMIT 3",
		"SELECT bool_and(i = n) FROM (SELECT i, row_number() OVER () AS n FROM %s) s",
		"SELECT name FROM %s WHERE i = 149996",
	} {
		var got [3]string
		for k, table := range []string{"t", "read_csv('" + file + ".csv')", "read_parquet('" + file + ".parquet')"} {
			sql := "SELECT string_agg(q::text, ' ') FROM (" + fmt.Sprintf(query, table) + ") q"
			before := n.Spread()
			if err := c.QueryRow(t.Context(), sql).Scan(&got[k]); err != nil {
				t.Fatalf("%s: %v", sql, err)
			}
			if n.Spread() == before && strings.HasPrefix(query, "SELECT count") {
				t.Errorf("%s: nothing was done in parts", sql)
			}
		}
		if got[0] != got[1] || got[0] != got[2] {
			t.Errorf("%s: the table gives %s, the files %s and %s", query, got[0], got[1], got[2])
		}
	}
}
