package transactions

import (
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestForeignKeyOldSnapshot changes both sides of a foreign key from a snapshot that does not see
// what others have committed there since.
func TestForeignKeyOldSnapshot(t *testing.T) {
	url := servertest.Start(t)
	old, other := servertest.Connect(t, url), servertest.Connect(t, url)
	for action, want := range map[string]pgerr.Code{
		"": pgerr.ForeignKeyViolation, "ON DELETE RESTRICT": pgerr.ForeignKeyViolation,
		"ON DELETE CASCADE": pgerr.TRSerializationFailure, "ON DELETE SET NULL": pgerr.TRSerializationFailure,
	} {
		servertest.Exec(t, other, "DROP TABLE IF EXISTS child, parent", "CREATE TABLE parent (id int PRIMARY KEY)",
			"CREATE TABLE child (id int REFERENCES parent "+action+")", "INSERT INTO parent VALUES (1), (2)")
		for _, level := range []string{"REPEATABLE READ", "SERIALIZABLE"} {
			servertest.Exec(t, old, "BEGIN ISOLATION LEVEL "+level, "SELECT FROM parent")
			servertest.Exec(t, other, "INSERT INTO child VALUES (1)")
			servertest.WantError(t, old, want, "DELETE FROM parent WHERE id = 1")
		}
	}

	// A key that came later is not there yet; one that went later is in doubt.
	servertest.Exec(t, old, "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT FROM parent")
	servertest.Exec(t, other, "INSERT INTO parent VALUES (3)")
	servertest.WantError(t, old, pgerr.ForeignKeyViolation, "INSERT INTO child VALUES (3)")
	servertest.Exec(t, old, "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT FROM parent")
	servertest.Exec(t, other, "DELETE FROM parent WHERE id = 3")
	servertest.WantError(t, old, pgerr.TRSerializationFailure, "INSERT INTO child VALUES (3)")
	servertest.Exec(t, old, "BEGIN ISOLATION LEVEL REPEATABLE READ", "INSERT INTO parent VALUES (4)", "INSERT INTO child VALUES (4)", "COMMIT")
}

// TestMovedToPartition waits for rows that go to another partition meanwhile.
func TestMovedToPartition(t *testing.T) {
	url := servertest.Start(t)
	a, b, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (id int, part int, n int) PARTITION BY LIST (part)",
		"CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1)", "CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2)", "INSERT INTO t VALUES (1, 1, 0)")
	for _, sql := range []string{"UPDATE t SET n = n + 1 WHERE id = 1", "DELETE FROM t WHERE id = 1", "SELECT FROM t WHERE id = 1 FOR UPDATE",
		"MERGE INTO t USING (VALUES (1)) v(i) ON id = i WHEN MATCHED THEN UPDATE SET n = 9 WHEN NOT MATCHED THEN INSERT VALUES (i, 1, 9)"} {
		servertest.Exec(t, a, "BEGIN", "UPDATE t SET part = 3 - part")
		done := servertest.StartBlocked(t, b, watch, sql)
		servertest.Exec(t, a, "COMMIT")
		if err := <-done; servertest.SQLState(err) != string(pgerr.TRSerializationFailure) {
			t.Errorf("%s gave %v", sql, err)
		}
	}
	if n := servertest.Column(t, a, "SELECT n FROM t"); n != "0" {
		t.Errorf("the rows are %s", n)
	}
}

// TestTemporaryChildren has sessions inherit from one table, each with a temporary table.
func TestTemporaryChildren(t *testing.T) {
	url := servertest.Start(t)
	a, b := servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (n int)", "INSERT INTO t VALUES (1)", "CREATE TEMP TABLE mine () INHERITS (t)", "INSERT INTO mine VALUES (2)")
	servertest.Exec(t, b, "CREATE TEMP TABLE mine () INHERITS (t)", "INSERT INTO mine VALUES (3)", "UPDATE t SET n = n * 10")
	if x, y := servertest.Column(t, a, "SELECT n FROM t ORDER BY n"), servertest.Column(t, b, "SELECT n FROM t ORDER BY n"); x != "2 10" || y != "10 30" {
		t.Errorf("one sees %s, the other %s", x, y)
	}
	servertest.Exec(t, b, "TRUNCATE t")
	if x := servertest.Column(t, a, "SELECT n FROM t"); x != "2" {
		t.Errorf("TRUNCATE left %s", x)
	}
}

// TestLockPassed has rows and tables locked that others wait for, where these locks do not conflict
// with those that are held.
func TestLockPassed(t *testing.T) {
	url := servertest.Start(t)
	a, b, c, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (id int PRIMARY KEY, n int)", "INSERT INTO t VALUES (1)", "CREATE TABLE r (id int REFERENCES t)", "CREATE SEQUENCE s MAXVALUE 5")
	servertest.Exec(t, a, "BEGIN", "INSERT INTO r VALUES (1)")
	done := servertest.StartBlocked(t, b, watch, "DELETE FROM t")
	servertest.Exec(t, c, "INSERT INTO r VALUES (1)")
	servertest.Exec(t, a, "COMMIT")
	if err := <-done; servertest.SQLState(err) != string(pgerr.ForeignKeyViolation) {
		t.Errorf("DELETE gave %v", err)
	}

	// Neither side of a foreign key waits for an upsert that leaves the key alone.
	servertest.Exec(t, a, "BEGIN", "INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 1")
	servertest.Exec(t, c, "BEGIN", "INSERT INTO r VALUES (1)")
	servertest.Exec(t, a, "COMMIT", "INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 2")
	servertest.Exec(t, c, "COMMIT")

	servertest.Exec(t, a, "BEGIN", "ALTER TABLE t DISABLE TRIGGER USER")
	servertest.Exec(t, b, "SELECT FROM t FOR UPDATE")
	servertest.Exec(t, a, "ROLLBACK", "BEGIN", "ALTER SEQUENCE s MAXVALUE 2")
	done = servertest.StartBlocked(t, b, watch, "SELECT nextval('s') FROM generate_series(1, 3)")
	servertest.Exec(t, a, "COMMIT")
	if err := <-done; servertest.SQLState(err) != string(pgerr.SequenceGeneratorLimitExceeded) {
		t.Errorf("nextval gave %v", err)
	}

	servertest.Exec(t, a, "BEGIN", "LOCK t IN SHARE MODE")
	servertest.Exec(t, b, "VACUUM (SKIP_LOCKED) t, r", "ANALYZE (SKIP_LOCKED) t")
	done = servertest.StartBlocked(t, b, watch, "VACUUM t, r")
	servertest.Exec(t, a, "DROP TABLE r", "COMMIT")
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestUpsertsAfterDelete has two wait for the transaction that deletes the key they want: none may hold what
// the other needs then.
func TestUpsertsAfterDelete(t *testing.T) {
	testsize.Slow(t)
	url := servertest.Start(t)
	a, b, c, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (id int PRIMARY KEY, n int)")
	for range 5 {
		servertest.Exec(t, a, "INSERT INTO t VALUES (1, 0) ON CONFLICT DO NOTHING", "BEGIN", "DELETE FROM t")
		first := servertest.StartBlocked(t, b, watch, "INSERT INTO t VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET n = t.n + 1")
		second := servertest.StartBlocked(t, c, watch, "INSERT INTO t VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET n = t.n + 1")
		servertest.Exec(t, a, "COMMIT")
		for _, done := range []chan error{first, second} {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		if got := servertest.Column(t, a, "SELECT n FROM t"); got != "2" {
			t.Errorf("n is %s after two upserts", got)
		}
	}
}

// TestClusterWaits for the partitioned table, and not for partitions of others, which it leaves alone.
func TestClusterWaits(t *testing.T) {
	url := servertest.Start(t)
	a, b, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (id int) PARTITION BY LIST (id)", "CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1)", "CREATE INDEX i ON t (id)",
		"CREATE ROLE other", "ALTER TABLE t OWNER TO other")
	servertest.Exec(t, b, "SET ROLE other")
	servertest.Exec(t, a, "BEGIN", "LOCK t1 IN SHARE UPDATE EXCLUSIVE MODE")
	servertest.Exec(t, b, "SET lock_timeout = '5s'", "CLUSTER t USING i")
	servertest.Exec(t, a, "COMMIT", "BEGIN", "LOCK ONLY t IN SHARE UPDATE EXCLUSIVE MODE")
	done := servertest.StartBlocked(t, b, watch, "CLUSTER t USING i")
	servertest.Exec(t, a, "COMMIT")
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestTakenKeyRead: a key that another took fails as such for who did not look; who saw that it was free, and
// whom the other did not see either, may try again.
func TestTakenKeyRead(t *testing.T) {
	url := servertest.Start(t)
	a, b, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (k int UNIQUE)")
	const blind, careful = "INSERT INTO t VALUES (1)", "INSERT INTO t SELECT 1 WHERE NOT EXISTS (SELECT FROM t WHERE k = 1)"
	for _, c := range []struct {
		first, later string
		want         pgerr.Code
	}{{careful, careful, pgerr.TRSerializationFailure}, {careful, blind, pgerr.UniqueViolation}, {blind, blind, pgerr.UniqueViolation}} {
		servertest.Exec(t, a, "TRUNCATE t", "BEGIN ISOLATION LEVEL SERIALIZABLE", c.first)
		servertest.Exec(t, b, "BEGIN ISOLATION LEVEL SERIALIZABLE")
		done := servertest.StartBlocked(t, b, watch, c.later)
		servertest.Exec(t, a, "COMMIT")
		if err := <-done; servertest.SQLState(err) != string(c.want) {
			t.Errorf("%s after %s: %v", c.later, c.first, err)
		}
		servertest.Exec(t, b, "ROLLBACK")
	}
}

// TestDetachConcurrently waits for those who use the table, and lets others use it meanwhile, without the partition.
func TestDetachConcurrently(t *testing.T) {
	url := servertest.Start(t)
	a, b, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE t (id int) PARTITION BY LIST (id)", "CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1)", "CREATE TABLE t2 PARTITION OF t FOR VALUES IN (2)",
		"INSERT INTO t VALUES (1), (2)", "BEGIN", "SELECT FROM t")
	done := servertest.StartBlocked(t, b, watch, "ALTER TABLE t DETACH PARTITION t2 CONCURRENTLY")
	servertest.Exec(t, watch, "SET lock_timeout = '5s'", "INSERT INTO t VALUES (1)", "SELECT FROM t")
	servertest.Exec(t, a, "SELECT FROM t")
	servertest.WantError(t, a, pgerr.CheckViolation, "INSERT INTO t VALUES (2)")
	servertest.Exec(t, a, "ROLLBACK")
	if err := <-done; err != nil {
		t.Error(err)
	}
	if got := servertest.Column(t, a, "SELECT id FROM t"); got != "1 1" {
		t.Errorf("left are %s", got)
	}
}
