package execution

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// TestEmptyTableBetweenOthers checks that a table is not charged with the sstable block in which its rows would lie.
func TestEmptyTableBetweenOthers(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE a (i int); CREATE TABLE empty (i int); CREATE TABLE z (i int);
		INSERT INTO a VALUES (1); INSERT INTO z SELECT generate_series(1, 1000)`)
	n.Run("CHECKPOINT")
	n.Run("VACUUM empty")
	const sizes = "SELECT reltuples, pg_stat_get_live_tuples(oid), pg_relation_size(oid) FROM pg_class WHERE relname = 'empty'"
	n.Want(sizes, "0|0|0")
	n.Run("INSERT INTO empty VALUES (1)")
	n.Want(sizes, "1|1|8192")
}
