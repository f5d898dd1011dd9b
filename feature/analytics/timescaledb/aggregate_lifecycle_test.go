package timescaledb

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"

	_ "datapunk/feature/schema/branch"
)

func TestMergeUnderAggregates(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testMergeUnderAggregates)
}

func testMergeUnderAggregates(t *testing.T) {
	n, c := start(t)
	c.Run(sales + daily + "; CREATE MATERIALIZED VIEW following WITH (tsdb.continuous)" + dailyQuery)
	const both = refreshAll + "; CALL refresh_continuous_aggregate('following', NULL, NULL); SELECT (" + sums + "), sum(sum) FROM following"
	merge := func(branch, sql string) string {
		c.Run("SELECT dolt_branch('" + branch + "')")
		nodetest.Connect(t, n.URL("postgres", "postgres/"+branch)).Run(sql)
		return "SELECT dolt_merge('" + branch + "')"
	}
	c.Run(merge("rows", "UPDATE sale SET amount = 3 WHERE amount = 2; INSERT INTO sale VALUES ('2024-02-01', 16);"+refreshAll))
	c.Want(both, "1 3 4 8 16|32")
	dropped := merge("dropped", "SELECT drop_chunks('sale', date '2024-01-02')")
	c.Run("DROP TABLE sale_p20240102")
	c.Run(dropped)
	c.Run("REFRESH MATERIALIZED VIEW daily; REFRESH MATERIALIZED VIEW following")
	c.Want(both, "1 3 4 8 16|32")
	c.Fails(merge("buckets", "UPDATE sale SET amount = 5 WHERE amount = 4; SELECT drop_chunks('sale', date '2024-01-04')"), "cannot merge the buckets")

	// A reset undoes a drop, so the bucket follows its rows again.
	c.Run("SELECT dolt_commit('--allow-empty', '-m', 'before')")
	c.Run("INSERT INTO sale VALUES ('2024-03-01', 1); SELECT drop_chunks('sale', date '2024-01-04')")
	c.Run("SELECT dolt_reset('--hard')")
	c.Run("DELETE FROM sale WHERE amount = 4; INSERT INTO sale VALUES ('2024-03-01', 32)")
	c.Await(sums, "1 3 8 16 32")
}

func TestHoldKeepsBuckets(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run(sales + "ALTER TABLE sale ADD PRIMARY KEY (ts);" + daily + ";" + idlePolicy + "; SELECT drop_chunks('sale', date '2024-01-02')")
	c.Run("SELECT datapunk.legal_hold('case', 'sale')")
	for _, sql := range []string{"CALL refresh_continuous_aggregate('daily', NULL, NULL, force => true)", "SELECT drop_chunks('daily', now())", "DROP MATERIALIZED VIEW daily",
		"DELETE FROM daily", "UPDATE daily SET sum = 0 WHERE sum = 1", "TRUNCATE daily"} {
		c.Fails(sql, "legal hold")
	}
	c.Want("DELETE FROM daily WHERE sum = 8; REFRESH MATERIALIZED VIEW daily;"+sums, "1 2 4 8")
}

func TestSubscriptionInvalidates(t *testing.T) {
	testsize.Slow(t)
	publisher := nodetest.Start(t)
	source := publisher.As("postgres")
	source.Run("CREATE TABLE sale (ts timestamp PRIMARY KEY, amount int); INSERT INTO sale VALUES ('2024-01-01', 10); CREATE PUBLICATION p FOR ALL TABLES")
	_, c := start(t)
	c.Run(sales + "ALTER TABLE sale ADD PRIMARY KEY (ts);" + daily)
	c.Run("CREATE SUBSCRIPTION s CONNECTION '" + publisher.URL("postgres", "postgres") + "' PUBLICATION p")
	c.Await(sums, "11 2 4 8")
	source.Run("UPDATE sale SET ts = '2024-02-01'")
	c.Await(sums, "1 2 4 8 10")
	source.Run("TRUNCATE sale")
	c.Await(sums, "NULL")
}
