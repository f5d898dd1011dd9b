package compliance_test

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestResetErasesTheSameSubject(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE day (d date PRIMARY KEY, name text); INSERT INTO day VALUES ('2020-02-03', 'erased'), ('2020-03-02', 'kept');
		CREATE TABLE visit (room int, at timestamptz, name text, PRIMARY KEY (room, at));
		INSERT INTO visit VALUES (1, '2020-01-01 03:00+00', 'erased'), (1, '2020-01-01 12:00+00', 'kept')`)
	n.Run("SELECT dolt_commit('-m', 'before'), dolt_tag('before')")
	n.Run(`SET LOCAL datestyle = 'SQL, DMY'; SET LOCAL timezone = 'Asia/Tokyo';
		SELECT datapunk.erase_subject('day', '03/02/2020'::text), datapunk.erase_subject('visit', '{"room": 1, "at": "2020-01-01 12:00"}'::text)`)
	n.Want("SELECT name FROM dolt_history_day UNION SELECT name FROM dolt_history_visit", "kept")
	n.Run("SELECT dolt_reset('--hard', 'before')")
	n.Want("SELECT name FROM day UNION ALL SELECT name FROM visit", "kept", "kept")
}

func TestHoldOfBranchCoversLaterTables(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE TABLE customer (id int PRIMARY KEY); INSERT INTO customer VALUES (1), (2), (3);" + hold)
	n.Run("SELECT dolt_branch('b')")
	b := nodetest.Connect(t, n.URL("postgres", "postgres%2Fb"))
	b.Run("SELECT datapunk.legal_hold('own', 'customer', '2'); CREATE TABLE note (customer int REFERENCES customer); INSERT INTO note VALUES (2), (3)")
	b.Fails("DELETE FROM note WHERE customer = 2", "legal hold")
	b.Run("DELETE FROM note WHERE customer = 3; SELECT datapunk.release_legal_hold('own')")
	n.Run(`DROP DATABASE "postgres/b" WITH (FORCE)`)
}

func TestCopyOfBranchWithErasedSubject(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE DATABASE shop")
	main := nodetest.Connect(t, n.URL("postgres", "shop"))
	main.Run("CREATE TABLE customer (id int PRIMARY KEY); INSERT INTO customer VALUES (1), (2)")
	main.Run("SELECT dolt_branch('b')")
	main.Run("SELECT datapunk.erase_subject('customer', 1)")
	const create = `CREATE DATABASE copy TEMPLATE "shop/b"`
	n.Fails(create, "repeat_erasures")
	b := nodetest.Connect(t, n.URL("postgres", "shop%2Fb"))
	b.Run("SELECT datapunk.repeat_erasures()")
	nodetest.Must(t, b.Close(t.Context()))
	n.Run(create)
	nodetest.Connect(t, n.URL("postgres", "copy")).Want("TABLE customer", "2")
}
