package compliance_test

import (
	"strings"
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

func TestErasureFollowsChangedColumns(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE person (id text PRIMARY KEY, name text); INSERT INTO person VALUES ('1', 'erased'), ('2', 'kept');
		CREATE TABLE other (id text PRIMARY KEY); INSERT INTO other VALUES ('1'), ('2'); CREATE DOMAIN code AS int`)
	tables := []string{"renamed", "numbered", "twice", "inexact", "converted", "retargeted"}
	var all []string
	for _, table := range tables {
		n.Run("CREATE TABLE " + table + " AS SELECT id person, name FROM person")
		all = append(all, "SELECT name FROM "+table)
	}
	n.Run("ALTER TABLE twice ADD FOREIGN KEY (person) REFERENCES other; ALTER TABLE retargeted ADD CONSTRAINT old FOREIGN KEY (person) REFERENCES other")
	n.Run("SELECT dolt_branch('b')")
	n.Run("SELECT dolt_branch('deleted')")
	b, deleted := nodetest.Connect(t, n.URL("postgres", "postgres%2Fb")), nodetest.Connect(t, n.URL("postgres", "postgres%2Fdeleted"))
	b.Run(`ALTER TABLE renamed RENAME person TO author; ALTER TABLE renamed ADD person text DEFAULT '1'; ALTER TABLE numbered ALTER person TYPE code USING person::code;
		ALTER TABLE inexact ALTER person TYPE float8 USING person::float8; ALTER TABLE converted ALTER person TYPE text USING (3 - person::int)::text`)
	deleted.Run("DELETE FROM person WHERE id = '1'")
	n.Run("ALTER TABLE retargeted DROP CONSTRAINT old")
	for _, table := range tables {
		n.Run("ALTER TABLE " + table + " ADD FOREIGN KEY (person) REFERENCES person")
	}
	n.Run("SELECT datapunk.erase_subject('person', '1'::text)")

	for _, table := range tables {
		b.Fails("TABLE "+table, "repeat_erasures")
	}
	n.Want("SELECT count(*) FROM dolt_diff('main', 'b', 'renamed') d WHERE d::text ~ 'erased'", "0")
	n.Fails("SELECT * FROM dolt_diff('main', 'b', 'retargeted')", "0A000")
	for _, step := range [][2]string{{"inexact", "ALTER TABLE inexact ALTER person TYPE int"},
		{"converted", "ALTER TABLE converted ALTER person TYPE text USING (3 - person::int)::text, ADD FOREIGN KEY (person) REFERENCES person NOT VALID"},
		{"retargeted", "ALTER TABLE retargeted DROP CONSTRAINT old"}} {
		b.Fails("SELECT datapunk.repeat_erasures()", `erased subject in table "`+step[0])
		b.Run(step[1])
	}
	b.Want("SELECT datapunk.repeat_erasures()", "1")
	b.Want("SELECT name, count(*) FROM ("+strings.Join(all, " UNION ALL ")+") t GROUP BY 1", "kept|6")

	n.Want("SELECT count(*) FROM dolt_diff('main', 'deleted', 'renamed') d WHERE d::text ~ 'erased'", "0")
	deleted.Fails("TABLE renamed", "repeat_erasures")
	deleted.Want("SELECT datapunk.repeat_erasures()", "1")
	deleted.Want("SELECT name FROM renamed", "kept")
	deleted.Want("SELECT datapunk.repeat_erasures()", "0")
}

const people = `CREATE TABLE person (id int PRIMARY KEY, name text); INSERT INTO person VALUES (1, 'erased'), (2, 'kept');
	CREATE TABLE note (person int REFERENCES person, name text); INSERT INTO note TABLE person;
	CREATE TABLE dropped (person int REFERENCES person, name text); INSERT INTO dropped TABLE person; CREATE TABLE plain AS SELECT 1`

const now = "SELECT clock_timestamp() FROM pg_sleep(0.003)"

func TestErasureClosesThePast(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "datapunk.history=1h")
	n.Run(people + "; CREATE MATERIALIZED VIEW m AS TABLE note; ANALYZE person")
	n.Run("SELECT dolt_commit('-m', 'before')")
	n.Run("SELECT dolt_branch('b')")
	before := n.Run(now)
	past, b := nodetest.Connect(t, n.URL("postgres", "postgres")), nodetest.Connect(t, n.URL("postgres", "postgres%2Fb"))
	const statistics = "SELECT count(*) FROM pg_stats WHERE tablename = 'person'"
	past.Run("SET datapunk.as_of = '" + before + "'")
	past.Want("SELECT count(*) FROM note", "2")
	past.Want(statistics, "2")
	n.Run("DROP TABLE dropped")
	n.Run("SELECT datapunk.erase_subject('person', 1)")
	b.Run("SELECT datapunk.repeat_erasures()")
	after := n.Run(now)

	const refusal = "erased since that moment"
	b.Run("SET datapunk.as_of = '" + before + "'")
	for _, c := range []*nodetest.Conn{past, b} {
		for _, sql := range []string{"SELECT count(*) FROM note", "TABLE person", "TABLE dropped", "TABLE m", "COPY note TO STDOUT"} {
			c.Fails(sql, refusal)
		}
		c.Want("TABLE plain", "1")
		c.Want(statistics, "0")
		c.Want("SELECT DISTINCT name FROM dolt_history_note", "kept")
		c.Run("SET datapunk.as_of = '" + after + "'")
		c.Want("SELECT name FROM note", "kept")
	}
	n.Fails("CALL datapunk.undrop('dropped', new_name => 'back')", refusal)
	n.Fails("CALL datapunk.restore_table('note', '"+before+"', 'back')", refusal)
	n.Run("CALL datapunk.restore_table('plain', '" + before + "', 'back')")

	n.Run("SELECT dolt_branch('past', 'main@{" + before + "}')")
	branch := nodetest.Connect(t, n.URL("postgres", "postgres%2Fpast"))
	branch.Fails("TABLE dropped", "repeat_erasures")
	branch.Run("SELECT datapunk.repeat_erasures()")
	branch.Want("SELECT name FROM dropped", "kept")

	n.Run("SELECT datapunk.erase_subject('person', 2)")
	past.Fails("SELECT name FROM note", refusal)
}

func TestRestoreRepeatsErasures(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "datapunk.archive="+t.TempDir())
	n.Await("SELECT last_backup IS NOT NULL FROM datapunk.archive_status", "t")
	n.Run(people + `; CREATE TABLE mention (person int REFERENCES person ON DELETE SET NULL); INSERT INTO mention VALUES (1);
		CREATE MATERIALIZED VIEW names WITH (datapunk.incremental) AS SELECT name, count(*) FROM person GROUP BY 1;
		CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'fired'; END$$;
		CREATE TRIGGER refuse AFTER DELETE ON dropped FOR EACH ROW EXECUTE FUNCTION refuse()`)
	before := n.Run(now)
	n.Run("DROP TABLE dropped")
	n.Run("SELECT datapunk.erase_subject('person', 1)")
	n.Run("CALL datapunk.undrop('dropped')")
	n.Run("CALL datapunk.restore_table('person', '" + before + "', 'back')")
	n.Want("SELECT name FROM dropped UNION ALL SELECT name FROM back", "kept", "kept")
	n.Run("CALL datapunk.restore_database('postgres', '" + before + "', 'earlier')")
	earlier := nodetest.Connect(t, n.URL("postgres", "earlier"))
	earlier.Want("SELECT name FROM person UNION ALL SELECT name FROM note", "kept", "kept")
	earlier.Want("TABLE mention", "NULL")
	earlier.Want("TABLE names", "kept|1")
	earlier.Fails("DELETE FROM dropped", "fired")
	n.Fails("DELETE FROM dropped", "fired")
}

func TestErasureAfterChangedKey(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "datapunk.history=1h")
	n.Run("CREATE TABLE person (id int PRIMARY KEY, name text); INSERT INTO person VALUES (1, 'erased')")
	before := n.Run(now)
	n.Run("UPDATE person SET id = 5")
	n.Run("SELECT datapunk.erase_subject('person', 5)")
	n.Run("SET datapunk.as_of = '" + before + "'")
	n.Fails("TABLE person", "erased since that moment")
}

func TestRestoreKeepsNoCopyOfErasedRows(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "datapunk.archive="+t.TempDir())
	n.Await("SELECT last_backup IS NOT NULL FROM datapunk.archive_status", "t")
	n.Run(people + "; CREATE MATERIALIZED VIEW m AS TABLE note; CREATE TABLE rekeyed (id int PRIMARY KEY, uid int); INSERT INTO rekeyed VALUES (1, 7)")
	before := n.Run(now)
	n.Run("SELECT datapunk.erase_subject('person', 1)")
	n.Run("CALL datapunk.restore_database('postgres', '" + before + "', 'earlier')")
	earlier := nodetest.Connect(t, n.URL("postgres", "earlier"))
	earlier.Fails("TABLE m", "has not been populated")
	earlier.Run("REFRESH MATERIALIZED VIEW m")
	earlier.Want("SELECT name FROM m", "kept")
	n.Run("ALTER TABLE rekeyed DROP CONSTRAINT rekeyed_pkey, ADD PRIMARY KEY (uid)")
	n.Run("SELECT datapunk.erase_subject('rekeyed', 7)")
	n.Fails("CALL datapunk.restore_table('rekeyed', '"+before+"', 'back')", "cannot find the rows of an erased subject")
}
