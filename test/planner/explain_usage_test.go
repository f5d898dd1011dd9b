package planner

import (
	"regexp"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const triggerTables = `CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1), (2);
	CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE, later int REFERENCES parent INITIALLY DEFERRED);
	CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.01); RETURN NULL; END';
	CREATE TRIGGER slow AFTER INSERT ON child FOR EACH ROW EXECUTE FUNCTION slow()`

func wantPattern(t *testing.T, got, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("no %s in\n%s", pattern, got)
	}
}

func TestAnalyzeTriggers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(triggerTables)
	const insert = " INSERT INTO child VALUES (1, 2), (2, 2)"
	for options, pattern := range map[string]string{
		"TIMING off, SUMMARY off": `\)\nTrigger for constraint child_id_fkey: calls=2\nTrigger slow: calls=2$`,
		"VERBOSE":                 `Trigger RI_ConstraintTrigger_c_\d+ for .*\nTrigger slow: time=\d\d.*\nExecution Time: \d\d`,
		"FORMAT json":             `"Trigger Name": "slow",\s+"Relation": "child",\s+"Time": \d\d.*\s+"Calls": 2`,
		"FORMAT xml":              `<Trigger>\s+<Trigger-Name>RI_.*\s+<Constraint-Name>child_id_fkey<`,
		"FORMAT yaml":             `- Trigger Name: "slow"`,
	} {
		wantPattern(t, n.Run("EXPLAIN (ANALYZE, "+options+")"+insert), pattern)
	}
	n.Fails("EXPLAIN ANALYZE INSERT INTO child VALUES (3)", "23503")
	n.Run(`LOAD 'auto_explain'; SET auto_explain.log_min_duration = 15; SET auto_explain.log_level = notice; SET auto_explain.log_analyze = on;
		SET auto_explain.log_triggers = on; SET auto_explain.log_wal = on`)
	for _, sql := range []string{insert, "DO 'BEGIN" + insert + "; END'"} {
		n.Notices = nil
		n.Run(sql)
		wantPattern(t, strings.Join(n.Notices, "\n"), `(?s)WAL: records=2 .*Trigger slow: time=\S+ calls=2`)
	}
	wantPattern(t, n.Run("EXPLAIN ANALYZE DELETE FROM parent WHERE id = 1"), `Trigger for constraint child_id_fkey: time=\S+ calls=1`)
}

func TestAnalyzeBuffers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	const explain = "EXPLAIN (ANALYZE, BUFFERS, WAL) "
	n.Run("CREATE TABLE t (id int PRIMARY KEY, v text UNIQUE, pad text)")
	wantPattern(t, n.Run(explain+"INSERT INTO t SELECT g, md5(g::text), 'x' FROM generate_series(1, 5000) g"), `dirtied=\d\d\n  WAL: records=10000 bytes=\d{6}\n`)
	n.Run("CHECKPOINT")
	n.Restart()
	wantPattern(t, n.Run(explain+"TABLE t"), `Buffers: shared.* read=\d+\n`)
	wantPattern(t, n.Run(explain+"TABLE t"), `Buffers: shared hit=\d\d\n`)
	n.Run("SELECT * FROM t WHERE id = 7; SET work_mem = 64")
	wantPattern(t, n.Run(explain+"SELECT * FROM t WHERE id = 7"), `Buffers: shared hit=1\n`)
	wantPattern(t, n.Run("EXPLAIN (ANALYZE, BUFFERS, FORMAT json) TABLE t ORDER BY reverse(v)"), `"Temp Read Blocks": [1-9].*\s+"Temp Written Blocks": [1-9]`)
}

func TestStatementUsage(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track=all")
	n.Run("CREATE EXTENSION pg_stat_statements; " + triggerTables)
	n.Run("INSERT INTO child VALUES (1), (2)")
	n.Run("SET pg_stat_statements.track_planning = on")
	n.Run("SELECT; UPDATE child SET later = NULL") // two statements never use the plan cache
	n.Run("DO 'BEGIN FOR i IN 1..3 LOOP DELETE FROM child; END LOOP; END'")
	n.Want("SELECT total_exec_time >= 20 FROM pg_stat_statements WHERE query LIKE 'INSERT INTO child%'", "t")
	for range 2 {
		n.Want(`SELECT calls, plans, total_plan_time > 0, shared_blks_hit > 0, wal_records, wal_bytes > 20
			FROM pg_stat_statements WHERE query ~ '^(INSERT|UPDATE|DELETE).* child' ORDER BY query`, "3|1|t|t|2|t", "1|0|f|t|2|t", "1|1|t|t|2|t")
		n.Restart()
		n.Run("ALTER EXTENSION pg_stat_statements UPDATE TO '1.11'")
	}
}

// A join first looks whether its cheaper side has any row. If that runs a WITH query, the run counts.
func TestAnalyzeCTEStartedByJoin(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t AS SELECT g AS id FROM generate_series(1, 5000) g; ANALYZE t")
	plan := n.Run(`EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) WITH w AS MATERIALIZED (SELECT g FROM generate_series(1, 50000) g)
		SELECT count(*) FROM w JOIN (SELECT max(id) AS id FROM t, generate_series(1, 100) g GROUP BY g) s ON id = g`)
	wantPattern(t, plan, `CTE w\n.*Function Scan.*\(actual rows=50000 loops=1\)`)
}
