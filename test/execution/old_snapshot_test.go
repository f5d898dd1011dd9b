package execution

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const keepSnapshot = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1"

func parentAndChild(n *nodetest.Node, action string) {
	n.Run(`DROP TABLE IF EXISTS child, parent; CREATE TABLE parent (id int UNIQUE); INSERT INTO parent VALUES (1), (2), (3);
		CREATE TABLE child (p int REFERENCES parent (id) ON DELETE ` + action + `); INSERT INTO child VALUES (1)`)
}

func TestCascadeAcrossCompression(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	old := n.As("postgres")
	for _, action := range []string{"CASCADE", "SET NULL"} {
		parentAndChild(n, action)
		old.Run(keepSnapshot)
		n.Run("INSERT INTO child VALUES (2)")
		n.Run("ALTER TABLE child" + compress)
		old.Run("DELETE FROM parent WHERE id = 1")
		old.Fails("SAVEPOINT s; DELETE FROM parent WHERE id = 2", "could not serialize")
		old.Run("ROLLBACK TO s; COMMIT")
		n.Want("SELECT p FROM child WHERE p IS NOT NULL", "2")
	}
}

func TestForeignKeyAcrossRebuild(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	old := n.As("postgres")
	for _, rebuild := range []string{"ALTER TABLE parent" + compress, "REINDEX TABLE parent", "CLUSTER parent USING parent_id_key"} {
		parentAndChild(n, "NO ACTION")
		old.Run(keepSnapshot)
		n.Run("DELETE FROM parent WHERE id = 3")
		n.Run(rebuild)
		old.Want("INSERT INTO child VALUES (2) RETURNING p", "2")
		old.Fails("INSERT INTO child VALUES (3)", "could not serialize")
		old.Run("ROLLBACK")
	}
}

func TestOwnCompressionKeepsSnapshot(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	old := n.As("postgres")
	n.Run("CREATE TABLE t AS SELECT 1 AS v")
	old.Want(keepSnapshot+"; INSERT INTO t VALUES (2); ALTER TABLE t"+compress+"; SELECT sum(v) FROM t", "3")
	old.Run("COMMIT")
	old.Run(keepSnapshot)
	n.Run("INSERT INTO t VALUES (4)")
	old.Want("SAVEPOINT s; ALTER TABLE t"+compress+"; SELECT sum(v) FROM t", "3")
	old.Fails("ROLLBACK TO s; INSERT INTO t VALUES (8); ALTER TABLE t"+compress, "could not serialize")
}
