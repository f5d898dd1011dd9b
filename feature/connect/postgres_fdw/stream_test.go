package postgres_fdw_test

import (
	"testing"

	_ "datapunk/feature/connect/pipeline"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestStream(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(_ *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		const differences = "SELECT id FROM ((TABLE t EXCEPT TABLE copy) UNION ALL (TABLE copy EXCEPT TABLE t)) d"
		far.Run(`CREATE TABLE t (id int PRIMARY KEY, at timestamptz DEFAULT now(), tags text[] DEFAULT '{"a b",NULL}', long text);
			ALTER TABLE t ALTER long SET STORAGE external; INSERT INTO t SELECT generate_series(1, 100)`)
		n.Run(importAll + "CREATE TABLE copy (LIKE t, PRIMARY KEY (id)); SELECT datapunk.create_pipeline('p', 't', 'copy', new_columns => 'add')")
		n.Await("SELECT rows_loaded, last_error FROM datapunk.pipelines", "100|NULL")
		far.Run("UPDATE t SET long = repeat('x', 9000) WHERE id = 1; UPDATE t SET id = -2 WHERE id = 2; DELETE FROM t WHERE id = 3")
		far.Run("UPDATE t SET tags = '{}' WHERE id = 1") // PostgreSQL omits the TOASTed value
		n.Await(differences)

		n.Run("SELECT datapunk.pause_pipeline('p')")
		far.Run("DELETE FROM t; ALTER TABLE t ADD extra text; INSERT INTO t (id, extra) VALUES (7, 'new')")
		n.Run("SELECT datapunk.resume_pipeline('p')")
		n.Await("SELECT id, extra FROM copy", "7|new")

		n.Run("SELECT datapunk.pause_pipeline('p')")
		far.Await("SELECT count(pg_drop_replication_slot(slot_name)) FROM pg_replication_slots", "1")
		far.Run("UPDATE t SET extra = 'missed'")
		n.Run("SELECT datapunk.resume_pipeline('p')")
		n.AwaitFailure("no longer have the changes")
		n.Run("SELECT datapunk.replay_pipeline('p')")
		n.Await("SELECT id, extra FROM copy", "7|missed")
		far.Run("ALTER TABLE t RENAME TO old; CREATE TABLE t (LIKE old INCLUDING ALL)")
		n.Await("TABLE copy")
		n.Run("SELECT datapunk.drop_pipeline('p')")
		far.Await("SELECT slot_name FROM pg_replication_slots UNION SELECT pubname FROM pg_publication")
	})
}

// Only PostgreSQL omits a value that has not changed.
func TestStreamMovesToastedRow(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(_ *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, v text); ALTER TABLE t ALTER v SET STORAGE external; INSERT INTO t VALUES (1, repeat('x', 9000))")
		n.Run(importAll + "CREATE TABLE copy (LIKE t, PRIMARY KEY (id)); SELECT datapunk.create_pipeline('p', 't', 'copy')")
		n.Await("SELECT id FROM copy", "1")
		far.Run("UPDATE t SET id = 2")
		n.Await("SELECT id, length(v) FROM copy", "2|9000")
	})
}

// Publishing a table without a replica identity would make its updates fail.
func TestStreamNeedsIdentity(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(_ *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t AS SELECT 1 AS id")
		n.Run(importAll + "CREATE TABLE copy (LIKE t); SELECT datapunk.create_pipeline('p', 't', 'copy')")
		n.AwaitFailure("needs a primary key")
		far.Want("UPDATE t SET id = 2 RETURNING id", "2")
		far.Run("ALTER TABLE t ADD PRIMARY KEY (id) DEFERRABLE, REPLICA IDENTITY FULL")
		n.AwaitFailure("deferrable")
	})
}

// A source that is restored from a copy of its files has the slot, but its log ends before the position.
func TestStreamBeyondLog(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(_ *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
		n.Run(importAll + "CREATE TABLE copy (id int PRIMARY KEY); SELECT datapunk.create_pipeline('p', 't', 'copy')")
		n.Await("TABLE copy", "1")
		n.Run("SELECT datapunk.replay_pipeline('p', '7FFFFFFF/0')")
		n.AwaitFailure("ends before")
		far.Run("UPDATE t SET id = 2")
		n.Run("SELECT datapunk.resync_pipeline('p')")
		n.Await("TABLE copy", "2")
	})
}
