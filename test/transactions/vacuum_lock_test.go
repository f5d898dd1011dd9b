package transactions

import (
	"fmt"
	"testing"

	"datapunk/server/nodetest"
)

// VACUUM writes a new table's row count. An ANALYZE that got the table lock between its two phases would wait for that write.
func TestVacuumAnalyzeKeepsTableLock(t *testing.T) {
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t AS SELECT 1 AS i")
	n.Run("BEGIN; LOCK t IN SHARE UPDATE EXCLUSIVE MODE")
	done := make(chan error, 2)
	for i, sql := range []string{"VACUUM ANALYZE t", "ANALYZE t"} {
		c := n.As("postgres")
		go func() {
			_, err := c.Try(sql)
			done <- err
		}()
		n.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", fmt.Sprint(i+1))
	}
	n.Run("COMMIT")
	for range 2 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}
