package iceberg_test

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/servertest"
)

func TestIcebergRestoredCopy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	target, _ := backup.Open(t.TempDir())
	servertest.NewPeer(t, nil).Start().Writer().Do("CREATE TABLE orders AS SELECT 1 AS id", "SELECT datapunk.publish_iceberg('orders', '"+t.TempDir()+"')",
		"CALL datapunk.backup('"+target.Name+"')")
	db := servertest.RestoredPeer(t, target, nil).Start().Writer()
	db.Refuses("SELECT datapunk.refresh_iceberg('orders')", "restored copy")
	db.Refuses("SELECT datapunk.unpublish_iceberg('orders')", "restored copy")
	db.Do("CALL datapunk.activate()", "SELECT datapunk.refresh_iceberg('orders')")
}
