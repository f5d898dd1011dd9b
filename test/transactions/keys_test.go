package transactions

import (
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/server/servertest"
)

// TestKeyFreedAfterSnapshot covers the cases in which PostgreSQL shows two rows with one key.
func TestKeyFreedAfterSnapshot(t *testing.T) {
	url := servertest.Start(t)
	old, other := servertest.Connect(t, url), servertest.Connect(t, url)
	const begin = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT"
	servertest.Exec(t, other, "CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE)", "INSERT INTO t VALUES (2, 2)")
	for _, sql := range []string{"INSERT INTO t VALUES (1, 3)", "INSERT INTO t VALUES (3, 1)", "INSERT INTO t VALUES (1, 1) ON CONFLICT DO NOTHING",
		"UPDATE t SET id = 1 WHERE id = 2", "UPDATE t SET u = 1 WHERE id = 2"} {
		servertest.Exec(t, other, "INSERT INTO t VALUES (1, 1)")
		servertest.Exec(t, old, begin)
		servertest.Exec(t, other, "DELETE FROM t WHERE id = 1")
		servertest.WantError(t, old, pgerr.TRSerializationFailure, sql)
	}
	servertest.Exec(t, old, begin)
	servertest.Exec(t, other, "INSERT INTO t VALUES (1, 1)", "DELETE FROM t WHERE id = 1") // the snapshot never had it
	servertest.Exec(t, old, "DELETE FROM t", "INSERT INTO t VALUES (1, 1), (2, 2)", "COMMIT")
}

func TestKeyOfChangedFunction(t *testing.T) {
	c := servertest.Connect(t, servertest.Start(t))
	const define = "CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS "
	const upsert = "INSERT INTO t VALUES (0) ON CONFLICT (f(v)) DO UPDATE SET v = 0"
	servertest.Exec(t, c, define+"'BEGIN RETURN $1; END'", "CREATE TABLE t (v int)", "CREATE UNIQUE INDEX ON t (f(v))", "INSERT INTO t VALUES (1), (2), (5)",
		define+"'BEGIN RETURN $1 + 1; END'")
	for _, sql := range []string{upsert, "INSERT INTO t VALUES (4) ON CONFLICT DO NOTHING"} {
		servertest.WantError(t, c, pgerr.IndexCorrupted, sql)
	}
	servertest.Exec(t, c, "DELETE FROM t WHERE v = 1", "UPDATE t SET v = 9 WHERE v = 5", upsert, upsert, "REINDEX TABLE t",
		"INSERT INTO t VALUES (2), (4), (4) ON CONFLICT DO NOTHING")
	if got := servertest.Column(t, c, "TABLE t ORDER BY v"); got != "0 2 4 9" {
		t.Errorf("got %s", got)
	}
}

func TestKeyWithCollatedField(t *testing.T) {
	c := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, c, "CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
		"CREATE TYPE folded AS (x text COLLATE ci)", `CREATE TYPE english AS (x text COLLATE "en-x-icu")`, "CREATE TABLE t (k folded)")
	for _, sql := range []string{"CREATE UNIQUE INDEX ON t (k)", "CREATE UNIQUE INDEX ON t (k record_ops)", "CREATE TABLE u (k folded[] PRIMARY KEY)",
		"CREATE TABLE u (k folded) PARTITION BY LIST (k)", "CREATE TABLE u (k english) PARTITION BY RANGE (k)"} {
		servertest.WantError(t, c, pgerr.FeatureNotSupported, sql)
	}
}
