package chaos

import (
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestDurabilityIsDecidedAtCommit kills the node after each way of asking for a durable commit.
func TestDurabilityIsDecidedAtCommit(t *testing.T) {
	testsize.Slow(t)
	servertest.ServeIfChild(t)
	p := &servertest.Process{T: t, Dir: t.TempDir(), Address: servertest.FreeAddress(t)}
	connect := func() *servertest.Client {
		p.Start()
		_ = connectWhenUp(t.Context(), p).Close(t.Context())
		return servertest.Dial(t, "postgres://postgres@"+p.Address+"/postgres?sslmode=disable")
	}
	db := connect()
	defer p.Kill()
	db.Do(`CREATE TABLE t (urgent bool); CREATE TABLE other AS SELECT 1; ALTER DATABASE postgres SET synchronous_commit = off;
		CREATE FUNCTION protect() RETURNS trigger LANGUAGE plpgsql
			AS 'BEGIN SET LOCAL synchronous_commit = on; RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER protect AFTER INSERT ON t INITIALLY DEFERRED
			FOR EACH ROW WHEN (NEW.urgent) EXECUTE FUNCTION protect()`, "SET synchronous_commit = off")
	expand := strings.NewReplacer("WRITE", "INSERT INTO t VALUES (false)", "PROTECT", "SET LOCAL synchronous_commit = on")
	for _, sql := range []string{
		"BEGIN; PROTECT; WRITE; COMMIT",
		"BEGIN; WRITE; SET synchronous_commit = on; COMMIT",
		"BEGIN; COMMIT AND CHAIN; WRITE; PROTECT; COMMIT",
		"BEGIN; PROTECT; WRITE; SAVEPOINT s; SET synchronous_commit = off; ROLLBACK TO s; COMMIT",
		"WRITE; PROTECT",
		"WRITE RETURNING set_config('synchronous_commit', 'on', true)",
		"DO 'BEGIN WRITE; PROTECT; COMMIT; END'",
		"INSERT INTO t VALUES (true)",
		"BEGIN; INSERT INTO t VALUES (true); COMMIT",
		"BEGIN; WRITE; COMMIT; PROTECT; SELECT pg_logical_emit_message(true, 'flush', '')",
		"WRITE; TRUNCATE other",
		"WRITE; DROP TABLE other",
	} {
		want := db.Do("SELECT count(*) + 1 FROM t")
		db.Do(expand.Replace(sql))
		p.Kill()
		if db = connect(); db.Do("SELECT count(*) FROM t") != want {
			t.Errorf("lost: %s", sql)
		}
	}
}

func TestRemoteApplyIsDecidedAtCommit(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testRemoteApplyIsDecidedAtCommit)
}

func testRemoteApplyIsDecidedAtCommit(t *testing.T) {
	a, b, c := servertest.StartCluster(t, map[string]string{"max_prepared_transactions": "1", "datapunk.election_timeout": "5s"},
		"CREATE EXTENSION citus; CREATE TABLE spread (k int); CREATE TABLE t AS SELECT 0 AS n")
	leader := a.Writer()
	leader.Do("SELECT create_distributed_table('spread', 'k')")
	follower, finisher, stale := b.Coordinator(), a.Writer(), c.LocalReader()
	finisher.Do("SET synchronous_commit = remote_apply")
	const write = "BEGIN; UPDATE t SET n = n + 1 RETURNING n"
	for range 20 {
		for _, db := range []*servertest.Client{leader, follower} {
			want := db.Do(write)
			db.Do("SET LOCAL synchronous_commit = remote_apply; COMMIT")
			stale.Want("TABLE t", want)
		}
		want := leader.Do(write)
		leader.Do("PREPARE TRANSACTION 'x'")
		finisher.Do("COMMIT PREPARED 'x'")
		stale.Want("TABLE t", want)
	}
}
