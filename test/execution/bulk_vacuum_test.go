package execution

import (
	"testing"

	"datapunk/internal/testsize"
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
