package execution

import (
	"testing"

	"datapunk/server/servertest"
)

func TestRenameRebuildsWholeRowIndex(t *testing.T) {
	db := servertest.NewDatabase(t, servertest.Start(t), "renamed")
	db.Do(`CREATE EXTENSION amcheck; CREATE EXTENSION hstore;
		CREATE TABLE t (a int PRIMARY KEY, b int) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF t DEFAULT;
		CREATE INDEX ON t (hstore(t)); CREATE INDEX i ON part ((hstore(part) -> 'c')); INSERT INTO t VALUES (1, 1), (2, 2)`,
		"BEGIN; ALTER TABLE t RENAME b TO c; ROLLBACK", "SELECT bt_index_check('i', true)",
		"ALTER TABLE t RENAME b TO c", "DELETE FROM t WHERE a = 1", "SET enable_seqscan = off",
		"SELECT bt_index_check(indexrelid, true) FROM pg_index WHERE indrelid = 'part'::regclass")
	db.Await("SELECT a FROM part WHERE hstore(part) -> 'c' = '2'", "2")
}
