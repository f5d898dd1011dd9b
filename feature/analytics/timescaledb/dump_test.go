package timescaledb

import (
	"bytes"
	"os/exec"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestReaderDumpsPolicies(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	alice, bob := n.As("alice"), n.As("bob")
	alice.Run(sales + daily + " WITH NO DATA;" + idlePolicy + "; SELECT add_retention_policy('sale', interval '100 years')")
	const dump = "SELECT datapunk_timescaledb.dump_objects('timescaledb')"
	bob.Fails(dump, "permission denied to dump")
	alice.Run("GRANT SELECT ON ALL TABLES IN SCHEMA public TO bob")
	c.Run("CREATE DATABASE copy")
	nodetest.Need(t, "pg_dump", "psql")
	script, err := exec.Command("pg_dump", n.URL("bob", "postgres")).Output()
	nodetest.Must(t, err)
	psql := exec.Command("psql", "-X", "-v", "ON_ERROR_STOP=1", n.URL("postgres", "copy"))
	psql.Stdin = bytes.NewReader(script)
	nodetest.Must(t, psql.Run())
	nodetest.Connect(t, n.URL("alice", "copy")).Want("SELECT count(*), (SELECT sum(amount) FROM sale) FROM timescaledb_information.jobs", "3|15")

	// The configuration of another job may have secrets.
	alice.Run("CREATE PROCEDURE p(int, jsonb) LANGUAGE sql AS ''; SELECT add_job('p', '1 day')")
	bob.Fails(dump, "permission denied to dump a timescaledb job")
}
