package timescaledb_test

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// A new leader has the old one's invalidations, compressed chunks, and buckets whose rows are gone.
func TestFailover(t *testing.T) {
	testsize.Slow(t)
	cluster := nodetest.StartCluster(t, servertest.Binary(t))
	c := nodetest.Connect(t, cluster.URL("postgres"))
	const (
		dailyQuery = " AS SELECT time_bucket('1 day', ts) AS day, sum(amount) FROM sale GROUP BY 1"
		sums       = "SELECT string_agg(sum::text, ' ' ORDER BY day) FROM daily"
	)
	c.Run(`CREATE EXTENSION timescaledb;
		CREATE TABLE sale (ts timestamp NOT NULL, amount int) WITH (tsdb.hypertable, tsdb.chunk_interval = '1 day');
		INSERT INTO sale SELECT timestamp '2024-01-01 12:00' + g * interval '1 day', 1 << g FROM generate_series(0, 3) g`)
	c.Run("CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous)" + dailyQuery)
	c.Run("CREATE MATERIALIZED VIEW managed WITH (tsdb.continuous)" + dailyQuery + " WITH NO DATA")
	const refresh, managed = "CALL refresh_continuous_aggregate('managed', '2024-01-02', NULL)", "SELECT string_agg(sum::text, ' ' ORDER BY day) FROM managed"
	c.Run(refresh)
	c.Run("SELECT drop_chunks('sale', date '2024-01-02'), compress_chunk('_timescaledb_internal.sale_p20240102')")
	c.Run("INSERT INTO sale VALUES ('2024-01-02', 10)")

	cluster.Fail()
	c = nodetest.Connect(t, cluster.URL("postgres"))
	c.Run("INSERT INTO sale VALUES ('2024-01-03', 20), ('2024-01-05', 16)")
	c.Await(sums, "1 12 24 8 16")
	c.Want(managed, "2 4 8")
	c.Run(refresh)
	c.Want(managed, "12 24 8 16")
	c.Run("SELECT compress_chunk('_timescaledb_internal.sale_p20240102')")
	for _, url := range cluster.Followers("postgres") {
		follower := nodetest.Connect(t, url)
		follower.Await("SELECT sum(amount) FROM sale", "60")
		follower.Await(sums, "1 12 24 8 16")
	}
}
