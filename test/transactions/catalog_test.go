package transactions

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestChangedAgain changes objects several times in one transaction, and finds their last versions after a restart: after a
// commit, after a prepared one, and while the stream is held.
func TestChangedAgain(t *testing.T) {
	testsize.Slow(t)
	n := servertest.StartRestartable(t, map[string]string{"max_prepared_transactions": "1"})
	db := servertest.Dial(t, servertest.URL(n.Node))
	change := func(name string, ends ...string) {
		db.Do("CREATE SCHEMA "+name+"; SET search_path = "+name+"; CREATE TYPE e AS ENUM ('a'); CREATE TABLE t (a e)",
			`BEGIN; ALTER TYPE e ADD VALUE 'b'; ALTER TYPE e ADD VALUE 'c'; ALTER TABLE t ADD b int; ALTER TYPE e RENAME VALUE 'a' TO 'first';
			ALTER TABLE t ADD c int; INSERT INTO t VALUES ('first', 1, 2); ALTER TYPE e ADD VALUE 'd'; ALTER TABLE t RENAME c TO last; SAVEPOINT s;
			ALTER TYPE e ADD VALUE 'gone'; ALTER TABLE t ADD gone int; ROLLBACK TO s`)
		db.Do(ends...)
	}
	change("plain", "COMMIT")
	change("prepared", "PREPARE TRANSACTION 'p'", "COMMIT PREPARED 'p'")
	db.Do("SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
	change("streamed", "COMMIT")
	db = n.Restart()
	for _, name := range []string{"plain", "prepared", "streamed"} {
		db.Await("SET search_path = "+name+"; SELECT enum_range(a), to_json(t) FROM t", `{first,b,c,d}|{"a":"first","b":1,"last":2}`)
	}
	db.Await("SELECT data FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data LIKE 'table%'", "table streamed.t: INSERT: a[e]:'first' b[integer]:1 c[integer]:2")
}
