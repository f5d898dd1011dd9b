package planner

import (
	"fmt"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// regressionTimeout counts as a regression, since the good plans take no virtual time.
const regressionTimeout = "SET statement_timeout = 500"

// TestPlanBaselines plants a regression by a setting. The timeout ends the slow plan, which would sleep for minutes.
func TestPlanBaselines(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testPlanBaselines)
}

func testPlanBaselines(t *testing.T) {
	n := nodetest.Start(t, "datapunk.plan_baselines=on")
	n.Run(`CREATE TABLE item (id int PRIMARY KEY, code int); INSERT INTO item SELECT g, g FROM generate_series(1, 3000) g;
		CREATE FUNCTION slow(x int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS
			$$BEGIN PERFORM pg_sleep(coalesce(current_setting('test.sleep', true), '0')::float8); RETURN x; END$$;
		CREATE INDEX item_code ON item (slow(code)); ANALYZE item; CREATE ROLE plain LOGIN`)
	query := func(i int) string { return fmt.Sprintf(`SELECT id FROM item "the (item)" WHERE slow(code) = %d`, i) }
	for i := range 4 {
		n.Want(query(i+1), fmt.Sprint(i+1))
	}
	const plant = "SET enable_indexscan = off; SET enable_bitmapscan = off"
	n.Run(plant + "; SET test.sleep = 0.1;" + regressionTimeout)
	for i := range 3 {
		n.Fails(query(i+1), "statement timeout")
	}
	n.Run("RESET statement_timeout; SET test.sleep = 0")
	n.Want(query(7), "7")
	n.Want("SELECT plan, replacement_calls FROM datapunk.plan_baselines WHERE state = 'reverted'", `SeqScan("the (item)")|1`)
	plain := n.As("plain")
	plain.Want("SELECT count(*), datapunk.reset_plan_baselines() FROM datapunk.plan_baselines", "0|0")

	n.Restart()
	n.Run(plant)
	n.Explains(query(8), "item_code")
	n.Run("DROP INDEX item_code")
	n.Want(query(9), "9")
	n.Want("SELECT state, reason FROM datapunk.plan_baselines", "current|the earlier plan is no longer possible")
	n.Want("SELECT datapunk.reset_plan_baselines()", "1")
}

// TestBaselinesOfSubqueries checks that outlines reproduce joins with all kinds of FROM items. The regressed plans sleep until the timeout.
func TestBaselinesOfSubqueries(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testBaselinesOfSubqueries)
}

func testBaselinesOfSubqueries(t *testing.T) {
	n := nodetest.Start(t, "datapunk.plan_baselines=on")
	n.Run(`CREATE TABLE a (id int PRIMARY KEY, v int); INSERT INTO a SELECT g, g FROM generate_series(1, 3000) g; ANALYZE a;
		CREATE FUNCTION pause() RETURNS int LANGUAGE plpgsql AS $$BEGIN PERFORM pg_sleep(current_setting('test.sleep')::int); RETURN 0; END$$`)
	const query = `WITH w AS MATERIALIZED (SELECT v FROM a WHERE id = 7) SELECT pause() +
		(SELECT sum(a.v) FROM w JOIN a ON id = w.v) + (SELECT sum(v) FROM unnest('{1,2}'::int[]) u JOIN a ON id = u) +
		(SELECT sum(a.v) FROM (SELECT max(v) FROM a WHERE id < 3 UNION SELECT v FROM a WHERE id = 9) s JOIN a ON id = max)`
	n.Run("SET test.sleep = 0")
	for range 3 {
		n.Want(query, "21")
	}
	earlier := n.Run("EXPLAIN (COSTS OFF) " + query)
	n.Run("SET enable_nestloop = off; SET test.sleep = 99;" + regressionTimeout)
	for range 3 {
		n.Fails(query, "statement timeout")
	}
	n.Run("RESET statement_timeout; SET test.sleep = 0")
	n.Want("EXPLAIN (COSTS OFF) "+query, earlier)
	n.Want(query, "21")
}

func TestCardinalityFeedback(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.plan_baselines=on", "datapunk.plan_regression_min_time=0", "datapunk.plan_regression_ratio=1e6")
	n.Run(`CREATE TABLE a (id int PRIMARY KEY, b int); INSERT INTO a SELECT g, g FROM generate_series(1, 5000) g;
		CREATE TABLE b (id int PRIMARY KEY, v int); INSERT INTO b SELECT g, 1 FROM generate_series(1, 5000) g; ANALYZE;
		CREATE FUNCTION zero(int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN 0; END'`)
	const query = "SELECT sum(v) FROM a JOIN b ON b.id = a.b WHERE zero(a.id) = 0"
	n.Explains(query, "Nested Loop")
	n.Run("PREPARE q AS " + query)
	for range 9 {
		n.Want("EXECUTE q", "5000")
	}
	n.Want("SELECT relations, actual_rows, factor > 10 FROM datapunk.cardinality_corrections", "a|5000|t")
	n.Want("SELECT calls FROM datapunk.plan_baselines WHERE state = 'current' AND plan LIKE 'HashJoin%'", "5")
	n.Explains(query, "Hash Join")
	n.Run("SET datapunk.cardinality_feedback = off")
	n.Explains(query, "Nested Loop")
}
