package branch_test

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// A reset keeps the storages of an extension's table, and so has to keep the layout of its indexes.
func TestResetKeepsIndexLayout(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE x (id int PRIMARY KEY, tags int[]); CREATE INDEX xi ON x USING gin (tags) WITH (fastupdate = off); ALTER INDEX xi RESET (fastupdate);
		INSERT INTO x SELECT g, ARRAY[g % 10] FROM generate_series(1, 300) g; CREATE EXTENSION "uuid-ossp"; ALTER EXTENSION "uuid-ossp" ADD TABLE x`)
	n.Run("SELECT dolt_commit('-Am', 'before')")
	n.Run("REINDEX INDEX xi")
	n.Run("SELECT dolt_reset('--hard')")
	n.Run("SET enable_seqscan = off")
	n.Want("SELECT count(*) FROM x WHERE tags @> '{3}'", "30")
}
