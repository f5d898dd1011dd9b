package cluster

import (
	"strings"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestVoterSetBack: a node that is started from an older copy of its directory says what to do, and that works.
func TestVoterSetBack(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testVoterSetBack)
}

func testVoterSetBack(t *testing.T) {
	a, _, c := servertest.StartCluster(t, nil, "CREATE TABLE t (n int)")
	db := a.Writer()
	c.Stop()
	older := servertest.CopyDirectory(t, c.Options.Data)
	db.Do("INSERT INTO t VALUES (1)")
	c.Start()
	db.Do("SET synchronous_commit = remote_apply", "INSERT INTO t VALUES (2)")
	db.Await("SELECT bool_and(replay_lsn = pg_current_wal_lsn()), count(*) FROM pg_stat_replication", "t|2")
	c.Stop()
	c.Options.Data = older
	err := c.TryStart()
	if err == nil {
		select {
		case err = <-c.Node.Failed():
		case <-time.After(20 * time.Second):
		}
		_ = c.Node.Stop()
		c.Node = nil
	}
	if err == nil || !strings.Contains(err.Error(), "older copy") || !strings.Contains(err.Error(), "remove_node('3')") {
		t.Fatalf("it ends with %v", err)
	}
	db.Do("CALL datapunk.remove_node('3')")
	servertest.WantSameOn(db, "TABLE t", a.AddMember())
}
