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

func TestErasureReachesStatesWithAnotherSchema(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE person (id int PRIMARY KEY, name text); INSERT INTO person VALUES (1, 'erased'), (2, 'kept');
		CREATE TABLE note (id int PRIMARY KEY, person bigint, name text); INSERT INTO note VALUES (10, 1, 'erased'), (20, 2, 'kept');
		CREATE TABLE reply (note text, name text) PARTITION BY LIST (name); CREATE TABLE replies PARTITION OF reply DEFAULT;
		INSERT INTO reply VALUES ('10', 'erased'), ('20', 'kept')`)
	n.Run("SELECT dolt_commit('-m', 'before'), dolt_tag('before')")
	n.Run("SELECT dolt_branch('b')")
	n.Run(`ALTER TABLE person RENAME TO customer; ALTER TABLE note ADD FOREIGN KEY (person) REFERENCES customer;
		ALTER TABLE reply ALTER note TYPE int USING note::int; ALTER TABLE reply ADD FOREIGN KEY (note) REFERENCES note`)
	n.Run("SELECT datapunk.erase_subject('customer', 1)")
	n.Run("ALTER TABLE customer RENAME TO client; ALTER TABLE note DROP CONSTRAINT note_person_fkey")
	n.Run("SELECT dolt_commit('-m', 'after')")
	const history = "SELECT name FROM dolt_history_note UNION SELECT name FROM dolt_history_replies UNION SELECT name FROM dolt_history_"
	const present = "SELECT name FROM person UNION ALL SELECT name FROM note UNION ALL SELECT name FROM reply"
	n.Want(history+"client", "kept")

	b := nodetest.Connect(t, n.URL("postgres", "postgres%2Fb"))
	for _, table := range []string{"person", "note", "reply", "replies"} {
		b.Fails("TABLE "+table, "repeat_erasures")
	}
	b.Run("SELECT datapunk.repeat_erasures()")
	b.Want(present, "kept", "kept", "kept")

	for range 2 { // the second time, neither the catalog nor the latest receipt has the keys
		n.Run("SELECT dolt_reset('--hard', 'before')")
		n.Want(present, "kept", "kept", "kept")
		n.Want(history+"person", "kept")
	}
}

func TestRestoredReceiptIgnoresItsOIDs(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE TABLE person (id int PRIMARY KEY); INSERT INTO person VALUES (1)")
	n.Run("SELECT dolt_commit('-m', 'before')")
	n.Run("ALTER TABLE person RENAME TO customer; SELECT datapunk.erase_subject('customer', 1); ALTER TABLE customer RENAME TO client")
	n.Want("SELECT count(*) FROM dolt_history_client", "0")
	n.Run(`UPDATE datapunk_compliance.receipts SET layout = layout::jsonb || '{"origin": "1/5"}'`) // as from another cluster
	n.Want("SELECT count(*) FROM dolt_history_client", "1")
}
