package cluster

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestAuditInCluster checks that a statement is recorded by the node that runs it, and that a chain survives a change of leader.
func TestAuditInCluster(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAuditInCluster)
}

func testAuditInCluster(t *testing.T) {
	a, b, _ := servertest.StartCluster(t, map[string]string{"pgaudit.log": "read,write", "pgaudit.log_relation": "on", "pgaudit.log_destination": "table"},
		"CREATE EXTENSION pgaudit", "CREATE TABLE t (a int)")
	const recorded = "SELECT string_agg(command, ',' ORDER BY id) FROM pgaudit.log_event WHERE object_name = 'public.t'"
	b.Writer().Do("INSERT INTO t VALUES (1)")
	b.Reader().Do("TABLE t")
	a.Reader().Await(recorded, "INSERT")
	b.Reader().Await(recorded, "SELECT")
	b.Lead().Do("DELETE FROM t")
	a.AwaitHealthy()
	a.Reader().Do("TABLE t")
	a.Reader().Await(recorded, "INSERT,SELECT")
	b.Reader().Await(recorded, "SELECT,DELETE")
	for _, p := range []*servertest.Peer{a, b} {
		p.Reader().Await("SELECT valid FROM pgaudit.verify_chain()", "t")
	}
}
