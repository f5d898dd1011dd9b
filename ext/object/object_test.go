package object_test

import (
	"strings"
	"testing"

	_ "datapunk/ext/contrib"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// start returns a node, and a session of the database's owner.
func start(t *testing.T) (*nodetest.Node, *nodetest.Conn) {
	simulation.Parallel(t)
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE app LOGIN CREATEDB; CREATE ROLE other LOGIN; ALTER DATABASE postgres OWNER TO app;
		GRANT EXECUTE ON FUNCTION datapunk.create_workflow, datapunk.add_quality_check, datapunk.create_pipeline TO app, other`)
	app := n.As("app")
	app.Run("CREATE TABLE t (id int PRIMARY KEY, day date); CREATE TABLE u (id int PRIMARY KEY, x int)")
	return n, app
}

func TestTextFollowsRenames(t *testing.T) {
	n, _ := start(t)
	n.Run("CREATE FUNCTION f() RETURNS int RETURN 1; CREATE FUNCTION lower(int) RETURNS int RETURN 1; CREATE DOMAIN d AS int; SELECT datapunk.create_workflow('w')")
	const table, column, key = `ALTER TABLE t RENAME TO "T 2"`, "ALTER TABLE t RENAME day TO x", "ALTER TABLE t RENAME id TO k"
	for _, c := range [][3]string{
		{table, "SELECT t.id, 't' FROM t /* t */ FOR UPDATE OF t", `SELECT t.id, 't' FROM public."T 2" AS t /* t */ FOR UPDATE OF t`},
		{table, "SELECT 'é'; TABLE t; TRUNCATE public . t; DELETE FROM ONLY t a", `SELECT 'é'; TABLE public."T 2"; TRUNCATE public."T 2"; DELETE FROM ONLY public."T 2" a`},
		{table, "WITH t AS (SELECT * FROM t) SELECT * FROM t", `WITH t AS (SELECT * FROM public."T 2" AS t) SELECT * FROM t`},
		{table, "WITH t AS (TABLE t) TABLE t UNION TABLE t", `WITH t AS (TABLE public."T 2") TABLE t UNION TABLE t`},
		{table, "WITH RECURSIVE t AS (SELECT 1 UNION TABLE t) TABLE t", "WITH RECURSIVE t AS (SELECT 1 UNION TABLE t) TABLE t"},
		{table, "CREATE TEMP TABLE t (); TABLE t", "CREATE TEMP TABLE t (); TABLE t"},
		{table, "SELECT public.t.id FROM t", ""},
		{column, "SELECT day, day + 1 FROM t WHERE t.day IS NULL", "SELECT x AS day, x + 1 FROM t WHERE t.x IS NULL"},
		{column, "SELECT id AS day FROM t ORDER BY day", "SELECT id AS day FROM t ORDER BY day"},
		{column, "SELECT FROM t WHERE EXISTS (SELECT FROM u WHERE day IS NULL)", "SELECT FROM t WHERE EXISTS (SELECT FROM u WHERE t.x IS NULL)"},
		{column, "SELECT FROM u WHERE EXISTS (SELECT FROM t WHERE id = x)", ""},
		{column, "SELECT day FROM (SELECT day FROM t) s", "SELECT day FROM (SELECT x AS day FROM t) s"},
		{column, "SELECT day FROM (SELECT * FROM t) s", ""},
		{column, "INSERT INTO t (id, day) SELECT id, NULL FROM u ON CONFLICT (id) DO UPDATE SET day = excluded.day",
			"INSERT INTO t (id, x) SELECT id, NULL FROM u ON CONFLICT (id) DO UPDATE SET x = excluded.x"},
		{key, "UPDATE u SET id = (SELECT max(id) FROM t) WHERE id = 1", "UPDATE u SET id = (SELECT max(k) FROM t) WHERE id = 1"},
		{key, "SELECT FROM t JOIN u USING (id)", ""},
		{"ALTER SCHEMA public RENAME TO s", "SELECT f()::d, lower('A') FROM t", "SELECT s.f()::s.d, lower('A') FROM s.t"},
		{"ALTER TABLE t RENAME TO old; ALTER TABLE u RENAME TO t; DROP TABLE old", "TABLE t", "TABLE public.t"},
		{"SET LOCAL datapunk.follow_names = off; " + table, "TABLE t", "TABLE t"},
	} {
		if n.Run("BEGIN; SELECT datapunk.add_step('w', 's', $$" + c[1] + "$$)"); c[2] == "" {
			n.Fails(c[0], "because workflow w depends on its name")
		} else {
			n.Want(c[0]+"; SELECT sql FROM datapunk_workflow.definitions", c[2])
		}
		n.Run("ROLLBACK")
	}
}

func TestDrops(t *testing.T) {
	testsize.Slow(t)
	n, app := start(t)
	old := n.As("app")
	old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	n.As("other").Run("SELECT datapunk.create_workflow('w'); SELECT datapunk.add_step('w', 's', 'SELECT day FROM t')")
	old.Fails("DROP TABLE t", "workflow w depends on table public.t")
	app.Run("SELECT datapunk.add_retention_policy('t', '1 day', 'day')")
	app.Want("SELECT kind, name, owner, depends_on FROM datapunk.objects", `retention policy|public.t|app|{"column day of table public.t","table public.t"}`)
	app.Fails("ALTER TABLE t ALTER day TYPE text", "a retention policy uses it")
	n.Fails("DROP ROLE other", "owner of workflow w")
	n.Run("CREATE DATABASE elsewhere")
	n.Run("REVOKE ALL ON FUNCTION datapunk.create_workflow, datapunk.add_quality_check, datapunk.create_pipeline FROM other")
	nodetest.Connect(t, n.URL("postgres", "elsewhere")).Fails("DROP ROLE other", "1 object in database postgres")
	app.Fails("DROP EXTENSION datapunk_workflow", "must be owner")
	n.Want("DROP OWNED BY other; DROP ROLE other; SELECT count(*) FROM datapunk_workflow.definitions", "0")
	app.Want("DROP TABLE t; SELECT count(*) FROM datapunk.objects", "0")
	app.Run("DROP EXTENSION datapunk_workflow")
}

func TestPrivileges(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testPrivileges)
}

func testPrivileges(t *testing.T) {
	n, app := start(t)
	other := n.As("other")
	app.Run("SELECT datapunk.create_workflow('w'); SELECT datapunk.add_step('w', 's', 'INSERT INTO t VALUES (1)')")
	const dump = "SELECT count(*) > 0 FROM datapunk_workflow.dump_objects('datapunk_workflow')"
	other.Fails(dump, "permission denied to dump")
	for _, call := range []string{"start_workflow('w')", "drop_object('workflow', 'w')", "alter_object_owner('workflow', 'w', 'other')", "grant_object('workflow', 'w', 'usage', 'other')"} {
		other.Fails("SELECT datapunk."+call, "must be owner")
	}
	app.Fails("SELECT datapunk.alter_object_owner('workflow', 'w', 'postgres')", "SET ROLE")
	app.Run("SELECT datapunk.grant_object('workflow', 'w', 'usage', 'other')")
	other.Want("SELECT datapunk.start_workflow('w'); SELECT privileges, definition FROM datapunk.objects", "{other=USAGE}|NULL")
	app.Await("SELECT id FROM t", "1")
	other.Fails("SELECT datapunk.add_step('w', 'mine', 'SELECT')", "must be owner")
	app.Run("SELECT datapunk.revoke_object('workflow', 'w', 'usage', 'other'), datapunk.grant_object('workflow', 'w', 'select', 'public')")
	other.Fails("SELECT datapunk.pause_workflow('w')", "must be owner")
	other.Want(dump, "t")
	n.Run("SELECT datapunk.create_workflow('secret'); GRANT pg_read_all_data TO other")
	other.Want(dump, "t")
	app.Run("ALTER TABLE t ENABLE ROW LEVEL SECURITY") // the outputs of steps may have its rows
	other.Fails(dump, "permission denied to dump")
}

func TestRestoreGainsNoRights(t *testing.T) {
	testsize.Slow(t)
	n, app := start(t)
	n.Run("SELECT datapunk.create_workflow('admin'); CREATE TABLE private (day date); SELECT datapunk.add_retention_policy('private', '1 day', 'day')")
	restore := func(table, row string) string {
		return `INSERT INTO datapunk_workflow.dumped_objects VALUES ('{"kind": "workflow", "table": "datapunk_workflow.` + table + `", "rows": [` + row + `]}')`
	}
	n.As("other").Fails(restore("workflows", "{}"), "must be owner of database")
	app.Fails(restore("definitions", `{"workflow": "1"}`), "must be owner of workflow admin")
	app.Fails(restore("definitions", `{"workflow": "2"}`), "belongs to no workflow")
	app.Fails(restore("workflows", "null"), "invalid dump")
	app.Want(restore("workflows", `{"id": "2", "name": "w", "owner": "postgres", "concurrency": "1"}`)+"; SELECT owner FROM datapunk.objects", "app")
	app.Run(restore("runs", `{"id": "1", "workflow": "2"}`))
	app.Fails(restore("tasks", `{"run": "1", "workflow": "1"}`), "must be owner of workflow admin")
	policy := n.Run("SELECT definition FROM datapunk.objects WHERE kind = 'retention policy'")
	n.Run("SELECT datapunk.remove_retention_policy('private')")
	app.Fails(policy, "must be owner of retention policy")
	app.Fails(strings.Replace(policy, "postgres", "app", 1), "must be owner of table private")
	app.Fails(`SELECT datapunk.define_object('alert', '{"name": "a"}')`, "permission denied to create")
}

func TestMergeAndDiff(t *testing.T) {
	testsize.Slow(t)
	n, main := start(t)
	policy := func(age, every string) string {
		return "SELECT datapunk.drop_object(kind, name) FROM datapunk.objects WHERE kind = 'retention policy'; " +
			"SELECT datapunk.add_retention_policy('t', '" + age + "', 'day', '" + every + "')"
	}
	main.Run(policy("1 day", "1 hour") + "; SELECT datapunk.add_quality_check('gone', 'TABLE u')")
	main.Run("SELECT dolt_branch('b')")
	b := nodetest.Connect(t, n.URL("app", "postgres%2Fb"))
	b.Run(policy("10 years", "1 hour") + "; DROP TABLE u CASCADE; SELECT datapunk.add_quality_check('theirs', 'TABLE t')")
	main.Run(policy("2 days", "1 hour") + "; SELECT datapunk.add_quality_check('ours', 'TABLE t')")
	const definitions = "SELECT definition FROM datapunk.objects"
	main.Want("BEGIN; "+main.Run("SELECT ddl FROM datapunk.schema_diff('main', 'b')")+definitions, b.Run(definitions))
	main.Run("ROLLBACK")
	main.Fails("SELECT dolt_merge('b')", "Both branches have changed drop_after")
	main.Run(policy("1 day", "2 hours"))
	main.Run("SELECT dolt_merge('b')")
	n.Want("SELECT drop_after, schedule FROM datapunk_compliance.policies", "10 years|02:00:00")
	main.Want("SELECT name FROM datapunk.objects", "ours", "theirs", "public.t")
}

func TestProgressStaysWithRows(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testProgressStaysWithRows)
}

func testProgressStaysWithRows(t *testing.T) {
	n, main := start(t)
	main.Run("SELECT dolt_commit('-m', 'no pipeline')")
	main.Run("CREATE TABLE copy (LIKE u); SELECT datapunk.create_pipeline('p', 'u', 'copy', cursor_column => 'id', schedule => '50 ms')")
	main.Run("SELECT dolt_commit('-m', 'empty')")
	load := func(c *nodetest.Conn, id string, want ...string) {
		c.Run("SELECT datapunk.resume_pipeline('p'); INSERT INTO u VALUES (" + id + ")")
		c.Await("SELECT id FROM copy ORDER BY 1", want...)
	}
	load(main, "9", "9")
	main.Run("SELECT dolt_reset('--hard')")
	load(main, "1", "1")
	main.Run("SELECT datapunk.create_topic('news'); INSERT INTO news VALUES ('1'), ('2'), ('3')")
	const next = "SELECT message FROM datapunk.topic_read('news', 'readers', 1)"
	main.Want(next, "1")
	main.Run("SELECT dolt_branch('b')")
	b := nodetest.Connect(t, n.URL("app", "postgres%2Fb"))
	b.Want(next, "2")
	main.Run("SELECT dolt_merge('b')")
	main.Want(next, "3")
	b.Want(next, "3")
	main.Fails("SELECT dolt_merge('b')", "progress in both branches")
	main.Run("SELECT dolt_reset('--hard', '" + main.Run("SELECT commit_hash FROM dolt_log WHERE message = 'no pipeline'") + "')")
	main.Want("SELECT count(*) FROM datapunk.objects", "0")
	main.Fails("SELECT dolt_commit('-m', 'again')", "nothing to commit")
}
