package execution

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// TestResumeIndexBuild interrupts builds by shutdowns; make resume-builds does so by kill -9. A build waits at the row that the sequence
// gate names, and fails if it computes a key below the sequence lowest, or does so as another role than the owner.
func TestResumeIndexBuild(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testResumeIndexBuild)
}

func testResumeIndexBuild(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION amcheck; CREATE ROLE owner; CREATE SCHEMA AUTHORIZATION owner; SET ROLE owner;
		CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 600);
		CREATE SEQUENCE gate; CREATE SEQUENCE lowest; SELECT setval('gate', 550), setval('lowest', 1);
		CREATE FUNCTION key(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
			ASSERT current_user = 'owner' AND id >= pg_sequence_last_value('lowest');
			IF id = 1 AND pg_sequence_last_value('gate') = 550 THEN PERFORM pg_sleep(0.26); END IF; -- until a checkpoint is due
			WHILE id = pg_sequence_last_value('gate') LOOP PERFORM pg_sleep(0.01); END LOOP;
			RETURN id;
		END$$; RESET ROLE`)
	const (
		progress = "SELECT command, tuples_done FROM pg_stat_progress_create_index"
		indexes  = "SELECT indexrelid::regclass, indisvalid FROM pg_index WHERE indrelid = 'owner.t'::regclass AND NOT indisprimary ORDER BY 1"
		open     = "SELECT setval('owner.gate', 999)"
	)
	begin := func(sql, reached string) {
		n.As("postgres").Exec(t.Context(), sql) // its result is never read
		n.Await(progress, reached)
	}
	begin("CREATE UNIQUE INDEX CONCURRENTLY resumed ON owner.t (owner.key(id))", "CREATE INDEX CONCURRENTLY|512")
	n.Run("SELECT setval('owner.lowest', 513)")
	n.Restart()
	n.Await(progress, "CREATE INDEX CONCURRENTLY|512")
	n.Run(open)
	n.Await(indexes, "owner.resumed|t")
	n.Run("SELECT setval('owner.lowest', 1), bt_index_check('owner.resumed', true), setval('owner.gate', 1)")

	begin("CREATE INDEX CONCURRENTLY cancelled ON owner.t (owner.key(id))", "CREATE INDEX CONCURRENTLY|0")
	n.Run("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_progress_create_index")
	begin("CREATE INDEX CONCURRENTLY stuck ON owner.t (owner.key(id))", "CREATE INDEX CONCURRENTLY|0")
	for range 3 {
		n.Restart()
		n.Await("SELECT index_relid::regclass FROM pg_stat_progress_create_index", "owner.stuck")
	}
	n.Restart()
	begin("REINDEX INDEX CONCURRENTLY owner.resumed", "REINDEX CONCURRENTLY|0")
	n.Restart()
	n.Await(progress, "REINDEX CONCURRENTLY|0")
	n.Run(open)
	n.Await(indexes, "owner.resumed|t", "owner.cancelled|f", "owner.stuck|f")
	n.Run("SELECT bt_index_check('owner.resumed', true)")
}
