package pgaudit_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	_ "datapunk/feature/app/http"
	_ "datapunk/feature/app/pg_cron"
	_ "datapunk/feature/language/pg_tle"
	_ "datapunk/feature/operate/metrics"
	_ "datapunk/feature/operate/serverlog"
	_ "datapunk/feature/security/pgaudit"
	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

// start returns a node with a table, a view and the role al, which has some settings of pgaudit.
func start(t *testing.T, settings ...string) (*nodetest.Node, *nodetest.Conn) {
	n := nodetest.Start(t, "datapunk.history=1h")
	n.Run(`CREATE EXTENSION pgaudit; CREATE ROLE al LOGIN; CREATE ROLE auditor; GRANT ALL ON SCHEMA public TO al;
		CREATE TABLE customer (id int PRIMARY KEY, email text, card text); INSERT INTO customer VALUES (1, 'a', 'x'), (2, 'b', 'y');
		CREATE VIEW contact AS SELECT id, email FROM customer; GRANT ALL ON customer, contact TO al`)
	for _, s := range settings {
		n.Run("ALTER ROLE al SET pgaudit." + s)
	}
	return n, n.As("al")
}

func wantLines(t *testing.T, c *nodetest.Conn, sql string, lines ...string) {
	t.Helper()
	c.Notices = nil
	c.Run(sql)
	for i := range lines {
		lines[i] = "AUDIT: " + lines[i]
	}
	if !slices.Equal(c.Notices, lines) {
		t.Errorf("%s:\n%s\nwant:\n%s", sql, strings.Join(c.Notices, "\n"), strings.Join(lines, "\n"))
	}
}

func TestLines(t *testing.T) {
	n, al := start(t, "log = 'all'", "log_client = on", "log_level = notice", "log_parameter = on")
	wantLines(t, al, "CREATE TABLE \"a,\"\"b\n\" ()", "SESSION,1,1,DDL,CREATE TABLE,TABLE,\"public.\"\"a,\"\"\"\"b\n\"\"\",\"CREATE TABLE \"\"a,\"\"\"\"b\n\"\" ()\",<none>")
	wantLines(t, al, "PREPARE p AS TABLE contact LIMIT $1; EXECUTE p(1)",
		"SESSION,2,1,READ,PREPARE,,,PREPARE p AS TABLE contact LIMIT $1,<none>",
		"SESSION,3,1,READ,SELECT,,,PREPARE p AS TABLE contact LIMIT $1,1",
		"SESSION,3,2,MISC,EXECUTE,,,EXECUTE p(1),<none>")
	wantLines(t, al, "DO 'BEGIN DELETE FROM customer WHERE false; END'",
		"SESSION,4,1,FUNCTION,DO,,,DO 'BEGIN DELETE FROM customer WHERE false; END',<none>",
		"SESSION,4,2,WRITE,DELETE,,,DELETE FROM customer WHERE false,<none>")
	wantLines(t, al, "ALTER ROLE al PASSWORD 'secret'", "SESSION,5,1,ROLE,ALTER ROLE,,,ALTER ROLE al PASSWORD <REDACTED>,<none>")

	al.Run("DO $$BEGIN RAISE LOG 'AUDIT: SESSION,99'; END$$")
	n.Want("SELECT message FROM datapunk.log WHERE message LIKE '%SESSION,99'", "(user message) AUDIT: SESSION,99")
	n.Want("SELECT user_name, query FROM datapunk.log WHERE message LIKE 'AUDIT: SESSION,5,%'", "al|NULL")

	n.Run("ALTER ROLE al SET pgaudit.log = read; ALTER ROLE al SET pgaudit.log_rows = on; ALTER ROLE al SET pgaudit.log_relation = on")
	wantLines(t, n.As("al"), "TABLE customer", "SESSION,1,1,READ,SELECT,TABLE,public.customer,TABLE customer,<none>,2")
	n.Fails("SET pgaudit.log = 'reed'", "invalid value")
	n.Fails("SET pgaudit.log_destination = 'otlp'", "invalid value")
}

func TestEveryReadIsRecorded(t *testing.T) {
	testsize.Slow(t)
	n, al := start(t, "role = auditor", "log_destination = 'table'")
	before := n.Run("SELECT clock_timestamp()")
	n.Run(`GRANT SELECT (email), DELETE ON customer TO auditor;
		CREATE FUNCTION definer() RETURNS text SECURITY DEFINER LANGUAGE sql AS 'SELECT min(email) FROM customer'`)
	al.Run(`CREATE FUNCTION inlined() RETURNS SETOF text STABLE LANGUAGE sql AS 'SELECT email FROM customer';
		CREATE FUNCTION folded() RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT min(email) FROM customer); END';
		CREATE FUNCTION stable() RETURNS text STABLE LANGUAGE sql AS 'SELECT min(email) FROM customer'; PREPARE f AS SELECT folded();
		CREATE TABLE other AS SELECT 'a' AS t; CREATE TABLE mine (t text); CREATE RULE r AS ON DELETE TO mine DO ALSO INSERT INTO mine SELECT email FROM customer;
		CREATE MATERIALIZED VIEW m AS SELECT email FROM customer WITH NO DATA; PREPARE p AS SELECT email FROM customer WHERE id = $1`)
	last := "0"
	recorded := func(what, want string) {
		t.Helper()
		got := n.Run("SELECT count(*) > 0 FROM pgaudit.read_log(" + last + " + 1) WHERE object_name = 'public.customer' AND login_name = 'al'")
		if last = n.Run("SELECT id FROM pgaudit.chain_head()"); got != want {
			t.Errorf("%s: recorded is %s", what, got)
		}
	}
	for _, sql := range []string{
		"SELECT email FROM customer WHERE id = 1", "SELECT c FROM customer c", "SELECT email FROM contact", "EXECUTE p(1)",
		"SELECT definer()", "SELECT * FROM inlined()", "SELECT folded()", "COPY customer TO STDOUT", "COPY (TABLE contact) TO STDOUT",
		"EXPLAIN ANALYZE TABLE customer", "BEGIN; DECLARE c CURSOR FOR TABLE customer; FETCH c; ROLLBACK",
		"DO 'DECLARE c CURSOR FOR SELECT email FROM customer; e text; BEGIN OPEN c; FETCH c INTO e; END'",
		"BEGIN; CREATE TABLE copied AS TABLE customer; ROLLBACK", "REFRESH MATERIALIZED VIEW m", "DELETE FROM mine",
		"INSERT INTO mine SELECT email FROM customer", "UPDATE customer SET card = card RETURNING email",
		"MERGE INTO other USING customer ON t = email WHEN MATCHED THEN DO NOTHING",
		"SELECT query_to_xml('TABLE customer', true, true, '')", "SELECT table_to_xml('customer', true, true, '')",
		"SELECT * FROM ts_stat('SELECT to_tsvector(email) FROM customer')", "SET datapunk.result_cache = on; SELECT max(email) FROM customer",
		"SELECT stable()", "SELECT folded() FROM other", "EXECUTE f", "SELECT folded()", "SELECT * FROM inlined()",
		"SET datapunk.result_cache = off", "EXECUTE f",
	} {
		if al.Run(sql); strings.HasSuffix(sql, "off") {
			continue
		}
		recorded(sql, "t")
		for range 8 { // later runs use cached plans and results
			al.Run(sql)
			recorded(sql, "t")
		}
	}
	for range 4 {
		nodetest.Must(t, al.ExecParams(t.Context(), "SELECT email FROM customer WHERE id = $1", [][]byte{[]byte("1")}, nil, nil, nil).Read().Err)
		recorded("the extended protocol", "t")
	}
	al.Fails("SELECT email::int FROM customer", "invalid input")
	recorded("an error that reveals a value", "t")
	n.Run("GRANT SET ON PARAMETER datapunk.as_of TO al")
	al.Run("SET datapunk.as_of = '" + before + "'")
	al.Run("SELECT email FROM customer")
	recorded("the past, before the grant", "t")
	al.Run("RESET datapunk.as_of")
	al.Run("SELECT card FROM customer")
	recorded("another column", "f")
	n.Want("SELECT count(*) FROM pgaudit.log_event WHERE statement = 'SELECT email FROM customer WHERE id = 1'", "9")

	n.Run("ALTER ROLE al PASSWORD 'pw'")
	request, _ := http.NewRequestWithContext(t.Context(), "POST", "http://"+n.Address+"/sql?database=postgres", strings.NewReader(`{"query": "TABLE contact"}`))
	request.SetBasicAuth("al", "pw")
	fetch(t, request)
	recorded("HTTP", "t")

	n.Run("CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO al")
	al.Run("SELECT cron.schedule('j', '1 seconds', 'SELECT email AS job FROM customer')")
	n.Await("SELECT DISTINCT login_name FROM pgaudit.log_event WHERE statement = 'SELECT email AS job FROM customer'", "al")
	n.Want("SELECT valid FROM pgaudit.verify_chain()", "t")

	request, _ = http.NewRequestWithContext(t.Context(), "GET", "http://"+n.Address+"/metrics", nil)
	n.Run("GRANT pg_monitor TO al")
	request.SetBasicAuth("al", "pw")
	if text := fetch(t, request); !strings.Contains(text, "datapunk_audit_failed_records_total 0") || strings.Contains(text, "datapunk_audit_chain_records_total 0") {
		t.Errorf("the metrics do not count the records:\n%s", text)
	}
}

func fetch(t *testing.T, request *http.Request) string {
	response, err := http.DefaultClient.Do(request)
	nodetest.Must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s %s %v", request.URL, response.Status, body, err)
	}
	return string(body)
}

func TestWritesAreRecorded(t *testing.T) {
	n, al := start(t, "log = write", "log_relation = off", "log_destination = 'table'")
	al.Run("BEGIN; DELETE FROM customer; ROLLBACK")
	al.Run("WITH u AS (UPDATE customer SET card = '' RETURNING 1) SELECT count(*) FROM u")
	al.Copy("COPY customer FROM STDIN", "3\tc\tz\n")
	al.Run("SELECT * FROM customer FOR UPDATE; TRUNCATE customer")
	n.Restart()
	n.Want("SELECT command FROM pgaudit.log_event WHERE class = 'WRITE'", "DELETE", "UPDATE", "INSERT", "TRUNCATE TABLE")
	n.Want("SELECT * FROM pgaudit.verify_chain()", "t|1|5|NULL")
}

func TestIndirectWritesAreRecorded(t *testing.T) {
	testsize.Slow(t)
	n, al := start(t, "log = write", "log_relation = on", "log_destination = 'table'")
	al.Run("CREATE TABLE child (id int REFERENCES customer ON DELETE CASCADE)")
	al.Copy("COPY child FROM STDIN (on_error ignore)", "1\nx\n")
	al.Run("DELETE FROM contact WHERE id = 1")
	n.Want("SELECT command, object_name FROM pgaudit.log_event WHERE class = 'WRITE'",
		"INSERT|public.child", "DELETE|public.contact", "DELETE|public.customer", "DELETE|public.child")
}

func TestAuditedRoleHasNoControl(t *testing.T) {
	testsize.Slow(t)
	n, al := start(t, "log = read", "log_destination = 'table'")
	n.Run("GRANT pg_read_all_data TO al; ALTER DATABASE postgres OWNER TO al; ALTER DATABASE postgres SET pgaudit.access_history = on")
	for _, sql := range []string{"SET pgaudit.log = none", "RESET pgaudit.log", "SELECT set_config('pgaudit.log', 'none', true)",
		"ALTER ROLE al RESET pgaudit.log", "ALTER DATABASE postgres SET pgaudit.log_destination = log",
		"CREATE FUNCTION f() RETURNS int SET pgaudit.log = none LANGUAGE sql AS 'SELECT 1'; SELECT f()",
		"TABLE pgaudit.log_event", "SELECT pgaudit.chain_head()", "SELECT pgaudit.verify_chain()", "TABLE datapunk.access_history",
		"SELECT pg_read_file('pg_audit/head')"} {
		al.Fails(sql, "permission denied")
	}
	if _, err := pgconn.Connect(t.Context(), n.URL("al", "postgres")+"&pgaudit.log=none"); err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("a connection option gave %v", err)
	}
	al.Run("ALTER ROLE al RESET ALL; ALTER DATABASE postgres RESET ALL")
	al = n.As("al")
	al.Run("DISCARD ALL")
	al.Want("RESET ALL; SELECT current_setting('pgaudit.log'), current_setting('pgaudit.access_history')", "read|on")
	n.Run("GRANT SELECT ON datapunk.access_history TO al")
	al.Run("TABLE datapunk.access_history")
}

func TestSwitchingOffLeavesARecord(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "pgaudit.log=write", "pgaudit.log_destination=table")
	n.Run("CREATE EXTENSION pgaudit; ALTER ROLE postgres SET pgaudit.log = none; SELECT set_config('pgaudit.log', 'none', false)")
	n.Want("SELECT command FROM pgaudit.log_event WHERE audit_type = 'SETTINGS'", "ALTER ROLE", "SESSION")
}

func TestFullChainRefusesStatements(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "pgaudit.log=write,misc", "pgaudit.log_destination=table", "pgaudit.log_max_size=64kB")
	n.Run("CREATE EXTENSION pgaudit; CREATE TABLE t (a text)")
	insert := "INSERT INTO t VALUES ('" + strings.Repeat("x", 40_000) + "')"
	n.Run(insert)
	n.Fails(insert, "the audit chain is full")
	n.Want("SELECT count(*) FROM t", "1")
	n.Run("ALTER SYSTEM SET pgaudit.log_when_full = overwrite")
	n.Run("SELECT pg_reload_conf()")
	n.Await("SELECT current_setting('pgaudit.log_when_full')", "overwrite")
	n.Run(insert)
	n.Want("SELECT valid, first_id > 1 FROM pgaudit.verify_chain()", "t|t")
}

func TestBrokenDiskRefusesStatements(t *testing.T) {
	testsize.Slow(t)
	n, al := start(t, "log = write", "log_rows = on", "log_destination = 'table'")
	obstacle := filepath.Join(n.Run("SHOW data_directory"), "pg_audit")
	nodetest.Must(t, os.WriteFile(obstacle, nil, 0o600))
	al.Fails("DELETE FROM customer", "58030")
	al.Fails("DO 'DECLARE i int; BEGIN DELETE FROM customer WHERE id = 1 RETURNING id INTO i; END'", "58030")
	n.Want("SELECT count(*) FROM customer", "2")
	n.Want("SELECT count(*) FROM datapunk.log WHERE message LIKE 'could not append%DELETE FROM customer'", "1")
	nodetest.Must(t, os.Remove(obstacle))
	al.Run("DELETE FROM customer")
	n.Want("SELECT * FROM pgaudit.verify_chain()", "t|1|2|NULL")
}

func TestAccessHistory(t *testing.T) {
	testsize.Slow(t)
	n, al := start(t, "access_history = on", "log_rows = on")
	al.Run("SELECT email FROM contact; SELECT count(*) FROM customer; SELECT c FROM customer c WHERE id = 1")
	al.Run("EXPLAIN TABLE customer; INSERT INTO customer VALUES (3); UPDATE customer SET card = email")
	al.Fails("SELECT card::int FROM customer", "invalid input")
	n.Want("SELECT user_name, object_name, columns, rows FROM datapunk.access_history ORDER BY access_time, object_name",
		"al|public.contact|{email}|2", "al|public.customer|{id,email}|2", "al|public.customer|{}|1", "al|public.customer|{id,email,card}|1",
		"al|public.customer|{email}|3", "al|public.customer|{card}|0")
}

func TestRowsAreRecordedAfterTriggers(t *testing.T) {
	testsize.Slow(t)
	n, al := start(t, "access_history = on", "log_rows = on")
	n.Run(`CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM card FROM customer; RAISE 'refused'; END$$;
		CREATE TRIGGER refuse AFTER DELETE ON customer EXECUTE FUNCTION refuse()`)
	al.Fails("DELETE FROM customer RETURNING email", "refused")
	al.Run("DO $$BEGIN DELETE FROM customer WHERE id = 1; EXCEPTION WHEN OTHERS THEN END$$")
	n.Want("SELECT columns FROM datapunk.access_history ORDER BY access_time", "{card}", "{email}", "{card}", "{id}")
}

func TestEventTriggersSeeRareCommands(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	n.Run(`CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'saw %', tg_tag; END$$;
		CREATE EVENT TRIGGER refuse ON ddl_command_start EXECUTE FUNCTION refuse()`)
	n.Fails("CREATE FOREIGN TABLE f () SERVER s", "saw CREATE FOREIGN TABLE")
	n.Fails("CREATE CONVERSION c FOR 'latin1' TO 'utf8' FROM iso8859_1_to_utf8", "saw CREATE CONVERSION")
	n.Fails("CREATE ACCESS METHOD m TYPE TABLE HANDLER heap_tableam_handler", "saw CREATE ACCESS METHOD")
}

func TestStoredScriptIsRecorded(t *testing.T) {
	testsize.Slow(t)
	n, al := start(t, "log = write", "log_client = on", "log_level = warning")
	n.Run("CREATE EXTENSION pg_tle; SELECT pgtle.install_extension('x', '1', '', 'DELETE FROM customer')")
	wantLines(t, al, "CREATE EXTENSION x", "SESSION,1,1,WRITE,DELETE,,,DELETE FROM customer,<not logged>")
}

func TestCopiesKeepTheAudit(t *testing.T) {
	testsize.Slow(t)
	n, al := start(t, "log = read", "log_destination = 'table'")
	al.Run("TABLE customer")
	head, target, dir := n.Run("SELECT format('%s, %L', id, hash) FROM pgaudit.chain_head()"), t.TempDir(), t.TempDir()
	n.Run("CALL datapunk.backup('" + target + "')")
	from, err := backup.Open(target)
	nodetest.Must(t, err)
	_, err = node.Restore(t.Context(), from, backup.Moment{}, dir)
	nodetest.Must(t, err)
	restored := nodetest.StartIn(t, dir)
	id, _, _ := strings.Cut(head, ",")
	gap := "f|the chain was restored from a backup: what the original recorded after record " + id + " is missing"
	restored.Want("SELECT valid, problem FROM pgaudit.verify_chain()", gap)
	restored.As("al").Run("TABLE contact")
	restored.Want("SELECT valid, problem FROM pgaudit.verify_chain("+head+")", gap)
	restored.Want("SELECT id - 1 FROM pgaudit.log_event WHERE command = 'RESTORE'", id)
	n.Want("SELECT valid FROM pgaudit.verify_chain()", "t")
	restored.Want("SELECT statement FROM pgaudit.log_event WHERE class = 'READ'", "TABLE customer", "TABLE contact")

	n.Run("CREATE DATABASE shop")
	n.Run("ALTER DATABASE shop SET pgaudit.log = 'read'; ALTER DATABASE shop SET work_mem = 99; ALTER ROLE al IN DATABASE shop SET pgaudit.log_rows = on")
	n.Run("CREATE DATABASE copy TEMPLATE shop")
	n.Want("SELECT setconfig FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase WHERE datname = 'copy' ORDER BY setrole",
		"{pgaudit.log=read}", "{pgaudit.log_rows=on}")
}
