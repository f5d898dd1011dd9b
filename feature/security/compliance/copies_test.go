package compliance_test

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestHoldCoversLaterRows(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE customer (id int PRIMARY KEY); INSERT INTO customer VALUES (1), (2);
		CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customer) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF orders DEFAULT;
		CREATE TABLE item (id int PRIMARY KEY, orders int REFERENCES orders, part_of int REFERENCES item, day date DEFAULT '2000-01-01');` + hold)
	n.Run(`CREATE TABLE note (item int REFERENCES item);
		INSERT INTO orders VALUES (1, 1), (2, 2); INSERT INTO item VALUES (1, 1, NULL), (2, 2, NULL), (3, NULL, 1), (4, NULL, 4); INSERT INTO note VALUES (3), (2)`)
	for _, sql := range []string{"DELETE FROM note WHERE item = 3", "UPDATE item SET orders = 2 WHERE id = 1", "UPDATE item SET part_of = NULL WHERE id = 3",
		"UPDATE orders SET customer = 2", "TRUNCATE note", "DROP TABLE note", "ALTER TABLE item DROP CONSTRAINT item_orders_fkey"} {
		n.Fails(sql, "legal hold")
	}
	n.Run("DELETE FROM note WHERE item = 2; SELECT datapunk.add_retention_policy('item', '1 year', 'day'); SELECT datapunk.run_retention_policy('item')")
	n.Want("SELECT id FROM item ORDER BY 1", "1", "3")
	n.Run("SELECT dolt_branch('b')")
	b := nodetest.Connect(t, n.URL("postgres", "postgres%2Fb"))
	b.Run("CREATE TABLE theirs (customer int REFERENCES customer)")
	n.Run("CREATE TABLE ours (customer int REFERENCES customer)")
	n.Run("SELECT dolt_merge('b')")
	n.Fails("INSERT INTO theirs VALUES (1); DELETE FROM theirs", "legal hold")
	b.Run("SELECT dolt_merge('main')")
	n.Run(`DROP DATABASE "postgres/b" WITH (FORCE)`)
	n.Run(release + "; DROP TABLE note; DELETE FROM item")
	n.Want("SELECT count(*) FROM pg_trigger WHERE tgname ~ 'legal_hold'", "0")
}

func pipe(t *testing.T, script string, from, to string) {
	t.Helper()
	if out, err := exec.Command("bash", "-c", "set -o pipefail; ("+script+`) | psql -Xq -vON_ERROR_STOP=1 "$1"`, from, to).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func TestPartialDumps(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump", "pg_restore", "psql")
	n := nodetest.Start(t, "wal_level=logical")
	n.Run(`CREATE ROLE app LOGIN; CREATE SCHEMA s AUTHORIZATION app; CREATE TABLE other (id int PRIMARY KEY);
		CREATE TABLE s.t (id int PRIMARY KEY, day date); INSERT INTO s.t VALUES (1, now()), (2, now()); ALTER TABLE s.t OWNER TO app;
		SELECT datapunk.add_retention_policy('s.t', '1 year', 'day'), datapunk.legal_hold('case', 's.t', '1'), datapunk.require('primary_key'),
			datapunk.create_contract('c', 'schema: [{name: t, physicalName: s.t, properties: [{name: day}]}]')`)
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	n.Run("SELECT datapunk.create_sink('k', 's.t', '" + receiver.URL + "')")
	n.Run("SELECT datapunk.pause_sink('k')")
	file := filepath.Join(t.TempDir(), "archive")
	pipe(t, `pg_dump -Fc -f `+file+` "$0"`, n.URL("postgres", "postgres"), n.URL("postgres", "postgres"))
	archive := "pg_restore -f - " + file + " "
	for i, script := range []string{archive + "-s && " + archive + "-a", archive + "-s && echo 'INSERT INTO s.t VALUES (1), (2)'",
		`echo 'CREATE SCHEMA s;' && ` + archive + "-n s", `pg_dump "$0"`, `pg_dump -n s "$0"`, `pg_dump -T other "$0"`, `pg_dump -s "$0" && pg_dump -a "$0"`,
		`echo 'CREATE SCHEMA s;' && pg_dump -t s.t "$0"`} {
		name := "copy" + strings.Repeat("i", i)
		n.Run("CREATE DATABASE " + name)
		pipe(t, script, n.URL("postgres", "postgres"), n.URL("postgres", name))
		c := nodetest.Connect(t, n.URL("postgres", name))
		c.Want("SELECT string_agg(kind, ', ' ORDER BY kind), (SELECT count(*) FROM pg_seclabel) FROM datapunk.objects", "contract, legal hold, retention policy, sink|0")
		c.Fails("DELETE FROM s.t WHERE id = 1", "legal hold")
		c.Run("DELETE FROM s.t WHERE id = 2; SELECT datapunk.legal_hold('next', 's.t')")
		c.Fails("CREATE TABLE keyless ()", "required rule")
		nodetest.Must(t, c.Close(t.Context()))
	}

	// pg_restore --table restores no triggers.
	n.Run("CREATE DATABASE single")
	pipe(t, `echo 'CREATE SCHEMA s;' && `+archive+"-n s -t t", n.URL("postgres", "postgres"), n.URL("postgres", "single"))
	single := nodetest.Connect(t, n.URL("postgres", "single"))
	const unenforced = "SELECT state FROM datapunk.health WHERE name = 'legal hold'"
	single.Want("SELECT kind FROM datapunk.objects ORDER BY 1", "contract", "legal hold", "retention policy", "sink")
	single.Fails("CREATE TABLE keyless ()", "required rule")
	single.Want(unenforced, "failing")
	single.Run("SELECT datapunk.legal_hold('again', 's.t'); SELECT datapunk.release_legal_hold('again')")
	single.Fails("DELETE FROM s.t WHERE id = 1", "legal hold")
	single.Want(unenforced + " AND state = 'failing'")

	n.Run("CREATE DATABASE twin TEMPLATE copy")
	nodetest.Connect(t, n.URL("postgres", "twin")).Fails("CREATE TABLE keyless ()", "required rule")
	if out, err := exec.Command("pg_dump", "-t", "s.t", n.URL("app", "postgres")).CombinedOutput(); err == nil || !strings.Contains(string(out), "permission denied to dump") {
		t.Errorf("a dump without the right to the objects: %v: %s", err, out)
	}
	n.As("app").Fails(`SECURITY LABEL FOR datapunk_hold ON TABLE s.t IS '{"table": "other", "columns": ["[]"], "holds": []}'`, "42501")
	n.Fails(`SECURITY LABEL FOR datapunk_object ON TABLE s.t IS 'x'`, "invalid dump")
}

func TestErasureReachesRevisions(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(shop + "; CREATE TABLE plain AS SELECT 1 a; CREATE VIEW v AS TABLE payment")
	n.Run("SELECT dolt_commit('-m', 'before'), dolt_tag('before')")
	on := func(branch string) *nodetest.Conn {
		return nodetest.Connect(t, n.URL("postgres", "postgres%2F"+branch))
	}
	for _, name := range []string{"a", "b", "c"} {
		n.Run("SELECT dolt_branch('" + name + "')")
	}
	a, b := on("a"), on("b")
	a.Want("SELECT count(*) FROM customer", "2")
	on("c").Run("UPDATE customer SET name = 'changed' WHERE id = 1; UPDATE plain SET a = 2")
	n.Run(erase)
	n.Run("SELECT dolt_commit('-m', 'after')")
	for _, c := range []*nodetest.Conn{n.Conn, a} {
		c.Want(`SELECT (SELECT min(id) FROM dolt_history_customer), (SELECT min(day) FROM "dolt_history_it'em"), (SELECT min(customer) FROM dolt_history_orders),
			(SELECT min(from_id) FROM dolt_diff('before', 'main', 'customer')), (SELECT min(id) FROM dolt_blame_address)`, "2|2020-01-03|2|2|2")
	}
	n.Want("SELECT count(*) FROM dolt_preview_merge_conflicts('main', 'c', 'customer')", "0")

	a.Want("TABLE plain", "1")
	for _, sql := range []string{"TABLE customer", "TABLE v", "TABLE orders1", "COPY address TO STDOUT"} {
		a.Fails(sql, "repeat_erasures")
	}
	a.Run("BEGIN; SELECT datapunk.repeat_erasures(); TABLE customer; ROLLBACK")
	a.Fails("TABLE customer", "repeat_erasures")
	a.Want("SELECT datapunk.repeat_erasures()", "1")
	a.Want("SELECT id FROM customer", "2")
	b.Want("SELECT conflicts FROM dolt_merge('main')", "0")
	b.Want("SELECT id FROM customer", "2")

	n.Run("SELECT dolt_reset('--hard', 'before')")
	n.Want("SELECT id, (SELECT count(*) FROM orders) FROM customer", "2|1")
	n.Run("INSERT INTO customer VALUES (1, 'another', NULL, 2)")
	n.Run("SELECT dolt_commit('-m', 'again')")
	n.Want("SELECT name FROM dolt_history_customer WHERE id = 1", "another")
	n.Run("SELECT dolt_branch('old', 'before')")
	on("old").Fails("TABLE customer", "repeat_erasures")
}

func TestMergeKeepsErasure(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE TABLE customer (id int PRIMARY KEY, name text); INSERT INTO customer VALUES (1, 'a'), (2, 'b')")
	n.Run("SELECT dolt_branch('b')")
	b := nodetest.Connect(t, n.URL("postgres", "postgres%2Fb"))
	b.Run("UPDATE customer SET name = 'changed'")
	n.Run(erase)
	n.Want("SELECT conflicts FROM dolt_merge('b')", "1")
	n.Run("SELECT dolt_conflicts_resolve('--theirs', '.'); SELECT dolt_commit('-m', 'merge')")
	n.Want("TABLE customer", "2|changed")

	b.Run("SELECT datapunk.repeat_erasures()")
	n.Run("INSERT INTO customer VALUES (3, 'c'); SELECT datapunk.erase_subject('customer', 3); INSERT INTO customer VALUES (3, 'another')")
	b.Want("SELECT conflicts FROM dolt_merge('main')", "0")
	b.Want("SELECT name FROM customer WHERE id = 3", "another")
}

func TestErasureRewritesFiles(t *testing.T) {
	testsize.Slow(t)
	n, directory := nodetest.Start(t), t.TempDir()
	n.Run("CREATE TABLE customer (id int PRIMARY KEY); INSERT INTO customer VALUES (1), (2)")
	n.Run("ALTER TABLE customer SET (datapunk.compressed = on)")
	n.Run("SELECT datapunk.publish_iceberg('customer', '" + directory + "'), datapunk.refresh_iceberg('customer')")
	storage := n.Run("SELECT pg_relation_filenode('customer')")
	n.Run("BEGIN; " + erase)
	n.Want("SELECT metadata_location, metadata FROM datapunk.iceberg_tables", "NULL|NULL")
	n.Run("COMMIT")
	n.Await("SELECT snapshots, row_count, metadata IS NOT NULL FROM datapunk.iceberg_tables", "1|1|t")
	n.Await("SELECT pg_relation_filenode('customer') <> "+storage+", count(*) FROM datapunk_compliance.recompressions", "t|0")
	n.Await("SELECT count(*) FROM pg_ls_dir('"+filepath.Join(directory, "data")+"')", "1")
}

func TestMergeKeepsAnotherSubjectWithErasedKey(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE TABLE customer (id int PRIMARY KEY, name text); SELECT dolt_commit('-m', 'empty')")
	n.Run("SELECT dolt_branch('b')")
	b := nodetest.Connect(t, n.URL("postgres", "postgres%2Fb"))
	b.Run("INSERT INTO customer VALUES (1, 'bob'); SELECT dolt_commit('-m', 'bob')")
	n.Run("INSERT INTO customer VALUES (1, 'ann')")
	n.Run("SELECT datapunk.erase_subject('customer', 1)")
	n.Fails("SELECT dolt_merge('b')", "key of an erased subject")
	b.Fails("SELECT dolt_merge('main')", "key of an erased subject")
	b.Run("UPDATE customer SET id = 2")
	b.Run("SELECT dolt_commit('-m', 'another key')")
	n.Run("SELECT dolt_merge('b')")
	n.Want("TABLE customer", "2|bob")
}

func TestErasureReachesIncrementalAggregate(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION timescaledb; CREATE TABLE customer (id int PRIMARY KEY); INSERT INTO customer VALUES (1), (2);
		CREATE TABLE visit (ts timestamp NOT NULL, customer int REFERENCES customer) WITH (tsdb.hypertable); INSERT INTO visit SELECT now(), id FROM customer;
		CREATE MATERIALIZED VIEW visits WITH (datapunk.incremental, datapunk.keep_dropped) AS SELECT customer, count(*) FROM visit GROUP BY 1`)
	n.Run("BEGIN; " + erase)
	n.Want("SHOW timescaledb.follow_deletions", "off")
	n.Run("COMMIT")
	n.Want("TABLE visits", "2|1")
	n.Fails("DELETE FROM visit", "keeping deleted rows")
}
