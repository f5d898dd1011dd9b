package execution

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

// One VACUUM frees the space of deleted rows, although the table's column segments have held their tombstones.
func TestVacuumAfterBulkDelete(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t (id int PRIMARY KEY, v text) WITH (datapunk.columnar = on); INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 70000) g")
	n.Run("VACUUM t")
	before, old := n.Run("SELECT pg_table_size('t')"), n.As("postgres")
	n.Run("DELETE FROM t WHERE id % 4 > 0")
	n.Run("VACUUM t")
	n.Await("SELECT count(*), pg_table_size('t') < 0.4 * "+before+" FROM t", "17500|t")

	n.Run("DELETE FROM t WHERE id % 8 > 0")
	old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1") // it will read the old segments, and needs the tombstones
	n.Run("DELETE FROM t WHERE id = 8")
	n.Run("VACUUM t")
	old.Want("SELECT count(*), sum(id % 8) FROM t", "8750|0")
}

// VACUUM reports that it could not build a table's segments, but only after it has pruned that table and the others.
func TestVacuumDespiteFailedSegments(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t (id int PRIMARY KEY, v text) WITH (datapunk.columnar = on); INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 70000) g")
	n.Run("CREATE TABLE other (id int)")
	n.Run("VACUUM t")
	n.Run("UPDATE t SET v = md5(v); DELETE FROM t WHERE id % 4 = 0; ALTER DATABASE postgres SET datapunk.max_memory = '256kB'")
	n.As("postgres").Fails("VACUUM t, other", "max_memory")
	n.Want("SELECT relname, vacuum_count FROM pg_stat_user_tables ORDER BY 1", "other|1", "t|2")
	n.Run("ALTER DATABASE postgres RESET datapunk.max_memory")
	n.Restart()
	n.Want("SELECT count(*), count(*) FILTER (WHERE v = md5(md5(id::text))) FROM t", "52500|52500")
	n.Run("VACUUM t")
	n.Run("CALL datapunk.check()")
}

// Without a MANIFEST, a salvage after bulk deletions has each live row, and names the tables that may have others.
func TestSalvageAfterBulkDelete(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir, to, report := t.TempDir(), t.TempDir(), ""
	n := nodetest.StartIn(t, dir, "autovacuum=off")
	for _, table := range []string{"dropped", "t"} {
		n.Run("CREATE TABLE " + table + " (id int PRIMARY KEY, v text) WITH (datapunk.columnar = off); INSERT INTO " + table + " SELECT g, md5(g::text) FROM generate_series(1, 70000) g")
	}
	obsolete := t.TempDir() // files that the node would not have removed yet
	for _, sql := range []string{"CREATE INDEX ON t (v)", "DROP TABLE dropped", "DELETE FROM t WHERE id % 4 > 0", "VACUUM t", "INSERT INTO t VALUES (1, 'new')"} {
		n.Run(sql)
		n.Restart() // which removes dropped storages
		n.Run("CHECKPOINT")
		linkTables(dir+"/rows", obsolete)
	}
	n.RestartAfter(func() {
		damaged := filepath.Join(t.TempDir(), "node")
		nodetest.Must(t, os.CopyFS(damaged, os.DirFS(dir)))
		linkTables(obsolete, damaged+"/rows")
		manifests, _ := filepath.Glob(damaged + "/rows/MANIFEST-*")
		for _, path := range manifests {
			nodetest.Must(t, os.Remove(path))
		}
		_, err := node.Salvage(t.Context(), damaged, to, func(format string, args ...any) { report += fmt.Sprintf(format+"\n", args...) })
		nodetest.Must(t, err)
	})
	if t.Log(report); !strings.Contains(report, "in any table, rows may be missing, and deleted or rolled-back rows may be back") {
		t.Error("the report does not warn of obsolete files")
	}
	n = nodetest.StartIn(t, to)
	n.Want("SELECT count(*) FROM t WHERE id % 4 = 0 OR id = 1", "17501")
	if strings.Contains(report, "inconsistent") || n.Run("SELECT count(*) FROM t") != "17501" && !strings.Contains(report, "versions of table public.t ") {
		t.Error("the copy is wrong, or has rows that are not reported")
	}
	n.Run("CALL datapunk.check()")
}

// linkTables adds the sstables of one directory to another, except those that it has or that vanish meanwhile.
func linkTables(from, to string) {
	paths, _ := filepath.Glob(from + "/*.sst")
	for _, path := range paths {
		_ = os.Link(path, filepath.Join(to, filepath.Base(path)))
	}
}
