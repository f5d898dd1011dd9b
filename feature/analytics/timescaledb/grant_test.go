package timescaledb

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
)

func TestGrantObeysLockTimeout(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testGrantObeysLockTimeout)
}

func testGrantObeysLockTimeout(t *testing.T) {
	n, c := start(t)
	other := n.As("postgres")
	c.Run(sales + "GRANT INSERT ON sale TO bob; SET lock_timeout = '1s'; SET statement_timeout = '1min'")
	for _, open := range []string{"SELECT compress_chunk('sale_p20240102')", "SELECT drop_chunks('sale', date '2024-01-02')", "GRANT SELECT ON sale TO alice"} {
		other.Run("BEGIN;" + open)
		c.Fails("GRANT SELECT ON sale TO bob", "lock timeout")
		c.Fails("REVOKE INSERT ON sale FROM bob", "lock timeout")
		other.Run("ROLLBACK")
	}
}
