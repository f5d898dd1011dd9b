package execution

import (
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestSegmentsOfBusyTable: while a table is being written or read by key, its segments are rebuilt only if queries read them.
func TestSegmentsOfBusyTable(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, func(t *testing.T) {
		db := servertest.NewPeer(t, nil).Start().Writer()
		db.Do("CREATE TABLE t (id int PRIMARY KEY, n int) USING columnar", "INSERT INTO t SELECT g, 0 FROM generate_series(1, 10000) g", "VACUUM ANALYZE t")
		db.Do("SET datapunk.columnar = off")
		const stale = "SELECT sum(changed_rows) >= 5000 FROM datapunk.segments"
		const write, read = "UPDATE t SET n = n + 1 WHERE id = 1", "SELECT n FROM t WHERE id = 1"
		repeat := func(sql string) {
			for range 100 {
				db.Do(sql)
				time.Sleep(250 * time.Millisecond)
			}
		}
		db.Do("UPDATE t SET n = 1 WHERE id <= 5000")
		time.Sleep(30 * time.Second)
		db.Want(stale, "f") // the writes have paused

		db.Do("UPDATE t SET n = 2 WHERE id <= 6000")
		repeat(write)
		db.Want(stale, "t")
		repeat(read)
		db.Want(stale, "t")
		db.Do("RESET datapunk.columnar")
		db.Want("SELECT count(*) FROM t WHERE n > 0", "6000")
		repeat(write)
		db.Want(stale, "f")
	})
}
