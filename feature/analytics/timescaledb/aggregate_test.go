package timescaledb

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"

	_ "datapunk/feature/security/anon"
)

const (
	sales = `CREATE TABLE sale (ts timestamp NOT NULL, amount int) WITH (tsdb.hypertable, tsdb.chunk_interval = '1 day');
		INSERT INTO sale SELECT timestamp '2024-01-01 12:00' + g * interval '1 day', 1 << g FROM generate_series(0, 3) g;`
	dailyQuery = " AS SELECT time_bucket('1 day', ts) AS day, sum(amount) FROM sale GROUP BY 1"
	daily      = "CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous)" + dailyQuery
	sums       = "SELECT string_agg(sum::text, ' ' ORDER BY day) FROM daily"
	// idlePolicy stops an aggregate from following commits.
	idlePolicy = "SELECT add_continuous_aggregate_policy('daily', NULL, NULL, '1 day', initial_start => now() + '1 day')"
	refreshAll = "CALL refresh_continuous_aggregate('daily', NULL, NULL)"
	problems   = "SELECT detail FROM datapunk.health WHERE name = 'materialized view'"
)

func wantNotice(t *testing.T, c *nodetest.Conn, sql, text string) {
	t.Helper()
	c.Notices = nil
	if c.Run(sql); !strings.Contains(fmt.Sprint(c.Notices), text) {
		t.Errorf("%s: notices %q lack %q", sql, c.Notices, text)
	}
}

// restore copies the database by pg_dump as a role, and connects to the copy.
func restore(t *testing.T, n *nodetest.Node, role string) *nodetest.Conn {
	nodetest.Need(t, "pg_dump")
	n.As("postgres").Run("CREATE DATABASE copy OWNER " + role)
	command := exec.Command("sh", "-c", `pg_dump -Fc -f "$2" "$0" && pg_restore -e -j 2 --no-comments -d "$1" "$2"`, n.URL(role, "postgres"), n.URL(role, "copy"), t.TempDir()+"/dump")
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return nodetest.Connect(t, n.URL(role, "copy"))
}

func TestRefreshWindows(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	c, bob := n.As("alice"), n.As("bob")
	c.Want(sales+daily+" WITH NO DATA;"+idlePolicy+";"+sums, "NULL")
	c.Run("CALL refresh_continuous_aggregate('daily', '2024-01-01 01:00', '2024-01-04 23:00')")
	c.Want(sums, "2 4")
	c.Fails("CALL refresh_continuous_aggregate('daily', '2024-01-01 01:00', '2024-01-02 23:00')", "too small")
	c.Fails("CALL refresh_continuous_aggregate('daily', '2024-01-02', '2024-01-01')", "invalid refresh window")
	c.Fails("CALL refresh_continuous_aggregate('sale', NULL, NULL)", "not a continuous aggregate")
	bob.Fails(refreshAll, "must be owner")
	bob.Fails("SELECT _timescaledb_functions.refresh_view('daily'::regclass, true, false)", "must be owner")
	c.Run("UPDATE sale SET amount = amount * 10; CALL refresh_continuous_aggregate('daily', date '2024-01-03', NULL)")
	c.Want(sums, "2 40 80")
	wantNotice(t, c, "CALL refresh_continuous_aggregate('daily', date '2024-01-03', NULL)", "already up-to-date")
	c.Want("SELECT mode, state FROM datapunk.incremental_views", "windowed|behind")
	c.Want("SELECT datapunk.catch_up('daily');"+sums, "10 20 40 80")
	c.Want("SELECT mode, state FROM datapunk.incremental_views", "windowed|current")
	c.Want("TRUNCATE sale_p20240102; REFRESH MATERIALIZED VIEW CONCURRENTLY daily;"+sums, "10 40 80")
	c.Run("CREATE TABLE old (LIKE sale); INSERT INTO old VALUES ('2023-01-01', 5), ('-infinity', 3); INSERT INTO sale VALUES ('infinity', 7)")
	c.Want("ALTER TABLE sale ATTACH PARTITION old FOR VALUES FROM (MINVALUE) TO ('2023-06-01');"+refreshAll+";"+sums, "3 5 10 40 80 7")
	c.Run("REFRESH MATERIALIZED VIEW daily WITH NO DATA")
	c.Fails(sums, "not been populated")
	c.Want("ALTER MATERIALIZED VIEW daily RENAME day TO d; REFRESH MATERIALIZED VIEW daily; SELECT sum(sum) FROM daily", "145")
	c.Want("SELECT matviewname, ispopulated FROM pg_matviews", "daily|t")
	c.Want("DROP MATERIALIZED VIEW daily; INSERT INTO sale VALUES ('2024-01-01', 1); SELECT count(*) FROM pg_class WHERE relname ~ '^pg_invalid'", "0")
}

func TestForceAndJoins(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run(sales + `CREATE TABLE rate (r int); INSERT INTO rate VALUES (1); CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous, tsdb.create_group_indexes = false) AS
		SELECT r, time_bucket(ts => ts, bucket_width => '1 day', origin => timestamp '2000-01-01 06:00') AS day, sum(amount * r) FROM sale, rate GROUP BY 1, 2;` + idlePolicy)
	c.Want("SELECT count(*) FROM pg_indexes WHERE tablename = 'daily'", "1")
	c.Want("UPDATE rate SET r = 10;"+refreshAll+";"+sums, "1 2 4 8")
	c.Want("CALL refresh_continuous_aggregate('daily', '2024-01-02 06:00', '2024-01-04 06:00', force => true);"+sums, "1 20 40 8")
}

func TestPolicyOffsets(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testPolicyOffsets)
}

func testPolicyOffsets(t *testing.T) {
	_, c := start(t)
	c.Run(`CREATE TABLE sale (ts timestamptz NOT NULL, amount int) WITH (tsdb.hypertable);
		INSERT INTO sale SELECT now() - g * interval '10 days', 1 FROM generate_series(0, 3) g;` + daily)
	c.Fails("SELECT add_continuous_aggregate_policy('daily', '25 hours', '1 hour', '1 hour')", "too small")
	c.Fails("SELECT add_continuous_aggregate_policy('daily', 100, 1, '1 hour')", "invalid age")
	c.Run("SELECT add_continuous_aggregate_policy('daily', '25 days', interval '1 day', '100 ms', initial_start => now())")
	c.Run("UPDATE sale SET amount = 2")
	c.Await(sums, "1 2 2 1")
	c.Run("SELECT remove_continuous_aggregate_policy('daily'); UPDATE sale SET amount = 3 WHERE ts > now() - interval '1 day'")
	c.Want("SELECT pg_sleep(5);"+sums, "1 2 2 1")
	c.Run("ALTER MATERIALIZED VIEW daily SET (datapunk.follow = on)")
	c.Await(sums, "2 2 2 3")
}

func TestRealTime(t *testing.T) {
	simulation.Run(t, testRealTime)
}

func testRealTime(t *testing.T) {
	n, c := start(t)
	other, bob := n.As("postgres"), n.As("bob")
	c.Run(sales + "CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous, tsdb.materialized_only = false)" + dailyQuery + " WITH NO DATA;" + idlePolicy)
	c.Want(sums, "1 2 4 8")
	bob.Fails(sums, "permission denied for materialized view daily")
	c.Run("GRANT SELECT ON daily TO bob; CREATE VIEW v AS TABLE daily; CALL refresh_continuous_aggregate('daily', NULL, '2024-01-03'); UPDATE sale SET amount = amount * 10")
	bob.Want(sums, "1 2 40 80")
	c.Want("SELECT count(*), (SELECT sum(sum) FROM v) FROM ONLY daily", "2|123")
	if plan := c.Run("EXPLAIN (ANALYZE, COSTS OFF) TABLE daily"); strings.Contains(plan, "sale_p20240101 ") && !strings.Contains(plan, "never executed") {
		t.Errorf("a chunk below the watermark is read:\n%s", plan)
	}
	for _, from := range []string{"daily FOR UPDATE", "v FOR SHARE", "sale, daily d FOR KEY SHARE OF d", "ONLY daily FOR UPDATE"} {
		c.Fails("SELECT FROM "+from, `cannot lock rows in materialized view "daily"`)
	}
	c.Run("SELECT FROM sale, daily FOR UPDATE OF sale")
	if _, err := c.Try("SELECT FROM daily TABLESAMPLE system (100)"); !strings.Contains(fmt.Sprintf("%#v", err), "FROM ONLY") {
		t.Errorf("TABLESAMPLE fails without a hint: %v", err)
	}
	c.Want("SELECT count(*) FROM ONLY daily TABLESAMPLE system (100)", "2")
	c.Want("ALTER MATERIALIZED VIEW daily SET (tsdb.materialized_only = true);"+sums, "1 2")

	// Without a policy the newest bucket is computed too. Writers wait neither for each other nor for a refresh.
	c.Run("CREATE MATERIALIZED VIEW live WITH (tsdb.continuous, tsdb.materialized_only = false)" + dailyQuery)
	c.Run("BEGIN; INSERT INTO sale VALUES ('2024-01-04', 1);" + refreshAll)
	other.Want("SET lock_timeout = '5s'; INSERT INTO sale VALUES ('2024-01-04', 2); SELECT max(sum) FROM live", "82")
	c.Want("COMMIT;"+refreshAll+";"+sums, "10 20 40 83")

	// A late row lies below the watermark. It appears with the next refresh, which without a policy needs no call.
	c.Want("INSERT INTO sale VALUES ('2024-01-01', 5);"+sums, "10 20 40 83")
	c.Await("SELECT min(sum) FROM live", "15")
}

func TestDroppedChunksKeepBuckets(t *testing.T) {
	testsize.Slow(t)
	n, admin := start(t)
	admin.Run("ALTER DATABASE postgres OWNER TO alice")
	c := n.As("alice")
	c.Run(sales + daily + "; SELECT drop_chunks('sale', date '2024-01-02'); INSERT INTO sale VALUES ('2024-01-01', 100)")
	wantNotice(t, c, refreshAll, "no longer count")
	c.Want(sums, "100 2 4 8")

	// A refresh without bounds does not stop it from following commits.
	c.Run("INSERT INTO sale VALUES ('2024-01-02', 1); SELECT drop_chunks('sale', date '2024-01-03'); INSERT INTO sale VALUES ('2024-01-02', 50), ('2024-01-04', 1)")
	c.Await(sums, "100 3 4 9")
	admin.Await("SELECT count(*) FROM ("+problems+") p WHERE detail ~ 'lost chunks'", "1")
	c.Want("REFRESH MATERIALIZED VIEW daily;"+sums, "100 3 4 9")
	c.Fails("REFRESH MATERIALIZED VIEW daily WITH NO DATA", "would lose")
	c.Fails("ALTER MATERIALIZED VIEW daily SET (datapunk.incremental = deferred)", "would lose")
	c.Want(refreshAll+";"+sums, "100 50 4 9")
	admin.Want(problems)

	c.Run(idlePolicy + "; DELETE FROM sale WHERE amount = 4; CREATE UNIQUE INDEX ON daily (day)")
	t.Run("restored", func(t *testing.T) {
		restored := restore(t, n, "alice")
		restored.Want(sums, "100 50 4 9")
		restored.Want(refreshAll+";"+sums, "100 50 9")
	})
	c.Want("CALL refresh_continuous_aggregate('daily', NULL, '2024-01-02', force => true);"+sums, "50 4 9")
}

func TestAggregatesOverAggregates(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testAggregatesOverAggregates)
}

func testAggregatesOverAggregates(t *testing.T) {
	n, c := start(t)
	const total = "SELECT sum(sum) FROM weekly"
	c.Run(sales + daily + "; CREATE MATERIALIZED VIEW weekly WITH (tsdb.continuous) AS SELECT time_bucket('7 days', day), sum(sum) FROM daily GROUP BY 1")
	c.Want("SELECT hypertable_name FROM timescaledb_information.continuous_aggregates ORDER BY view_name", "sale", "daily")
	c.Run(idlePolicy + "; INSERT INTO sale VALUES ('2024-01-01', 100), ('2024-02-01', 1000);" + refreshAll)
	c.Await(total, "1115")
	c.Want("SELECT drop_chunks('daily', timestamp '2024-01-03 12:00')", "public.daily")
	c.Want(refreshAll+";"+sums, "4 8 1000")
	c.Run("INSERT INTO sale VALUES ('2024-02-01', 1000);" + refreshAll)
	c.Await(total, "2115")
	c.Want("SELECT count(*) FROM drop_chunks('daily', timestamp '2024-01-03')", "0")
	n.As("bob").Fails("SELECT drop_chunks('daily', now())", "must be owner")
	c.Run("CALL run_job(" + c.Run("SELECT add_retention_policy('daily', interval '1 day', initial_start => now() + '1 day')") + ")")
	c.Want("CALL refresh_continuous_aggregate('weekly', NULL, NULL); SELECT ("+sums+"), ("+total+")", "NULL|2115")
}

func TestFailingAggregate(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testFailingAggregate)
}

func testFailingAggregate(t *testing.T) {
	_, c := start(t)
	c.Run(sales + "CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous) AS SELECT time_bucket('1 day', ts) AS day, 8 / sum(amount) AS sum FROM sale GROUP BY 1")
	c.Run("INSERT INTO sale VALUES ('2024-01-02', -2), ('2024-01-01', 1), ('2024-01-03', 4), ('2024-01-05', 1)")
	c.Await("SELECT state, error ~ 'division by zero' FROM datapunk.incremental_views", "stale|t")
	c.Want(sums, "4 4 1 1 8") // only the bucket that fails is behind
	c.Fails(refreshAll, "division by zero")
	c.Run("INSERT INTO sale VALUES ('2024-01-02', 4)")
	c.Await(sums, "4 2 1 1 8")
	c.Want(problems)

	// A row that fails does not outlive its chunk.
	wantNotice(t, c, "INSERT INTO sale VALUES ('2024-01-01', -2); SELECT drop_chunks('sale', date '2024-01-02')", "lacks the latest")
	c.Want("INSERT INTO sale VALUES ('2024-01-06', 2);"+refreshAll+";"+sums, "4 2 1 1 8 4")
	c.Want(problems)
}

func TestAggregateRunsAsOwner(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run(sales + "GRANT SELECT, TRIGGER ON sale TO alice; ALTER TABLE sale ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON sale USING (amount > 1)")
	n.As("alice").Run("CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous, tsdb.materialized_only = false)" + dailyQuery + " WITH NO DATA")
	c.Want("CALL refresh_continuous_aggregate('daily', NULL, '2024-01-03');"+sums, "2 4 8")
	c.Run("REVOKE SELECT ON sale FROM alice")
	c.Fails(refreshAll, "permission denied")

	// Another role cannot supply the rows of a restore.
	c.Run("GRANT SELECT ON sale TO alice; REFRESH MATERIALIZED VIEW daily WITH NO DATA")
	n.As("bob").Fails(`INSERT INTO _timescaledb_config.dumped_buckets VALUES ('public.daily', '{}', NULL), ('public.daily', NULL, '{"(2020-01-01,666)"}')`, "must be owner")
	c.Want("REFRESH MATERIALIZED VIEW daily;"+sums, "2 4 8")
}

func TestRefreshInOldSnapshot(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	other := n.As("postgres")
	c.Run(sales + daily + ";" + idlePolicy)
	c.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	other.Run("INSERT INTO sale VALUES ('2024-01-01', 10), ('2024-03-01', 5)")
	c.Want(refreshAll+"; COMMIT;"+sums, "11 2 4 8 5")
	c.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	other.Run("INSERT INTO sale VALUES ('2024-01-01', 10);" + refreshAll + "; INSERT INTO sale VALUES ('2024-01-01', 10)")
	c.Fails(refreshAll, "40001")
	c.Want("ROLLBACK;"+refreshAll+";"+sums, "31 2 4 8 5")
}

func TestRestoredBucketsAreBounded(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	alice := n.As("alice")
	const insert, count = "INSERT INTO _timescaledb_config.dumped_buckets ", "SELECT count(*) FROM _timescaledb_config.restored_buckets"
	const attempt = insert + `VALUES ('public.daily', '{}', NULL), ('public.daily', NULL, '{"(2020-01-01,666)"}');`
	n.As("bob").Fails(attempt, "permission denied for schema public")
	alice.Fails(insert+"SELECT 'public.v' || g, '{}' FROM generate_series(0, 100) g", "more than 100")
	alice.Run(attempt + attempt + insert + "VALUES ('public.stateless', NULL, '{}')")
	c.Want(count, "2")

	// Another role's aggregate of that name does not take the rows.
	c.Run(sales + daily + " WITH NO DATA; REFRESH MATERIALIZED VIEW daily WITH NO DATA")
	c.Want("REFRESH MATERIALIZED VIEW daily;"+sums, "1 2 4 8")
	c.Fails(idlePolicy+";"+attempt, "which has others")
	c.Want(count, "0")
	c.Want("REFRESH MATERIALIZED VIEW daily WITH NO DATA;"+attempt+"DROP MATERIALIZED VIEW daily;"+count, "0")
	alice.Run(attempt)
	c.Want("UPDATE _timescaledb_config.restored_buckets SET added = now() - interval '8 days';"+insert+"VALUES ('public.other', '{}');"+count, "1")

	const batches = insert + "SELECT 'public.daily', NULL, repeat('x', 1000) FROM generate_series(1, 6);"
	c.Run("ALTER ROLE alice SET timescaledb.max_restore_size = '10kB'; SET timescaledb.max_restore_size = '10kB'")
	alice = n.As("alice")
	alice.Run(attempt + batches)
	alice.Fails(batches, "exceed timescaledb.max_restore_size")
	alice.Fails("SET timescaledb.max_restore_size = '1GB'", "permission denied")
	alice.Run(attempt + batches)
	c.Run(attempt + batches + batches)
}

func TestRestoreWithoutTriggers(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump")
	n, c := start(t)
	c.Run(sales + daily + ";" + idlePolicy + "; SELECT drop_chunks('sale', date '2024-01-03')")
	c.Run("CREATE DATABASE copy")
	const script = `(pg_dump -s "$0" && pg_dump -a --disable-triggers "$0") | psql -Xq -v ON_ERROR_STOP=1 "$1"`
	if out, err := exec.Command("sh", "-c", script, n.URL("postgres", "postgres"), n.URL("postgres", "copy")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	nodetest.Connect(t, n.URL("postgres", "copy")).Want("REFRESH MATERIALIZED VIEW daily;"+sums, "1 2 4 8")
}

// Where the clock changes within a bucket, the times of two buckets can interleave.
func TestBucketsAcrossClockChanges(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run(`CREATE TABLE m (ts timestamptz NOT NULL, v int) WITH (tsdb.hypertable);
		INSERT INTO m SELECT d + g * interval '10 min', 1 FROM unnest('{2024-03-30 23:00Z,2024-10-26 23:00Z}'::timestamptz[]) d, generate_series(0, 24) g`)
	for _, arguments := range []string{"'45 min', ts, 'Europe/Berlin'", "'1 hour', ts, 'Europe/Berlin'", "'1 day', ts, 'Europe/Berlin', origin => '2000-01-01 02:30+01'",
		`'45 min', ts, 'Europe/Berlin', "offset" => '10 min'`} {
		query := "SELECT time_bucket(" + arguments + ") b, sum(v) FROM m GROUP BY 1"
		differences := "SELECT count(*) FROM ((TABLE a EXCEPT ALL " + query + ") UNION ALL (" + query + " EXCEPT ALL TABLE a)) d"
		c.Run("CREATE MATERIALIZED VIEW a WITH (tsdb.continuous, tsdb.materialized_only = false) AS " + query + " WITH NO DATA")
		c.Run("SELECT add_continuous_aggregate_policy('a', NULL, NULL, '1 day', initial_start => now() + '1 day')")
		times := []string{"2024-03-31 00:40Z", "2024-03-31 01:10Z", "2024-03-31 01:40Z", "2024-10-27 00:20Z", "2024-10-27 01:00Z", "2024-10-27 01:10Z", "2024-10-27 01:40Z"}
		for _, ts := range times {
			c.Want("CALL refresh_continuous_aggregate('a', NULL, timestamptz '"+ts+"');"+differences, "0")
		}
		for _, ts := range times {
			c.Want("UPDATE m SET v = v + 1 WHERE ts = '"+ts+"'; CALL refresh_continuous_aggregate('a', NULL, NULL);"+differences, "0")
		}
		c.Run("DROP MATERIALIZED VIEW a")
	}
}

// A change in one bucket then changes others.
func TestSourceReadTwice(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run(sales + "CREATE VIEW top AS SELECT max(amount) FROM sale")
	for _, rest := range []string{", top WHERE amount = max", " s WHERE NOT EXISTS (SELECT FROM sale o WHERE o.amount / 2 = s.amount)"} {
		c.Run("CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous) AS SELECT time_bucket('1 day', ts) AS day, sum(amount) FROM sale" + rest + " GROUP BY 1 WITH NO DATA")
		c.Want(refreshAll+";"+sums, "8")
		c.Run("INSERT INTO sale VALUES ('2024-02-01', 16)")
		c.Want(refreshAll+";"+sums, "16")
		c.Run("DROP MATERIALIZED VIEW daily; DELETE FROM sale WHERE amount = 16")
	}
}

func TestOtherRolesPolicyIsIgnored(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testOtherRolesPolicyIsIgnored)
}

func testOtherRolesPolicyIsIgnored(t *testing.T) {
	n, c := start(t)
	c.Run(sales + daily)
	n.As("bob").Run(`INSERT INTO _timescaledb_config.bgw_job (application_name, schedule_interval, proc_schema, proc_name, scheduled, initial_start, relation)
		VALUES ('x', '1 day', '_timescaledb_functions', 'policy_refresh_continuous_aggregate', false, now(), 'daily')`)
	c.Run("ALTER MATERIALIZED VIEW daily RESET (datapunk.follow); INSERT INTO sale VALUES ('2024-01-01', 10)")
	c.Await(sums, "11 2 4 8")
}

func TestRealTimeHidesRows(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	bob := n.As("bob")
	c.Run(sales + `CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous, tsdb.materialized_only = false) AS
		SELECT time_bucket('1 day', ts) AS day, amount, sum(amount) FROM sale GROUP BY 1, 2 HAVING sum(amount) <> 4 WITH NO DATA;
		GRANT SELECT ON daily TO bob;` + idlePolicy + "; CALL refresh_continuous_aggregate('daily', NULL, '2024-01-02')")
	bob.Want("SELECT sum(sum) FROM daily WHERE 1 / (amount - 4) < 9", "11")
	if plan := bob.Run("EXPLAIN (VERBOSE) TABLE daily"); strings.Contains(plan, "@") {
		t.Errorf("the plan has stored names:\n%s", plan)
	}

	// A masked role reads the stored buckets alone, also through a view and in a statement that it has prepared before.
	c.Run("CREATE VIEW v AS TABLE daily; GRANT SELECT ON v TO bob")
	bob.Want("PREPARE p AS SELECT count(*), (SELECT count(*) FROM v) FROM daily; EXECUTE p", "3|3")
	c.Run("CREATE EXTENSION anon; SECURITY LABEL FOR anon ON COLUMN sale.amount IS 'MASKED WITH VALUE 0'; SECURITY LABEL FOR anon ON ROLE bob IS 'MASKED'")
	bob.Want("EXECUTE p", "1|1")
	bob.Want("SELECT sum FROM daily", "NULL")
}

func TestIntegerNowFollowsFunction(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	const cutoff = "SELECT _timescaledb_functions.cutoff('m', '10')"
	c.Run(`CREATE TABLE m (t int NOT NULL); SELECT create_hypertable('m', by_range('t', 10)); CREATE SCHEMA s;
		CREATE FUNCTION present() RETURNS int STABLE RETURN 100; CREATE FUNCTION present(int) RETURNS int RETURN 0; SELECT set_integer_now_func('m', 'present()'::regprocedure::regproc)`)
	for _, sql := range []string{"DROP FUNCTION present(int)", `ALTER FUNCTION present RENAME TO "Now"`, `ALTER FUNCTION "Now" SET SCHEMA s`, "ALTER SCHEMA s RENAME TO z"} {
		c.Want(sql+";"+cutoff, "90")
	}
	wantNotice(t, c, `DROP FUNCTION z."Now"`, "has lost")
	c.Fails(`CREATE FUNCTION z."Now"() RETURNS int STABLE RETURN 0;`+cutoff, "not set")
}

func TestRealTimeOverRealTime(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	const realTime = " WITH (tsdb.continuous, tsdb.materialized_only = false)"
	c.Run(sales + "CREATE MATERIALIZED VIEW daily" + realTime + dailyQuery + " WITH NO DATA; CALL refresh_continuous_aggregate('daily', NULL, '2024-01-03')")
	c.Run("CREATE MATERIALIZED VIEW weekly" + realTime + " AS SELECT time_bucket('7 days', day), sum(sum) FROM daily GROUP BY 1 WITH NO DATA")
	c.Want("CALL refresh_continuous_aggregate('weekly', NULL, NULL); SELECT sum FROM weekly", "15")
}
