package cluster

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestForeignPartitionNotDistributed reads a foreign partition whose file exists on one node only.
func TestForeignPartitionNotDistributed(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testForeignPartitionNotDistributed)
}

func testForeignPartitionNotDistributed(t *testing.T) {
	a, _, _ := servertest.StartCluster(t, map[string]string{"datapunk.distribute": "always"})
	conn, err := nodetest.Dial(t.Context(), a.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), `CREATE EXTENSION file_fdw; CREATE SERVER s FOREIGN DATA WRAPPER file_fdw;
		CREATE FOREIGN TABLE setup () SERVER s OPTIONS (program 'seq 100 > numbers'); TABLE setup;
		CREATE TABLE p (k int) PARTITION BY RANGE (k);
		CREATE FOREIGN TABLE f PARTITION OF p DEFAULT SERVER s OPTIONS (filename 'numbers');
		CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 5000); ANALYZE t`).ReadAll(); err != nil {
		t.Fatal(err)
	}
	results, err := conn.Exec(t.Context(), "SELECT sum(k) FROM t JOIN p USING (k)").ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	if sum := string(results[0].Rows[0][0]); sum != "5050" || a.Node.Shared() != 0 {
		t.Errorf("sum %s from %d remote fragments", sum, a.Node.Shared())
	}
}
