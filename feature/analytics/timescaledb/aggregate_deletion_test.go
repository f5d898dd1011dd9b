package timescaledb

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestBucketsOutliveDeletions(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		_, c := start(t)
		c.Run(sales + daily)
		const settled = "SELECT pg_sleep(10);" + sums
		c.Want(settled, "1 2 4 8")
		c.Run("DELETE FROM sale WHERE amount = 1; TRUNCATE sale_p20240102; INSERT INTO sale VALUES ('2024-01-05', 16)")
		c.Want(settled, "1 2 4 8 16")
		c.Want(problems)
		c.Run("UPDATE sale SET ts = '2024-01-05' WHERE amount = 8") // to another chunk
		c.Want(settled, "1 2 4 24")
		c.Run("INSERT INTO sale VALUES ('2024-01-01', 100)")
		c.Want(settled, "1 2 4 24")
		c.Want("SELECT count(*) FROM ("+problems+") p", "1")
		c.Want(refreshAll+";"+sums, "100 4 24")
		c.Run("INSERT INTO sale VALUES ('2024-01-01', 1)")
		c.Want(settled, "101 4 24")
	})
}

func TestBucketsBetweenDeletionsFollow(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		_, c := start(t)
		c.Run(`CREATE TABLE r (ts timestamp NOT NULL, v int) WITH (tsdb.hypertable, tsdb.chunk_interval = '1000 days');
			INSERT INTO r SELECT timestamp '2024-03-01' + g * interval '15 s', 1 FROM generate_series(0, 3 * 5760 - 1) g`)
		c.Run("CREATE MATERIALIZED VIEW d WITH (tsdb.continuous, datapunk.follow = on) AS SELECT time_bucket('1 day', ts), sum(v) FROM r GROUP BY 1")
		c.Run("DELETE FROM r WHERE ts::date <> '2024-03-02'; INSERT INTO r VALUES ('2024-03-02', 100)")
		c.Want("SELECT pg_sleep(10); SELECT sum FROM d ORDER BY time_bucket", "5760", "5860", "5760")
		c.Want(problems)
	})
}

func TestRestoreInTwoSteps(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump", "pg_restore")
	n, c := start(t)
	c.Run(sales + daily + "; CREATE MATERIALIZED VIEW wide WITH (tsdb.continuous) AS SELECT time_bucket('3 days', ts, timestamp '2024-01-01'), sum(amount) FROM sale GROUP BY 1")
	c.Run("SELECT drop_chunks('sale', date '2024-01-03')")
	c.Run("CREATE DATABASE copy")
	file := filepath.Join(t.TempDir(), "dump")
	for _, command := range [][]string{{"pg_dump", "-Fc", "-f", file, n.URL("postgres", "postgres")},
		{"pg_restore", "--schema-only", "-d", n.URL("postgres", "copy"), file}, {"pg_restore", "--data-only", "-d", n.URL("postgres", "copy"), file}} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	restored := nodetest.Connect(t, n.URL("postgres", "copy"))
	restored.Want("REFRESH MATERIALIZED VIEW daily;"+sums, "1 2 4 8")
	restored.Want("REFRESH MATERIALIZED VIEW wide; SELECT sum FROM wide ORDER BY 1", "7", "8")
}

func TestRefreshAfterDumpOfData(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump", "psql")
	n, c := start(t)
	c.Run(sales + daily)
	c.Run("SELECT drop_chunks('sale', date '2024-01-03')")
	for name, refresh := range map[string]string{"windowed": "CALL refresh_continuous_aggregate('daily', NULL, NULL)", "whole": "REFRESH MATERIALIZED VIEW daily"} {
		c.Run("CREATE DATABASE " + name)
		script := `(pg_dump -s "$0" && pg_dump -a "$0") | psql -Xq -vON_ERROR_STOP=1 "$1"`
		if out, err := exec.Command("sh", "-c", script, n.URL("postgres", "postgres"), n.URL("postgres", name)).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		restored := nodetest.Connect(t, n.URL("postgres", name))
		restored.Run("INSERT INTO sale SELECT * FROM sale WHERE amount = 8")
		restored.Run(refresh)
		restored.Want(sums, "1 2 4 16")
	}
}

func TestDumpNeedsBuckets(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump")
	n, c := start(t)
	c.Run(sales + "GRANT SELECT ON ALL TABLES IN SCHEMA public TO bob;" + daily)
	if out, err := exec.Command("pg_dump", n.URL("bob", "postgres")).CombinedOutput(); err == nil || !strings.Contains(string(out), "denied for continuous aggregate") {
		t.Errorf("the dump ends with %v", err)
	}
}

// The weekly aggregate of release 0.4 stays an incremental view, since its chunks span less than a bucket.
func TestIncrementalAggregateRefusesDeletions(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run(sales + "CREATE MATERIALIZED VIEW weekly WITH (" + keepsDropped + ", datapunk.bucket_column = 1) AS SELECT time_bucket('7 days', ts), sum(amount) FROM sale GROUP BY 1" +
		"; SELECT drop_chunks('sale', date '2024-01-02')")
	const total = "CALL refresh_continuous_aggregate('weekly', NULL, NULL); SELECT sum FROM weekly"
	for _, sql := range []string{"DELETE FROM sale WHERE amount = 2", "DELETE FROM sale", "DELETE FROM sale_p20240102", "TRUNCATE sale", "TRUNCATE sale_p20240102",
		"MERGE INTO sale USING (SELECT) s ON amount = 2 WHEN MATCHED THEN DELETE"} {
		c.Fails(sql, "keeping deleted rows")
	}
	c.Want(total, "15")
	c.Run("DELETE FROM sale WHERE amount = 100; UPDATE sale SET ts = '2024-01-03', amount = 12 WHERE amount = 2; TRUNCATE sale_p20240102")
	c.Want(total, "25")
	c.Run("PREPARE remove AS DELETE FROM sale WHERE amount = $1; BEGIN; SET LOCAL timescaledb.follow_deletions = on; EXECUTE remove(4); COMMIT")
	c.Fails("EXECUTE remove(8)", "keeping deleted rows")
	c.Want(total, "21")
}
