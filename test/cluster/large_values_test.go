package cluster

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

func TestLargeValuesFailover(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testLargeValuesFailover)
}

func testLargeValuesFailover(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, "CREATE TABLE t (id int PRIMARY KEY, body text, n int)", "INSERT INTO t VALUES (0, '', 0)")
	db := a.Writer()
	db.Await("SELECT count(*) FROM datapunk.cluster_version WHERE version > 1", "1") // values stay in their rows until gossip has spread
	db.Do("UPDATE t SET body = repeat('a', 9000)")
	db.Do("INSERT INTO t SELECT g, repeat(g::text, 9000), 0 FROM generate_series(1, 9) g", "CLUSTER t USING t_pkey",
		"BEGIN; UPDATE t SET body = body || 'x' WHERE id < 3; DELETE FROM t WHERE id = 9; PREPARE TRANSACTION 'p'")
	b.Lead()
	db = b.Writer()
	db.Do("COMMIT PREPARED 'p'", "UPDATE t SET n = 1", "VACUUM t")
	servertest.WantSameOn(db, "SELECT id, md5(body), n FROM t ORDER BY id", a, c)
	c.Reader().Await("SELECT sum(length(body)) FROM t", "81003")
}
